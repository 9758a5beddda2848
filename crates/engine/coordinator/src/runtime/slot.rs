//! One partition's shard: its lock and the execution of its effects.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use model::{ApiError, BatchBuilder, ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId};
use parking_lot::Mutex;
use timebase::Monotonic;
use tokio::sync::oneshot;

use super::EffectContext;
use super::answer::{Answer, AnswerSender, Pending, Submitted};
use crate::shard::{Effects, ReplayContent};
use crate::{CoordinatorRecord, Effect, PartitionWriter, Replay, Shard, Ticket, Write, WriteError};

/// Maximum number of times in a row that a shard may react to a failed write with another write.
const FAILED_WRITES_MAX: u32 = 8;

/// Upper bound on the size of a single-record batch beyond its key and value: 61 header bytes plus some
/// varints.
const BATCH_OVERHEAD_BYTES_MAX: usize = 100;

pub(super) struct Slot<S: Shard> {
    pub(super) partition: i32,
    state: Mutex<State<S>>,
}

struct State<S: Shard> {
    /// The latest known leader epoch, whichever broker leads in it.
    leader_epoch: LeaderEpoch,
    /// Number of loads started. Leader epochs cannot identify a load, because they restart when a topic is
    /// recreated.
    loads: u64,
    stage: Stage<S>,
}

enum Stage<S: Shard> {
    Absent,
    /// This broker leads, but the last load failed.
    Failed,
    /// The most recently started load is running.
    Loading,
    Active(Active<S>),
}

/// A loaded shard that serves requests.
pub(super) struct Active<S: Shard> {
    shard: S,
    writer: Arc<dyn PartitionWriter>,
    /// The offset after the last replayed record.
    end: Offset,
    /// Requests that have no response yet. Bounded by the connections' in-flight requests.
    waiting: HashMap<Ticket, AnswerSender<S::Response>>,
    next_ticket: u64,
}

/// The request being handled, and its response if that is immediate, in which case no channel is allocated.
struct CurrentRequest<Response> {
    ticket: Option<Ticket>,
    answer: Option<Result<Answer<Response>, ApiError>>,
}

impl<S: Shard> Slot<S> {
    pub(super) fn new(partition: i32) -> Self {
        let state = State { leader_epoch: LeaderEpoch::NONE, loads: 0, stage: Stage::Absent };
        Self { partition, state: Mutex::new(state) }
    }

    pub(super) fn submit(
        &self,
        effect_context: EffectContext<'_>,
        request: S::Request,
    ) -> Submitted<S::Response> {
        let mut state = self.state.lock();
        match &mut state.stage {
            Stage::Absent | Stage::Failed => Submitted::Done(Err(ErrorCode::NotCoordinator)),
            Stage::Loading => Submitted::Done(Err(ErrorCode::CoordinatorLoadInProgress)),
            Stage::Active(active) => {
                let submitted = active.submit(effect_context, request);
                effect_context.alarm.set(active.shard.next_deadline());
                submitted
            }
        }
    }

    /// See [`super::Runtime::end_transaction`].
    pub(super) fn end_transaction(
        &self,
        effect_context: EffectContext<'_>,
        producer: (ProducerId, ProducerEpoch),
        is_commit: bool,
        append: impl FnOnce() -> Result<Offset, ErrorCode>,
    ) -> Result<Offset, ErrorCode> {
        let mut state = self.state.lock();
        let active = match &mut state.stage {
            Stage::Absent | Stage::Failed => return Err(ErrorCode::NotCoordinator),
            Stage::Loading => return Err(ErrorCode::CoordinatorLoadInProgress),
            Stage::Active(active) => active,
        };
        active.end = append()?;
        let content = ReplayContent::EndTransaction { is_commit };
        let offset = Offset(active.end.0 - 1);
        active.shard.replay(effect_context.now, Replay { offset, producer: Some(producer), content });
        effect_context.alarm.set(active.shard.next_deadline());
        Ok(active.end)
    }

    /// Returns the number of the new load, or `None` if no load is needed.
    pub(super) fn start_load(&self, leader_epoch: LeaderEpoch) -> Option<u64> {
        let mut state = self.state.lock();
        let is_tried_again = matches!(state.stage, Stage::Failed) && leader_epoch == state.leader_epoch;
        if leader_epoch <= state.leader_epoch && !is_tried_again {
            return None;
        }
        // If this broker also led in the directly preceding epoch, no other broker has written in between.
        let goes_on = leader_epoch.0 == state.leader_epoch.0 + 1 && matches!(state.stage, Stage::Active(_));
        state.leader_epoch = leader_epoch;
        if goes_on {
            return None;
        }
        state.stage = Stage::Loading;
        state.loads += 1;
        Some(state.loads)
    }

