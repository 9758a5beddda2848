//! The rules for topics that have an Iceberg table. They are here, because `admin` and the logs enforce them.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use config::keys::topic::OTTLA_TABLE_KEY;
use config::table::{Decoding, TableSettings};
use config::{Config, topic_log_config};
use futures_util::future::BoxFuture;
use metadata::{ConfigImage, ConfigResource, MetadataImage, TableState};
use model::{ApiError, BrokerId, ErrorCode, clamp};
use storage::log::Hold;
use tokio::time::Instant;

use crate::topics::may_be_tiered;

/// How long a request waits for a table if it has no timeout of its own, and at most. Kafka's clients give up on a response after 30 seconds.
const FINISH_TIME: Duration = Duration::from_secs(10);
const FINISH_TIME_MAX: Duration = Duration::from_secs(20);

/// The part of the `tables` service that [`TableService::finish`] needs.
pub trait Finisher: Send + Sync {
    fn finish<'a>(
        &'a self,
        topic: &'a str,
        ends: Option<BTreeMap<i32, i64>>,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<(), Unfinished>>;
}

/// Why a table lacks records of its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unfinished {
    Behind,
    /// It waits for an operator.
    Stopped,
}

/// The service that writes tables, which is created after the node.
#[derive(Debug, Default)]
pub struct TableService(OnceLock<Weak<dyn Finisher>>);

impl TableService {
    pub fn attach(&self, service: Weak<dyn Finisher>) {
        assert!(self.0.set(service).is_ok(), "the service is attached once");
    }

    /// Flushes the topic's table, if it has an enabled one, and waits until that has the records before `ends`, or without them all committed ones.
    /// `ends` has offsets by partition. A third of the request's `timeout_ms` is left for its other work.
    ///
    /// # Errors
    /// The table lacks some of the records.
    pub async fn finish(
        &self,
        topic: &str,
        ends: Option<BTreeMap<i32, i64>>,
        timeout_ms: i32,
    ) -> Result<(), Unfinished> {
        let Some(tables) = self.0.get().and_then(Weak::upgrade) else { return Ok(()) };
        let wait = if timeout_ms > 0 { clamp::timeout(timeout_ms) * 2 / 3 } else { FINISH_TIME };
        tables.finish(topic, ends, Instant::now() + wait.min(FINISH_TIME_MAX)).await
    }
}

/// Returns the time within which compaction must erase a topic's deleted values, if it has such a deadline.
#[must_use]
pub fn erasure_deadline(config: &Config, image: &MetadataImage, topic: &str) -> Option<Duration> {
    let overrides = image.configs(&ConfigResource::topic(topic))?;
    let log = topic_log_config(config, &image.dynamic_broker_configs(BrokerId(config.node_id())), overrides);
    (log.cleanup_policy.compact && log.max_compaction_lag_ms < i64::MAX)
        .then(|| clamp::timeout(log.max_compaction_lag_ms))
}

/// Returns `None` unless the topic's table is enabled.
#[must_use]
pub fn settings(config: &Config, image: &MetadataImage, topic: &str) -> Option<TableSettings> {
    TableSettings::of(config, topic, image.configs(&ConfigResource::topic(topic))?).ok()?
}

/// Returns the offsets that the topic's table still needs. A table that has not committed yet needs all of them.
pub(crate) fn hold(config: &Config, image: &MetadataImage, topic: &str) -> Option<Arc<Hold>> {
    let settings = settings(config, image, topic)?;
    let topic_id = image.topic(topic)?.id.to_string();
    let state = image.table(&settings.name).filter(|state| state.topic_id == topic_id);
    Some(Arc::new(Hold { offsets: state.map_or_default(|state| state.offsets), ms: settings.hold_ms }))
}

/// Checks the settings with which a topic is created, or to which they are changed.
///
/// # Errors
/// They enable a table that could not run.
pub fn check_settings(
    config: &Config,
    image: &MetadataImage,
    topic: &str,
    after: &ConfigImage,
) -> Result<(), ApiError> {
    let refusal = |message: String| ApiError::new(ErrorCode::InvalidConfig, message);
    let Some(after) = TableSettings::of(config, topic, after).map_err(refusal)? else { return Ok(()) };
    check_decodings(image, topic, &after).map_err(refusal)?;
    let (name, mode) = (&after.name, after.mode());
    if settings(config, image, topic).is_some_and(|before| (&before.name, before.mode()) == (name, mode)) {
        return Ok(());
    }
    Err(refusal(match image.table(name) {
        _ if !may_be_tiered(topic) => {
            format!("Topic {topic} holds the brokers' own state, and cannot have a table.")
        }
        Some(state) if state.topic != topic => {
            format!("Table {name} belongs to topic {}. Choose another ottla.table.name.", state.topic)
        }
        Some(state) if state.mode != mode && !state.is_dropping => format!(
            "Table {name} has mode {}. Run `ottla table drop {name}` first, or choose another ottla.table.name.",
            state.mode
        ),
        _ => return Ok(()),
    }))
}

fn check_decodings(image: &MetadataImage, topic: &str, after: &TableSettings) -> Result<(), String> {
    let has_rows = |state: &TableState| {
        state.topic == topic && state.mode == after.mode() && !state.is_dropping && state.totals.files > 0
    };
    let Some(state) = image.table(&after.name).filter(|state| after.is_upsert && has_rows(state)) else {
        return Ok(());
    };
    let setting = image.configs(&ConfigResource::topic(topic)).and_then(|before| before.get(OTTLA_TABLE_KEY));
    let before =
        if state.key.is_empty() { setting.map_or(Decoding::Bytes.name(), str::trim) } else { &state.key };
    if before == after.key.name() {
        return Ok(());
    }
    Err(format!(
        "Table {0} identifies its rows with {OTTLA_TABLE_KEY}={before}, and {1} would duplicate them. Keep that value, or run \
         `ottla table drop {0}` first.",
        after.name,
        after.key.name()
    ))
}

/// # Errors
/// The topic has an upsert table, which relies on the order of each key's records.
pub fn check_growth(config: &Config, image: &MetadataImage, topic: &str) -> Result<(), ApiError> {
    let Some(settings) = settings(config, image, topic).filter(|it| it.is_upsert) else { return Ok(()) };
    let message = format!(
        "Topic {topic} has the upsert table {}, and more partitions would reorder the records of a key. Use a new topic.",
        settings.name
    );
    Err(ApiError::new(ErrorCode::PolicyViolation, message))
}
