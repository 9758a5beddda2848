//! The part of a mirror's status that an operator needs after a disaster, when the brokers may have restarted and the source is gone.
//!
//! It is stored in the metadata, and lags behind what the brokers have in memory. Each figure errs on the side of caution.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::{MetadataImage, MirrorKey, MirrorTopic};
use model::{Millis, clamp};
use node::clock;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use crate::lead::is_lead;
use crate::running::Running;
use crate::status::{self, Statuses};
use crate::update::{Change, LeadChange};

/// While the mirror works, the checkpoint is this far behind at most. Each change makes every broker check its mirror topics.
const STORE_INTERVAL: Duration = Duration::from_secs(30);
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(200);
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(5);
// The limits keep the value within a protocol string.
const TOPICS_MAX: usize = 120;
const TEXTS_MAX: usize = 10;
const TEXT_BYTES_MAX: usize = 450;

/// The topics for which a recovery point holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extent {
    /// Later generations began after the point.
    pub(crate) generation_max: i64,
    /// Ids of the topics that were paused, failed or in their first copy.
    pub(crate) left_out: BTreeSet<String>,
}

impl Extent {
    pub(crate) fn all() -> Self {
        Self { generation_max: i64::MAX, left_out: BTreeSet::new() }
    }

    pub(crate) fn covers(&self, id: model::Uuid, state: &MirrorTopic) -> bool {
        state.generation <= self.generation_max && !self.left_out.contains(&id.to_string())
    }

