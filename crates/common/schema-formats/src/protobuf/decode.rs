//! Visits the values of a payload in the shape of Protobuf's JSON mapping, with the field names of the `.proto` file and with
//! zero values shown.

use std::collections::BTreeMap;

use prost_reflect::prost_types::field_descriptor_proto::Type;

use super::fields::{Fields, Run, values};
use super::names::camel_case;
use super::types::{Field, Message, NULL_VALUE, Types};
use super::wire::{DEPTH_MAX, Malformed, Raw, TOO_DEEP};
use crate::error::PayloadError;
use crate::value::{Event, Scalar, Visitor, Walked, emit, outcome};

/// The years 1 to 9999, in seconds since the epoch.
const TIMESTAMP_SECONDS: std::ops::RangeInclusive<i64> = -62_135_596_800..=253_402_300_799;
/// 10,000 years.
const DURATION_SECONDS_MAX: u64 = 315_576_000_000;
const NANOS_MAX: i32 = 999_999_999;

/// The encodings of one message, or the occurrences of one value.
type Parts<'p, 'a> = &'p mut dyn Iterator<Item = Result<Raw<'a>, Malformed>>;

/// Returns whether JSON with these fields would be encoded as another message. `None` if no JSON would.
type IsAmbiguous<'a> = Option<&'a dyn Fn(&[&str]) -> bool>;

/// Visits a valid payload.
pub(super) fn visit(
    types: &Types,
    message: &Message,
    is_ambiguous: IsAmbiguous<'_>,
    payload: &[u8],
    visitor: &mut dyn Visitor,
) -> Result<(), PayloadError> {
    let walked = Decoder { types, visitor }.root(message, is_ambiguous, Raw { bits: 0, bytes: payload });
    outcome(walked).map_err(|problem| PayloadError(format!("{}: {problem}", message.name())))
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

fn split<'a>(message: &Message, encoded: Raw<'a>) -> Result<Fields<'a>, Malformed> {
    Fields::split(message, &mut std::iter::once(Ok(encoded)))
}

fn text(raw: Raw<'_>) -> Result<&str, Malformed> {
    str::from_utf8(raw.bytes).map_err(|_| "a string is not valid UTF-8")
}

/// Returns a `Timestamp` or `Duration`. One that is out of range has no text form, and is an ordinary message.
fn time(name: &str, message: &Message, fields: &Fields<'_>) -> Result<Option<Scalar<'static>>, Malformed> {
    let (seconds, nanos) = (fields.last(message, 0)?.bits as i64, fields.last(message, 1)?.bits as i32);
    let ns = i128::from(seconds) * 1_000_000_000 + i128::from(nanos);
    Ok(if name == "Timestamp" {
        (TIMESTAMP_SECONDS.contains(&seconds) && (0..=NANOS_MAX).contains(&nanos))
            .then_some(Scalar::Timestamp { count: ns, unit_ns: 1 })
    } else {
        (seconds.unsigned_abs() <= DURATION_SECONDS_MAX
            && (-NANOS_MAX..=NANOS_MAX).contains(&nanos)
            && seconds.signum() * i64::from(nanos) >= 0)
            .then_some(Scalar::Duration { ns })
    })
}

struct Decoder<'a> {
    types: &'a Types,
    visitor: &'a mut dyn Visitor,
}

