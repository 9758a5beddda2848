//! A shard and a partition to test the runtime with.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;

use bytes::{Bytes, BytesMut};
use model::{Batches, ErrorCode, Millis, Offset};
use parking_lot::Mutex;
use timebase::{Monotonic, Now};
use tokio::sync::watch;

use crate::shard::{Effects, ReplayContent};
use crate::{CoordinatorRecord, Effect, PartitionWriter, Replay, Shard, Ticket, Write, WriteError};

/// A key-value store shard whose requests can also wait until a given time.
#[derive(Debug, Default)]
pub(super) struct Store {
    pub(super) values: BTreeMap<String, String>,
    /// Writes of open transactions.
    pending: BTreeMap<i64, Vec<(String, String)>>,
    waiting: Vec<(Monotonic, Ticket)>,
    failed: Vec<&'static str>,
    loaded_at: Option<Monotonic>,
}

pub(super) enum TestRequest {
    Ping,
    Get(&'static str),
    Put(&'static str, &'static str),
    /// One write that also completes all waiting requests.
    PutAndWake(&'static str),
    WaitUntil(Monotonic),
    /// One write: the number of records, and the size of each value in bytes.
    PutMany(usize, usize),
    /// A write whose failure leads to another write.
    PutAgain,
    Failed,
    LoadedAt,
}

pub(super) type TestResponse = Option<String>;

fn write(
    key: &str,
    value: Option<&str>,
    replies: Vec<(Ticket, TestResponse)>,
    tag: &'static str,
) -> Effect<TestResponse, &'static str> {
    let value = value.map(|value| Bytes::copy_from_slice(value.as_bytes()));
    let records = vec![CoordinatorRecord { key: Bytes::copy_from_slice(key.as_bytes()), value }];
    Effect::Write(Write { records, producer: None, replies, tag })
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

impl Shard for Store {
    type Request = TestRequest;
    type Response = TestResponse;
    type Tag = &'static str;

    fn handle(&mut self, _: Now, ticket: Ticket, request: TestRequest) -> Effects<Self> {
        vec![match request {
            TestRequest::Ping => Effect::Reply(ticket, None),
            TestRequest::Get(key) => Effect::ReplyWhenCommitted(ticket, self.values.get(key).cloned()),
            TestRequest::Put(key, value) => {
                write(key, Some(value), vec![(ticket, Some(value.to_owned()))], "put")
            }
            TestRequest::PutAndWake(key) => {
                let woken = self.waiting.drain(..).map(|(_, ticket)| (ticket, Some("woken".to_owned())));
                let replies = woken.chain([(ticket, None)]).collect();
                write(key, Some(""), replies, "wake")
            }
            TestRequest::WaitUntil(time) => {
                self.waiting.push((time, ticket));
                return Vec::new();
            }
            TestRequest::PutMany(count, bytes) => {
                let record = |number: usize| CoordinatorRecord {
                    key: Bytes::from(format!("{number}")),
                    value: Some(Bytes::from("x".repeat(bytes))),
                };
                let records = (0..count).map(record).collect();
                Effect::Write(Write { records, producer: None, replies: vec![(ticket, None)], tag: "many" })
            }
            TestRequest::PutAgain => write("again", None, vec![(ticket, None)], "again"),
            TestRequest::Failed => Effect::Reply(ticket, Some(self.failed.join(","))),
            TestRequest::LoadedAt => Effect::Reply(ticket, self.loaded_at.map(|at| at.0.to_string())),
        }]
    }

    fn replay(&mut self, _: Now, record: Replay<'_>) {
        match (record.producer, record.content) {
            (Some((id, _)), ReplayContent::EndTransaction { is_commit }) => {
                let ended = self.pending.remove(&id.0).unwrap_or_default();
                self.values.extend(ended.into_iter().filter(|_| is_commit));
            }
            (producer, ReplayContent::Record { key, value: Some(value) }) => {
                let entry = (text(key), text(value));
                match producer {
                    Some((id, _)) => self.pending.entry(id.0).or_default().push(entry),
                    None => self.values.extend([entry]),
                }
            }
            (_, ReplayContent::Record { key, value: None }) => drop(self.values.remove(&text(key))),
            (None, ReplayContent::EndTransaction { .. }) => {}
        }
    }

    fn loaded(&mut self, now: Now) -> Effects<Self> {
        self.loaded_at = Some(now.monotonic);
        Vec::new()
    }

    fn expire(&mut self, now: Now) -> Effects<Self> {
        let due = self.waiting.extract_if(.., |(time, _)| *time <= now.monotonic);
        due.map(|(_, ticket)| Effect::Reply(ticket, Some("expired".to_owned()))).collect()
    }

    fn next_deadline(&self) -> Option<Monotonic> {
        self.waiting.iter().map(|(time, _)| *time).min()
    }

    fn write_failed(&mut self, _: Now, tag: &'static str) -> Effects<Self> {
        self.failed.push(tag);
        if tag == "again" { vec![write("again", None, Vec::new(), "again")] } else { Vec::new() }
    }
}

/// An in-memory partition whose committed offset the test controls.
#[derive(Debug)]
pub(super) struct Log {
    batches: Mutex<Vec<Bytes>>,
    start: Offset,
    end: Mutex<Offset>,
    committed: watch::Sender<Offset>,
    pub(super) refuses: Mutex<Option<ErrorCode>>,
}

/// Size limit of the batches that the partition accepts.
pub(super) const BATCH_BYTES_MAX: usize = 1_000;

impl Log {
    /// Creates a log that commits everything immediately.
    pub(super) fn new() -> Self {
        Self::committed_to(i64::MAX)
    }

    pub(super) fn committed_to(end: i64) -> Self {
        Self {
            batches: Mutex::default(),
            start: Offset(0),
            end: Mutex::new(Offset(0)),
            committed: watch::Sender::new(Offset(end)),
            refuses: Mutex::default(),
        }
    }

    pub(super) fn commit(&self, end: i64) {
        self.committed.send_replace(Offset(end));
    }

    /// Appends a batch as a leader would. `damage` may corrupt its bytes first.
    pub(super) fn store(&self, batch: &Bytes, damage: impl FnOnce(&mut BytesMut)) -> Offset {
        let (header, _) = Batches::new(batch).next().unwrap().unwrap();
        let mut end = self.end.lock();
        let mut bytes = BytesMut::from(&batch[..]);
        bytes[..8].copy_from_slice(&end.0.to_be_bytes());
        damage(&mut bytes);
        self.batches.lock().push(bytes.freeze());
        end.0 += i64::from(header.last_offset_delta) + 1;
        *end
    }

    pub(super) fn len(&self) -> usize {
        self.batches.lock().len()
    }
}

impl PartitionWriter for Log {
    fn batch_bytes_max(&self) -> usize {
        BATCH_BYTES_MAX
    }

    fn append(&self, batch: Bytes, _: Millis) -> Result<Offset, WriteError> {
        match *self.refuses.lock() {
            Some(error) => Err(WriteError(error)),
            None if batch.len() > BATCH_BYTES_MAX => Err(WriteError(ErrorCode::MessageTooLarge)),
            None => Ok(self.store(&batch, |_| {})),
        }
    }

    fn is_committed(&self, end: Offset) -> bool {
        *self.committed.borrow() >= end
    }

    fn wait_until_committed(
        &self,
        end: Offset,
        timeout_ms: u64,
    ) -> Pin<Box<dyn Future<Output = Result<(), WriteError>> + Send + '_>> {
        Box::pin(async move {
            let mut committed = self.committed.subscribe();
            let waited = committed.wait_for(|committed| *committed >= end);
            match tokio::time::timeout(std::time::Duration::from_millis(timeout_ms), waited).await {
                Ok(_) => Ok(()),
                Err(_) => Err(WriteError(ErrorCode::RequestTimedOut)),
            }
        })
    }

    fn read(&self, from: Offset, _: usize, _: Millis) -> Result<Bytes, WriteError> {
        let batches = self.batches.lock();
        let holds = |batch: &&Bytes| Batches::new(batch).next().unwrap().unwrap().0.next_offset() > from;
        Ok(batches.iter().find(holds).cloned().unwrap_or_default())
    }

    fn bounds(&self, _: Millis) -> Result<(Offset, Offset), WriteError> {
        match *self.refuses.lock() {
            Some(error) => Err(WriteError(error)),
            None => Ok((self.start, *self.end.lock())),
        }
    }
}
