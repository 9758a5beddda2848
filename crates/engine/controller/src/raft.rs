//! Wraps openraft behind concrete types. Nothing outside this module refers to it.
//!
//! ```text
//! controller ── propose ──▶ node ──▶ openraft ── append ──▶ log_store ──▶ __cluster_metadata-0
//!                                        │                      └ log_thread: fsync, then "flushed"
//!                                        ├─ committed ──▶ state_machine ──▶ image, delta ──▶ publisher
//!                                        └─ network ──▶ messages ──▶ transport ──▶ requests of another node
//! ```
//!
//! One Raft entry is one record batch: its index is the batch's base offset, and its term is the partition
//! leader epoch. The batch holds the metadata records of one command, so an entry is atomic and no second
//! index is needed. Blank and membership entries are control batches. Entries that have been deleted from the
//! log are covered by a `snapshot`. `adopted` starts a log where Apache Kafka stopped.

mod activity;
mod addresses;
mod adopted;
mod batch;
mod connect_failures;
mod entry_batch;
mod errors;
mod first_voters;
mod followers;
mod formation;
mod generation;
mod heartbeats;
mod last_state;
mod log_store;
mod log_thread;
mod lost_state;
mod members;
mod messages;
mod network;
mod node;
mod quorum_state;
mod recovery;
mod requests;
mod runtime;
mod snapshot;
mod state_machine;
mod supported_features;
mod types;
mod voter_changes;
mod voter_sync;

#[cfg(test)]
mod quorum_tests;
#[cfg(test)]
mod suite;

pub(crate) use adopted::{AdoptedLog, AdoptedState, read_voters, voter_directory, write_voter_directory};
pub use connect_failures::ConnectFailure;
pub(crate) use entry_batch::{CommittedEntry, read_entries};
pub use first_voters::write_first_voters;
pub(crate) use generation::generation_of;
pub(crate) use last_state::LastState;
pub(crate) use log_store::METADATA_LOG_DIR;
pub(crate) use node::{NodeOptions, RaftError, RaftNode, VoterProgress};
pub(crate) use quorum_state::QUORUM_STATE;
pub use recovery::QuorumRecovery;
pub(crate) use snapshot::{
    SnapshotBatches, SnapshotFiles, SnapshotReader, parse_snapshot_name, snapshot_ids,
};
pub use snapshot::{SnapshotId, SnapshotOptions};
