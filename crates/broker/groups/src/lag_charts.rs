//! Records the lag of this broker's groups, for the console's charts.

use std::sync::Arc;

use chart_history::{GroupLag, LagRecorder, LagReport};
use coordinator::group::GroupSnapshot;
use metadata::MetadataImage;
use model::Offset;
use node::{Node, clock};
use parking_lot::Mutex;

use crate::Groups;
use crate::lag::{LagMeter, Lookups, Survey, measured_partitions};

#[derive(Debug)]
pub struct LagCharts {
    /// Held while a sample is taken, which may wait for a disk. Locked before `recorder`.
    meter: Mutex<LagMeter>,
    recorder: Mutex<LagRecorder>,
}

impl LagCharts {
    pub(crate) fn new(timestamp_bytes_max: usize) -> Self {
        Self { meter: Mutex::new(LagMeter::new(timestamp_bytes_max)), recorder: Mutex::default() }
    }

    /// See [`LagRecorder::report`].
    #[must_use]
    pub fn report(&self, is_wanted: &dyn Fn(&str) -> bool, is_visible: &dyn Fn(&str) -> bool) -> LagReport {
        self.recorder.lock().report(clock::now().0, is_wanted, is_visible)
    }

    /// Returns whether nothing has been recorded, as far as that can be told without waiting.
    pub(crate) fn is_empty(&self) -> bool {
        self.recorder.try_lock().is_some_and(|recorder| recorder.is_empty())
    }

    /// Adds a point for each group. Returns the memory that is kept for the next one, in bytes. May block.
    pub(crate) fn record(&self, groups: &Groups, survey: &Survey) -> usize {
        let node = &*groups.node;
        let image = node.image();
        let now = clock::now();
        let mut meter = self.meter.lock();
        let mut lookups = meter.begin(survey, now);
        let mut lags = Vec::new();
        groups.coordinator.visit_groups(|group| {
            // A lookup may open a log, which must not happen while the logs are being closed.
            if !node.shutdown.is_cancelled() && !group.is_dormant {
                // The lag in records decides which groups get a curve, and only those need the lag in time.
                lookups.reads_timestamps = self.recorder.lock().has_room_for(&group.group_id);
                lags.extend(lag(node, &image, &survey.complete(group), &mut lookups));
            }
        });
        self.recorder.lock().record(now.0, &lags);
        meter.bytes()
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
        records: (!lookups.survey.shares.is_partial(group)).then_some(0),
        behind_ms: Some(0),
    };
    for (topic, index, committed) in measured_partitions(group, image) {
        if image.topic(topic).and_then(|topic| topic.partition(index)).is_none() {
            continue;
        }
        if lag.topics.last() != Some(topic) {
            lag.topics.push(Arc::clone(topic));
        }
        let position = committed.unwrap_or(Offset::ZERO);
        let Some((records, seconds)) = lookups.lag(node, image, &group.group_id, (topic, index), position)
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
