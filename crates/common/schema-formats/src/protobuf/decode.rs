//! Converts a payload to Protobuf's JSON mapping, with the field names of the `.proto` file and with zero values shown.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{Duration, Timestamp};

use super::tree::camel_case;
use super::types::{Field, Message, Types, Values};
use super::validate::validate;
use super::wire::{DEPTH_MAX, Malformed, Raw, TOO_DEEP};
use crate::error::PayloadError;

/// The JSON may have this many bytes, plus [`EXPANSION_MAX`] for each byte of the payload. Two bytes can encode a message whose
/// zero values fill pages.
const OUTPUT_BYTES_BASE: usize = 4 << 20;
const EXPANSION_MAX: usize = 32;

/// The years 1 to 9999, in seconds since the epoch.
const TIMESTAMP_SECONDS: std::ops::RangeInclusive<i64> = -62_135_596_800..=253_402_300_799;
/// 10,000 years.
const DURATION_SECONDS_MAX: u64 = 315_576_000_000;
const NANOS_MAX: i32 = 999_999_999;

type Written = Result<(), Malformed>;

pub(super) fn decode(types: &Types, message: &Message, payload: &[u8]) -> Result<String, PayloadError> {
    validate(types, message, payload)?;
    let bytes_max = payload.len().saturating_mul(EXPANSION_MAX).saturating_add(OUTPUT_BYTES_BASE);
    let mut decoder = Decoder { types, json: String::new(), bytes_max };
    match decoder.message(message, &[Raw { bits: 0, bytes: payload }], 0) {
        Ok(()) => Ok(decoder.json),
        Err(problem) => Err(PayloadError(format!("{}: {problem}", message.name()))),
    }
}

/// Checks whether a message has a JSON form other than an object of its fields.
pub(super) fn is_well_known(full_name: &str) -> bool {
    full_name.strip_prefix("google.protobuf.").is_some_and(|name| {
        is_wrapper(name) || ["Any", "Duration", "Empty", "FieldMask", "Timestamp", "Value"].contains(&name)
    })
}

/// Checks whether the JSON form of a message in `google.protobuf` is that of its only field.
fn is_wrapper(name: &str) -> bool {
    let wrapped =
        ["Bool", "Bytes", "Double", "Float", "Int32", "Int64", "List", "String", "UInt32", "UInt64"];
    name == "Struct" || name.strip_suffix("Value").is_some_and(|name| wrapped.contains(&name))
}

struct Decoder<'a> {
    types: &'a Types,
    json: String,
    bytes_max: usize,
}

