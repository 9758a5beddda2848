//! The loop of a table's owner.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use backoff::Backoff;
use config::keys;
use config::table::{TableSettings, check_name};
use metadata::{TableState, TopicImage};
use model::ErrorCode;
use node::clock;
use node::newest_image::newest_image;
use remote_store::FileStore;
use schema_formats::framing::SchemaId;
use tokio::time::{Instant, sleep, timeout_at};

use crate::fault::Fault;
use crate::host::is_waiting;
use crate::relocation::new_location;
use crate::round::{Cache, Round, Schedule};
use crate::runner::Runner;
use crate::{erasure, source};

/// The least time between two rounds, however often a flush is requested.
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// How often a table that does not run checks whether it should.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RECHECK_DELAY: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(30);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), PAUSE_MAX);
/// Rounds that fail within this time after a success are only logged at debug level.
const WARN_AFTER: Duration = Duration::from_secs(30);
const ERROR_CHARS_MAX: usize = 1_000;

pub(crate) async fn run(runner: Arc<Runner>) {
    let now = Instant::now();
    let mut schedule = Schedule {
        swept: (now, None),
        expired_at: now,
        resumes_at: now,
        is_compaction_due: false,
        purged_at: None,
    };
    let (mut cache, mut backoff, mut failing_since, mut is_doubtful) =
        (Cache::default(), BACKOFF, None, false);
    let mut shortage = runner.host.resources.indexes.shortage.subscribe();
    loop {
        let started = Instant::now();
        let outcome = Box::pin(round(&runner, &mut cache, &mut schedule, is_doubtful)).await;
        is_doubtful = false;
        let next = match outcome {
            Ok(pause) => {
                (runner.status.lock().error, backoff, failing_since) = (None, BACKOFF, None);
                started + pause
            }
            // Outdated metadata can look like a history that disagrees, so the round is repeated with the newest.
            Err(Fault::Stop(_)) => {
                (cache, is_doubtful) = (Cache::default(), newest_image(&runner.host.node).await.is_ok());
                Instant::now() + RECHECK_DELAY
            }
            Err(Fault::Retry(error)) => {
                let error: String = error.chars().take(ERROR_CHARS_MAX).collect();
                if failing_since
                    .get_or_insert(Some(started))
                    .take_if(|since| since.elapsed() >= WARN_AFTER)
                    .is_some()
                {
                    tracing::warn!(table = runner.name, error, "failed to write a table; will retry");
                } else {
                    tracing::debug!(table = runner.name, error, "a round of a table has failed");
                }
                runner.status.lock().error = Some(error);
                cache = Cache::default();
                Instant::now() + backoff.next_pause()
            }
        };
        sleep(PAUSE_MIN).await;
        loop {
            tokio::select! {
                biased;
                _ = timeout_at(next, runner.wake.notified()) => break,
                Ok(()) = shortage.changed() => cache.shrink_index(&runner.host.resources).await,
            }
        }
    }
}

