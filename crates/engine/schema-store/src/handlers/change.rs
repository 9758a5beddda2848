//! Builds the records of a change.

use std::collections::BTreeSet;

use crate::record::Key;
use crate::response::{Decision, Record, Response};
use crate::state::State;
use crate::subject::Subject;
use crate::version::Version;

/// The records of one call, in an order in which every prefix leaves a valid state.
pub(super) struct Change<'a> {
    state: &'a State,
    records: Vec<Record>,
    /// The contexts whose highest id has been saved.
    saved: BTreeSet<String>,
}

impl<'a> Change<'a> {
    pub(super) fn new(state: &'a State) -> Self {
        Self { state, records: Vec::new(), saved: BTreeSet::new() }
    }

    pub(super) fn push(&mut self, record: Record) {
        self.records.push(record);
    }

    /// Saves the highest id of a context, which may be `id`. This precedes every record that adds or removes a version, so
    /// compaction never loses the highest id.
    pub(super) fn save_highest_id(&mut self, context: &str, id: i32) {
        let known = self.state.context(context);
        let highest = known.highest_id.max(id);
        if highest > known.saved_id && self.saved.insert(context.to_owned()) {
            self.push(Record::ids(context, highest));
        }
    }

    pub(super) fn remove(&mut self, key: &Key) {
        self.records.extend(self.state.foreign_keys.tombstones(key));
    }

    pub(super) fn remove_version(&mut self, subject: &Subject, number: i32) {
        self.save_highest_id(subject.context(), 0);
        self.remove(&Key::Schema(subject.clone(), number));
    }

    /// Writes again the versions that `version` shadows, after `version` itself was written.
    pub(super) fn rewrite_shadowed(&mut self, version: &Version) {
        for it in self.state.shadowed_by(version) {
            self.push(Record::schema(&it.subject, it.number, it.id, it.content(), it.is_deleted));
        }
    }

    pub(super) fn finish(self, response: Response, description: String) -> Decision {
        if self.records.is_empty() {
            return response.into();
        }
        Decision { records: self.records, response, description }
    }
}
