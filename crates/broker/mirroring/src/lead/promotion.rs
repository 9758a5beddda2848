//! Carries out planned promotions. A new lead starts again from the metadata.
//!
//! ```text
//! everything that can be checked while producers write ─▶ drain: forwarding pauses ─▶ equal ends, final group offsets ─▶ stop
//!                           ▲                                        │ a few seconds have passed
//!                           └────────────────────────────────────────┘
//! ```

mod checks;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use metadata::{MirrorPhase, Promotion};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use checks::{Marks, check_each, check_ends, check_groups, check_ready, check_sound, high_watermarks};
pub(crate) use checks::{Selected, sync_all_groups};

use crate::calls::{self, NodeCall};
use crate::running::Running;
use crate::status;
use crate::update::{Change, LeadChange};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The longest time for which forwarded producers wait, and the least time for which they write before they wait again.
const PAUSE_MAX: Duration = Duration::from_secs(5);
const PAUSE_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// Limit for each of the checks that a command makes before it responds.
const COMMAND_CHECK_TIME: Duration = Duration::from_secs(8);

/// What this broker knows of a running promotion.
struct Attempt {
    deadline: Instant,
    obstacle: String,
    /// The ends that the source's consumers must reach before a drain is worth trying.
    marks: Option<Marks>,
    /// When the present drain began or, in a switchover, the fence.
    paused_at: Option<Instant>,
    next_drain_at: Instant,
}

enum Obstacle {
    Passing(String),
    /// Waiting will not help.
    Lasting(String),
}

impl From<String> for Obstacle {
    fn from(reason: String) -> Self {
        Self::Passing(reason)
    }
}

