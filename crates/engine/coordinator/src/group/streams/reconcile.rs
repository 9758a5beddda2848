//! Reconciles a member with the target assignment. The member revokes tasks first, then receives those that
//! other members have released.
//!
//! The members of a process share one state directory. A member therefore waits for a task that another
//! member of its process holds in any role. A task that changes role on the same member stays open: a standby
//! is promoted to active, or an active task demoted to standby, without being closed in between.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::group::HardState;
use super::member::{Current, Member, MemberState};
use super::task::{AssignedTasks, Task, TaskSet, Tasks};

/// The input for reconciling one member: its target and the state it reported.
pub(super) struct Reconciliation<'a> {
    pub(super) target_epoch: i32,
    pub(super) target: &'a Tasks,
    /// The tasks that the member runs, if it reported them.
    pub(super) owned: Option<&'a Tasks>,
    pub(super) others: OtherMembersTasks<'a>,
}

/// The tasks of other members, which this member cannot be given yet.
pub(super) struct OtherMembersTasks<'a> {
    group: &'a HardState,
    member_id: &'a str,
    /// The other members of its process.
    process: Vec<&'a Member>,
}

impl<'a> OtherMembersTasks<'a> {
    pub(super) fn new(group: &'a HardState, member_id: &'a str) -> Self {
        let process_of = |member: &Arc<Member>| Arc::clone(&member.info.process_id);
        let process_id = group.member(member_id).map(process_of);
        let is_beside = |member: &Member| Some(&member.info.process_id) == process_id.as_ref();
        let process = group.members().filter(|(id, member)| ***id != *member_id && is_beside(member));
        Self { group, member_id, process: process.map(|(_, member)| &**member).collect() }
    }

    fn are_active(&self, task: &Task) -> bool {
        self.group.owner(task).is_some_and(|owner| **owner != *self.member_id)
    }

    fn have_in_process(&self, task: &Task) -> bool {
        self.process.iter().any(|member| {
            [&member.current.assigned, &member.current.revoking].into_iter().any(|held| {
                held.active.contains_key(task) || held.standby.contains(task) || held.warmup.contains(task)
            })
        })
    }
}

impl Current {
    /// Returns the next state of a member that has not converged. The state is unchanged if the member has to
    /// wait.
    ///
    /// Returns `None` if the state was written by a newer version. The member must then drop all tasks and
    /// rejoin.
    pub(super) fn reconcile(&self, to: &Reconciliation<'_>) -> Option<Self> {
        match self.state {
            MemberState::UnrevokedTasks if to.still_owns(&self.revoking) => Some(self.clone()),
            // The target may have changed in the meantime. If more must be revoked, the higher epoch shows
            // that the member completed the earlier revocation.
            MemberState::UnrevokedTasks => Some(self.advance(self.epoch + 1, to)),
            MemberState::Unknown if to.owned.is_none_or(|owned| *owned != Tasks::default()) => None,
            MemberState::Unknown => Some(self.advance(to.target_epoch, to)),
            MemberState::Stable | MemberState::UnreleasedTasks => Some(self.advance(self.epoch, to)),
        }
    }

    /// `revoking_epoch` is the member's next epoch if it has to revoke tasks first.
    fn advance(&self, revoking_epoch: i32, to: &Reconciliation<'_>) -> Self {
        let steps = Steps::new(&self.assigned, to);
        if steps.has_to_revoke {
            let state = MemberState::UnrevokedTasks;
            let (assigned, revoking) = (steps.kept, steps.revoked);
            return self.next(revoking_epoch.min(to.target_epoch), state, assigned, revoking);
        }
        let mut assigned = steps.kept;
        assigned.active.extend(steps.granted.active.into_iter().map(|task| (task, to.target_epoch)));
        assigned.standby.extend(steps.granted.standby);
        assigned.warmup.extend(steps.granted.warmup);
        let state = if steps.has_to_wait { MemberState::UnreleasedTasks } else { MemberState::Stable };
        self.next(to.target_epoch, state, assigned, AssignedTasks::default())
    }

