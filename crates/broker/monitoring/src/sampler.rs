//! Samples the broker's counters for the console's charts, whether or not anyone is looking.

use std::collections::HashMap;
use std::sync::Arc;

use chart_history::{FINE_STEP_MS, Interval, Latencies, Recorder, Report, TopicInterval};
use model::Uuid;
use network::counters::histogram::Counted;
use network::counters::requests::RequestKind;
use network::file_work;
use node::slot_timer::SlotTimer;
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::ApiKey;
use replication::counters::Traffic;
use replication::{LogSize, Topic};
use supervisor::Task;
use timebase::Now;

use crate::resources::ResourceWatch;

/// A topic without traffic is measured once in this many samples, because retention and compaction still shrink it.
const QUIET_SIZE_SAMPLES: u32 = 6;

/// The broker's history of traffic, latency and disk use.
#[derive(Debug)]
pub struct Sampler {
    timer: SlotTimer,
    /// Held while a sample is taken, which may wait for a disk. Locked before `recorder`.
    previous: Mutex<Sample>,
    recorder: Mutex<Recorder>,
    pub(crate) resources: ResourceWatch,
    started: timebase::Monotonic,
}

/// The counters at one moment.
#[derive(Debug, Default)]
struct Sample {
    number: u32,
    time: Now,
    produce: Counted,
    fetch: Counted,
    /// The topics that have had traffic or data on this broker.
    topics: HashMap<Uuid, TopicSample>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct TopicSample {
    traffic: Traffic,
    open_bytes: u64,
    /// The number of logs that are not open. Their size is read from disk only when this number changes.
    closed_logs: usize,
    closed_bytes: u64,
}

impl Sampler {
    pub(crate) fn new() -> Arc<Self> {
        let time = clock::read();
        Arc::new(Self {
            timer: SlotTimer::new(FINE_STEP_MS, time.wall),
            previous: Mutex::new(Sample { time, ..Sample::default() }),
            recorder: Mutex::default(),
            resources: ResourceWatch::default(),
            started: time.monotonic,
        })
    }

    /// Returns the last `range_ms`, for one topic or else for the whole broker.
    #[must_use]
    pub fn report(&self, topic: Option<Uuid>, range_ms: i64) -> Report {
        self.recorder.lock().report(topic, range_ms, clock::now().0)
    }

    /// Starts a sample on a blocking thread, if one is due and the last one has finished.
    pub(crate) fn tick(self: &Arc<Self>, node: &Arc<Node>) {
        if self.timer.is_due(clock::now()) {
            let (sampler, node) = (Arc::clone(self), Arc::clone(node));
            drop(file_work::begin(Task::restarted("history-sampler"), move || sampler.sample(&node)));
        }
    }

    fn sample(&self, node: &Node) {
        let Some(mut previous) = self.previous.try_lock() else { return };
        let current = Sample::take(node, &previous);
        let interval = current.since(&previous);
        *previous = current;
        self.recorder.lock().record(&interval);
        self.resources.sample(
            node,
            self.uptime_s().into(),
            interval.topics.iter().map(|topic| topic.disk_bytes).sum(),
        );
    }

    pub(crate) fn uptime_s(&self) -> u32 {
        u32::try_from(clock::monotonic().ms_since(self.started) / 1_000).unwrap_or_default()
    }
}

impl Sample {
    fn take(node: &Node, previous: &Self) -> Self {
        let time = clock::read();
        let produce = node.metrics.requests.times(RequestKind::of(ApiKey::Produce));
        let mut fetch = Counted::default();
        node.metrics.fetch_latency.iter().for_each(|shard| shard.add_to(&mut fetch));
        // All counters are read before any size, which may take long.
        let with_traffic = |topic: Arc<Topic>| (topic.traffic(), topic);
        let counted: Vec<_> = node.replicas.topics().into_iter().map(with_traffic).collect();
        let mut topics = HashMap::with_capacity(previous.topics.len());
        for (traffic, topic) in counted {
            let known = previous.topics.get(&topic.id).copied().unwrap_or_default();
            let mut sample = TopicSample { traffic, ..known };
            if traffic != known.traffic || previous.number.is_multiple_of(QUIET_SIZE_SAMPLES) {
                sample.measure(node, &topic);
            }
            if sample != TopicSample::default() {
                topics.insert(topic.id, sample);
            }
        }
        Self { number: previous.number.wrapping_add(1), time, produce, fetch, topics }
    }

    fn since(&self, earlier: &Self) -> Interval {
        let topics = self.topics.iter().map(|(id, sample)| {
            let before = earlier.topics.get(id).map_or_default(|before| before.traffic);
            let added = |counter: fn(&Traffic) -> u64| {
                counter(&sample.traffic).saturating_sub(counter(&before)) as f32
            };
            let traffic = chart_history::Traffic {
                bytes_in: added(|traffic| traffic.bytes_in),
                bytes_out: added(|traffic| traffic.bytes_out),
                records_in: added(|traffic| traffic.messages_in),
                records_out: added(|traffic| traffic.messages_out),
                produces: added(|traffic| traffic.timed_produces),
                produce_us: added(|traffic| traffic.produce_us),
                fetches: added(|traffic| traffic.fetch_requests),
                fetch_us: added(|traffic| traffic.fetch_us),
            };
            let replicated_bytes = added(|traffic| traffic.replication_bytes_in);
            TopicInterval {
                id: *id,
                traffic,
                replicated_bytes,
                disk_bytes: sample.open_bytes + sample.closed_bytes,
            }
        });
        Interval {
            start_ms: earlier.time.wall.0,
            duration_ms: u32::try_from(self.time.monotonic.ms_since(earlier.time.monotonic))
                .unwrap_or(u32::MAX),
            produce: Latencies::new(self.produce.since(&earlier.produce).buckets()),
            fetch: Latencies::new(self.fetch.since(&earlier.fetch).buckets()),
            topics: topics.collect(),
        }
    }
}

impl TopicSample {
    /// Updates the size of the topic's logs, without opening any.
    fn measure(&mut self, node: &Node, topic: &Topic) {
        let mut closed = Vec::new();
        self.open_bytes = 0;
        for status in topic.partitions().iter().filter_map(|partition| partition.status()) {
            match status.size {
                LogSize::Known(bytes) => self.open_bytes += bytes,
                LogSize::OnDisk(log) => closed.push(log),
            }
        }
        if closed.len() != self.closed_logs {
            self.closed_logs = closed.len();
            self.closed_bytes =
                closed.iter().filter_map(|log| node.log_manager.closed_size_bytes(log).ok()).sum();
        }
    }
}
