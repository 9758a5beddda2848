//! The conditions that select records, and their equivalent for `ottla consume --filter`.

use std::collections::HashMap;

use query::Bounds;
use record_codec::Part;
use serde_json::value::RawValue;

use super::decoding::{JSON_BYTES_MAX, Message};
use super::pattern::Pattern;
use crate::answer::Failure;
use crate::command::Command;
use crate::missing::Missing;
use crate::parameters::Parameters;

const PARAMETERS: [&str; 8] = ["text", "filter", "key", "value", "header", "field", "since", "until"];
const PARAMETER_BYTES_MAX: usize = 8 << 10;
const QUERIED_BYTES_MAX: usize = JSON_BYTES_MAX;
/// Limit on the steps that the patterns may take for one record in their worst case.
const STEPS_MAX: usize = 1 << 31;
/// Limits of the field filter, which bound its memory. A larger value does not match.
const FIELD_SOURCE_BYTES_MAX: usize = 1 << 20;
const FIELD_DEPTH_MAX: usize = 16;
const TOO_EXPENSIVE: &str = "the record is too large for this search; simplify it, or use ottla consume";

/// A record matches if it meets all conditions that are set.
#[derive(Debug, Default)]
pub(crate) struct Filter {
    /// A pattern for the key or the value.
    text: Option<Pattern>,
    /// An expression of `--filter`, with its source.
    expression: Option<(query::Filter, String)>,
    key: Option<Pattern>,
    value: Option<Pattern>,
    /// A header name, and optionally a pattern for its value.
    header: Option<(String, Option<Pattern>)>,
    field: Option<Field>,
    since: Option<i64>,
    until: Option<i64>,
    /// The greatest [`Pattern::steps_per_byte`] of the patterns.
    steps_per_byte: usize,
    has_conditions: bool,
}

impl Filter {
    /// Parses the query, which can take CPU time. `text`, `key` and `value` are case-insensitive substrings, or
    /// regular expressions between slashes. `filter` is an expression as for `ottla consume`. `header` is a name or
    /// `name=text`. `field` is `path=text` ([`Field`]). `since` and `until` are milliseconds since the epoch.
    pub(crate) fn of(query: &Parameters) -> Result<Self, Failure> {
        let is_too_long = |name: &&str| query.get(name).is_some_and(|text| text.len() > PARAMETER_BYTES_MAX);
        if let Some(name) = PARAMETERS.into_iter().find(is_too_long) {
            return Err(Failure::bad(format!("{name} is longer than {PARAMETER_BYTES_MAX} bytes")));
        }
        let header = query.get("header").map(|text| match text.split_once('=') {
            Some((name, value)) => Ok((name.trim().to_owned(), Some(Pattern::parse(value.trim())?))),
            None => Ok::<_, Failure>((text.trim().to_owned(), None)),
        });
        let expression = query.get("filter").map(|text| match query::Filter::parse(text) {
            Ok(filter) => Ok((filter, text.to_owned())),
            Err(error) => Err(Failure::bad(format!("invalid filter: {error}"))),
        });
        let mut filter = Self {
            text: query.get("text").map(Pattern::parse).transpose()?,
            expression: expression.transpose()?,
            key: query.get("key").map(Pattern::parse).transpose()?,
            value: query.get("value").map(Pattern::parse).transpose()?,
            header: header.transpose()?,
            field: query.get("field").map(Field::parse).transpose()?,
            since: query.number("since")?,
            until: query.number("until")?,
            steps_per_byte: 0,
            has_conditions: Self::first_parameter(query).is_some(),
        };
        let header = filter.header.as_ref().and_then(|(_, pattern)| pattern.as_ref());
        let field = filter.field.as_ref().map(|field| &field.pattern);
        let patterns = [filter.text.as_ref(), filter.key.as_ref(), filter.value.as_ref(), header, field];
        filter.steps_per_byte =
            patterns.into_iter().flatten().map(Pattern::steps_per_byte).max().unwrap_or(0);
        Ok(filter)
    }

    /// Returns whether every record matches.
    pub(crate) fn is_empty(&self) -> bool {
        !self.has_conditions
    }