impl Decoder<'_> {
    fn message(&mut self, message: &Message, parts: &[Raw<'_>], depth: usize) -> Written {
        if depth > DEPTH_MAX {
            return Err(TOO_DEEP);
        }
        let values = message.values(parts)?;
        let last = |position| values.get(&position).and_then(|raws| raws.last()).copied().unwrap_or_default();
        let (seconds, nanos) = (last(0).bits as i64, last(1).bits as i32);
        // A time that is out of range has no text form, and is shown as an ordinary message.
        match (message.name().strip_prefix("google.protobuf.").unwrap_or_default(), &message.fields[..]) {
            ("Timestamp", [_, _])
                if TIMESTAMP_SECONDS.contains(&seconds) && (0..=NANOS_MAX).contains(&nanos) =>
            {
                self.string(&Timestamp { seconds, nanos }.to_string());
            }
            ("Duration", [_, _])
                if seconds.unsigned_abs() <= DURATION_SECONDS_MAX
                    && (-NANOS_MAX..=NANOS_MAX).contains(&nanos)
                    && seconds.signum() * i64::from(nanos) >= 0 =>
            {
                self.string(&Duration { seconds, nanos }.to_string());
            }
            ("FieldMask", [_]) => {
                let paths =
                    values.values().flatten().map(|raw| camel_case(&String::from_utf8_lossy(raw.bytes)));
                self.string(&paths.collect::<Vec<_>>().join(","));
            }
            ("Any", [_, _]) if !values.is_empty() => self.any(last(0), last(1), depth)?,
            ("Any", [_, _]) => self.json.push_str("{}"),
            ("Value", _) => match values.first_key_value() {
                Some((position, raws)) => self.field(&message.fields[*position], raws, depth)?,
                None => self.json.push_str("null"),
            },
            (name, [field]) if is_wrapper(name) => {
                self.field(field, values.get(&0).map_or(&[], Vec::as_slice), depth)?;
            }
            _ => {
                self.json.push('{');
                self.members(message, values, depth)?;
                self.json.push('}');
            }
        }
        Ok(())
    }

    fn members(&mut self, message: &Message, mut values: Values<'_>, depth: usize) -> Written {
        for position in &message.without_presence {
            values.entry(*position).or_default();
        }
        for (position, raws) in values {
            let field = &message.fields[position];
            self.key(&field.name)?;
            self.field(field, &raws, depth)?;
        }
        Ok(())
    }

    /// Writes an `Any`. If the schema does not define its type, the value is shown in base64.
    fn any(&mut self, url: Raw<'_>, value: Raw<'_>, depth: usize) -> Written {
        let url = String::from_utf8_lossy(url.bytes);
        self.json.push_str("{\"@type\":");
        self.string(&url);
        match url.rsplit_once('/').and_then(|(_, name)| self.types.message(name)) {
            Some(message) if is_well_known(message.name()) => {
                self.key("value")?;
                self.message(message, &[value], depth + 1)?;
            }
            Some(message) if depth < DEPTH_MAX => {
                self.members(message, message.values(&[value])?, depth + 1)?;
            }
            Some(_) => return Err(TOO_DEEP),
            None => {
                self.key("value")?;
                self.string(&BASE64_STANDARD.encode(value.bytes));
            }
        }
        self.json.push('}');
        Ok(())
    }

    fn field(&mut self, field: &Field, raws: &[Raw<'_>], depth: usize) -> Written {
        if let Some((key, value)) = self.types.map_of(field) {
            return self.map(field, key, value, raws, depth);
        }
        if !field.is_repeated() {
            return self.value(field, raws, depth);
        }
        self.json.push('[');
        for raw in raws {
            self.separate()?;
            self.value(field, &[*raw], depth)?;
        }
        self.json.push(']');
        Ok(())
    }

    /// Writes a map, sorted by key. The last entry of a key wins.
    fn map(&mut self, field: &Field, key: &Field, value: &Field, raws: &[Raw<'_>], depth: usize) -> Written {
        let mut entries = BTreeMap::new();
        for raw in raws {
            let mut values = self.types.messages[field.target].values(&[*raw])?;
            let raw_key = values.get(&0).and_then(|raws| raws.last()).copied().unwrap_or_default();
            let integer =
                if key.kind == Type::Bool { (raw_key.bits != 0).into() } else { raw_key.integer(key.kind) };
            entries.insert((integer, raw_key.bytes), values.remove(&1).unwrap_or_default());
        }
        self.json.push('{');
        for ((integer, text), raws) in entries {
            match key.kind {
                Type::String => self.key(&String::from_utf8_lossy(text))?,
                Type::Bool => self.key(&(integer != 0).to_string())?,
                _ => self.key(&integer.to_string())?,
            }
            self.value(value, &raws, depth + 1)?;
        }
        self.json.push('}');
        Ok(())
    }

    /// Writes one value: the merge of `parts` for a message, and otherwise the last of them or the zero value.
    fn value(&mut self, field: &Field, parts: &[Raw<'_>], depth: usize) -> Written {
        let raw = parts.last().copied().unwrap_or_default();
        let types = self.types;
        match field.kind {
            Type::Message | Type::Group => self.message(&types.messages[field.target], parts, depth + 1)?,
            Type::String => self.string(&String::from_utf8_lossy(raw.bytes)),
            Type::Bytes => self.string(&BASE64_STANDARD.encode(raw.bytes)),
            Type::Bool => self.json.push_str(if raw.bits == 0 { "false" } else { "true" }),
            Type::Float | Type::Double => match raw.float_text(field.kind).as_str() {
                "nan" => self.string("NaN"),
                "inf" => self.string("Infinity"),
                "-inf" => self.string("-Infinity"),
                number => self.json.push_str(number),
            },
            Type::Enum if types.enums[field.target].descriptor.full_name() == "google.protobuf.NullValue" => {
                self.json.push_str("null");
            }
            Type::Enum if let Some(name) = types.enums[field.target].names.get(&(raw.bits as i32)) => {
                self.string(name);
            }
            // The mapping quotes 64-bit integers, because JavaScript would round them.
            Type::Int64 | Type::Uint64 | Type::Sint64 | Type::Fixed64 | Type::Sfixed64 => {
                self.string(&raw.integer(field.kind).to_string());
            }
            integer => self.json.push_str(&raw.integer(integer).to_string()),
        }
        Ok(())
    }

    fn key(&mut self, name: &str) -> Written {
        self.separate()?;
        self.string(name);
        self.json.push(':');
        Ok(())
    }

    /// Starts a member of an object or array, and enforces the size limit.
    fn separate(&mut self) -> Written {
        if self.json.len() > self.bytes_max {
            return Err("the JSON form is too large to show");
        }
        if !self.json.ends_with(['{', '[']) {
            self.json.push(',');
        }
        Ok(())
    }

    fn string(&mut self, text: &str) {
        self.json.push_str(&serde_json::Value::from(text).to_string());
    }
}
