//! Lists the top-level fields of a schema.

use super::types::{Graph, Kind, Type};
use crate::layout::{Field, Layout, ValueType};

pub(super) fn layout(graph: &Graph) -> Layout {
    let Kind::Record(record) = &graph[graph.root].kind else {
        return Layout::Value(alternatives(graph, graph.root));
    };
    let fields = record.fields.list.iter();
    let fields = fields.map(|field| Field { name: field.name.clone(), types: alternatives(graph, field.of) });
    Layout::Record { fields: fields.collect(), is_open: false }
}

fn alternatives(graph: &Graph, at: usize) -> Vec<ValueType> {
    match &graph[at].kind {
        Kind::Union(branches) => branches.iter().map(|branch| value_type(&graph[*branch])).collect(),
        _ => vec![value_type(&graph[at])],
    }
}

pub(super) fn value_type(of: &Type) -> ValueType {
    let logical = of.logical.as_ref().map_or("", |logical| logical.name.trim_start_matches("local-"));
    match (&of.kind, logical) {
        _ if of.decimal_scale().is_some() => ValueType::Decimal,
        (Kind::Int, "date") => ValueType::Date,
        (Kind::Int, "time-millis") => ValueType::TimeOfDay { unit_ns: 1_000_000 },
        (Kind::Long, "time-micros") => ValueType::TimeOfDay { unit_ns: 1_000 },
        (Kind::Long, "timestamp-millis") => ValueType::Timestamp { unit_ns: 1_000_000 },
        (Kind::Long, "timestamp-micros") => ValueType::Timestamp { unit_ns: 1_000 },
        (Kind::Long, "timestamp-nanos") => ValueType::Timestamp { unit_ns: 1 },
        (Kind::Null, _) => ValueType::Null,
        (Kind::Boolean, _) => ValueType::Boolean,
        (Kind::Int | Kind::Long, _) => ValueType::Integer,
        (Kind::Float, _) => ValueType::Float,
        (Kind::Double, _) => ValueType::Double,
        (Kind::String | Kind::Bytes, _) => ValueType::String,
        (Kind::Enum(_) | Kind::Fixed(_), _) => ValueType::Symbol,
        (Kind::Record(_) | Kind::Array(_) | Kind::Map(_) | Kind::Union(_), _) => ValueType::Nested,
    }
}
