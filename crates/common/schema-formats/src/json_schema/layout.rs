//! Lists the top-level properties of a schema.

use std::collections::BTreeMap;

use super::graph::{Graph, Node, NodeId, ROOT, Type};
use crate::layout::{Field, Layout, ValueType};

/// Number of subschemas that are visited for one value. References can form cycles.
const VISITED_MAX: usize = 64;

pub(super) fn layout(graph: &Graph) -> Layout {
    let objects: Vec<_> = applying(graph, ROOT).filter_map(|node| node.object.as_deref()).collect();
    let root_types = types(graph, ROOT);
    if objects.is_empty() && !root_types.is_empty() && !root_types.contains(&ValueType::Nested) {
        return Layout::Value(root_types);
    }
    let mut fields: BTreeMap<&String, Vec<ValueType>> = BTreeMap::new();
    for (name, id) in objects.iter().flat_map(|object| &object.properties) {
        fields.entry(name).or_default().extend(types(graph, *id));
    }
    let is_closed = objects.iter().any(|object| {
        object.pattern_properties.is_empty() && object.additional.is_some_and(|id| graph.nodes[id].is_false)
    });
    let fields = fields.into_iter().map(|(name, types)| Field { name: name.clone(), types });
    Layout::Record { fields: fields.collect(), is_open: !is_closed }
}

/// Returns a subschema, and those that it refers to or combines.
fn applying(graph: &Graph, id: NodeId) -> impl Iterator<Item = &Node> {
    let (mut found, mut at) = (vec![id], 0);
    while let Some(&next) = found.get(at) {
        at += 1;
        let Some(keywords) = &graph.nodes[next].applicators else { continue };
        let combined = keywords.all_of.iter().chain(&keywords.any_of).chain(&keywords.one_of).copied();
        let children = keywords.references.iter().map(|reference| reference.target).chain(combined);
        let room = VISITED_MAX - found.len();
        found.extend(children.take(room));
    }
    found.into_iter().map(move |id| &graph.nodes[id])
}

fn types(graph: &Graph, id: NodeId) -> Vec<ValueType> {
    let mut types = Vec::new();
    for node in applying(graph, id) {
        let listed = node.values.iter().flatten().chain(&node.constant).map(|json| type_of_value(json));
        for found in node.types.iter().copied().map(value_type).chain(listed.take(VISITED_MAX)) {
            if !types.contains(&found) {
                types.push(found);
            }
        }
    }
    types
}

pub(super) fn value_type(of: Type) -> ValueType {
    match of {
        Type::Null => ValueType::Null,
        Type::Boolean => ValueType::Boolean,
        Type::Integer => ValueType::Integer,
        Type::Number => ValueType::Number,
        Type::String => ValueType::String,
        Type::Array | Type::Object => ValueType::Nested,
    }
}

pub(super) fn type_of_value(json: &str) -> ValueType {
    match json.as_bytes().first() {
        Some(b'"') => ValueType::String,
        Some(b'n') => ValueType::Null,
        Some(b't' | b'f') => ValueType::Boolean,
        Some(b'{' | b'[') => ValueType::Nested,
        _ => ValueType::Number,
    }
}
