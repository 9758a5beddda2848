//! The partitions of a fetch session, and which of them are due for a check.
//!
//! A partition is due when the request lists it, when it has changed, and in each request for as long as it has data that the
//! reader has not fetched. The others cost nothing, however many there are.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use model::{ErrorCode, Offset};
use replication::{PartitionOffsets, PartitionRead, Watching};
use timebase::Monotonic;

use super::{FetchKey, FetchParams};

/// Memory per slot: the slot, its entries in the map and lists, and the result that a waiting request holds for it.
pub(crate) const SLOT_BYTES: usize = 512;
const IN_FLIGHT_RESPONSES_MAX: usize = 8;

/// The facts that decide whether a partition goes into an incremental response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FetchOutcome {
    pub error: ErrorCode,
    pub has_records: bool,
    /// There are records, but the response is full.
    pub has_more: bool,
    pub has_diverging_epoch: bool,
    pub has_preferred_replica: bool,
    /// Checking again gives the same result until the partition reports a change.
    pub is_stable: bool,
    pub high_watermark: Offset,
    pub last_stable_offset: Offset,
    pub log_start_offset: Offset,
}

/// Whether a partition's result must be sent without waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Urgency {
    /// The result can wait. This includes a persistent error that was already reported: responding at once
    /// would make the reader poll in a tight loop.
    Waits,
    /// The partition does not exist, but the fetch still waits for the others.
    WaitsForOthers,
    Immediate,
}

impl FetchOutcome {
    fn is_unknown(&self) -> bool {
        matches!(self.error, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId)
    }

    /// `before` is the previous result, or `None` if the reader has listed the partition again since.
    fn urgency(&self, before: Option<ErrorCode>) -> Urgency {
        if self.has_diverging_epoch || self.has_preferred_replica {
            return Urgency::Immediate;
        }
        match before {
            _ if !self.error.is_error() => Urgency::Waits,
            Some(before) if before == self.error => Urgency::Waits,
            None if self.is_unknown() => Urgency::WaitsForOthers,
            _ => Urgency::Immediate,
        }
    }

    /// Returns whether the partition must be checked again, even without a notification.
    fn needs_recheck(&self) -> bool {
        self.has_records
            || self.has_more
            || self.error.is_error()
            || self.has_diverging_epoch
            || self.has_preferred_replica
    }
}

/// A partition of a session. It keeps its slot for as long as it is in the session.
#[derive(Debug)]
pub(crate) struct SessionPartition {
    pub key: FetchKey,
    pub params: FetchParams,
    /// Subscription to the partition's changes, set up by the first check.
    pub watching: Option<Watching>,
    /// Name of the topic, if it was deleted while being fetched by id.
    pub deleted_topic: Option<Arc<str>>,
    /// Where the request in progress keeps the partition's result, if it has one.
    pub result_index: usize,
    /// When this broker, as the leader, last sent the reader to a follower.
    pub redirected_at: Option<Monotonic>,
    /// Where the next pipelined fetch reads. `None` until one has checked the partition.
    pub sent_end: Option<Offset>,
    /// For each pipelined response that the follower may not have yet, the offset that it was read from and the size of its records.
    in_flight: Vec<(Offset, usize)>,
    /// The offsets last sent to the reader.
    high_watermark: Offset,
    last_stable_offset: Offset,
    log_start_offset: Offset,
    is_due: bool,
    /// The partition is in `due_next`.
    is_due_next: bool,
    /// The partition is in `listed`.
    is_listed: bool,
    /// Result of the last check, or `None` if the reader has listed the partition since.
    found: Option<ErrorCode>,
    is_unknown: bool,
    /// Position in the queue for room in a response. A partition goes to the back when it joins the session, and when it is sent
    /// with records or an error.
    turn: u64,
}

