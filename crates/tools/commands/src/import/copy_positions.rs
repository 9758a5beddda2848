//! Finds the offset at which each partition resumes: the target's log end offset, provided that the target's
//! records came from the source.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use client::admin::copies::{self, Appended, Copies};
use client::admin::offsets::{self, OffsetSpec, Wanted};
pub(super) use client::copy::Key;
use client::copy::{EMPTY_FETCHES_MAX, are_gaps};
use client::{ClientError, Cluster, FetchedEpochs, Reader, ReaderOptions, Record};
use model::control::EndTxnMarker;
use model::{Batches, ErrorCode, TransactionMarker};

use super::producers::rename;
use super::topics::{OTHER_TOPIC, PreparedTopic};
use super::{Import, Kind};
use crate::ui::Failure;

/// Number of offsets compared when the last batches differ because compaction rewrote one of them.
const COMPARED_OFFSETS: i64 = 1_000;
/// Empty fetches allowed when the records exist but are slow to arrive.
const SLOW_EMPTY_FETCHES_MAX: u32 = 120;

/// The leader epoch of a record that was not read from the source.
pub(super) const NO_EPOCH: i32 = -1;

/// Log end offsets in the target. A group that is further ahead in the source waits for its records to be
/// copied.
pub(super) type Ends = BTreeMap<Key, i64>;

/// The copy progress of one partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct CopyPosition {
    /// Log start offset in the source.
    pub(super) start: i64,
    /// Last known end offset in the source.
    pub(super) end: i64,
    /// Log end offset in the target, which is the next offset to copy.
    pub(super) next: i64,
    /// The source's leader epoch of the record before `next`, or [`NO_EPOCH`].
    pub(super) epoch: i32,
}

impl CopyPosition {
    /// Returns the offset at which to read the source, and the epoch that the source must still have before it.
    pub(super) fn in_source(&self) -> (i64, FetchedEpochs) {
        let epoch = if self.next < self.start { NO_EPOCH } else { self.epoch };
        (self.next.max(self.start), FetchedEpochs::since(epoch, self.next - 1))
    }
}

/// Returns the leader epoch of the last of `batches` that starts before `offset`, or [`NO_EPOCH`].
pub(super) fn epoch_before(batches: &[u8], offset: i64) -> i32 {
    let mut epochs = FetchedEpochs::default();
    epochs.extend(batches, 0..offset);
    epochs.last()
}

/// Returns all partitions of these topics.
pub(super) fn partitions(topics: &[PreparedTopic]) -> impl Iterator<Item = Key> {
    topics.iter().flat_map(|topic| {
        let name: Arc<str> = topic.name.as_str().into();
        (0..topic.partitions).map(move |index| (Arc::clone(&name), index))
    })
}

/// The resume position of each partition, or the reason it has none.
pub(super) type Found = Vec<(Key, Result<CopyPosition, Failure>)>;

/// # Errors
/// Fails if the target does not accept imported batches.
pub(super) async fn find(import: &Import<'_>, keys: Vec<Key>) -> Result<Found, Failure> {
    let starts = list(&import.from, &keys, OffsetSpec::Earliest).await?;
    let ends = list(&import.from, &keys, OffsetSpec::Latest).await?;
    let there: Vec<Result<(i64, i64), ClientError>> =
        starts.into_iter().zip(ends).map(|(start, end)| Ok((start?, end?))).collect();
    let here = if import.is_dry_run() || !import.wants(Kind::Topics) {
        let listed = list(&import.to, &keys, OffsetSpec::Latest).await?;
        // The topic has not been created yet.
        let is_missing = |error: &ClientError| error.code() == Some(ErrorCode::UnknownTopicOrPartition);
        listed.into_iter().map(|end| end.or_else(|e| if is_missing(&e) { Ok(0) } else { Err(e) })).collect()
    } else {
        begin(&import.to, &keys, &there).await?
    };
    let mut found = Vec::with_capacity(keys.len());
    for ((key, there), here) in keys.into_iter().zip(there).zip(here) {
        let position = there.and_then(|(start, end)| {
            let next = here?;
            // A real run would start the empty log at the source's start offset.
            let next = if import.is_dry_run() && next == 0 { start } else { next };
            Ok(CopyPosition { start, end, next, epoch: NO_EPOCH })
        });
        found.push((key, position.map_err(Failure::from)));
    }
    check(import, &mut found).await?;
    Ok(found)
}

