//! Converts options between their text form and their encoding in a descriptor.

use std::sync::LazyLock;

use prost_reflect::prost_types::field_descriptor_proto::Type;

use super::builtin;
use super::link::link;
use super::literal::{self, OPTION_DEPTH_MAX};
use super::names::candidates;
use super::tree::{Setting, Value};
use super::types::{Field, Message, Types};
use super::wire::{Malformed, Raw, WireType, Writer};

/// Maximum number of values that are decoded from the options of one file.
pub(super) const VALUES_MAX: usize = 100_000;

/// The field in which `protoc` keeps options that it has not resolved yet.
const UNINTERPRETED_OPTION: u32 = 999;

/// Defines the standard options for files that do not import `descriptor.proto`.
static STANDARD: LazyLock<Option<Types>> = LazyLock::new(|| {
    link(builtin::file("google/protobuf/descriptor.proto")?, &[]).ok().map(|(_, types)| types)
});

fn options_message<'a>(types: &'a Types, target: &str) -> Option<(&'a Types, &'a Message)> {
    let name = format!("google.protobuf.{target}");
    let types = if types.position(&name).is_some() { types } else { STANDARD.as_ref()? };
    Some((types, types.message(&name)?))
}

/// Encodes one option of a declaration in `scope`. Returns `None` if no definition matches its name and value.
pub(super) fn encode(types: &Types, target: &str, scope: &str, name: &str, value: &Value) -> Option<Vec<u8>> {
    let (types, message) = options_message(types, target)?;
    let mut encoded = Writer::default();
    Encoder { types, scope }.path(&mut encoded, message, name, value, 0)?;
    Some(encoded.0)
}

struct Encoder<'a> {
    types: &'a Types,
    scope: &'a str,
}

impl Encoder<'_> {
    /// Encodes `value` at a path of fields, such as `(rules).length.min`.
    fn path(
        &self,
        out: &mut Writer,
        message: &Message,
        path: &str,
        value: &Value,
        depth: usize,
    ) -> Option<()> {
        let (field, rest) = match path.strip_prefix('(') {
            Some(path) => {
                let (name, rest) = path.split_once(')')?;
                (self.extension(message, name)?, rest.trim_start_matches('.'))
            }
            None => {
                let (name, rest) = path.split_once('.').unwrap_or((path, ""));
                (message.field_named(name)?, rest)
            }
        };
        if rest.is_empty() {
            return self.field(out, field, value);
        }
        let inner = self.types.message_of(field).filter(|_| depth < OPTION_DEPTH_MAX)?;
        let mut content = Writer::default();
        self.path(&mut content, inner, rest, value, depth + 1)?;
        out.field(field.number, WireType::of(field.kind), Raw { bits: 0, bytes: &content.0 });
        Some(())
    }

    /// Finds an extension of `message`, searching from the innermost scope outwards.
    fn extension<'m>(&self, message: &'m Message, name: &str) -> Option<&'m Field> {
        candidates(self.scope, name).find_map(|full_name| message.field_named(&format!("[{full_name}]")))
    }

    fn field(&self, out: &mut Writer, field: &Field, value: &Value) -> Option<()> {
        let mut content = Writer::default();
        let raw = match value {
            Value::List(items) if field.is_repeated() => {
                return items.iter().try_for_each(|item| self.field(out, field, item));
            }
            Value::Message(members) => {
                let message = self.types.message_of(field)?;
                for (name, value) in members {
                    let member = match name.strip_prefix('[') {
                        Some(name) => self.extension(message, name.trim_end_matches(']'))?,
                        // A group goes by the name of its type, which is the field's name with capitals.
                        None => message.field_named(name).or_else(|| {
                            message
                                .field_named(&name.to_ascii_lowercase())
                                .filter(|member| member.kind == Type::Group)
                        })?,
                    };
                    self.field(&mut content, member, value)?;
                }
                Raw { bits: 0, bytes: &content.0 }
            }
            Value::Text(bytes) if field.kind == Type::Bytes => Raw { bits: 0, bytes },
            Value::Text(bytes) if field.kind == Type::String && str::from_utf8(bytes).is_ok() => {
                Raw { bits: 0, bytes }
            }
            Value::Literal(text) => Raw { bits: self.bits(field, text)?, bytes: &[] },
            _ => return None,
        };
        out.field(field.number, WireType::of(field.kind), raw);
        Some(())
    }

    fn bits(&self, field: &Field, text: &str) -> Option<u64> {
        let integer = match field.kind {
            Type::Float | Type::Double => return float_bits(field.kind, text),
            Type::Bool if ["true", "True", "t", "1"].contains(&text) => return Some(1),
            Type::Bool => return ["false", "False", "f", "0"].contains(&text).then_some(0),
            Type::String | Type::Bytes | Type::Message | Type::Group => return None,
            Type::Enum => match self.types.enums[field.target].number(text) {
                Some(number) => number.into(),
                None => literal::parse_integer(text)?,
            },
            _ => literal::parse_integer(text)?,
        };
        Raw::of_integer(field.kind, integer).map(|raw| raw.bits)
    }
}

