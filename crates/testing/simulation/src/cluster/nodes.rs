//! A node's behaviour: its timers and its message handlers.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use controller::{BrokerHeartbeat, BrokerRegistration, DirectoryAssignment, IsrChange, IsrChanged};
use futures_util::FutureExt as _;
use metadata::LeaderRecoveryState;
use model::{ApiError, BrokerEpoch, ErrorCode, Offset};
use replication::{IsrProposal, IsrResponse, Partition};
use storage::log_manager::LogPlacement;

use super::process::{LAG_TIME_MAX_MS, Process};
use super::rng::set_clock;
use super::wire::{Message, Produced};
use super::{Event, ProcessId, World};

/// A process's timer events.
#[derive(Clone, Copy, Debug)]
pub(super) enum Timer {
    Learn,
    Register,
    Heartbeat,
    Fetch,
    Maintenance,
    CheckLagging,
    Sync,
    Flushed,
    /// Restarts a process that has ended or failed to start.
    Restart,
}

const REQUEST_TIMEOUT_MS: i64 = 500;
/// A node stops after this time even if the controller has not approved its shutdown.
const SHUTDOWN_MAX_MS: i64 = 4_000;

impl World {
    pub(super) fn start(&mut self, node: usize) {
        if self.nodes[node].process.is_some() {
            return;
        }
        self.nodes[node].incarnation += 1;
        self.set_clock_of(node);
        let process_id = self.process_id(node);
        let (id, disk) = (self.nodes[node].id, self.nodes[node].disk.clone());
        match Process::start(id, &disk, &self.quorum, self.settings) {
            Ok(process) => {
                self.trace.note(self.now, format_args!("{node} starts"));
                self.nodes[node].process = Some(process);
                for timer in [Timer::Learn, Timer::Register] {
                    self.timer_after(0, process_id, timer);
                }
            }
            Err(error) => {
                self.trace.note(self.now, format_args!("{node} failed to start: {error}"));
                assert!(!self.faults_stopped, "a node must start when there are no faults: {error}");
                self.timer_after(500, process_id, Timer::Restart);
            }
        }
    }

    pub(super) fn set_clock_of(&self, node: usize) {
        set_clock(self.now, self.nodes[node].skew_ms);
    }

    pub(super) fn timer_after(&mut self, ms: i64, (node, incarnation): ProcessId, timer: Timer) {
        self.after(ms, Event::Timer { node, incarnation, timer });
    }

    pub(super) fn process(&mut self, node: usize) -> &mut Process {
        self.nodes[node].process.as_mut().unwrap()
    }

    /// Returns whether the process is alive and can handle the event now. If it is frozen, the event is
    /// rescheduled.
    fn can_act(&mut self, (node, incarnation): ProcessId, event: impl FnOnce() -> Event) -> bool {
        if self.nodes[node].incarnation != incarnation || self.nodes[node].process.is_none() {
            return false;
        }
        if self.nodes[node].frozen_until > self.now {
            self.after(self.nodes[node].frozen_until - self.now, event());
            return false;
        }
        self.set_clock_of(node);
        true
    }

    pub(super) fn timer(&mut self, node: usize, incarnation: u64, timer: Timer) {
        let process_id = (node, incarnation);
        if matches!(timer, Timer::Restart) {
            if self.nodes[node].incarnation == incarnation {
                self.start(node);
            }
            return;
        }
        if !self.can_act(process_id, || Event::Timer { node, incarnation, timer }) {
            return;
        }
        let next = match timer {
            Timer::Learn => self.learn(node),
            Timer::Register => self.register(process_id),
            Timer::Heartbeat => self.heartbeat(process_id),
            Timer::Fetch => self.fetch_all(process_id),
            Timer::Maintenance => self.run_maintenance(process_id),
            Timer::CheckLagging => {
                let now = super::rng::clock();
                self.process(node)
                    .partitions()
                    .iter()
                    .for_each(|partition| partition.check_lagging_followers(now));
                Some(LAG_TIME_MAX_MS / 2)
            }
            Timer::Sync => {
                if let Some(round) = &mut self.process(node).flushing {
                    round.sync();
                }
                let delay = self.rng.between(0, 3);
                self.timer_after(delay, process_id, Timer::Flushed);
                None
            }
            Timer::Flushed => {
                if let Some(round) = self.process(node).flushing.take() {
                    round.end();
                }
                None
            }
            Timer::Restart => None,
        };
        if let Some(ms) = next {
            self.timer_after(ms, process_id, timer);
        }
        self.settle(node);
    }

