//! Share groups (KIP-932): several members can read one partition, and records are acknowledged individually.
//!
//! The group assigns partitions to members but does not track progress. The share coordinators do that, with
//! one state per share partition. A partition is assigned only after its state has been initialised:
//!
//! ```text
//!   a member subscribes, or a topic grows            coordinator confirms             the next assignment
//!   ────────────────────────▶ initializing ─────────────────────────▶ initialized ─────────────────────▶ members read it
//!                                  │ failed: retried later                 │ the group or its offsets are deleted
//!                                  ▼                                       ▼
//!                               unknown  ◀──────────────────────────── deleting
//!                                              coordinator confirms
//! ```
//!
//! Epochs work as in a consumer group ([`super::consumer`]), but no member waits for another, because a
//! partition can have many readers.
//!
//! The hard (persisted) state is [`group::HardState`], which only replay changes. A request applies its changes to
//! a copy ([`draft`]) and writes them as records. The soft (in-memory) state is the deadlines and the time
//! since which initialisation has been pending ([`live_group`]).
//!
//! Intentional differences from Kafka:
//! - Each partition has two readers if two members subscribe to it.
//! - Workers can take jobs without being members. The leaders that serve them report their attendance.
//! - If some partitions cannot be initialised, the others are still assigned.
//! - A partition starts according to `share.auto.offset.reset` even if the first attempt to initialise it was
//!   lost. Kafka starts at offset 0 in that case.

mod describe;
mod draft;
mod group;
mod heartbeat;
mod leave;
mod live_group;
mod member;
mod offsets;
mod record;
mod states;
mod validate;

pub(super) use draft::Draft;
pub(super) use group::HardState;
pub(super) use live_group::ShareGroup;
pub(super) use record::Change;
#[cfg(test)]
pub(super) use states::Topics;
pub(super) use validate::validate;
