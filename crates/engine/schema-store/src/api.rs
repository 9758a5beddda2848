//! The public signatures.

use std::sync::Arc;

use schema_formats::framing::SchemaId;
use schema_formats::{Format, Schema, SchemaError};

use crate::context::Context;
use crate::error::Error;
use crate::response::{Decision, Record, Response};

/// Maximum size of a request's body.
pub const BODY_BYTES_MAX: usize = 4 << 20;
/// Maximum size of the key and value of a new record. A batch with one such record fits Kafka's default `max.message.bytes`.
pub const RECORD_BYTES_MAX: usize = 1_040_000;

/// A request with its route and parameters decoded.
#[derive(Clone, Debug)]
pub struct Call(());

impl Call {
    /// Decodes the method and the target (path and query, still percent-encoded). The body is copied, and parsed only by
    /// [`read`] or [`decide`], so this is cheap enough for a serving thread.
    ///
    /// # Errors
    /// The route, the method or a parameter is invalid, or the body exceeds [`BODY_BYTES_MAX`].
    pub fn parse(method: &str, target: &str, body: &[u8]) -> Result<Self, Error> {
        unimplemented!()
    }

    /// Returns whether the call may change the state, and so needs [`decide`].
    pub fn is_write(&self) -> bool {
        unimplemented!()
    }

    /// Returns whether the response depends on the state. If not, an empty `State` will do.
    pub fn needs_state(&self) -> bool {
        unimplemented!()
    }

    /// Returns whether the call asks for a schema by id or GUID. A successful response to it is never outdated.
    pub fn is_lookup_by_id(&self) -> bool {
        unimplemented!()
    }

    /// Returns the name of the operation, such as `register` or `get_schema`, for metrics and logs.
    pub fn name(&self) -> &'static str {
        unimplemented!()
    }
}

/// Answers a call if that takes only microseconds, as most look-ups by id do. Otherwise returns `None`: use [`read`].
pub fn try_read(state: &State, call: &Call, context: &Context<'_>) -> Option<Response> {
    unimplemented!()
}

/// Answers a call that is not a write. It may parse and compare schemas, so it must not run on a serving thread.
pub fn read(state: &State, call: &Call, context: &Context<'_>) -> Response {
    unimplemented!()
}

/// Decides any call, without changing the state. It must not run on a serving thread.
///
/// Any node may send a successful response that comes without records. Records are valid only if `state` is at the end of the log.
pub fn decide(state: &State, call: &Call, context: &Context<'_>) -> Decision {
    unimplemented!()
}

/// The registry's contents. Cloning takes constant time, and clones share the cache of parsed schemas.
#[derive(Clone, Debug, Default)]
pub struct State(());

impl State {
    /// Applies a record of the topic. A malformed one is counted and skipped.
    pub fn apply(&mut self, offset: i64, timestamp_ms: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        unimplemented!()
    }

    /// Returns records that save the highest id of each context, where the topic does not have it yet. The leader appends them
    /// after it has read foreign records, before compaction can remove the last trace of a deleted id.
    pub fn unsaved_ids(&self) -> Vec<Record> {
        unimplemented!()
    }

    pub fn counts(&self) -> Counts {
        unimplemented!()
    }

    /// Returns the first 100 malformed records.
    pub fn malformed(&self) -> &[Malformed] {
        unimplemented!()
    }

    /// Returns a version in the default context that has this schema. It neither allocates nor locks.
    pub fn schema(&self, id: SchemaId) -> Option<&Version> {
        unimplemented!()
    }

    /// Returns whether a live or soft-deleted version of a subject in the default context has this schema. It neither allocates
    /// nor locks.
    pub fn is_version_of(&self, id: SchemaId, subject: &str) -> bool {
        unimplemented!()
    }

    /// Returns the parsed schema of a version, and caches it. It must not run on a serving thread.
    ///
    /// # Errors
    /// The schema was adopted or imported, and is invalid or lacks a reference.
    pub fn parse(&self, version: &Version) -> Result<Arc<Schema>, SchemaError> {
        unimplemented!()
    }
}

/// A version of a subject.
#[derive(Clone, Debug)]
pub struct Version(());

impl Version {
    pub fn id(&self) -> i32 {
        unimplemented!()
    }

    pub fn format(&self) -> Format {
        unimplemented!()
    }

    /// Returns the result of [`State::parse`] if it is cached. It does not lock.
    pub fn cached(&self) -> Option<Result<Arc<Schema>, SchemaError>> {
        unimplemented!()
    }
}

/// The size of the registry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Subjects with a live version.
    pub subjects: usize,
    /// Live versions.
    pub versions: usize,
    /// Soft-deleted versions.
    pub deleted_versions: usize,
    /// Ids, in all contexts.
    pub schemas: usize,
    /// Total size of the schemas' texts.
    pub text_bytes: usize,
    /// Records that were skipped as malformed.
    pub malformed_records: usize,
}

/// A record that was skipped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed {
    pub offset: i64,
    pub reason: String,
}
