//! Checks a payload in one pass over its bytes. A valid payload allocates only for messages with required fields.

use prost_reflect::prost_types::field_descriptor_proto::Type;

use super::types::{Field, Message, Types};
use super::wire::{self, DEPTH_MAX, Malformed, Raw, TOO_DEEP, WireType};
use crate::error::PayloadError;

/// Number of field names in an error's path. The innermost ones are kept.
pub(super) const PATH_NAMES_MAX: usize = 8;

/// Checks that `payload` is an encoding of `message`. Unknown fields and enum values pass, as in every Protobuf parser.
pub(super) fn validate(types: &Types, message: &Message, payload: &[u8]) -> Result<(), PayloadError> {
    check_message(types, message, payload, 0).map_err(|Mismatch { mut path, problem }| {
        if path.len() > PATH_NAMES_MAX {
            path.truncate(PATH_NAMES_MAX);
            path.push("(...)");
        }
        path.push(message.name());
        path.reverse();
        PayloadError(format!("{}: {problem}", path.join(".")))
    })
}

struct Mismatch<'a> {
    /// Field names, from the innermost outwards.
    path: Vec<&'a str>,
    problem: String,
}

impl From<Malformed> for Mismatch<'_> {
    fn from(problem: Malformed) -> Self {
        Self { path: Vec::new(), problem: problem.to_owned() }
    }
}

impl<'a> Mismatch<'a> {
    fn within(mut self, field: &'a Field) -> Self {
        self.path.push(&field.name);
        self
    }
}

fn check_message<'a>(
    types: &'a Types,
    message: &'a Message,
    mut input: &[u8],
    depth: usize,
) -> Result<(), Mismatch<'a>> {
    if depth > DEPTH_MAX {
        return Err(TOO_DEEP.into());
    }
    // A message that passes has at least this many fields, so the total work stays linear in the payload.
    let mut seen = vec![false; message.required.len()];
    while !input.is_empty() {
        let (number, wire_type, raw) = wire::read_field(&mut input)?;
        let Some(position) = message.position(number) else { continue };
        let field = &message.fields[position];
        check_value(types, field, wire_type, raw, depth).map_err(|mismatch| mismatch.within(field))?;
        if let Ok(index) = message.required.binary_search(&position) {
            seen[index] = true;
        }
    }
    match seen.iter().position(|seen| !seen) {
        Some(index) => {
            Err(Mismatch::from("the required field is missing")
                .within(&message.fields[message.required[index]]))
        }
        None => Ok(()),
    }
}

fn check_value<'a>(
    types: &'a Types,
    field: &Field,
    wire_type: WireType,
    mut raw: Raw<'_>,
    depth: usize,
) -> Result<(), Mismatch<'a>> {
    let expected = WireType::of(field.kind);
    if field.is_packed_as(wire_type) {
        while !raw.bytes.is_empty() {
            wire::read_number(&mut raw.bytes, expected)?;
        }
        Ok(())
    } else if wire_type != expected {
        let (name, expected, found) =
            (types.type_name(field), expected.description(), wire_type.description());
        Err(Mismatch { path: Vec::new(), problem: format!("expected {expected} for {name}, found {found}") })
    } else if let Some(message) = types.message_of(field) {
        check_message(types, message, raw.bytes, depth + 1)
    } else if field.kind == Type::String && str::from_utf8(raw.bytes).is_err() {
        Err("the string is not valid UTF-8".into())
    } else {
        Ok(())
    }
}
