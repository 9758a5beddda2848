//! Share partitions on their leaders, driving `coordinator::share_partition` as the server does. Each has at
//! most one request to the share coordinator in flight, which is retried until it is answered.

use std::sync::LazyLock;
use std::time::Duration;

use coordinator::share::{ShareRequest, ShareResponse, WriteState, combine};
use coordinator::share_partition::{
    AcquireMode, AcquireOptions, AcquiredRecords, DeadLetter, Effect, Fetched, FetchedBatch, SharePartition,
    SharePartitionConfig, StateWrite,
};
use metadata::TopicImage;
use model::{ApiError, BrokerId, ErrorCode, Offset, Uuid};
use replication::{FetchIsolation, Partition, ReadRequest};
use tokio::time::Instant;

use super::coordinators::SHARE_GROUP_STATE;
use super::deliveries::ServingPeriod;
use super::rng::clock;
use super::sharers::{SharerRequest, SharerResponse, key_of};
use super::transactors::TRANSACTED;
use super::wire::{Message, StateAsker};
use super::{ProcessId, World};

const LOCK_MS: i64 = 1_000;
const ANSWER_MAX_MS: i64 = 600;
/// After this time a write counts as failed, although it may have succeeded.
const ASK_MAX_MS: i64 = 2_500;
const RETRY_MS: i64 = 50;

/// A partition that members of the group read from this node.
#[derive(Debug)]
pub(super) struct Shared {
    topic_id: Uuid,
    opening: ServingPeriod,
    /// `None` until the share coordinator has returned the group's state.
    open: Option<Open>,
    asked: Option<PendingRequest>,
}

#[derive(Debug)]
struct Open {
    core: SharePartition,
    state_epoch: i32,
    unwritten: Vec<Queued>,
    letters: Vec<DeadLetter>,
}

#[derive(Debug)]
struct Queued {
    write: StateWrite,
    /// The member's request that is answered once this is written.
    reply: Option<(usize, u64)>,
}

/// A pending request to the share coordinator.
#[derive(Debug)]
struct PendingRequest {
    request: ShareRequest,
    about: Vec<Queued>,
    since: i64,
    /// Number of the last attempt, which expires at `until`.
    number: u64,
    until: i64,
}

/// Converts simulated milliseconds. Only differences between instants matter, so the origin does not affect a run.
fn instant(ms: i64) -> Instant {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
    *ORIGIN + Duration::from_millis(u64::try_from(ms).unwrap())
}

fn config() -> SharePartitionConfig {
    SharePartitionConfig {
        record_lock_duration_ms: LOCK_MS,
        record_locks_max: 30,
        is_dead_lettering: true,
        ..SharePartitionConfig::default()
    }
}

impl Shared {
    /// Returns whether all records before `end`, the end of the partition, are finished and persisted.
    pub(super) fn is_done(&self, end: Offset) -> bool {
        let is_idle = |open: &Open| open.unwritten.is_empty() && open.core.start_offset() == end;
        self.asked.is_none() && self.open.as_ref().is_some_and(is_idle)
    }

    pub(super) fn is_led_by(&self, id: BrokerId, topic: &TopicImage) -> bool {
        // If the epoch has advanced by only one, no other broker has led in between.
        let epoch_max = self.opening.leader_epoch.0 + 1;
        let known = topic.partition(self.opening.partition);
        known.is_some_and(|known| known.leader == Some(id) && known.leader_epoch.0 <= epoch_max)
    }

    /// Returns the next request for the share coordinator.
    fn next_request(&mut self) -> Option<(ShareRequest, Vec<Queued>)> {
        let leader_epoch = self.opening.leader_epoch;
        let key = || key_of(self.topic_id, self.opening.partition);
        let Some(open) = &mut self.open else {
            let key = key();
            return Some((ShareRequest::Read { key, leader_epoch }, Vec::new()));
        };
        let queued = std::mem::take(&mut open.unwritten);
        let last = &queued.last()?.write;
        let batches = queued.iter().flat_map(|queued| &queued.write.batches).copied();
        let write = WriteState {
            state_epoch: open.state_epoch,
            leader_epoch,
            start_offset: Some(last.start_offset),
            delivery_complete_count: last.delivery_complete_count,
            batches: combine(batches, last.start_offset),
        };
        Some((ShareRequest::Write { key: key(), write }, queued))
    }
}

