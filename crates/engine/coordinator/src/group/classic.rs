//! Classic groups: one member, the leader, computes the assignment and the broker distributes it.
//!
//! ```text
//!                        a member joins: initial delay starts
//!           ┌───────┐ ──────────────────────────────────────▶ ┌────────────────────┐ ◀──┐ a member joins,
//!   (new) ─▶│ Empty │                                         │ PreparingRebalance │ ───┘ leaves, or expires;
//!           └───────┘ ◀────────────────────────────────────── └────────────────────┘      time is left
//!             │   ▲      join timeout expires, no members left:     │     ▲    ▲
//!             │   │      generation + 1, recorded                   │     │    │
//!             │   │                                                 │     │    │ a member joins, leaves, expires,
//!             │   │      all members joined, or join timeout        │     │    │ or changes its metadata;
//!             │   │      expires: generation + 1, joins complete    │     │    │ the leader joins again
//!             │   │                                                 │     │    │
//!             │   │                   ┌─────────────────────┐ ◀─────┘     │    │
//!             │   │                   │ CompletingRebalance │ ────────────┘    │
//!             │   │                   └─────────────────────┘  a member joins, leaves, expires, or changes its
//!             │   │                             │              metadata; sync timeout expires; the write failed
//!             │   │   the leader's SyncGroup is │                              │
//!             │   │   recorded and replayed;    │                              │
//!             │   │   syncs are answered when   ▼                              │
//!             │   │   it is committed       ┌────────┐ ────────────────────────┘
//!             │   │                         │ Stable │ ◀─┐ a follower joins again unchanged; a static member restarts
//!             │   │                         └────────┘ ──┘ (its new id is recorded); late syncs
//!             │   │                             ▲
//!             │   └─ replay of a record ────────┘ replay of a record
//!             │      without members              with members
//!             ▼
//!           (gone)  deleted; or without offsets and members when offsets expire: tombstone replayed.
//!                   A group that was never recorded also goes when its last pending member does.
//! ```
//!
//! The hard (persisted) state is the last GroupMetadata record: generation, protocol, leader, and the members
//! with their assignments and their metadata for that protocol. A record is written when the leader sends an
//! assignment, when the last member leaves, and when a static member gets a new id. The soft (in-memory)
//! state is lost when leadership moves: a generation that has no assignment yet, pending members, waiting
//! requests, deadlines, and the other protocols that members support. Members then find the generation of the
//! last record, or none, and rejoin.
//!
//! Intentional differences from Kafka:
//! - Kafka keeps and persists an empty group for a JoinGroup that it rejects or answers with a member id.
//!   Here a group is persisted with its first assignment, and a group with no members and no pending members
//!   does not exist.
//! - A request that is superseded by a later one from the same member gets REBALANCE_IN_PROGRESS. Kafka never
//!   responds to it.
//! - In Kafka, consumer metadata that is not a valid subscription can prevent a group from ever completing a
//!   rebalance.
//! - If the member that the others are waiting for is rejected because the group is full, they stop waiting.
//!
//! Each request has its own file. Shared code is in [`group`] and [`rebalance`].

pub(super) mod check;
pub(super) mod deadlines;
pub(super) mod describe;
pub(super) mod group;
pub(super) mod heartbeat;
pub(super) mod join;
pub(super) mod leave;
pub(super) mod member;
pub(super) mod rebalance;
pub(super) mod record;
pub(super) mod replay;
pub(super) mod state;
pub(super) mod static_member;
pub(super) mod step;
pub(super) mod subscription;
pub(super) mod sync;
pub(super) mod tag;

pub(super) use group::ClassicGroup;
pub(super) use state::State;
