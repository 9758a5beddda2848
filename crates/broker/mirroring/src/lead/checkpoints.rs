//! Keeps a mirror's [`Checkpoint`] up to date.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::clamp;
use node::clock;
use tokio::time::{Instant, sleep, timeout};

use crate::checkpoint::{Checkpoint, StoredPoint, TOPICS_MAX};
use crate::running::Running;
use crate::status::{self, Statuses};
use crate::update::{Change, LeadChange};

const PART: &str = "checkpoint";
/// While the mirror works, the checkpoint is this far behind at most. Each change makes every broker check its mirror topics.
const STORE_INTERVAL: Duration = Duration::from_secs(30);
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(200);
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(5);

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
        // A failure is reported only until the next round, which repeats the update if it is still due.
        running.report(PART, Ok(Vec::new()));
        if !running.is_lead() || running.definition().mirror.is_ended {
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
            running.report(PART, updated);
            stored_at = Instant::now();
        }
    }
}

/// Returns the source's end offsets for the topics that lag, and whether to store them at once. That is so if an end has grown while the
/// source is unreachable, or if a slow copy has no stored end yet.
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
