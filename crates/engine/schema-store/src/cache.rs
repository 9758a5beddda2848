//! Bounds the memory of parsed schemas.
//!
//! A parsed schema is attached to its [`StoredSchema`], so that reading it needs no lock. The cache only decides when to detach
//! it, with the CLOCK algorithm.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use schema_formats::{Schema, SchemaError};

use crate::version::StoredSchema;

const CACHE_BYTES_MAX: usize = 128 << 20;
/// About 40 MB of text.
const CALL_BYTES_MAX: usize = 512 << 20;
/// Estimated size of a parsed schema: a fixed part, and a multiple of its text and its dependencies' texts.
const ENTRY_BYTES: usize = 4096;
const BYTES_PER_TEXT_BYTE: usize = 12;

type Parsed = Result<Arc<Schema>, SchemaError>;

#[derive(Debug, Default)]
pub(crate) struct Cache(Mutex<Entries>);

#[derive(Debug, Default)]
struct Entries {
    /// Schemas with their estimated sizes. The front is the next candidate for eviction.
    queue: VecDeque<(Weak<StoredSchema>, usize)>,
    bytes: usize,
}

impl Cache {
    pub(crate) fn insert(&self, schema: &Arc<StoredSchema>, parsed: Parsed, text_bytes: usize) {
        let bytes = ENTRY_BYTES + text_bytes * BYTES_PER_TEXT_BYTE;
        schema.parsed_bytes.store(u32::try_from(bytes).unwrap_or(u32::MAX), Ordering::Relaxed);
        // Declared before the guard, so that the evicted schemas are freed after the lock is released.
        let mut evicted = Vec::new();
        let mut entries = self.0.lock();
        if schema.parsed.load().is_none() {
            entries.push(schema, bytes, &mut evicted);
            schema.has_counted_patterns.store(false, Ordering::Relaxed);
            schema.parsed.store(Some(Arc::new(parsed)));
        }
    }

    /// Compiles the patterns of a cached schema, once, and counts them as a second entry. Evicting either entry detaches the schema.
    pub(crate) fn count_patterns(&self, schema: &Arc<StoredSchema>, parsed: &Schema) {
        let is_counted = &schema.has_counted_patterns;
        if is_counted.load(Ordering::Relaxed) || is_counted.swap(true, Ordering::Relaxed) {
            return;
        }
        let (bytes, mut evicted) = (parsed.compile_patterns(), Vec::new());
        if bytes > 0 {
            self.0.lock().push(schema, bytes, &mut evicted);
        }
    }
}

impl Entries {
    /// Adds an entry, after evicting others until it fits.
    fn push(&mut self, schema: &Arc<StoredSchema>, bytes: usize, evicted: &mut Vec<Arc<Parsed>>) {
        let mut second_chances = self.queue.len();
        while self.bytes + bytes > CACHE_BYTES_MAX {
            let Some((candidate, candidate_bytes)) = self.queue.pop_front() else { break };
            if let Some(old) = candidate.upgrade() {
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
        self.bytes_left =
            self.bytes_left.saturating_sub(schema.parsed_bytes.load(Ordering::Relaxed) as usize);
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
                cache.insert(
                    schema,
                    Err(SchemaError(String::new())),
                    CACHE_BYTES_MAX / BYTES_PER_TEXT_BYTE / 4,
                );
            }
        }
        let cached: Vec<_> = schemas.iter().map(|schema| schema.parsed.load().is_some()).collect();
        assert_eq!(cached, [true, false, true, true]);
        assert!(cache.0.lock().bytes <= CACHE_BYTES_MAX);
    }

    #[test]
    fn compiled_patterns_count_towards_the_size() {
        let text = r#"{"pattern":"a"}"#;
        let source = Source { format: Format::Json, text, dependencies: &[] };
        let schema = StoredSchema::new(Content::read(&Members::parse("test", b"{}").unwrap()).unwrap());
        let cache = Cache::default();
        let parsed = Arc::new(Schema::parse(source, Strictness::Stored).unwrap());
        cache.insert(&schema, Ok(Arc::clone(&parsed)), text.len());
        let uncompiled = cache.0.lock().bytes;
        assert!(parsed.compile_patterns() > 32 << 10);
        for _ in 0..2 {
            cache.count_patterns(&schema, &parsed);
            assert_eq!(cache.0.lock().bytes, uncompiled + parsed.compile_patterns());
        }
        assert_eq!(
            schema.parsed_bytes.load(Ordering::Relaxed) as usize,
            uncompiled,
            "comparisons do not pay"
        );
    }
}
