//! Reads the committed records of one partition, as Redpanda's HTTP Proxy does.

mod page;

use std::sync::Arc;
use std::time::Duration;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{Cluster, ReaderOptions, SingleFetch};
use model::{ErrorCode, clamp};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::call::{Call, Route};
use crate::failure::{Failure, KAFKA_BAD_REQUEST};
use crate::message::{BODY_BYTES_MAX, Response};
use crate::metadata::find_partition;
use crate::resources::Reservation;
use crate::target::Query;
use page::Page;

pub(crate) const OPENAPI: &str = include_str!("read/openapi.json");

pub(crate) const ROUTES: &[Route] =
    &[Route::get("/topics/{topic}/partitions/{partition}/records", "read", |call| Box::pin(read(call)))];

const TIMEOUT_MAX: Duration = Duration::from_secs(30);
const BYTES_DEFAULT: usize = 1 << 20;
/// Time for records that exist, whatever the caller's timeout: for a change of leader, a download, or skipping aborted records.
const RETRY_TIME: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_READERS_MAX: usize = 4;

/// A caller's connections on which no read is in progress. A broker answers in order, so reads cannot share one.
#[derive(Default)]
struct IdleReaders(Mutex<Vec<Arc<Cluster>>>);

struct Reading<'a> {
    call: &'a Call<'a>,
    cluster: Arc<Cluster>,
    topic: &'a str,
    partition: i32,
    offset: i64,
    bytes_max: usize,
    /// The end of the wait for new records.
    wait_end: Instant,
    retry_end: Instant,
}

async fn read(call: Call<'_>) -> Result<Response, Failure> {
    let query = Query::parse(call.query, &["offset", "timeout", "max_bytes"])?;
    let timeout = Duration::from_millis(query.number("timeout")?.unwrap_or(0)).min(TIMEOUT_MAX);
    let busy = |_| Failure::unavailable("too many reads are in progress; try again, or use another broker");
    let _slot = call.client.resources.reads.try_acquire().map_err(busy)?;
    let idle = call.client.extension::<IdleReaders>();
    let cluster = idle.0.lock().pop().unwrap_or_else(|| Arc::new(call.client.connect()));
    // Only a metadata request checks Describe, and nothing else refreshes a reader's metadata.
    cluster.forget_topic(call.parameter("topic"));
    let mut reading = Reading {
        call: &call,
        cluster,
        topic: call.parameter("topic"),
        partition: call.partition()?,
        offset: query.number("offset")?.unwrap_or(0),
        bytes_max: query.number("max_bytes")?.map_or(BYTES_DEFAULT, clamp::size).clamp(1, BODY_BYTES_MAX),
        wait_end: Instant::now() + timeout,
        retry_end: Instant::now() + timeout.max(RETRY_TIME),
    };
    // If the caller disconnects meanwhile, the connections close, and that ends the broker's wait.
    let response = reading.run().await;
    let mut idle = idle.0.lock();
    if idle.len() < IDLE_READERS_MAX {
        idle.push(reading.cluster);
    }
    response
}

impl Reading<'_> {
    async fn run(&mut self) -> Result<Response, Failure> {
        let resources = &self.call.client.resources;
        let mut wait = Duration::ZERO;
        loop {
            // A fetch that waits holds no memory, and so asks for only one batch.
            let (mut memory, bytes_max) = if wait.is_zero() {
                (resources.reserve(2 * self.bytes_max).await?, self.bytes_max)
            } else {
                (Reservation::default(), 1)
            };
            let Some(fetched) = Box::pin(self.fetch(wait, bytes_max)).await? else {
                drop(memory);
                sleep(RETRY_INTERVAL).await;
                continue;
            };
            let end = fetched.last_stable_offset();
            let is_throttled = fetched.is_throttled;
            let page = Page::decode(resources, &mut memory, fetched, self.bytes_max).await?;
            let has_advanced = page.next_offset > self.offset;
            self.offset = page.next_offset;
            let is_behind = self.offset < end;
            let now = Instant::now();
            if page.is_empty() && is_behind && is_throttled && now >= self.retry_end {
                return Err(Failure::throttled(Duration::ZERO));
            }
            if !page.is_empty() || now >= if is_behind { self.retry_end } else { self.wait_end } {
                return page.into_response(self.call, memory).await;
            }
            drop(memory);
            if !has_advanced && (is_behind || !wait.is_zero()) {
                sleep(RETRY_INTERVAL).await;
            }
            wait = if is_behind { Duration::ZERO } else { self.wait_end - now };
        }
    }

    /// Returns `None` if the fetch should be repeated.
    async fn fetch(&mut self, wait: Duration, bytes_max: usize) -> Result<Option<SingleFetch>, Failure> {
        let bytes_max = clamp::count_i32(bytes_max);
        let max_wait = wait.min(self.wait_end.saturating_duration_since(Instant::now()));
        let options =
            ReaderOptions { committed_only: true, max_wait, bytes_max, partition_bytes_max: bytes_max };
        let error =
            match SingleFetch::send(&self.cluster, &options, self.topic, self.partition, self.offset).await {
                Ok(fetched) => return Ok(Some(fetched)),
                Err(error) => error,
            };
        match error.code() {
            Some(ErrorCode::OffsetOutOfRange) => return self.move_to_start().await.map(|()| None),
            // The cached metadata may be outdated, or a new leader may not know the topic yet.
            Some(ErrorCode::UnknownTopicOrPartition) => drop(find_partition(self.call).await?),
            _ if error.is_retriable() => {}
            _ => return Err(error.into()),
        }
        self.cluster.forget_topic(self.topic);
        if Instant::now() < self.retry_end { Ok(None) } else { Err(Failure::unavailable(error.to_string())) }
    }

    /// Continues at the log start if the offset's record was deleted, and fails otherwise.
    async fn move_to_start(&mut self) -> Result<(), Failure> {
        let wanted = [Wanted::new(self.topic, self.partition, OffsetSpec::Earliest)];
        match offsets::starts(&self.cluster, &wanted, false).await?.pop() {
            Some((_, start)) if start > self.offset => {
                self.offset = start;
                Ok(())
            }
            _ => Err(Failure::new(
                400,
                KAFKA_BAD_REQUEST,
                format!("offset {} is beyond the end of the partition", self.offset),
            )),
        }
    }
}
