//! One caller's cached schemas. Callers never share them, because the registry authorizes each lookup.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use client::schema_registry::RegistryError;
use client::{Record, SchemaRegistry};
use parking_lot::Mutex;
use record_codec::{
    Decoder, Encoded, LoadError, Mode, Part, Reason, SchemaSelector, SelectedSchema, Undecoded,
};
use tokio::time::Instant;

use crate::failure::Failure;
use crate::resources::{Reservation, Resources};
use crate::writer::is_fresh;

/// After this time, new versions and withdrawn permissions apply.
const SELECTION_MAX_AGE: Duration = Duration::from_secs(1);
const SELECTIONS_MAX: usize = 256;
/// A decoder also remembers which schemas it did not get.
const DECODER_MAX_AGE: Duration = Duration::from_secs(10);
const DECODERS_MAX: usize = 4;
/// Estimate of a parsed schema's memory: this many times its text, plus a fixed amount.
const BYTES_PER_TEXT_BYTE: usize = 16;
const ENTRY_BYTES: usize = 2 << 10;

type Selection = Result<Arc<SelectedSchema>, LoadError>;

pub(crate) struct Schemas {
    registry: SchemaRegistry,
    resources: Arc<Resources>,
    /// Schemas and missing subjects, by topic and selector.
    selections: Mutex<HashMap<(String, SchemaSelector), Cached<Selection>>>,
    /// The decoders that no request is using.
    decoders: Mutex<Vec<Cached<Decoder>>>,
}

struct Cached<T> {
    value: T,
    loaded: Instant,
    _memory: Reservation,
}

impl Schemas {
    pub(crate) fn new(registry: SchemaRegistry, resources: Arc<Resources>) -> Self {
        Self { registry, resources, selections: Mutex::default(), decoders: Mutex::default() }
    }

    /// Returns a schema for encoding, from the cache if possible.
    pub(crate) async fn select(&self, topic: &str, selector: &SchemaSelector) -> Selection {
        match self.cached(topic, selector) {
            Some(Ok(schema)) => Ok(schema),
            _ => Box::pin(self.reload(topic, selector)).await,
        }
    }

    /// Returns whether the topic's subject for `part` exists.
    pub(crate) async fn has_subject(&self, topic: &str, part: Part) -> Result<bool, Failure> {
        let selector = SchemaSelector::latest(part);
        let selection = match self.cached(topic, &selector) {
            Some(selection) => selection,
            None => Box::pin(self.reload(topic, &selector)).await,
        };
        match selection {
            Err(error) if error.is_missing(&part.subject(topic)) => Ok(false),
            other => Ok(other.map(|_| true)?),
        }
    }

    fn cached(&self, topic: &str, selector: &SchemaSelector) -> Option<Selection> {
        let key = (topic.to_owned(), selector.clone());
        let mut selections = self.selections.lock();
        let cached = selections.get_mut(&key)?;
        is_fresh(&mut cached.loaded, SELECTION_MAX_AGE).then(|| cached.value.clone())
    }

    /// Like [`Self::select`], but always asks the registry.
    pub(crate) async fn reload(&self, topic: &str, selector: &SchemaSelector) -> Selection {
        let turn = self.resources.schema_loads.acquire().await;
        let selection = selector.select(&self.registry, topic).await.map(Arc::new);
        drop(turn);
        let key = (topic.to_owned(), selector.clone());
        let text_bytes = match &selection {
            Ok(schema) => Some(schema.text_bytes.max(selector.text_bytes())),
            Err(error) => error.is_missing(&selector.part.subject(topic)).then(|| selector.text_bytes()),
        };
        let mut selections = self.selections.lock();
        selections.remove(&key);
        selections.retain(|_, cached| cached.loaded.elapsed() < 2 * SELECTION_MAX_AGE);
        if selections.len() < SELECTIONS_MAX
            && let Some(cached) =
                text_bytes.and_then(|bytes| self.cache(selection.clone(), Instant::now(), bytes))
        {
            selections.insert(key, cached);
        }
        selection
    }

    fn cache<T>(&self, value: T, loaded: Instant, text_bytes: usize) -> Option<Cached<T>> {
        let memory = self.resources.try_reserve_for_cache(ENTRY_BYTES + text_bytes * BYTES_PER_TEXT_BYTE)?;
        Some(Cached { value, loaded, _memory: memory })
    }

    /// Finds the schemas of each record's key and value. Those that the caller may not read count as absent.
    pub(crate) async fn find(&self, records: &[Record]) -> Result<Vec<[Option<Encoded>; 2]>, Failure> {
        let idle = self.decoders.lock().pop().filter(|cached| cached.loaded.elapsed() < DECODER_MAX_AGE);
        let (mut decoder, loaded) = idle.map_or_else(
            || (Decoder::new(self.registry.clone(), Mode::Detect), Instant::now()),
            |cached| (cached.value, cached.loaded),
        );
        let mut found = Vec::with_capacity(records.len());
        for record in records {
            let key = known(decoder.find(record, Part::Key).await)?;
            found.push([key, known(decoder.find(record, Part::Value).await)?]);
        }
        let text_bytes = decoder.cached_bytes();
        let mut decoders = self.decoders.lock();
        if decoders.len() < DECODERS_MAX {
            decoders.extend(self.cache(decoder, loaded, text_bytes));
        }
        Ok(found)
    }
}

/// Fails if the registry is down, because the form of a value must not depend on that.
fn known(found: Result<Option<Encoded>, Undecoded>) -> Result<Option<Encoded>, Failure> {
    match found {
        Err(Undecoded { reason: Reason::Unavailable(error), id, .. })
            if !matches!(error, RegistryError::Absent(_)) =>
        {
            Err(Failure::unavailable(format!("failed to load schema {id}: {error}")))
        }
        other => Ok(other.unwrap_or_default()),
    }
}
