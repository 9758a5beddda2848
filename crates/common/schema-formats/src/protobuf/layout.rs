//! Lists the fields of a message.

use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use crate::layout::{Field, Layout, ValueType};

pub(super) fn layout(message: &MessageDescriptor) -> Layout {
    let fields = message.fields().map(|field| Field { name: field.name().to_owned(), types: types(&field) });
    Layout::Record { fields: fields.collect(), is_open: false }
}

fn types(field: &FieldDescriptor) -> Vec<ValueType> {
    let mut types = match field.kind() {
        _ if field.is_list() || field.is_map() => vec![ValueType::Nested],
        Kind::Enum(_) => vec![ValueType::Integer, ValueType::Symbol],
        Kind::Message(message) => vec![message_type(&message)],
        scalar => vec![scalar_type(&scalar)],
    };
    if field.supports_presence() {
        types.push(ValueType::Null);
    }
    types
}

fn message_type(message: &MessageDescriptor) -> ValueType {
    match message.full_name().strip_prefix("google.protobuf.") {
        Some("Timestamp") => ValueType::TimestampText,
        Some("Duration" | "FieldMask") => ValueType::Symbol,
        // A wrapper, such as `Int32Value`, is written like its only field.
        Some(name) if name.ends_with("Value") => {
            message.get_field_by_name("value").map_or(ValueType::Nested, |field| scalar_type(&field.kind()))
        }
        _ => ValueType::Nested,
    }
}

fn scalar_type(kind: &Kind) -> ValueType {
    match kind {
        Kind::Bool => ValueType::Boolean,
        Kind::Float => ValueType::Float,
        Kind::Double => ValueType::Double,
        Kind::String => ValueType::String,
        Kind::Bytes | Kind::Enum(_) => ValueType::Symbol,
        Kind::Message(_) => ValueType::Nested,
        _ => ValueType::Integer,
    }
}