impl Decoder<'_> {
    fn root(&mut self, message: &Message, is_ambiguous: IsAmbiguous<'_>, payload: Raw<'_>) -> Walked {
        let fields = split(message, payload)?;
        let is_ambiguous = is_ambiguous.is_some_and(|is_ambiguous| {
            let absent =
                message.without_presence.iter().filter(|position| !fields.runs.contains_key(position));
            let shown = fields.runs.keys().chain(absent).map(|position| &*message.fields[*position].name);
            is_ambiguous(&shown.collect::<Vec<_>>())
        });
        emit(self.visitor, Event::Branch { name: message.name(), is_ambiguous })?;
        self.message(message, fields, 0)
    }

    fn scalar(&mut self, scalar: Scalar<'_>) -> Walked {
        emit(self.visitor, Event::Scalar(scalar))
    }

    fn message(&mut self, message: &Message, fields: Fields<'_>, depth: usize) -> Walked {
        if depth > DEPTH_MAX {
            return Err(TOO_DEEP.into());
        }
        match (message.name().strip_prefix("google.protobuf.").unwrap_or_default(), &message.fields[..]) {
            (name @ ("Timestamp" | "Duration"), [_, _]) if let Some(time) = time(name, message, &fields)? => {
                self.scalar(time)
            }
            ("FieldMask", [field]) => self.field_mask(field, fields.runs_of(0)),
            ("Any", [_, _]) => self.any(message, &fields, depth),
            ("Value", _) => match fields.runs.first_key_value() {
                Some((position, runs)) => self.field(&message.fields[*position], runs, depth),
                None => self.scalar(Scalar::Null),
            },
            (name, [field]) if is_wrapper(name) => self.field(field, fields.runs_of(0), depth),
            _ => {
                emit(self.visitor, Event::StartObject)?;
                self.members(message, fields, depth)?;
                emit(self.visitor, Event::EndObject)
            }
        }
    }

    fn members(&mut self, message: &Message, mut fields: Fields<'_>, depth: usize) -> Walked {
        if fields.has_unknown {
            emit(self.visitor, Event::UnknownFields)?;
        }
        for position in &message.without_presence {
            fields.runs.entry(*position).or_default();
        }
        for (position, runs) in fields.runs {
            let field = &message.fields[position];
            emit(self.visitor, Event::Key(&field.name))?;
            self.field(field, &runs, depth)?;
        }
        Ok(())
    }

    fn field_mask(&mut self, field: &Field, runs: &[Run<'_>]) -> Walked {
        let mut paths = String::new();
        for (index, raw) in values(field, runs).enumerate() {
            paths.push_str(if index > 0 { "," } else { "" });
            paths.push_str(&camel_case(text(raw?)?));
        }
        self.scalar(Scalar::String(&paths))
    }

    /// Visits an `Any`. If the schema does not define its type, the value is bytes.
    fn any(&mut self, any: &Message, fields: &Fields<'_>, depth: usize) -> Walked {
        emit(self.visitor, Event::StartObject)?;
        if !fields.runs.is_empty() {
            let (url, value) = (text(fields.last(any, 0)?)?, fields.last(any, 1)?);
            emit(self.visitor, Event::Key("@type"))?;
            self.scalar(Scalar::String(url))?;
            match url.rsplit_once('/').and_then(|(_, name)| self.types.message(name)) {
                Some(message) if is_well_known(message.name()) => {
                    emit(self.visitor, Event::Key("value"))?;
                    self.message(message, split(message, value)?, depth + 1)?;
                }
                Some(message) if depth < DEPTH_MAX => {
                    self.members(message, split(message, value)?, depth + 1)?;
                }
                Some(_) => return Err(TOO_DEEP.into()),
                None => {
                    emit(self.visitor, Event::Key("value"))?;
                    self.scalar(Scalar::Bytes(value.bytes))?;
                }
            }
        }
        emit(self.visitor, Event::EndObject)
    }

    fn field(&mut self, field: &Field, runs: &[Run<'_>], depth: usize) -> Walked {
        if let Some((key, value)) = self.types.map_of(field) {
            return self.map(field, key, value, runs, depth);
        }
        if !field.is_repeated() {
            return self.value(field, &mut values(field, runs), depth);
        }
        emit(self.visitor, Event::StartArray)?;
        for raw in values(field, runs) {
            self.value(field, &mut std::iter::once(raw), depth)?;
        }
        emit(self.visitor, Event::EndArray)
    }

    /// Visits a map, sorted by key. The last entry of a key wins.
    fn map(&mut self, field: &Field, key: &Field, value: &Field, runs: &[Run<'_>], depth: usize) -> Walked {
        let types = self.types;
        let (entry, mut entries) = (&types.messages[field.target], BTreeMap::new());
        for raw in values(field, runs) {
            let raw = raw?;
            let raw_key = split(entry, raw)?.last(entry, 0)?;
            let integer =
                if key.kind == Type::Bool { (raw_key.bits != 0).into() } else { raw_key.integer(key.kind) };
            entries.insert((integer, text(raw_key)?), raw);
            if entries.len() > self.visitor.entries_max() {
                entries.pop_last();
            }
        }
        emit(self.visitor, Event::StartObject)?;
        for ((integer, text), raw) in entries {
            match key.kind {
                Type::String => emit(self.visitor, Event::Key(text))?,
                Type::Bool => emit(self.visitor, Event::Key(if integer == 0 { "false" } else { "true" }))?,
                _ => emit(self.visitor, Event::Key(&integer.to_string()))?,
            }
            let fields = split(entry, raw)?;
            self.value(value, &mut values(value, fields.runs_of(1)), depth + 1)?;
        }
        emit(self.visitor, Event::EndObject)
    }

    /// Visits one value: the merge of `parts` for a message, and otherwise the last of them or the zero value.
    fn value(&mut self, field: &Field, parts: Parts<'_, '_>, depth: usize) -> Walked {
        let types = self.types;
        if let Some(message) = types.message_of(field) {
            return self.message(message, Fields::split(message, parts)?, depth + 1);
        }
        let mut raw = types.absent(field);
        for part in parts {
            raw = part?;
        }
        self.scalar(match field.kind {
            Type::String => Scalar::String(text(raw)?),
            Type::Bytes => Scalar::Bytes(raw.bytes),
            Type::Bool => Scalar::Bool(raw.bits != 0),
            Type::Float => Scalar::Float(f32::from_bits(raw.bits as u32)),
            Type::Double => Scalar::Double(f64::from_bits(raw.bits)),
            Type::Enum if *types.enums[field.target].name == *NULL_VALUE => Scalar::Null,
            Type::Enum if let Some(name) = types.enums[field.target].names.get(&(raw.bits as i32)) => {
                Scalar::String(name)
            }
            Type::Int64 | Type::Uint64 | Type::Sint64 | Type::Fixed64 | Type::Sfixed64 => {
                Scalar::Long(raw.integer(field.kind))
            }
            integer => Scalar::Int(raw.integer(integer) as i64),
        })
    }
}
