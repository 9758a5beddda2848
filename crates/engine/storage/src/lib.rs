//! The log on disk: segments, indexes, checkpoints, flushing and recovery, in Kafka's own file formats. Synchronous.
//!
//! This crate knows nothing of roles, clusters or sockets.

pub mod checkpoint;
pub mod cleaner;
pub mod epoch_cache;
mod fault;
pub mod flush;
pub mod fs;
mod index_file;
mod journal;
pub mod log;
pub mod log_manager;
pub mod meta_properties;
mod moved_dir;
mod offset_index;
pub mod partition_metadata;
pub mod producer_state;
mod reader;
mod recovery;
mod reserve;
pub mod retention_clock;
mod segment;
pub mod sim_fs;
pub mod stored_records;
mod time_index;
mod txn_index;
pub mod validate;
pub mod wakeups;

pub use fault::Fault;
pub use log::{
    AppendError, AppendInfo, Log, LogConfig, LogRead, LogSlice, MissingRecords, OpenHint, RecoveryReport,
    StorageError, TimestampOffset, first_record_at,
};
pub use log_manager::{LogListener, LogManager, ManagedLog};
pub use txn_index::AbortedTxn;
