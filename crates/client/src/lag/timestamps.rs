//! Reads the timestamp of the first record at each of many offsets.
//!
//! Ottla looks them up itself ([`super::broker_timestamps`]). Otherwise the records are fetched.
//!
//! A broker returns a batch that exceeds the partition's fetch size only for the first partition of a request. Asking
//! for one byte each would therefore take a request per partition. Instead, a lookup starts in a request with many
//! partitions and a small size, and moves to requests with fewer and larger ones while its batch does not fit.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::time::Duration;

use model::{ErrorCode, Uuid};
use protocol::Records;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};
use tokio::time::Instant;

use crate::admin::Wait;
use crate::admin::fan_out::{AtLeaders, Entries, by_topic};
use crate::admin::offsets::{self, OffsetSpec, Wanted};
use crate::reader::first_timestamp;
use crate::{ClientError, Cluster};

/// Partitions per request and bytes per partition. Each step reads at most about 8 MiB at a time.
const STEPS: [(usize, i32); 4] = [(256, 32 << 10), (32, 256 << 10), (7, 1_100 << 10), (1, 1)];
/// Only a read from tiered storage waits: every partition in a request has records.
const WAIT_MS: i32 = 500;

/// The timestamp of the first record in a range of offsets. `None` if the range has only transaction markers.
pub(super) type Timestamp = Result<Option<i64>, ClientError>;

struct Lookup {
    /// Index of the result.
    at: usize,
    topic: String,
    topic_id: Uuid,
    partition: i32,
    offsets: Range<i64>,
    /// Index into [`STEPS`].
    step: usize,
}

/// Returns one result per `(topic, partition, offsets)`, in input order. The ranges must not be empty.
pub(super) async fn first(
    cluster: &Cluster,
    ranges: &[(&str, i32, Range<i64>)],
    wait: Wait,
) -> Vec<Timestamp> {
    let mut results: Vec<Timestamp> = vec![Ok(None); ranges.len()];
    look_up(cluster, ranges, wait, &mut results).await;
    results
}

/// Returns the timestamp of the first record in each `(topic, partition, offsets)`, in input order, or `None` if the range has only
/// transaction markers. The ranges must not be empty. Lookups that are unfinished after `timeout` fail with [`ClientError::TimedOut`].
pub async fn first_timestamps(
    cluster: &Cluster,
    ranges: &[(&str, i32, Range<i64>)],
    timeout: Duration,
) -> Vec<Result<Option<i64>, ClientError>> {
    let unfinished = ClientError::TimedOut { address: "the leader".to_owned(), after: timeout };
    let mut results = vec![Err(unfinished); ranges.len()];
    // One silent leader must leave time for the responses of the others.
    let lookups = look_up(cluster, ranges, Wait::AtMost(timeout / 2), &mut results);
    tokio::time::timeout(timeout, lookups).await.unwrap_or_default();
    results
}

