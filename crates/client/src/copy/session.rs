//! A fetch session with one broker (KIP-227): a request names only the partitions whose position has changed. Pure.

use std::collections::BTreeMap;

use model::Uuid;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};
use protocol::{UnknownTags, tags};

use super::Key;

const PARTITION_BYTES_MAX: i32 = 4 << 20;

/// A partition's state in the broker's fetch session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Asked {
    pub(super) serial: u64,
    pub(super) topic_id: Uuid,
    pub(super) offset: i64,
    pub(super) last_epoch: i32,
    pub(super) leader_epoch: i32,
}

#[derive(Debug, Default)]
pub(super) struct Session {
    /// 0 until the broker has granted a session.
    id: i32,
    /// 0 if the next request must be a full one.
    epoch: i32,
    turn: usize,
    pub(super) asked: BTreeMap<Key, Asked>,
    /// The size limit of the request in flight.
    pub(super) bytes_in_flight: Option<usize>,
}

impl Session {
    /// Builds the request after which the session has exactly the `wanted` partitions.
    pub(super) fn request(&mut self, wanted: BTreeMap<Key, Asked>) -> FetchRequest {
        // A broker omits a partition about which it has nothing new to say, but one that starts over needs its offsets.
        if wanted.iter().any(|(key, new)| self.asked.get(key).is_some_and(|old| old.serial != new.serial)) {
            self.epoch = 0;
        }
        if self.epoch == 0 {
            self.asked.clear();
        }
        let mut changed: Vec<_> =
            wanted.iter().filter(|(key, new)| self.asked.get(*key) != Some(*new)).collect();
        // Without a session, the broker would always serve the same partitions first.
        self.turn = self.turn.wrapping_add(1);
        let first = self.turn % changed.len().max(1);
        changed.rotate_left(first);
        let forgotten =
            self.asked.iter().filter(|(key, _)| !wanted.contains_key(*key)).map(|((name, index), asked)| {
                ForgottenTopic {
                    topic: (&**name).into(),
                    topic_id: asked.topic_id,
                    partitions: vec![*index],
                    ..ForgottenTopic::default()
                }
            });
        let request = FetchRequest {
            session_id: self.id,
            session_epoch: self.epoch,
            forgotten_topics_data: forgotten.collect(),
            ..request_for(&changed)
        };
        self.asked = wanted;
        request
    }

    /// Builds a request that asks for no session, so that the broker serves the partitions in the given order.
    pub(super) fn request_in_order(&mut self, wanted: Vec<(Key, Asked)>) -> FetchRequest {
        let request = request_for(&wanted.iter().map(|(key, asked)| (key, asked)).collect::<Vec<_>>());
        self.asked = wanted.into_iter().collect();
        request
    }

    /// Returns whether the last request relied on the broker's memory.
    pub(super) fn is_incremental(&self) -> bool {
        self.epoch > 0
    }

    /// Notes the session id of a response, or 0 after an error.
    pub(super) fn responded(&mut self, id: i32) {
        self.epoch = if id == 0 { 0 } else { self.epoch.checked_add(1).unwrap_or(1) };
        (self.id, self.bytes_in_flight) = (id, None);
    }
}

/// Returns a request outside any session.
fn request_for(partitions: &[(&Key, &Asked)]) -> FetchRequest {
    let topics = partitions.chunk_by(|a, b| a.0.0 == b.0.0).filter_map(|run| {
        let partitions = run.iter().map(|((_, index), asked)| FetchPartition {
            partition: *index,
            current_leader_epoch: asked.leader_epoch,
            fetch_offset: asked.offset,
            last_fetched_epoch: asked.last_epoch,
            partition_max_bytes: PARTITION_BYTES_MAX,
            ..FetchPartition::default()
        });
        let ((name, _), asked) = run.first()?;
        Some(FetchTopic {
            topic: (&**name).into(),
            topic_id: asked.topic_id,
            partitions: partitions.collect(),
            ..FetchTopic::default()
        })
    });
    FetchRequest {
        session_epoch: -1,
        topics: topics.collect(),
        unknown_tags: UnknownTags::of(tags::STORED_BATCHES, &()),
        ..FetchRequest::default()
    }
}

#[test]
fn requests_name_only_changes_until_a_partition_starts_over() {
    let at = |index, serial, offset| {
        (("t".into(), index), Asked { serial, topic_id: Uuid::ZERO, offset, last_epoch: -1, leader_epoch: 0 })
    };
    let mut session = Session::default();
    let mut ask = |wanted: Vec<(Key, Asked)>, granted| {
        let request = session.request(wanted.into_iter().collect());
        session.responded(granted);
        let named: usize = request.topics.iter().map(|topic| topic.partitions.len()).sum();
        (request.session_epoch, named, request.forgotten_topics_data.len())
    };
    assert_eq!(ask(vec![at(0, 0, 0), at(1, 0, 0), at(2, 0, 0)], 7), (0, 3, 0));
    assert_eq!(ask(vec![at(0, 0, 5), at(1, 0, 0)], 7), (1, 1, 1));
    assert_eq!(ask(vec![at(0, 1, 5), at(1, 0, 0)], 0), (0, 2, 0));
    assert_eq!(ask(vec![at(0, 1, 5), at(1, 0, 0)], 0), (0, 2, 0), "the broker has granted no session");
}
