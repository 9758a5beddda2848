//! Schema IDs in records, in the two formats of Confluent's serializers:
//!
//! ```text
//! key or value: 0, number (4 bytes), payload
//! header:       1, GUID (16 bytes), in __key_schema_id or __value_schema_id;
//!               the key or value is then just the payload
//! ```

use std::fmt;
use std::str::FromStr;

const NUMBER: u8 = 0;
const GUID: u8 = 1;

/// Identifies a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SchemaId {
    /// Unique within one registry.
    Number(i32),
    /// The same in every registry.
    Guid(u128),
}

impl SchemaId {
    /// Names of the headers that hold the key's and the value's schema ID.
    pub const HEADERS: [&str; 2] = ["__key_schema_id", "__value_schema_id"];

    /// Splits a key or value into its schema ID prefix and its payload.
    #[must_use]
    pub fn before(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (prefix, rest) = bytes.split_first_chunk::<5>()?;
        let [NUMBER, id @ ..] = *prefix else { return None };
        let id = i32::from_be_bytes(id);
        (id >= 0).then_some((Self::Number(id), rest))
    }

    /// Parses a schema ID header. Deserializers also accept numeric IDs there.
    #[must_use]
    pub fn of_header(value: &[u8]) -> Option<Self> {
        let guid = || {
            let (prefix, _) = value.split_first_chunk::<17>()?;
            let [GUID, id @ ..] = *prefix else { return None };
            Some(Self::Guid(u128::from_be_bytes(id)))
        };
        Self::before(value).map(|(id, _)| id).or_else(guid)
    }

    /// Encodes the ID for use as a key or value prefix, or as a header.
    #[must_use]
    pub fn to_bytes(self) -> Vec<u8> {
        match self {
            Self::Number(id) => [&[NUMBER], &id.to_be_bytes()[..]].concat(),
            Self::Guid(id) => [&[GUID], &id.to_be_bytes()[..]].concat(),
        }
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(id) => write!(f, "{id}"),
            Self::Guid(id) => {
                let digits = format!("{id:032x}");
                let parts = [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]];
                f.write_str(&parts.join("-"))
            }
        }
    }
}

impl FromStr for SchemaId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let guid = || {
            let lengths: Vec<usize> = text.split('-').map(str::len).collect();
            let digits = text.replace('-', "");
            let is_guid =
                lengths == [8, 4, 4, 4, 12] && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
            is_guid.then(|| u128::from_str_radix(&digits, 16).ok()).flatten()
        };
        let number = text.parse().ok().filter(|id| *id >= 0).map(Self::Number);
        number.or_else(|| guid().map(Self::Guid)).ok_or_else(|| format!("{text} is not a valid schema id"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numeric_id_is_a_prefix_and_guid_is_a_header() {
        let number = SchemaId::Number(7);
        let bytes = [&number.to_bytes(), &b"ab"[..]].concat();
        assert_eq!(
            (&bytes[..5], SchemaId::before(&bytes)),
            (&[0, 0, 0, 0, 7][..], Some((number, &b"ab"[..])))
        );
        for other in [&b""[..], b"\0\0\0\0", b"{\"a\": 1}", b"\0\xff\0\0\0"] {
            assert_eq!((SchemaId::before(other), SchemaId::of_header(other)), (None, None));
        }
        let text = "6f9619ff-8b86-d011-b42d-00cf4fc964ff";
        let guid: SchemaId = text.parse().unwrap();
        assert_eq!(guid.to_string(), text);
        let header = guid.to_bytes();
        assert_eq!((header.len(), &header[..3]), (17, &[1, 0x6f, 0x96][..]));
        assert_eq!((SchemaId::of_header(&header), SchemaId::before(&header)), (Some(guid), None));
        assert_eq!(SchemaId::of_header(&number.to_bytes()), Some(number));
        assert_eq!(SchemaId::of_header(&header[..16]), None);
    }

    #[test]
    fn invalid_schema_ids_are_not_recognized() {
        assert_eq!("7".parse(), Ok(SchemaId::Number(7)));
        for text in
            ["", "-7", "latest", "6f9619ff8b86d011b42d00cf4fc964ff", "6f9619ff-8b86-d011-b42d-00cf4fc964fg"]
        {
            assert!(text.parse::<SchemaId>().is_err(), "{text}");
        }
        assert!("+f9619ff-8b86-d011-b42d-00cf4fc964ff".parse::<SchemaId>().is_err());
    }
}