    /// Returns the name of a parameter that sets a condition, if there is one.
    pub(crate) fn first_parameter(query: &Parameters) -> Option<&'static str> {
        PARAMETERS.into_iter().find(|name| query.get(name).is_some())
    }

    /// `key` and `value` match a decoded part by its stored bytes too. The other conditions see only its JSON.
    /// A record that is too large to check is added to `missing`.
    pub(crate) fn accepts(&self, message: &Message, missing: &mut Missing) -> bool {
        // The other conditions must not have the record decoded.
        let reads_json = self.expression.is_some()
            || self.field.is_some()
            || [&self.text, &self.key, &self.value].iter().any(|it| it.is_some());
        if (self.expression.is_some() || (reads_json && message.is_truncated()))
            && !is_within_query_limit(message, missing)
        {
            return false;
        }
        let size_bytes = if reads_json { message.size_bytes() } else { message.stored.size_bytes() };
        if size_bytes.saturating_mul(self.steps_per_byte) > STEPS_MAX {
            missing.add(message.name(), TOO_EXPENSIVE);
            return false;
        }
        let has = |pattern: &Option<Pattern>, bytes: Option<&[u8]>| {
            pattern.as_ref().is_none_or(|pattern| bytes.is_some_and(|bytes| pattern.is_match(bytes)))
        };
        let record = &message.stored;
        let [key, value] =
            Part::ALL.map(|part| reads_json.then(|| message.json(part)).flatten().map(|json| &**json));
        let (stored_key, stored_value) = (record.key.as_deref(), record.value.as_deref());
        let has_header = self.header.as_ref().is_none_or(|(name, value)| {
            record
                .headers
                .iter()
                .any(|(key, found)| **key == *name.as_bytes() && has(value, found.as_deref()))
        });
        self.since.is_none_or(|since| record.timestamp >= since)
            && self.until.is_none_or(|until| record.timestamp <= until)
            && (has(&self.key, key) || has(&self.key, stored_key))
            && has_header
            && (has(&self.value, value) || has(&self.value, stored_value))
            && (has(&self.text, key.or(stored_key)) || has(&self.text, value.or(stored_value)))
            && self
                .field
                .as_ref()
                .is_none_or(|field| value.or(stored_value).is_some_and(|json| field.matches(json)))
            && self.expression.as_ref().is_none_or(|(filter, _)| {
                message.queried(|record| filter.is_true_within_limits(record)).unwrap_or_else(|| {
                    missing.add(message.name(), TOO_EXPENSIVE);
                    false
                })
            })
    }

    /// Adds the records for which the expression could not be evaluated to `missing`.
    pub(crate) fn add_omitted(&self, missing: &mut Missing) {
        if let Some(omitted) = self.expression.as_ref().and_then(|(filter, _)| filter.omitted()) {
            missing.add("unreadable records", omitted);
        }
    }

    /// Is called after the last record of a search. Fails if the expression has a field that no record has had.
    pub(crate) fn finish(&self, missing: &mut Missing) -> Result<(), Failure> {
        self.add_omitted(missing);
        self.unknown_field().map_or(Ok(()), |text| Err(Failure::bad(text)))
    }

    /// Adds a field of the expression that no record has had so far to `missing`.
    pub(crate) fn add_unknown_field(&self, missing: &mut Missing) {
        if let Some(error) = self.unknown_field() {
            missing.add("a field of the filter", error);
        }
    }

    fn unknown_field(&self) -> Option<String> {
        self.expression.as_ref()?.0.unknown_field()
    }

    /// Returns the part of the topic in which records can match.
    pub(crate) fn bounds(&self) -> Bounds {
        let since = Bounds { times: self.since.unwrap_or(i64::MIN)..i64::MAX, ..Bounds::default() };
        since.and(self.expression.as_ref().map_or_default(|(filter, _)| filter.bounds()))
    }

    /// Adds the conditions to an `ottla consume` command.
    pub(crate) fn command(&self, consume: Command) -> Command {
        let matches = |path: &str, pattern: &Pattern| format!("{path} matches {}", quoted(&pattern.source()));
        let header = |(name, pattern): &(String, Option<Pattern>)| {
            let path = format!("header[{}]", quoted(name));
            pattern.as_ref().map_or_else(|| format!("{path} != null"), |pattern| matches(&path, pattern))
        };
        let conditions = [
            self.text
                .as_ref()
                .map(|text| format!("{} or {}", matches("raw.key", text), matches("raw.value", text))),
            self.expression.as_ref().map(|(_, source)| source.clone()),
            self.key.as_ref().map(|pattern| matches("raw.key", pattern)),
            self.value.as_ref().map(|pattern| matches("raw.value", pattern)),
            self.header.as_ref().map(header),
            self.field.as_ref().map(|field| matches(&field.filter_path(), &field.pattern)),
            self.since.map(|since| format!("timestamp >= \"@{since}\"")),
            self.until.map(|until| format!("timestamp <= \"@{until}\"")),
        ];
        match &*conditions.into_iter().flatten().collect::<Vec<String>>() {
            [] => consume,
            [only] => consume.option("--filter", only),
            several => consume.option("--filter", &format!("({})", several.join(") and ("))),
        }
    }
}

