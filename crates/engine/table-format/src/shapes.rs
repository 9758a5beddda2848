//! Relates shapes to each other, to columns, and to the types that `ottla.table.types` fixes.

use config::table::{FieldType, FieldTypes};
use hashbrown::HashMap;
use schema_formats::shape::{Member, Shape};

use crate::evolution::{Columns, primitive};
use crate::schema::{Field, Primitive, Type};

/// The shapes that [`common`] starts from. One of them is no outlier.
const STARTS: usize = 3;

/// Returns the path of a member, as `ottla.table.types` names it.
pub(crate) fn member_path(parent: &str, name: &str) -> String {
    if parent.is_empty() { name.to_owned() } else { format!("{parent}.{name}") }
}

/// Returns `None` for a type that only another engine or an early release adds.
pub(crate) fn of_primitive(primitive: Primitive) -> Option<Shape> {
    Some(match primitive {
        Primitive::Boolean => Shape::Boolean,
        Primitive::Int => Shape::Int,
        Primitive::Long => Shape::Long,
        Primitive::Float => Shape::Float,
        Primitive::Double => Shape::Double,
        Primitive::Decimal { precision, scale } => Shape::Decimal { precision, scale },
        Primitive::Date => Shape::Date,
        Primitive::Timestamp => Shape::Timestamp { is_local: true },
        Primitive::Timestamptz => Shape::Timestamp { is_local: false },
        Primitive::String => Shape::String,
        Primitive::Uuid => Shape::Uuid,
        Primitive::Binary => Shape::Bytes,
        Primitive::Time | Primitive::Fixed(_) => return None,
    })
}

/// Returns the shape of a column's values.
pub(crate) fn of_column(columns: &Columns, kind: &Type) -> Option<Shape> {
    Some(match kind {
        Type::Primitive(primitive) => of_primitive(*primitive)?,
        Type::List { element, .. } => Shape::List(of_column(columns, element)?.into()),
        Type::Map { key, value, .. } => {
            Shape::Map(of_column(columns, key)?.into(), of_column(columns, value)?.into())
        }
        Type::Struct { fields } => {
            let member = |field: &Field| {
                Some(Member::new(&columns.source_name(field)?, of_column(columns, &field.kind)?))
            };
            Shape::Struct(merged(fields.iter().map(member).collect::<Option<Vec<_>>>()?))
        }
    })
}

/// Joins the members that have the same name. If that is not possible, the first one stays.
fn merged(members: impl IntoIterator<Item = Member>) -> Vec<Member> {
    let mut unique: Vec<Member> = Vec::new();
    let mut positions: HashMap<String, usize> = HashMap::new();
    for member in members {
        let position = *positions.entry_ref(&member.name).or_insert(unique.len());
        match unique.get_mut(position) {
            Some(known) => {
                joined(&known.shape, &member.shape).into_iter().for_each(|shape| known.shape = shape);
            }
            None => unique.push(member),
        }
    }
    unique
}

/// Returns the shape that holds the values of both, apart from those of a few members.
pub(crate) fn joined(first: &Shape, second: &Shape) -> Option<Shape> {
    Some(match (first, second) {
        _ if first == second => first.clone(),
        (Shape::List(first), Shape::List(second)) => Shape::List(joined(first, second)?.into()),
        (Shape::Map(key, first), Shape::Map(same, second)) if key == same => {
            Shape::Map(key.clone(), joined(first, second)?.into())
        }
        (Shape::Struct(first), Shape::Struct(second)) => {
            Shape::Struct(merged(first.iter().chain(second).cloned()))
        }
        (Shape::Struct(members), Shape::Map(key, value))
        | (Shape::Map(key, value), Shape::Struct(members)) => {
            let (value, count) = joined_with(value, members);
            (**key == Shape::String && 2 * count > members.len())
                .then(|| Shape::Map(key.clone(), value.into()))?
        }
        _ => of_primitive(primitive(first)?.joined(primitive(second)?)?)?,
    })
}

/// Joins a shape with that of each member where this is possible, and counts those members.
fn joined_with(start: &Shape, members: &[Member]) -> (Shape, usize) {
    members.iter().fold((start.clone(), 0), |(shape, count), member| match joined(&shape, &member.shape) {
        Some(wider) => (wider, count + 1),
        None => (shape, count),
    })
}

/// Returns the shape that holds most of the members, and their number.
pub(crate) fn common(members: &[Member]) -> Option<(Shape, usize)> {
    members
        .iter()
        .take(STARTS)
        .map(|start| joined_with(&start.shape, members))
        .max_by_key(|(_, count)| *count)
}

/// Annotates the fields within the shape at `path` that have a fixed type.
pub(crate) fn with_types(shape: Shape, path: &str, types: &FieldTypes) -> Shape {
    match shape {
        _ if types.paths().next().is_none() => shape,
        Shape::List(element) => Shape::List(with_types(*element, path, types).into()),
        Shape::Map(key, value) => Shape::Map(key, with_types(*value, path, types).into()),
        Shape::Annotated(mut annotated) => {
            annotated.meant = with_types(annotated.meant, path, types);
            Shape::Annotated(annotated)
        }
        Shape::Struct(members) => {
            let annotate = |member: Member| {
                let path = member_path(path, &member.name);
                let shape = with_type(member.shape, types.get(&path));
                Member { shape: with_types(shape, &path, types), ..member }
            };
            Shape::Struct(members.into_iter().map(annotate).collect())
        }
        _ => shape,
    }
}

/// Annotates a field's shape with its fixed type. In a list, that is the type of the elements.
pub(crate) fn with_type(shape: Shape, fixed: Option<&FieldType>) -> Shape {
    let Some(fixed) = fixed else { return shape };
    if let Shape::List(element) = shape {
        return Shape::List(with_type(*element, Some(fixed)).into());
    }
    let meant = match *fixed {
        FieldType::Boolean => Shape::Boolean,
        FieldType::Long => Shape::Long,
        FieldType::Double => Shape::Double,
        FieldType::String => Shape::String,
        FieldType::Decimal { precision, scale } => Shape::Decimal { precision, scale },
        FieldType::Date => Shape::Date,
        FieldType::Timestamp { unit_ns } => {
            return shape.meaning(Shape::Timestamp { is_local: false }, unit_ns);
        }
        FieldType::Map(ref fixed) => {
            let value = match &shape {
                Shape::Map(key, value) => {
                    return Shape::Map(key.clone(), with_type((**value).clone(), fixed.as_deref()).into());
                }
                Shape::Struct(members) => common(members).map_or(Shape::Json, |(shape, _)| shape),
                Shape::Json => Shape::Json,
                _ => return shape,
            };
            Shape::Map(Shape::String.into(), with_type(value, fixed.as_deref()).into())
        }
    };
    shape.meaning(meant, None)
}

/// Replaces each annotated shape by the one that it stands for.
pub(crate) fn meant(shape: Shape) -> Shape {
    match shape {
        Shape::Annotated(annotated) => meant(annotated.meant),
        Shape::List(element) => Shape::List(meant(*element).into()),
        Shape::Map(key, value) => Shape::Map(key, meant(*value).into()),
        Shape::Struct(members) => {
            Shape::Struct(members.into_iter().map(|it| Member { shape: meant(it.shape), ..it }).collect())
        }
        _ => shape,
    }
}
