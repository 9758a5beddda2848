//! The setting that fixes the types of chosen fields.

use std::collections::BTreeMap;

use super::split_terms;
use crate::keys::topic::OTTLA_TABLE_TYPES;

/// Iceberg's limit.
pub const DECIMAL_DIGITS_MAX: usize = 38;
const TYPE_BYTES_MAX: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FieldTypes {
    /// The setting as it was written.
    pub text: String,
    /// By path: the names of nested fields, joined by periods. Lists and maps add nothing to a path.
    types: BTreeMap<String, FieldType>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FieldType {
    Boolean,
    Long,
    Double,
    String,
    Decimal {
        precision: usize,
        scale: usize,
    },
    Date,
    Timestamp {
        /// The unit of numbers. Without one, their digits decide.
        unit_ns: Option<i64>,
    },
    /// With the type of the values, unless they decide it themselves.
    Map(Option<Box<Self>>),
}

impl FieldTypes {
    /// # Errors
    /// Names the first invalid term.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut types = BTreeMap::new();
        for term in split_terms(text).filter(|term| !term.is_empty()) {
            let invalid =
                |problem: &str| format!("Invalid value {term:.200} for {OTTLA_TABLE_TYPES}: {problem}");
            let parsed =
                term.rsplit_once(':').filter(|(path, name)| !path.is_empty() && name.len() <= TYPE_BYTES_MAX);
            let parsed = parsed.and_then(|(path, name)| Some((path.trim(), FieldType::parse(name)?)));
            let (path, field_type) = parsed.ok_or_else(|| {
                invalid(
                    "use FIELD:TYPE, separated by commas, with boolean, long, double, string, decimal(DIGITS,SCALE), date, timestamp, \
                     timestamp(s), timestamp(ms), timestamp(us), timestamp(ns), map or map<TYPE>",
                )
            })?;
            if types.insert(path.to_owned(), field_type).is_some() {
                return Err(invalid("the field is named twice"));
            }
        }
        Ok(Self { text: text.to_owned(), types })
    }

    #[must_use]
    pub fn get(&self, path: &str) -> Option<&FieldType> {
        self.types.get(path)
    }

    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.types.keys().map(String::as_str)
    }
}

impl FieldType {
    fn parse(name: &str) -> Option<Self> {
        let name = name.replace(' ', "").to_ascii_lowercase();
        let timestamp = |unit_ns| Self::Timestamp { unit_ns: Some(unit_ns) };
        Some(match &*name {
            "boolean" => Self::Boolean,
            "long" => Self::Long,
            "double" => Self::Double,
            "string" => Self::String,
            "date" => Self::Date,
            "timestamp" => Self::Timestamp { unit_ns: None },
            "timestamp(s)" => timestamp(1_000_000_000),
            "timestamp(ms)" => timestamp(1_000_000),
            "timestamp(us)" => timestamp(1_000),
            "timestamp(ns)" => timestamp(1),
            "map" => Self::Map(None),
            _ if let Some(values) = name.strip_prefix("map<") => {
                Self::Map(Some(Self::parse(values.strip_suffix('>')?)?.into()))
            }
            _ => {
                let (precision, scale) = name.strip_prefix("decimal(")?.strip_suffix(')')?.split_once(',')?;
                let precision =
                    precision.parse().ok().filter(|digits| (1..=DECIMAL_DIGITS_MAX).contains(digits))?;
                Self::Decimal { precision, scale: scale.parse().ok().filter(|scale| *scale <= precision)? }
            }
        })
    }
}

#[test]
fn types_are_parsed_or_refused_with_their_term() {
    let types =
        FieldTypes::parse("amount: DECIMAL(12, 2), a:b.created:timestamp(s),items:map<long>").unwrap();
    assert_eq!(types.get("amount"), Some(&FieldType::Decimal { precision: 12, scale: 2 }));
    assert_eq!(types.get("a:b.created"), Some(&FieldType::Timestamp { unit_ns: Some(1_000_000_000) }));
    assert_eq!(types.get("items"), Some(&FieldType::Map(Some(FieldType::Long.into()))));
    for term in ["amount", ":long", "a:decimal(39,0)", "a:decimal(2,3)", "a:map<", "a:timestamp(h)", "n:date"]
    {
        let error = FieldTypes::parse(&format!("n:long,{term}")).unwrap_err();
        assert!(error.starts_with(&format!("Invalid value {term} for")), "{error}");
    }
}
