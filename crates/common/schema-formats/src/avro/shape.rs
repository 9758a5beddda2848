//! Describes a schema's values as a [`Shape`].

use super::layout::value_type;
use super::types::{Field, Graph, Kind, Type};
use crate::layout::ValueType;
use crate::shape::{Expansion, Member, Shape};

pub(super) fn shape(graph: &Graph, at: usize, expansion: &mut Expansion) -> Shape {
    let encoded = encoded_shape(graph, at, expansion);
    match graph[at].connect {
        Some(logical) => logical.annotate(encoded),
        None => encoded,
    }
}

fn encoded_shape(graph: &Graph, at: usize, expansion: &mut Expansion) -> Shape {
    match &graph[at].kind {
        Kind::Record(record) => expansion.nested(at, record.fields.list.len(), |expansion| {
            let member = |field: &Field| Member {
                aliases: field.aliases.clone(),
                ..Member::new(&field.name, shape(graph, field.of, expansion))
            };
            Shape::Struct(record.fields.list.iter().map(member).collect())
        }),
        Kind::Array(items) => {
            expansion.nested(at, 1, |expansion| Shape::List(shape(graph, *items, expansion).into()))
        }
        Kind::Map(values) => expansion.nested(at, 2, |expansion| {
            Shape::Map(Shape::String.into(), shape(graph, *values, expansion).into())
        }),
        Kind::Union(branches) => {
            let branches: Vec<usize> =
                branches.iter().copied().filter(|it| !matches!(graph[*it].kind, Kind::Null)).collect();
            if let [only] = branches[..] {
                return shape(graph, only, expansion);
            }
            expansion.nested(at, branches.len(), |expansion| {
                let member = |branch: &usize| {
                    Member::new(graph[*branch].full_name(), shape(graph, *branch, expansion))
                };
                Shape::Union(branches.iter().map(member).collect())
            })
        }
        _ => scalar(&graph[at]),
    }
}

fn scalar(of: &Type) -> Shape {
    let (logical, precision, scale) =
        of.logical.as_ref().map_or(("", None, 0), |it| (&*it.name, it.precision, it.scale));
    match (value_type(of), &of.kind) {
        (ValueType::Decimal, _) => match precision.filter(|precision| *precision >= scale.max(1)) {
            Some(precision) => Shape::Decimal { precision, scale },
            None => Shape::String,
        },
        (ValueType::Date, _) => Shape::Date,
        (ValueType::TimeOfDay { .. }, _) => Shape::Time,
        (ValueType::Timestamp { .. }, _) => Shape::Timestamp { is_local: logical.starts_with("local-") },
        (_, Kind::String | Kind::Fixed(16)) if logical == "uuid" => Shape::Uuid,
        (_, Kind::Boolean) => Shape::Boolean,
        (_, Kind::Int) => Shape::Int,
        (_, Kind::Long) => Shape::Long,
        (_, Kind::Float) => Shape::Float,
        (_, Kind::Double) => Shape::Double,
        (_, Kind::String | Kind::Enum(_)) => Shape::String,
        (_, Kind::Bytes | Kind::Fixed(_)) => Shape::Bytes,
        _ => Shape::Json,
    }
}
