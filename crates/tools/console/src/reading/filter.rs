//! Record filters.

use std::collections::HashMap;

use regex::bytes::{Regex, RegexBuilder};
use serde_json::value::RawValue;

use super::VisitedRecord;
use super::decoding::DecodedParts;
use crate::answer::Failure;
use crate::parameters::Parameters;

/// Memory limit of one regular expression.
const EXPRESSION_BYTES_MAX: usize = 1 << 20;
/// Limits of the field filter, which bound its time on a serving thread. A larger value does not match.
const FIELD_SOURCE_BYTES_MAX: usize = 1 << 20;
const FIELD_DEPTH_MAX: usize = 16;

/// A record matches if it meets all conditions that are set.
#[derive(Debug, Default)]
pub(crate) struct Filter {
    key: Option<Regex>,
    value: Option<Regex>,
    /// A header name, and optionally a pattern for its value.
    header: Option<(String, Option<Regex>)>,
    field: Option<Field>,
    since: Option<i64>,
    until: Option<i64>,
}

impl Filter {
    /// Parses the query. `key` and `value` are case-insensitive substrings, or regular expressions between
    /// slashes. `header` is a name or `name=text`. `field` is `path=text` ([`Field`]). `since` and `until` are
    /// milliseconds since the epoch.
    pub(crate) fn of(query: &Parameters) -> Result<Self, Failure> {
        let header = query.get("header").map(|text| match text.split_once('=') {
            Some((name, value)) => Ok((name.trim().to_owned(), Some(pattern(value.trim())?))),
            None => Ok::<_, Failure>((text.trim().to_owned(), None)),
        });
        Ok(Self {
            key: query.get("key").map(pattern).transpose()?,
            value: query.get("value").map(pattern).transpose()?,
            header: header.transpose()?,
            field: query.get("field").map(Field::parse).transpose()?,
            since: query.number("since")?,
            until: query.number("until")?,
        })
    }

    /// A key or value with a schema is matched by its decoded text as well as by its bytes.
    pub(crate) fn accepts(&self, seen: &VisitedRecord<'_>, parts: &DecodedParts) -> bool {
        let has = |pattern: &Option<Regex>, bytes: Option<&[u8]>| {
            pattern.as_ref().is_none_or(|pattern| bytes.is_some_and(|bytes| pattern.is_match(bytes)))
        };
        let record = &seen.record;
        let [key, value] = parts.each_ref().map(|part| part.as_ref()?.json.as_deref().ok());
        let has_header = self.header.as_ref().is_none_or(|(name, value)| {
            let mut headers = record.headers;
            headers.any(|(key, found)| key == name.as_bytes() && has(value, found))
        });
        self.since.is_none_or(|since| seen.timestamp >= since)
            && self.until.is_none_or(|until| seen.timestamp <= until)
            && (has(&self.key, key) || has(&self.key, record.key))
            && has_header
            && (has(&self.value, value) || has(&self.value, record.value))
            && self
                .field
                .as_ref()
                .is_none_or(|field| value.or(record.value).is_some_and(|json| field.matches(json)))
    }
}

/// A condition on one field of a JSON or decoded value, such as `items.0.name=tea`.
#[derive(Debug)]
struct Field {
    path: Vec<String>,
    /// Unlike the other filters, plain text must equal the whole field.
    pattern: Regex,
}

impl Field {
    fn parse(text: &str) -> Result<Self, Failure> {
        let invalid = || Failure::bad(format!("field={text}: expected PATH=TEXT, such as customer.name=Ann"));
        let (path, wanted) = text.split_once('=').ok_or_else(invalid)?;
        let wanted = wanted.trim();
        let pattern = match regular_expression(wanted) {
            Some(_) => pattern(wanted)?,
            None => pattern(&format!("/(?i)^{}$/", regex::escape(wanted)))?,
        };
        let path: Vec<String> = path.trim().split('.').map(str::to_owned).collect();
        if path.len() > FIELD_DEPTH_MAX {
            return Err(Failure::bad(format!(
                "field={text}: a path may have at most {FIELD_DEPTH_MAX} parts"
            )));
        }
        Ok(Self { path, pattern })
    }

