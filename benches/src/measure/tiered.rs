//! Tiered storage in a local directory: upload and read cost, time to the first remote record, and the effect
//! of uploads on producers.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use protocol::Str;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};

use super::{DisturbanceReport, ProducePlan, Span, Target, gib, paced};
use crate::admin::{self, Durability, Topic};
use crate::batch::BatchShape;
use crate::clock;
use crate::connection::{Connection, read_i16, read_i32};
use crate::frame::{self, FetchHead, Frame};
use crate::load::Peer;
use crate::load::paced::PacedLoad;
use crate::proc_stat;
use crate::server::{OttlaServer, StoreFolder, ensure_disk_holds};

const TOPIC: &str = "old";
const SHAPE: BatchShape = BatchShape { record_bytes: 1024, batch_bytes: 64 << 10 };
const SETTINGS: &[&str] = &[
    "remote.log.storage.system.enable=true",
    "remote.log.manager.task.interval.ms=20",
    "rlmm.config.remote.log.metadata.topic.num.partitions=1",
    "log.retention.check.interval.ms=100",
    "log.initial.task.delay.ms=100",
    "log.segment.delete.delay.ms=0",
];
/// Upload limit, roughly that of a gigabit link. At full speed the upload would finish before the load.
const BESIDE_BYTES_PER_SECOND: u64 = 100 << 20;
const LIST_OFFSETS_VERSION: i16 = 9;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const FETCH_BYTES: i32 = 1 << 20;
const POLL: Duration = Duration::from_millis(10);
const LIMIT: Duration = Duration::from_secs(180);

/// The cost of a transfer to or from remote storage.
#[derive(Clone, Copy, Debug)]
pub struct Transfer {
    pub mib_per_second: f64,
    pub cpu_seconds_per_gib: f64,
    /// Peak resident memory observed during the transfer.
    pub memory_mib: f64,
}

#[derive(Clone, Copy, Debug)]
pub struct TieredReport {
    pub copy: Transfer,
    /// Latency of the first fetch from the topic, with none of its data in the broker's memory.
    pub first_record: Duration,
    pub read: Transfer,
}

/// Uploads a log of `log_bytes`, has it deleted locally, and reads it from the start.
///
/// # Errors
/// When the broker rejects a request or a step takes more than three minutes.
pub fn tiered(log_bytes: u64) -> anyhow::Result<TieredReport> {
    let log = OldLog::fill(log_bytes, &[])?;
    let copy = log.transfer(|watch| {
        admin::alter_topic(log.address(), TOPIC, "remote.storage.enable", "true")?;
        log.wait_for(LATEST_TIERED, watch)
    })?;
    admin::alter_topic(log.address(), TOPIC, "local.retention.bytes", "1")?;
    log.wait_for(EARLIEST_LOCAL, &mut || Ok(()))?;
    let mut reader = OldReader::new(log.address())?;
    let asked = clock::now();
    // Offset 0 is the record that proved the topic usable.
    reader.fetch(0)?;
    let first_record = asked.elapsed();
    let read = log.transfer(|watch| log.read(&mut reader, watch))?;
    Ok(TieredReport { copy, first_record, read })
}

/// Measures the p99 latency of 10,000 single-record requests per second with acks=1 over 16 connections,
/// before and while another topic is uploaded at 100 MiB/s.
///
/// # Errors
/// When the broker refuses, or the copy ends before the load.
pub fn produce_beside_copy(span: Span) -> anyhow::Result<DisturbanceReport> {
    let seconds = (span.duration + span.warm_up).as_secs_f64();
    // Add 50 %, because the load starts and ends late.
    let log_bytes = (1.5 * seconds * BESIDE_BYTES_PER_SECOND as f64) as u64;
    let quota = format!("remote.log.manager.copy.max.bytes.per.second={BESIDE_BYTES_PER_SECOND}");
    let log = OldLog::fill(log_bytes, &[&quota])?;
    let load = |topic: &str| PacedLoad {
        address: log.address(),
        peer: Peer::Kafka,
        topic: topic.to_owned(),
        partitions: 16,
        acks: 1,
        shape: BatchShape::single(1024),
        connections: 16,
        requests_per_second: 10_000,
        duration: span.duration,
        warm_up: span.warm_up,
    };
    paced(log.target(), &load("before"), Durability::PageCache)?;
    let alone = paced(log.target(), &load("alone"), Durability::PageCache)?.latency_micros(99.0);
    admin::alter_topic(log.address(), TOPIC, "remote.storage.enable", "true")?;
    let beside = paced(log.target(), &load("beside"), Durability::PageCache)?.latency_micros(99.0);
    let copied = log.offset(LATEST_TIERED)?;
    ensure!(copied > 0, "nothing was uploaded during the load");
    ensure!(!log.is_sealed_before(copied), "the upload finished before the load did");
    Ok(DisturbanceReport { alone, beside })
}

