//! Log compaction: keeps the newest record of each key.
//!
//! ```text
//! choose the log with the largest dirty ratio
//!   ─▶ find the newest record of each key                    run/key_scan.rs, in memory of a fixed size
//!   ─▶ for each group of segments                            groups.rs
//!        read them, write the retained records               batch_reader.rs, filter.rs, output.rs
//!        put the new segment in the place of the group       swap.rs
//!   ─▶ note how far it is clean                              cleaner-offset-checkpoint
//! ```
//!
//! Record order and offsets are preserved. Records that are not durable, not stable or in the active segment
//! are left alone.
//!
//! Compaction does not stall appends: it takes the log's lock only to inspect state and to rename files, and
//! reads and writes no data under it.

pub(crate) mod batch_reader;
mod copies;
mod filter;
mod groups;
mod key_file;
mod log_cleaner;
mod newest;
mod offset_map;
pub(crate) mod output;
mod run;
pub(crate) mod swap;
mod transactions;

use crate::error::StorageError;
use crate::log::CleaningChanged;
use crate::log_manager::LogGone;

pub use crate::log::Candidate;
pub use crate::pace::Pace;
pub(crate) use filter::empty_batch;
pub use log_cleaner::{CleanedLog, CleanerOptions, CleanerReport, LogCleaner, Uncleanable};
pub use run::RunStats;

/// The reason a compaction run ended early. Segments that it had already swapped in are kept.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CleanError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("a segment was removed or truncated, or a new copy needs its tombstones")]
    Changed,
    #[error("the log was deleted")]
    Gone,
    #[error("the cleaner is stopping")]
    Stopping,
}

impl From<CleaningChanged> for CleanError {
    fn from(_: CleaningChanged) -> Self {
        Self::Changed
    }
}

impl From<LogGone> for CleanError {
    fn from(_: LogGone) -> Self {
        Self::Gone
    }
}

#[cfg(test)]
mod tests;
