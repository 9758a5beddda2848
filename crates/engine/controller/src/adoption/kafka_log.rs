//! Reads the files of Apache Kafka's metadata log without changing them: the latest snapshot and the batches
//! after it.
//!
//! The log may end in a torn batch, which was being written during a crash and was never acknowledged. It is
//! ignored, as in Kafka. Any other corruption is an error.

use std::io;
use std::path::{Path, PathBuf};

use bytes::{Buf as _, BytesMut};
use model::batch::check_crc;
use model::{BatchError, BatchHeader, LeaderEpoch, Offset};
use storage::fs::{File, Fs, Open};

use crate::raft::{SnapshotId, snapshot_ids};

/// Size of each read.
const READ_BYTES: usize = 1 << 20;
/// Kafka writes batches of up to 8 MiB.
const BATCH_BYTES_MAX: usize = 64 << 20;
const TEXT_BYTES_MAX: usize = 4096;
const QUORUM_STATE: &str = "quorum-state";

/// A callback that receives each batch whose checksum is valid.
pub(super) type BatchCallback<'a> = dyn FnMut(&BatchHeader, &[u8]) -> io::Result<()> + 'a;

/// The files of a Kafka metadata log, identified by their names.
#[derive(Debug)]
pub(super) struct KafkaLog<'a> {
    fs: &'a dyn Fs,
    dir: &'a Path,
    pub(super) snapshot: Option<SnapshotId>,
    /// The base offsets of the segments, sorted.
    segments: Vec<Offset>,
    /// The last epoch in which this node voted, led or followed.
    pub(super) epoch: LeaderEpoch,
}

/// The point at which a file's valid batches end, if that is before the end of the file.
struct Damage {
    position: u64,
    reason: BatchError,
    /// Whether a valid batch exists at any position after the damaged one, whose length field may itself be
    /// corrupt.
    is_followed: bool,
}

impl<'a> KafkaLog<'a> {
    pub(super) fn open(fs: &'a dyn Fs, dir: &'a Path) -> io::Result<Self> {
        let names = fs.read_dir(dir)?;
        let base_offset = |name: &String| {
            let digits = name.strip_suffix(".log").filter(|digits| digits.len() == 20)?;
            digits.parse().ok().map(Offset)
        };
        let mut segments: Vec<Offset> = names.iter().filter_map(base_offset).collect();
        segments.sort_unstable();
        let epoch =
            if names.iter().any(|name| name == QUORUM_STATE) { epoch(fs, dir)? } else { LeaderEpoch(0) };
        Ok(Self { fs, dir, snapshot: snapshot_ids(&names).last().copied(), segments, epoch })
    }

    /// Passes each batch of the latest snapshot to `take`.
    pub(super) fn snapshot_batches(&self, take: &mut BatchCallback<'_>) -> io::Result<()> {
        let Some(SnapshotId { end_offset, epoch }) = self.snapshot else { return Ok(()) };
        let path = self.dir.join(format!("{:020}-{:010}.checkpoint", end_offset.0, epoch.0));
        match self.batches(&path, take)? {
            None => Ok(()),
            Some(damage) => Err(damage.error(&path)),
        }
    }

    /// Passes each batch from offset `from` on to `take`. Returns the log end offset, or `from` if the log
    /// ends earlier.
    pub(super) fn batches_from(&self, from: Offset, take: &mut BatchCallback<'_>) -> io::Result<Offset> {
        let mut next = from;
        if self.segments.first().is_some_and(|first| *first > from) {
            return Err(self.gap(from, self.segments[0]));
        }
        for (index, base_offset) in self.segments.iter().enumerate() {
            let follower = self.segments.get(index + 1);
            if follower.is_some_and(|follower| *follower <= from) {
                continue;
            }
            let path = self.dir.join(format!("{:020}.log", base_offset.0));
            let damage = self.batches(&path, &mut |header, batch| {
                if header.next_offset() <= from {
                    return Ok(());
                }
                if header.base_offset != next {
                    return Err(self.gap(next, header.base_offset));
                }
                next = header.next_offset();
                take(header, batch)
            })?;
            match damage {
                Some(damage) if damage.is_followed || follower.is_some() => return Err(damage.error(&path)),
                Some(Damage { position, reason, .. }) => {
                    tracing::info!(path = %path.display(), position, %reason, "ignoring an incomplete batch at the end of the metadata log");
                }
                None => {}
            }
        }
        Ok(next)
    }

