//! Copies the start offsets of share groups.

use std::collections::BTreeMap;

use client::admin::shares;
use client::{ClientError, Cluster};
use model::ErrorCode;

use super::Import;
use super::copy_positions::{Ends, Key};
use crate::ui::Failure;

/// Moves the group to its start offsets in the source, capped at the records copied so far, and returns the
/// number of partitions. Records acquired beyond a start offset are delivered again, even if they were
/// acknowledged.
pub(super) async fn copy(import: &Import<'_>, name: &str, ends: &Ends) -> Result<usize, Failure> {
    let there = starts(&import.from, name).await?;
    let wanted: Vec<(Key, i64)> = there
        .into_iter()
        .filter_map(|(key, start)| {
            let end = ends.get(&key)?;
            Some((key, start.min(*end)))
        })
        .collect();
    if wanted.is_empty() || import.is_dry_run() {
        return Ok(wanted.len());
    }
    let here = match starts(&import.to, name).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => BTreeMap::new(),
        here => here?,
    };
    // Never rewind: consumers may have moved to the target before producers.
    let advanced = wanted.iter().filter(|(key, start)| here.get(key).is_none_or(|known| known < start));
    let advanced: Vec<_> =
        advanced.map(|((topic, index), start)| (topic.to_string(), *index, *start)).collect();
    if !advanced.is_empty() {
        let moved =
            shares::alter_offsets(&import.to, name, &advanced).await.map_err(|error| match error.code() {
                Some(ErrorCode::NonEmptyGroup) => {
                    let message = format!(
                        "share group {name} has members in the target cluster, and keeps its own offsets"
                    );
                    Failure::new("NON_EMPTY_GROUP", message)
                        .with_hint("stop its members in the target cluster until the import has ended")
                }
                _ => error.into(),
            })?;
        moved.into_iter().try_for_each(|(_, outcome)| outcome)?;
    }
    Ok(wanted.len())
}

async fn starts(cluster: &Cluster, name: &str) -> Result<BTreeMap<Key, i64>, ClientError> {
    let topics = shares::offsets(cluster, name).await?;
    let starts = topics.iter().flat_map(|topic| {
        let of_topic = topic.partitions.iter().filter(|partition| partition.start_offset >= 0);
        of_topic.map(|it| (((&*topic.topic_name).into(), it.partition_index), it.start_offset))
    });
    Ok(starts.collect())
}
