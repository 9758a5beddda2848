//! Describes the values that a schema allows as a [`Shape`]. Alternatives of the same JSON type are merged.

use std::collections::{BTreeMap, HashSet};

use super::graph::{Graph, Node, NodeId, Type};
use super::layout::{type_of_value, value_type};
use crate::layout::ValueType;
use crate::shape::{Expansion, Member, Shape};

/// A value that more subschemas describe is JSON text.
const MERGED_MAX: usize = 1_024;
/// Values of an `enum` whose types are considered.
const LISTED_MAX: usize = 64;

/// Returns these subschemas and all that may apply to the same value, or `None` if they are too many.
fn merged<'a>(graph: &'a Graph, ids: &[NodeId]) -> Option<Vec<&'a Node>> {
    let (mut found, mut seen) = (ids.to_vec(), HashSet::new());
    let mut nodes = Vec::new();
    for at in 0..=MERGED_MAX {
        let Some(id) = found.get(at).copied() else { return Some(nodes) };
        if !seen.insert(id) {
            continue;
        }
        let node = &graph.nodes[id];
        nodes.push(node);
        // `not` and `if` only test the value, and declare nothing about it.
        let tests = node.applicators.as_ref().map_or_default(|it| [it.not, it.condition]);
        found.extend(node.in_place_children().into_iter().filter(|child| !tests.contains(&Some(*child))));
        if found.len() > MERGED_MAX {
            break;
        }
    }
    None
}

fn scalar_types(node: &Node) -> impl Iterator<Item = ValueType> {
    let listed = node.values.iter().flatten().chain(&node.constant).map(|json| type_of_value(json));
    node.types.iter().copied().map(value_type).chain(listed.take(LISTED_MAX))
}

/// Returns the shape of a value that any of these subschemas may describe.
pub(super) fn shape(graph: &Graph, ids: &[NodeId], expansion: &mut Expansion) -> Shape {
    let Some((first, nodes)) = ids.first().copied().zip(merged(graph, ids)) else { return Shape::Json };
    let scalars: Vec<ValueType> = nodes.iter().flat_map(|node| scalar_types(node)).collect();
    let allows = |wanted: Type| nodes.iter().any(|node| node.types.contains(&wanted));
    let is_untyped = nodes.iter().all(|node| node.types.is_empty());
    let number = match () {
        () if allows(Type::Integer) && !allows(Type::Number) => Some(Shape::Long),
        () => scalars.contains(&ValueType::Number).then_some(Shape::Double),
    };
    let is_array = allows(Type::Array) || is_untyped && nodes.iter().any(|node| node.array.is_some());
    let is_object = allows(Type::Object) || is_untyped && nodes.iter().any(|node| node.object.is_some());
    let branches = [
        ("boolean", scalars.contains(&ValueType::Boolean).then_some(Shape::Boolean)),
        ("number", number),
        ("string", scalars.contains(&ValueType::String).then_some(Shape::String)),
        ("array", is_array.then(|| array(graph, first, &nodes, expansion))),
        ("object", is_object.then(|| object(graph, &nodes, expansion))),
    ];
    let mut branches: Vec<Member> =
        branches.into_iter().filter_map(|(name, shape)| Some(Member::new(name, shape?))).collect();
    match branches.len() {
        0 | 1 => {
            let encoded = branches.pop().map_or(Shape::Json, |only| only.shape);
            match nodes.iter().find_map(|node| node.connect) {
                Some(logical) => logical.annotate(encoded),
                None => encoded,
            }
        }
        _ => Shape::Union(branches),
    }
}

fn array(graph: &Graph, id: NodeId, nodes: &[&Node], expansion: &mut Expansion) -> Shape {
    let arrays = || nodes.iter().filter_map(|node| node.array.as_deref());
    let is_tuple = arrays().any(|array| !array.tuple.is_empty());
    let items: Vec<NodeId> = arrays().filter_map(|array| array.items.filter(|_| !is_tuple)).collect();
    // Objects are identified by a member, so arrays count from the other end.
    expansion.nested(usize::MAX - id, 1, |expansion| Shape::List(shape(graph, &items, expansion).into()))
}

fn object(graph: &Graph, nodes: &[&Node], expansion: &mut Expansion) -> Shape {
    let objects = || nodes.iter().filter_map(|node| node.object.as_deref());
    let mut properties: BTreeMap<&String, Vec<NodeId>> = BTreeMap::new();
    for (name, id) in objects().flat_map(|object| &object.properties) {
        properties.entry(name).or_default().push(*id);
    }
    // References lead to the same object through different nodes, but its first member is always the same.
    if let Some(id) = properties.values().flatten().next().copied() {
        return expansion.nested(id, properties.len(), |expansion| {
            Shape::Struct(
                properties
                    .iter()
                    .map(|(name, ids)| Member::new(name, shape(graph, ids, expansion)))
                    .collect(),
            )
        });
    }
    let patterns = objects().flat_map(|object| &object.pattern_properties).map(|(_, id)| *id);
    let values: Vec<NodeId> = patterns.chain(objects().filter_map(|object| object.additional)).collect();
    let Some(id) = values.iter().copied().find(|id| !graph.nodes[*id].is_false) else { return Shape::Json };
    match expansion.nested(id, 2, |expansion| shape(graph, &values, expansion)) {
        Shape::Json => Shape::Json,
        values => Shape::Map(Shape::String.into(), values.into()),
    }
}
