//! Simulates whole clusters from a seed. The nodes are those that `ottla serve` starts, on the machines of `virtual-os` and on
//! disks that lose unsynced data.
//!
//! ```text
//! seed ─▶ plan ─▶ scenario:  nodes start ─▶ workloads and faults ─▶ repair ─▶ convergence ─▶ final checks ─▶ reuse
//!                                               │ what clients were told, and what they read      │
//!                                               └──────────────────▶ ledger ◀─────────────────────┘
//! ```
//!
//! The faults are a script, which is drawn first. `twins` is a second scenario, for idle partitions, `calm` a third, which spans days,
//! `bursts` a fourth, for busy disks and voluntary handovers, and `drills` a fifth, for the alerts.
//!
//! Each seed runs in a process of its own (`runner`). A violation is a panic, which ends the process with its `history`.
//! `docs/development/testing.md` has the commands.
#![cfg(test)]
#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(clippy::async_yields_async, reason = "a workload returns its final check")]

mod alarms;
mod availability;
mod bursts;
mod calm;
mod clients;
mod clocks;
mod convergence;
mod disk;
mod drills;
mod faults;
mod focus;
mod history;
mod ledger;
mod lookups;
mod marks;
mod nodes;
mod object_store;
mod plan;
mod random;
mod reassignments;
mod recovery;
mod rehearsals;
mod restore;
mod reuse;
mod runner;
mod scenario;
mod seeds;
mod twins;
mod workloads;
mod world;
