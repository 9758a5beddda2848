//! Streams groups (KIP-1071): the members are the threads of Kafka Streams applications, and the broker
//! assigns tasks to them.
//!
//! The first member supplies the topology. The broker creates its internal topics, determines the number of
//! tasks, and reconciles each member using group, target assignment and member epochs, as in a consumer group
//! (see [`crate::group::consumer`]). A task is active on one member; others may hold replicas of its state
//! (standby tasks).
//!
//! The hard (persisted) state is [`group::HardState`], which only replay changes. A request applies its changes to
//! a copy ([`draft`]) and writes them as records. The soft (in-memory) state is the deadlines ([`live_group`])
//! and the data that members send again ([`soft`]).
//!
//! Intentional differences from Kafka:
//! - After the initial rebalance delay, the assignment is computed by the next heartbeat instead of a timer.
//!   No member would learn of it earlier, and members that join in the meantime are included.
//! - A member that rejoins under its id is accepted whatever its epoch was.
//! - A task that a member reports as revoked can be given back to that member immediately.
//!
//! As in Kafka 4.4, warm-up tasks are not assigned yet, and client tags are requested but do not affect the
//! assignment.

pub(super) mod assignor;
pub(super) mod commit;
pub(super) mod describe;
pub(super) mod draft;
mod endpoints;
pub(super) mod group;
pub(super) mod heartbeat;
mod java_order;
pub(super) mod live_group;
pub(super) mod member;
mod membership;
mod reconcile;
pub(super) mod record;
pub(super) mod soft;
mod status;
pub(super) mod task;
pub(super) mod topology;
mod validate;

pub(super) use draft::Draft;
pub(super) use group::HardState;
pub(super) use live_group::StreamsGroup;
pub(super) use record::Change;
pub(super) use validate::validate;
