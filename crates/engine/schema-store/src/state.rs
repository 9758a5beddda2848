//! The registry's contents, and the queries that do not depend on a call.

mod foreign;
mod repair;
mod replay;
mod room;
mod survey;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use schema_formats::framing::SchemaId;
use schema_formats::{Dependency, Schema, SchemaError, Source, Strictness, footprint};

use crate::cache::{Cache, Parsed};
use crate::config::{Config, Mode};
use crate::error::Error;
use crate::index::Index;
use crate::memory::{self, Limits};
use crate::record::Key;
use crate::references::Resolver;
use crate::subject::{DEFAULT_CONTEXT, GLOBAL_CONTEXT, Subject};
use crate::version::Version;
use foreign::{ForeignKeys, Sequence};
pub use survey::{Survey, Unparsable};

/// The registry's contents. Cloning takes constant time, and clones share the cache of parsed schemas.
#[derive(Clone, Debug, Default)]
pub struct State {
    pub(crate) index: Index,
    /// By the qualified name of the scope, so that the produce path can look for an alias without allocating.
    pub(crate) configs: RedBlackTreeMapSync<String, Config>,
    pub(crate) modes: RedBlackTreeMapSync<Subject, Mode>,
    /// An entry is never removed, so that a context which is created again continues with its ids.
    pub(crate) contexts: RedBlackTreeMapSync<String, ContextState>,
    /// The end of the latest [gap](crate::id_gap). No context issues an id up to it.
    pub(crate) last_skipped_id: i32,
    pub(crate) foreign_keys: ForeignKeys,
    sequence: Sequence,
    /// The keys of Redpanda's void writes, until a tombstone follows.
    void_keys: RedBlackTreeSetSync<Box<[u8]>>,
    /// The keys whose latest value is malformed, while the state still has the one before.
    damaged_keys: RedBlackTreeSetSync<Key>,
    malformed: Arc<Vec<Malformed>>,
    malformed_count: usize,
    cache: Arc<Cache>,
    pub(crate) limits: Limits,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ContextState {
    /// Whether the topic has a `CONTEXT` record for it.
    pub(crate) is_declared: bool,
    /// The highest id that any record mentioned.
    pub(crate) highest_id: i32,
    /// The id in the context's `Ids` record, which outlasts compaction.
    pub(crate) saved_id: i32,
}

/// The size of the registry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Subjects with a live version.
    pub subjects: usize,
    /// Live versions.
    pub versions: usize,
    /// Soft-deleted versions.
    pub deleted_versions: usize,
    /// Ids, in all contexts.
    pub schemas: usize,
    /// Total size of the texts of all versions.
    pub text_bytes: usize,
    /// Records that were skipped as malformed.
    pub malformed_records: usize,
}

/// A record that was skipped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed {
    pub offset: i64,
    pub reason: String,
    key_hash: Option<u64>,
}

impl State {
    /// Returns an empty registry for a broker with this memory budget.
    #[must_use]
    pub fn new(budget_bytes: usize) -> Self {
        let limits = Limits { budget_bytes };
        Self { cache: Arc::new(Cache::new(limits)), limits, ..Self::default() }
    }

    #[must_use]
    pub fn counts(&self) -> Counts {
        Counts {
            subjects: self.index.live_subjects,
            versions: self.index.count(false),
            deleted_versions: self.index.count(true) - self.index.count(false),
            schemas: self.index.ids,
            text_bytes: self.index.text_bytes,
            malformed_records: self.malformed_count,
        }
    }

    /// Returns the first 100 malformed records.
    #[must_use]
    pub fn malformed(&self) -> &[Malformed] {
        &self.malformed
    }

    /// Returns a version in the default context that has this schema. It neither allocates nor locks.
    #[must_use]
    pub fn schema(&self, id: SchemaId) -> Option<&Version> {
        let version = match id {
            SchemaId::Number(id) => self.index.owner_of_id(DEFAULT_CONTEXT, id),
            SchemaId::Guid(guid) => self.index.with_guid_in_context(DEFAULT_CONTEXT, guid).next(),
        };
        version.map(Arc::as_ref)
    }

    /// Returns the latest live version of a subject in the default context.
    #[must_use]
    pub fn latest(&self, subject: &str) -> Option<&Version> {
        self.index.latest(&Subject::new(DEFAULT_CONTEXT, subject), false).map(Arc::as_ref)
    }

    /// Returns whether a live or soft-deleted version of a subject in the default context has this schema. If the subject is an
    /// alias, its target in that context counts too. It neither allocates nor locks.
    #[must_use]
    pub fn is_version_of(&self, id: SchemaId, subject: &str) -> bool {
        let has = |name: &str| match id {
            SchemaId::Number(id) => self.index.with_id_in_subject((DEFAULT_CONTEXT, name), id).is_some(),
            SchemaId::Guid(guid) => self.index.with_guid_in_subject((DEFAULT_CONTEXT, name), guid).is_some(),
        };
        has(subject) || self.configs.get(subject).and_then(|config| config.alias.as_deref()).is_some_and(has)
    }

