//! Lists the fields of a message.

use prost_reflect::prost_types::field_descriptor_proto::Type;

use super::types::{Field, Message, Types};
use crate::layout::{self, Layout, ValueType};

pub(super) fn layout(types: &Types, message: &Message) -> Layout {
    let describe =
        |field: &Field| layout::Field { name: field.name.to_string(), types: value_types(types, field) };
    Layout::Record { fields: message.own_fields().map(describe).collect(), is_open: false }
}

fn value_types(types: &Types, field: &Field) -> Vec<ValueType> {
    let mut all = match types.message_of(field) {
        _ if field.is_repeated() => vec![ValueType::Nested],
        Some(message) => vec![message_type(message)],
        None if field.kind == Type::Enum => vec![ValueType::Integer, ValueType::Symbol],
        None => vec![scalar_type(field.kind)],
    };
    if field.has_presence {
        all.push(ValueType::Null);
    }
    all
}

fn message_type(message: &Message) -> ValueType {
    match message.name().strip_prefix("google.protobuf.") {
        Some("Timestamp") => ValueType::TimestampText,
        Some("Duration" | "FieldMask") => ValueType::Symbol,
        // A wrapper, such as `Int32Value`, is written like its only field.
        Some(name) if name.ends_with("Value") => {
            message.field_named("value").map_or(ValueType::Nested, |field| scalar_type(field.kind))
        }
        _ => ValueType::Nested,
    }
}

fn scalar_type(kind: Type) -> ValueType {
    match kind {
        Type::Bool => ValueType::Boolean,
        Type::Float => ValueType::Float,
        Type::Double => ValueType::Double,
        Type::String => ValueType::String,
        Type::Bytes | Type::Enum => ValueType::Symbol,
        Type::Message | Type::Group => ValueType::Nested,
        _ => ValueType::Integer,
    }
}
