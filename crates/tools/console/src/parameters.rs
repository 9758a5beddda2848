//! Decodes URL paths and query strings.

use std::str::FromStr;

use percent_encoding::percent_decode_str;

use crate::answer::Failure;

/// A parsed query string.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parameters(Vec<(String, String)>);

impl Parameters {
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        // The parser would replace invalid bytes.
        decoded(text)?;
        Ok(Self(form_urlencoded::parse(text.as_bytes()).into_owned().collect()))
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
    let decoded = percent_decode_str(text).decode_utf8();
    decoded.map(String::from).map_err(|_| Failure::bad(format!("{text:?} is not valid UTF-8 after decoding")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_browser_encodes_is_decoded() {
        assert_eq!(segments("/groups/a%2Fb%20%3Cscript%3E/").unwrap(), ["groups", "a/b <script>"]);
        assert_eq!(segments("/50%/%zz/%+1").unwrap(), ["50%", "%zz", "%+1"]);
        assert!(Parameters::parse("key=%ff").is_err());
        assert!(segments("/%ff").is_err());
        let query = Parameters::parse("key=a+b%26c&empty=&limit=12&flag").unwrap();
        assert_eq!((query.get("key"), query.get("empty"), query.get("flag")), (Some("a b&c"), None, None));
        assert_eq!(query.number::<u8>("limit").unwrap(), Some(12));
        assert!(query.number::<u8>("key").is_err());
    }
}
