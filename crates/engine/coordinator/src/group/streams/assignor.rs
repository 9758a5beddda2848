//! The `sticky` task assignor of streams groups. Tasks stay on their members as long as the load is roughly
//! balanced. A task that has to move goes to a member that has a replica of its state.
//!
//! It is pure and gives the same results as Apache Kafka's for the same input.

mod load;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use model::clamp;

use self::load::{Loads, Quota};
use super::java_order::{Heap, hash_order};
use super::task::{Task, TaskSet, Tasks};

/// The assignor's name in groups and in `group.streams.assignors`.
pub(in crate::group) const STICKY: &str = "sticky";

/// The assignor's input for one member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::group) struct MemberSpec {
    pub(in crate::group) process_id: Arc<str>,
    /// The member's current active tasks.
    pub(in crate::group) active: TaskSet,
    pub(in crate::group) standby: TaskSet,
    /// The amount of local state for each task, running or not, as a sum of offsets.
    pub(in crate::group) offsets: BTreeMap<Task, i64>,
}

/// The assignor's input for one subtopology.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) struct SubtopologySpec {
    pub(in crate::group) tasks: i32,
    /// Only stateful tasks have standby replicas.
    pub(in crate::group) is_stateful: bool,
}

/// Computes the target assignment. The result has an entry for every member, and is empty if there are none.
pub(in crate::group) fn assign(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    subtopologies: &BTreeMap<Arc<str>, SubtopologySpec>,
    standby_replicas: i32,
) -> BTreeMap<Arc<str>, Tasks> {
    if members.is_empty() {
        return BTreeMap::new();
    }
    let replicas = clamp::limit(standby_replicas);
    let mut sticky = Sticky::new(members, subtopologies, replicas);
    sticky.assign_active(tasks_of(subtopologies, |_| true));
    if replicas > 0 {
        sticky.assign_standby(tasks_of(subtopologies, |subtopology| subtopology.is_stateful), replicas);
    }
    sticky.loads.into_tasks()
}

/// Returns the tasks of the wanted subtopologies, sorted by subtopology and partition.
fn tasks_of(
    subtopologies: &BTreeMap<Arc<str>, SubtopologySpec>,
    is_wanted: impl Fn(&SubtopologySpec) -> bool,
) -> Vec<Task> {
    let wanted = subtopologies.iter().filter(|(_, subtopology)| is_wanted(subtopology));
    let tasks = wanted.flat_map(|(id, subtopology)| {
        (0..subtopology.tasks).map(|partition| Task { subtopology: Arc::clone(id), partition })
    });
    tasks.collect()
}

/// An assignment in progress. Members are identified by their index in `loads`.
struct Sticky {
    loads: Loads,
    /// The number of active tasks that a member may have while others have fewer.
    active: Quota,
    /// The same quota for active and standby tasks together.
    all: Quota,
    was_active: HashMap<Task, usize>,
    /// The members that have state for each task, best candidate first.
    had_state: HashMap<Task, Vec<usize>>,
}

impl Sticky {
    fn new(
        members: &BTreeMap<Arc<str>, MemberSpec>,
        subtopologies: &BTreeMap<Arc<str>, SubtopologySpec>,
        replicas: usize,
    ) -> Self {
        let count = |subtopology: &SubtopologySpec| (0..subtopology.tasks).len();
        let active: usize = subtopologies.values().map(count).sum();
        let stateful: usize =
            subtopologies.values().filter(|subtopology| subtopology.is_stateful).map(count).sum();
        let members = hash_order(members.iter().map(|member| (&**member.0, member)), 16, false);
        let mut was_active = HashMap::new();
        let mut candidates: HashMap<Task, Vec<(bool, i64, usize)>> = HashMap::new();
        for (idx, (_, member)) in members.iter().enumerate() {
            was_active.extend(member.active.iter().map(|task| (task.clone(), idx)));
            let standby = member.standby.iter().map(|task| (task, false));
            let others = member.offsets.keys().filter(|task| !member.standby.contains(*task));
            for (task, is_other) in standby.chain(others.map(|task| (task, true))) {
                let offsets = member.offsets.get(task).copied().unwrap_or(0);
                candidates.entry(task.clone()).or_default().push((is_other, offsets, idx));
            }
        }
        let had_state = candidates.into_iter().map(|(task, mut candidates)| {
            candidates.sort_by_key(|&(is_other, offsets, _)| (is_other, std::cmp::Reverse(offsets)));
            (task, candidates.into_iter().map(|(_, _, idx)| idx).collect())
        });
        Self {
            active: Quota::new(active, members.len()),
            all: Quota::new(active + stateful * replicas, members.len()),
            was_active,
            had_state: had_state.collect(),
            loads: Loads::new(&members),
        }
    }

