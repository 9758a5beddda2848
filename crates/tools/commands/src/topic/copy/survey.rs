//! A summary of the records to copy, in bounded memory. Pure.

use std::collections::{BTreeMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher as _};

use client::{Record, SchemaId};
use plans::retention::Incoming;

use crate::copier::schemas::Tags;

/// Keys that are compared. With more, one is assumed to repeat.
const KEYS_MAX: usize = 1 << 20;

pub(super) struct Survey {
    pub(super) records: u64,
    pub(super) keyless: u64,
    /// Uncompressed bytes by source partition.
    pub(super) bytes: BTreeMap<i32, u64>,
    /// The oldest and the newest timestamp.
    pub(super) times: Option<(i64, i64)>,
    pub(super) incoming: Incoming,
    pub(super) tags: Tags,
    /// The hashes of the keys, until compaction would have something to remove.
    keys: Option<HashSet<u64>>,
    /// Whether the name of a header is not UTF-8.
    pub(super) has_binary_header: bool,
    /// The fingerprints of records in the target.
    known: HashSet<u64>,
    /// Whether one of those is among the records to copy.
    pub(super) has_known: bool,
}

impl Survey {
    pub(super) fn new(incoming: Incoming, known: HashSet<u64>) -> Self {
        Self {
            records: 0,
            keyless: 0,
            bytes: BTreeMap::new(),
            times: None,
            incoming,
            tags: Tags::default(),
            keys: Some(HashSet::new()),
            has_binary_header: false,
            known,
            has_known: false,
        }
    }

    pub(super) fn add(&mut self, record: &Record) {
        self.records += 1;
        self.keyless += u64::from(record.key.is_none());
        *self.bytes.entry(record.partition).or_default() += record.size_bytes() as u64;
        if record.timestamp >= 0 {
            let (oldest, newest) = self.times.unwrap_or((record.timestamp, record.timestamp));
            self.times = Some((oldest.min(record.timestamp), newest.max(record.timestamp)));
        }
        self.incoming.add(record.timestamp, 1);
        self.tags.add(record);
        if let Some(key) = &record.key {
            self.keys
                .take_if(|keys| record.value.is_none() || keys.len() == KEYS_MAX || !keys.insert(hash(key)));
        }
        self.has_binary_header |= record.headers.iter().any(|(name, _)| str::from_utf8(name).is_err());
        self.has_known |= !self.known.is_empty() && self.known.contains(&fingerprint(record));
    }

    /// Returns whether a key has several records, or a tombstone.
    pub(super) fn is_compactable(&self) -> bool {
        self.keys.is_none()
    }
}

/// Returns a hash that a record shares with its copy, whose schema ids may differ.
pub(super) fn fingerprint(record: &Record) -> u64 {
    let [key, value] = [&record.key, &record.value]
        .map(|data| data.as_deref().map(|data| SchemaId::before(data).map_or(data, |(_, payload)| payload)));
    hash(&(record.timestamp, key, value))
}

fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