/// Returns the time from the start of this round to the next. With `may_stop`, a [`Fault::Stop`] stops the table.
async fn round(
    runner: &Runner,
    cache: &mut Cache,
    schedule: &mut Schedule,
    may_stop: bool,
) -> Result<Duration, Fault> {
    let is_flushing = runner.is_flush_requested.swap(false, Ordering::AcqRel);
    let (host, image) = (&*runner.host, runner.host.node.image());
    let settings = erasure::settings(&host.node, &image, &runner.topic).filter(|it| it.name == runner.name);
    let (state, enabled) = (image.table(&runner.name), image.topic(&runner.topic).cloned().zip(settings));
    let store = host
        .store(state.as_ref().map_or_else(|| host.local_broker(), |state| Ok(state.local_broker))?)
        .await?;
    runner.status.lock().is_read_only = store.is_read_only();
    let state = match (state, &enabled) {
        _ if store.is_read_only() => return Ok(PAUSE_MAX),
        _ if !host.node.knows_own_registration(&image) => return Ok(POLL_INTERVAL),
        (Some(state), _) if *state.topic == *runner.topic => state,
        (None, Some((topic, settings))) => create(runner, &store, topic, settings).await?,
        _ => return Ok(POLL_INTERVAL),
    };
    if is_waiting(&image, host.node.node_id, &state) {
        return Ok(POLL_INTERVAL);
    }
    drop(image);
    let moved_to = new_location(&store, &state);
    let store = moved_to.as_ref().map(|to| Arc::new(store.with_moved(&state.location, to))).unwrap_or(store);
    let is_moved = moved_to.is_some();
    let mut round = Round { runner, host, store, is_moved, is_flushing, state, unoffered: None, cache };
    let outcome = match (moved_to, enabled) {
        _ if round.state.is_dropping => Box::pin(round.drop_table()).await.map(|()| POLL_INTERVAL),
        (Some(to), _) => Box::pin(round.relocate(&to)).await.map(|()| Duration::ZERO),
        (None, None) => Ok(PAUSE_MAX),
        _ if round.state.stop.is_some() => Ok(POLL_INTERVAL),
        (None, Some((topic, settings))) => {
            let advanced = Box::pin(round.advance(&topic, &settings, schedule)).await;
            let interval = if round.state.is_behind { Duration::ZERO } else { settings.commit_interval };
            advanced.map(|()| if round.cache.rewrite_at.is_some() { POLL_INTERVAL } else { interval })
        }
    };
    Box::pin(round.discard_attempt()).await;
    match outcome {
        Err(Fault::Stop(_)) if round.state.stop.is_some() => Ok(PAUSE_MAX),
        Err(Fault::Stop(reason)) if may_stop => {
            *round.cache = Cache::default();
            let stop = Some(reason.chars().take(ERROR_CHARS_MAX).collect());
            round.store_state(TableState { stop, resume: None, ..round.state.clone() }).await?;
            tracing::warn!(table = runner.name, reason, "stopped a table");
            Ok(POLL_INTERVAL)
        }
        outcome => outcome,
    }
}

async fn create(
    runner: &Runner,
    store: &FileStore,
    topic: &TopicImage,
    settings: &TableSettings,
) -> Result<TableState, Fault> {
    let (host, name) = (&runner.host, &runner.name);
    let namespace = host.node.config.get_str(keys::OTTLA_TABLE_NAMESPACE);
    check_name(keys::OTTLA_TABLE_NAMESPACE, &namespace)?;
    // In the form of a UUID.
    let id = SchemaId::Guid(rand::random()).to_string();
    let state = TableState {
        location: format!("{}/{namespace}/{name:.200}-{id:.13}", store.base()),
        id,
        namespace,
        topic: topic.name.to_string(),
        topic_id: topic.id.to_string(),
        mode: settings.mode().to_owned(),
        key: settings.key.name().to_owned(),
        local_broker: host.local_broker()?,
        is_external: host.setting(keys::OTTLA_TABLE_CATALOG_URI).is_some(),
        complete_ms: clock::now().0,
        ..TableState::default()
    };
    let state = host
        .swap(name, None, Some(state))
        .await
        .map_err(|error| format!("failed to create the table: {error}"))?
        .unwrap_or_default();
    tracing::info!(table = name, topic = state.topic, location = state.location, "created a table");
    Ok(state)
}