async fn list(
    cluster: &Cluster,
    keys: &[Key],
    spec: OffsetSpec,
) -> Result<Vec<Result<i64, ClientError>>, ClientError> {
    let wanted: Vec<Wanted> = keys.iter().map(|(topic, index)| Wanted::new(topic, *index, spec)).collect();
    let listed = offsets::list(cluster, &wanted, false).await?;
    Ok(listed.into_iter().map(|(_, found)| found.map(|found| found.offset)).collect())
}

/// Moves the start of empty target logs to the source's start offset. Returns each log's end offset.
async fn begin(
    cluster: &Cluster,
    keys: &[Key],
    there: &[Result<(i64, i64), ClientError>],
) -> Result<Vec<Result<i64, ClientError>>, ClientError> {
    let copies = keys.iter().zip(there).map(|((topic, partition), there)| Copies {
        topic: topic.to_string(),
        partition: *partition,
        log_start_offset: there.as_ref().map_or(0, |(start, _)| *start),
        batches: Bytes::new(),
    });
    let ends = copies::append(cluster, &copies.collect::<Vec<_>>()).await;
    if let Some(Err(error @ ClientError::Invalid(_))) = ends.first() {
        // This error would be the same for every partition.
        return Err(error.clone());
    }
    Ok(ends.into_iter().map(|end| end.map(|(Appended::Until(end) | Appended::Taken(end))| end)).collect())
}

/// Rejects partitions whose records in the target did not come from the source.
async fn check(import: &Import<'_>, found: &mut Found) -> Result<(), Failure> {
    let mut begun: BTreeMap<Key, CopyPosition> = BTreeMap::new();
    let keys: Vec<Key> = found.iter().map(|(key, _)| key.clone()).collect();
    let starts = list(&import.to, &keys, OffsetSpec::Earliest).await?;
    for ((key, position), start) in found.iter_mut().zip(starts) {
        let (Ok(known), Ok(start)) = (&position, start) else { continue };
        if known.next > known.end {
            let (topic, index) = key;
            let message = format!(
                "{topic}-{index} ends at {} in the target and at {} in the source",
                known.next, known.end
            );
            *position = Err(Failure::new("OTHER_TOPIC", message).with_hint(OTHER_TOPIC));
        } else if start < known.next {
            begun.insert(key.clone(), *known);
        }
    }
    let last = |copy_positions: &BTreeMap<Key, CopyPosition>| {
        copy_positions.iter().map(|(key, position)| (key.clone(), position.next - 1)).collect::<Vec<_>>()
    };
    let here = batches_at(&import.to, last(&begun)).await?;
    begun.retain(|_, position| position.start < position.next);
    let there = batches_at(&import.from, last(&begun)).await?;
    for (key, position) in found.iter_mut() {
        if let (Ok(known), Some(batches)) = (position.as_mut(), there.get(key)) {
            known.epoch = epoch_before(batches, known.next);
        }
        let Some(last) = here.get(key) else { continue };
        let is_same = there.get(key).and_then(|batches| rename(batches).ok());
        if is_same.is_some_and(|there| is_copy(last, &there.batches)) {
            continue;
        }
        let Ok(known) = *position else { continue };
        let last_offset = known.next - 1;
        let compared = match there.get(key).map(|there| is_marker_mismatch(last, there, last_offset)) {
            Some(true) => Err(marker_mismatch(key, last_offset)),
            _ => compare_records(import, key, known).await,
        };
        if let Err(failure) = compared {
            *position = Err(failure);
        }
    }
    Ok(())
}

/// Returns whether the target's last batch is one of the source's batches. The CRC does not cover the base
/// offset or the leader epoch.
fn is_copy(here: &Bytes, there: &Bytes) -> bool {
    let marks = |batches: &Bytes| -> Vec<(i64, u32)> {
        Batches::new(batches)
            .filter_map(Result::ok)
            .map(|(header, _)| (header.base_offset.0, header.crc))
            .collect()
    };
    marks(here).last().is_some_and(|last| marks(there).contains(last))
}

/// Returns whether the logs disagree about a transaction marker at `offset`: only one has a marker, or the
/// markers differ.
fn is_marker_mismatch(here: &Bytes, there: &Bytes, offset: i64) -> bool {
    match (end_at(here, offset), end_at(there, offset)) {
        (Some(here), Some(there)) => here != there,
        _ => false,
    }
}

/// Returns the transaction marker, if any, in the batch that contains `offset`. The outer `None` means that
/// compaction removed the batch's records.
fn end_at(batches: &Bytes, offset: i64) -> Option<Option<TransactionMarker>> {
    let (header, batch) = Batches::new(batches).filter_map(Result::ok).find(|(header, _)| {
        header.base_offset.0 <= offset && offset < header.next_offset().0 && header.records_count > 0
    })?;
    let end = EndTxnMarker::of_batch(&header, batch).ok()?;
    Some(end.map(|end| end.marker))
}

