//! Records that the leader writes on its own, so that compaction does not change the state.

use std::sync::Arc;

use super::State;
use crate::record::Key;
use crate::response::Record;
use crate::version::Version;

/// Number of void or damaged keys that are repaired at a time.
const KEYS_MAX: usize = 100;

impl State {
    /// Returns the records that the leader must append after it has read foreign ones, before compaction runs. They change nothing
    /// that clients see. They save the highest id of each context, restore values that a malformed record would replace, and
    /// remove Redpanda's void writes.
    #[must_use]
    pub fn repairs(&self) -> Vec<Record> {
        let unsaved = self.contexts.iter().filter(|(_, context)| context.highest_id > context.saved_id);
        let mut records: Vec<_> =
            unsaved.map(|(name, context)| Record::ids(name, context.highest_id)).collect();
        let void = self.void_keys.iter().take(KEYS_MAX);
        records.extend(void.map(|key| Record { key: key.to_vec().into(), value: None }));
        records.extend(self.damaged_keys.iter().take(KEYS_MAX).flat_map(|key| self.restore(key)));
        records
    }

    /// Returns whether compaction could lose something unless [`Self::repairs`] is appended. An unsaved id that still has a
    /// version is not at risk.
    #[must_use]
    pub fn needs_repair(&self) -> bool {
        let is_at_risk = self.contexts.iter().any(|(name, context)| {
            context.highest_id > context.saved_id
                && self.index.owner_of_id(name, context.highest_id).is_none()
        });
        is_at_risk || !self.void_keys.is_empty() || !self.damaged_keys.is_empty()
    }

    /// Returns an empty state that still knows the highest ids, for replaying a log that may have lost records.
    #[must_use]
    pub fn emptied(&self) -> Self {
        let mut state = Self::new(self.limits.budget_bytes);
        self.contexts.iter().for_each(|(name, context)| state.reserve_id(name, context.highest_id));
        state
    }

    /// Returns records that have the effect of the last valid record with a key, and include that key.
    fn restore(&self, key: &Key) -> Vec<Record> {
        let rewrite = |version: &Arc<Version>| {
            let versions = std::iter::once(version).chain(self.shadowed_by(version));
            let record = |it: &Arc<Version>| {
                Record::schema(&it.subject, it.number, it.id, it.content(), it.is_deleted)
            };
            versions.map(record).collect::<Vec<_>>()
        };
        let record = match key {
            Key::Schema(subject, number) => {
                return self
                    .index
                    .get(subject, *number)
                    .map_or_else(|| self.foreign_keys.tombstones(key), rewrite);
            }
            Key::Config(scope) => {
                self.configs.get(scope.as_str()).map(|config| Record::config(scope, config))
            }
            Key::Mode(scope) => self.modes.get(scope).map(|mode| Record::mode(scope, *mode)),
            Key::Context(name) => self.context(name).is_declared.then(|| Record::context(name)),
            Key::DeleteSubject(subject) => {
                let deleted = self.index.of_subject(subject, true).filter(|it| it.is_deleted);
                return deleted.flat_map(rewrite).chain(self.foreign_keys.tombstones(key)).collect();
            }
            Key::ClearSubject(_) | Key::Ids(_) => None,
        };
        // The value may have been removed since, by a record with another key.
        record.map_or_else(|| self.foreign_keys.tombstones(key), |record| vec![record])
    }

    /// Returns the versions that have the id of `version` for another schema. The first record with an id defines it, so they must
    /// be written again whenever `version` is.
    pub(crate) fn shadowed_by(&self, version: &Version) -> Vec<&Arc<Version>> {
        let versions = self.index.with_id(version.subject.context(), version.id).rev();
        versions.take_while(|it| it.is_shadowed && !version.is_shadowed).collect()
    }

    /// Notes a malformed value, if it follows a valid one with the same key.
    pub(super) fn note_damage(&mut self, key: Key) {
        let has_value = match &key {
            Key::Schema(subject, number) => self.index.get(subject, *number).is_some(),
            Key::Config(scope) => self.configs.contains_key(scope.as_str()),
            Key::Mode(scope) => self.modes.contains_key(scope),
            Key::Context(name) => self.context(name).is_declared,
            Key::DeleteSubject(subject) => self.index.latest(subject, true).is_some(),
            Key::ClearSubject(_) | Key::Ids(_) => false,
        };
        if has_value {
            self.damaged_keys.insert_mut(key);
        }
    }
}
