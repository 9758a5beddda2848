//! Counts a reader's round trips, using a store that responds only when the test lets it.

use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use async_trait::async_trait;
use futures_util::stream::BoxStream;
use model::{Offset, ProducerId};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use parking_lot::Mutex;
use storage::AbortedTxn;
use tokio::sync::watch;

use super::{ID, files, log_of, partition, read};
use crate::remote_log::RemoteLog;
use crate::segment::RemoteSegment;
use crate::store::{ReadRequest, RemoteRead, RemoteStore, StoreOptions};
use crate::testing::{batch, segment};

const MIB: usize = 1 << 20;

/// A store whose reads wait for the next round.
#[derive(Debug)]
struct InRounds {
    inner: Arc<InMemory>,
    round: watch::Sender<u64>,
    /// The names of the objects that were read.
    asked: Mutex<Vec<String>>,
    downloaded_bytes: Mutex<u64>,
}

impl InRounds {
    /// Responds to all pending reads.
    async fn answer(&self) {
        settle().await;
        self.round.send_modify(|round| *round += 1);
        settle().await;
    }

    /// Returns the result of `call` and the number of sequential round trips that it waited for.
    async fn count<T>(&self, call: impl Future<Output = T>) -> (T, u32) {
        let (mut call, mut round_trips) = (pin!(call), 0);
        loop {
            for _ in 0..TURNS {
                if let Poll::Ready(done) = poll_fn(|cx| Poll::Ready(call.as_mut().poll(cx))).await {
                    return (done, round_trips);
                }
                tokio::task::yield_now().await;
            }
            self.answer().await;
            round_trips += 1;
        }
    }

    /// Returns the number of requests since the last call for objects whose names end in `suffix`.
    fn take_asked(&self, suffix: &str) -> usize {
        let mut asked = self.asked.lock();
        let before = asked.len();
        asked.retain(|name| !name.ends_with(suffix));
        before - asked.len()
    }
}

/// More scheduler turns than any task needs to reach its next wait for the store.
const TURNS: usize = 100;

async fn settle() {
    for _ in 0..TURNS {
        tokio::task::yield_now().await;
    }
}

#[async_trait]
impl ObjectStore for InRounds {
    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        self.asked.lock().push(location.to_string());
        let mut round = self.round.subscribe();
        drop(round.changed().await);
        let found = self.inner.get_opts(location, options).await?;
        *self.downloaded_bytes.lock() += found.range.end - found.range.start;
        Ok(found)
    }

    async fn put_opts(&self, location: &Path, payload: PutPayload, opts: PutOptions) -> Result<PutResult> {
        self.inner.put_opts(location, payload, opts).await
    }

    async fn put_multipart_opts(
        &self,
        location: &Path,
        opts: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.inner.put_multipart_opts(location, opts).await
    }

    fn delete_stream(&self, locations: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        self.inner.delete_stream(locations)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.inner.list(prefix)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.inner.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.inner.copy_opts(from, to, options).await
    }
}

impl fmt::Display for InRounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in rounds", self.inner)
    }
}

/// A log in the store whose segments are made of batches of a thousand records.
struct Copied {
    objects: Arc<InMemory>,
    log: RemoteLog,
}

impl Copied {
    /// Takes each segment's batch sizes and aborted transactions.
    async fn new(segments: &[(Vec<usize>, Vec<AbortedTxn>)]) -> Self {
        let objects = Arc::new(InMemory::new());
        let store = RemoteStore::over(Arc::clone(&objects) as _, &StoreOptions::new("", "cluster"));
        store.mark(ID).await.unwrap();
        let (mut next, mut copied) = (0, Vec::new());
        for (id, (batches, aborted)) in (1..).zip(segments) {
            let (start, mut bytes) = (next, Vec::new());
            for size in batches {
                bytes.extend(batch(next, 1_000, next, *size));
                next += 1_000;
            }
            let segment = RemoteSegment {
                size_bytes: bytes.len() as u32,
                is_txn_index_empty: aborted.is_empty(),
                ..segment(id, start, next)
            };
            let files = super::SegmentFiles { aborted: aborted.clone(), ..files(&bytes) };
            store.copy(&partition(), &segment, files).await.unwrap();
            copied.push(segment);
        }
        Self { objects, log: log_of(&copied.iter().collect::<Vec<_>>()) }
    }