fn marker_mismatch((topic, index): &Key, offset: i64) -> Failure {
    let message = format!(
        "{topic}-{index} has a transaction marker at offset {offset} in the target that does not match the \
             source"
    );
    Failure::new("OTHER_TOPIC", message).with_hint(
        "if ottla txn abort aborted a transaction that continued in the source, delete the target topic and \
         import it again",
    )
}

/// Fetches batches from each partition, starting with the one that contains the given offset. Partitions
/// without data at that offset are omitted.
async fn batches_at(
    cluster: &Arc<Cluster>,
    wanted: Vec<(Key, i64)>,
) -> Result<BTreeMap<Key, Bytes>, Failure> {
    let options = ReaderOptions { partition_bytes_max: 64 << 10, ..ReaderOptions::default() };
    let mut reader = Reader::new(Arc::clone(cluster), options);
    for ((topic, index), offset) in wanted {
        reader.add(&topic, index, offset, Some(offset + 1));
    }
    let mut found = BTreeMap::new();
    while !reader.is_done() {
        let outcome = reader.next_batches().await?;
        // An empty result proves nothing if other partitions used up the response's size limit.
        let has_room = outcome.iter().all(|item| matches!(&item.read, Ok(batches) if batches.is_empty()));
        for item in outcome {
            let key = (item.topic, item.partition);
            match item.read {
                Ok(batches) if batches.is_empty() && !has_room => continue,
                Ok(batches) if !batches.is_empty() => drop(found.insert(key.clone(), batches)),
                _ => {}
            }
            reader.remove(&key.0, key.1);
        }
    }
    Ok(found)
}

/// Compares individual records when compaction has rewritten the last batch in either cluster. Records
/// present in both must be equal, and there must be at least one.
async fn compare_records(
    import: &Import<'_>,
    (topic, index): &Key,
    position: CopyPosition,
) -> Result<(), Failure> {
    let near_end = (position.next - COMPARED_OFFSETS).max(position.start);
    for from in [near_end, position.start] {
        let range = from..position.next.min(from + COMPARED_OFFSETS);
        let here = records(&import.to, topic, *index, &range).await?;
        let there = records(&import.from, topic, *index, &range).await?;
        let common = here.iter().filter_map(|(offset, record)| Some((offset, record, there.get(offset)?)));
        let mut has_common = false;
        for (offset, here, there) in common {
            if (&here.key, &here.value, here.timestamp) != (&there.key, &there.value, there.timestamp) {
                let message = format!(
                    "{topic}-{index} has different records at offset {offset} in the target and the source"
                );
                return Err(Failure::new("OTHER_TOPIC", message).with_hint(OTHER_TOPIC));
            }
            has_common = true;
        }
        if has_common {
            return Ok(());
        }
    }
    let message =
        format!("{topic}-{index} has records in the target, but none that could be compared with the source");
    Err(Failure::new("OTHER_TOPIC", message).with_hint(OTHER_TOPIC))
}

async fn records(
    cluster: &Arc<Cluster>,
    topic: &str,
    index: i32,
    range: &Range<i64>,
) -> Result<BTreeMap<i64, Record>, ClientError> {
    let mut found = BTreeMap::new();
    if range.is_empty() {
        return Ok(found);
    }
    let mut reader = Reader::new(Arc::clone(cluster), ReaderOptions::default());
    reader.add(topic, index, range.start, Some(range.end));
    // A compacted log may end with offsets that have no records, where fetches stay empty.
    let (mut empty_fetches, mut vain_max) = (0, EMPTY_FETCHES_MAX);
    while !reader.is_done() && empty_fetches < vain_max {
        let before: Vec<i64> = reader.positions().map(|(.., next)| next).collect();
        let records = reader.next().await?;
        empty_fetches =
            if reader.positions().map(|(.., next)| next).eq(before) { empty_fetches + 1 } else { 0 };
        found.extend(records.into_iter().map(|record| (record.offset, record)));
        if empty_fetches == EMPTY_FETCHES_MAX {
            let at = reader.positions().map(|(topic, index, next)| ((topic.into(), index), next));
            let is_slow = are_gaps(cluster, &at.collect::<Vec<_>>()).await.contains(&false);
            vain_max = if is_slow { SLOW_EMPTY_FETCHES_MAX } else { EMPTY_FETCHES_MAX };
        }
    }
    Ok(found)
}
