//! Random copies, deletions and reads, with and without faults, against a log that is one array of batches.

use std::sync::Arc;

use model::{LeaderEpoch, Offset, ProducerId, SeededRandom, Uuid};
use storage::AbortedTxn;
use storage::epoch_cache::LeaderEpochCache;

use super::{files, partition, read, store};
use crate::faults::{Faults, FaultyStore};
use crate::metadata_record::{RemoteEvent, SegmentUpdate};
use crate::partition::RemotePartition;
use crate::remote_log::RemoteLog;
use crate::segment::{RemoteSegment, SegmentState, epochs_between};
use crate::store::{RemoteStore, SegmentFiles};
use crate::testing::{batch_of_epoch, segment};

const SEGMENTS: usize = 12;

struct Batch {
    base_offset: i64,
    next_offset: i64,
    timestamp: i64,
    bytes: Vec<u8>,
}

/// The reference model.
struct FlatLog {
    batches: Vec<Batch>,
    /// Index of each segment's first batch, followed by the total number of batches.
    segments: Vec<usize>,
    epochs: LeaderEpochCache,
    aborted: Vec<AbortedTxn>,
}

impl FlatLog {
    fn new(random: &mut SeededRandom) -> Self {
        let (mut batches, mut segments, mut offset) = (Vec::new(), vec![0], 0);
        let (mut epoch, mut epochs) = (0, LeaderEpochCache::default());
        for _ in 0..SEGMENTS {
            for _ in 0..=random.below(12) {
                epoch += i32::from(random.below(8) == 0);
                epochs.assign(LeaderEpoch(epoch), Offset(offset));
                let (count, timestamp) = (1 + random.below(50), offset + random.below(200));
                let len = if random.below(10) == 0 { 1_500_000 } else { random.below(90_000) };
                let bytes = batch_of_epoch(epoch, (offset, count), timestamp, len as usize);
                batches.push(Batch { base_offset: offset, next_offset: offset + count, timestamp, bytes });
                offset += count;
            }
            segments.push(batches.len());
        }
        let mut aborted: Vec<AbortedTxn> = (0..20)
            .map(|id| {
                let first_offset = Offset(random.below(offset - 1));
                let last_offset = Offset((first_offset.0 + 1 + random.below(80)).min(offset - 1));
                AbortedTxn {
                    producer_id: ProducerId(id),
                    first_offset,
                    last_offset,
                    last_stable_offset: Offset(0),
                }
            })
            .collect();
        aborted.sort_by_key(|it| it.last_offset);
        aborted.dedup_by_key(|it| it.last_offset);
        for index in 0..aborted.len() {
            let marker = aborted[index].last_offset;
            let open = aborted[index + 1..].iter().map(|it| it.first_offset).filter(|first| *first < marker);
            aborted[index].last_stable_offset = open.min().unwrap_or(Offset(marker.0 + 1));
        }
        Self { batches, segments, epochs, aborted }
    }

    fn segment(&self, number: usize, id: Uuid) -> (RemoteSegment, SegmentFiles) {
        let batches = &self.batches[self.segments[number]..self.segments[number + 1]];
        let bytes: Vec<u8> = batches.iter().flat_map(|it| it.bytes.clone()).collect();
        let (start, end) = (batches[0].base_offset, batches.last().unwrap().next_offset);
        let is_within = |it: &&AbortedTxn| (start..end).contains(&it.last_offset.0);
        let aborted: Vec<_> = self.aborted.iter().filter(is_within).copied().collect();
        let segment = RemoteSegment {
            id,
            max_timestamp: batches.iter().map(|it| it.timestamp).max().unwrap(),
            size_bytes: bytes.len() as u32,
            leader_epochs: epochs_between(self.epochs.entries(), Offset(start), Offset(end)),
            is_txn_index_empty: aborted.is_empty(),
            state: SegmentState::CopyStarted,
            ..segment(0, start, end)
        };
        (segment, SegmentFiles { aborted, ..files(&bytes) })
    }
}

struct Run {
    random: SeededRandom,
    flat: FlatLog,
    objects: Arc<FaultyStore>,
    store: RemoteStore,
    remote: RemotePartition,
    copies: u128,
}

impl Run {
    fn log(&self) -> RemoteLog {
        self.remote.log(&self.flat.epochs)
    }

    fn update(&mut self, segment: &RemoteSegment, state: SegmentState) {
        let (broker_id, event_timestamp) = (segment.broker_id, segment.event_timestamp);
        let update = SegmentUpdate {
            segment_id: segment.id,
            state,
            broker_id,
            event_timestamp,
            custom_metadata: None,
        };
        self.remote.replay(&RemoteEvent::Update(update)).unwrap();
    }