    pub(super) fn is_loading(&self, load: u64) -> bool {
        self.state.lock().is_loading(load)
    }

    /// Activates a fully replayed shard. Drops it and returns false if the leadership has already been lost.
    pub(super) fn activate(
        &self,
        effect_context: EffectContext<'_>,
        load: u64,
        mut active: Active<S>,
    ) -> bool {
        let mut state = self.state.lock();
        if !state.is_loading(load) {
            return false;
        }
        let effects = active.shard.loaded(effect_context.now);
        active.apply_effects(effect_context, &mut CurrentRequest::no_request(), effects);
        effect_context.alarm.set(active.shard.next_deadline());
        state.stage = Stage::Active(active);
        true
    }

    pub(super) fn load_failed(&self, load: u64) {
        let mut state = self.state.lock();
        if state.is_loading(load) {
            state.stage = Stage::Failed;
        }
    }

    pub(super) fn has_failed(&self) -> bool {
        matches!(self.state.lock().stage, Stage::Failed)
    }

    pub(super) fn unload(&self, leader_epoch: LeaderEpoch) {
        let mut state = self.state.lock();
        if leader_epoch >= state.leader_epoch {
            state.leader_epoch = leader_epoch;
            state.stage = Stage::Absent;
        }
    }

    /// Like [`Self::unload`], but also resets the epoch, because a recreated topic starts again at the first
    /// epoch.
    pub(super) fn unload_and_reset_epoch(&self) {
        let mut state = self.state.lock();
        (state.leader_epoch, state.stage) = (LeaderEpoch::NONE, Stage::Absent);
    }

    pub(super) fn is_led(&self) -> bool {
        matches!(self.state.lock().stage, Stage::Loading | Stage::Active(_))
    }

    /// Fires the due timers and returns the next deadline.
    pub(super) fn expire(&self, effect_context: EffectContext<'_>) -> Option<Monotonic> {
        let mut state = self.state.lock();
        let Stage::Active(active) = &mut state.stage else { return None };
        if active.shard.next_deadline().is_some_and(|deadline| deadline <= effect_context.now.monotonic) {
            let effects = active.shard.expire(effect_context.now);
            active.apply_effects(effect_context, &mut CurrentRequest::no_request(), effects);
        }
        active.shard.next_deadline()
    }
}

impl<S: Shard> State<S> {
    fn is_loading(&self, load: u64) -> bool {
        self.loads == load && matches!(self.stage, Stage::Loading)
    }
}

impl<S: Shard> Active<S> {
    /// `end` is the offset after the last replayed record.
    pub(super) fn new(shard: S, writer: Arc<dyn PartitionWriter>, end: Offset) -> Self {
        Self { shard, writer, end, waiting: HashMap::new(), next_ticket: 0 }
    }

    fn submit(&mut self, effect_context: EffectContext<'_>, request: S::Request) -> Submitted<S::Response> {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        let effects = self.shard.handle(effect_context.now, ticket, request);
        let mut current_request = CurrentRequest { ticket: Some(ticket), answer: None };
        self.apply_effects(effect_context, &mut current_request, effects);
        match current_request.answer {
            Some(Err(ApiError { code, message: None })) => Submitted::Done(Err(code)),
            Some(Err(error)) => Submitted::Later(Pending::failed(Arc::clone(&self.writer), error)),
            Some(Ok((response, Some(end)))) if !self.writer.is_committed(end) => {
                Submitted::Later(Pending::answered(Arc::clone(&self.writer), response, end))
            }
            Some(Ok((response, _))) => Submitted::Done(Ok(response)),
            None => {
                let (sender, receiver) = oneshot::channel();
                self.waiting.insert(ticket, sender);
                Submitted::Later(Pending::asked(Arc::clone(&self.writer), receiver))
            }
        }
    }

    fn apply_effects(
        &mut self,
        effect_context: EffectContext<'_>,
        current_request: &mut CurrentRequest<S::Response>,
        effects: Effects<S>,
    ) {
        // A stack, so that the effects of a failed write run before the effects that followed the write.
        let mut rest = vec![effects.into_iter()];
        let mut failed_writes = 0;
        while let Some(effects) = rest.last_mut() {
            let Some(effect) = effects.next() else {
                rest.pop();
                continue;
            };
            match effect {
                Effect::Reply(ticket, response) => self.answer(current_request, ticket, Ok((response, None))),
                Effect::ReplyWhenCommitted(ticket, response) => {
                    let end = self.required_commit_offset();
                    self.answer(current_request, ticket, Ok((response, end)));
                }
                Effect::Write(write) => {
                    let Err((error, tag)) = self.write(effect_context, current_request, write) else {
                        continue;
                    };
                    failed_writes += 1;
                    tracing::warn!(topic = effect_context.topic, %error, "failed to write coordinator records");
                    if failed_writes <= FAILED_WRITES_MAX {
                        rest.push(self.shard.write_failed(effect_context.now, tag).into_iter());
                    } else {
                        tracing::error!(
                            topic = effect_context.topic,
                            "coordinator writes keep failing; giving up"
                        );
                    }
                }
            }
        }
    }

