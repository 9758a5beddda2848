//! The interface between a coordinator and the runtime.
//!
//! ```text
//! request ─▶ handle ─▶ effects ─▶ Write ─▶ appended to the local log ─▶ replay (each record) ─▶ committed ─▶ replies
//!                              └▶ Reply                        └▶ failed: write_failed
//! ```
//! The effects of a call are executed in order before the next call, so the next call finds each earlier
//! write either replayed or failed.
//!
//! Replaying after the local append means that there is never anything to undo: what was appended either commits, or
//! the shard is dropped with the leadership. After a restart the same `replay` sees the same records.

use bytes::Bytes;
use model::{Offset, ProducerEpoch, ProducerId};
use timebase::{Monotonic, Now};

/// Identifies a request that is waiting for its response. Unique among a shard's unanswered requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Ticket(pub u64);

/// One coordinator of one partition: a pure state machine. It does no I/O. Time is passed in: deadlines use
/// [`Now::monotonic`], timestamps in records [`Now::wall`].
pub trait Shard: Send + 'static {
    type Request: Send;
    type Response: Send + 'static;
    /// Context attached to a write and returned to the shard if the write fails.
    type Tag: Send;

    /// Returns the effects of a request. May change only soft state (pending requests, timers); hard state
    /// changes in [`Self::replay`]. Each ticket is answered exactly once, now or later.
    fn handle(&mut self, now: Now, ticket: Ticket, request: Self::Request) -> Effects<Self>;

    /// The only function that changes hard state. Called for each record once it is in the local log, in its order,
    /// by the leader and after a restart alike. A record that it does not know is skipped.
    fn replay(&mut self, now: Now, record: Replay<'_>);

    /// Starts the timers with full timeouts, after the whole log was replayed.
    fn loaded(&mut self, now: Now) -> Effects<Self>;

    /// Fires the timers that are due by `now`.
    fn expire(&mut self, now: Now) -> Effects<Self>;

    /// Returns when to call [`Self::expire`] next. May be early, never late.
    fn next_deadline(&self) -> Option<Monotonic>;

    /// Handles a failed append. The runtime has already answered its tickets with the error.
    fn write_failed(&mut self, now: Now, tag: Self::Tag) -> Effects<Self>;
}

/// The effects that a shard requests, in order.
pub type Effects<S> = Vec<Effect<<S as Shard>::Response, <S as Shard>::Tag>>;

/// An action that a shard asks the runtime to perform.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect<Response, Tag> {
    /// Append records.
    Write(Write<Response, Tag>),
    /// Answer at once.
    Reply(Ticket, Response),
    /// Answer when everything that this shard has appended so far is committed.
    ReplyWhenCommitted(Ticket, Response),
}

/// Records that are appended atomically, as one batch. Records that exceed the batch size limit are split
/// into consecutive batches, and then a prefix of them may be written without the rest.
#[derive(Clone, Debug, PartialEq)]
pub struct Write<Response, Tag> {
    /// Not empty.
    pub records: Vec<CoordinatorRecord>,
    /// The transaction that the records belong to.
    pub producer: Option<(ProducerId, ProducerEpoch)>,
    /// Responses that are sent once the records are committed.
    pub replies: Vec<(Ticket, Response)>,
    pub tag: Tag,
}

/// A record of an internal topic, encoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoordinatorRecord {
    pub key: Bytes,
    /// `None` is a tombstone, which deletes the key.
    pub value: Option<Bytes>,
}

/// A record that is in the local log.
#[derive(Clone, Copy, Debug)]
pub struct Replay<'a> {
    pub offset: Offset,
    /// The producer of the record's transaction, if any. The outcome follows as a control record.
    pub producer: Option<(ProducerId, ProducerEpoch)>,
    pub content: ReplayContent<'a>,
}

#[derive(Clone, Copy, Debug)]
pub enum ReplayContent<'a> {
    /// A `value` of `None` is a tombstone.
    Record { key: &'a [u8], value: Option<&'a [u8]> },
    /// The transaction of `Replay::producer` ended.
    EndTransaction { is_commit: bool },
}
