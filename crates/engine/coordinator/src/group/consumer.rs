//! Consumer groups (KIP-848): members report their subscriptions and owned partitions in heartbeats, and the
//! broker computes the assignment.
//!
//! A group has three kinds of epoch. The group epoch increases when the assignment has to change. The target
//! assignment is computed for the latest group epoch. Each member converges on the target through its own
//! heartbeats, without blocking other members:
//!
//! ```text
//!                 the target assignment removes partitions: the member must revoke them
//!           ┌────────┐ ─────────────────────────────────────────────────▶ ┌─────────────────────┐
//!   joins ─▶│ Stable │                                                    │ UnrevokedPartitions │
//!           └────────┘ ◀───────────────────────────────────────────────── └─────────────────────┘
//!             │    ▲    revocation confirmed: member epoch = target assignment epoch        │
//!             │    │                                                                        │ likewise, but others still
//!             │    │ they are released                                                      │ own its new partitions
//!             │    │                     ┌──────────────────────┐                           │
//!             │    └──────────────────── │ UnreleasedPartitions │ ◀─────────────────────────┘
//!             └────────────────────────▶ └──────────────────────┘
//!      others have not yet released its new partitions
//! ```
//!
//! The hard (persisted) state is [`group::HardState`], which only replay changes. A request applies its changes to
//! a copy ([`draft`]) and writes them as records. The soft (in-memory) state is the deadlines ([`live_group`]).
//!
//! Intentional differences from Kafka:
//! - A member that rejoins under its id is accepted whatever its epoch was. Kafka fences it until its session
//!   expires.
//! - A pattern is resolved within the request that introduces it, so that the first response has an
//!   assignment. It is resolved again after topics or ACLs change, with the permissions of the first member
//!   with that pattern to send a heartbeat.
//! - After the last consumer-protocol member leaves, the group is downgraded to classic once the other
//!   members have caught up. Kafka downgrades immediately and rejects commits from members that are behind.
//! - A classic group whose leader uses librdkafka's cooperative-sticky assignor can be upgraded. Kafka
//!   mistakes the user data in those assignments for that of a custom assignor and refuses.
//! - Classic-protocol members do not wait for the assignment interval, because they would keep rejoining.

pub(super) mod classic_members;
pub(super) mod commit;
pub(super) mod describe;
pub(super) mod draft;
pub(super) mod group;
pub(super) mod heartbeat;
pub(super) mod leave;
pub(super) mod live_group;
pub(super) mod member;
pub(super) mod pattern;
mod reconcile;
pub(super) mod record;
mod validate;

pub(super) use draft::Draft;
pub(super) use group::HardState;
pub(super) use live_group::ConsumerGroup;
pub(super) use record::Change;
pub(super) use validate::validate;
