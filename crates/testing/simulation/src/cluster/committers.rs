//! Consumers without a group protocol that commit and fetch offsets. An offset that was acknowledged or
//! fetched once must never be lost.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use coordinator::group::{
    CommitOffsets, FetchOffsets, GroupRequest, GroupResponse, Membership, OffsetToCommit,
};
use model::{ErrorCode, LeaderEpoch, Offset, Uuid};

use super::coordinators::outcome;
use super::rng::clocks;
use super::transactors::PARTITIONS;
use super::wire::Message;
use super::{Event, ProcessId, World};

pub(super) const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// The topic whose offset is committed. Its existence is not checked.
const TOPIC: &str = "read";
const REQUEST_TIMEOUT_MS: i64 = 900;

/// One group.
#[derive(Debug)]
pub(super) struct Committer {
    group_id: String,
    /// The coordinator partition that the group belongs to.
    partition: i32,
    sent: Offset,
    /// A lower bound on the group's committed offset.
    known: Offset,
    /// The number and start time of the request in flight.
    asked: Option<(u64, i64)>,
    /// No commit was sent since the coordinator last reported the group's offset.
    pub(super) is_sure: bool,
    pub(super) acknowledged: usize,
}

/// A request that the coordinator has received but not answered yet.
pub(super) struct PendingGroupRequest {
    client: usize,
    number: u64,
    answer: Pin<Box<dyn Future<Output = Result<GroupResponse, ErrorCode>>>>,
    /// This node is the current leader according to the cluster. A stale leader may know less.
    leads: bool,
}

impl Committer {
    pub(super) fn new(number: i32) -> Self {
        Self {
            group_id: format!("group-{number}"),
            partition: number % PARTITIONS,
            sent: Offset(0),
            known: Offset::NONE,
            asked: None,
            is_sure: false,
            acknowledged: 0,
        }
    }

    fn commit(&mut self) -> GroupRequest {
        self.sent = Offset(self.sent.0 + 1);
        self.is_sure = false;
        GroupRequest::CommitOffsets(CommitOffsets {
            member: Membership {
                group_id: self.group_id.as_str().into(),
                member_id: "".into(),
                group_instance_id: None,
                generation_or_member_epoch: -1,
            },
            retention_ms: None,
            reports_unknown_group: false,
            partitions: vec![OffsetToCommit {
                topic: TOPIC.into(),
                topic_id: Uuid::ZERO,
                partition: 0,
                offset: self.sent,
                leader_epoch: LeaderEpoch::NONE,
                metadata: None,
            }],
        })
    }

    fn fetch(&self) -> GroupRequest {
        GroupRequest::FetchOffsets(FetchOffsets {
            group_id: self.group_id.as_str().into(),
            member: None,
            partitions: Some(vec![(TOPIC.into(), 0)]),
            requires_stable: true,
        })
    }
}

impl World {
    pub(super) fn commit_offsets(&mut self) {
        let Some(topic) = self.oracle.image().topic(CONSUMER_OFFSETS).map(|topic| topic.id) else { return };
        let now = self.now;
        for client in 0..self.committers.len() {
            let is_waiting =
                self.committers[client].asked.is_some_and(|(_, since)| now - since < REQUEST_TIMEOUT_MS);
            let commits = !self.faults_stopped && self.rng.one_in(2);
            if is_waiting || !self.faults_stopped && !self.rng.one_in(3) {
                continue;
            }
            let asked = self.rng.below(self.nodes.len());
            let partition = self.committers[client].partition;
            let Some(leader) = self.known_leader(asked, (topic, partition)) else { continue };
            let number = self.next_number();
            let committer = &mut self.committers[client];
            committer.asked = Some((number, now));
            let request = Box::new(if commits { committer.commit() } else { committer.fetch() });
            if !self.faults_stopped && self.rng.one_in(50) {
                continue;
            }
            // Sent over a connection, so never duplicated.
            let (to, delay) = (self.process_id(leader), self.rng.between(1, 5));
            let message = Message::AskGroup { partition, request, client, number };
            self.after(delay, Event::Message { from: to, to, message });
        }
    }

    /// Delivers a client's request to the group coordinator.
    pub(super) fn ask_group(
        &mut self,
        node: usize,
        (partition, request): (i32, GroupRequest),
        (client, number): (usize, u64),
    ) {
        if self.committers[client].asked.is_none_or(|(asked, _)| asked != number) {
            // The client has timed out and closed the connection. Processed now, an old commit would
            // overwrite a newer one.
            return;
        }
        self.trace.note(self.now, format_args!("{node} receives from group {client}, {number}: {request:?}"));
        let process = self.process(node);
        let asked = process.groups.submit(partition, clocks(), request);
        let topic = process.replicas.topic(CONSUMER_OFFSETS);
        let epoch = topic.as_ref().and_then(|topic| topic.partition(partition)).map(|it| it.leader().1);
        let leads = topic.zip(epoch).is_some_and(|(topic, epoch)| {
            self.oracle.leads(self.nodes[node].id, (topic.id, partition), epoch)
        });
        let asked = PendingGroupRequest { client, number, answer: Box::pin(outcome(asked)), leads };
        self.process(node).pending_group_requests.push(asked);
    }

    /// Sends the responses that are ready.
    pub(super) fn settle_groups(&mut self, (node, _): ProcessId) {
        let mut context = Context::from_waker(Waker::noop());
        let mut answers = Vec::new();
        {
            let _entered = self.runtime.enter();
            let process = self.nodes[node].process.as_mut().unwrap();
            process.pending_group_requests.retain_mut(|asked| {
                match asked.answer.as_mut().poll(&mut context) {
                    Poll::Pending => true,
                    Poll::Ready(answer) => {
                        answers.push((asked.client, asked.number, asked.leads, answer));
                        false
                    }
                }
            });
        }
        for (client, number, leads, answer) in answers {
            self.trace.note(self.now, format_args!("{node} to group {client}: {answer:?}"));
            let delay = self.rng.between(1, 5);
            self.after(delay, Event::GroupAnswered { client, number, leads, answer });
        }
    }

    pub(super) fn group_answered(
        &mut self,
        client: usize,
        number: u64,
        leads: bool,
        answer: Result<GroupResponse, ErrorCode>,
    ) {
        let committer = &mut self.committers[client];
        if committer.asked.take_if(|(asked, _)| *asked == number).is_none() {
            return;
        }
        match answer {
            Ok(GroupResponse::CommitOffsets(codes)) if codes == [ErrorCode::None] => {
                committer.known = committer.sent;
                committer.acknowledged += 1;
            }
            Ok(GroupResponse::FetchOffsets(Ok(found))) if leads => {
                let [found] = &found[..] else { panic!("{found:?}") };
                if found.error == ErrorCode::None {
                    let (known, sent) = (committer.known, committer.sent);
                    let shown = found.offset;
                    assert!(known <= shown && shown <= sent, "{committer:?} received {shown}");
                    (committer.known, committer.is_sure) = (shown, true);
                }
            }
            _ => {}
        }
    }
}