/// A broker whose topic has a given amount of data in closed segments, followed by half a segment.
struct OldLog {
    server: OttlaServer,
    // Declared after the broker that writes to it, so that it is dropped later.
    _store: StoreFolder,
    segment_bytes: u64,
    records_per_batch: i64,
    end_offset: i64,
}

impl OldLog {
    fn fill(log_bytes: u64, settings: &[&str]) -> anyhow::Result<Self> {
        // Space for the log and its remote copy.
        ensure_disk_holds(2 * log_bytes)?;
        let store = StoreFolder::new()?;
        let place = format!("ottla.remote.storage=file://{}", store.path().display());
        let settings: Vec<&str> = SETTINGS.iter().chain(settings).copied().chain([&*place]).collect();
        let server = OttlaServer::start_with(&settings)?;
        let segment_bytes = (log_bytes / 8).clamp(1 << 20, 128 << 20);
        let mut topic = Topic::new(TOPIC, 1, Durability::Flushed);
        topic.configs.push(("segment.bytes", segment_bytes.to_string()));
        // The records have old timestamps.
        topic.configs.push(("retention.ms", "-1".to_owned()));
        admin::create_usable_topic(server.address(), &topic)?;
        let batch = SHAPE.build(0);
        let requests = (log_bytes + segment_bytes / 2) / batch.bytes.len() as u64;
        let fill = ProducePlan {
            topic: TOPIC.into(),
            partitions: 1,
            durability: Durability::PageCache,
            acks: 1,
            shape: SHAPE,
            connections: 1,
            in_flight: 8,
            requests,
        };
        let records_per_batch = i64::from(batch.records);
        let end_offset = 1 + i64::try_from(requests)? * records_per_batch;
        let log = Self { server, _store: store, segment_bytes, records_per_batch, end_offset };
        fill.load(log.target(), requests).run().context("filling the log")?;
        Ok(log)
    }

    fn address(&self) -> SocketAddr {
        self.server.address()
    }

    fn target(&self) -> Target {
        Target { address: self.address(), pid: self.server.pid(), peer: Peer::Kafka }
    }

