//! Lists the cases: every array of every request that a listener serves, in each shape, for both users.

use std::fmt;

use protocol::ApiKey;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::schema::FieldSchema;

use super::encode::{element_kind, request_schema};
use super::fixture::Connections;
use crate::subjects::protocol::codec::generate::is_in;

#[derive(Clone, Debug)]
pub(super) struct Case {
    pub(super) api: ApiKey,
    pub(super) version: i16,
    /// Field names from the request down to the array that grows. Empty if none grows.
    pub(super) path: Vec<&'static str>,
    pub(super) shape: Shape,
    pub(super) listener: Listener,
    pub(super) user: User,
}

/// The entries of the array that grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// Distinct, naming topics, partitions, groups and transactions that exist.
    Existing,
    /// Distinct, naming nothing that exists.
    Unknown,
    /// Equal, naming one large resource.
    Repeated,
    /// As `Repeated`, with null for the entry's own arrays, which usually means "all".
    RepeatedWithNulls,
    /// Distinct, below a topic name, group id or transactional id whose length grows with their number.
    LongNames,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Listener {
    Client,
    Controller,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum User {
    Allowed,
    Denied,
}

impl Case {
    /// Returns a super user's request on the client listener, in the newest version.
    pub(super) fn new(api: ApiKey, path: &[&'static str], shape: Shape) -> Self {
        let version = *api.versions().end();
        Self { api, version, path: path.to_vec(), shape, listener: Listener::Client, user: User::Allowed }
    }

    /// Returns whether each entry makes the broker open a new log.
    pub(super) fn creates_logs(&self) -> bool {
        let creates = match (self.api, self.shape) {
            (ApiKey::Metadata | ApiKey::CreateTopics, Shape::Unknown) => self.path == ["topics"],
            (ApiKey::CreateTopics, Shape::Existing) => self.path == ["topics", "assignments"],
            _ => false,
        };
        creates && self.user == User::Allowed
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { api, version, path, shape, listener, user } = self;
        write!(f, "{} v{version} {} {shape:?} {listener:?} {user:?}", api.name(), path.join("."))
    }
}

pub(super) fn all(connections: &mut Connections) -> Vec<Case> {
    let mut cases = Vec::new();
    for listener in [Listener::Client, Listener::Controller] {
        let served = connections.get(listener, User::Allowed).answer(&ApiVersionsRequest::default(), 2);
        for served in served.api_keys {
            let api = ApiKey::from_code(served.api_key).unwrap();
            // The schemas describe only the versions of Kafka 4.
            let versions = served.min_version.max(*api.versions().start())..=served.max_version;
            let fields = &request_schema(api).fields;
            for array in arrays(fields, &versions.collect::<Vec<_>>()) {
                let path = &array.path;
                for (shape, version) in shapes(&array, fields) {
                    let case = |user| Case { api, version, path: path.clone(), shape, listener, user };
                    cases.extend([User::Denied, User::Allowed].map(case));
                }
            }
        }
    }

    cases
}

struct Array<'a> {
    path: Vec<&'static str>,
    field: &'a FieldSchema,
    /// The served versions that have the array, in ascending order.
    versions: Vec<i16>,
}

fn arrays<'a>(fields: &'a [FieldSchema], versions: &[i16]) -> Vec<Array<'a>> {
    let mut found = Vec::new();
    for field in fields {
        let versions: Vec<i16> = versions.iter().copied().filter(|it| is_in(field.versions, *it)).collect();
        let mut nested = arrays(&field.nested, &versions);
        nested.iter_mut().for_each(|array| array.path.insert(0, field.name));
        if element_kind(field.kind).is_some() && !versions.is_empty() {
            found.push(Array { path: vec![field.name], field, versions });
        }
        found.extend(nested);
    }
    found
}

/// Pairs each applicable shape with a version. Old versions name topics and new ones use ids, so both ends are used.
fn shapes(array: &Array<'_>, request: &[FieldSchema]) -> Vec<(Shape, i16)> {
    let (oldest, newest) = (array.versions[0], array.versions[array.versions.len() - 1]);
    let mut shapes = vec![(Shape::Existing, newest), (Shape::Unknown, oldest), (Shape::Repeated, newest)];
    let is_nullable_array =
        |field: &FieldSchema| element_kind(field.kind).is_some() && is_in(field.nullable, newest);
    if array.field.nested.iter().any(is_nullable_array) {
        shapes.push((Shape::RepeatedWithNulls, newest));
    }
    let is_id = |field: &FieldSchema| matches!(field.name, "group_id" | "transactional_id");
    if array.path.len() > 1 || request.iter().any(is_id) {
        shapes.push((Shape::LongNames, oldest));
    }
    shapes
}