    /// Opens the store with cold caches, like a broker that has just started.
    async fn open(&self, index_cache_bytes: usize) -> (Arc<InRounds>, RemoteStore) {
        let (inner, round) = (Arc::clone(&self.objects), watch::Sender::new(0));
        let objects =
            Arc::new(InRounds { inner, round, asked: Mutex::default(), downloaded_bytes: Mutex::default() });
        let options = StoreOptions { index_cache_bytes, ..StoreOptions::new("", "cluster") };
        let store = RemoteStore::over(Arc::clone(&objects) as _, &options);
        objects.count(store.check()).await.0.unwrap();
        objects.asked.lock().clear();
        (objects, store)
    }

    async fn read(
        &self,
        (objects, store): (&InRounds, &RemoteStore),
        request: ReadRequest,
    ) -> (RemoteRead, u32) {
        let (read, round_trips) = objects.count(store.read(&partition(), &self.log, request)).await;
        (read.unwrap(), round_trips)
    }
}

fn aborted(first_offset: i64, last_offset: i64, last_stable_offset: i64) -> AbortedTxn {
    AbortedTxn {
        producer_id: ProducerId(first_offset),
        first_offset: Offset(first_offset),
        last_offset: Offset(last_offset),
        last_stable_offset: Offset(last_stable_offset),
    }
}

#[tokio::test]
async fn the_first_records_take_one_round_trip_wherever_they_are() {
    // The second segment's index lists a transaction that began in the first.
    let segments = [(vec![100_000; 80], vec![]), (vec![100_000], vec![aborted(79_500, 80_100, 80_101)])];
    let copied = Copied::new(&segments).await;
    for from in [0, 1, 1_500, 40_000, 66_666, 79_999] {
        let (objects, store) = copied.open(MIB).await;
        let (found, round_trips) = copied.read((&objects, &store), read(from, MIB)).await;
        assert!(!found.records.is_empty() && found.next_offset.0 > from && found.is_aborted_complete);
        assert_eq!(round_trips, 1, "from {from}");
        let (chunks, indexes) = (objects.take_asked(".log"), objects.take_asked(".indexes"));
        assert!(chunks <= 3 && indexes <= 2, "from {from}: {chunks} chunks, {indexes} indexes");
    }
}

#[tokio::test]
async fn where_the_size_of_records_changes_within_a_segment_it_takes_two() {
    let copied = Copied::new(&[([vec![1_000; 500], vec![200_000; 30]].concat(), vec![])]).await;
    let (objects, store) = copied.open(MIB).await;
    let (found, round_trips) = copied.read((&objects, &store), read(515_500, MIB)).await;
    assert!(found.records.starts_with(&batch(515_000, 1_000, 515_000, 200_000)));
    assert_eq!(round_trips, 2);
}

#[tokio::test]
async fn sequential_reader_waits_for_the_store_once() {
    let large = |start: i64| (vec![150_000; 40], vec![aborted(start + 5, start + 10, start + 11)]);
    let small = |start: i64| (vec![150_000], vec![aborted(start + 5, start + 10, start + 11)]);
    let segments = [large(0), large(40_000), small(80_000), small(81_000), large(82_000)];
    let copied = Copied::new(&segments).await;
    let (objects, store) = copied.open(MIB).await;
    let (mut next, mut reads, mut waited) = (0, 0, 0);
    while next < 122_000 {
        let (found, round_trips) = copied.read((&objects, &store), read(next, MIB)).await;
        (next, reads, waited) = (found.next_offset.0, reads + 1, waited + u32::from(round_trips > 0));
        // The reader takes one round trip's time to process each result.
        objects.answer().await;
    }
    assert_eq!(waited, 1, "of {reads} reads");
    let chunks = copied.log.pieces().iter().map(|it| it.segment.size_bytes.div_ceil(MIB as u32));
    assert_eq!(objects.take_asked(".log"), chunks.sum::<u32>() as usize, "each chunk came once");
}

