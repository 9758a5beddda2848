//! Bounds the memory of parsed schemas.
//!
//! A parsed schema is attached to its [`StoredSchema`], so that reading it needs no lock. The cache only decides when to detach
//! it, with the CLOCK algorithm.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard};
use schema_formats::{Schema, SchemaError};

use crate::memory::Limits;
use crate::version::StoredSchema;

/// Maximum size of the texts that one call works through, with their dependencies.
const CALL_BYTES_MAX: usize = 44 << 20;
/// The work for a schema apart from its text, in bytes of text.
pub(crate) const SCHEMA_BYTES: usize = 340;
/// Schemas that need more memory than this are parsed one at a time.
const SMALL_FOOTPRINT_BYTES: usize = 4 << 20;

pub(crate) type Parsed = Result<Arc<Schema>, SchemaError>;

#[derive(Debug, Default)]
pub(crate) struct Cache {
    limits: Limits,
    entries: Mutex<Entries>,
    /// Held while a large schema is parsed. It is taken before `entries`.
    turn: Mutex<()>,
}

#[derive(Debug, Default)]
struct Entries {
    /// Schemas with their estimated sizes. The front is the next candidate for eviction.
    queue: VecDeque<(Weak<StoredSchema>, usize)>,
    bytes: usize,
}

impl Cache {
    pub(crate) fn new(limits: Limits) -> Self {
        Self { limits, ..Self::default() }
    }

    /// Waits until no other large schema is being parsed. Every thread that validates records may want the same one at once.
    pub(crate) fn turn_to_parse(&self, footprint_bytes: usize) -> Option<MutexGuard<'_, ()>> {
        (footprint_bytes > SMALL_FOOTPRINT_BYTES).then(|| self.turn.lock())
    }

    pub(crate) fn insert(&self, schema: &Arc<StoredSchema>, parsed: Parsed, bytes: usize) {
        // Declared before the guard, so that the evicted schemas are freed after the lock is released.
        let mut evicted = Vec::new();
        let mut entries = self.entries.lock();
        if schema.parsed.load().is_none() {
            entries.push(schema, bytes, self.limits, &mut evicted);
            schema.has_counted_patterns.store(false, Ordering::Relaxed);
            schema.parsed.store(Some(Arc::new(parsed)));
        }
    }

    /// Counts the compiled patterns of a cached schema as a second entry, once. Evicting either entry detaches the schema.
    pub(crate) fn count_patterns(&self, schema: &Arc<StoredSchema>, parsed: &Schema) {
        let (bytes, is_counted) = (parsed.compiled_pattern_bytes(), &schema.has_counted_patterns);
        if bytes == 0 || is_counted.load(Ordering::Relaxed) || is_counted.swap(true, Ordering::Relaxed) {
            return;
        }
        let mut evicted = Vec::new();
        self.entries.lock().push(schema, bytes, self.limits, &mut evicted);
    }
}

impl Entries {
    /// Adds an entry, after evicting others until it fits.
    fn push(
        &mut self,
        schema: &Arc<StoredSchema>,
        bytes: usize,
        limits: Limits,
        evicted: &mut Vec<Arc<Parsed>>,
    ) {
        let (mut second_chances, mut bytes) = (self.queue.len(), bytes);
        while self.bytes + bytes > limits.cache_bytes() {
            let Some((candidate, candidate_bytes)) = self.queue.pop_front() else { break };
            if candidate.as_ptr() == Arc::as_ptr(schema) && schema.parsed.load().is_some() {
                // Its patterns must not evict the schema itself, or every batch would compile them again.
                bytes += candidate_bytes;
            } else if let Some(old) = candidate.upgrade() {
                if second_chances > 0 && old.is_used.swap(false, Ordering::Relaxed) {
                    second_chances -= 1;
                    self.queue.push_back((candidate, candidate_bytes));
                    continue;
                }
                evicted.extend(old.parsed.swap(None));
            }
            self.bytes -= candidate_bytes;
        }
        self.queue.push_back((Arc::downgrade(schema), bytes));
        self.bytes += bytes;
    }
}

/// Limits the total size of the schemas that one call works through. Cached ones count too, so that every node decides alike.
pub(crate) struct Budget {
    bytes_left: usize,
}

impl Budget {
    pub(crate) fn new() -> Self {
        Self { bytes_left: CALL_BYTES_MAX }
    }

    /// Counts a schema that has been parsed.
    pub(crate) fn spend(&mut self, schema: &StoredSchema) {
        self.spend_text(schema.source_bytes.load(Ordering::Relaxed));
    }

    pub(crate) fn spend_text(&mut self, bytes: usize) {
        self.bytes_left = self.bytes_left.saturating_sub(SCHEMA_BYTES + bytes);
    }

    pub(crate) fn is_spent(&self) -> bool {
        self.bytes_left == 0
    }
}

#[cfg(test)]
mod tests {
    use schema_formats::{Format, Source, Strictness};

    use super::*;
    use crate::content::Content;
    use crate::json::Members;

    #[test]
    fn evicts_the_oldest_unused_schema_when_full() {
        let content = Content::read(&Members::parse("test", b"{}").unwrap()).unwrap();
        let schemas: Vec<_> = (0..4).map(|_| StoredSchema::new(content.clone())).collect();
        let cache = Cache::default();
        schemas[0].is_used.store(true, Ordering::Relaxed);
        for schema in &schemas {
            // The second insertion stands for another thread that parsed the same schema.
            for _ in 0..2 {
                cache.insert(schema, Err(SchemaError(String::new())), cache.limits.cache_bytes() / 3);
            }
        }
        let cached: Vec<_> = schemas.iter().map(|schema| schema.parsed.load().is_some()).collect();
        assert_eq!(cached, [true, false, true, true]);
        assert!(cache.entries.lock().bytes <= cache.limits.cache_bytes());
    }

    #[test]
    fn compiled_patterns_count_towards_the_size() {
        let text = r#"{"pattern":"a"}"#;
        let source = Source { format: Format::Json, text, dependencies: &[] };
        let schema = StoredSchema::new(Content::read(&Members::parse("test", b"{}").unwrap()).unwrap());
        let cache = Cache::default();
        let parsed = Arc::new(Schema::parse(source, Strictness::Stored).unwrap());
        cache.insert(&schema, Ok(Arc::clone(&parsed)), text.len());
        let uncompiled = cache.entries.lock().bytes;
        cache.count_patterns(&schema, &parsed);
        assert_eq!(cache.entries.lock().bytes, uncompiled);
        parsed.compile_patterns();
        assert!(parsed.compiled_pattern_bytes() > 32 << 10);
        for _ in 0..2 {
            cache.count_patterns(&schema, &parsed);
            assert_eq!(cache.entries.lock().bytes, uncompiled + parsed.compiled_pattern_bytes());
        }
    }
}