pub(crate) async fn run(running: Arc<Running>) {
    let (mut changes, mut attempts) =
        (running.host.metadata_changed.subscribe(), BTreeMap::<i64, Attempt>::new());
    loop {
        changes.mark_unchanged();
        let mut promotions: BTreeMap<i64, (Promotion, Selected)> = BTreeMap::new();
        for (topic, state) in running.copying_topics(&running.node().image()) {
            if let MirrorPhase::Promoting(promotion) = state.phase {
                let (all, topics) = promotions.entry(promotion.id).or_insert((promotion, Vec::new()));
                all.is_draining |= promotion.is_draining;
                topics.push((topic, state));
            }
        }
        attempts.retain(|id, _| promotions.contains_key(id));
        for (id, (promotion, _)) in &promotions {
            attempts.entry(*id).or_insert_with(|| Attempt {
                deadline: Instant::now() + Duration::from_millis(promotion.timeout_ms),
                obstacle: "the source does not respond".to_owned(),
                marks: None,
                paused_at: None,
                next_drain_at: Instant::now(),
            });
        }
        if promotions.is_empty() || !running.is_lead() {
            changes.changed().await.ok();
            continue;
        }
        let mut advancing = Vec::new();
        for (attempt, (promotion, topics)) in attempts.values_mut().zip(promotions.values()) {
            advancing.push(Box::pin(advance(&running, attempt, *promotion, topics)));
        }
        if !join_all(advancing).await.contains(&true) {
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Returns whether the promotion has reached its next stage.
async fn advance(
    running: &Arc<Running>,
    attempt: &mut Attempt,
    promotion: Promotion,
    topics: &Selected,
) -> bool {
    let (now, has_producers) = (Instant::now(), topics.iter().any(|(_, state)| state.is_forwarding));
    let is_paused = promotion.is_draining || promotion.is_reverse && has_producers;
    attempt.paused_at = is_paused.then(|| attempt.paused_at.unwrap_or(now));
    let pause_end = attempt.paused_at.map(|at| at + PAUSE_MAX);
    // Only the end of a switchover lifts its fence.
    if let Some(pause_end) = pause_end.filter(|_| promotion.is_reverse && has_producers) {
        attempt.deadline = attempt.deadline.min(pause_end);
    }
    if now >= attempt.deadline {
        let reason = attempt.obstacle.clone();
        if running.update(Change::CancelPromotion { id: promotion.id, reason }).await.is_ok() {
            tracing::info!(mirror = %running.name, reason = attempt.obstacle, "a promotion was abandoned; mirroring continues");
        }
        return false;
    } else if pause_end.is_some_and(|end| now >= end) {
        attempt.marks = None;
        attempt.next_drain_at = if has_producers { now + PAUSE_INTERVAL_MIN } else { now };
        return drain(running, promotion, false).await.is_ok();
    }
    let limit = pause_end.filter(|_| has_producers).map_or(attempt.deadline, |end| end.min(attempt.deadline));
    let step = async {
        if promotion.is_draining {
            Ok(finish(running, promotion, topics).await?)
        } else {
            prepare(running, attempt, promotion, topics).await
        }
    };
    match timeout_at(limit, Box::pin(step)).await {
        Ok(Ok(())) => return true,
        Ok(Err(Obstacle::Passing(reason))) => attempt.obstacle = reason,
        Ok(Err(Obstacle::Lasting(reason))) => (attempt.obstacle, attempt.deadline) = (reason, now),
        Err(_) => {}
    }
    false
}

async fn drain(running: &Running, promotion: Promotion, is_draining: bool) -> Result<(), String> {
    running.update_as_lead(LeadChange::Drain { promotion: promotion.id, is_draining }).await.map(drop)
}

async fn prepare(
    running: &Arc<Running>,
    attempt: &mut Attempt,
    promotion: Promotion,
    topics: &Selected,
) -> Result<(), Obstacle> {
    if Instant::now() < attempt.next_drain_at {
        return Err(Obstacle::Passing(attempt.obstacle.clone()));
    }
    let statuses = status::gather(running).await;
    let partitions = check_each(&statuses, topics, |status, state| check_ready(status, state, promotion))?;
    if !promotion.is_reverse {
        check_groups(
            running,
            false,
            topics,
            attempt.marks.get_or_insert_with(|| high_watermarks(&partitions)),
        )
        .await?;
    }
    // Last, so that an ACL which was revoked during the wait is not left behind.
    let problems = super::sync_metadata(running).await?;
    if promotion.is_whole {
        let others = running.copying_topics(&running.node().image());
        let other = others
            .iter()
            .find(|(_, it)| !matches!(it.phase, MirrorPhase::Promoting(it) if it.id == promotion.id));
        let other = other
            .map(|(topic, _)| format!("topic {} is new in the source; run the command again", topic.name));
        left_behind(&problems).or(other).map_or(Ok(()), |reason| Err(Obstacle::Lasting(reason)))?;
    }
    Ok(drain(running, promotion, true).await?)
}

async fn finish(running: &Arc<Running>, promotion: Promotion, topics: &Selected) -> Result<(), String> {
    let (statuses, definition) = (status::gather(running).await, running.definition());
    let partitions =
        match check_each(&statuses, topics, |status, state| check_ready(status, state, promotion)) {
            Ok(partitions) => partitions,
            Err(obstacle) => return drain(running, promotion, false).await.and(Err(obstacle)),
        };
    check_ends(&definition, promotion, topics, &partitions).await?;
    check_groups(running, promotion.is_reverse, topics, &high_watermarks(&partitions)).await?;
    check_ends(&definition, promotion, topics, &partitions).await?;
    running.update_as_lead(LeadChange::Stop { promotion: promotion.id }).await.map(drop)
}

fn left_behind(problems: &[String]) -> Option<String> {
    let more = if problems.len() > 1 {
        format!(" (and {} more problems)", problems.len() - 1)
    } else {
        String::new()
    };
    problems.first().map(|first| {
        format!("not everything is copied: {first}{more}. To promote the other topics all the same, name them with a pattern")
    })
}

/// Has the lead copy the source's latest topics and access rules before a command promotes the whole mirror.
///
/// # Errors
/// Something cannot be copied. With `is_strict`, also if that cannot be established.
pub(crate) async fn check_complete(running: &Running, is_strict: bool) -> Result<(), String> {
    let call = NodeCall::SyncMetadata(running.name.to_string());
    let asked =
        calls::to_all(running, &running.host.sync_peers, call, Box::pin(super::sync_metadata(running)));
    let responses = timeout(COMMAND_CHECK_TIME, asked).await.unwrap_or_else(|_| vec![Err(too_slow())]);
    match responses.into_iter().collect::<Result<Vec<_>, _>>() {
        Ok(problems) => left_behind(&problems.concat()).map_or(Ok(()), Err),
        Err(error) if is_strict => Err(error),
        Err(_) => Ok(()),
    }
}

/// Checks for a dry run what a promotion would wait for, apart from the lag and the time without direct writes.
pub(crate) async fn check_dry_run(
    running: &Arc<Running>,
    is_reverse: bool,
    topics: &Selected,
) -> Result<(), String> {
    let checked = async {
        let statuses = status::gather(running).await;
        let marks = high_watermarks(&check_each(&statuses, topics, |status, _| check_sound(status))?);
        check_groups(running, is_reverse, topics, &marks).await
    };
    timeout(COMMAND_CHECK_TIME, checked).await.unwrap_or_else(|_| Err(too_slow()))
}

/// Refuses a switchover that could not finish, before the source's producers are stopped for it.
pub(crate) async fn check_before_fence(running: &Running, topics: &Selected) -> Result<(), String> {
    match timeout(COMMAND_CHECK_TIME, sync_all_groups(running)).await {
        Ok(Ok(coverage)) => checks::check_no_readers(&coverage, topics),
        // The promotion checks again.
        _ => Ok(()),
    }
}

fn too_slow() -> String {
    format!(
        "the source has not responded, or the copy has not caught up, within {} seconds",
        COMMAND_CHECK_TIME.as_secs()
    )
}
