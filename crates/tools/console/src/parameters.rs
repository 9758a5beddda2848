//! Decodes URL paths and query strings.

use std::str::FromStr;

use crate::answer::Failure;

/// A parsed query string.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parameters(Vec<(String, String)>);

impl Parameters {
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        let pairs = text.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            Ok((decoded(&name.replace('+', " "))?, decoded(&value.replace('+', " "))?))
        });
        pairs.collect::<Result<_, Failure>>().map(Self)
    }

    /// Returns a parameter. An empty one counts as absent, because forms send all their fields.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        let found = self.0.iter().find(|(known, value)| known == name && !value.is_empty());
        found.map(|(_, value)| &**value)
    }

    pub(crate) fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Failure> {
        let parsed = self.get(name).map(|text| {
            text.trim()
                .parse()
                .map_err(|_| Failure::bad(format!("{name}: {text:?} is not a number in the valid range")))
        });
        parsed.transpose()
    }
}

/// Splits a path into decoded segments. A segment may contain a slash, encoded as `%2F`.
pub(crate) fn segments(path: &str) -> Result<Vec<String>, Failure> {
    path.split('/').filter(|part| !part.is_empty()).map(decoded).collect()
}

fn decoded(text: &str) -> Result<String, Failure> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((first, behind)) = rest.split_first() {
        let escaped = behind
            .first_chunk::<2>()
            .and_then(|pair| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok());
        match (first, escaped) {
            (b'%', Some(byte)) => {
                bytes.push(byte);
                rest = behind.get(2..).unwrap_or_default();
            }
            _ => {
                bytes.push(*first);
                rest = behind;
            }
        }
    }
    String::from_utf8(bytes).map_err(|_| Failure::bad(format!("{text:?} is not valid UTF-8 after decoding")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_browser_encodes_is_decoded() {
        assert_eq!(segments("/groups/a%2Fb%20%3Cscript%3E/").unwrap(), ["groups", "a/b <script>"]);
        assert_eq!(segments("/50%/%zz").unwrap(), ["50%", "%zz"]);
        assert!(segments("/%ff").is_err());
        let query = Parameters::parse("key=a+b%26c&empty=&limit=12&flag").unwrap();
        assert_eq!((query.get("key"), query.get("empty"), query.get("flag")), (Some("a b&c"), None, None));
        assert_eq!(query.number::<u8>("limit").unwrap(), Some(12));
        assert!(query.number::<u8>("key").is_err());
    }
}
