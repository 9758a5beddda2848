//! Parses an input line as `HEADERS KEY VALUE`. Headers and key are parsed only if enabled, and bytes are not
//! converted.

use regex::bytes::Regex;

use crate::throwable::Throwable;

type Headers = Vec<(String, Option<Vec<u8>>)>;

/// A record without a topic or partition.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Parsed {
    pub(super) headers: Headers,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
}

#[derive(Debug)]
pub(super) struct LineReader {
    has_key: bool,
    key_separator: Vec<u8>,
    has_headers: bool,
    headers_delimiter: Vec<u8>,
    headers_separator: Regex,
    headers_key_separator: Vec<u8>,
    ignores_errors: bool,
    null_marker: Option<Vec<u8>>,
    line_number: usize,
}

fn kafka_exception(message: impl Into<String>) -> Throwable {
    Throwable::new("org.apache.kafka.common.KafkaException", message)
}

impl LineReader {
    /// Creates a reader. `get` looks up its properties.
    pub(super) fn new<'a>(get: impl Fn(&str) -> Option<&'a str>) -> Result<Self, Throwable> {
        let is_true = |key| get(key).is_some_and(model::is_true);
        let text = |key, default| get(key).unwrap_or(default);
        let separators = [
            ("headers.delimiter", text("headers.delimiter", "\t")),
            ("headers.separator", text("headers.separator", ",")),
            ("headers.key.separator", text("headers.key.separator", ":")),
        ];
        for (index, (name, value)) in separators.iter().enumerate() {
            if let Some((other, _)) = separators[index + 1..].iter().find(|(_, other)| other == value) {
                return Err(kafka_exception(format!("{name} and {other} may not be equal")));
            }
        }
        let key_separator = ("key.separator", text("key.separator", "\t"));
        let null_marker = get("null.marker");
        let equal =
            [key_separator].into_iter().chain(separators).find(|(_, value)| Some(*value) == null_marker);
        if let Some((name, _)) = equal {
            return Err(kafka_exception(format!("null.marker and {name} may not be equal")));
        }
        let [delimiter, separator, inner] = separators.map(|(_, value)| value);
        let headers_separator = Regex::new(separator)
            .map_err(|error| Throwable::new("java.util.regex.PatternSyntaxException", error.to_string()))?;
        Ok(Self {
            has_key: is_true("parse.key"),
            key_separator: key_separator.1.into(),
            has_headers: is_true("parse.headers"),
            headers_delimiter: delimiter.into(),
            headers_separator,
            headers_key_separator: inner.into(),
            ignores_errors: is_true("ignore.error"),
            null_marker: null_marker.map(Into::into),
            line_number: 0,
        })
    }

    pub(super) fn parse(&mut self, line: &[u8]) -> Result<Parsed, Throwable> {
        self.line_number += 1;
        let (headers, rest) =
            self.part(self.has_headers, line, line, &self.headers_delimiter, "headers delimiter")?;
        let (key, rest) = self.part(self.has_key, rest, line, &self.key_separator, "key separator")?;
        let headers = match headers {
            Some(headers) if self.null_marker.as_deref() != Some(headers) => self.headers(headers)?,
            _ => Vec::new(),
        };
        Ok(Parsed { headers, key: key.and_then(|key| self.not_null(key)), value: self.not_null(rest) })
    }

    /// If `is_asked`, splits off the part before `separator`. Returns that part and the rest.
    fn part<'a>(
        &self,
        is_asked: bool,
        rest: &'a [u8],
        line: &[u8],
        separator: &[u8],
        name: &str,
    ) -> Result<(Option<&'a [u8]>, &'a [u8]), Throwable> {
        if !is_asked {
            return Ok((None, rest));
        }
        match split(rest, separator) {
            Some((part, rest)) => Ok((Some(part), rest)),
            None if self.ignores_errors => Ok((None, rest)),
            None => Err(kafka_exception(format!(
                "No {name} found on line number {}: '{}'",
                self.line_number,
                String::from_utf8_lossy(line)
            ))),
        }
    }

    fn not_null(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        (self.null_marker.as_deref() != Some(bytes)).then(|| bytes.to_vec())
    }

    fn headers(&self, text: &[u8]) -> Result<Headers, Throwable> {
        let name = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let header = |pair: &[u8]| match split(pair, &self.headers_key_separator) {
            Some((key, _)) if self.null_marker.as_deref() == Some(key) => Err(kafka_exception(format!(
                "Header keys should not be equal to the null marker '{}' as they can't be null",
                name(key)
            ))),
            Some((key, value)) => Ok((name(key), self.not_null(value))),
            None if self.ignores_errors => Ok((name(pair), None)),
            None => Err(kafka_exception(format!(
                "No header key separator found in pair '{}' on line number {}",
                name(pair),
                self.line_number
            ))),
        };
        self.headers_separator.split(text).map(header).collect()
    }
}

/// Splits `bytes` at the first `separator`.
fn split<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let index = match separator {
        [] => Some(0),
        _ => bytes.windows(separator.len()).position(|window| window == separator),
    }?;
    Some((&bytes[..index], &bytes[index + separator.len()..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reader(properties: &[(&str, &'static str)]) -> Result<LineReader, Throwable> {
        LineReader::new(|key| properties.iter().find(|(name, _)| *name == key).map(|(_, value)| *value))
    }

    #[test]
    fn line_is_split_into_enabled_fields() {
        let mut plain = reader(&[]).unwrap();
        assert_eq!(plain.parse(b"a\tb\xff").unwrap().value, Some(b"a\tb\xff".to_vec()));
        let properties = [("parse.key", "true"), ("parse.headers", "TRUE "), ("null.marker", "NULL")];
        let mut all = reader(&properties).unwrap();
        let parsed = all.parse(b"h1:v1,h2:NULL\tk\tv\tw").unwrap();
        assert_eq!(parsed.headers, [("h1".to_owned(), Some(b"v1".to_vec())), ("h2".to_owned(), None)]);
        assert_eq!((parsed.key, parsed.value), (Some(b"k".to_vec()), Some(b"v\tw".to_vec())));
        assert_eq!(all.parse(b"NULL\tNULL\tNULL").unwrap(), Parsed::default());
        let message = "No key separator found on line number 3: 'h:v\tx'";
        assert_eq!(all.parse(b"h:v\tx").unwrap_err().message(), message);
    }

    #[test]
    fn separators_have_to_differ() {
        let refused = |properties: &[_]| reader(properties).unwrap_err().message().to_owned();
        assert_eq!(
            refused(&[("headers.separator", ":")]),
            "headers.separator and headers.key.separator may not be equal"
        );
        assert_eq!(refused(&[("null.marker", "\t")]), "null.marker and key.separator may not be equal");
    }
}