impl Open {
    /// Queues the effects. `reply` identifies the request that waits for the write. Returns true if there is
    /// nothing to write.
    fn apply_effects(&mut self, effects: Vec<Effect>, reply: Option<(usize, u64)>) -> bool {
        self.core.check();
        let mut is_done = true;
        for effect in effects {
            match effect {
                Effect::Persist(write) => {
                    self.unwritten.push(Queued { write, reply });
                    is_done = false;
                }
                Effect::DeadLetter(letter) => self.letters.push(letter),
                Effect::Wake => {}
            }
        }
        is_done
    }

    fn acquire(
        &mut self,
        now: Instant,
        member_id: &str,
        records_max: i32,
        log: &Partition,
    ) -> Vec<AcquiredRecords> {
        let Some(range) = self.core.next_read(now, records_max) else { return Vec::new() };
        let batches = read(log, range.start).unwrap_or_default();
        let mode = if records_max % 2 == 0 { AcquireMode::RecordLimit } else { AcquireMode::BatchOptimized };
        let acquire_options = AcquireOptions { mode, records_max, batch_size: 3 };
        let fetched = Fetched { fetch_offset: range.start, batches: &batches };
        self.core.acquire(now, &member_id.into(), &acquire_options, &fetched)
    }
}

/// Reads committed records for the group.
fn read(log: &Partition, offset: Offset) -> Option<Vec<FetchedBatch>> {
    let isolation = FetchIsolation::TxnCommitted;
    let read = log.read(ReadRequest { isolation, ..ReadRequest::by_leader(offset, 500) }, clock()).ok()?;
    let mut bytes = Vec::new();
    read.slice?.read_to(&mut bytes).ok()?;
    let batches = model::Batches::new(&bytes).map(|batch| {
        let header = batch.unwrap().0;
        let is_aborted = read.aborted_transactions.iter().any(|aborted| {
            aborted.producer_id == header.producer_id
                && (aborted.first_offset..aborted.last_offset).contains(&header.base_offset)
        });
        FetchedBatch {
            first_offset: header.base_offset,
            last_offset: header.last_offset(),
            is_aborted: is_aborted && !header.attributes.is_control(),
            keys: None,
        }
    });
    Some(batches.collect())
}

impl World {
    /// Handles a member's request on the partition's leader. A member that gets no response tries another
    /// node.
    pub(super) fn serve_sharer(
        &mut self,
        process_id: ProcessId,
        (partition, asks): (i32, SharerRequest),
        (client, number): (usize, u64),
    ) {
        let (now, id, opening) = (self.now, self.nodes[process_id.0].id, self.next_number());
        let process = self.nodes[process_id.0].process.as_mut().unwrap();
        let log = process.replicas.topic(TRANSACTED).and_then(|topic| topic.partition(partition));
        let Some(log) = log.filter(|log| process.is_live && log.leader().0 == Some(id)) else { return };
        let shared = process.shared.entry(partition).or_insert_with(|| {
            let opening = ServingPeriod { partition, leader_epoch: log.leader().1, number: opening };
            Shared { topic_id: log.topic_id(), opening, open: None, asked: None }
        });
        let (opening, Some(open)) = (shared.opening, &mut shared.open) else { return };
        let member_id = format!("sharer-{client}");
        self.trace.note(now, format_args!("{member_id} to {opening:?} at {process_id:?}: {asks:?}"));
        let told = match asks {
            SharerRequest::Records { records_max } => {
                let records = open.acquire(instant(now), &member_id, records_max, &log);
                self.deliveries.delivered(opening, client, (now, now + LOCK_MS), &records);
                Some(SharerResponse::Records { from: process_id, partition, records })
            }
            SharerRequest::Acknowledges(batches) => {
                let start = open.core.start_offset();
                let is_done = match open.core.acknowledge(instant(now), &member_id, &batches) {
                    Ok(effects) => {
                        self.deliveries.acknowledged(opening, client, start, &batches);
                        open.apply_effects(effects, Some((client, number)))
                    }
                    Err(_) => true,
                };
                is_done.then_some(SharerResponse::Done)
            }
            SharerRequest::Leaves => {
                let effects = open.core.release(instant(now), &member_id);
                open.apply_effects(effects, None);
                Some(SharerResponse::Done)
            }
        };
        if let Some(told) = told {
            self.reply_to_sharer((client, number), told);
        }
    }

