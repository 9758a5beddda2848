//! Code shared by the group types that use server-side assignment (KIP-848 and its successors). Members have
//! epochs, the group has a target assignment, and each member converges on it through its own heartbeats.

mod context;
pub(super) mod deadlines;
pub(super) mod epoch;
mod live_group;
pub(super) mod member_id;
pub(super) mod metadata_hash;
pub(super) mod owned;
pub(super) mod record;
pub(super) mod subscription;
pub(super) mod target;

pub(super) use context::Context;
pub(super) use deadlines::MemberDeadlines;
pub(super) use epoch::GroupEpoch;
pub(super) use live_group::{GroupChange, GroupType, LiveGroup, ModernGroup, Replayed};
pub(super) use owned::Owned;
pub(super) use target::Target;
