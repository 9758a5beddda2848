//! The settings of a topic's Iceberg table.

mod field_types;

use std::time::Duration;

use config_resource::{ConfigImage, DynamicBrokerConfigs};
use model::clamp;

use crate::keys::topic;
use crate::{Config, TopicConfig};
pub use field_types::{DECIMAL_DIGITS_MAX, FieldType, FieldTypes};

/// The start of the name of every setting.
pub const PREFIX: &str = "ottla.table.";
const NAME_BYTES_MAX: usize = 249;
const TERMS_MAX: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableSettings {
    pub name: String,
    pub is_upsert: bool,
    pub key: Decoding,
    pub value: Decoding,
    pub partitioning: Vec<PartitionTerm>,
    pub types: FieldTypes,
    pub unwraps_debezium: bool,
    pub commit_interval: Duration,
    pub starts_at_end: bool,
    pub on_invalid: OnInvalid,
    pub snapshot_retention_ms: i64,
    pub hold_ms: i64,
}

/// How a key or value is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decoding {
    /// With the schema whose id it has.
    Schema,
    /// With its subject's latest schema, or as JSON text if there is none.
    Latest,
    /// Plain JSON, with or without Kafka Connect's envelope. Data that starts with a schema id is decoded with that schema.
    Json,
    String,
    Bytes,
}

impl Decoding {
    const ALL: [Self; 5] = [Self::Schema, Self::Latest, Self::Json, Self::String, Self::Bytes];

