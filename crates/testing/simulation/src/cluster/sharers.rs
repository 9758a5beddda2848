//! The members of a share group that reads the transactions' topic. They accept records, release and reject
//! some, go silent or leave. Each has its own connection to the leader that delivered its records, so a
//! request arrives at most once.

use coordinator::share::{SharePartitionKey, ShareRequest, ShareResponse};
use coordinator::share_partition::{AcknowledgeBatch, AcknowledgeType, AcquiredRecords};
use model::{ErrorCode, Offset, Uuid};

use super::coordinators::SHARE_GROUP_STATE;
use super::transactors::{PARTITIONS, TRANSACTED};
use super::wire::{Message, StateAsker};
use super::{Event, ProcessId, World};

const REQUEST_TIMEOUT_MS: i64 = 900;

/// One member.
#[derive(Debug, Default)]
pub(super) struct Sharer {
    /// The number and start time of the request in flight.
    asked: Option<(u64, i64)>,
    has: Option<HeldRecords>,
}

/// Acquired records, and the leader that delivered them.
#[derive(Debug)]
struct HeldRecords {
    from: ProcessId,
    partition: i32,
    records: Vec<AcquiredRecords>,
}

/// A member's request to a partition's leader.
#[derive(Clone, Debug)]
pub(super) enum SharerRequest {
    Records { records_max: i32 },
    Acknowledges(Vec<AcknowledgeBatch>),
    Leaves,
}

/// The leader's response to a member.
#[derive(Debug)]
pub(super) enum SharerResponse {
    Records { from: ProcessId, partition: i32, records: Vec<AcquiredRecords> },
    Done,
}

/// Stands in for the group coordinator, which initializes each partition's state before members may read.
#[derive(Debug, Default)]
pub(super) struct ShareGroup {
    initialized: i32,
    asked: Option<(u64, i64)>,
}

impl ShareGroup {
    /// Returns whether the request is still awaited. A sender that timed out has closed the connection, and
    /// processing its old request now would reset the group to its initial state.
    pub(super) fn waits_for(&self, number: u64) -> bool {
        self.asked.is_some_and(|(asked, _)| asked == number)
    }
}

pub(super) fn key_of(topic_id: Uuid, partition: i32) -> SharePartitionKey {
    SharePartitionKey { group_id: "sharers".into(), topic_id, partition }
}

impl World {
    pub(super) fn share(&mut self) {
        let Some(topic) = self.oracle.image().topic(TRANSACTED).map(|topic| topic.id) else { return };
        if self.share_group.initialized < PARTITIONS {
            return self.initialize_share(topic);
        }
        let now = self.now;
        for client in 0..self.sharers.len() {
            let asked = self.sharers[client].asked;
            let is_waiting = asked.is_some_and(|(_, since)| now - since < REQUEST_TIMEOUT_MS);
            if is_waiting || !self.faults_stopped && !self.rng.one_in(8) {
                continue;
            }
            if let Some(has) = self.sharers[client].has.take() {
                self.process_records(client, &has);
                continue;
            }
            let (asked, partition) = (self.rng.below(self.nodes.len()), self.rng.below(2_i32));
            if let Some(leader) = self.known_leader(asked, (topic, partition)) {
                let records_max = 1 + self.rng.below(6_i32);
                self.say(
                    client,
                    self.process_id(leader),
                    (partition, SharerRequest::Records { records_max }),
                );
            }
        }
    }

    fn process_records(&mut self, client: usize, has: &HeldRecords) {
        let asks = match self.rng.below(12) {
            _ if self.faults_stopped => SharerRequest::Acknowledges(self.decide(&has.records)),
            // The member goes silent and starts over later.
            0 => return,
            1 => SharerRequest::Leaves,
            _ => SharerRequest::Acknowledges(self.decide(&has.records)),
        };
        self.say(client, has.from, (has.partition, asks));
    }

    fn decide(&mut self, records: &[AcquiredRecords]) -> Vec<AcknowledgeBatch> {
        let mut batches = Vec::new();
        for &AcquiredRecords { first_offset, last_offset, .. } in records {
            let types = (first_offset.0..=last_offset.0).map(|_| match self.rng.below(10) {
                _ if self.faults_stopped => AcknowledgeType::Accept,
                0 | 1 => AcknowledgeType::Release,
                2 => AcknowledgeType::Reject,
                _ => AcknowledgeType::Accept,
            });
            batches.push(AcknowledgeBatch { first_offset, last_offset, types: types.collect() });
        }
        batches
    }

    fn say(&mut self, client: usize, to: ProcessId, (partition, asks): (i32, SharerRequest)) {
        let number = self.next_number();
        self.sharers[client].asked = Some((number, self.now));
        if self.faults_stopped || !self.rng.one_in(50) {
            let delay = self.rng.between(1, 5);
            let message = Message::Share { partition, asks, client, number };
            self.after(delay, Event::Message { from: to, to, message });
        }
    }

    pub(super) fn reply_to_sharer(&mut self, (client, number): (usize, u64), told: SharerResponse) {
        if self.faults_stopped || !self.rng.one_in(50) {
            let delay = self.rng.between(1, 5);
            self.after(delay, Event::SharerResponse { client, number, told });
        }
    }

    pub(super) fn on_sharer_response(&mut self, client: usize, number: u64, told: SharerResponse) {
        let sharer = &mut self.sharers[client];
        if sharer.asked.take_if(|(asked, _)| *asked == number).is_some()
            && let SharerResponse::Records { from, partition, records } = told
            && !records.is_empty()
        {
            sharer.has = Some(HeldRecords { from, partition, records });
        }
    }

    fn initialize_share(&mut self, topic_id: Uuid) {
        let Some(states) = self.oracle.image().topic(SHARE_GROUP_STATE).map(|topic| topic.id) else { return };
        let now = self.now;
        let asked = self.rng.below(self.nodes.len());
        let Some(leader) = self.known_leader(asked, (states, 0)) else { return };
        if self.share_group.asked.is_some_and(|(_, since)| now - since < REQUEST_TIMEOUT_MS) {
            return;
        }
        let number = self.next_number();
        self.share_group.asked = Some((number, now));
        let key = key_of(topic_id, self.share_group.initialized);
        let request = ShareRequest::Initialize { key, state_epoch: 1, start_offset: Some(Offset(0)) };
        let (to, delay) = (self.process_id(leader), self.rng.between(1, 5));
        let message = Message::AskShareState { request: Box::new(request), asker: StateAsker::Group, number };
        self.after(delay, Event::Message { from: to, to, message });
    }

    pub(super) fn share_initialized(&mut self, number: u64, answer: &Result<ShareResponse, ErrorCode>) {
        let group = &mut self.share_group;
        let is_done = matches!(answer, Ok(ShareResponse::Done(Ok(()))));
        if group.asked.take_if(|(asked, _)| *asked == number).is_some() && is_done {
            group.initialized += 1;
        }
    }
}
