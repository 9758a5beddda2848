//! Finds the offsets to copy, and those that cannot be copied now.

use std::sync::Arc;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{Cluster, RangeReader, ReaderOptions, Seek, Topic};
use record_commands::transactions::{self, END_TIMEOUT};

use super::rest::Rest;
use super::scan::Ranges;
use crate::common::Session;
use crate::ui::Failure;
use crate::unavailable::{OutageLog, failures};

pub(super) struct Extent {
    /// The offsets that the user has asked for.
    pub(super) wanted: Rest,
    /// The beginnings of those ranges that can be read.
    pub(super) readable: Ranges,
    /// The reasons why the two differ.
    pub(super) obstacles: Vec<Failure>,
}

impl Extent {
    /// Resolves `seeks` in the partitions for which `wanted` has no offsets yet.
    pub(super) async fn locate(
        session: &Session,
        topic: &Topic,
        mut wanted: Rest,
        [start, end]: [Seek; 2],
    ) -> Result<Self, Failure> {
        refuse_unwritten_offsets(&session.cluster, &topic.name, &wanted).await?;
        let mut obstacles = deleted_offsets(&session.cluster, &topic.name, &wanted).await?;
        // The end must include the records behind an open transaction.
        let options = ReaderOptions { committed_only: false, ..ReaderOptions::default() };
        let mut reader = RangeReader::new(Arc::clone(&session.cluster), options);
        for (index, _) in wanted.0.iter().filter(|(_, range)| range.is_none()) {
            reader.add(&topic.name, *index, start, Some(end));
        }
        reader.locate_available().await;
        OutageLog::default().warn(session.common.quiet, reader.unavailable());
        reader.locate().await;
        wanted.0.extend(reader.ranges().map(|(_, index, range)| (index, Some(range))));
        obstacles.extend(failures(&reader.unavailable().collect::<Vec<_>>()));
        let mut readable: Ranges =
            wanted.0.iter().filter_map(|(index, range)| Some((*index, range.clone()?))).collect();
        readable.retain(|_, range| !range.is_empty());
        let ends = readable.iter().map(|(index, range)| (&*topic.name, *index, range.end));
        let hidden = transactions::hidden_offsets(&session.cluster, ends, END_TIMEOUT).await;
        for (partition, offsets) in &hidden {
            readable
                .entry(partition.partition)
                .and_modify(|range| range.end = offsets.start.max(range.start));
        }
        obstacles.extend(
            transactions::failure(&hidden).map(|failure| failure.with_hint("ottla txn list shows it")),
        );
        Ok(Self { wanted, readable, obstacles })
    }
}

/// Refuses a range that ends beyond its partition, for which the copy would wait forever.
async fn refuse_unwritten_offsets(cluster: &Cluster, topic: &str, rest: &Rest) -> Result<(), Failure> {
    let ranges = || rest.0.iter().filter_map(|(index, range)| Some((*index, range.as_ref()?.end)));
    let wanted: Vec<_> = ranges().map(|(index, _)| Wanted::new(topic, index, OffsetSpec::Latest)).collect();
    for ((index, end), (_, latest)) in ranges().zip(offsets::list(cluster, &wanted, false).await?) {
        // The copy itself reports a partition that is unavailable.
        if let Some(latest) = latest.ok().filter(|latest| latest.offset < end) {
            let message = format!("--resume: {topic}-{index} ends at offset {}, before {end}", latest.offset);
            return Err(Failure::usage(message));
        }
    }
    Ok(())
}

/// Returns a failure for each range whose beginning the source has deleted since the copy that is resumed.
async fn deleted_offsets(cluster: &Cluster, topic: &str, rest: &Rest) -> Result<Vec<Failure>, Failure> {
    let ranges = || rest.0.iter().filter_map(|(index, range)| Some((*index, range.as_ref()?.start)));
    let wanted: Vec<_> = ranges().map(|(index, _)| Wanted::new(topic, index, OffsetSpec::Earliest)).collect();
    let listed = ranges().zip(offsets::list(cluster, &wanted, false).await?);
    let deleted = listed.filter_map(|((index, start), (_, earliest))| {
        let earliest = earliest.ok().filter(|earliest| earliest.offset > start)?.offset;
        let message =
            format!("--resume: {topic}-{index} has deleted the offsets from {start} to {}", earliest - 1);
        Some(Failure::new("INCOMPLETE", message))
    });
    Ok(deleted.collect())
}
