//! The log on disk: segments, indexes, checkpoints, flushing and recovery, in Kafka's own file formats. Synchronous.
//!
//! This crate knows nothing of roles, clusters or sockets. Each layer uses only those below it:
//!
//! ```text
//! scrub                        finds and repairs damage
//! cleaner                      compaction
//! log_manager                  log directories, their checkpoints, and the lock of each open log
//! log, flush                   one partition's log; group commit. Neither knows the other: they share `flush_target`
//! recovery, journal            opening a log after a stop; one sync for the tails of many logs
//! segment, producer_state, …   files and their formats
//! fs                           the file system: a real one on `platform`, or `sim_fs`
//! ```

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod batch_cursor;
mod boot_marker;
pub mod checkpoint;
pub mod cleaner;
mod damage;
pub mod epoch_cache;
mod error;
mod extent;
mod fault;
pub mod flush;
mod flush_target;
pub mod fs;
mod gaps;
mod index_file;
mod journal;
mod location;
pub mod log;
pub mod log_manager;
pub mod meta_properties;
mod moved_dir;
mod newest;
mod offset_index;
mod offset_ranges;
mod pace;
pub mod partition_metadata;
mod producer_replay;
mod producer_snapshots;
pub mod producer_state;
mod reader;
mod recovery;
mod reserve;
pub mod retention_clock;
pub mod scrub;
mod segment;
mod shared_config;
pub mod sim_fs;
mod sparse_batches;
pub mod stored_records;
mod summary;
mod time_index;
mod tombstones;
mod txn_index;
pub mod validate;
mod verify;
mod verifying;
pub mod wakeups;

pub use batch_cursor::BatchCursor;
pub use damage::Damage;
pub use extent::Extent;
pub use fault::Fault;
pub use log::{
    AppendError, AppendInfo, Log, LogConfig, LogRead, LogSlice, MissingRecords, OpenHint, ReadBounds,
    RecoveryReport, StorageError, TimestampOffset, first_record_at,
};
pub use log_manager::{LogListener, LogManager, ManagedLog};
pub use shared_config::{ConfigView, SharedConfig};
pub use tombstones::CopyPosition;
pub use txn_index::AbortedTxn;
