//! A member's share session at one broker. The broker binds it to the connection, and releases the member's records when
//! either ends.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use model::compression::DECOMPRESSED_BYTES_MAX;
use model::{BrokerId, Uuid, clamp};
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{
    AcquiredRecords, FetchPartition, FetchTopic, ForgottenTopic, PartitionData, ShareFetchRequest,
};
use protocol::{Request, Str};
use tokio::time::Instant;

use super::{Acknowledgement, Key, PAUSE, visit_acquired};
use crate::cluster::{CallOptions, Lane, Target};
use crate::{ClientError, Cluster, Record};

const OPENING: i32 = 0;
const CLOSING: i32 = -1;
/// The acknowledgement of an acquired offset that has no record, such as a transaction marker.
const GAP: i8 = 0;
/// The acknowledgement that extends a lock (KIP-1222).
const RENEW: i8 = 4;
/// The acquire mode in which a broker does not round up to whole batches (KIP-1206).
const RECORD_LIMIT_MODE: i8 = 1;
const FETCH_BYTES_MAX: i32 = 16 << 20;

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) cluster: Arc<Cluster>,
    pub(super) group: Str,
    pub(super) id: Str,
}

impl Member {
    pub(super) fn check(&self, code: i16, message: Option<&str>) -> Result<(), ClientError> {
        ClientError::check(code, message, || format!("share group {}", self.group))
    }
}

/// The first offset, the last offset and the type of an acknowledgement.
type Run = (i64, i64, i8);

#[derive(Debug)]
pub(super) struct Session {
    broker: BrokerId,
    /// The epoch of the next request.
    epoch: i32,
    /// The partitions that the broker has in the session.
    partitions: BTreeSet<(Uuid, i32)>,
    unsent: BTreeMap<(Uuid, i32), Vec<Run>>,
    /// The records that await an acknowledgement, and when their locks were acquired or renewed.
    held: BTreeMap<((Uuid, i32), i64), Instant>,
    /// When to try again, if the last request failed.
    retry_at: Option<Instant>,
}

/// The result of a fetch.
#[derive(Default)]
pub(super) struct Acquired {
    pub(super) records: Vec<Record>,
    pub(super) errors: HashMap<Key, ClientError>,
    pub(super) lock_duration: Option<Duration>,
}

impl Session {
    pub(super) fn new(broker: BrokerId) -> Self {
        Self {
            broker,
            epoch: OPENING,
            partitions: BTreeSet::new(),
            unsent: BTreeMap::new(),
            held: BTreeMap::new(),
            retry_at: None,
        }
    }

    pub(super) fn is_ready(&self, now: Instant) -> bool {
        self.retry_at.is_none_or(|due| due <= now)
    }

    pub(super) async fn fetch(
        &mut self,
        member: &Member,
        partitions: &[(Key, Uuid)],
        records_max: usize,
        wait: Duration,
    ) -> Result<Acquired, ClientError> {
        let keys: HashMap<_, _> =
            partitions.iter().map(|(key, topic_id)| ((*topic_id, key.1), key)).collect();
        let request = self.fetch_request(member, keys.keys().copied().collect(), records_max, wait);
        let response = self.call(member, &request, wait).await?;
        self.advance(member.check(response.error_code, response.error_message.as_deref()))?;
        let lock_ms = u64::try_from(response.acquisition_lock_timeout_ms).ok().filter(|ms| *ms > 0);
        let mut acquired =
            Acquired { lock_duration: lock_ms.map(Duration::from_millis), ..Acquired::default() };
        let now = Instant::now();
        self.held.retain(|_, since| acquired.lock_duration.is_some_and(|lock| now - *since < lock));
        for topic in response.responses {
            for data in topic.partitions {
                let id = (topic.topic_id, data.partition_index);
                let Some(key) = keys.get(&id) else { continue };
                match decode(key, data) {
                    Ok((records, gaps)) => {
                        self.held.extend(records.iter().map(|record| ((id, record.offset), now)));
                        acquired.records.extend(records);
                        if !gaps.is_empty() {
                            self.unsent.entry(id).or_default().extend(gaps);
                        }
                    }
                    Err(error) => drop(acquired.errors.insert((*key).clone(), error)),
                }
            }
        }
        if acquired.records.is_empty() {
            // The caller has nothing to commit. If this fails, the gaps are acquired again.
            drop(self.commit(member).await);
        }
        Ok(acquired)
    }