#[derive(Debug, Default)]
pub(crate) struct SessionPartitions {
    slots: Vec<Option<SessionPartition>>,
    by_key: HashMap<FetchKey, u32, foldhash::fast::RandomState>,
    free: Vec<u32>,
    due: Vec<u32>,
    /// Partitions that have returned records, and are due again in the next request.
    due_next: Vec<u32>,
    /// The partitions of the last full request, in its order.
    listed: Vec<u32>,
    /// An empty list that becomes `due` at the next check, so that checks allocate nothing.
    spare: Vec<u32>,
    /// The turn of the partition at the back of the queue.
    last_turn: u64,
    /// Number of partitions that do not exist.
    unknown: usize,
    /// Total length of the partitions' topic names.
    name_bytes: usize,
}

impl SessionPartitions {
    #[must_use]
    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }

    #[must_use]
    pub(crate) fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    /// Returns the number of partitions that the next request has to check.
    #[must_use]
    pub(crate) fn due_len(&self) -> usize {
        self.due.len()
    }

    /// Returns an estimate of the memory in use. Slots of forgotten partitions stay allocated.
    #[must_use]
    pub(crate) fn heap_bytes(&self) -> usize {
        self.slots.len() * SLOT_BYTES + self.name_bytes
    }

    /// Begins a request: the partitions that returned records in the last one are due.
    pub(crate) fn begin_request(&mut self) {
        while let Some(slot) = self.due_next.pop() {
            self.get_mut(slot).into_iter().for_each(|partition| partition.is_due_next = false);
            self.mark(slot);
        }
    }

    /// Replaces the partitions with those of a full request. One whose parameters are unchanged is due only if it has changed itself.
    pub(crate) fn replace(&mut self, partition_params: impl IntoIterator<Item = (FetchKey, FetchParams)>) {
        self.begin_request();
        self.listed.clear();
        self.slots.iter_mut().flatten().for_each(|partition| partition.is_listed = false);
        for (key, params) in partition_params {
            let is_unchanged =
                |it: &SessionPartition| it.params == params && it.found == Some(ErrorCode::None);
            let known = self.by_key.get(&key).copied();
            let unchanged = known.filter(|slot| self.get_mut(*slot).is_some_and(|it| is_unchanged(it)));
            let slot = unchanged.unwrap_or_else(|| self.upsert(key, params));
            if self.get_mut(slot).is_some_and(|partition| !std::mem::replace(&mut partition.is_listed, true))
            {
                self.listed.push(slot);
            }
        }
        if self.listed.len() < self.len() {
            let unlisted = self.slots.iter().flatten().filter(|partition| !partition.is_listed);
            let unlisted: Vec<FetchKey> = unlisted.map(|partition| partition.key.clone()).collect();
            unlisted.iter().for_each(|key| self.forget(key));
        }
    }

    /// Calls `visit` with the slot and partition of each entry of the last full request, in its order.
    pub(crate) fn visit_listed(&mut self, mut visit: impl FnMut(u32, &mut SessionPartition)) {
        for slot in &self.listed {
            if let Some(partition) = self.slots.get_mut(*slot as usize).and_then(Option::as_mut) {
                visit(*slot, partition);
            }
        }
    }

    /// Marks a partition as due, and returns it.
    pub(crate) fn mark_key(&mut self, key: &FetchKey) -> Option<&mut SessionPartition> {
        let slot = *self.by_key.get(key)?;
        self.mark(slot);
        self.get_mut(slot)
    }

    /// Adds or updates a partition that the request lists, and returns its slot.
    pub(crate) fn upsert(&mut self, key: FetchKey, params: FetchParams) -> u32 {
        if let Some(slot) = self.by_key.get(&key).copied() {
            if let Some(partition) = self.get_mut(slot) {
                let before = std::mem::replace(&mut partition.params, params);
                // A follower discards a response if its leader epoch has changed, or if it cannot use its log at that moment.
                let may_have_discarded = params.current_leader_epoch != before.current_leader_epoch
                    || params.fetch_offset == before.fetch_offset;
                let is_follower = params.durable_end != Offset::NONE;
                if is_follower && may_have_discarded {
                    partition.forget_sent_offsets();
                }
                partition.found = None;
            }
            self.mark(slot);
            return slot;
        }
        self.last_turn += 1;
        let partition = SessionPartition {
            key: key.clone(),
            params,
            watching: None,
            deleted_topic: None,
            result_index: 0,
            redirected_at: None,
            sent_end: None,
            in_flight: Vec::new(),
            high_watermark: Offset::NONE,
            last_stable_offset: Offset::NONE,
            log_start_offset: Offset::NONE,
            is_due: false,
            is_due_next: false,
            is_listed: false,
            found: None,
            is_unknown: false,
            turn: self.last_turn,
        };
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            // A request of 2^32 partitions is larger than any frame.
            u32::try_from(self.slots.len() - 1).unwrap_or(u32::MAX)
        });
        if let Some(entry) = self.slots.get_mut(slot as usize) {
            *entry = Some(partition);
            self.name_bytes += key.topic.len();
            self.by_key.insert(key, slot);
            self.mark(slot);
        }
        slot
    }

    pub(crate) fn forget(&mut self, key: &FetchKey) {
        if let Some(slot) = self.by_key.remove(key) {
            let forgotten = self.slots[slot as usize].take();
            self.unknown -= usize::from(forgotten.is_some_and(|partition| partition.is_unknown));
            self.name_bytes -= key.topic.len();
            self.free.push(slot);
        }
    }

    pub(crate) fn get_mut(&mut self, slot: u32) -> Option<&mut SessionPartition> {
        self.slots.get_mut(slot as usize)?.as_mut()
    }

    /// Marks a partition as due. Ignores a slot whose partition has left the session.
    pub(crate) fn mark(&mut self, slot: u32) {
        if let Some(partition) = self.slots.get_mut(slot as usize).and_then(Option::as_mut)
            && !partition.is_due
        {
            partition.is_due = true;
            self.due.push(slot);
        }
    }

    /// Discards results that were never sent. All partitions are checked as if the reader had listed them
    /// again.
    pub(crate) fn discard_unsent(&mut self) {
        self.slots.iter_mut().flatten().for_each(|partition| partition.found = None);
        self.mark_all();
    }

    /// Forgets what pipelined fetches have sent, because the follower may have discarded it.
    pub(crate) fn rewind(&mut self) {
        for partition in self.slots.iter_mut().flatten() {
            if partition.sent_end.take().is_some() {
                partition.in_flight = Vec::new();
                partition.forget_sent_offsets();
            }
        }
        self.discard_unsent();
    }

    pub(crate) fn mark_all(&mut self) {
        (0..).take(self.slots.len()).for_each(|slot| self.mark(slot));
    }

    /// Takes the due partitions, in the order in which they may fill the response. Report each result with
    /// [`Self::note`].
    pub(crate) fn take_due(&mut self) -> Vec<u32> {
        let mut due = std::mem::replace(&mut self.due, std::mem::take(&mut self.spare));
        // The list may contain a reused slot twice, or an empty slot.
        due.retain(|slot| self.get_mut(*slot).is_some_and(|it| std::mem::take(&mut it.is_due)));
        if due.len() > 1 {
            due.sort_unstable_by_key(|slot| self.slots[*slot as usize].as_ref().map_or(0, |it| it.turn));
        }
        due
    }

    /// Takes back the list from [`Self::take_due`] for reuse.
    pub(crate) fn recycle(&mut self, mut due: Vec<u32>) {
        due.clear();
        self.spare = due;
    }

    /// Returns whether at least one partition exists, according to the checks so far.
    #[must_use]
    pub(crate) fn has_known(&self) -> bool {
        self.len() > self.unknown
    }

    /// Moves a partition to the back of the queue.
    pub(crate) fn end_turn(&mut self, slot: u32) {
        self.last_turn += 1;
        let turn = self.last_turn;
        self.get_mut(slot).into_iter().for_each(|partition| partition.turn = turn);
    }

    /// Records the result of checking a partition, and returns its urgency.
    pub(crate) fn note(&mut self, slot: u32, outcome: &FetchOutcome) -> Urgency {
        // A waiting request keeps these records, so that an append to another partition does not make it read them again.
        if outcome.has_records && outcome.is_stable {
            if self
                .get_mut(slot)
                .is_some_and(|partition| !std::mem::replace(&mut partition.is_due_next, true))
            {
                self.due_next.push(slot);
            }
        } else if outcome.needs_recheck() {
            self.mark(slot);
        }
        let Some(partition) = self.get_mut(slot) else { return Urgency::Waits };
        let was_unknown = std::mem::replace(&mut partition.is_unknown, outcome.is_unknown());
        let before = partition.found.replace(outcome.error);
        self.unknown = self.unknown + usize::from(outcome.is_unknown()) - usize::from(was_unknown);
        outcome.urgency(before)
    }
}

