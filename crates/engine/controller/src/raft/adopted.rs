//! Writes the first log and snapshot of a controller that continues where Apache Kafka stopped.
//!
//! Kafka's offset n becomes entry n + 1, with the same epoch. Entry 0, in epoch 0, holds the voters, as in
//! every log. The snapshot has the contents of Kafka's latest one. The log has the rest, which may be
//! uncommitted; the quorum resolves that as after any other restart.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use model::{LeaderEpoch, Millis, Offset, TopicPartition, Uuid};
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;
use openraft::storage::{Snapshot, SnapshotMeta};
use storage::checkpoint::store_text;
use storage::fs::{Fs, Open};
use storage::{Log, LogConfig, OpenHint};

use super::batch::MetadataBatch;
use super::entry_batch::{encode, log_id};
use super::errors::invalid;
use super::log_store::METADATA_LOG_DIR;
use super::members::{Members, decode_members, info_of, key_of, voters};
use super::quorum_state::{QuorumState, State};
use super::snapshot::{ImageSnapshot, SnapshotFiles, SnapshotId};
use super::types::{Entry, ReplicaKey, StoredMembership, Vote};
use crate::kafka_entry::{EntryPayloadKind, KafkaEntry};
use crate::voters::Voter;

/// A file next to the log, present if the node votes with a directory id other than its directory's own.
const VOTER_DIRECTORY: &str = "voter-directory-id";

/// The state from which the new log continues.
#[derive(Debug)]
pub(crate) struct AdoptedState {
    pub(crate) image: MetadataImage,
    /// The offset after the last Kafka offset in the image. `epoch` is the epoch of that last offset.
    pub(crate) end_offset: Offset,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) time: Millis,
    pub(crate) voters: Vec<Voter>,
    /// The last epoch in which this node has voted.
    pub(crate) last_vote: LeaderEpoch,
}

/// An adopted log that is being written.
#[derive(Debug)]
pub(crate) struct AdoptedLog(Log);

impl AdoptedLog {
    /// Writes the snapshot and starts the log after it, in `dir/__cluster_metadata-0`, which must not exist.
    pub(crate) fn begin(fs: &Arc<dyn Fs>, dir: &Path, state: AdoptedState) -> io::Result<Self> {
        let AdoptedState { image, end_offset, epoch, time, voters, last_vote } = state;
        let dir = dir.join(METADATA_LOG_DIR);
        let nodes: BTreeMap<_, _> = voters.iter().map(|voter| (key_of(voter), info_of(voter))).collect();
        let members = Members::new(vec![nodes.keys().copied().collect()], nodes).map_err(invalid)?;
        let last = log_id(epoch, end_offset.0)?;
        let last_membership = StoredMembership::new(Some(log_id(LeaderEpoch(0), 0)?), members);
        let snapshot = Snapshot {
            meta: SnapshotMeta { last_log_id: Some(last), last_membership },
            snapshot: ImageSnapshot { image: Arc::new(image), time },
        };
        // Vote for no real candidate, because the node may already have voted for another in that epoch.
        let term = u64::try_from(last_vote.0.max(epoch.0)).map_err(invalid)?;
        let vote = (term > 0).then(|| Vote::new(term, ReplicaKey::default()));
        let state = State { vote, committed: Some(last), purged: Some(last) };
        QuorumState::open(&**fs, &dir)?.store(&**fs, state)?;
        let id = SnapshotId::of(&last)
            .ok_or_else(|| io::Error::other("snapshot offset or epoch is out of range"))?;
        SnapshotFiles::new(Arc::clone(fs), dir.clone()).store(id, &snapshot)?;
        let hint = OpenHint { recovery_point: None, log_start_offset: None, clean_shutdown: false };
        let partition = TopicPartition::new("__cluster_metadata", 0);
        let (topic_id, config) = (Uuid::METADATA_TOPIC_ID, LogConfig::default());
        let opened = Log::open(Arc::clone(fs), dir, partition, topic_id, config, hint, time);
        let (mut log, _) = opened.map_err(io::Error::other)?;
        log.truncate_fully_and_start_at(id.end_offset, time).map_err(io::Error::other)?;
        Ok(Self(log))
    }

    /// Appends the next entry of Kafka's log.
    pub(crate) fn append(&mut self, entry: KafkaEntry) -> io::Result<()> {
        let KafkaEntry { offset, epoch, time, meaning } = entry;
        let payload = match meaning {
            EntryPayloadKind::Records(records) => {
                EntryPayload::Normal(MetadataBatch::encode(&records).map_err(invalid)?)
            }
            EntryPayloadKind::Voters(voters) => {
                let nodes: BTreeMap<_, _> =
                    voters.iter().map(|voter| (key_of(voter), info_of(voter))).collect();
                let members = Members::new(vec![nodes.keys().copied().collect()], nodes);
                EntryPayload::Membership(members.map_err(invalid)?)
            }
            EntryPayloadKind::Nothing => EntryPayload::Blank,
        };
        let batch = encode(&Entry::new(log_id(epoch, offset.0 + 1)?, payload), time)?;
        self.0.append_as_follower(batch, time).map(drop).map_err(io::Error::other)
    }

    /// Closes the log. On return, everything is durable except the directory's own entry.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        self.0.close_clean().map_err(io::Error::other)
    }
}

/// Decodes the voters from Kafka's VotersRecord.
pub(crate) fn read_voters(record: Bytes) -> io::Result<Vec<Voter>> {
    decode_members(record).map(|members| voters(&members))
}

/// Durably records the directory id with which the node votes, beside its metadata log.
pub(crate) fn write_voter_directory(fs: &dyn Fs, dir: &Path, id: Uuid) -> io::Result<()> {
    let path = dir.join(METADATA_LOG_DIR).join(VOTER_DIRECTORY);
    store_text(fs, &path, &format!("{id}\n")).map_err(io::Error::other)
}

/// Returns the directory id with which the node whose metadata log is in `dir` votes, if it differs from the
/// directory's own.
pub(crate) fn voter_directory(fs: &dyn Fs, dir: &Path) -> io::Result<Option<Uuid>> {
    let path: PathBuf = dir.join(METADATA_LOG_DIR).join(VOTER_DIRECTORY);
    let file = match fs.open(&path, Open::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    let mut text = [0; 64];
    let read = file.read_at(&mut text, 0)?;
    let id = String::from_utf8_lossy(&text[..read]).trim().parse();
    id.map(Some)
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, format!("{}: {error}", path.display())))
}
