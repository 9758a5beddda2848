//! What the workers have received, and what they were told about their acknowledgements.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use client::Record;
use client::share::Acknowledgement;

use crate::clients::number;
use crate::ledger::Ledger;
use crate::workloads::groups::{Received, receive};

/// A job's partition and offset.
pub(super) type Position = (i64, i64);

#[derive(Default)]
pub(super) struct Progress {
    pub(super) received: Received,
    /// The jobs that were received, by id.
    pub(super) jobs: RefCell<BTreeMap<u64, Job>>,
    /// The jobs that were listed as failed at any time.
    pub(super) ever_failed: RefCell<BTreeSet<Position>>,
    /// Numbers the events.
    clock: Cell<u64>,
}

#[derive(Debug, Default)]
pub(super) struct Job {
    pub(super) position: Position,
    key: u64,
    first_received: u64,
    /// When a worker first decided to accept or reject it.
    first_ended: Option<u64>,
    pub(super) may_be_accepted: bool,
    /// Whether the broker has confirmed that.
    pub(super) is_accepted: bool,
    pub(super) is_rejected: bool,
}

impl Progress {
    /// Returns the job's id.
    pub(super) fn receive(&self, ledger: &Ledger, record: &Record) -> u64 {
        let id = receive(ledger, record);
        self.received.borrow_mut().insert(id);
        self.jobs.borrow_mut().entry(id).or_insert_with(|| Job {
            position: (record.partition.into(), record.offset),
            key: number(record.key.as_deref().unwrap_or_default()),
            first_received: self.tick(),
            ..Job::default()
        });
        id
    }

    /// Notes an acknowledgement before it is sent.
    pub(super) fn attempt(&self, id: u64, kind: Acknowledgement) {
        let mut jobs = self.jobs.borrow_mut();
        let job = jobs.entry(id).or_default();
        job.may_be_accepted |= kind == Acknowledgement::Accept;
        if kind != Acknowledgement::Release {
            job.first_ended.get_or_insert_with(|| self.tick());
        }
    }

    /// Notes the success of a delivery's acknowledgement. Only a redrive lets a rejected job have another.
    pub(super) fn confirm(&self, id: u64, kind: Acknowledgement) {
        let mut jobs = self.jobs.borrow_mut();
        let job = jobs.entry(id).or_default();
        match kind {
            Acknowledgement::Accept => {
                assert!(!std::mem::replace(&mut job.is_accepted, true), "job {id} was accepted twice");
                let was_listed = self.ever_failed.borrow().contains(&job.position);
                assert!(
                    !job.is_rejected || was_listed,
                    "job {id} was rejected, and accepted without a redrive"
                );
            }
            Acknowledgement::Reject => job.is_rejected = true,
            _ => {}
        }
    }

    /// Checks that no job was received before the earlier ones of its key had ended or failed.
    pub(super) fn check_key_order(&self) {
        let jobs = self.jobs.borrow();
        let mut ordered: Vec<&Job> = jobs.values().collect();
        ordered.sort_by_key(|job| (job.key, job.position));
        for [earlier, later] in ordered.array_windows() {
            let is_related = (earlier.key, earlier.position.0) == (later.key, later.position.0);
            let has_ended = earlier.first_ended.is_some_and(|time| time < later.first_received);
            let has_failed = self.ever_failed.borrow().contains(&earlier.position);
            assert!(!is_related || has_ended || has_failed, "{later:?} has overtaken {earlier:?}");
        }
    }

    fn tick(&self) -> u64 {
        self.clock.replace(self.clock.get() + 1)
    }
}
