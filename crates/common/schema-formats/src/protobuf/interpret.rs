//! Completes the parts of a linked file that depend on its types: options and defaults.

use prost_reflect::prost_types::field_descriptor_proto::Type;

use super::tree::{Field, File, Shape, TypeName, Value};
use super::types::Types;
use super::walk::{Node, try_walk, walk};
use super::wire::Raw;
use super::{literal, options};
use crate::error::SchemaError;

/// Encodes the options of a text, and finds the canonical form of its defaults.
pub(super) fn text(file: &mut File, types: &Types) {
    walk(file, &mut |scope, node| match node {
        Node::Options(options) => {
            for setting in &mut options.settings {
                setting.encoded =
                    options::encode(types, options.target, scope, &setting.name, &setting.value);
            }
        }
        Node::Field(Field { shape: Shape::Plain(of), default: Some(default), .. }) => {
            default.canonical = canonical(&default.written, of, types);
        }
        _ => {}
    });
}

/// Gives the options, defaults and type names of a descriptor the spelling with which they are printed.
pub(super) fn descriptor(file: &mut File, types: &Types) -> Result<(), SchemaError> {
    let mut budget = options::VALUES_MAX;
    try_walk(file, |scope, node| {
        match node {
            Node::Options(options) if !options.undecoded.is_empty() => {
                let decoded = options::decode(types, options.target, &options.undecoded, &mut budget);
                let owner = if scope.is_empty() { "the file" } else { scope };
                options.settings =
                    decoded.map_err(|cause| format!("failed to read the options in {owner}: {cause}"))?;
            }
            Node::Field(Field { name, shape, default: Some(default), .. }) => {
                let value =
                    if let Shape::Plain(of) = shape { canonical(&default.written, of, types) } else { None };
                default.written = value.ok_or_else(|| {
                    format!("the default of {scope}.{name} does not match its type: correct or remove it")
                })?;
            }
            Node::TypeName(name) => name.written.clone_from(&name.full),
            _ => {}
        }
        Ok(())
    })
    .map_err(SchemaError)
}

/// Returns the form that all spellings of a default share, unless it does not match the field's type. Quotes do not matter, because
/// Confluent adds and removes them.
fn canonical(written: &Value, of: &TypeName, types: &Types) -> Option<Value> {
    if let (Value::Text(_), Type::Bytes) = (written, of.kind) {
        return Some(written.clone());
    }
    let text = written.as_str()?;
    Some(Value::Literal(match of.kind {
        Type::String | Type::Bytes => return Some(Value::Text(text.into())),
        Type::Float | Type::Double => {
            Raw { bits: options::float_bits(of.kind, text)?, bytes: &[] }.float_text(of.kind)
        }
        Type::Bool => text.parse::<bool>().ok()?.to_string(),
        Type::Enum => types.enums[of.target].number(text).map(|_| text.to_owned())?,
        Type::Message | Type::Group => return None,
        integer => Raw::of_integer(integer, literal::parse_integer(text)?)?.integer(integer).to_string(),
    }))
}
