//! The remote tier (KIP-405): segments of partitions in an object store or a folder, and what is known of them.
//!
//! Knows the store and the remote segments of a partition; no broker, no network protocol, no clock.
//!
//! - **A copy**, by the leader, of a closed segment below the last stable offset: write a [`RemoteEvent::Segment`] in state
//!   `CopyStarted` to `__remote_log_metadata`, then [`RemoteStore::copy`], then a [`RemoteEvent::Update`] to `CopyFinished`. After an
//!   error or a crash the segment is among [`RemotePartition::unfinished`]: delete it, and copy again under a new id.
//! - **What is known**: each broker replays the records into a [`RemotePartition`]; [`RemotePartition::log`] gives, for the leader epochs of
//!   the log (from the log's start on, not only the local ones), a [`RemoteLog`]: an immutable value to read from without a lock.
//! - **A read**: [`RemoteStore::read`] with that log. If its `aborted` are not complete, add those of the local log.
//! - **A look-up by time**: [`RemoteStore::find_by_timestamp`]; `None` means that the local log has to be asked.
//! - **Expiry**, by the leader: [`RemoteLog::expired`] says what goes and where the log starts then. For each segment, and for the
//!   `unfinished` and `superseded` ones: update to `DeleteStarted`, [`RemoteStore::delete`], update to `DeleteFinished`.
//! - **Orphans**: [`RemoteStore::remove_orphans`] removes the objects of segments that are [`RemotePartition::is_abandoned`].

mod address;
mod cache;
mod error;
mod faults;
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
pub use error::RemoteError;
pub use faults::{Faults, FaultyStore};
pub use metadata_record::{
    PartitionDeleteState, RecordError, RemoteEvent, RemoteMetadataRecord, SegmentUpdate,
};
pub use objects::Credentials;
pub use partition::{RemotePartition, ReplayError};
pub use remote_log::{Expired, Piece, RemoteLog, Retention};
pub use segment::{RemoteSegment, SegmentState, epochs_between};
pub use store::{
    ListedObject, LogState, OpenError, Pace, ReadRequest, RemoteRead, RemoteStore, Removed, SegmentFiles,
    StoreOptions, StoredObject, StoredTopic,
};
pub use topic_id_partition::TopicIdPartition;