#[tokio::test]
async fn within_a_long_transaction_the_indexes_of_later_segments_are_not_loaded_again() {
    const SEGMENTS: i64 = 60;
    // One transaction is open from the start and is aborted in the last segment. Each segment also has a
    // short one.
    let segment = |number: i64| {
        let start = number * 2_000;
        let short = aborted(start + 10, start + 20, 5);
        let long = aborted(5, start + 1_999, start + 2_000);
        (vec![1_000; 2], if number == SEGMENTS - 1 { vec![short, long] } else { vec![short] })
    };
    let copied = Copied::new(&(0..SEGMENTS).map(segment).collect::<Vec<_>>()).await;
    // The cache holds about fifteen indexes: more than are read ahead, and fewer than the transaction spans.
    let (objects, store) = copied.open(6_700).await;
    let (mut next, mut most) = (0, 0);
    while next < SEGMENTS * 2_000 {
        let (found, round_trips) = copied.read((&objects, &store), read(next, 1)).await;
        let firsts: Vec<i64> = found.aborted.iter().map(|it| it.first_offset.0).collect();
        let short = next / 2_000 * 2_000 + 10;
        let expected = if next % 2_000 == 0 { vec![5, short] } else { vec![5] };
        assert_eq!(firsts, expected, "from {next}");
        assert!(found.is_aborted_complete);
        (next, most) = (found.next_offset.0, most.max(round_trips));
    }
    assert!(most <= 10, "{most} round trips for one read");
    let asked = objects.take_asked(".indexes");
    assert!(asked <= 3 * SEGMENTS as usize, "{asked} requests for {SEGMENTS} indexes");
}

#[tokio::test]
async fn interleaved_readers_download_each_byte_once() {
    for (readers, batches) in [(12, 100), (100, 15)] {
        // Each reader has a segment of its own.
        let copied = Copied::new(&vec![(vec![100_000; batches], vec![]); readers]).await;
        let (objects, store) = copied.open(MIB).await;
        let mut left: Vec<_> =
            copied.log.pieces().iter().map(|it| (log_of(&[&it.segment]), it.start)).collect();
        let mut delivered = 0;
        while !left.is_empty() {
            for (log, next) in &mut left {
                let request = ReadRequest { read_ahead_among: Some(readers), ..read(next.0, MIB / 2) };
                let found = objects.count(store.read(&partition(), log, request)).await.0.unwrap();
                (*next, delivered) = (found.next_offset, delivered + found.records.len() as u64);
                objects.answer().await;
            }
            left.retain(|(log, next)| Some(*next) < log.end_offset());
        }
        let downloaded = *objects.downloaded_bytes.lock();
        assert!(downloaded <= delivered + delivered / 100, "{readers} readers: {downloaded} for {delivered}");
    }
}

#[tokio::test]
async fn index_that_does_not_fit_the_cache_is_loaded_once_for_each_part() {
    let copied = Copied::new(&[(vec![70_000; 700], vec![aborted(100_500, 400_000, 400_001)])]).await;
    let (objects, store) = copied.open(12_000).await;
    let mut next = 0;
    while next < 700_000 {
        let request = ReadRequest { read_ahead_among: None, ..read(next, MIB / 4) };
        let (found, _) = copied.read((&objects, &store), request).await;
        assert!(found.records.starts_with(&next.to_be_bytes()));
        assert_eq!(found.aborted.len(), usize::from(found.next_offset.0 > 100_500 && next <= 400_000));
        next = found.next_offset.0;
    }
    assert_eq!(objects.take_asked(".indexes"), 7, "55 MB have seven parts");
}
