//! Decides whether the JSON of a union's value has to name its branch, as in `{"long": 5}`.
//!
//! It must if the encoder could choose another branch for the bare value. Naming one without need is safe, so that is the
//! answer wherever an exact one would be expensive.

use std::collections::HashSet;

use super::encode::{named_branch, scalar_branch};
use super::types::{Graph, Kind, Record};
use crate::json::Json;
use crate::source::Format;
use crate::value::{Event, JsonWriter, Scalar, Visitor as _};

/// The largest union that is searched for each of its values.
const BRANCHES_MAX: usize = 64;
/// Number of fields and branches that are compared for one schema.
const STEPS_MAX: usize = 2_000_000;
/// The longest JSON of a scalar that is tried on other branches.
const TRIAL_BYTES_MAX: usize = 4 << 10;

pub(super) fn is_scalar_ambiguous(
    graph: &Graph,
    branches: &[usize],
    index: usize,
    scalar: Scalar<'_>,
) -> bool {
    if branches.len() > BRANCHES_MAX {
        return true;
    }
    let is_rival = |(other, at): (usize, &usize)| {
        other != index
            && match (&graph[*at].kind, scalar) {
                (Kind::Null | Kind::Boolean | Kind::Array(_), _) => false,
                (Kind::Int | Kind::Long | Kind::Record(_) | Kind::Map(_), Scalar::String(_)) => false,
                (Kind::Bytes | Kind::Fixed(_), Scalar::String(_)) => graph[*at].decimal_scale().is_some(),
                (Kind::Float | Kind::Double, Scalar::String(text)) => matches!(text, "NaN" | "inf" | "-inf"),
                (Kind::Int | Kind::Long | Kind::Float | Kind::Double | Kind::String, Scalar::Bytes(_)) => {
                    false
                }
                _ => true,
            }
    };
    if !branches.iter().enumerate().any(is_rival) {
        return false;
    }
    let mut writer = JsonWriter::new(Format::Avro, TRIAL_BYTES_MAX);
    writer.visit(Event::Scalar(scalar)).is_break()
        || Json::parse(&writer.finish().text).ok().and_then(|json| scalar_branch(graph, branches, &json))
            != Some(index)
}

/// `only_key` is the map's key if it may be the only one.
pub(super) fn is_map_ambiguous(
    graph: &Graph,
    branches: &[usize],
    index: usize,
    only_key: Option<&str>,
) -> bool {
    branches.len() > BRANCHES_MAX
        || branches[..index].iter().any(|at| matches!(graph[*at].kind, Kind::Record(_)))
        || only_key.is_some_and(|key| is_reserved(graph, branches, key))
}

pub(super) fn is_record_ambiguous(graph: &Graph, union: usize, index: usize) -> bool {
    graph.ambiguous_records.get_or_init(|| ambiguous_records(graph)).contains(&(union, index))
}

/// Returns whether an object with only this member is the name of a branch, or bytes.
fn is_reserved(graph: &Graph, branches: &[usize], name: &str) -> bool {
    let is_binary = |at: &usize| matches!(graph[*at].kind, Kind::Bytes | Kind::Fixed(_));
    named_branch(graph, branches, name).is_some() || (name == "base64" && branches.iter().any(is_binary))
}

/// Of two records that can be confused, both are named, so that a reader sees the type of each.
fn ambiguous_records(graph: &Graph) -> HashSet<(usize, usize)> {
    let (mut found, mut steps) = (HashSet::new(), 0);
    for (union, of) in graph.types.iter().enumerate() {
        let Kind::Union(branches) = &of.kind else { continue };
        for (index, at) in branches.iter().enumerate() {
            let Kind::Record(record) = &graph[*at].kind else { continue };
            let is_rival = |(other, at): (usize, &usize)| {
                steps += 1;
                steps > STEPS_MAX
                    || match &graph[*at].kind {
                        Kind::Map(_) => other < index,
                        Kind::Record(rival) if other != index => {
                            steps += rival.fields.list.len() + record.fields.list.len();
                            accepts(rival, record) || accepts(record, rival)
                        }
                        _ => false,
                    }
            };
            if branches.iter().enumerate().any(is_rival)
                || matches!(&record.fields.list[..], [only] if is_reserved(graph, branches, &only.name))
            {
                found.insert((union, index));
            }
        }
    }
    found
}

/// Returns whether an object with the field names of `written` can be encoded as `record`.
fn accepts(record: &Record, written: &Record) -> bool {
    written.fields.names().all(|name| record.fields.get(name).is_some())
        && record
            .fields
            .list
            .iter()
            .all(|field| field.default.is_some() || written.fields.get(&field.name).is_some())
}
