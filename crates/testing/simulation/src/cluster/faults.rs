//! Injects and repairs faults.

use std::io::IoSlice;
use std::path::Path;

use platform::Errno;
use storage::fs::{Fs as _, Open};
use storage::sim_fs::SimFs;

use super::nodes::Timer;
use super::process::LOG_DIR;
use super::{Event, World};

const BOOT_ID: &str = platform::host::BOOT_ID_PATH;

/// A fault that must be repaired later.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    Links,
    FullDisk(usize),
    Clock(usize),
}

pub(super) fn new_disk() -> SimFs {
    let disk = SimFs::new();
    disk.set_flushes_manually(true);
    disk.create_dir_all(Path::new(LOG_DIR)).unwrap();
    disk.create_dir_all(Path::new(BOOT_ID).parent().unwrap()).unwrap();
    boot(&disk, 0);
    disk
}

/// Simulates a boot by writing a new boot ID.
fn boot(disk: &SimFs, number: u64) {
    let path = Path::new(BOOT_ID);
    drop(disk.remove_file(path));
    let file = disk.open(path, Open::CreateNew).unwrap();
    file.write_at(&[IoSlice::new(format!("boot-{number}\n").as_bytes())], 0).unwrap();
    disk.sync_all();
}

impl World {
    pub(super) fn inject_fault(&mut self) {
        if self.faults_stopped {
            return;
        }
        let wait = self.rng.between(100, 3_000);
        self.after(wait, Event::InjectFault);
        let node = self.rng.below(self.nodes.len());
        let kind = self.rng.below(21_usize);
        self.trace.note(self.now, format_args!("fault {kind} at {node}"));
        match kind {
            0..=3 => self.kill(node),
            4 | 5 => self.cut_power(node),
            6 => (0..self.nodes.len()).for_each(|node| self.kill(node)),
            7 => (0..self.nodes.len()).for_each(|node| self.cut_power(node)),
            8..=11 => self.cut_links(node),
            12 => {
                self.delay_max_ms = self.rng.between(20, 400);
                self.schedule_repair(Fault::Links);
            }
            13 => {
                let bytes = self.rng.below(3_000_u64);
                self.nodes[node].disk.set_capacity(Some(self.nodes[node].disk.used_bytes() + bytes));
                self.schedule_repair(Fault::FullDisk(node));
            }
            14 => {
                let after = self.rng.below(4_u64);
                self.nodes[node].disk.fail_sync(after, Errno::IO);
            }
            15 => {
                let after = self.rng.below(6_u64);
                self.nodes[node].disk.fail_write(after, Errno::IO);
            }
            16 => {
                self.nodes[node].skew_ms = self.rng.between(-3_600_000, 3_600_000);
                self.schedule_repair(Fault::Clock(node));
            }
            17 | 18 => {
                self.nodes[node].frozen_until = self.now + self.rng.between(50, 4_000);
                self.check_leader();
            }
            19 => self.replace_disk(node),
            _ => {
                if let Some(process) = &mut self.nodes[node].process {
                    process.stopping_since.get_or_insert(self.now);
                }
            }
        }
    }

    fn schedule_repair(&mut self, fault: Fault) {
        let wait = self.rng.between(100, 4_000);
        self.after(wait, Event::Repair(fault));
    }

    pub(super) fn repair(&mut self, fault: Fault) {
        match fault {
            Fault::Links => {
                self.cut.iter_mut().for_each(|from| from.fill(false));
                self.delay_max_ms = 4;
            }
            Fault::FullDisk(node) => self.nodes[node].disk.set_capacity(None),
            Fault::Clock(node) => self.nodes[node].skew_ms = 0,
        }
    }

    /// Cuts the node's links in both directions or in one, or cuts a single link.
    fn cut_links(&mut self, node: usize) {
        let kind = self.rng.below(4_usize);
        let only = self.rng.below(self.nodes.len());
        for other in 0..self.nodes.len() {
            if kind == 3 && other != only || other == node {
                continue;
            }
            self.cut[node][other] |= kind != 1;
            self.cut[other][node] |= kind != 2;
        }
        self.check_leader();
        self.schedule_repair(Fault::Links);
    }

    /// Kills the process. Its writes survive.
    pub(super) fn kill(&mut self, node: usize) {
        if self.nodes[node].process.is_none() {
            return;
        }
        // Switch to a copy of the disk, so that the dying process cannot write any more.
        self.nodes[node].disk = self.nodes[node].disk.crash_of_process();
        self.gone(node);
    }

    /// Cuts the power. Unsynced writes may or may not survive.
    fn cut_power(&mut self, node: usize) {
        if self.settings.flush_messages != 1 {
            // Without `flush.messages=1`, records in the page cache are not guaranteed to survive a power
            // loss.
            return self.kill(node);
        }
        let seed = self.rng.next_u64();
        let disk = self.nodes[node].disk.crash(seed);
        self.nodes[node].boot += 1;
        boot_again(&disk, self.nodes[node].boot);
        self.nodes[node].disk = disk;
        self.gone(node);
    }

    /// Gives the node an empty disk, unless it is the only ISR member of a partition.
    fn replace_disk(&mut self, node: usize) {
        let id = self.nodes[node].id;
        let has_another = |key| {
            let partition = self.oracle.partition(key);
            partition.is_none_or(|partition| partition.isr.iter().any(|member| *member != id))
        };
        if !self.settings.keeps_eligible
            || (self.settings.flush_messages, self.settings.min_insync_replicas) != (1, 2)
            || self.replaced.is_some()
            || !self.oracle.keys().into_iter().all(has_another)
        {
            return;
        }
        self.trace.note(self.now, format_args!("{node} gets an empty disk"));
        self.nodes[node].disk = new_disk();
        self.replaced = Some(node);
        self.gone(node);
    }

    fn gone(&mut self, node: usize) {
        self.nodes[node].process = None;
        self.nodes[node].frozen_until = 0;
        self.check_leader();
        let (process_id, delay) = (self.process_id(node), self.rng.between(20, 3_000));
        self.timer_after(delay, process_id, Timer::Restart);
    }

    /// Repairs all faults and stops injecting new ones.
    pub(super) fn calm(&mut self) {
        self.faults_stopped = true;
        self.repair(Fault::Links);
        for node in 0..self.nodes.len() {
            self.nodes[node].disk.heal();
            self.repair(Fault::FullDisk(node));
            self.repair(Fault::Clock(node));
            self.nodes[node].frozen_until = 0;
        }
    }
}

fn boot_again(disk: &SimFs, number: u64) {
    disk.create_dir_all(Path::new(BOOT_ID).parent().unwrap()).unwrap();
    disk.create_dir_all(Path::new(LOG_DIR)).unwrap();
    boot(disk, number);
}