    fn fetch_request(
        &mut self,
        member: &Member,
        wanted: BTreeSet<(Uuid, i32)>,
        records_max: usize,
        wait: Duration,
    ) -> ShareFetchRequest {
        let partition = |partition_index| FetchPartition { partition_index, ..FetchPartition::default() };
        let topics = by_topic(wanted.iter().copied()).map(|(topic_id, indexes)| FetchTopic {
            topic_id,
            partitions: indexes.into_iter().map(partition).collect(),
            ..FetchTopic::default()
        });
        let forgotten =
            by_topic(self.partitions.difference(&wanted).copied()).map(|(topic_id, partitions)| {
                ForgottenTopic { topic_id, partitions, ..ForgottenTopic::default() }
            });
        let max_records = clamp::count_i32(records_max);
        let request = ShareFetchRequest {
            group_id: Some(member.group.clone()),
            member_id: Some(member.id.clone()),
            share_session_epoch: self.epoch,
            max_wait_ms: clamp::millis_i32(wait),
            min_bytes: 1,
            max_bytes: FETCH_BYTES_MAX,
            max_records,
            batch_size: max_records,
            share_acquire_mode: RECORD_LIMIT_MODE,
            topics: topics.collect(),
            forgotten_topics_data: forgotten.collect(),
            ..ShareFetchRequest::default()
        };
        self.partitions = wanted;
        request
    }

    pub(super) fn acknowledge(&mut self, partition: (Uuid, i32), offset: i64, kind: Acknowledgement) {
        self.unsent.entry(partition).or_default().push((offset, offset, kind as i8));
        self.held.remove(&(partition, offset));
    }

    /// Returns when the oldest lock was acquired or renewed.
    pub(super) fn held_since(&self) -> Option<Instant> {
        self.held.values().min().copied()
    }

    /// Renews all locks, including those of offsets whose acknowledgement is not sent yet. After a failure, they expire.
    pub(super) async fn renew(&mut self, member: &Member) -> Result<(), ClientError> {
        let (mut held, now) = (std::mem::take(&mut self.held), Instant::now());
        if held.is_empty() {
            return Ok(());
        }
        let mut renewals = self.unsent.clone();
        renewals.values_mut().flatten().for_each(|run| run.2 = RENEW);
        for ((partition, offset), since) in &mut held {
            renewals.entry(*partition).or_default().push((*offset, *offset, RENEW));
            *since = now;
        }
        self.send(member, self.epoch, renewals).await?;
        self.held = held;
        Ok(())
    }

    pub(super) async fn commit(&mut self, member: &Member) -> Result<(), ClientError> {
        if self.unsent.is_empty() {
            return Ok(());
        }
        self.send_acknowledgements(member, self.epoch).await
    }

    /// Ends the session. Only the failure of an acknowledgement is an error: the broker releases the other records at the
    /// latest when the connection closes.
    pub(super) async fn close(mut self, member: &Member) -> Result<(), ClientError> {
        let has_acknowledgements = !self.unsent.is_empty();
        if self.retry_at.is_some() && !has_acknowledgements {
            return Ok(());
        }
        let closed = self.send_acknowledgements(member, CLOSING).await;
        if has_acknowledgements { closed } else { Ok(()) }
    }

    async fn send_acknowledgements(&mut self, member: &Member, epoch: i32) -> Result<(), ClientError> {
        let unsent = std::mem::take(&mut self.unsent);
        self.send(member, epoch, unsent).await
    }

    async fn send(
        &mut self,
        member: &Member,
        epoch: i32,
        runs: BTreeMap<(Uuid, i32), Vec<Run>>,
    ) -> Result<(), ClientError> {
        let is_renew_ack = runs.values().flatten().any(|run| run.2 == RENEW);
        let partitions = runs.into_iter().map(|((topic_id, partition_index), runs)| {
            let acknowledgement_batches = batches(runs);
            (
                topic_id,
                AcknowledgePartition { partition_index, acknowledgement_batches, ..Default::default() },
            )
        });
        let topic = |(topic_id, partitions)| AcknowledgeTopic { topic_id, partitions, ..Default::default() };
        let request = ShareAcknowledgeRequest {
            group_id: Some(member.group.clone()),
            member_id: Some(member.id.clone()),
            share_session_epoch: epoch,
            is_renew_ack,
            topics: by_topic(partitions).map(topic).collect(),
            ..ShareAcknowledgeRequest::default()
        };
        let response = self.call(member, &request, Duration::ZERO).await?;
        self.advance(member.check(response.error_code, response.error_message.as_deref()))?;
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        partitions.try_for_each(|data| member.check(data.error_code, data.error_message.as_deref()))
    }

    async fn call<Q: Request>(
        &mut self,
        member: &Member,
        request: &Q,
        wait: Duration,
    ) -> Result<Q::Response, ClientError> {
        let (started, timeout) = (Instant::now(), member.cluster.options().request_timeout + wait);
        let call_options = CallOptions { version_max: i16::MAX, lane: Lane::Waiting, timeout };
        let response = member.cluster.call(Target::Broker(self.broker), request, call_options).await;
        self.retry_at = None;
        // A request that the broker does not support was not sent, so the session continues.
        if response.as_ref().is_err_and(|error| !matches!(error, ClientError::UnsupportedVersion { .. })) {
            self.reset();
            // Brokers are asked in turn, so one that hangs must not take most of the time.
            self.retry_at = Some(Instant::now() + PAUSE.max(started.elapsed() * 3));
        }
        response
    }