    /// Returns its value in the settings.
    #[must_use]
    pub fn name(self) -> &'static str {
        ["schema", "latest", "json", "string", "bytes"][self as usize]
    }

    #[must_use]
    pub fn uses_registry(self) -> bool {
        !matches!(self, Self::String | Self::Bytes)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnInvalid {
    Keep,
    Skip,
    Stop,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionTerm {
    /// As in Iceberg's metadata, such as `day` or `bucket[16]`.
    pub transform: String,
    /// The names of nested columns are joined by periods.
    pub column: String,
}

impl TableSettings {
    /// Returns `None` if the topic has no table.
    ///
    /// # Errors
    /// Describes an invalid setting.
    pub fn of(config: &Config, topic_name: &str, overrides: &ConfigImage) -> Result<Option<Self>, String> {
        if !overrides.get(topic::OTTLA_TABLE_MODE).is_some_and(is_on) {
            return Ok(None);
        }
        let dynamic = DynamicBrokerConfigs::default();
        let settings = TopicConfig::new(config, &dynamic, overrides);
        let is_upsert = settings.text(topic::OTTLA_TABLE_MODE) == "upsert";
        let decoding = |key| {
            Decoding::ALL.into_iter().find(|it| it.name() == settings.text(key)).unwrap_or(Decoding::Bytes)
        };
        let name = Some(settings.text(topic::OTTLA_TABLE_NAME)).filter(|name| !name.is_empty());
        let name = name.unwrap_or_else(|| topic_name.replace(['.', '-'], "_"));
        check_name(topic::OTTLA_TABLE_NAME, &name)?;
        let partitioning = match &*settings.text(topic::OTTLA_TABLE_PARTITION_BY) {
            "" if !is_upsert => parse_partitioning("day(_kafka_time)")?,
            "" | "none" => Vec::new(),
            text => parse_partitioning(text)?,
        };
        Ok(Some(Self {
            name,
            is_upsert,
            key: decoding(topic::OTTLA_TABLE_KEY),
            value: decoding(topic::OTTLA_TABLE_VALUE),
            partitioning,
            types: FieldTypes::parse(&settings.text(topic::OTTLA_TABLE_TYPES))?,
            unwraps_debezium: settings.text(topic::OTTLA_TABLE_UNWRAP) == "debezium",
            commit_interval: clamp::timeout(settings.long(topic::OTTLA_TABLE_COMMIT_MS)),
            starts_at_end: settings.text(topic::OTTLA_TABLE_FROM) == "latest",
            on_invalid: match &*settings.text(topic::OTTLA_TABLE_INVALID) {
                "skip" => OnInvalid::Skip,
                "stop" => OnInvalid::Stop,
                _ => OnInvalid::Keep,
            },
            snapshot_retention_ms: settings.long(topic::OTTLA_TABLE_SNAPSHOT_RETENTION_MS),
            hold_ms: settings.long(topic::OTTLA_TABLE_HOLD_MS),
        }))
    }

    #[must_use]
    pub fn mode(&self) -> &'static str {
        if self.is_upsert { "upsert" } else { "append" }
    }
}

/// Returns whether this value of `ottla.table.mode` enables a table.
#[must_use]
pub fn is_on(mode: &str) -> bool {
    mode.trim() != "off"
}

/// Checks the name of a table or namespace. It becomes part of paths, URLs and SQL, which then need no quoting.
///
/// # Errors
/// Describes the problem with the setting `key`.
pub fn check_name(key: &str, name: &str) -> Result<(), String> {
    if (1..=NAME_BYTES_MAX).contains(&name.len())
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
    {
        return Ok(());
    }
    Err(format!(
        "Invalid value {name:.80} for {key}: use at most {NAME_BYTES_MAX} letters, digits and underscores"
    ))
}

/// Splits a list at the commas that are not in parentheses.
fn split_terms(text: &str) -> impl Iterator<Item = &str> {
    let mut is_inside = false;
    let is_separator = move |character| {
        is_inside = (is_inside || character == '(') && character != ')';
        character == ',' && !is_inside
    };
    text.split(is_separator).map(str::trim)
}

fn parse_partitioning(text: &str) -> Result<Vec<PartitionTerm>, String> {
    let terms: Option<Vec<_>> = split_terms(text).map(parse_term).collect();
    terms.filter(|terms| terms.len() <= TERMS_MAX).ok_or_else(|| {
        format!(
            "Invalid value {text:.200} for {}: use none, or up to {TERMS_MAX} of COLUMN, year(COLUMN), month(COLUMN), day(COLUMN), \
             hour(COLUMN), bucket(N, COLUMN) and truncate(N, COLUMN), separated by commas",
            topic::OTTLA_TABLE_PARTITION_BY
        )
    })
}

fn parse_term(term: &str) -> Option<PartitionTerm> {
    let (function, arguments) = match term.split_once('(') {
        Some((function, rest)) => (function.trim(), rest.strip_suffix(')')?),
        None => ("identity", term),
    };
    let arguments: Vec<&str> = arguments.split(',').map(str::trim).collect();
    let (transform, column) = match (function, &arguments[..]) {
        ("identity" | "year" | "month" | "day" | "hour", [column]) => (function.to_owned(), column),
        ("bucket" | "truncate", [count, column]) => {
            (format!("{function}[{}]", count.parse::<i32>().ok().filter(|count| *count > 0)?), column)
        }
        _ => return None,
    };
    let is_valid = !column.is_empty() && !column.contains(['(', ')']);
    is_valid.then(|| PartitionTerm { transform, column: (*column).to_owned() })
}

#[test]
fn partitioning_is_parsed_into_icebergs_transforms() {
    let terms = parse_partitioning("day(_kafka_time), bucket( 16 , user.id ),region").unwrap();
    let terms: Vec<_> = terms.iter().map(|term| (&*term.transform, &*term.column)).collect();
    assert_eq!(terms, [("day", "_kafka_time"), ("bucket[16]", "user.id"), ("identity", "region")]);
    for invalid in ["week(a)", "bucket(0, a)", "bucket(a)", "day(a", "a,,b", "day(hour(a))"] {
        assert!(parse_partitioning(invalid).unwrap_err().contains("bucket(N, COLUMN)"), "{invalid}");
    }
}