    fn offset(&self, timestamp: i64) -> anyhow::Result<i64> {
        let partition = ListOffsetsPartition { timestamp, ..ListOffsetsPartition::default() };
        let topic = ListOffsetsTopic {
            name: Str::from(TOPIC),
            partitions: vec![partition],
            ..ListOffsetsTopic::default()
        };
        let request =
            ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..ListOffsetsRequest::default() };
        let response: ListOffsetsResponse =
            Connection::open(self.address())?.call(LIST_OFFSETS_VERSION, &request)?;
        let partition = response.topics.first().and_then(|topic| topic.partitions.first());
        let partition = partition.context("the ListOffsets response has no partition")?;
        ensure!(partition.error_code == 0, "ListOffsets: error {}", partition.error_code);
        Ok(partition.offset)
    }

    /// Returns whether less than a segment follows `offset`, which means that only the active segment does.
    fn is_sealed_before(&self, offset: i64) -> bool {
        self.bytes_between(offset, self.end_offset) < self.segment_bytes
    }

    fn bytes_between(&self, from: i64, to: i64) -> u64 {
        ((to - from).max(0) / self.records_per_batch).cast_unsigned() * SHAPE.batch_bytes as u64
    }

    /// Waits until all closed segments precede the offset that `timestamp` resolves to, and returns the bytes
    /// before it.
    fn wait_for(&self, timestamp: i64, watch: &mut Watch<'_>) -> anyhow::Result<u64> {
        let begun = clock::now();
        loop {
            let offset = self.offset(timestamp)?;
            watch()?;
            if self.is_sealed_before(offset) {
                return Ok(self.bytes_between(0, offset));
            }
            ensure!(begun.elapsed() < LIMIT, "offset {offset} of {} after {LIMIT:?}", self.end_offset);
            std::thread::sleep(POLL);
        }
    }

    /// Reads the records that are only in remote storage.
    fn read(&self, reader: &mut OldReader, watch: &mut Watch<'_>) -> anyhow::Result<u64> {
        let (mut next, end) = (1, self.offset(EARLIEST_LOCAL)?);
        let (mut bytes, mut answers) = (0, 0);
        while next < end {
            let batches = reader.fetch(next)? / SHAPE.batch_bytes;
            ensure!(batches > 0, "a fetch at offset {next} returned no complete batch");
            next += i64::try_from(batches)? * self.records_per_batch;
            bytes += (batches * SHAPE.batch_bytes) as u64;
            answers += 1;
            if answers % 16 == 0 {
                watch()?;
            }
        }
        Ok(bytes)
    }

    /// Measures the broker while `work` runs. `work` returns the bytes transferred, and calls its argument
    /// periodically to sample memory.
    fn transfer(&self, work: impl FnOnce(&mut Watch<'_>) -> anyhow::Result<u64>) -> anyhow::Result<Transfer> {
        let pid = self.server.pid();
        let mut memory_kib = 0;
        let (begun, cpu_before) = (clock::now(), proc_stat::cpu_time(pid)?);
        let bytes = work(&mut || {
            memory_kib = memory_kib.max(proc_stat::memory(pid)?.total_kib);
            Ok(())
        })?;
        let (elapsed, cpu) = (begun.elapsed(), proc_stat::cpu_time(pid)?.saturating_sub(cpu_before));
        ensure!(bytes > 0 && memory_kib > 0, "nothing was measured");
        Ok(Transfer {
            mib_per_second: gib(bytes) * 1024.0 / elapsed.as_secs_f64(),
            cpu_seconds_per_gib: cpu.as_secs_f64() / gib(bytes),
            memory_mib: memory_kib as f64 / 1024.0,
        })
    }
}

type Watch<'a> = dyn FnMut() -> anyhow::Result<()> + 'a;

/// Reads the topic with one request at a time.
struct OldReader {
    connection: Connection,
    frame: Frame,
    at: FetchHead,
    head: Vec<u8>,
    discard: Vec<u8>,
}

impl OldReader {
    fn new(address: SocketAddr) -> anyhow::Result<Self> {
        Ok(Self {
            connection: Connection::open(address)?,
            frame: frame::fetch(TOPIC, 1, FETCH_BYTES)?,
            at: FetchHead::new(TOPIC)?,
            head: Vec::new(),
            discard: vec![0; 256 << 10],
        })
    }

    /// Fetches until a response has records and returns their size. An empty response means that they are
    /// still being loaded.
    fn fetch(&mut self, offset: i64) -> anyhow::Result<usize> {
        let begun = clock::now();
        self.frame.set_fetch_offset(offset);
        loop {
            self.connection.send(&self.frame.bytes)?;
            self.connection.receive_head(self.at.len(), &mut self.head, &mut self.discard)?;
            let code = read_i16(&self.head, self.at.partition_error_at);
            ensure!(code == 0, "fetch at offset {offset} failed with error {code}");
            match usize::try_from(read_i32(&self.head, self.at.records_len_at)) {
                Ok(0) | Err(_) => ensure!(begun.elapsed() < LIMIT, "no records at offset {offset}"),
                Ok(len) => return Ok(len),
            }
        }
    }
}
