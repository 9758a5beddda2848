//! Tasks, the units of work in a streams group. A task is a subtopology applied to one partition number of
//! its source topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Str;

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(in crate::group) struct Task {
    /// The subtopology's id.
    pub(in crate::group) subtopology: Arc<str>,
    pub(in crate::group) partition: i32,
}

pub(in crate::group) type TaskSet = BTreeSet<Task>;

/// The tasks that a member should run, or reports that it runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::group) struct Tasks {
    pub(in crate::group) active: TaskSet,
    /// Replicas of the state of tasks that are active elsewhere.
    pub(in crate::group) standby: TaskSet,
    /// Replicas that are catching up in order to become active.
    pub(in crate::group) warmup: TaskSet,
}

/// The tasks that a member has been assigned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::group) struct AssignedTasks {
    /// Each active task with the member epoch in which it was assigned. A commit with an older epoch is not
    /// from its owner.
    pub(in crate::group) active: BTreeMap<Task, i32>,
    pub(in crate::group) standby: TaskSet,
    pub(in crate::group) warmup: TaskSet,
}

impl AssignedTasks {
    pub(in crate::group) fn tasks(&self) -> Tasks {
        Tasks {
            active: self.active.keys().cloned().collect(),
            standby: self.standby.clone(),
            warmup: self.warmup.clone(),
        }
    }

    pub(in crate::group) fn is_empty(&self) -> bool {
        self.active.is_empty() && self.standby.is_empty() && self.warmup.is_empty()
    }

    /// Returns whether any of `tasks` is held in the same role.
    pub(super) fn has_any_of(&self, tasks: &Tasks) -> bool {
        tasks.active.iter().any(|task| self.active.contains_key(task))
            || !self.standby.is_disjoint(&tasks.standby)
            || !self.warmup.is_disjoint(&tasks.warmup)
    }

    /// Returns whether all of `tasks` are held in the same role.
    pub(super) fn has_all_of(&self, tasks: &Tasks) -> bool {
        tasks.active.iter().all(|task| self.active.contains_key(task))
            && self.standby.is_superset(&tasks.standby)
            && self.warmup.is_superset(&tasks.warmup)
    }
}

/// Builds a task set from the per-subtopology partition lists used in messages and records.
pub(in crate::group) fn tasks<'a>(lists: impl IntoIterator<Item = (&'a Str, &'a Vec<i32>)>) -> TaskSet {
    let mut tasks = TaskSet::new();
    for (subtopology, partitions) in lists {
        let subtopology: Arc<str> = Arc::from(&**subtopology);
        let task = |partition: &i32| Task { subtopology: Arc::clone(&subtopology), partition: *partition };
        tasks.extend(partitions.iter().map(task));
    }
    tasks
}

/// The inverse of [`tasks`]: groups tasks into sorted per-subtopology lists.
pub(in crate::group) fn lists<'a, T>(
    tasks: impl IntoIterator<Item = &'a Task>,
    list: impl Fn(Str, Vec<i32>) -> T,
) -> Vec<T> {
    let mut lists: Vec<(&Arc<str>, Vec<i32>)> = Vec::new();
    for task in tasks {
        match lists.last_mut() {
            Some((subtopology, partitions)) if **subtopology == task.subtopology => {
                partitions.push(task.partition);
            }
            _ => lists.push((&task.subtopology, vec![task.partition])),
        }
    }
    lists.into_iter().map(|(subtopology, partitions)| list(Str::from(&**subtopology), partitions)).collect()
}
