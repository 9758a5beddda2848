//! Samples the lag of this broker's groups once a minute, for the console's charts and the states of their partitions.

use std::collections::HashSet;
use std::sync::Arc;

use chart_history::{FINE_STEP_MS, GroupLag, LAG_STEP_MS, LagRecorder, LagReport};
use coordinator::group::GroupSnapshot;
use diagnosis::progress::Group;
use metadata::MetadataImage;
use network::file_work;
use node::slot_timer::SlotTimer;
use node::{Node, clock};
use parking_lot::Mutex;
use supervisor::Task;
use timebase::Monotonic;

use crate::group_coordinator::GroupCoordinator;
use crate::lag::{LagMeter, Lookups, SharePositions, add_share_positions};
use crate::progress::{Histories, Round};

/// A request for the states reuses the last sample for this many times its duration, which bounds the share of a core that requests can use.
const REUSE_FACTOR: i64 = 20;

/// The lag history of the groups that this broker coordinates.
#[derive(Debug)]
pub struct LagSampler {
    timer: SlotTimer,
    /// Paces the samples while there is no history, so that a broker that has just started has a first point soon.
    first_timer: SlotTimer,
    /// Held while a sample is taken, which may wait for a disk or another broker. Locked before the other fields.
    sampling: Mutex<Sampling>,
    recorder: Mutex<LagRecorder>,
    /// The groups whose last member was evicted.
    pub(crate) crashed: Mutex<HashSet<Arc<str>>>,
    latest: Mutex<Arc<[Group]>>,
}

#[derive(Debug, Default)]
struct Sampling {
    meter: LagMeter,
    histories: Histories,
    reused_until: Monotonic,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    States,
    StatesAndCharts,
}

impl LagSampler {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            timer: SlotTimer::new(LAG_STEP_MS, clock::now()),
            first_timer: SlotTimer::new(FINE_STEP_MS, clock::now()),
            sampling: Mutex::default(),
            crashed: Mutex::default(),
            latest: Mutex::default(),
            recorder: Mutex::default(),
        })
    }

    /// See [`LagRecorder::report`].
    #[must_use]
    pub fn report(&self, is_wanted: &dyn Fn(&str) -> bool, is_visible: &dyn Fn(&str) -> bool) -> LagReport {
        self.recorder.lock().report(clock::now().0, is_wanted, is_visible)
    }

    /// Starts a sample on a blocking thread, if one is due and the last one has finished.
    pub(crate) fn tick(
        self: &Arc<Self>,
        node: &Arc<Node>,
        coordinator: &Arc<GroupCoordinator>,
        shares: Option<Arc<dyn SharePositions>>,
    ) {
        let now = clock::now();
        let is_first_due =
            self.first_timer.is_due(now) && self.recorder.try_lock().is_some_and(|it| it.is_empty());
        if self.timer.is_due(now) || is_first_due {
            let (sampler, node, coordinator) = (Arc::clone(self), Arc::clone(node), Arc::clone(coordinator));
            drop(file_work::begin(Task::restarted("lag-sampler"), move || {
                if let Some(mut sampling) = sampler.sampling.try_lock() {
                    sampler.sample(
                        &mut sampling,
                        &node,
                        &coordinator,
                        shares.as_ref(),
                        Purpose::StatesAndCharts,
                    );
                }
            }));
        }
    }

    /// Returns the states as of the last sample.
    pub(crate) fn latest(&self) -> Arc<[Group]> {
        Arc::clone(&self.latest.lock())
    }

    /// Takes a sample for the states, unless the last one is recent or still being taken. May block.
    pub(crate) fn refresh(
        &self,
        node: &Node,
        coordinator: &GroupCoordinator,
        shares: Option<&Arc<dyn SharePositions>>,
    ) {
        if let Some(mut sampling) =
            self.sampling.try_lock().filter(|it| clock::monotonic() >= it.reused_until)
        {
            self.sample(&mut sampling, node, coordinator, shares, Purpose::States);
        }
    }

    fn sample(
        &self,
        sampling: &mut Sampling,
        node: &Node,
        coordinator: &GroupCoordinator,
        shares: Option<&Arc<dyn SharePositions>>,
        purpose: Purpose,
    ) {
        let started = clock::monotonic();
        let mut crashed = std::mem::take(&mut *self.crashed.lock());
        let mut groups = coordinator.snapshot();
        crashed = groups
            .iter()
            .filter(|group| group.members == 0)
            .filter_map(|group| crashed.take(&group.group_id))
            .collect();
        let shares = add_share_positions(node, shares, &mut groups);
        let (image, time) = (node.image(), clock::read());
        let now = time.wall;
        let mut lookups = sampling.meter.begin(node, &image, &groups, shares, now);
        let mut round = Round { node, image: &image, lookups: &mut lookups, crashed: &crashed, now: time };
        let states = sampling.histories.observe(&mut round, &groups);
        *self.latest.lock() = states.into();
        self.crashed.lock().extend(crashed);
        sampling.reused_until = started.plus_ms(REUSE_FACTOR * clock::monotonic().ms_since(started));
        if purpose == Purpose::States {
            return;
        }
        // A lookup may open a log, which must not happen while the logs are being closed.
        let groups = groups.iter().take_while(|_| !node.shutdown.is_cancelled());
        let lags = groups.filter_map(|group| {
            // The lag in records decides which groups get a curve, and only those need the lag in time.
            lookups.reads_timestamps = self.recorder.lock().has_room_for(&group.group_id);
            lag(node, &image, group, &mut lookups)
        });
        let lags: Vec<_> = lags.collect();
        self.recorder.lock().record(now.0, &lags);
    }
}

/// Sums a group's lag. Returns `None` if it has no offset in any existing partition.
fn lag(
    node: &Node,
    image: &MetadataImage,
    group: &GroupSnapshot,
    lookups: &mut Lookups<'_>,
) -> Option<GroupLag> {
    let mut lag = GroupLag {
        group: Arc::clone(&group.group_id),
        topics: Vec::new(),
        records: (!lookups.shares.is_partial(group)).then_some(0),
        behind_ms: Some(0),
    };
    for (topic, index, committed) in &group.offsets {
        if image.topic(topic).and_then(|topic| topic.partition(*index)).is_none() {
            continue;
        }
        if lag.topics.last() != Some(topic) {
            lag.topics.push(Arc::clone(topic));
        }
        let Some((records, seconds)) = lookups.lag(node, image, &group.group_id, (topic, *index), *committed)
        else {
            // The sum of the other partitions would look like a recovery.
            lag.records = None;
            continue;
        };
        lag.records = lag.records.map(|sum| sum.saturating_add(records));
        if records > 0 {
            // A partition whose age is unknown may be the one that is furthest behind.
            lag.behind_ms = lag.behind_ms.zip(seconds).map(|(ms, seconds)| ms.max((seconds * 1e3) as i64));
        }
    }
    (!lag.topics.is_empty()).then_some(lag)
}
