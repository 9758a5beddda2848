//! Decides how the voter set follows `controller.quorum.voters`. Pure.
//!
//! Every controller has its own copy of that list, and the copies differ during a rolling change. A change is therefore applied
//! only when the running voters agree on it, so that successive leaders do not undo each other's work.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use model::BrokerId;

/// The difference between this node's `controller.quorum.voters` and the actual voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterMismatch {
    /// Controllers that are in the list but are not voters.
    pub not_voting: Vec<BrokerId>,
    /// Voters that are not in the list.
    pub not_configured: Vec<BrokerId>,
    /// Whether `kraft.version` is 1, in which case the list does not change the voters.
    pub is_dynamic: bool,
}

impl VoterMismatch {
    /// Returns `None` if the sets are equal, or if there is no list or no quorum yet.
    pub(crate) fn of(
        configured: &BTreeSet<BrokerId>,
        voters: &BTreeSet<BrokerId>,
        is_dynamic: bool,
    ) -> Option<Self> {
        (!configured.is_empty() && !voters.is_empty() && configured != voters).then(|| Self {
            not_voting: configured.difference(voters).copied().collect(),
            not_configured: voters.difference(configured).copied().collect(),
            is_dynamic,
        })
    }
}

/// Describes the difference and how to resolve it.
impl fmt::Display for VoterMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("controller.quorum.voters differs from the voters of the metadata quorum.")?;
        for id in &self.not_voting {
            write!(f, " Controller {id} is listed but does not vote")?;
            f.write_str(if self.is_dynamic { "." } else { ": start it, and list it on every controller." })?;
        }
        for id in &self.not_configured {
            write!(f, " Controller {id} votes but is not listed")?;
            f.write_str(if self.is_dynamic {
                "."
            } else {
                ": to remove it, drop it from the list on every other controller."
            })?;
        }
        if self.is_dynamic {
            f.write_str(
                " With kraft.version 1 the list does not change the voters: use `ottla cluster add-controller` or \
                 `remove-controller`, and replace the list with controller.quorum.bootstrap.servers.",
            )?;
        }
        Ok(())
    }
}

/// The quorum as its leader sees it.
#[derive(Debug)]
pub(crate) struct QuorumView {
    pub(crate) voters: BTreeSet<BrokerId>,
    /// Running learners, except those that share their id with a running voter.
    pub(crate) learners: BTreeSet<BrokerId>,
    /// The list of each running voter, including the leader. `None` if it reported none.
    pub(crate) lists: BTreeMap<BrokerId, Option<BTreeSet<BrokerId>>>,
    pub(crate) is_dynamic: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VoterChange {
    /// Makes the learner a voter, in place of the voter with the same id if there is one.
    Promote(BrokerId),
    Remove(BrokerId),
}

impl QuorumView {
    /// Returns the next change. Promotions come first, so that the quorum never shrinks more than it must.
    pub(crate) fn next_change(&self) -> Option<VoterChange> {
        let promoted = self.learners.iter().copied().find(|id| self.may_promote(*id));
        let removed = || self.voters.iter().copied().find(|id| self.may_remove(*id));
        promoted.map(VoterChange::Promote).or_else(|| removed().map(VoterChange::Remove))
    }

    /// A voter that has reported no list has no veto here.
    fn may_promote(&self, id: BrokerId) -> bool {
        let is_listed = self.lists.values().flatten().all(|list| list.contains(&id));
        is_listed && (!self.is_dynamic || self.voters.contains(&id))
    }

    /// A controller always lists itself, so its own list does not count. A majority of the remaining voters must be running.
    fn may_remove(&self, id: BrokerId) -> bool {
        let others: Vec<_> =
            self.lists.iter().filter(|(voter, _)| **voter != id).map(|(_, list)| list).collect();
        let is_dropped = others.iter().all(|list| list.as_ref().is_some_and(|list| !list.contains(&id)));
        !self.is_dynamic && is_dropped && others.len() > (self.voters.len() - 1) / 2
    }
}

#[cfg(test)]
mod tests {
    use super::VoterChange::{Promote, Remove};
    use super::*;

    fn ids(ids: &[i32]) -> BTreeSet<BrokerId> {
        ids.iter().copied().map(BrokerId).collect()
    }

    /// `lists[0]` belongs to voter 1, and so on. An empty list is one that was not reported.
    fn view(voters: &[i32], learners: &[i32], lists: &[&[i32]]) -> QuorumView {
        let lists = (1..).zip(lists).map(|(id, list)| (BrokerId(id), (!list.is_empty()).then(|| ids(list))));
        QuorumView { voters: ids(voters), learners: ids(learners), lists: lists.collect(), is_dynamic: false }
    }

    #[test]
    fn a_replaced_disk_takes_the_place_of_its_voter_at_any_kraft_version() {
        let replaced = view(&[1, 2, 3], &[3], &[&[1, 2, 3], &[]]);
        assert_eq!(replaced.next_change(), Some(Promote(BrokerId(3))));
        assert_eq!(QuorumView { is_dynamic: true, ..replaced }.next_change(), Some(Promote(BrokerId(3))));
    }

    #[test]
    fn a_controller_is_added_when_every_running_voter_lists_it() {
        assert_eq!(view(&[1, 2], &[3], &[&[1, 2, 3], &[1, 2]]).next_change(), None);
        let agreed = view(&[1, 2], &[3], &[&[1, 2, 3], &[1, 2, 3]]);
        assert_eq!(agreed.next_change(), Some(Promote(BrokerId(3))));
        assert_eq!(QuorumView { is_dynamic: true, ..agreed }.next_change(), None);
    }

    #[test]
    fn a_voter_is_removed_when_no_other_running_voter_lists_it() {
        let change = |lists: &[&[i32]]| view(&[1, 2, 3], &[], lists).next_change();
        assert_eq!(change(&[&[1, 2], &[1, 2], &[1, 2, 3]]), Some(Remove(BrokerId(3))));
        assert_eq!(change(&[&[1, 2], &[1, 2]]), Some(Remove(BrokerId(3))));
        assert_eq!(change(&[&[1, 2], &[1, 2, 3], &[1, 2, 3]]), None);
        assert_eq!(change(&[&[1, 2], &[], &[1, 2, 3]]), None);
        assert_eq!(change(&[&[1], &[1, 2, 3]]), None, "one wrong list removes nobody");
        assert_eq!(change(&[&[1]]), None);
        assert_eq!(view(&[1], &[], &[&[1]]).next_change(), None);
    }

    #[test]
    fn a_mismatch_names_each_controller_with_its_remedy() {
        assert_eq!(VoterMismatch::of(&ids(&[1, 2]), &ids(&[1, 2]), false), None);
        assert_eq!(VoterMismatch::of(&ids(&[]), &ids(&[1, 2]), true), None);
        let text =
            |is_dynamic| VoterMismatch::of(&ids(&[1, 4]), &ids(&[1, 3]), is_dynamic).unwrap().to_string();
        assert!(text(false).contains("Controller 4 is listed but does not vote: start it"));
        assert!(text(false).contains("Controller 3 votes but is not listed: to remove it"));
        assert!(text(true).contains("add-controller"));
    }
}