    /// Returns the offset that must be committed for a response that depends on all writes so far.
    fn required_commit_offset(&self) -> Option<Offset> {
        (self.end > Offset::ZERO).then_some(self.end)
    }

    fn write(
        &mut self,
        effect_context: EffectContext<'_>,
        current_request: &mut CurrentRequest<S::Response>,
        write: Write<S::Response, S::Tag>,
    ) -> Result<(), (ApiError, S::Tag)> {
        match self.append(effect_context, &write.records, write.producer) {
            Ok(()) => {
                for (ticket, response) in write.replies {
                    self.answer(current_request, ticket, Ok((response, Some(self.end))));
                }
                Ok(())
            }
            Err(error) => {
                let code = WriteError(error.code).coordinator_error();
                // This code says nothing, so the cause travels with it.
                let message = (code == ErrorCode::UnknownServerError).then(|| {
                    error
                        .message
                        .clone()
                        .unwrap_or_else(|| format!("failed to write to {}: {error}", effect_context.topic))
                });
                for (ticket, _) in write.replies {
                    self.answer(current_request, ticket, Err(ApiError { code, message: message.clone() }));
                }
                Err((error, write.tag))
            }
        }
    }

    /// Appends and replays records, splitting them if they exceed the batch size limit, as an assignment for
    /// ten thousand members does.
    fn append(
        &mut self,
        effect_context: EffectContext<'_>,
        records: &[CoordinatorRecord],
        producer: Option<(ProducerId, ProducerEpoch)>,
    ) -> Result<(), ApiError> {
        let batch = batch(effect_context, records, producer);
        let bytes_max = self.writer.batch_bytes_max();
        // If one record is too large by itself, nothing is written.
        if batch.len() > bytes_max && records.len() > 1 && records.iter().all(|it| fits(it, bytes_max)) {
            let (first, second) = records.split_at(records.len() / 2);
            self.append(effect_context, first, producer)?;
            return self.append(effect_context, second, producer);
        }
        let bytes = batch.len();
        self.end = self.writer.append(batch, effect_context.now.wall).map_err(|WriteError(code)| {
            let topic = effect_context.topic;
            let message = (code == ErrorCode::MessageTooLarge).then(|| {
                format!("the coordinator's state takes {bytes} bytes, and max.message.bytes of {topic} is {bytes_max}")
            });
            ApiError { code, message }
        })?;
        let first = self.end.0 - records.len() as i64;
        for (offset, record) in (first..).zip(records) {
            let content = ReplayContent::Record { key: &record.key, value: record.value.as_deref() };
            self.shard.replay(effect_context.now, Replay { offset: Offset(offset), producer, content });
        }
        Ok(())
    }

    fn answer(
        &mut self,
        current_request: &mut CurrentRequest<S::Response>,
        ticket: Ticket,
        answer: Result<Answer<S::Response>, ApiError>,
    ) {
        if current_request.ticket == Some(ticket) {
            assert!(current_request.answer.is_none(), "{ticket:?} is answered once");
            current_request.answer = Some(answer);
        } else {
            let sender = self.waiting.remove(&ticket);
            assert!(sender.is_some(), "{ticket:?} waits for its answer");
            // The caller may have gone, in which case the response is dropped.
            drop(sender.map(|sender| sender.send(answer)));
        }
    }
}

impl<Response> CurrentRequest<Response> {
    /// For effects that come from a timer or a load instead of a request.
    fn no_request() -> Self {
        Self { ticket: None, answer: None }
    }
}

/// Returns whether a record fits into a batch on its own.
fn fits(record: &CoordinatorRecord, bytes_max: usize) -> bool {
    record.key.len() + record.value.as_ref().map_or(0, Bytes::len) + BATCH_OVERHEAD_BYTES_MAX <= bytes_max
}

fn batch(
    effect_context: EffectContext<'_>,
    records: &[CoordinatorRecord],
    producer: Option<(ProducerId, ProducerEpoch)>,
) -> Bytes {
    assert!(!records.is_empty(), "a write has records");
    let mut builder = BatchBuilder::new().with_compression(effect_context.compression, None);
    if let Some((id, epoch)) = producer {
        builder = builder.with_producer(id, epoch, -1).transactional();
    }
    for record in records {
        builder.push(effect_context.now.wall.0, Some(&record.key), record.value.as_deref(), &[]);
    }
    builder.build()
}