impl SessionPartition {
    /// Records that a pipelined response has `bytes` of records for these offsets.
    pub(crate) fn note_pipelined(&mut self, offsets: Range<Offset>, bytes: usize) {
        self.sent_end = Some(offsets.end);
        // A follower has fewer fetches outstanding, unless it misbehaves.
        let excess = (self.in_flight.len() + 1).saturating_sub(IN_FLIGHT_RESPONSES_MAX);
        self.in_flight.drain(..excess);
        self.in_flight.push((offsets.start, bytes));
    }

    /// Returns the size of the records that were sent, and that the follower has not acknowledged.
    ///
    /// A follower appends a response only at the offset that it was read from, so any later position acknowledges the whole response.
    pub(crate) fn in_flight_bytes(&self) -> usize {
        let unacknowledged = self.in_flight.iter().filter(|(from, _)| *from >= self.params.fetch_offset);
        unacknowledged.map(|(_, bytes)| bytes).sum()
    }

    /// Makes the next response repeat the offsets. It is sent at once if the follower's log start is behind.
    fn forget_sent_offsets(&mut self) {
        self.high_watermark = Offset::NONE;
        self.log_start_offset = self.log_start_offset.min(self.params.log_start_offset);
    }

    /// Returns the result of a partition that has no records, and has not changed since the last response.
    pub(crate) fn unchanged(&self) -> PartitionRead {
        let Self { high_watermark, last_stable_offset, log_start_offset, .. } = *self;
        let offsets = PartitionOffsets {
            log_start_offset,
            local_log_start_offset: log_start_offset,
            last_stable_offset,
            high_watermark,
            log_end_offset: high_watermark,
            epoch_start: Offset::NONE,
        };
        PartitionRead::empty(offsets, None)
    }

    /// Returns whether records were deleted since the last response.
    pub(crate) fn has_log_start_moved(&self, outcome: &FetchOutcome) -> bool {
        self.log_start_offset != Offset::NONE && self.log_start_offset < outcome.log_start_offset
    }

    /// Returns whether the partition belongs in an incremental response, and records the offsets as sent.
    pub(crate) fn record_for_response(&mut self, outcome: &FetchOutcome) -> bool {
        let has_changed = self.high_watermark != outcome.high_watermark
            || self.log_start_offset != outcome.log_start_offset
            || outcome.has_records
            || outcome.error.is_error()
            || outcome.has_diverging_epoch
            || outcome.has_preferred_replica;
        (self.log_start_offset, self.last_stable_offset) =
            (outcome.log_start_offset, outcome.last_stable_offset);
        // A reader ignores the offsets that come with an error or a diverging epoch, so the partition is sent
        // again as soon as it recovers.
        let is_ignored = outcome.error.is_error() || outcome.has_diverging_epoch;
        self.high_watermark = if is_ignored { Offset::NONE } else { outcome.high_watermark };
        has_changed
    }
}
