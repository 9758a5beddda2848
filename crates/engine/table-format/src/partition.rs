//! Partition specs and their transforms.

use config::table::PartitionTerm;
use serde::{Deserialize, Serialize};

use crate::rows::Cell;
use crate::schema::{Primitive, Schema, Type};

const HOUR_MICROS: i64 = 3_600_000_000;
/// Longer strings would make every manifest entry and summary as long.
const VALUE_BYTES_MAX: usize = 1_024;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Spec {
    #[serde(rename = "spec-id")]
    pub(crate) id: i32,
    pub(crate) fields: Vec<SpecField>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct SpecField {
    pub(crate) source_id: i32,
    pub(crate) field_id: i32,
    pub(crate) name: String,
    pub(crate) transform: String,
}

/// A partition value. Dates and times are numbers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Datum {
    Bool(bool),
    Long(i64),
    Text(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Partition {
    pub(crate) spec_id: i32,
    pub(crate) values: Vec<Option<Datum>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Function {
    Identity,
    Year,
    Month,
    Day,
    Hour,
    Bucket(i32),
    Truncate(i32),
}

/// A transform that Ottla can apply to its source column.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transform {
    function: Function,
    source: Primitive,
    pub(crate) result: Primitive,
}

impl Transform {
    pub(crate) fn new(name: &str, source: Primitive) -> Option<Self> {
        use Primitive as P;
        let argument = |prefix: &str| {
            name.strip_prefix(prefix)?.strip_suffix(']')?.parse().ok().filter(|it: &i32| *it > 0)
        };
        let is_timestamp = matches!(source, P::Timestamp | P::Timestamptz);
        let (is_date, is_plain) =
            (is_timestamp || source == P::Date, matches!(source, P::Int | P::Long | P::String));
        let (function, result) = match name {
            "identity" if is_date || is_plain || source == P::Boolean => (Function::Identity, source),
            "year" if is_date => (Function::Year, P::Int),
            "month" if is_date => (Function::Month, P::Int),
            "day" if is_date => (Function::Day, P::Date),
            "hour" if is_timestamp => (Function::Hour, P::Int),
            _ if is_plain && let Some(width) = argument("truncate[") => (Function::Truncate(width), source),
            _ if is_date || is_plain || matches!(source, P::Time | P::Uuid | P::Binary) => {
                (Function::Bucket(argument("bucket[")?), P::Int)
            }
            _ => return None,
        };
        Some(Self { function, source, result })
    }

    pub(crate) fn apply(&self, cell: Cell<'_>) -> Result<Datum, String> {
        let bucket = |bytes: &[u8], count: i32| {
            Datum::Long(((murmur3(bytes).cast_signed() & i32::MAX) % count).into())
        };
        let number = match (cell, self.function) {
            (Cell::Bytes(bytes), Function::Bucket(count)) => return Ok(bucket(bytes, count)),
            (Cell::Bytes(bytes), _) => {
                let width =
                    if let Function::Truncate(width) = self.function { width as usize } else { usize::MAX };
                let text: String =
                    String::from_utf8_lossy(bytes).chars().take(width.min(VALUE_BYTES_MAX + 1)).collect();
                let is_short = text.len() <= VALUE_BYTES_MAX;
                return is_short
                    .then_some(Datum::Text(text))
                    .ok_or_else(|| format!("a partition value has over {VALUE_BYTES_MAX} bytes"));
            }
            (Cell::Bool(value), _) => return Ok(Datum::Bool(value)),
            (Cell::Int(number), _) => number.into(),
            (Cell::Long(number), _) => number,
            (Cell::Float(_) | Cell::Double(_), _) => {
                return Err("a partition value is not an integer".to_owned());
            }
        };
        let days = if self.source == Primitive::Date { number } else { number.div_euclid(24 * HOUR_MICROS) };
        let value = match self.function {
            Function::Bucket(count) => return Ok(bucket(&number.to_le_bytes(), count)),
            Function::Identity => Some(number),
            Function::Year => Some(months(days).div_euclid(12)),
            Function::Month => Some(months(days)),
            Function::Day => Some(days),
            Function::Hour => Some(number.div_euclid(HOUR_MICROS)),
            Function::Truncate(width) => number.checked_sub(number.rem_euclid(width.into())),
        };
        let value = value.filter(|value| self.result != Primitive::Int || i32::try_from(*value).is_ok());
        value.map(Datum::Long).ok_or_else(|| "a partition value is out of range".to_owned())
    }
}

impl Spec {
    /// Returns the transforms of the fields, or `None` if another engine has chosen one that Ottla lacks.
    pub(crate) fn transforms(&self, schema: &Schema) -> Option<Vec<Transform>> {
        self.fields
            .iter()
            .map(|field| Transform::new(&field.transform, schema.primitive(field.source_id)?))
            .collect()
    }
}

/// All specs of a table.
#[derive(Clone, Debug)]
pub(crate) struct Specs {
    pub(crate) all: Vec<Spec>,
    pub(crate) last_field_id: i32,
}

impl Specs {
    /// Returns the names that no column may have. Only an identity may share the name of a column.
    pub(crate) fn names(&self) -> Vec<String> {
        let fields = self.all.iter().flat_map(|spec| &spec.fields);
        fields.filter(|field| field.transform != "identity").map(|field| field.name.to_lowercase()).collect()
    }

    /// Finds or adds the spec for `terms`. Also returns a description of each term that is left out, because it fits no column yet.
    pub(crate) fn resolve(&mut self, terms: &[PartitionTerm], schema: &Schema) -> (Spec, Vec<String>) {
        let (mut fields, mut problems): (Vec<SpecField>, _) = (Vec::new(), Vec::new());
        for PartitionTerm { transform, column } in terms {
            let problem = match schema.find(column).map(|field| (field.id, &field.kind)) {
                // Iceberg refuses two transforms of one column that imply each other.
                Some((id, _)) if fields.iter().any(|field| field.source_id == id) => {
                    "is named twice".to_owned()
                }
                Some((id, Type::Primitive(source))) if Transform::new(transform, *source).is_some() => {
                    fields.push(self.field(id, column, transform, schema));
                    continue;
                }
                Some((_, kind)) => format!("has the type {:.60}", kind.to_string()),
                None => "does not exist".to_owned(),
            };
            problems.push(format!(
                "the table is not partitioned by {transform} of {column}, because that column {problem}"
            ));
        }
        let known = self.all.iter().find(|spec| spec.fields == fields).cloned();
        let spec = known.unwrap_or_else(|| {
            let spec = Spec { id: self.all.iter().map(|spec| spec.id + 1).max().unwrap_or(0), fields };
            self.all.push(spec.clone());
            spec
        });
        (spec, problems)
    }

    fn field(&mut self, source_id: i32, column: &str, transform: &str, schema: &Schema) -> SpecField {
        let mut known = self.all.iter().flat_map(|spec| &spec.fields);
        if let Some(field) =
            known.find(|field| (field.source_id, &*field.transform) == (source_id, transform))
        {
            return field.clone();
        }
        self.last_field_id += 1;
        let suffix = transform.trim_end_matches(']').replace('[', "_");
        let mut name = if transform == "identity" {
            column.to_owned()
        } else {
            format!("{}_{suffix}", column.replace('.', "_"))
        };
        let is_column = schema.fields.iter().any(|field| field.name.eq_ignore_ascii_case(&name));
        if transform != "identity" && is_column || self.names().contains(&name.to_lowercase()) {
            name = format!("{name}_{}", self.last_field_id);
        }
        SpecField { source_id, field_id: self.last_field_id, name, transform: transform.to_owned() }
    }
}

/// Returns the months since January 1970. It counts from March of the year 0, so that a leap day ends its year.
fn months(days: i64) -> i64 {
    const CYCLE_DAYS: i64 = 146_097;
    let since_origin = days + 719_468;
    let (cycle, day) = (since_origin.div_euclid(CYCLE_DAYS), since_origin.rem_euclid(CYCLE_DAYS));
    let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365;
    let day_of_year = day - (365 * year + year / 4 - year / 100);
    (cycle * 400 + year - 1_970) * 12 + (5 * day_of_year + 2) / 153 + 2
}

/// The 32-bit Murmur3 hash with seed 0.
fn murmur3(bytes: &[u8]) -> u32 {
    let scramble = |word: u32| word.wrapping_mul(0xcc9e_2d51).rotate_left(15).wrapping_mul(0x1b87_3593);
    let (words, tail) = bytes.as_chunks::<4>();
    let mix = |hash: u32, word: &[u8; 4]| {
        (hash ^ scramble(u32::from_le_bytes(*word))).rotate_left(13).wrapping_mul(5).wrapping_add(0xe654_6b64)
    };
    let tail = tail.iter().rfold(0, |word, byte| word << 8 | u32::from(*byte));
    let hash = words.iter().fold(0, mix) ^ scramble(tail) ^ bytes.len() as u32;
    let hash = (hash ^ hash >> 16).wrapping_mul(0x85eb_ca6b);
    let hash = (hash ^ hash >> 13).wrapping_mul(0xc2b2_ae35);
    hash ^ hash >> 16
}

#[test]
fn transforms_give_the_values_of_icebergs_specification() {
    assert_eq!(murmur3(&34_i64.to_le_bytes()), 2_017_239_379);
    assert_eq!(murmur3(b"iceberg"), 1_210_000_089);
    let apply = |name, source, cell| Transform::new(name, source).unwrap().apply(cell).unwrap();
    // The last microsecond of 1969, and 29 February 2000.
    for name in ["year", "month", "day", "hour"] {
        assert_eq!(apply(name, Primitive::Timestamptz, Cell::Long(-1)), Datum::Long(-1));
    }
    assert_eq!([11_016, 11_017].map(months), [361, 362]);
    assert_eq!(apply("truncate[10]", Primitive::Int, Cell::Int(-1)), Datum::Long(-10));
    assert_eq!(
        apply("truncate[2]", Primitive::String, Cell::Bytes("äöü".as_bytes())),
        Datum::Text("äö".to_owned())
    );
}
