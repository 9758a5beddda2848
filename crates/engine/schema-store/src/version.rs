//! A version of a subject, and the schema that it points to.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwapOption;
use schema_formats::{Format, Schema, SchemaError};

use crate::content::Content;
use crate::subject::Subject;

/// A version of a subject.
#[derive(Clone, Debug)]
pub struct Version {
    pub(crate) subject: Subject,
    pub(crate) number: i32,
    pub(crate) id: i32,
    pub(crate) schema: Arc<StoredSchema>,
    pub(crate) timestamp_ms: i64,
    pub(crate) is_deleted: bool,
    /// Whether an earlier record gave this id to another schema. Look-ups by id return that one.
    pub(crate) is_shadowed: bool,
}

impl Version {
    #[must_use]
    pub fn id(&self) -> i32 {
        self.id
    }

    #[must_use]
    pub fn format(&self) -> Format {
        self.schema.content.format
    }

    /// Returns the result of [`State::parse_for_payloads`](crate::State::parse_for_payloads) if it is cached. It does not lock.
    #[must_use]
    pub fn cached(&self) -> Option<Result<Arc<Schema>, SchemaError>> {
        let parsed = self.schema.parsed.load().as_deref()?.clone();
        // Reading first keeps the cache line shared between the threads that use the schema.
        if !self.schema.is_used.load(Ordering::Relaxed) {
            self.schema.is_used.store(true, Ordering::Relaxed);
        }
        Some(parsed)
    }

    pub(crate) fn content(&self) -> &Content {
        &self.schema.content
    }

    /// Returns the subject and version of each reference.
    pub(crate) fn targets(&self) -> impl Iterator<Item = (Subject, i32)> {
        let references = self.content().extras().references.iter();
        references
            .map(|reference| (Subject::parse(&reference.subject, self.subject.context()), reference.version))
    }
}

/// A schema, shared by the versions that have its id. The mutable fields only cache what follows from the content.
#[derive(Debug)]
pub(crate) struct StoredSchema {
    pub(crate) content: Content,
    pub(crate) guid: [u8; 16],
    /// The result of [`Content::size`].
    pub(crate) bytes: u32,
    /// The result of [`Content::memory_bytes`].
    pub(crate) memory_bytes: usize,
    /// A hash of [`Schema::identity`], or 0 before it is first needed.
    pub(crate) identity_hash: AtomicU64,
    /// Set and cleared by the cache.
    pub(crate) parsed: ArcSwapOption<Result<Arc<Schema>, SchemaError>>,
    /// The estimated memory for parsing it, or 0 before that is first needed.
    pub(crate) footprint_bytes: AtomicUsize,
    /// The size of its text and its dependencies' texts, or 0 before it is first parsed.
    pub(crate) source_bytes: AtomicUsize,
    /// Whether the cache has counted the compiled patterns of `parsed`.
    pub(crate) has_counted_patterns: AtomicBool,
    /// Whether `parsed` was read since the cache last considered evicting it.
    pub(crate) is_used: AtomicBool,
    /// Set by the first survey.
    pub(crate) is_parsable: OnceLock<bool>,
}

impl StoredSchema {
    pub(crate) fn new(content: Content) -> Arc<Self> {
        Arc::new(Self {
            guid: content.guid(),
            bytes: u32::try_from(content.size()).unwrap_or(u32::MAX),
            memory_bytes: content.memory_bytes(),
            content,
            identity_hash: AtomicU64::new(0),
            parsed: ArcSwapOption::const_empty(),
            footprint_bytes: AtomicUsize::new(0),
            source_bytes: AtomicUsize::new(0),
            has_counted_patterns: AtomicBool::new(false),
            is_used: AtomicBool::new(false),
            is_parsable: OnceLock::new(),
        })
    }
}
