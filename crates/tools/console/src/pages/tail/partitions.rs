//! Reads the new records of a topic's partitions, and keeps account of those that it cannot show.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use client::{Cluster, FetchedEpochs};
use futures_util::future::join_all;
use model::{BrokerId, ErrorCode, Uuid, clamp};
use protocol::Records;
use protocol::messages::fetch::PartitionData;
use tokio::time::timeout;

use super::newest::{Newest, ROWS_MAX};
use crate::answer::{Failure, describe_error};
use crate::ask::BROKER_TIMEOUT;
use crate::memory::Allowance;
use crate::missing::{self, Missing};
use crate::offsets::stable_ends;
use crate::reading::positions::Positions;
use crate::reading::{Cursor, FetchPosition, Filter, TopicDecoder, fetch_many};
use crate::topology::Topology;
use crate::user::User;

/// Maximum wait of a fetch. A record may be delayed this long while another broker has none.
const WAIT_MS: i32 = 250;
const FETCH_BYTES: i32 = 256 << 10;
/// The position of a partition whose end could not be read.
pub(super) const UNKNOWN: i64 = -1;

/// The records that a tail follows.
pub(super) struct Selection {
    pub(super) topic: Arc<str>,
    pub(super) partition: Option<i32>,
    pub(super) filter: Filter,
}

pub(super) struct Partitions {
    pub(super) selection: Selection,
    pub(super) topic_id: Uuid,
    /// The records that will never be shown.
    pub(super) omitted: Missing,
    cluster: Arc<Cluster>,
    decoder: TopicDecoder,
    allowance: Allowance,
    topology: Topology,
    followed: BTreeMap<i32, Followed>,
    /// Counts the fetches. A response is filled in the order of its request, so the partitions take turns to come first.
    round: usize,
}

#[derive(Debug, Default)]
struct Followed {
    next: i64,
    /// The epochs of the records before `next`.
    epochs: FetchedEpochs,
    last_stable_offset: i64,
    high_watermark: i64,
}

impl Partitions {
    /// Continues at `positions` in the topic with `topic_id`. Nothing is read before [`Self::refresh`].
    pub(super) fn new(user: &User, selection: Selection, topic_id: Uuid, positions: Positions) -> Self {
        let cluster = Arc::new(user.dedicated_client());
        let followed = |(index, next)| (index, Followed { next, ..Followed::default() });
        Self {
            decoder: TopicDecoder::new(&cluster, &selection.topic),
            allowance: user.allowance().for_tail(),
            cluster,
            selection,
            topic_id,
            omitted: Missing::default(),
            topology: Topology::default(),
            round: 0,
            followed: positions.into_iter().map(followed).collect(),
        }
    }

    /// Refreshes the partitions and their leaders. A new partition is followed from its start, and one without a position from its end.
    pub(super) async fn refresh(&mut self, user: &User, missing: &mut Missing) -> Result<(), Failure> {
        let topic = &*self.selection.topic;
        self.topology = Topology::of(user, topic).await?;
        if std::mem::replace(&mut self.topic_id, self.topology.id(topic)) != self.topic_id {
            self.omitted.add(topic, "it was deleted and created again");
            self.followed.clear();
        }
        let selected = selected(&self.topology, topic, self.selection.partition);
        self.followed =
            selected.map(|index| (index, self.followed.remove(&index).unwrap_or_default())).collect();
        let unknown = self.followed.iter().filter(|(_, it)| it.next < 0).map(|(index, _)| *index).collect();
        for (index, next) in stable_ends(user, &self.topology, topic, unknown, missing).await {
            self.omitted.add(
                format!("{topic}-{index} before offset {next}"),
                "the partition was unavailable or truncated",
            );
            self.followed.insert(index, Followed { next, ..Followed::default() });
        }
        Ok(())
    }

    pub(super) fn positions(&self) -> Positions {
        self.followed.iter().map(|(index, it)| (*index, it.next)).collect()
    }

    /// Returns the number of committed offsets that are yet to be read.
    pub(super) fn behind(&self) -> i64 {
        self.followed.values().map(|it| it.last_stable_offset.saturating_sub(it.next.max(0)).max(0)).sum()
    }

    /// Returns the number of offsets that open transactions hold back.
    pub(super) fn held_back(&self) -> i64 {
        self.followed.values().map(|it| (it.high_watermark - it.last_stable_offset).max(0)).sum()
    }

