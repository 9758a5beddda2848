//! Runs a [`Dispatch`] for each queue on which a credential has callers.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use protocol::Str;
use supervisor::Task;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use super::acknowledger::Acknowledger;
use super::dispatch::{Caller, Dispatch, Fetch, Fetched, Kind, Leadership, Request};
use super::fetch::{Fetcher, Job, release};
use crate::caller::Client;
use crate::failure::Failure;

/// Limit on the queues for which one credential has callers at the same time. Each has connections of its own.
const QUEUES_MAX: usize = 256;
/// How long a queue without callers keeps its connections.
const IDLE_TIME: Duration = Duration::from_secs(10);
/// Estimated memory of a queue's connections and metadata.
const QUEUE_BYTES: usize = 16 << 10;

/// A group, and its topics in ascending order.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Queue {
    pub(super) group: Str,
    pub(super) topics: Vec<String>,
}

/// A sender for each queue's task. Every caller holds a clone, and the listener's limit on connections bounds the callers.
#[derive(Default)]
struct Receivers(Mutex<HashMap<Queue, mpsc::UnboundedSender<Caller<Job>>>>);

enum Event {
    Refreshed(u64, Result<Leadership, Failure>),
    Fetched(Fetch<Job>, Fetched<Job>),
}

/// Returns up to `jobs_max` jobs as soon as there is one, or none at `wait_end`.
pub(super) async fn receive(
    client: &Client,
    queue: &Queue,
    jobs_max: usize,
    wait_end: Instant,
) -> Result<Vec<Job>, Failure> {
    let (reply, jobs) = oneshot::channel();
    let _sender =
        client.extension::<Receivers>().send(client, queue, Caller { jobs_max, wait_end, reply })?;
    jobs.await.unwrap_or_else(|_| Err(Failure::unavailable("the broker is stopping, or short of memory")))
}

impl Receivers {
    fn send(
        &self,
        client: &Client,
        queue: &Queue,
        mut caller: Caller<Job>,
    ) -> Result<mpsc::UnboundedSender<Caller<Job>>, Failure> {
        let mut senders = self.0.lock();
        if let Some(sender) = senders.get(queue) {
            match sender.send(caller) {
                Ok(()) => return Ok(sender.clone()),
                Err(refused) => caller = refused.0,
            }
        }
        let is_full = senders.len() >= QUEUES_MAX;
        senders.retain(|_, sender| !sender.is_closed() && (!is_full || sender.strong_count() > 1));
        if senders.len() >= QUEUES_MAX {
            return Err(Failure::unavailable(format!(
                "you are waiting on {QUEUES_MAX} queues at this broker"
            )));
        }
        let fetcher = Fetcher {
            cluster: client.connect(),
            group: queue.group.clone(),
            topics: queue.topics.clone(),
            resources: Arc::clone(&client.resources),
            acknowledger: Acknowledger::of(client),
        };
        let (sender, callers) = mpsc::unbounded_channel();
        drop(sender.send(caller));
        Task::isolated("rest-receive").spawn(Box::pin(run(fetcher, callers)));
        senders.insert(queue.clone(), sender.clone());
        Ok(sender)
    }
}

/// Ends once the channel is closed, by the senders or after [`IDLE_TIME`], and no caller is left.
async fn run(fetcher: Fetcher, mut callers: mpsc::UnboundedReceiver<Caller<Job>>) {
    let Ok(_memory) = fetcher.resources.reserve(QUEUE_BYTES).await else { return };
    let mut dispatch = Dispatch::new(Instant::now());
    let mut in_flight = FuturesUnordered::new();
    let mut acquisitions = 0_usize;
    let mut busy_at = Instant::now();
    let mut is_open = true;
    loop {
        let now = Instant::now();
        for request in dispatch.step(now) {
            acquisitions += usize::from(matches!(&request, Request::Fetch(fetch) if is_acquisition(fetch)));
            in_flight.push(send(&fetcher, request));
        }
        let is_idle = dispatch.is_idle() && acquisitions == 0;
        if !is_idle {
            busy_at = now;
        } else if !is_open {
            return;
        } else if now >= busy_at + IDLE_TIME {
            callers.close();
        }
        let wake_at = dispatch.next_step(now).unwrap_or(busy_at + IDLE_TIME);
        tokio::select! {
            biased;
            Some(event) = in_flight.next() => match event {
                Event::Refreshed(covers, result) => dispatch.refreshed(Instant::now(), covers, result),
                Event::Fetched(fetch, result) => {
                    acquisitions -= usize::from(is_acquisition(&fetch));
                    let surplus = dispatch.fetched(Instant::now(), fetch, result);
                    release(&fetcher.acknowledger, &fetcher.group, &surplus);
                }
            },
            caller = callers.recv(), if is_open => match caller {
                Some(caller) => dispatch.add(Instant::now(), caller),
                None => is_open = false,
            },
            () = sleep_until(wake_at) => {}
        }
        while let Ok(caller) = callers.try_recv() {
            dispatch.add(Instant::now(), caller);
        }
    }
}

fn is_acquisition(fetch: &Fetch<Job>) -> bool {
    matches!(fetch.kind, Kind::Acquire(_))
}

async fn send(fetcher: &Fetcher, request: Request<Job>) -> Event {
    match request {
        Request::Metadata(covers) => Event::Refreshed(covers, fetcher.leadership().await),
        Request::Fetch(fetch) => {
            let result = fetcher.fetch(fetch.leader, Arc::clone(&fetch.sources), fetch.kind).await;
            Event::Fetched(fetch, result.unwrap_or_else(Fetched::failed))
        }
    }
}
