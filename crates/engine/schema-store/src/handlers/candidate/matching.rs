//! Finds the version that has a request's schema.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::RangeBounds;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use schema_formats::Schema;

use super::{Candidate, LATEST, Visibility};
use crate::cache::Budget;
use crate::content::{Metadata, Reference, RuleSet, VERSION_PROPERTY};
use crate::handlers::request::Request;
use crate::version::Version;

/// Number of a subject's latest versions that are compared by identity, for which each is parsed once.
const IDENTITY_VERSIONS_MAX: usize = 1000;

impl<'a> Candidate<'a> {
    /// Returns the version that has this schema.
    pub(crate) fn find(&self, include_deleted: bool) -> Option<&'a Arc<Version>> {
        let pattern = Pattern::new(self);
        let Some(property) = self.content.property(VERSION_PROPERTY).filter(|_| self.version.is_none())
        else {
            // The registry replaces the property with the number of the version.
            return self.find_matching(&pattern.without_version_property(), include_deleted, ..);
        };
        if let Some(version) = self.find_matching(&pattern, include_deleted, ..) {
            return Some(version);
        }
        let number = property.parse::<i32>().ok()?;
        let highest = self.request.index.latest(self.subject, true)?.number;
        // 0, -1 and the next number ask for a new version.
        if number < 1 || number - 1 == highest {
            return None;
        }
        // The version with that number need not have the property. Or the property was copied from that version, or from
        // another subject, and was replaced when this schema was registered.
        let pattern = pattern.without_version_property();
        let first = if number <= highest { number } else { 1 };
        self.find_matching(&pattern, include_deleted, number..=number)
            .or_else(|| self.find_matching(&pattern, include_deleted, first..))
    }

    /// Searches the versions with these numbers: by the text as it would be stored, by the text as sent, and by identity.
    fn find_matching(
        &self,
        pattern: &Pattern<'_>,
        include_deleted: bool,
        numbers: impl RangeBounds<i32>,
    ) -> Option<&'a Arc<Version>> {
        let request = self.request;
        let is_eligible = |version: &'a Arc<Version>| {
            // A client that got the id of a shadowed version would write records that are read with another schema.
            let owner = || request.index.owner_of_id(version.subject.context(), version.id);
            (!version.is_shadowed || owner().is_some_and(|owner| self.is_same_as(owner)))
                && (self.visibility == Visibility::All || request.access.first_referred([version]).is_some())
        };
        let versions = request.index.of_subject(self.subject, include_deleted).rev();
        let versions =
            versions.take(if self.version == Some(LATEST) { 1 } else { usize::MAX }).filter(|it| {
                self.id.is_none_or(|id| id == it.id)
                    && numbers.contains(&it.number)
                    && self.version.is_none_or(|number| number == LATEST || number == it.number)
            });
        let by_text = |text: &str| {
            let matching = versions.clone().filter(|it| *it.content().text == *text && pattern.matches(it));
            let rank = |it: &&Arc<Version>| {
                (!it.is_deleted, it.content().extras() == self.content.extras(), it.number)
            };
            matching.filter(|it| is_eligible(it)).max_by_key(rank)
        };
        by_text(&self.content.text).or_else(|| by_text(&self.sent_text)).or_else(|| {
            let mut similar =
                versions.clone().take(IDENTITY_VERSIONS_MAX).filter(|it| pattern.matches(it)).peekable();
            similar.peek()?;
            let identity = Identity::of(self.parsed.as_ref().ok()?);
            let mut budget = Budget::new();
            similar.find(|it| identity.is_that_of(request, it, &mut budget) && is_eligible(it))
        })
    }

    /// Returns whether a version has exactly this schema, apart from how its text is printed.
    pub(crate) fn is_same_as(&self, version: &Version) -> bool {
        let content = version.content();
        let has_identity =
            |schema| Identity::of(schema).is_that_of(self.request, version, &mut Budget::new());
        (content.format, content.extras()) == (self.content.format, self.content.extras())
            && (content.text == self.content.text || self.parsed.as_ref().is_ok_and(has_identity))
    }
}

/// The parts of a request, apart from the text, that a version must match. An omitted part matches anything.
struct Pattern<'a> {
    type_name: &'static str,
    /// Sorted.
    references: Vec<&'a Reference>,
    /// The metadata as sent, and also with the config's defaults and overrides.
    metadata: Vec<Metadata>,
    rule_sets: Vec<RuleSet>,
}

impl<'a> Pattern<'a> {
    fn new(candidate: &'a Candidate<'_>) -> Self {
        let (own, config) = (candidate.content.extras(), &candidate.config);
        let metadata = own.metadata.iter().flat_map(|it| [Some(it.clone()), config.metadata_for(Some(it))]);
        let rule_sets = own.rule_set.iter().flat_map(|it| [Some(it.clone()), config.rule_set_for(Some(it))]);
        let type_name = candidate.content.format.name();
        Self {
            type_name,
            references: sorted(&own.references),
            metadata: metadata.flatten().collect(),
            rule_sets: rule_sets.flatten().collect(),
        }
    }

    fn without_version_property(mut self) -> Self {
        for metadata in &mut self.metadata {
            metadata.properties.remove(VERSION_PROPERTY);
        }
        self
    }

    fn matches(&self, version: &Version) -> bool {
        let stored = version.content().extras();
        let (no_metadata, no_rules) = (Metadata::default(), RuleSet::default());
        let metadata = stored.metadata.as_ref().unwrap_or(&no_metadata);
        version.content().type_name() == self.type_name
            && (self.references.is_empty() || sorted(&stored.references) == self.references)
            && (self.metadata.is_empty() || self.metadata.iter().any(|it| it.matches(metadata)))
            && (self.rule_sets.is_empty()
                || self.rule_sets.contains(stored.rule_set.as_ref().unwrap_or(&no_rules)))
    }
}

fn sorted(references: &[Reference]) -> Vec<&Reference> {
    let mut sorted: Vec<_> = references.iter().collect();
    sorted.sort();
    sorted
}

/// The form in which differently printed texts of a schema are equal.
struct Identity {
    text: String,
    /// Never 0.
    hash: u64,
}

impl Identity {
    fn of(schema: &Schema) -> Self {
        let text = schema.identity();
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        Self { text, hash: hasher.finish().max(1) }
    }

    fn is_that_of(&self, request: &Request<'_>, version: &Version, budget: &mut Budget) -> bool {
        let known_hash = version.schema.identity_hash.load(Ordering::Relaxed);
        if (known_hash != 0 && known_hash != self.hash) || budget.is_spent() {
            return false;
        }
        let parsed = request.parse_for_identity(version);
        budget.spend(&version.schema);
        let Ok(Ok(schema)) = parsed else { return false };
        let identity = Self::of(&schema);
        version.schema.identity_hash.store(identity.hash, Ordering::Relaxed);
        identity.text == self.text
    }
}
