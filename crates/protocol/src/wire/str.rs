//! Zero-copy strings that borrow from the received frame.

use core::fmt;
use core::ops::Deref;

use bytes::Bytes;

use super::{Context, Decoder, Encoder, Error, Result, Wire};

/// Maximum length of a string in bytes, in every version.
const LENGTH_MAX: usize = i16::MAX as usize;

/// UTF-8 text that shares the memory of its frame. As in Kafka, decoding replaces bytes that are not UTF-8 with U+FFFD.
#[derive(Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Str(Bytes);

impl crate::schema::Describe for Str {
    fn fields() -> Vec<crate::schema::FieldSchema> {
        Vec::new()
    }
}

impl Str {
    pub const fn from_static(text: &'static str) -> Self {
        Self(Bytes::from_static(text.as_bytes()))
    }

    pub fn as_str(&self) -> &str {
        // Every constructor guarantees valid UTF-8, so the fallback is never used.
        core::str::from_utf8(&self.0).unwrap_or_default()
    }
}

impl Deref for Str {
    type Target = str;

    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl fmt::Debug for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

impl fmt::Display for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

impl From<&str> for Str {
    fn from(text: &str) -> Self {
        Self(Bytes::copy_from_slice(text.as_bytes()))
    }
}

impl From<String> for Str {
    fn from(text: String) -> Self {
        Self(Bytes::from(text))
    }
}

impl PartialEq<str> for Str {
    fn eq(&self, other: &str) -> bool {
        self.0 == other.as_bytes()
    }
}

impl PartialEq<&str> for Str {
    fn eq(&self, other: &&str) -> bool {
        self.0 == other.as_bytes()
    }
}

impl Wire for Option<Str> {
    fn encode(&self, out: &mut Encoder, context: Context) -> Result<()> {
        out.length_short(self.as_ref().map(|text| text.0.len()), context)?;
        if let Some(text) = self {
            out.put(&text.0);
        }
        Ok(())
    }

    fn decode(input: &mut Decoder, context: Context) -> Result<Self> {
        let Some(length) = input.length::<i16>(context)? else { return Ok(None) };
        if length > LENGTH_MAX {
            return Err(Error::Length(i64::try_from(length).unwrap_or(i64::MAX)));
        }
        let bytes = input.take(length)?;
        if core::str::from_utf8(&bytes).is_ok() {
            return Ok(Some(Str(bytes)));
        }
        replace_invalid(&bytes, input).map(Some)
    }
}

/// Copies `bytes` with U+FFFD for each invalid sequence, which can triple their length. A result that is too long for a
/// string is refused, because it could be neither stored nor returned to any client.
#[cold]
fn replace_invalid(bytes: &[u8], input: &mut Decoder) -> Result<Str> {
    let text = String::from_utf8_lossy(bytes);
    if text.len() > LENGTH_MAX {
        return Err(Error::Utf8);
    }
    input.charge(text.len())?;
    Ok(Str::from(&*text))
}

impl Wire for Str {
    fn encode(&self, out: &mut Encoder, context: Context) -> Result<()> {
        out.length_short(Some(self.0.len()), context)?;
        out.put(&self.0);
        Ok(())
    }

    fn decode(input: &mut Decoder, context: Context) -> Result<Self> {
        Option::<Str>::decode(input, context)?.ok_or(Error::Null)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLASSIC: Context = Context { version: 0, flexible: false };

    fn input(text: &[u8]) -> Decoder {
        Decoder::new([&i16::try_from(text.len()).unwrap().to_be_bytes(), text].concat().into())
    }

    #[test]
    fn invalid_bytes_are_replaced() {
        assert_eq!(Str::decode(&mut input(b"b\xfcro"), CLASSIC).unwrap(), "b\u{fffd}ro");
    }

    #[test]
    fn decoded_string_can_always_be_encoded() {
        let longest = Str::decode(&mut input(&vec![0xff; LENGTH_MAX / 3]), CLASSIC).unwrap();
        assert_eq!(longest.encode(&mut Encoder::default(), CLASSIC), Ok(()));
        assert_eq!(Str::decode(&mut input(&vec![0xff; LENGTH_MAX / 3 + 1]), CLASSIC), Err(Error::Utf8));
    }

    #[test]
    fn replacement_is_charged_to_the_budget() {
        let mut input = input(&[0xff; 10]);
        input.limit_budget(29);
        assert_eq!(Str::decode(&mut input, CLASSIC), Err(Error::Budget));
    }
}