    /// Applies new metadata records.
    fn learn(&mut self, node: usize) -> Option<i64> {
        let leader = self.quorum.leader();
        let is_told = leader
            .is_some_and(|leader| !self.cut[leader.0 as usize][node] && !self.cut[node][leader.0 as usize]);
        let is_leader = leader == Some(self.nodes[node].id);
        let steps = if is_leader { usize::MAX } else { 1 + self.rng.below(4) };
        let wait = self.rng.between(2, 30);
        let now = self.now;
        let process = self.process(node);
        if is_told {
            for _ in 0..steps {
                if !process.controller.learn_next().unwrap() {
                    break;
                }
            }
        }
        let is_registered =
            process.epoch.is_some_and(|epoch| process.controller.image().offset() >= Offset(epoch.0));
        if is_registered && !process.is_live {
            (process.is_live, process.live_since) = (true, now);
            process.controller.go_live();
            let process_id = self.process_id(node);
            for timer in [Timer::Heartbeat, Timer::Fetch, Timer::Maintenance, Timer::CheckLagging] {
                self.timer_after(0, process_id, timer);
            }
            self.check_returned(node);
        }
        Some(if is_leader { 1 } else { wait })
    }

    fn register(&mut self, process_id: ProcessId) -> Option<i64> {
        let node = process_id.0;
        let leader = self.quorum.leader().map(|leader| leader.0 as usize);
        let process = self.nodes[node].process.as_ref()?;
        if process.epoch.is_some() {
            return None;
        }
        let registration = BrokerRegistration {
            id: self.nodes[node].id,
            incarnation_id: process.incarnation_id,
            endpoints: Vec::new(),
            features: metadata::supported_features(metadata::FeatureLevels::Final),
            rack: None,
            log_dirs: process.log_manager.dirs().iter().map(|dir| dir.id()).collect(),
            previous_epoch: process.log_manager.previous_broker_epoch().map(BrokerEpoch),
            is_fenced: leader != Some(node),
        };
        if let Some(leader) = leader {
            self.send(process_id, self.process_id(leader), Message::Register(registration));
        }
        Some(REQUEST_TIMEOUT_MS)
    }

    fn heartbeat(&mut self, process_id: ProcessId) -> Option<i64> {
        let node = process_id.0;
        let process = self.nodes[node].process.as_ref()?;
        let dirs = process.log_manager.dirs().iter();
        let heartbeat = BrokerHeartbeat {
            id: self.nodes[node].id,
            epoch: process.epoch?,
            metadata_offset: process.live.image().offset(),
            wants_fence: false,
            wants_shut_down: process.stopping_since.is_some(),
            offline_log_dirs: dirs.filter(|dir| dir.is_offline()).map(|dir| dir.id()).collect(),
            cordoned_log_dirs: None,
            full_log_dirs: Vec::new(),
        };
        let is_eager = heartbeat.wants_shut_down
            || process.live.image().broker(heartbeat.id).is_none_or(|broker| broker.fenced);
        let is_over = process.stopping_since.is_some_and(|since| self.now - since > SHUTDOWN_MAX_MS);
        if is_over {
            self.stop(node);
            return None;
        }
        if let Some(leader) = self.quorum.leader() {
            self.send(process_id, self.process_id(leader.0 as usize), Message::Heartbeat(heartbeat));
        }
        Some(if is_eager { 50 } else { 300 })
    }

    fn run_maintenance(&mut self, process_id: ProcessId) -> Option<i64> {
        let node = process_id.0;
        let writes_checkpoints = self.rng.one_in(3);
        let id = self.nodes[node].id;
        let process = self.process(node);
        let image = process.live.image();
        let is_replaced = image.broker(id).is_some_and(|broker| Some(broker.epoch) > process.epoch);
        if is_replaced || process.is_disk_broken() {
            // Exit if an earlier process's late registration has replaced ours, or if all log directories
            // have failed.
            self.kill(node);
            self.timer_after(700, process_id, Timer::Restart);
            return None;
        }
        process.replicas.flush_unrequested();
        process.replicas.check_contacts(super::rng::clocks().monotonic);
        process.log_manager.remove_deleted();
        process.placed.extend(process.log_manager.take_placements());
        process.transactions.expire(super::rng::clocks());
        process.groups.expire(super::rng::clocks());
        process.share_states.expire(super::rng::clocks());
        if process.transactions.has_failed_loads()
            || process.groups.has_failed_loads()
            || process.share_states.has_failed_loads()
        {
            process.coordinated_at = Offset::NONE;
        }
        if writes_checkpoints {
            process.log_manager.write_checkpoints();
        }
        self.report_placements(process_id);
        Some(400)
    }

