//! Reads a cluster in order to copy it with identical offsets. `ottla import` and the brokers' mirrors both build on this, and differ in
//! where they append.
//!
//! ```text
//! CopyReader ──Chunk──▶ map_producer_ids ──▶ the target's log ──compare──▶ is it still a copy?
//! ```

mod batches;
mod compare;
mod cursor;
mod plan;
mod reader;
mod session;
mod settings;

use std::sync::Arc;

pub use batches::{DECOMPRESSED_BYTES_MAX, has_holes, map_producer_ids, placeholder, visit_records};
pub use compare::{Comparison, compare};
pub use cursor::{Chunk, CopyError, Position};
pub use reader::{CopyReader, Fetched, are_gaps};
pub use settings::{BROKER_SPECIFIC_SETTINGS, Settings, TopicSettings, fit_to_replicas, is_retention};

/// A topic's name in the source, and a partition index.
pub type Key = (Arc<str>, i32);

/// Empty fetches allowed before we check whether the range is a compaction gap.
pub const EMPTY_FETCHES_MAX: u32 = 3;

/// Returns whether a topic has its brokers' own state, and so is never copied. Ottla also lists its audit topic as internal, but that has no
/// such name.
#[must_use]
pub fn holds_cluster_state(topic: &crate::Topic) -> bool {
    topic.is_internal && topic.name.starts_with('_')
}
