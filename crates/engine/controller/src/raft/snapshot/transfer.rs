//! Transfers a snapshot from the leader to a voter that needs purged entries.
//!
//! The snapshot's batches are sent one at a time, each after the previous one was accepted. The voter builds
//! the image as they arrive, so neither side holds more than one batch in memory. openraft restarts a
//! transfer that fails.

use std::io;

use bytes::Bytes;
use openraft::raft::SnapshotResponse;
use parking_lot::Mutex;
use protocol::Message as _;
use protocol::quorum as wire;

use super::batches::{SnapshotBatches, SnapshotReader};
use super::{SnapshotId, StateSnapshot};
use crate::raft::messages::{id_from_wire, id_to_wire, vote_from_wire, vote_to_wire};
use crate::raft::types::{LogId, Meta, Vote};

/// An encoded chunk, and whether it is the last.
pub(in crate::raft) struct Chunk {
    pub(in crate::raft) body: Bytes,
    pub(in crate::raft) is_last: bool,
}

/// Lazily produces the messages that carry a snapshot.
pub(in crate::raft) fn pieces<'a>(
    vote: &'a Vote,
    snapshot: &'a StateSnapshot,
) -> io::Result<impl Iterator<Item = io::Result<Chunk>> + Send + 'a> {
    let last =
        snapshot.meta.last_log_id.ok_or_else(|| io::Error::other("the snapshot has no last log id"))?;
    let id =
        SnapshotId::of(&last).ok_or_else(|| io::Error::other("snapshot offset or epoch is out of range"))?;
    let mut batches = SnapshotBatches::new(id, snapshot)?.peekable();
    let mut position = 0;
    Ok(std::iter::from_fn(move || {
        let batch = batches.next()?;
        let is_last = batches.peek().is_none();
        let piece = batch.and_then(|bytes| {
            let len = bytes.len();
            let message = wire::SnapshotRequest {
                vote: vote_to_wire(vote)?,
                last_log_id: id_to_wire(Some(&last))?,
                position,
                is_last,
                bytes,
                ..wire::SnapshotRequest::default()
            };
            position += i64::try_from(len).map_err(io::Error::other)?;
            Ok(Chunk { body: message.to_bytes(0).map_err(io::Error::other)?, is_last })
        });
        Some(piece)
    }))
}

pub(in crate::raft) fn answer_from_wire(body: Bytes) -> io::Result<SnapshotResponse<Meta>> {
    let answer = wire::SnapshotResponse::from_bytes(body, 0).map_err(io::Error::other)?;
    Ok(SnapshotResponse::new(vote_from_wire(&answer.vote)?))
}

/// The snapshot that this voter is receiving.
#[derive(Debug, Default)]
pub(in crate::raft) struct Incoming(Mutex<Option<PartialSnapshot>>);

#[derive(Debug)]
struct PartialSnapshot {
    vote: Vote,
    last: LogId,
    position: i64,
    reader: SnapshotReader,
}

impl Incoming {
    /// Consumes a chunk. Returns the snapshot if the chunk was the last.
    pub(in crate::raft) fn take(
        &self,
        cluster_id: &str,
        piece: &wire::SnapshotRequest,
    ) -> io::Result<Option<StateSnapshot>> {
        let vote = vote_from_wire(&piece.vote)?;
        let last = id_from_wire(&piece.last_log_id)?.ok_or_else(|| refused("it has no last log id"))?;
        let id = SnapshotId::of(&last).ok_or_else(|| refused("offset or epoch is out of range"))?;
        if i64::from(id.epoch.0) > piece.vote.term {
            return Err(refused("its epoch is newer than the sender's"));
        }
        let mut slot = self.0.lock();
        if piece.position == 0 {
            let reader = SnapshotReader::new(cluster_id, id);
            *slot = Some(PartialSnapshot { vote, last, position: 0, reader });
        }
        // The partial snapshot is put back only if this chunk is accepted. Without the chunk it is useless.
        let mut arriving = slot.take().ok_or_else(|| refused("the first chunk is missing"))?;
        if (arriving.vote, arriving.last, arriving.position) != (vote, last, piece.position) {
            return Err(refused("it is out of sequence"));
        }
        arriving.reader.push(&piece.bytes)?;
        if piece.is_last {
            return arriving.reader.finish().map(Some);
        }
        arriving.position += i64::try_from(piece.bytes.len()).map_err(io::Error::other)?;
        *slot = Some(arriving);
        Ok(None)
    }
}

fn refused(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("rejected snapshot chunk: {reason}"))
}