    /// Reports replica placements to the controller until the metadata reflects them.
    fn report_placements(&mut self, process_id: ProcessId) {
        let id = self.nodes[process_id.0].id;
        let process = self.process(process_id.0);
        let image = process.live.image();
        process.placed.retain(|placed| {
            let topic = image.topic_by_id(placed.topic_id);
            let partition = topic.and_then(|topic| topic.partition(placed.partition.partition));
            partition
                .is_some_and(|partition| partition.directory(id).is_some_and(|known| known != placed.dir))
        });
        let assignment = |placed: &LogPlacement| DirectoryAssignment {
            topic_id: placed.topic_id,
            partition: placed.partition.partition,
            directory: placed.dir,
        };
        let assignments: Vec<_> = process.placed.iter().map(assignment).collect();
        if let Some(leader) = self.quorum.leader().filter(|_| !assignments.is_empty()) {
            let to = self.process_id(leader.0 as usize);
            self.send(process_id, to, Message::LogPlacement { broker: id, assignments });
        }
    }

    /// Shuts the node down cleanly.
    pub(super) fn stop(&mut self, node: usize) {
        let Some(process) = self.nodes[node].process.take() else { return };
        self.trace.note(self.now, format_args!("{node} stops"));
        process.log_manager.close(process.epoch.map_or(-1, |epoch| epoch.0));
        self.nodes[node].disk = self.nodes[node].disk.crash_of_process();
        self.check_leader();
        let (process_id, delay) = (self.process_id(node), self.rng.between(50, 1_500));
        self.timer_after(delay, process_id, Timer::Restart);
    }

    pub(super) fn deliver(&mut self, from: ProcessId, to: ProcessId, message: Message) {
        let node = to.0;
        if !self.can_act(to, || Event::Message { from, to, message: message.clone() }) {
            return;
        }
        let controller = Arc::clone(&self.process(node).controller);
        match message {
            Message::Register(registration) => {
                let id = registration.id;
                let answer = self.runtime.block_on(controller.register_broker(registration));
                self.trace.note(self.now, format_args!("{node} registers {id}: {answer:?}"));
                self.send(to, from, Message::Registered(answer));
            }
            Message::Registered(answer) => {
                if let Ok(epoch) = answer {
                    self.process(node).epoch.get_or_insert(epoch);
                }
            }
            Message::Heartbeat(heartbeat) => {
                let answer = self.runtime.block_on(controller.broker_heartbeat(&heartbeat));
                // Simulated brokers report no log ends, so the last known leader wins.
                controller.exchange_log_ends((heartbeat.id, heartbeat.epoch), None);
                self.send(to, from, Message::HeartbeatReply(answer));
            }
            Message::HeartbeatReply(answer) => {
                if answer.is_ok_and(|answer| answer.should_shut_down) {
                    self.stop(node);
                }
            }
            Message::LogPlacement { broker, assignments } => {
                // A lost assignment is sent again.
                drop(self.runtime.block_on(controller.assign_replicas_to_dirs(broker, &assignments)));
            }
            Message::AlterPartition { number, broker, changes } => {
                let results = self.runtime.block_on(controller.alter_partitions(broker, changes));
                self.trace.note(self.now, format_args!("{broker:?} asked for ISRs: {results:?}"));
                self.send(to, from, Message::Altered { number, results });
            }
            Message::Altered { number, results } => self.altered(node, number, results),
            Message::Fetch { number, key, broker, position } => {
                let answer = self.answer_fetch(node, key, broker, position);
                let leader_epoch = position.leader_epoch;
                self.send(to, from, Message::Fetched { number, key, leader_epoch, answer });
            }
            Message::Fetched { number, key, leader_epoch, answer } => {
                self.take_fetched(node, number, key, (leader_epoch, answer));
            }
            Message::Produce { key, batch, to } => {
                if let Some(batch) = self.verified(node, key, batch, to) {
                    self.append(node, key, &batch, to);
                }
            }
            Message::Coordinate { partition, request, asker } => {
                self.coordinate(to, from, (partition, *request), asker);
            }
            Message::Coordinated { number, answer } => self.add_answered(node, number, &answer),
            Message::AskGroup { partition, request, client, number } => {
                self.ask_group(node, (partition, *request), (client, number));
            }
            Message::AskShareState { request, asker, number } => {
                self.ask_share_state(to, from, *request, (asker, number));
            }
            Message::ShareStateAnswer { number, answer } => self.share_state_answered(to, number, answer),
            Message::Share { partition, asks, client, number } => {
                self.serve_sharer(to, (partition, asks), (client, number));
            }
            Message::Mark { id, markers } => self.mark(to, from, id, &markers),
            Message::Marked { id, markers, is_done: true } => self.marked(node, &id, &markers),
            Message::Marked { is_done: false, .. } => {}
        }
        self.settle(node);
    }

    /// Runs the follow-up work of whatever the node has just done.
    pub(super) fn settle(&mut self, node: usize) {
        let process_id = self.process_id(node);
        let Some(process) = &mut self.nodes[node].process else { return };
        if process.flushing.is_none()
            && let Some(round) = process.log_manager.dirs()[0].flusher().begin_round()
        {
            process.flushing = Some(round);
            let delay = self.rng.between(0, 4);
            self.timer_after(delay, process_id, Timer::Sync);
        }
        self.answer_producers(node);
        self.settle_coordination(node);
        self.settle_share_states(process_id);
        self.settle_shared(process_id);
        self.propose(process_id);
    }