    /// Runs the work that is due and sends requests to the share coordinator.
    pub(super) fn settle_shared(&mut self, process_id: ProcessId) {
        let now = self.now;
        let process = self.nodes[process_id.0].process.as_mut().unwrap();
        let (mut requests, mut is_given_up) = (Vec::new(), Vec::new());
        for (index, shared) in &mut process.shared {
            if let Some(open) = &mut shared.open {
                let effects = open.core.expire(instant(now));
                if !effects.is_empty() {
                    open.apply_effects(effects, None);
                }
                if !open.letters.is_empty() && self.rng.one_in(20) {
                    let letter = open.letters.remove(0);
                    self.deliveries.dead_lettered(shared.opening, &letter);
                    let effects = open.core.dead_lettered(&letter);
                    open.apply_effects(effects, None);
                }
            }
            if shared.asked.is_none()
                && let Some((request, about)) = shared.next_request()
            {
                shared.asked = Some(PendingRequest { request, about, since: now, number: 0, until: now });
            }
            let Some(asked) = shared.asked.as_mut().filter(|asked| asked.until <= now) else { continue };
            if now - asked.since > ASK_MAX_MS {
                is_given_up.push(*index);
                continue;
            }
            self.number += 1;
            (asked.number, asked.until) = (self.number, now + ANSWER_MAX_MS);
            requests.push((Box::new(asked.request.clone()), asked.number));
        }
        for (request, number) in requests {
            let image = self.process(process_id.0).live.image();
            let coordinator = image.topic(SHARE_GROUP_STATE).and_then(|topic| topic.partitions[0].leader);
            if let Some(coordinator) = coordinator {
                let message = Message::AskShareState { request, asker: StateAsker::Leader, number };
                self.send(process_id, self.process_id(coordinator.0 as usize), message);
            }
        }
        let error = ErrorCode::CoordinatorNotAvailable;
        is_given_up
            .into_iter()
            .for_each(|index| self.on_share_state_response(process_id, index, Err(error.into())));
    }

    /// Handles the share coordinator's response to a leader.
    pub(super) fn share_state_answered(
        &mut self,
        process_id: ProcessId,
        number: u64,
        answer: Result<ShareResponse, ErrorCode>,
    ) {
        let retry_at = self.now + RETRY_MS;
        let shared = &mut self.process(process_id.0).shared;
        let is_asked = |shared: &Shared| shared.asked.as_ref().is_some_and(|asked| asked.number == number);
        let Some(index) = shared.iter().find(|(_, it)| is_asked(it)).map(|(index, _)| *index) else { return };
        match answer {
            Ok(answer) => self.on_share_state_response(process_id, index, Ok(answer)),
            Err(_) => {
                let asked = shared.get_mut(&index).and_then(|shared| shared.asked.as_mut()).unwrap();
                asked.until = retry_at;
            }
        }
    }

    fn on_share_state_response(
        &mut self,
        process_id: ProcessId,
        index: i32,
        answer: Result<ShareResponse, ApiError>,
    ) {
        self.trace.note(self.now, format_args!("{process_id:?} shares {index}: {answer:?}"));
        let process = self.nodes[process_id.0].process.as_mut().unwrap();
        let shared = process.shared.get_mut(&index).unwrap();
        let PendingRequest { about, .. } = shared.asked.take().unwrap();
        let written = match answer {
            Ok(ShareResponse::Read(Ok(state))) => {
                let (core, effects) =
                    SharePartition::load(config(), state.start_offset.unwrap(), &state.batches);
                let (unwritten, letters) = (Vec::new(), Vec::new());
                let open =
                    shared.open.insert(Open { core, state_epoch: state.state_epoch, unwritten, letters });
                open.apply_effects(effects, None);
                return;
            }
            Ok(ShareResponse::Done(written)) => written,
            Ok(ShareResponse::Read(Err(error))) | Err(error) => Err(error),
            Ok(other) => panic!("{other:?}"),
        };
        let (opening, Some(open)) = (shared.opening, &mut shared.open) else {
            process.shared.remove(&index);
            return;
        };
        let mut replies = Vec::new();
        for Queued { write, reply } in about {
            let effects = open.core.written(&write, written.is_ok());
            open.apply_effects(effects, None);
            if written.is_ok() {
                self.deliveries.written(opening, &write.batches);
            }
            replies.extend(reply);
        }
        // Another broker is the leader now.
        if written.is_err_and(|error| error.code == ErrorCode::FencedLeaderEpoch) {
            process.shared.remove(&index);
        }
        replies.into_iter().for_each(|to| self.reply_to_sharer(to, SharerResponse::Done));
    }
}
