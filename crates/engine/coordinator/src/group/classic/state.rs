//! The states of a classic group. There is no Dead state: a dead group is removed.

/// See the diagram in [`super`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) enum State {
    Empty,
    PreparingRebalance {
        /// Whether the group was empty, in which case the rebalance is delayed so that members can join
        /// together.
        is_initial: bool,
    },
    CompletingRebalance,
    Stable,
}

impl State {
    /// Returns the name used by ListGroups and DescribeGroups.
    pub(in crate::group) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance { .. } => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }

    pub(super) fn is_preparing(self) -> bool {
        matches!(self, Self::PreparingRebalance { .. })
    }
}
