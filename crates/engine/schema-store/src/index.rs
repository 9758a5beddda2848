//! All versions, indexed by subject, id, GUID and the targets of their references.

use std::cmp::{Ordering, Reverse};
use std::iter::Map;
use std::sync::Arc;

use crate::content::Content;
use crate::sorted::{Range, SortedList};
use crate::subject::Subject;
use crate::usage::{Cost, Usage};
use crate::version::Version;

type Versions<'a> = Range<'a, Arc<Version>>;
/// The versions that have an id or GUID.
pub(crate) type Uses<'a> = Map<Range<'a, Entry>, fn(&Entry) -> &Arc<Version>>;

/// Every query takes logarithmic time, plus the length of its result, and does not allocate.
#[derive(Clone, Debug, Default)]
pub(crate) struct Index {
    by_subject: SortedList<Arc<Version>>,
    /// The part of `by_subject` that is not soft-deleted.
    live: SortedList<Arc<Version>>,
    by_id: SortedList<Entry>,
    by_guid: SortedList<Entry>,
    links: SortedList<Link>,
    pub(crate) live_subjects: usize,
    pub(crate) ids: usize,
    pub(crate) text_bytes: usize,
    /// The state adds its configs, modes and contexts.
    pub(crate) usage: Usage,
}

/// A version with the start of its sort key: the id, or the upper half of the GUID. A search thus reads only the few versions
/// that have the same start, which avoids most cache misses.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    start: u64,
    version: Arc<Version>,
}

impl Entry {
    fn version(&self) -> &Arc<Version> {
        &self.version
    }
}

/// Returns a comparison with an id, and then by `rest`.
fn id_then(id: i32, rest: impl Fn(&Version) -> Ordering) -> impl Fn(&Entry) -> Ordering {
    move |entry| entry.start.cmp(&id_start(id)).then_with(|| rest(&entry.version))
}

/// Returns a comparison with a GUID, and then by `rest`.
fn guid_then(sought: u128, rest: impl Fn(&Version) -> Ordering) -> impl Fn(&Entry) -> Ordering {
    move |entry| {
        let by_start = entry.start.cmp(&guid_start(sought));
        by_start.then_with(|| guid(&entry.version).cmp(&sought).then_with(|| rest(&entry.version)))
    }
}

fn id_start(id: i32) -> u64 {
    id.cast_unsigned().into()
}

fn guid_start(guid: u128) -> u64 {
    (guid >> 64) as u64
}

/// A reference. Its target need not exist.
#[derive(Clone, Debug)]
struct Link {
    target: (Subject, i32),
    referrer: Arc<Version>,
}

fn subject_order(version: &Version) -> (&Subject, i32) {
    (&version.subject, version.number)
}

/// The groups of the versions that share an id, from the best one to name in a response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Live,
    Deleted,
    Shadowed,
}

impl Rank {
    fn of(version: &Version) -> Self {
        match version {
            Version { is_shadowed: true, .. } => Self::Shadowed,
            Version { is_deleted: true, .. } => Self::Deleted,
            _ => Self::Live,
        }
    }
}

/// Returns a comparison with a version in `by_id`. A subject's newest version comes first. Among shadowed ones the oldest does,
/// because the first of them inherits the id.
fn id_position(version: &Version) -> impl Fn(&Entry) -> Ordering {
    fn order(it: &Version) -> (&str, Rank, &str, i32) {
        let number = if it.is_shadowed { it.number } else { it.number.wrapping_neg() };
        (it.subject.context(), Rank::of(it), it.subject.name(), number)
    }
    id_then(version.id, |it| order(it).cmp(&order(version)))
}

/// Returns a comparison with a version in `by_guid`. In each context, live versions come first.
fn guid_position(version: &Version) -> impl Fn(&Entry) -> Ordering {
    fn order(it: &Version) -> (&str, bool, &str, Reverse<i32>) {
        (it.subject.context(), it.is_deleted, it.subject.name(), Reverse(it.number))
    }
    guid_then(guid(version), |it| order(it).cmp(&order(version)))
}