    /// Continues the session after a response, or starts over if the broker has refused the request.
    fn advance(&mut self, checked: Result<(), ClientError>) -> Result<(), ClientError> {
        match checked {
            Ok(()) => self.epoch = self.epoch.checked_add(1).unwrap_or(1),
            Err(_) => self.reset(),
        }
        checked
    }

    fn reset(&mut self) {
        *self = Self::new(self.broker);
    }
}

fn by_topic<T>(
    entries: impl Iterator<Item = (Uuid, T)>,
) -> std::collections::btree_map::IntoIter<Uuid, Vec<T>> {
    let mut topics: BTreeMap<Uuid, Vec<T>> = BTreeMap::new();
    entries.for_each(|(topic_id, entry)| topics.entry(topic_id).or_default().push(entry));
    topics.into_iter()
}

/// Returns the records that the member has acquired, and the acquired offsets without a record.
fn decode(key: &Key, mut data: PartitionData) -> Result<(Vec<Record>, Vec<Run>), ClientError> {
    ClientError::check(data.error_code, data.error_message.as_deref(), || "a share fetch".to_owned())?;
    data.acquired_records.sort_by_key(|range| range.first_offset);
    let mut records = Vec::new();
    let end = visit_acquired(&key.0, &data, DECOMPRESSED_BYTES_MAX, |record| {
        records.push(record);
        ControlFlow::Continue(())
    })?;
    // The records of a damaged batch are not gaps. Their locks expire.
    data.acquired_records.retain_mut(|range| {
        range.last_offset = range.last_offset.min(end - 1);
        range.first_offset < end
    });
    let gaps = gaps(&data.acquired_records, records.iter().map(|record| record.offset));
    Ok((records, gaps))
}

/// Returns the parts of `ranges` that are not in `offsets`. Both are sorted.
fn gaps(ranges: &[AcquiredRecords], offsets: impl Iterator<Item = i64>) -> Vec<Run> {
    let (mut offsets, mut gaps) = (offsets.peekable(), Vec::new());
    for range in ranges {
        let mut next = range.first_offset;
        while let Some(offset) = offsets.next_if(|offset| *offset <= range.last_offset) {
            if offset > next {
                gaps.push((next, offset - 1, GAP));
            }
            next = offset.saturating_add(1);
        }
        if next <= range.last_offset {
            gaps.push((next, range.last_offset, GAP));
        }
    }
    gaps
}

/// Sorts acknowledgements, as brokers require, and merges adjacent ones of the same type.
fn batches(mut runs: Vec<Run>) -> Vec<AcknowledgementBatch> {
    runs.sort_unstable();
    let mut batches: Vec<AcknowledgementBatch> = Vec::new();
    for (first_offset, last_offset, kind) in runs {
        match batches.last_mut() {
            Some(last)
                if last.last_offset.checked_add(1) == Some(first_offset)
                    && last.acknowledge_types == [kind] =>
            {
                last.last_offset = last_offset;
            }
            _ => batches.push(AcknowledgementBatch {
                first_offset,
                last_offset,
                acknowledge_types: vec![kind],
                ..AcknowledgementBatch::default()
            }),
        }
    }
    batches
}

#[test]
fn acquired_offsets_without_records_are_acknowledged_as_gaps_in_order() {
    let range =
        |first_offset, last_offset| AcquiredRecords { first_offset, last_offset, ..Default::default() };
    let mut runs = gaps(&[range(0, 5), range(8, 9)], [1, 2, 4].into_iter());
    runs.extend([(1, 1, 1), (2, 2, 1), (4, 4, 3)]);
    let sent = batches(runs).into_iter().map(|it| (it.first_offset, it.last_offset, it.acknowledge_types[0]));
    assert_eq!(sent.collect::<Vec<_>>(), [(0, 0, 0), (1, 2, 1), (3, 3, 0), (4, 4, 3), (5, 5, 0), (8, 9, 0)]);
}

#[test]
fn records_of_a_damaged_batch_are_not_acknowledged_as_gaps() {
    let batch = |offset| {
        let mut builder = model::BatchBuilder::new().with_base_offset(model::Offset(offset));
        builder.push(0, None, Some(b"job"), &[]);
        builder.build()
    };
    let decoded = |bytes: &[u8]| {
        let data = PartitionData {
            records: protocol::Records::Bytes(bytes.to_vec().into()),
            acquired_records: vec![AcquiredRecords { last_offset: 3, ..Default::default() }],
            ..Default::default()
        };
        let (records, gaps) = decode(&("jobs".into(), 0), data).unwrap();
        (records.len(), gaps)
    };
    let mut bytes = [batch(1), batch(2)].concat();
    assert_eq!(decoded(&bytes), (2, vec![(0, 0, GAP), (3, 3, GAP)]));
    *bytes.last_mut().unwrap() ^= 1;
    assert_eq!(decoded(&bytes), (1, vec![(0, 0, GAP)]));
}