    /// Returns the parsed schema of a version, with its patterns compiled, and caches it. It must not run on a serving thread.
    ///
    /// # Errors
    /// The schema was adopted or imported, and is invalid or lacks a reference. Or it is too large for this broker.
    pub fn parse_for_payloads(&self, version: &Version) -> Result<Arc<Schema>, SchemaError> {
        let schema = self.parse_unreserved(version).map_err(|error| SchemaError(error.to_string()))??;
        schema.compile_patterns();
        self.count_patterns(version, &schema);
        Ok(schema)
    }

    /// Parses a version that fits the whole budget, without a reservation. Large ones take turns.
    pub(crate) fn parse_unreserved(&self, version: &Version) -> Result<Parsed, Error> {
        self.parse_if(version, |bytes| memory::check_work(bytes, self.limits.budget_bytes))
    }

    /// Returns the parsed schema of a version if `admit` accepts the memory that parsing needs. It is asked even if the schema is
    /// cached, so that the result does not depend on the cache.
    pub(crate) fn parse_if(
        &self,
        version: &Version,
        admit: impl Fn(usize) -> Result<(), Error>,
    ) -> Result<Parsed, Error> {
        admit(version.schema.footprint_bytes.load(Ordering::Relaxed))?;
        if let Some(parsed) = version.cached() {
            return Ok(parsed);
        }
        let content = version.content();
        let dependencies = match self.dependencies(version) {
            Ok(dependencies) => dependencies,
            // This failure is not cached, because a missing reference may still arrive.
            Err(error) => return Ok(Err(error)),
        };
        let source = Source { format: content.format, text: &content.text, dependencies: &dependencies };
        let bytes = footprint::of_schema(source);
        version.schema.footprint_bytes.store(bytes, Ordering::Relaxed);
        admit(bytes)?;
        version.schema.source_bytes.store(source_bytes(source), Ordering::Relaxed);
        let _turn = self.cache.turn_to_parse(bytes);
        Ok(version.cached().unwrap_or_else(|| {
            let parsed = Schema::parse(source, Strictness::Stored).map(Arc::new);
            self.cache.insert(&version.schema, parsed.clone(), bytes / 2);
            parsed
        }))
    }

    fn dependencies(&self, version: &Version) -> Result<Vec<Dependency>, SchemaError> {
        let content = version.content();
        if let Some(name) = &content.extras().unknown_type {
            return Err(SchemaError(format!("the schema type {name:.40} is not supported")));
        }
        let resolver = Resolver::new(&self.index, content.format, Some((&version.subject, version.number)));
        let resolved = resolver.resolve(version.subject.context(), &content.extras().references);
        resolved.map_err(|failure| SchemaError(failure.into_message()))
    }

    /// Counts the patterns of a cached schema, if they have been compiled.
    pub(crate) fn count_patterns(&self, version: &Version, parsed: &Schema) {
        self.cache.count_patterns(&version.schema, parsed);
    }

    pub(crate) fn context(&self, name: &str) -> ContextState {
        self.contexts.get(name).copied().unwrap_or_default()
    }

    /// Returns the config in effect. The first one found applies as a whole.
    pub(crate) fn config(&self, scope: &Subject) -> Config {
        enclosing(scope)
            .iter()
            .find_map(|scope| self.configs.get(scope.as_str()))
            .cloned()
            .unwrap_or_default()
    }

    /// Returns the mode in effect.
    pub(crate) fn mode(&self, scope: &Subject) -> Mode {
        let modes = enclosing(scope).map(|scope| self.modes.get(&scope).copied());
        if modes.contains(&Some(Mode::ReadOnlyOverride)) {
            return Mode::ReadOnlyOverride;
        }
        modes.into_iter().flatten().next().unwrap_or_default()
    }

    /// Returns the subject that `subject` is an alias of, or else itself. An alias of an alias is not followed.
    pub(crate) fn resolve_alias(&self, subject: &Subject) -> Subject {
        let alias = self.configs.get(subject.as_str()).and_then(|config| config.alias.as_deref());
        match alias.filter(|alias| !alias.is_empty() && !subject.is_context()) {
            Some(alias) => Subject::parse(alias, subject.context()),
            None => subject.clone(),
        }
    }
}

fn source_bytes(source: Source<'_>) -> usize {
    source.text.len() + source.dependencies.iter().map(|it| it.text.len()).sum::<usize>()
}

/// Returns the scopes whose settings can apply, from the innermost to the outermost.
fn enclosing(scope: &Subject) -> [Subject; 3] {
    [scope.clone(), Subject::new(scope.context(), ""), Subject::new(GLOBAL_CONTEXT, "")]
}