/// Checks the size of a record for a filter or SQL, whose memory use can be many times that. If it is too large, it
/// is added to `missing`.
pub(crate) fn is_within_query_limit(message: &Message, missing: &mut Missing) -> bool {
    let is_within = message.size_bytes() <= QUERIED_BYTES_MAX;
    if !is_within {
        let limit = QUERIED_BYTES_MAX >> 20;
        missing.add(
            message.name(),
            format!("the record is larger than {limit} MiB; use ottla consume or ottla sql"),
        );
    }
    is_within
}

/// Quotes a name or a regular expression for `--filter`, in which a backslash is special only before a quote.
fn quoted(text: &str) -> String {
    let (mut quoted, mut is_escaped) = (String::from('"'), false);
    for character in text.chars() {
        if character == '"' && !is_escaped {
            quoted.push('\\');
        }
        is_escaped = character == '\\' && !is_escaped;
        quoted.push(character);
    }
    quoted + "\""
}

/// A condition on one field of a JSON or decoded value, such as `items.0.name=tea`.
#[derive(Debug)]
struct Field {
    path: Vec<String>,
    /// Unlike the other filters, plain text must equal the whole field.
    pattern: Pattern,
}

impl Field {
    fn parse(text: &str) -> Result<Self, Failure> {
        let invalid = || Failure::bad(format!("field={text}: expected PATH=TEXT, such as customer.name=Ann"));
        let (path, wanted) = text.split_once('=').ok_or_else(invalid)?;
        let pattern = Pattern::parse_whole(wanted)?;
        let path: Vec<String> = path.trim().split('.').map(str::to_owned).collect();
        if path.len() > FIELD_DEPTH_MAX {
            return Err(Failure::bad(format!(
                "field={text}: a path may have at most {FIELD_DEPTH_MAX} parts"
            )));
        }
        Ok(Self { path, pattern })
    }

    fn filter_path(&self) -> String {
        let step = |name: &String| match name.parse::<usize>() {
            Ok(index) => format!("[{index}]"),
            Err(_) => format!("[{}]", quoted(name)),
        };
        format!("value{}", self.path.iter().map(step).collect::<String>())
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

#[cfg(test)]
mod tests {
    use model::{Compression, TimestampType};

    use super::*;

    fn accepts(query: &str) -> bool {
        check(query, "{\"Total\": 12}".to_owned(), &mut Missing::default())
    }

    fn check(query: &str, value: String, missing: &mut Missing) -> bool {
        let stored = client::Record {
            topic: "t".into(),
            partition: 0,
            offset: 0,
            timestamp: 1000,
            timestamp_type: TimestampType::CreateTime,
            leader_epoch: 0,
            key: Some("k-1".into()),
            value: Some(value.into()),
            headers: vec![("trace".into(), Some("A1".into())), ("empty".into(), None)],
        };
        let filter = Filter::of(&Parameters::parse(query).unwrap()).unwrap();
        filter.accepts(&Message { stored, codec: Compression::None, decoded: [None, None] }, missing)
    }

    #[test]
    fn expensive_patterns_are_refused_or_name_the_records_that_they_skip() {
        for query in ["text=/^a|b{3000}/", "filter=value+matches+'^a|b{3000}'"] {
            let mut missing = Missing::default();
            assert!(check(query, "a".repeat(1000), &mut missing) && missing.is_empty(), "{query}");
            assert!(!check(query, "a".repeat(1 << 20), &mut missing) && !missing.is_empty(), "{query}");
        }
        assert!(Pattern::parse(&format!("/{}a{}/", "(".repeat(124), ")*".repeat(124))).is_err());
    }

    #[test]
    fn all_filter_conditions_must_match() {
        for query in [
            "",
            "key=K-",
            "text=K-1",
            "text=total%22:+12",
            "filter=value.Total>11",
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
            "text=k.1",
            "text=k-1&filter=value.Total>12",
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