    /// Fetches new records. Adds the partitions and brokers that are unavailable at the moment to `missing`.
    pub(super) async fn read(&mut self, missing: &mut Missing) -> Newest {
        let topic = &*self.selection.topic;
        let mut asked: BTreeMap<BrokerId, Vec<(FetchPosition, i32)>> = BTreeMap::new();
        for (partition, followed) in &self.followed {
            let wanted =
                FetchPosition { topic: topic.to_owned(), partition: *partition, offset: followed.next };
            match self.topology.leader(topic, *partition) {
                None => missing.add(format!("{topic}-{partition}"), "the partition has no leader"),
                Some(_) if followed.next < 0 => {
                    missing.add(format!("{topic}-{partition}"), "its end is unknown");
                }
                Some(leader) => asked.entry(leader).or_default().push((wanted, followed.epochs.last())),
            }
        }
        self.round = self.round.wrapping_add(1);
        for wanted in asked.values_mut() {
            let first = self.round % wanted.len();
            wanted.rotate_left(first);
        }
        let cluster = &self.cluster;
        let topic_id = self.topic_id;
        let reads = asked.into_iter().map(|(leader, wanted)| async move {
            let read = fetch_many(cluster, leader, topic_id, &wanted, WAIT_MS, FETCH_BYTES);
            (leader, timeout(BROKER_TIMEOUT, read).await)
        });
        let mut newest = Newest::default();
        for (leader, response) in join_all(reads).await {
            match response {
                Ok(Ok(partitions)) => {
                    for data in partitions {
                        self.take(data, &mut newest, missing).await;
                    }
                }
                Ok(Err(error)) => missing.add(missing::name(leader), Failure::from(error)),
                Err(_) => missing.add(missing::name(leader), "no response"),
            }
        }
        newest
    }

    /// Applies one partition's response.
    async fn take(&mut self, data: PartitionData, newest: &mut Newest, missing: &mut Missing) {
        let Selection { topic, filter, .. } = &self.selection;
        let name = format!("{topic}-{}", data.partition_index);
        let Some(followed) = self.followed.get_mut(&data.partition_index) else { return };
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None => {}
            ErrorCode::OffsetOutOfRange => {
                self.omitted.add(format!("{name} from offset {}", followed.next), "its log was truncated");
                *followed = Followed { next: UNKNOWN, ..Followed::default() };
                return;
            }
            code => return missing.add(name, describe_error(code)),
        }
        if let Some(offset) = followed.epochs.divergence(followed.next, &data) {
            self.omitted.add(format!("{name} from offset {offset}"), "its leader has lost these records");
            followed.epochs.truncate(offset);
            followed.next = offset;
            return;
        }
        followed.last_stable_offset = data.last_stable_offset.max(0);
        followed.high_watermark = data.high_watermark.max(0);
        // Without a filter, older records would never be listed. Every other offset can be a transaction marker.
        let first_listed = followed.last_stable_offset - 2 * i64::from(clamp::count_i32(ROWS_MAX));
        if filter.is_empty() && followed.next < first_listed {
            newest.passed += first_listed - followed.next;
            followed.next = first_listed;
            followed.epochs = FetchedEpochs::default();
        }
        let batches = if let Records::Bytes(bytes) = &data.records { bytes.clone() } else { Bytes::new() };
        let mut cursor = Cursor::new(topic, data, followed.next..i64::MAX, self.allowance.clone());
        while let Some(item) = cursor.next().await {
            match item {
                Ok(record) => {
                    let message = self.decoder.decode(record).await;
                    if filter.accepts(&message, &mut self.omitted) {
                        newest.push(&message);
                        // Each partition gets at least one row, so that none starves.
                        if newest.is_full() {
                            break;
                        }
                    }
                }
                Err(unreadable) => self.omitted.add(unreadable.what, unreadable.why),
            }
        }
        followed.epochs.extend(&batches, followed.next..cursor.position());
        followed.next = cursor.position();
    }
}

/// Returns the topic's partitions, or only `partition`.
pub(super) fn selected(
    topology: &Topology,
    topic: &str,
    partition: Option<i32>,
) -> impl Iterator<Item = i32> {
    let all = topology.topics.get(topic).into_iter().flat_map(|topic| topic.partitions.keys().copied());
    all.filter(move |index| partition.is_none_or(|wanted| wanted == *index))
}
