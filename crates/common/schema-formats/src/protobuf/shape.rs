//! Describes a message's values as a [`Shape`].

use prost_reflect::prost_types::field_descriptor_proto::Type;

use super::decode::is_well_known;
use super::types::{Field, Message, Types};
use crate::shape::{Expansion, Member, Shape};

/// The digits of the largest `uint64`.
const UNSIGNED_LONG_DIGITS: usize = 20;

pub(super) fn message(types: &Types, of: &Message, expansion: &mut Expansion) -> Shape {
    let id = types.position(of.name()).unwrap_or_default();
    match (of.name().strip_prefix("google.protobuf.").filter(|_| is_well_known(of.name())), &of.fields[..]) {
        (Some("Timestamp"), _) => Shape::Timestamp { is_local: false },
        (Some("Duration" | "FieldMask"), _) => Shape::String,
        (Some("Struct" | "ListValue"), _) => Shape::Json,
        (Some(_), [wrapped]) => expansion.nested(id, 1, |expansion| value(types, wrapped, expansion)),
        (Some(_), _) => Shape::Json,
        (None, fields) => expansion.nested(id, fields.len(), |expansion| {
            let member = |it: &Field| Member::new(&it.name, field(types, it, expansion));
            Shape::Struct(fields.iter().map(member).collect())
        }),
    }
}

fn field(types: &Types, field: &Field, expansion: &mut Expansion) -> Shape {
    match types.map_of(field) {
        Some((keys, values)) => {
            Shape::Map(value(types, keys, expansion).into(), value(types, values, expansion).into())
        }
        None if field.is_repeated() => Shape::List(value(types, field, expansion).into()),
        None => value(types, field, expansion),
    }
}

fn value(types: &Types, field: &Field, expansion: &mut Expansion) -> Shape {
    match field.kind {
        Type::Message | Type::Group => message(types, &types.messages[field.target], expansion),
        Type::Bool => Shape::Boolean,
        Type::Int32 | Type::Sint32 | Type::Sfixed32 => Shape::Int,
        Type::Int64 | Type::Sint64 | Type::Sfixed64 | Type::Uint32 | Type::Fixed32 => Shape::Long,
        Type::Uint64 | Type::Fixed64 => Shape::Decimal { precision: UNSIGNED_LONG_DIGITS, scale: 0 },
        Type::Float => Shape::Float,
        Type::Double => Shape::Double,
        Type::String | Type::Enum => Shape::String,
        Type::Bytes => Shape::Bytes,
    }
}