    fn answer_producers(&mut self, node: usize) {
        let _entered = self.runtime.enter();
        let mut answers = Vec::new();
        let mut context = Context::from_waker(Waker::noop());
        let process = self.nodes[node].process.as_mut().unwrap();
        process.waiting.retain_mut(|waiting| match waiting.committed.as_mut().poll(&mut context) {
            Poll::Pending => true,
            Poll::Ready(committed) => {
                let produced = committed.map_or(Produced::Failed, |()| Produced::At(waiting.base_offset));
                answers.push((waiting.to, produced));
                false
            }
        });
        for (to, produced) in answers {
            self.answer_producer(to, produced);
        }
    }

    /// Sends proposed ISR changes to the controller, one request at a time.
    fn propose(&mut self, process_id: ProcessId) {
        let node = process_id.0;
        let (now, number) = (self.now, self.next_number());
        let Some(leader) = self.quorum.leader() else { return };
        let id = self.nodes[node].id;
        let process = self.nodes[node].process.as_mut().unwrap();
        let Some(epoch) = process.epoch else { return };
        match process.altering.take() {
            Some((_, since, proposals)) if now - since > REQUEST_TIMEOUT_MS => {
                submit_again(process, &proposals);
            }
            under_way @ Some(_) => {
                process.altering = under_way;
                return;
            }
            None => {}
        }
        let Some(partitions) = process.replicas.host().isr_changes.next().now_or_never() else { return };
        let proposals = partitions.into_iter().filter_map(|partition| {
            let proposal = partition.isr_proposal()?;
            Some((partition, proposal))
        });
        let proposals: Vec<(Arc<Partition>, IsrProposal)> = proposals.collect();
        if proposals.is_empty() {
            return;
        }
        let changes = proposals.iter().map(|(_, proposal)| IsrChange {
            topic_id: proposal.topic_id,
            partition: proposal.partition,
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch,
            isr: proposal
                .isr
                .iter()
                .map(|(of, known)| (*of, if *of == id { epoch } else { *known }))
                .collect(),
            recovery: LeaderRecoveryState::Recovered,
            may_hand_over: proposal.may_hand_over,
        });
        let changes = changes.collect();
        process.altering = Some((number, now, proposals));
        let to = self.process_id(leader.0 as usize);
        self.send(process_id, to, Message::AlterPartition { number, broker: (id, epoch), changes });
    }

    fn altered(
        &mut self,
        node: usize,
        number: u64,
        results: Result<Vec<Result<IsrChanged, ApiError>>, ApiError>,
    ) {
        let now = self.now;
        let process = self.process(node);
        let Some((_, _, proposals)) = process.altering.take_if(|(asked, _, _)| *asked == number) else {
            return;
        };
        let Ok(results) = results else {
            // Retry after a while, when there may be a new controller.
            process.altering = Some((0, now - REQUEST_TIMEOUT_MS + 100, proposals));
            return;
        };
        for ((partition, proposal), result) in proposals.into_iter().zip(results) {
            partition.apply_isr_response(&proposal, isr_answer(result));
        }
    }

    /// Returns the partition's leader according to the metadata of node `asked`.
    pub(super) fn known_leader(&self, asked: usize, key: super::wire::PartitionKey) -> Option<usize> {
        let process = self.nodes[asked].process.as_ref()?;
        let image = process.live.image();
        let leader = image.topic_by_id(key.0)?.partition(key.1)?.leader?;
        usize::try_from(leader.0).ok()
    }

    pub(super) fn opened(&self, node: usize, key: super::wire::PartitionKey) -> Option<Arc<Partition>> {
        self.nodes[node].process.as_ref()?.partition(key)
    }
}

fn submit_again(process: &Process, proposals: &[(Arc<Partition>, IsrProposal)]) {
    let partitions: Vec<_> = proposals.iter().map(|(partition, _)| Arc::clone(partition)).collect();
    process.replicas.host().isr_changes.submit_again(&partitions);
}

/// Interprets the controller's response as the server does.
fn isr_answer(result: Result<IsrChanged, ApiError>) -> IsrResponse {
    match result {
        Ok(changed) => IsrResponse::Accepted {
            leader_epoch: changed.leader_epoch,
            isr: changed.isr,
            partition_epoch: changed.partition_epoch,
        },
        Err(error) => match error.code {
            ErrorCode::IneligibleReplica | ErrorCode::OperationNotAttempted => IsrResponse::Refused,
            _ => IsrResponse::Outdated,
        },
    }
}
