//! The context that the shard needs to recover from a failed write.

use std::sync::Arc;

use super::member::Member;

/// A tag attached to a write. It is opaque to the runtime.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupTag(Option<Box<OnFailure>>);

/// The action to take if a write does not reach the log.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) enum OnFailure {
    /// The members of this generation have no assignment and must rejoin.
    Rejoin { group_id: Arc<str>, generation_id: i32 },
    /// The static member keeps its old id and state.
    RestoreStaticMember { group_id: Arc<str>, old_member_id: Arc<str>, new_member_id: Arc<str>, old: Member },
}

impl GroupTag {
    pub(in crate::group) fn new(on_failure: OnFailure) -> Self {
        Self(Some(Box::new(on_failure)))
    }

    pub(in crate::group) fn on_failure(self) -> Option<OnFailure> {
        self.0.map(|on_failure| *on_failure)
    }
}
