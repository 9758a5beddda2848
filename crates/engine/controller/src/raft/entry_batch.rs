//! Converts between Raft entries and record batches.
//!
//! ```text
//! base offset             index
//! partition leader epoch  term
//! attributes              control, unless it holds metadata records
//! records                 Normal      no keys · a metadata record each, all at the batch's offset
//!                         Blank       key type 2 (LeaderChange) · LeaderChangeMessage
//!                         Membership  key type 6 (KRaftVoters)  · VotersRecord
//! ```
//!
//! `members` describes how a membership is encoded in the VotersRecord.

use std::io;

use bytes::Bytes;
use metadata::MetadataRecord;
use model::batch::check_crc;
use model::control::ControlRecordType;
use model::{BATCH_HEADER_LEN, BatchBuilder, BatchHeader, Batches, LeaderEpoch, Millis, Offset, Records};
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;
use openraft::vote::RaftLeaderId as _;
use protocol::Message as _;
use protocol::records::data::leader_change_message::LeaderChangeMessage;

use super::batch::MetadataBatch;
use super::errors::{damaged, invalid};
use super::members::{decode_members, encode_members, voters};
use super::types::{Entry, LogId, Meta, ReplicaKey};
use crate::voters::Voter;

/// Encodes `entry` as a batch.
///
/// # Errors
/// `InvalidInput` if the index, term or size does not fit the batch format.
pub(super) fn encode(entry: &Entry, now: Millis) -> io::Result<Bytes> {
    let log_id = entry.log_id();
    let index = i64::try_from(log_id.index()).map_err(invalid)?;
    let term = i32::try_from(term(&log_id)).map_err(invalid)?;
    let (index, term) = (Offset(index), LeaderEpoch(term));
    let (kind, value) = match &entry.payload {
        EntryPayload::Normal(batch) => return batch.to_batch(index, term, now),
        EntryPayload::Blank => {
            let message = LeaderChangeMessage { leader_id: -1, ..LeaderChangeMessage::default() };
            (ControlRecordType::LeaderChange, message.to_bytes(0).map_err(invalid)?)
        }
        EntryPayload::Membership(members) => (ControlRecordType::KRaftVoters, encode_members(members)?),
    };
    let mut batch = BatchBuilder::new().with_base_offset(index).with_leader_epoch(term).control();
    batch.push(now.0, Some(&kind.key()), Some(&value), &[]);
    Ok(batch.build())
}

/// Decodes the entry in `batch`, whose CRC was checked when it was written or recovered.
///
/// # Errors
/// `InvalidData` when it is not a batch that [`encode`] wrote.
pub(super) fn decode(header: &BatchHeader, batch: &[u8]) -> io::Result<Entry> {
    let records = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
    let payload = if header.attributes.is_control() {
        let record =
            Records::new(records, header.records_count).next().ok_or_else(|| damaged("no record"))?;
        let record = record.map_err(|error| damaged(&error.to_string()))?;
        match ControlRecordType::of_key(record.key).map_err(|error| damaged(&error.to_string()))? {
            ControlRecordType::LeaderChange => EntryPayload::Blank,
            ControlRecordType::KRaftVoters => {
                let value = record.value.ok_or_else(|| damaged("no value"))?;
                EntryPayload::Membership(decode_members(Bytes::copy_from_slice(value))?)
            }
            other => return Err(damaged(&format!("unexpected control record {other:?}"))),
        }
    } else {
        EntryPayload::Normal(MetadataBatch::of(Bytes::copy_from_slice(records), header.records_count))
    };
    let log_id = log_id(header.partition_leader_epoch, header.base_offset.0)?;
    Ok(Entry::new(log_id, payload))
}

/// The contents of an entry that matter to an observer.
#[derive(Debug)]
pub(crate) struct CommittedEntry {
    pub(crate) offset: Offset,
    pub(crate) records: Vec<MetadataRecord>,
    /// The voter set from this entry on, if it changes.
    pub(crate) voters: Option<Vec<Voter>>,
}

/// Decodes the entries in these batches.
///
/// # Errors
/// `InvalidData` if the batches are corrupt.
pub(crate) fn read_entries(batches: &[u8]) -> io::Result<Vec<CommittedEntry>> {
    let mut read = Vec::new();
    let mut rest = Batches::new(batches);
    for batch in rest.by_ref() {
        let (header, batch) = batch.map_err(invalid)?;
        check_crc(batch).map_err(|error| damaged(&error.to_string()))?;
        let entry = decode(&header, batch)?;
        let (records, voters) = match entry.payload {
            EntryPayload::Normal(batch) => (batch.decode()?, None),
            EntryPayload::Membership(members) => (Vec::new(), Some(voters(&members))),
            EntryPayload::Blank => (Vec::new(), None),
        };
        read.push(CommittedEntry { offset: header.base_offset, records, voters });
    }
    if rest.rest().is_empty() { Ok(read) } else { Err(damaged("truncated batch")) }
}

/// Returns the id of the entry with this term and index.
pub(super) fn log_id(term: LeaderEpoch, index: i64) -> io::Result<LogId> {
    let term = u64::try_from(term.0).map_err(invalid)?;
    let index = u64::try_from(index).map_err(invalid)?;
    // Only the term of a committed leader is kept.
    let leader = openraft::alias::LeaderIdOf::<Meta>::new(term, ReplicaKey::default());
    Ok(LogId::new(leader.to_committed(), index))
}

pub(super) fn term(log_id: &LogId) -> u64 {
    **log_id.committed_leader_id()
}
