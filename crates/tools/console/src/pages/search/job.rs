//! Runs a search to its end, and reports what it has at intervals.

use std::time::Duration;

use client::text::plural;
use model::clamp;
use serde_json::{Value, json};
use supervisor::Task;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

use super::sink::Sink;
use crate::answer::Failure;
use crate::compute;
use crate::reading::{Progress, Step, Walk};

const UPDATE_INTERVAL: Duration = Duration::from_millis(200);
/// A shorter interval at the start, so that the first matches appear at once.
const FIRST_INTERVAL: Duration = Duration::from_millis(40);
/// A search whose client reads nothing for this long releases its batch, because only a few large ones may be open.
const STALL_MAX: Duration = Duration::from_secs(1);

pub(super) struct Job {
    pub(super) walk: Box<Walk>,
    pub(super) sink: Box<dyn Sink>,
}

/// A part of the response.
pub(super) struct Chunk {
    pub(super) text: String,
    pub(super) outcome: Outcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Running,
    Complete,
    Incomplete,
}

/// Encodes an update for the response.
pub(super) type Encode = Box<dyn Fn(Value) -> Chunk + Send + Sync>;

impl Job {
    /// Starts the search, which runs until it ends or the receiver is dropped.
    pub(super) fn spawn(mut self, encode: Encode) -> mpsc::Receiver<Chunk> {
        let (sender, receiver) = mpsc::channel(1);
        Task::isolated("console-search").spawn(compute::drive(Box::pin(async move {
            tokio::select! {
                () = self.run(&sender, &encode) => {}
                () = sender.closed() => {}
            }
        })));
        receiver
    }

    async fn run(&mut self, sender: &mpsc::Sender<Chunk>, encode: &Encode) {
        let ended = self.scan(sender, encode).await;
        let mut last = self.update(if ended.is_ok() { "finished" } else { "failed" });
        if let Err(failure) = ended {
            last["error"] = failure.to_string().into();
        }
        self.send(sender, encode(last)).await;
    }

    async fn send(&mut self, sender: &mpsc::Sender<Chunk>, chunk: Chunk) {
        if timeout(STALL_MAX, sender.reserve()).await.is_err() {
            self.walk.release_batch();
        }
        drop(sender.send(chunk).await);
    }

    async fn scan(&mut self, sender: &mpsc::Sender<Chunk>, encode: &Encode) -> Result<(), Failure> {
        let (mut due, mut is_scanning) = (Instant::now(), true);
        loop {
            if self.sink.is_full() || (is_scanning && Instant::now() >= due) {
                let started = Instant::now();
                let update = self.update("running");
                let interval = if self.walk.progress.records == 0 { FIRST_INTERVAL } else { UPDATE_INTERVAL };
                let chunk = encode(update);
                // An intermediate result of SQL can be expensive, and must not take most of the time.
                due = Instant::now() + interval.max(started.elapsed() * 10);
                self.send(sender, chunk).await;
                compute::pace().await;
                if self.sink.is_full() {
                    continue;
                }
            }
            if !is_scanning {
                return Ok(());
            }
            let step = if self.sink.is_done() { Step::End } else { self.walk.next().await? };
            match step {
                Step::Message(message) => self.sink.push(&message, &mut self.walk.missing)?,
                Step::Pause => compute::pace().await,
                Step::End => {
                    let hidden = clamp::limit(self.walk.progress.offsets_uncommitted);
                    if hidden > 0 && !self.sink.is_done() {
                        self.walk.missing.add(plural(hidden, "offset"), "hidden by an open transaction");
                    }
                    self.sink.finish(&mut self.walk.missing)?;
                    is_scanning = false;
                }
            }
        }
    }

    fn update(&mut self, state: &str) -> Value {
        let Progress { records, bytes, offsets_done, offsets_total, offsets_uncommitted } =
            self.walk.progress;
        let mut update = json!({
            "state": state,
            "scanned": records,
            "bytes": bytes,
            "offsets_done": offsets_done,
            "offsets_total": offsets_total,
            "offsets_uncommitted": offsets_uncommitted,
            "missing": self.walk.missing.to_json(),
        });
        self.sink.take(&mut update);
        update
    }
}