    /// Copies the next segment, whether that succeeds or not.
    async fn copy(&mut self) {
        let end = self.log().end_offset().unwrap_or_default().0;
        let starts = self.flat.segments[..SEGMENTS].iter().map(|at| self.flat.batches[*at].base_offset);
        let Some(number) = starts.enumerate().find(|(_, start)| *start >= end).map(|(number, _)| number)
        else {
            return;
        };
        self.copies += 1;
        let (segment, files) = self.flat.segment(number, Uuid::from_u128(1_000 + self.copies));
        self.remote.replay(&RemoteEvent::Segment(segment.clone())).unwrap();
        match self.store.copy(&partition(), &segment, files).await {
            Ok(_) => self.update(&segment, SegmentState::CopyFinished),
            Err(error) => assert!(error.is_temporary(), "{error}"),
        }
    }

    /// Deletes unfinished copies, and occasionally the first segment.
    async fn delete(&mut self) {
        let mut segments = self.remote.unfinished(|_| false);
        if self.random.below(4) == 0 {
            segments.extend(self.log().pieces().first().map(|it| Arc::clone(&it.segment)));
        }
        for segment in segments {
            if segment.state != SegmentState::DeleteStarted {
                self.update(&segment, SegmentState::DeleteStarted);
            }
            if self.store.delete(&partition(), &segment).await.is_ok() {
                self.update(&segment, SegmentState::DeleteFinished);
            }
        }
    }

    async fn read(&mut self) {
        let log = self.log();
        let (Some(start), Some(end)) = (log.start_offset(), log.end_offset()) else { return };
        let from = start.0 + self.random.below(end.0 - start.0);
        let max_bytes = self.random.below(3_000_000) as usize;
        let read_ahead_among = (self.random.below(2) == 0).then_some(1);
        let request = crate::ReadRequest { read_ahead_among, ..read(from, max_bytes) };
        let read = match self.store.read(&partition(), &log, request).await {
            Ok(read) => read,
            Err(error) => return assert!(error.is_temporary(), "{error}"),
        };
        let first = self.flat.batches.iter().position(|it| it.next_offset > from).unwrap();
        let (mut len, mut last_at, mut next_offset) = (0, 0, from);
        for batch in &self.flat.batches[first..] {
            if len == read.records.len() {
                break;
            }
            assert!(read.records[len..].starts_with(&batch.bytes), "at offset {}", batch.base_offset);
            (len, last_at, next_offset) = (len + batch.bytes.len(), len, batch.next_offset);
        }
        let last_at_max = if read_ahead_among.is_some() { 0 } else { crate::indexes::INTERVAL_BYTES };
        assert!(len > 0 && (len <= max_bytes || last_at as u64 <= last_at_max));
        assert_eq!(read.next_offset.0, next_offset);
        let is_met = |it: &&AbortedTxn| {
            let is_remote = read.is_aborted_complete || it.last_offset < end;
            it.last_offset.0 >= from && it.first_offset.0 < next_offset && is_remote
        };
        let mut met: Vec<_> = self.flat.aborted.iter().filter(is_met).copied().collect();
        met.sort_by_key(|it| (it.first_offset, it.last_offset));
        let mut found = read.aborted;
        found.sort_by_key(|it| (it.first_offset, it.last_offset));
        assert_eq!(found, met, "from {from} to {next_offset}");
    }

    async fn find(&mut self) {
        let log = self.log();
        let (Some(start), Some(end)) = (log.start_offset(), log.end_offset()) else { return };
        let from = start.0 + self.random.below(end.0 - start.0);
        let timestamp = self.random.below(end.0 + 200);
        let found = match self.store.find_by_timestamp(&partition(), &log, timestamp, Offset(from)).await {
            Ok(found) => found.map(|it| it.offset.0),
            Err(error) => return assert!(error.is_temporary(), "{error}"),
        };
        let is_met =
            |it: &&Batch| it.next_offset > from && it.timestamp >= timestamp && it.base_offset < end.0;
        let expected = self.flat.batches.iter().find(is_met).map(|it| it.base_offset.max(from));
        assert_eq!(found, expected, "timestamp {timestamp} from {from}");
    }
}

#[tokio::test]
async fn remote_reads_match_a_flat_log() {
    for seed in 0..12 {
        let mut random = SeededRandom::new(seed);
        let (objects, store) = store(seed).await;
        let flat = FlatLog::new(&mut random);
        let mut run = Run { random, flat, objects, store, remote: RemotePartition::default(), copies: 0 };
        for step in 0..150 {
            match run.random.below(12) {
                0..=2 => run.copy().await,
                3 => run.delete().await,
                4 => run.store.trim(),
                5 => {
                    let [errors, cuts, truncations] = [0; 3].map(|_| run.random.below(30) as u8);
                    let is_bad = run.random.below(2) == 0;
                    let faults = Faults { errors, cuts, truncations, ..Faults::default() };
                    run.objects.set(if is_bad { faults } else { Faults::default() });
                }
                6..=9 => run.read().await,
                _ => run.find().await,
            }
            assert!(run.log().pieces().len() <= SEGMENTS, "seed {seed}, step {step}");
        }
    }
}