    fn matches(&self, json: &[u8]) -> bool {
        let Some(field) = self.find(json) else { return false };
        let string = serde_json::from_str::<String>(field);
        self.pattern.is_match(string.as_deref().unwrap_or(field).as_bytes())
    }

    /// Returns the field's JSON text. Only the objects and arrays on the path are taken apart.
    fn find<'a>(&self, json: &'a [u8]) -> Option<&'a str> {
        let json = std::str::from_utf8(json).ok().filter(|json| json.len() <= FIELD_SOURCE_BYTES_MAX)?;
        self.path.iter().try_fold(json.trim_start(), |json, name| {
            let child = match json.starts_with('[') {
                true => {
                    *serde_json::from_str::<Vec<&RawValue>>(json).ok()?.get(name.parse::<usize>().ok()?)?
                }
                false => *serde_json::from_str::<HashMap<String, &RawValue>>(json).ok()?.get(name)?,
            };
            Some(child.get())
        })
    }
}

/// Returns the text between the slashes of `/expression/`.
fn regular_expression(text: &str) -> Option<&str> {
    text.strip_prefix('/').and_then(|text| text.strip_suffix('/')).filter(|text| !text.is_empty())
}

fn pattern(text: &str) -> Result<Regex, Failure> {
    let builder = match regular_expression(text) {
        Some(expression) => RegexBuilder::new(expression),
        None => {
            let mut builder = RegexBuilder::new(&regex::escape(text));
            builder.case_insensitive(true);
            builder
        }
    };
    let mut builder = builder;
    let built = builder.size_limit(EXPRESSION_BYTES_MAX).dfa_size_limit(EXPRESSION_BYTES_MAX).build();
    built.map_err(|error| Failure::bad(format!("{text} is not a valid regular expression: {error}")))
}

#[cfg(test)]
mod tests {
    use model::{Headers, Record};

    use super::*;

    fn accepts(query: &str) -> bool {
        let mut buffer = Vec::new();
        let headers = Headers::encode(&[("trace", Some("A1")), ("empty", None)], &mut buffer);
        let record = Record {
            offset_delta: 0,
            timestamp_delta: 0,
            key: Some(b"k-1"),
            value: Some(b"{\"Total\": 12}"),
            headers,
        };
        let filter = Filter::of(&Parameters::parse(query).unwrap()).unwrap();
        filter.accepts(&VisitedRecord { offset: 0, timestamp: 1000, record }, &[None, None])
    }

    #[test]
    fn all_filter_conditions_must_match() {
        for query in [
            "",
            "key=K-",
            "value=total",
            "value=/%22Total%22:+\\d%2B/",
            "header=trace",
            "header=trace=a",
            "header=empty",
            "field=Total=12",
            "field=Total=/^1/",
            "since=1000&until=1000",
        ] {
            assert!(accepts(query), "{query}");
        }
        for query in [
            "key=k-2",
            "value=/total/",
            "header=span",
            "header=trace=b",
            "header=empty=x",
            "field=Total=1",
            "field=Total.0=12",
            "since=1001",
            "until=999",
            "key=k&value=x",
        ] {
            assert!(!accepts(query), "{query}");
        }
        assert!(Filter::of(&Parameters::parse("key=/(/").unwrap()).is_err());
    }

    #[test]
    fn field_filter_follows_objects_and_arrays_within_its_limits() {
        let json = r#" {"items": [1.50, {"name": "T\u00e9a"}]}"#;
        let matches = |condition, json: &str| Field::parse(condition).unwrap().matches(json.as_bytes());
        assert!(matches("items.0=1.50", json) && matches("items.1.name=téa", json));
        assert!(!matches("items.2=1.50", json) && !matches("items.name=téa", json));
        assert!(!matches("items.0=1.50", &(json.to_owned() + &" ".repeat(FIELD_SOURCE_BYTES_MAX))));
        assert!(
            Field::parse("items").is_err() && Field::parse(&("a.".repeat(FIELD_DEPTH_MAX) + "a=1")).is_err()
        );
    }
}