    /// Until the epoch changes again, a member that missed a response may send the previous epoch.
    fn next(&self, epoch: i32, state: MemberState, assigned: AssignedTasks, revoking: AssignedTasks) -> Self {
        let previous_epoch = if self.epoch == epoch { self.previous_epoch } else { self.epoch };
        Self { epoch, previous_epoch, state, assigned, revoking }
    }
}

/// The changes to a member's tasks in one reconciliation step.
struct Steps {
    kept: AssignedTasks,
    revoked: AssignedTasks,
    granted: Tasks,
    has_to_revoke: bool,
    /// Whether the member must wait for tasks that other members hold.
    has_to_wait: bool,
}

impl Steps {
    fn new(has: &AssignedTasks, to: &Reconciliation<'_>) -> Self {
        let Tasks { active, standby, warmup } = to.target;
        let (kept_active, revoked_active) = split(&has.active, |task| active.contains(task));
        let mut has_to_wait = false;
        let mut free = |target: &TaskSet, has: &dyn Fn(&Task) -> bool, is_taken: &dyn Fn(&Task) -> bool| {
            let wanted = target.iter().filter(|task| !has(task));
            let (taken, free): (TaskSet, TaskSet) = wanted.cloned().partition(|task| is_taken(task));
            has_to_wait |= !taken.is_empty();
            free
        };
        let is_taken = |task: &Task| to.others.have_in_process(task);
        let mut granted = Tasks {
            active: free(active, &|task| has.active.contains_key(task), &|task| {
                to.others.are_active(task) || is_taken(task)
            }),
            standby: free(standby, &|task| has.standby.contains(task), &is_taken),
            // A task that is active on this member must be closed before it can warm up here.
            warmup: free(warmup, &|task| has.warmup.contains(task), &|task| {
                has.active.contains_key(task) || is_taken(task)
            }),
        };
        let mut kept = AssignedTasks {
            active: kept_active,
            standby: &has.standby & standby,
            warmup: &has.warmup & warmup,
        };
        // Tasks that stay on this member but change role to standby or warm-up.
        let changed = |granted: &mut TaskSet, from: &dyn Fn(&Task) -> bool| -> TaskSet {
            let changed: TaskSet = granted.iter().filter(|task| from(task)).cloned().collect();
            granted.retain(|task| !changed.contains(task));
            changed
        };
        kept.standby.extend(changed(&mut granted.standby, &|task| {
            has.active.contains_key(task) || has.warmup.contains(task)
        }));
        kept.warmup.extend(changed(&mut granted.warmup, &|task| has.standby.contains(task)));
        let goes_on =
            |task: &Task| active.contains(task) || kept.standby.contains(task) || kept.warmup.contains(task);
        let revoked = AssignedTasks {
            active: revoked_active,
            standby: has.standby.iter().filter(|task| !goes_on(task)).cloned().collect(),
            warmup: has.warmup.iter().filter(|task| !goes_on(task)).cloned().collect(),
        };
        let has_to_revoke = !revoked.is_empty() && to.still_owns(&revoked);
        // A standby or warm-up task is kept until it is promoted to active.
        let is_promoted =
            |task: &&Task| active.contains(*task) && (has_to_revoke || !granted.active.contains(*task));
        kept.standby.extend(has.standby.iter().filter(is_promoted).cloned());
        kept.warmup.extend(has.warmup.iter().filter(is_promoted).cloned());
        Self { kept, revoked, granted, has_to_revoke, has_to_wait }
    }
}

type ActiveTasks = BTreeMap<Task, i32>;

fn split(tasks: &ActiveTasks, is_first: impl Fn(&Task) -> bool) -> (ActiveTasks, ActiveTasks) {
    tasks.iter().map(|(task, epoch)| (task.clone(), *epoch)).partition(|(task, _)| is_first(task))
}

impl Reconciliation<'_> {
    /// Returns whether the member may still run any of `tasks`. A member that did not report its tasks is
    /// assumed to.
    fn still_owns(&self, tasks: &AssignedTasks) -> bool {
        self.owned.is_none_or(|owned| tasks.has_any_of(owned))
    }
}