/// Stores the result for each range as soon as it is known.
async fn look_up(
    cluster: &Cluster,
    ranges: &[(&str, i32, Range<i64>)],
    wait: Wait,
    results: &mut [Timestamp],
) {
    let mut is_known = vec![false; ranges.len()];
    super::broker_timestamps::look_up(cluster, ranges, wait, |at, timestamp| {
        results[at] = Ok(timestamp);
        is_known[at] = true;
    })
    .await;
    let mut pending = Vec::new();
    for (at, (topic, partition, offsets)) in ranges.iter().enumerate().filter(|(at, _)| !is_known[*at]) {
        match cluster.topic(topic).await {
            Ok(known) => {
                let (topic_id, partition, offsets) = (known.id, *partition, offsets.clone());
                pending.push(Lookup {
                    at,
                    topic: (*topic).to_owned(),
                    topic_id,
                    partition,
                    offsets,
                    step: 0,
                });
            }
            Err(error) => results[at] = Err(error),
        }
    }
    let mut progressed = Instant::now();
    while !pending.is_empty() {
        let mut deleted = Vec::new();
        for batch in batches(std::mem::take(&mut pending)) {
            let is_stuck = progressed.elapsed() > cluster.options().request_timeout;
            let fetched = FirstRecords.ask_with(cluster, &batch, wait).await;
            for (mut lookup, fetched) in batch.into_iter().zip(fetched) {
                let is_empty = matches!(fetched, Ok((None, next)) if next <= lookup.offsets.start);
                if !is_empty || lookup.step + 1 < STEPS.len() {
                    progressed = Instant::now();
                }
                match fetched {
                    Ok((Some(timestamp), _)) => results[lookup.at] = Ok(Some(timestamp)),
                    Ok((None, next)) if next >= lookup.offsets.end => results[lookup.at] = Ok(None),
                    Ok(_) if is_empty && is_stuck => {
                        let message = format!("{}: the leader returns no records", lookup.name());
                        results[lookup.at] = Err(ClientError::Invalid(message));
                    }
                    Ok((None, next)) => {
                        lookup.step = (lookup.step + usize::from(is_empty)).min(STEPS.len() - 1);
                        lookup.offsets.start = lookup.offsets.start.max(next);
                        pending.push(lookup);
                    }
                    Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                        deleted.push((lookup, error));
                    }
                    Err(error) => results[lookup.at] = Err(error),
                }
            }
        }
        pending.extend(skip_deleted(cluster, deleted, results, wait).await);
    }
}

