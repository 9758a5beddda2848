//! The view of a log whose disk fails, or changes what it stores.

use std::path::PathBuf;
use std::sync::Arc;

use model::{BatchBuilder, Batches, ErrorCode, Millis};
use storage::ManagedLog;
use storage::log::{LogConfig, TRUST_MS};
use storage::sim_fs::SimFs;

use super::*;
use crate::partition::{FetchIsolation, Partition};
use crate::testing::{NOW, TOPIC_ID, append, follower};

const VIEW: ConsumerView = ConsumerView { filler: Filler::Marker };
/// A time at which the batches that were written at `NOW` are no longer trusted.
const LATER: Millis = Millis(NOW.0 + TRUST_MS.cast_signed());
/// The position of the lowest byte of a batch's length.
const LENGTH_AT: usize = 11;

struct Replica {
    fs: SimFs,
    partition: Arc<Partition>,
    log: Arc<ManagedLog>,
}

impl Replica {
    fn new() -> Self {
        let fs = SimFs::new();
        let partition = follower(&fs, LogConfig::default());
        let logs = partition.log_manager();
        let log = logs.get_or_create(partition.id(), TOPIC_ID, LogConfig::default(), NOW).unwrap();
        Self { fs, partition, log }
    }

    /// Creates a log with empty batches at offsets 0 and 2, and records at 1 and 3.
    fn compacted() -> Self {
        let replica = Self::new();
        for offset in [0, 2] {
            let header = BatchHeader::parse(&batch(offset)).unwrap();
            let empty = Filler::EmptyBatch.batch(Offset(offset), &header);
            replica.log.lock().unwrap().append_as_follower(empty, NOW).unwrap();
            append(&replica.log, offset + 1..offset + 2, LeaderEpoch(0));
        }
        replica.fs.sync_all();
        replica
    }

    /// Appends a batch that is too large to keep a copy of.
    fn append_large(&self, offset: i64, now: Millis) {
        self.log.lock().unwrap().append_as_follower(batch(offset), now).unwrap();
    }

    fn flip_bit(&self, position: usize) {
        let segment: PathBuf = self.log.dir().path().join("orders-0/00000000000000000000.log");
        self.fs.flip_bits(&segment, position, 0x40).unwrap();
    }

    fn locate(&self, offset: i64, now: Millis) -> Result<PartitionRead, PartitionError> {
        self.log.set_high_watermark(self.log.lock().unwrap().log_end_offset());
        let request = ReadRequest::by_leader(Offset(offset), 1 << 20);
        let request = ReadRequest { isolation: FetchIsolation::HighWatermark, ..request };
        VIEW.locate(request, |it| self.partition.read_replica(it, now))
    }

    /// Returns the base offsets of the batches that a consumer gets.
    fn consume(&self, offset: i64, now: Millis) -> Result<Vec<i64>, ErrorCode> {
        let read = self.locate(offset, now).map_err(|error| error.error_code())?;
        let parts = VIEW.parts(&read, 10).map_err(|error| error.error_code())?;
        let mut bytes = Vec::new();
        for part in parts.unwrap_or_else(|| read.slice.into_iter().collect()) {
            part.read_to(&mut bytes).unwrap();
        }
        Ok(Batches::new(&bytes).map_while(Result::ok).map(|it| it.0.base_offset.0).collect())
    }
}

fn batch(offset: i64) -> bytes::Bytes {
    let mut batch = BatchBuilder::new().with_base_offset(Offset(offset)).with_leader_epoch(LeaderEpoch(0));
    batch.push(NOW.0, None, Some(&[7; 10_000]), &[]);
    batch.build()
}

#[test]
fn a_slice_with_a_damaged_length_is_not_sent_with_its_empty_batches() {
    let replica = Replica::compacted();
    replica.append_large(4, NOW);
    assert_eq!(replica.consume(0, NOW), Ok(vec![1, 3, 4]));
    let bytes = replica.locate(0, NOW).unwrap().slice.unwrap().len();
    replica.flip_bit(bytes - batch(4).len() + LENGTH_AT);
    assert_eq!(replica.consume(0, NOW), Err(ErrorCode::KafkaStorageError));
    assert!(replica.log.dir().has_suspects());
}

#[test]
fn batches_that_this_process_wrote_long_ago_are_verified() {
    let replica = Replica::new();
    replica.append_large(0, NOW);
    replica.append_large(1, LATER);
    assert!(replica.locate(1, LATER).unwrap().old_read.is_none(), "a reader at the tail pays nothing");
    replica.flip_bit(5_000);
    assert_eq!(replica.consume(0, LATER), Err(ErrorCode::KafkaStorageError));
    assert!(replica.log.dir().has_suspects());
}

#[test]
fn a_verification_expires() {
    let replica = Replica::new();
    replica.append_large(0, NOW);
    assert_eq!(replica.consume(0, LATER), Ok(vec![0]));
    assert!(replica.locate(0, LATER).unwrap().old_read.is_none(), "the next reader pays nothing");
    replica.flip_bit(5_000);
    let expired = Millis(LATER.0 + TRUST_MS.cast_signed());
    assert_eq!(replica.consume(0, expired), Err(ErrorCode::KafkaStorageError));
}

#[test]
fn a_failed_disk_read_never_lets_an_empty_batch_through() {
    let disk = Replica::compacted().fs;
    for (max_bytes, expected) in [(1, &[1][..]), (1 << 20, &[1, 3])] {
        for failing_read in 0.. {
            let fs = disk.crash_of_process();
            let partition = follower(&fs, LogConfig::default());
            let (request, locate) =
                (ReadRequest::by_leader(Offset(0), max_bytes), |it| partition.read_replica(it, NOW));
            locate(request).unwrap();
            // Every access is then a read that can fail.
            fs.set_cold(true);
            fs.fail_read(Some(failing_read));
            let sent = VIEW.locate(request, locate).and_then(|read| {
                Ok(VIEW.parts(&read, 10)?.unwrap_or_else(|| read.slice.into_iter().collect()))
            });
            let has_failed = fs.fail_read(None).is_none();
            match sent {
                Ok(parts) => {
                    let mut bytes = Vec::new();
                    parts.iter().for_each(|part| part.read_to(&mut bytes).unwrap());
                    let offsets: Vec<_> =
                        Batches::new(&bytes).map(|it| it.unwrap().0.base_offset.0).collect();
                    assert_eq!(offsets, expected, "read {failing_read} failed");
                }
                Err(error) => {
                    assert!(has_failed && error.error_code() == ErrorCode::KafkaStorageError, "{error}");
                }
            }
            if !has_failed {
                assert!(failing_read > 0);
                break;
            }
        }
    }
}