fn link_order(link: &Link) -> (&(Subject, i32), (&Subject, i32)) {
    (&link.target, subject_order(&link.referrer))
}

fn guid(version: &Version) -> u128 {
    u128::from_be_bytes(version.schema.guid)
}

/// Returns the cost of a version without its schema. Each link has a copy of the context's name.
pub(crate) fn entry_cost(subject: &Subject, content: &Content) -> Cost {
    Cost::new(subject, content.extras().references.len() * (size_of::<Link>() + subject.as_str().len()))
}

impl Index {
    /// Adds a version that does not exist.
    pub(crate) fn insert(&mut self, mut version: Version) {
        let sibling = self.by_subject.first(|it| it.subject.cmp(&version.subject));
        let was_live = sibling.is_some_and(|it| !it.is_deleted || self.is_live(&it.subject));
        if let Some(sibling) = sibling {
            // The versions of a subject share one copy of its name.
            version.subject = sibling.subject.clone();
        }
        let version = Arc::new(version);
        self.ids += usize::from(self.owner_of_id(version.subject.context(), version.id).is_none());
        self.text_bytes += version.content().text.len();
        self.usage.add(&version.subject, self.cost(&version));
        if !version.is_deleted {
            self.live_subjects += usize::from(!was_live);
            self.live.insert(version.clone(), |it| subject_order(it).cmp(&subject_order(&version)));
        }
        self.by_subject.insert(version.clone(), |it| subject_order(it).cmp(&subject_order(&version)));
        let entry = |start| Entry { start, version: version.clone() };
        self.by_id.insert(entry(id_start(version.id)), id_position(&version));
        self.by_guid.insert(entry(guid_start(guid(&version))), guid_position(&version));
        for target in version.targets() {
            let link = Link { target, referrer: version.clone() };
            self.links.insert(link.clone(), |it| link_order(it).cmp(&link_order(&link)));
        }
    }

    pub(crate) fn remove(&mut self, subject: &Subject, number: i32) {
        let Some(version) = self.by_subject.remove(|it| subject_order(it).cmp(&(subject, number))) else {
            return;
        };
        if self.live.remove(|it| subject_order(it).cmp(&(subject, number))).is_some() {
            self.live_subjects -= usize::from(!self.is_live(subject));
        }
        self.by_id.remove(id_position(&version));
        self.by_guid.remove(guid_position(&version));
        for target in version.targets() {
            self.links.remove(|it| link_order(it).cmp(&(&target, (subject, number))));
        }
        self.ids -= usize::from(self.owner_of_id(subject.context(), version.id).is_none());
        self.text_bytes -= version.content().text.len();
        self.usage.remove(subject, self.cost(&version));
    }

    /// Returns the cost of a version that is not in the index.
    fn cost(&self, version: &Version) -> Cost {
        let mut others = self.with_id(version.subject.context(), version.id);
        let is_shared = others.any(|other| Arc::ptr_eq(&other.schema, &version.schema));
        entry_cost(&version.subject, version.content()).with_schema(version.schema.memory_bytes, is_shared)
    }

    /// Returns the number of live versions, or of all.
    pub(crate) fn count(&self, include_deleted: bool) -> usize {
        self.list(include_deleted).len()
    }

    fn list(&self, include_deleted: bool) -> &SortedList<Arc<Version>> {
        if include_deleted { &self.by_subject } else { &self.live }
    }

    pub(crate) fn get(&self, subject: &Subject, number: i32) -> Option<&Arc<Version>> {
        self.by_subject.first(|it| subject_order(it).cmp(&(subject, number)))
    }

