//! Tracks the load of members and processes while an assignment is computed.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use super::MemberSpec;
use crate::group::streams::java_order::{Heap, hash_order};
use crate::group::streams::task::{Task, Tasks};

/// The number of tasks per member. A member that reaches it is full, and the remaining tasks are divided
/// among the others.
#[derive(Debug)]
pub(super) struct Quota {
    tasks: usize,
    members: usize,
    pub(super) each: usize,
}

impl Quota {
    pub(super) fn new(tasks: usize, members: usize) -> Self {
        let each = if members == 0 { 0 } else { tasks.div_ceil(members) };
        Self { tasks, members, each }
    }

    pub(super) fn member_has(&mut self, count: usize) {
        if count == self.each {
            *self = Self::new(self.tasks.saturating_sub(count), self.members.saturating_sub(1));
        }
    }
}

#[derive(Debug)]
pub(super) struct Loads {
    members: Vec<Member>,
    processes: Vec<Process>,
}

#[derive(Debug)]
struct Member {
    id: Arc<str>,
    process: usize,
    /// The total number of its tasks.
    count: usize,
    tasks: Tasks,
}

#[derive(Debug, Default)]
struct Process {
    members: Vec<usize>,
    tasks: HashSet<Task>,
    count: usize,
    /// The process's members by task count, built on demand.
    by_count: Option<Heap<usize, usize>>,
}

impl Loads {
    pub(super) fn new(specs: &[(&Arc<str>, &MemberSpec)]) -> Self {
        let mut seen = BTreeSet::new();
        let ids = specs.iter().map(|(_, member)| &*member.process_id).filter(|id| seen.insert(*id));
        let ids = hash_order(ids.map(|id| (id, id)), specs.len(), true);
        let indexes: BTreeMap<&str, usize> = ids.iter().enumerate().map(|(idx, id)| (*id, idx)).collect();
        let mut processes: Vec<Process> = ids.iter().map(|_| Process::default()).collect();
        let mut members = Vec::with_capacity(specs.len());
        for (idx, (id, member)) in specs.iter().enumerate() {
            let process = indexes.get(&*member.process_id).copied().unwrap_or(0);
            processes[process].members.push(idx);
            members.push(Member { id: Arc::clone(id), process, count: 0, tasks: Tasks::default() });
        }
        for process in &mut processes {
            let ids = process.members.iter().map(|idx| (&*members[*idx].id, *idx));
            process.members = hash_order(ids, 16, false);
        }
        Self { members, processes }
    }

    pub(super) fn count(&self, member: usize) -> usize {
        self.members[member].count
    }

    pub(super) fn has(&self, process: usize, task: &Task) -> bool {
        self.processes[process].tasks.contains(task)
    }

    pub(super) fn is_in_process_of(&self, member: usize, task: &Task) -> bool {
        self.has(self.members[member].process, task)
    }

    /// Returns the load of a process in tasks per member.
    pub(super) fn of_process(&self, process: usize) -> f64 {
        let process = &self.processes[process];
        as_number(process.count) / as_number(process.members.len())
    }

    pub(super) fn processes(&self) -> Heap<f64, usize> {
        Heap::new((0..self.processes.len()).map(|process| (self.of_process(process), process)))
    }

    /// Picks a lightly loaded member from `members`, skipping those whose process already has the task
    /// `not_with`.
    pub(super) fn least(&self, members: &[usize], not_with: Option<&Task>) -> Option<usize> {
        let mut least: Option<(usize, f64, usize)> = None;
        for &member in members {
            if not_with.is_some_and(|task| self.is_in_process_of(member, task)) {
                continue;
            }
            let (load, count) = (self.of_process(self.members[member].process), self.members[member].count);
            if least.is_none_or(|(_, least_load, least_count)| load < least_load && count < least_count) {
                least = Some((member, load, count));
            }
        }
        least.map(|(member, _, _)| member)
    }

    /// Adds a task to a member and returns the member's new task count.
    pub(super) fn add(&mut self, member: usize, task: &Task, is_active: bool) -> usize {
        self.processes[self.members[member].process].by_count = None;
        self.insert(member, task, is_active)
    }

    /// Like [`Self::add`], for the member of a process that has the fewest tasks.
    pub(super) fn add_to_least(&mut self, process: usize, task: &Task, is_active: bool) -> usize {
        if let [only] = self.processes[process].members[..] {
            return self.insert(only, task, is_active);
        }
        let by_count = self.processes[process].by_count.take();
        let mut by_count = by_count.unwrap_or_else(|| {
            let members = &self.processes[process].members;
            Heap::new(members.iter().map(|member| (self.members[*member].count, *member)))
        });
        let Some((_, member)) = by_count.pop() else { return 0 };
        let count = self.insert(member, task, is_active);
        by_count.push(count, member);
        self.processes[process].by_count = Some(by_count);
        count
    }

    fn insert(&mut self, member: usize, task: &Task, is_active: bool) -> usize {
        let member = &mut self.members[member];
        let process = &mut self.processes[member.process];
        process.count += 1;
        process.tasks.insert(task.clone());
        let tasks = if is_active { &mut member.tasks.active } else { &mut member.tasks.standby };
        tasks.insert(task.clone());
        member.count += 1;
        member.count
    }

    pub(super) fn into_tasks(self) -> BTreeMap<Arc<str>, Tasks> {
        self.members.into_iter().map(|member| (member.id, member.tasks)).collect()
    }
}

/// Task counts are small enough to be exact as floats.
fn as_number(count: usize) -> f64 {
    count as f64
}
