//! A table that this broker owns, as its task and the rest of the service share it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::host::Host;

/// What only a table's owner knows.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    /// Why the last round failed.
    pub(crate) error: Option<String>,
    /// Like [`metadata::TableState::complete_ms`], but also advanced while the topic is idle.
    pub(crate) complete_ms: i64,
    pub(crate) is_read_only: bool,
    /// A rewrite is running, or waits for further fields to widen.
    pub(crate) is_rewriting: bool,
    /// By their kind.
    pub(crate) notes: BTreeMap<String, String>,
    /// When the table last met an invalid record or a gap.
    pub(crate) incident_ms: Option<i64>,
}

#[derive(Debug)]
pub(crate) struct Runner {
    pub(crate) host: Arc<Host>,
    pub(crate) name: String,
    pub(crate) topic: Arc<str>,
    /// The table is enabled, or is being dropped. A change replaces the runner, which ends its round and frees its memory.
    pub(crate) is_active: bool,
    pub(crate) status: Mutex<Status>,
    pub(crate) wake: Notify,
    /// Someone waits for the next round, which therefore postpones nothing.
    pub(crate) is_flush_requested: AtomicBool,
    pub(crate) cancel: CancellationToken,
}

impl Runner {
    /// Sets or clears the note of one kind.
    pub(crate) fn note(&self, kind: &str, text: Option<String>) {
        let notes = &mut self.status.lock().notes;
        match text {
            Some(text) => notes.insert(kind.to_owned(), text),
            None => notes.remove(kind),
        };
    }
}