    pub(crate) fn all(&self, include_deleted: bool) -> Versions<'_> {
        self.list(include_deleted).range(|_| Ordering::Equal)
    }

    /// Returns the versions of a subject in ascending order.
    pub(crate) fn of_subject(&self, subject: &Subject, include_deleted: bool) -> Versions<'_> {
        self.list(include_deleted).range(|it| it.subject.cmp(subject))
    }

    /// Returns the versions of a subject, of a context, or of all contexts.
    pub(crate) fn in_scope(&self, scope: &Subject, include_deleted: bool) -> Versions<'_> {
        self.list(include_deleted).range(|it| scope.locate(&it.subject))
    }

    pub(crate) fn latest(&self, subject: &Subject, include_deleted: bool) -> Option<&Arc<Version>> {
        self.of_subject(subject, include_deleted).next_back()
    }

    pub(crate) fn is_live(&self, subject: &Subject) -> bool {
        self.live.first(|it| it.subject.cmp(subject)).is_some()
    }

    pub(crate) fn subjects(&self, include_deleted: bool) -> impl Iterator<Item = &Subject> {
        let list = self.list(include_deleted);
        let versions =
            std::iter::successors(list.seek(|_| false), |last| list.seek(|it| it.subject <= last.subject));
        versions.map(|version| &version.subject)
    }

    /// Returns a version with the schema that the id stands for.
    pub(crate) fn owner_of_id(&self, context: &str, id: i32) -> Option<&Arc<Version>> {
        self.by_id.first(id_then(id, |it| it.subject.context().cmp(context))).map(Entry::version)
    }

    /// Returns the versions that have an id: live ones, soft-deleted ones, and then shadowed ones.
    pub(crate) fn with_id(&self, context: &str, id: i32) -> Uses<'_> {
        self.by_id.range(id_then(id, |it| it.subject.context().cmp(context))).map(Entry::version)
    }

    /// Returns the version that has an id, of the subject `name` in `context`. Of several, a live one is preferred, and then the newest.
    pub(crate) fn with_id_in_subject(&self, (context, name): (&str, &str), id: i32) -> Option<&Arc<Version>> {
        [Rank::Live, Rank::Deleted, Rank::Shadowed].into_iter().find_map(|rank| {
            let sought = (context, rank, name);
            let compare =
                id_then(id, |it| (it.subject.context(), Rank::of(it), it.subject.name()).cmp(&sought));
            self.by_id.first(compare).map(Entry::version)
        })
    }

    /// Returns the contexts that have an id.
    pub(crate) fn contexts_with_id(&self, id: i32) -> impl Iterator<Item = &str> {
        let after = move |context: &str| {
            let compare = id_then(id, |it| it.subject.context().cmp(context));
            let next = self.by_id.seek(|entry| compare(entry).is_le()).map(Entry::version);
            next.filter(|version| version.id == id).map(|version| version.subject.context())
        };
        std::iter::successors(after(""), move |context| after(context))
    }

    /// Returns the versions that have a GUID, in all contexts.
    pub(crate) fn with_guid(&self, guid: u128) -> Uses<'_> {
        self.by_guid.range(guid_then(guid, |_| Ordering::Equal)).map(Entry::version)
    }

    pub(crate) fn with_guid_in_context(&self, context: &str, guid: u128) -> Uses<'_> {
        self.by_guid.range(guid_then(guid, |it| it.subject.context().cmp(context))).map(Entry::version)
    }

    pub(crate) fn with_guid_in_subject(
        &self,
        (context, name): (&str, &str),
        guid: u128,
    ) -> Option<&Arc<Version>> {
        [false, true].into_iter().find_map(|is_deleted| {
            let sought = (context, is_deleted, name);
            let compare =
                guid_then(guid, |it| (it.subject.context(), it.is_deleted, it.subject.name()).cmp(&sought));
            self.by_guid.first(compare).map(Entry::version)
        })
    }

    /// Returns the live and soft-deleted versions that refer directly to a version.
    pub(crate) fn referrers<'a>(
        &'a self,
        version: &Version,
    ) -> impl Iterator<Item = &'a Arc<Version>> + use<'a> {
        let links = self.links.range(|it| (&it.target.0, it.target.1).cmp(&subject_order(version)));
        links.map(|link| &link.referrer)
    }
}
