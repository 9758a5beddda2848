//! The fast path: checks ids during the broker's own pass over a batch, on the thread that serves the connection.

use std::sync::Arc;

use bytes::Bytes;
use model::record::Record;
use replication::Topic;
use schema_store::State;
use storage::log::SchemaValidation;
use storage::validate::RecordObserver;

use super::checker::{Checker, Effort};
use super::inspection::SuspectBatch;

/// Clears a batch whose ids are all known to be the topic's. It never parses a schema or a payload, and never rejects.
#[derive(Debug)]
pub(super) struct Screen<'a> {
    topic: &'a Topic,
    settings: SchemaValidation,
    checkers: [Option<Checker<'a>>; 2],
    is_clear: bool,
    block_bytes: usize,
    /// Size of the largest key or value. Complete only if payloads are checked.
    payload_bytes_max: usize,
}

impl<'a> Screen<'a> {
    pub(super) fn new(topic: &'a Topic, settings: SchemaValidation, state: Option<&Arc<State>>) -> Self {
        let checkers = Checker::of(&topic.name, settings, state, Effort::Lookups);
        Self {
            topic,
            settings,
            checkers,
            is_clear: !settings.checks_payloads,
            block_bytes: 0,
            payload_bytes_max: 0,
        }
    }

    /// Returns `None` if the batch may be appended. `bytes` are those that were validated.
    #[must_use]
    pub(super) fn into_suspect(self, bytes: &Bytes) -> Option<SuspectBatch> {
        (!self.is_clear).then(|| SuspectBatch {
            topic: Arc::clone(&self.topic.name),
            topic_id: self.topic.id,
            settings: self.settings,
            bytes: bytes.clone(),
            block_bytes: self.block_bytes,
            payload_bytes_max: if self.settings.checks_payloads { self.payload_bytes_max } else { 0 },
        })
    }
}

impl RecordObserver for Screen<'_> {
    #[inline]
    fn begin(&mut self, block_bytes: usize) {
        self.block_bytes = block_bytes;
    }

    #[inline]
    fn observe(&mut self, record: &Record<'_>) {
        if self.is_clear {
            let [key, value] = &mut self.checkers;
            self.is_clear = key.as_mut().is_none_or(|key| key.accepts_id(record))
                && value.as_mut().is_none_or(|value| value.accepts_id(record));
        } else {
            let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
            self.payload_bytes_max = self.payload_bytes_max.max(len(record.key)).max(len(record.value));
        }
    }
}