    fn assign_active(&mut self, mut tasks: Vec<Task>) {
        tasks.sort_by(|a, b| (a.partition, &a.subtopology).cmp(&(b.partition, &b.subtopology)));
        tasks.retain(|task| {
            let before = self.was_active.get(task).copied();
            !self.is_active_at(task, before)
        });
        tasks.retain(|task| {
            let before = self.had_state.get(task).and_then(|members| self.loads.least(members, None));
            !self.is_active_at(task, before)
        });
        tasks.sort();
        let mut processes = self.loads.processes();
        for task in tasks {
            let Some((_, process)) = processes.pop() else { return };
            let count = self.loads.add_to_least(process, &task, true);
            self.count_active(count);
            processes.push(self.loads.of_process(process), process);
        }
    }

    /// Assigns the active task to `member` unless it has reached its quota. Returns whether it did.
    fn is_active_at(&mut self, task: &Task, member: Option<usize>) -> bool {
        let Some(member) = member.filter(|member| self.loads.count(*member) < self.active.each) else {
            return false;
        };
        let count = self.loads.add(member, task, true);
        self.count_active(count);
        true
    }

    fn count_active(&mut self, count: usize) {
        self.active.member_has(count);
        self.all.member_has(count);
    }

    fn assign_standby(&mut self, mut tasks: Vec<Task>, replicas: usize) {
        tasks.sort_by(|a, b| (b.partition, &b.subtopology).cmp(&(a.partition, &a.subtopology)));
        let mut left: Vec<(Task, usize)> = Vec::new();
        for task in tasks {
            if let Some(replica) = (0..replicas).find(|_| !self.is_standby_where_it_was(&task)) {
                left.push((task, replicas - replica));
            }
        }
        left.sort_by(|(a, _), (b, _)| b.cmp(a));
        let mut processes = self.loads.processes();
        for (task, replicas) in left {
            for missing in (1..=replicas).rev() {
                if !self.is_standby_at_least(&mut processes, &task) {
                    tracing::debug!(?task, missing, "too few processes for the standby replicas of a task");
                    break;
                }
            }
        }
    }

    fn is_standby_where_it_was(&mut self, task: &Task) -> bool {
        let has_room = |this: &Self, member: &usize| this.loads.count(*member) < this.all.each;
        let active = self.was_active.get(task).copied();
        let active = active.filter(|member| !self.loads.is_in_process_of(*member, task));
        let member = active.filter(|member| has_room(self, member)).or_else(|| {
            let members = self.had_state.get(task)?;
            self.loads.least(members, Some(task)).filter(|member| has_room(self, member))
        });
        let Some(member) = member else { return false };
        let count = self.loads.add(member, task, false);
        self.all.member_has(count);
        true
    }

    /// Assigns a standby task to the least loaded process that does not have the task yet. Returns whether
    /// there was one.
    fn is_standby_at_least(&mut self, processes: &mut Heap<f64, usize>, task: &Task) -> bool {
        let mut passed_over = Vec::new();
        let mut is_placed = false;
        while let Some((load, process)) = processes.pop() {
            if self.loads.has(process, task) {
                passed_over.push((load, process));
                continue;
            }
            let count = self.loads.add_to_least(process, task, false);
            self.all.member_has(count);
            processes.push(self.loads.of_process(process), process);
            is_placed = true;
            break;
        }
        passed_over.into_iter().rev().for_each(|(load, process)| processes.push(load, process));
        is_placed
    }
}