/// Returns the encoding of a `float` or `double` literal.
pub(super) fn float_bits(kind: Type, text: &str) -> Option<u64> {
    let value = literal::parse_float(text)?;
    Some(if kind == Type::Float { (value as f32).to_bits().into() } else { value.to_bits() })
}

/// Decodes an options message, and deducts the number of its values from `budget`.
///
/// Equal options give equal results, however they were encoded. Options without a definition are dropped.
pub(super) fn decode(
    types: &Types,
    target: &str,
    bytes: &[u8],
    budget: &mut usize,
) -> Result<Vec<Setting>, Malformed> {
    let (types, message) = options_message(types, target).ok_or("the options have no definition")?;
    let mut settings = Vec::new();
    for (field, mut values) in (Decoder { types, budget }).members(message, &[Raw { bits: 0, bytes }], 0)? {
        if field.number != UNINTERPRETED_OPTION {
            for value in &mut values {
                // Release 0.5, which may share the cluster, parses `-inf` only inside braces.
                if matches!(value, Value::Literal(text) if text == "-inf") {
                    *value = Value::Literal("-1e999".to_owned());
                }
            }
            let name = field.name.replace('[', "(").replace(']', ")");
            settings.extend(values.into_iter().map(|value| Setting {
                name: name.clone(),
                value,
                encoded: None,
            }));
        }
    }
    Ok(settings)
}

struct Decoder<'a> {
    types: &'a Types,
    budget: &'a mut usize,
}

impl<'a> Decoder<'a> {
    fn members(
        &mut self,
        message: &'a Message,
        parts: &[Raw<'_>],
        depth: usize,
    ) -> Result<Vec<(&'a Field, Vec<Value>)>, Malformed> {
        if depth > OPTION_DEPTH_MAX {
            return Err("an option is nested more than 32 levels deep");
        }
        let mut members = Vec::new();
        for (position, raws) in message.values(parts)? {
            let field = &message.fields[position];
            let mut values = Vec::new();
            if field.is_repeated() {
                for raw in raws {
                    values.push(self.value(field, &[raw], depth)?);
                }
            } else if field.has_presence || raws.last() != Some(&Raw::default()) {
                values.push(self.value(field, &raws, depth)?);
            }
            if self.types.map_of(field).is_some() {
                values.sort();
            }
            if !values.is_empty() {
                members.push((field, values));
            }
        }
        Ok(members)
    }

    fn value(&mut self, field: &Field, parts: &[Raw<'_>], depth: usize) -> Result<Value, Malformed> {
        *self.budget = self.budget.checked_sub(1).ok_or("the options have more than 100000 values")?;
        let types = self.types;
        if let Some(message) = types.message_of(field) {
            let members =
                self.members(message, parts, depth + 1)?.into_iter().filter_map(|(member, mut values)| {
                    let value = if member.is_repeated() { Value::List(values) } else { values.pop()? };
                    Some((member.name.to_string(), value))
                });
            return Ok(Value::Message(members.collect()));
        }
        let raw = parts.last().copied().unwrap_or_default();
        Ok(Value::Literal(match field.kind {
            Type::String | Type::Bytes => return Ok(Value::Text(raw.bytes.to_vec())),
            Type::Float | Type::Double => raw.float_text(field.kind),
            Type::Bool => (raw.bits != 0).to_string(),
            Type::Enum if let Some(name) = types.enums[field.target].names.get(&(raw.bits as i32)) => {
                name.to_string()
            }
            integer => raw.integer(integer).to_string(),
        }))
    }
}