impl Round<'_> {
    /// Commits the topic's new records, if there are any, and maintains the table.
    async fn advance(
        &mut self,
        topic: &Arc<TopicImage>,
        settings: &TableSettings,
        schedule: &mut Schedule,
    ) -> Result<(), Fault> {
        check_settings(&self.state, settings)?;
        if !self.is_flushing && self.cache.rewrite_at.is_some_and(|at| Instant::now() < at) {
            return Ok(());
        }
        self.runner.status.lock().is_rewriting = false;
        let started_ms = clock::now().0;
        let ends = source::ends(&self.host.node, topic).await;
        let are_columns_checked = self.state.checked_types == Some(self.checked_types(settings));
        // Only a conversion builds the index, which knows the deleted rows.
        let needs_index = self.cache.index.is_none() && self.is_purge_due(settings, schedule);
        let is_idle =
            are_columns_checked && !needs_index && is_idle(&self.state, &topic.id.to_string(), &ends);
        if is_idle {
            self.runner.status.lock().complete_ms = started_ms;
        } else {
            Box::pin(self.append(topic, settings, &ends, started_ms)).await?;
        }
        if self.cache.rewrite_at.is_none() {
            Box::pin(self.maintain(settings, schedule, !is_idle)).await;
        }
        Ok(())
    }
}

/// Stops a table whose settings would change the meaning of its rows.
fn check_settings(state: &TableState, settings: &TableSettings) -> Result<(), Fault> {
    if state.mode != settings.mode() {
        return Err(Fault::Stop(format!(
            "its mode is {}; set ottla.table.mode to that, or drop the table",
            state.mode
        )));
    }
    let (key, has_rows) = (&state.key, state.totals.files > 0);
    if settings.is_upsert && has_rows && !key.is_empty() && key != settings.key.name() {
        return Err(Fault::Stop(format!(
            "its rows are identified with key={key}; set ottla.table.key to that, or drop the table"
        )));
    }
    Ok(())
}

/// Returns whether a round has nothing to commit. `ends` has the last stable offset of each partition.
fn is_idle(state: &TableState, topic_id: &str, ends: &[Result<i64, ErrorCode>]) -> bool {
    state.offsets.iter().map(|offset| Ok(*offset)).eq(ends.iter().copied())
        && state.topic_id == topic_id
        && state.resume.is_none()
        && !state.is_behind
        && !state.is_rewrite_requested
}

#[cfg(test)]
mod tests {
    use metadata::TableTotals;

    use super::*;
    use crate::testing::{assert_stops, settings};

    #[test]
    fn the_mode_is_fixed_and_so_is_the_key_of_an_upsert_table_with_rows() {
        let state = |mode: &str, key: &str, files| TableState {
            mode: mode.to_owned(),
            key: key.to_owned(),
            totals: TableTotals { files, ..TableTotals::default() },
            ..TableState::default()
        };
        let (upsert, append) = (settings(), TableSettings { is_upsert: false, ..settings() });
        assert_stops(check_settings(&state("append", "bytes", 0), &upsert), "its mode is append");
        assert_stops(check_settings(&state("upsert", "json", 1), &upsert), "key=json");
        assert_eq!(check_settings(&state("upsert", "bytes", 1), &upsert), Ok(()));
        assert_eq!(check_settings(&state("upsert", "json", 0), &upsert), Ok(()));
        assert_eq!(check_settings(&state("append", "json", 1), &append), Ok(()));
        assert_eq!(check_settings(&state("upsert", "", 1), &upsert), Ok(()), "a table of format 4");
    }

    #[test]
    fn a_table_is_idle_only_at_the_known_end_of_its_own_topic() {
        let state = || TableState { topic_id: "A".to_owned(), offsets: vec![5], ..TableState::default() };
        assert!(is_idle(&state(), "A", &[Ok(5)]));
        for ends in [&[Ok(6)][..], &[Ok(4)], &[Ok(5), Ok(0)], &[Err(ErrorCode::RequestTimedOut)]] {
            assert!(!is_idle(&state(), "A", ends), "{ends:?}");
        }
        assert!(!is_idle(&state(), "B", &[Ok(5)]));
        assert!(!is_idle(&TableState { resume: Some(String::new()), ..state() }, "A", &[Ok(5)]));
        assert!(!is_idle(&TableState { is_behind: true, ..state() }, "A", &[Ok(5)]));
    }
}