    fn gap(&self, expected: Offset, found: Offset) -> io::Error {
        damaged(self.dir, &format!("offset {expected} is missing; the next batch starts at {found}"))
    }

    fn batches(&self, path: &Path, take: &mut BatchCallback<'_>) -> io::Result<Option<Damage>> {
        let file = self.fs.open(path, Open::Read)?;
        let mut reader = Reader::new(&*file);
        loop {
            match reader.batch()? {
                Ok(header) => {
                    take(&header, &reader.ahead[..header.size()])?;
                    reader.skip(header.size());
                }
                Err(_) if reader.ahead.is_empty() => return Ok(None),
                Err(reason) => {
                    let position = reader.position;
                    return Ok(Some(Damage { position, reason, is_followed: reader.finds_another()? }));
                }
            }
        }
    }
}

/// Reads a file sequentially, buffering only as far as the current batch requires.
struct Reader<'a> {
    file: &'a dyn File,
    piece: Vec<u8>,
    /// The bytes that have been read from `position` on.
    ahead: BytesMut,
    position: u64,
    has_ended: bool,
}

impl<'a> Reader<'a> {
    fn new(file: &'a dyn File) -> Self {
        Self { file, piece: vec![0; READ_BYTES], ahead: BytesMut::new(), position: 0, has_ended: false }
    }

    /// Parses the batch at the current position, reading as much as is needed to validate it.
    fn batch(&mut self) -> io::Result<Result<BatchHeader, BatchError>> {
        loop {
            let whole = whole_batch(&self.ahead);
            let is_cut = matches!(whole, Err(BatchError::Truncated));
            if !is_cut || self.has_ended || self.ahead.len() > BATCH_BYTES_MAX {
                return Ok(whole);
            }
            let read = self.file.read_at(&mut self.piece, self.position + self.ahead.len() as u64)?;
            self.ahead.extend_from_slice(&self.piece[..read]);
            self.has_ended = read == 0;
        }
    }

    fn skip(&mut self, bytes: usize) {
        self.ahead.advance(bytes);
        self.position += bytes as u64;
    }

    /// Tries every later position and returns whether a valid batch starts at any of them.
    fn finds_another(&mut self) -> io::Result<bool> {
        while !self.ahead.is_empty() {
            self.skip(1);
            if self.batch()?.is_ok() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the header of the first batch if that batch is complete and its checksum is valid.
fn whole_batch(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let header = BatchHeader::parse(bytes)?;
    let batch = bytes.get(..header.size()).ok_or(BatchError::Truncated)?;
    check_crc(batch)?;
    Ok(header)
}

impl Damage {
    fn error(&self, path: &Path) -> io::Error {
        damaged(path, &format!("the batch at position {} is damaged: {}", self.position, self.reason))
    }
}

/// Reads the epoch from `quorum-state`, which looks like
/// `{"leaderId":1,"leaderEpoch":17,"votedId":-1,"data_version":0}`.
fn epoch(fs: &dyn Fs, dir: &Path) -> io::Result<LeaderEpoch> {
    let path: PathBuf = dir.join(QUORUM_STATE);
    let mut text = vec![0; TEXT_BYTES_MAX];
    let read = fs.open(&path, Open::Read)?.read_at(&mut text, 0)?;
    let text = String::from_utf8_lossy(&text[..read]);
    let number = text.split_once("\"leaderEpoch\"").and_then(|(_, rest)| rest.trim_start().strip_prefix(':'));
    let digits = number.map(|number| number.trim_start().split(|c: char| !c.is_ascii_digit()).next());
    let epoch = digits.flatten().and_then(|digits| digits.parse().ok());
    epoch.map(LeaderEpoch).ok_or_else(|| damaged(&path, "it has no leaderEpoch"))
}

pub(super) fn damaged(path: &Path, reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{}: {reason}", path.display()))
}
