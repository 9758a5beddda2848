//! The remote tier (KIP-405): partition segments in an object store or a directory, and their metadata.
//!
//! This crate knows the store and a partition's remote segments, but no broker, network protocol or clock.
//!
//! - **Copying**: for a closed segment below the last stable offset, the leader writes a
//!   [`RemoteEvent::Segment`] in state `CopyStarted` to `__remote_log_metadata`, calls [`RemoteStore::copy`],
//!   and writes a [`RemoteEvent::Update`] to `CopyFinished`. After an error or a crash the segment is listed
//!   by [`RemotePartition::unfinished`]: delete it and copy it again under a new ID.
//! - **Metadata**: each broker replays the records into a [`RemotePartition`]. Given the log's leader epochs
//!   (from the log start offset on, not only the local ones), [`RemotePartition::log`] returns a
//!   [`RemoteLog`], an immutable value that can be read without a lock.
//! - **Reading**: call [`RemoteStore::read`] with that log. If the result's `aborted` list is incomplete, add
//!   the local log's aborted transactions.
//! - **Lookup by time**: call [`RemoteStore::find_by_timestamp`]. If it returns `None`, search the local log.
//! - **Retention**: on the leader, [`RemoteLog::expired`] returns the segments to delete and the new log
//!   start offset. For each of them, and for the `unfinished` and `superseded` ones, update to
//!   `DeleteStarted`, call [`RemoteStore::delete`], and update to `DeleteFinished`.
//! - **Orphans**: [`RemoteStore::remove_orphans`] removes the objects of segments that are [`RemotePartition::is_abandoned`].
//!
//! [`FileStore`] offers the same kinds of store to Iceberg tables.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod address;
mod cache;
mod clients;
mod error;
mod faults;
mod files;
pub mod http;
mod indexes;
mod metadata_record;
mod objects;
mod partition;
mod remote_log;
mod segment;
mod select;
mod store;
#[cfg(test)]
mod testing;
mod topic_id_partition;
mod uploads;
mod walk;

pub use address::AddressError;
pub use clients::Credentials;
pub use error::RemoteError;
pub use faults::{Faults, FaultyStore};
pub use files::{FileStore, S3Access, Upload};
pub use metadata_record::{
    PartitionDeleteState, RecordError, RemoteEvent, RemoteMetadataRecord, SegmentUpdate,
};
pub use partition::{RemotePartition, ReplayError};
pub use remote_log::{Expired, Piece, RemoteLog, Retention};
pub use segment::{RemoteSegment, SegmentState, epochs_between};
pub use store::{
    ListedObject, LogState, OpenError, Pace, ReadRequest, RemoteRead, RemoteStore, Removed, SegmentFiles,
    StoreOptions, StoredObject, StoredTopic,
};
pub use topic_id_partition::TopicIdPartition;