    pub(crate) fn intersect(&mut self, other: Self) {
        self.generation_max = self.generation_max.min(other.generation_max);
        self.left_out.extend(other.left_out);
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredPoint {
    /// In Unix milliseconds.
    pub(crate) time_ms: i64,
    pub(crate) extent: Extent,
}

impl StoredPoint {
    pub(crate) fn age(&self) -> Duration {
        Duration::from_millis(clock::now().0.saturating_sub(self.time_ms).max(0).unsigned_abs())
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Checkpoint {
    pub(crate) recovery_point: Option<StoredPoint>,
    /// By the ids of the topics that are furthest behind: the generation, and a lower bound for the sum of the source's end offsets.
    pub(crate) source_ends: BTreeMap<String, (i64, i64)>,
    /// Why selected topics are not mirrored.
    pub(crate) conflicts: Vec<String>,
    /// The latest ranges that the source has deleted before they were copied, with their times in Unix milliseconds.
    pub(crate) losses: Vec<(i64, String)>,
}

impl Checkpoint {
    pub(crate) fn of(image: &MetadataImage, mirror: &str) -> Self {
        image.mirror_value(MirrorKey::Checkpoint(mirror)).unwrap_or_default()
    }

    pub(crate) fn advance(
        &mut self,
        point: Option<&StoredPoint>,
        source_ends: &BTreeMap<String, (i64, i64)>,
    ) {
        self.recovery_point = point.or(self.recovery_point.as_ref()).cloned();
        self.source_ends.clone_from(source_ends);
    }

    pub(crate) fn add_losses(&mut self, losses: &[String], now: Millis) {
        for loss in shortened(losses) {
            if self.losses.iter().all(|(_, known)| *known != loss) {
                self.losses.insert(0, (now.0, loss));
            }
        }
        self.losses.truncate(TEXTS_MAX);
    }

    pub(crate) fn source_end(&self, id: model::Uuid, state: &MirrorTopic) -> i64 {
        let stored =
            self.source_ends.get(&id.to_string()).filter(|(generation, _)| *generation == state.generation);
        stored.map_or(0, |(_, end)| *end)
    }
}

/// Returns as much of the texts as a checkpoint keeps.
pub(crate) fn shortened(texts: &[String]) -> Vec<String> {
    texts
        .iter()
        .take(TEXTS_MAX)
        .map(|text| text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_owned())
        .collect()
}

/// Stores the losses that this broker's copier has found. They stay in memory if that fails.
async fn store_losses(running: &Running) {
    let losses: Vec<String> = running.losses.lock().iter().cloned().collect();
    if !losses.is_empty() && running.update(Change::Losses(losses.clone())).await.is_ok() {
        running.losses.lock().retain(|loss| !losses.contains(loss));
    }
}

/// Stores this broker's losses and, on the lead, the mirror's progress: at once if that is news to an operator, and otherwise rarely.
pub(crate) async fn run(running: Arc<Running>) {
    let (mut rounds, mut stored_at) = (running.rounds.subscribe(), Instant::now());
    loop {
        sleep(CHECK_INTERVAL_MIN).await;
        tokio::select! {
            biased;
            _ = timeout(CHECK_INTERVAL_MAX, rounds.changed()) => {}
            () = running.checkpoint_wanted.notified() => {}
        }
        store_losses(&running).await;
        if !is_lead(&running) || running.definition().mirror.is_ended {
            continue;
        }
        let is_interrupted = rounds.borrow().as_ref().is_none_or(|(_, result)| result.is_err());
        let (statuses, image) = (status::gather(&running).await, running.node().image());
        let stored = Checkpoint::of(&image, &running.name);
        let point = statuses.recovery_point.clone().filter(|(_, extent)| extent.left_out.len() <= TOPICS_MAX);
        let point = point.map(|(age_ms, extent)| StoredPoint {
            time_ms: clock::now().0 - clamp::millis_i64(Duration::from_millis(age_ms)),
            extent,
        });
        let (source_ends, is_cut_off) = source_ends(&running, &image, &statuses, &stored);
        let (is_newer, covers_others) = match (&point, &stored.recovery_point) {
            (None, _) => (false, false),
            (Some(_), None) => (true, true),
            (Some(new), Some(old)) => {
                let mut topics = image.topics_of_mirror(&running.name);
                let differs = topics
                    .any(|(it, state)| new.extent.covers(it.id, state) != old.extent.covers(it.id, state));
                // The same point varies by the time that the brokers take to respond.
                (new.time_ms > old.time_ms + clamp::millis_i64(CHECK_INTERVAL_MAX / 5), differs)
            }
        };
        let is_due = stored_at.elapsed() >= STORE_INTERVAL;
        if covers_others
            || is_newer && (is_due || is_interrupted)
            || source_ends != stored.source_ends && (is_due || is_cut_off)
        {
            let updated =
                running.update_as_lead(LeadChange::Progress { recovery_point: point, source_ends }).await;
            running.report("checkpoint", updated);
            stored_at = Instant::now();
        }
    }
}

/// Returns the ends of the topics that lag, and whether one has news and is not being copied, or was not known to lag.
fn source_ends(
    running: &Running,
    image: &MetadataImage,
    statuses: &Statuses,
    stored: &Checkpoint,
) -> (BTreeMap<String, (i64, i64)>, bool) {
    let (mut behind, mut is_urgent) = (Vec::new(), false);
    for (topic, state) in running.copying_topics(image) {
        let partitions =
            || (0..topic.partition_count()).filter_map(|index| statuses.get(&topic.name, &state, index));
        let copied: i64 = partitions().map(|it| it.high_watermark.max(0)).sum();
        let seen: i64 = partitions().map(|it| it.last_source_end.max(it.high_watermark)).sum();
        let known = stored.source_end(topic.id, &state);
        if seen.max(known) > copied {
            let is_stuck = partitions().any(|it| it.source_end.is_none());
            let is_slow = state.is_first_copy || running.definition().settings.bytes_per_second.is_some();
            let entry = (topic.id.to_string(), (state.generation, seen.max(known)));
            behind.push((
                seen.max(known) - copied,
                seen > known && (is_stuck || is_slow && known == 0),
                entry,
            ));
        }
    }
    behind.sort_by_key(|(lag, ..)| std::cmp::Reverse(*lag));
    let ends = behind.into_iter().take(TOPICS_MAX).map(|(_, has_news, entry)| {
        is_urgent |= has_news;
        entry
    });
    (ends.collect(), is_urgent)
}

#[test]
fn the_fullest_checkpoint_fits_into_a_record() {
    let ids = || (0..TOPICS_MAX as u128).map(|id| model::Uuid::from_u128(id << 64).to_string());
    let texts: Vec<String> = (0..20).map(|index| format!("{index}{}", "\"".repeat(2_000))).collect();
    let mut checkpoint = Checkpoint { conflicts: shortened(&texts), ..Checkpoint::default() };
    let point =
        StoredPoint { time_ms: i64::MAX, extent: Extent { left_out: ids().collect(), ..Extent::all() } };
    checkpoint.advance(Some(&point), &ids().map(|id| (id, (i64::MAX, i64::MAX))).collect());
    checkpoint.add_losses(&texts, Millis(i64::MAX));
    assert!(serde_json::to_string(&checkpoint).unwrap().len() < 32_000);
}
