//! Finds out how a topic's producers assign keys to partitions, so that a tool writes a key where its other records are.
//!
//! ```text
//! topic ──KeySample::read──▶ keys and their partitions ──KeySample::explain──▶ Placement
//! ```

mod hash;
mod placement;
mod sample;

use std::sync::Arc;

use model::clamp;

use crate::{ClientError, Cluster};
pub use hash::Partitioner;
pub use placement::Placement;
pub use sample::KeySample;

/// The reason why a key cannot be assigned to a partition. The message names no fix, which depends on the caller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlacementError {
    #[error(transparent)]
    Cluster(#[from] ClientError),
    /// The topic has records, and none could be read.
    #[error("failed to read the keys of {topic}, which show its partitioner: {error}")]
    Unreadable { topic: String, error: ClientError },
    #[error(
        "no known partitioner explains the keys of {topic}: the closest, {closest}, explains {explained} of {keys} sampled keys"
    )]
    Unexplained { topic: String, keys: usize, closest: Partitioner, explained: usize },
    /// No key shows that producers use the partitions that were added.
    #[error(
        "the keys of {topic} are placed as by {partitioner} with a partition count of {from}, but the topic has {to} partitions"
    )]
    Grown { topic: String, partitioner: Partitioner, from: i32, to: i32 },
    /// One tombstone may not delete the key.
    #[error("the key may have records in partitions {} of {topic}", list(partitions))]
    Scattered { topic: String, partitions: Vec<i32> },
}

fn list(partitions: &[i32]) -> String {
    partitions.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

impl PlacementError {
    /// Returns the partitioner that explains most keys, if any were read.
    #[must_use]
    pub fn closest(&self) -> Option<Partitioner> {
        match self {
            Self::Unexplained { closest: partitioner, .. } | Self::Grown { partitioner, .. } => {
                Some(*partitioner)
            }
            Self::Cluster(_) | Self::Unreadable { .. } | Self::Scattered { .. } => None,
        }
    }
}

/// Samples a topic's keys, and returns the placement that explains them. A topic without keys gets the default partitioner.
/// Needs permission to read only if the topic has records and several partitions.
///
/// # Errors
/// The topic or its records cannot be read, or no known partitioner explains its keys.
pub async fn detect(cluster: &Arc<Cluster>, topic: &str) -> Result<Placement, PlacementError> {
    match clamp::count_i32(cluster.topic(topic).await?.partitions.len()) {
        count @ ..=1 => Ok(Placement::assumed(Partitioner::default(), count)),
        _ => Box::pin(KeySample::read(cluster, topic)).await?.explain(),
    }
}