/// Splits lookups into requests. A fetch can name a partition only once, so lookups of one partition are spread out.
fn batches(lookups: Vec<Lookup>) -> Vec<Vec<Lookup>> {
    let mut seen: HashMap<(usize, String, i32), usize> = HashMap::new();
    let mut ranked = Vec::with_capacity(lookups.len());
    for lookup in lookups {
        let rank = seen.entry((lookup.step, lookup.topic.clone(), lookup.partition)).or_default();
        *rank += 1;
        ranked.push(((lookup.step, *rank), lookup));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    let (mut batches, mut current): (Vec<Vec<Lookup>>, _) = (Vec::new(), None);
    for (rank, lookup) in ranked {
        let (partitions_max, _) = STEPS[lookup.step];
        match batches.last_mut().filter(|batch| current == Some(rank) && batch.len() < partitions_max) {
            Some(batch) => batch.push(lookup),
            None => batches.push(vec![lookup]),
        }
        current = Some(rank);
    }
    batches
}

/// Moves lookups whose records were deleted, as by retention, to the log's start. Returns those that have records left.
async fn skip_deleted(
    cluster: &Cluster,
    lookups: Vec<(Lookup, ClientError)>,
    results: &mut [Timestamp],
    wait: Wait,
) -> Vec<Lookup> {
    let partitions: BTreeSet<(String, i32)> =
        lookups.iter().map(|(it, _)| (it.topic.clone(), it.partition)).collect();
    let wanted: Vec<Wanted> =
        partitions.iter().map(|(topic, index)| Wanted::new(topic, *index, OffsetSpec::Earliest)).collect();
    let starts = offsets::list_with(cluster, &wanted, wait).await;
    let starts: HashMap<(String, i32), _> = partitions.into_iter().zip(starts).collect();
    let mut moved = Vec::new();
    for (mut lookup, error) in lookups {
        match starts.get(&(lookup.topic.clone(), lookup.partition)) {
            Some(Ok(start)) if start.offset >= lookup.offsets.end => results[lookup.at] = Ok(None),
            Some(Ok(start)) if start.offset > lookup.offsets.start => {
                lookup.offsets.start = start.offset;
                moved.push(lookup);
            }
            _ => results[lookup.at] = Err(error),
        }
    }
    moved
}

impl Lookup {
    fn name(&self) -> String {
        format!("{}-{} at offset {}", self.topic, self.partition, self.offsets.start)
    }
}

struct FirstRecords;

impl AtLeaders for FirstRecords {
    type Item = Lookup;
    type Request = FetchRequest;
    type Entry = PartitionData;
    /// The first record's timestamp, if the response has a record, and the offset after the batches that were read.
    type Answer = (Option<i64>, i64);

    fn partition(item: &Lookup) -> (&str, i32) {
        (&item.topic, item.partition)
    }

    fn request(&self, items: &[&Lookup]) -> FetchRequest {
        let partition = |item: &&Lookup| FetchPartition {
            partition: item.partition,
            fetch_offset: item.offsets.start,
            partition_max_bytes: STEPS[item.step].1,
            ..FetchPartition::default()
        };
        let topics = by_topic(items.iter().map(|item| (&*item.topic, *item))).into_iter();
        let topics = topics.map(|(name, items)| FetchTopic {
            topic: name.into(),
            topic_id: items.first().map_or(Uuid::ZERO, |item| item.topic_id),
            partitions: items.iter().map(partition).collect(),
            ..FetchTopic::default()
        });
        FetchRequest {
            max_wait_ms: WAIT_MS,
            min_bytes: 1,
            max_bytes: 16 << 20,
            unknown_tags: protocol::UnknownTags::of(protocol::tags::LAG_PROBE, &()),
            topics: topics.collect(),
            ..FetchRequest::default()
        }
    }

    fn entries<'a>(response: &'a FetchResponse, items: &[&'a Lookup]) -> Entries<'a, PartitionData> {
        // Newer versions identify topics by ID.
        let names: HashMap<Uuid, &str> = items.iter().map(|item| (item.topic_id, &*item.topic)).collect();
        let mut entries = Entries::new();
        for topic in &response.responses {
            let name = names
                .get(&topic.topic_id)
                .copied()
                .filter(|_| topic.topic.is_empty())
                .unwrap_or(&topic.topic);
            entries.extend(topic.partitions.iter().map(|entry| ((name, entry.partition_index), entry)));
        }
        entries
    }

    /// A broker that throttles a fetch returns no partitions.
    fn omitted(response: &FetchResponse, item: &Lookup) -> Option<Self::Answer> {
        (response.throttle_time_ms > 0).then_some((None, item.offsets.start))
    }

    fn answer(entry: &PartitionData, item: &Lookup) -> Result<Self::Answer, ClientError> {
        ClientError::check(entry.error_code, None, || item.name())?;
        let Records::Bytes(bytes) = &entry.records else { return Ok((None, item.offsets.start)) };
        first_timestamp(bytes, item.offsets.clone())
            .map_err(|error| ClientError::Invalid(format!("{}: {error}", item.name())))
    }
}

#[test]
fn a_throttled_lookup_is_repeated() {
    let lookup =
        Lookup { at: 0, topic: "t".to_owned(), topic_id: Uuid::ZERO, partition: 0, offsets: 5..9, step: 0 };
    let throttled = FetchResponse { throttle_time_ms: 100, ..FetchResponse::default() };
    assert_eq!(FirstRecords::omitted(&throttled, &lookup), Some((None, 5)));
    assert_eq!(FirstRecords::omitted(&FetchResponse::default(), &lookup), None);
}

#[test]
fn a_request_has_many_partitions_and_each_only_once() {
    let lookup = |partition, step| Lookup {
        at: 0,
        topic: "t".to_owned(),
        topic_id: Uuid::ZERO,
        partition,
        offsets: 0..1,
        step,
    };
    let sizes = |lookups| batches(lookups).iter().map(Vec::len).collect::<Vec<_>>();
    assert_eq!(sizes((0..600).map(|partition| lookup(partition, 0)).collect()), [256, 256, 88]);
    assert_eq!(sizes(vec![lookup(0, 0), lookup(0, 0), lookup(1, 0), lookup(1, 0), lookup(2, 0)]), [3, 2]);
    assert_eq!(sizes(vec![lookup(0, 3), lookup(1, 3), lookup(2, 1), lookup(3, 1)]), [2, 1, 1]);
}
