//! Applies the records of the topic, including those that Confluent, Karapace or Redpanda wrote.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use super::{ContextState, Malformed, State};
use crate::config::{Config, Mode};
use crate::content::Content;
use crate::error::Error;
use crate::json::Members;
use crate::record::{Key, missing};
use crate::response::Record;
use crate::subject::{DEFAULT_CONTEXT, Subject};
use crate::version::{StoredSchema, Version};

/// Number of malformed records whose offset and reason are kept.
const MALFORMED_MAX: usize = 100;

impl State {
    /// Applies a record of the topic. A malformed one is counted and skipped, until a later record replaces it, as in compaction. No schema is parsed.
    pub fn apply(&mut self, offset: i64, timestamp_ms: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        let key_hash = || key.map(|key| BuildHasherDefault::<DefaultHasher>::default().hash_one(key));
        let replacement = if self.malformed.is_empty() { None } else { key_hash() };
        let replaced =
            self.malformed.iter().position(|it| replacement.is_some() && it.key_hash == replacement);
        if let Some(index) = replaced {
            Arc::make_mut(&mut self.malformed).remove(index);
            self.malformed_count -= 1;
        }
        let Err(error) = self.try_apply(offset, timestamp_ms, key.unwrap_or_default(), value) else { return };
        if replaced.is_some() && value.is_none() {
            // This tombstone removes a record whose key is malformed.
            return;
        }
        self.reserve_readable_id(key.unwrap_or_default(), value.unwrap_or_default());
        self.malformed_count += 1;
        if self.malformed.len() < MALFORMED_MAX {
            Arc::make_mut(&mut self.malformed).push(Malformed {
                offset,
                reason: error.to_string(),
                key_hash: key_hash(),
            });
        }
    }

    fn try_apply(
        &mut self,
        offset: i64,
        timestamp_ms: i64,
        key_bytes: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), Error> {
        if let Some(value) = value.filter(|_| Record::is_id_gap(key_bytes)) {
            return self.skip_ids(value);
        }
        let members = Members::parse("the key", key_bytes)?;
        let Some(key) = Key::read(&members)? else { return Ok(()) };
        let seq = members.number("seq")?;
        let Some(value) = value else {
            self.void_keys.remove_mut(key_bytes);
            // The tombstone of a void write must not remove the valid record that repeated it.
            if self.foreign_keys.remove(&key, key_bytes) || seq.is_none_or(|seq| seq == offset) {
                self.damaged_keys.remove_mut(&key);
                self.remove(&key);
            }
            return Ok(());
        };
        if seq.is_some_and(|seq| !self.sequence.accepts(seq, offset)) {
            // A key that was accepted before comes from a mirror that sent a record twice.
            if self.sequence.has_original_offsets() && !self.foreign_keys.contains(&key, key_bytes) {
                self.void_keys.insert_mut(key_bytes.into());
            }
            self.reserve_readable_id(key_bytes, value);
            return Ok(());
        }
        if key.encode() != key_bytes {
            self.foreign_keys.insert(&key, key_bytes);
        }
        if let Key::Ids(_) = key {
            // Even a malformed value replaces the saved id when the topic is compacted.
            self.remove(&key);
        }
        self.damaged_keys.remove_mut(&key);
        let result =
            Members::parse("the value", value).and_then(|value| self.put(key.clone(), &value, timestamp_ms));
        result.inspect_err(|_| self.note_damage(key))
    }

    fn put(&mut self, key: Key, value: &Members<'_>, timestamp_ms: i64) -> Result<(), Error> {
        let id = || value.number::<i32>("id")?.filter(|id| *id >= 0).ok_or_else(|| missing("id"));
        match key {
            Key::Schema(subject, number) => {
                let (id, content) = (id()?, Content::read(value)?);
                if content.text.is_empty() && value.text("schema")?.is_none() {
                    return Err(missing("schema"));
                }
                let is_deleted = value.flag("deleted")?.unwrap_or(false);
                let (schema, is_shadowed) = self.vacate(&subject, number, id, content);
                self.reserve_id(subject.context(), id);
                self.index.insert(Version {
                    subject,
                    number,
                    id,
                    schema,
                    timestamp_ms,
                    is_deleted,
                    is_shadowed,
                });
            }
            Key::Config(scope) => self.set_config(&scope, Config::read(value)?),
            Key::Mode(scope) => self.set_mode(scope, Mode::read(value, Mode::ALL)?),
            Key::DeleteSubject(subject) => {
                let last = value.number("version")?.unwrap_or(i32::MAX);
                let versions = self.index.of_subject(&subject, false).take_while(|it| it.number <= last);
                for version in versions.cloned().collect::<Vec<_>>() {
                    self.index.remove(&subject, version.number);
                    self.index.insert(Version { is_deleted: true, ..Version::clone(&version) });
                }
            }
            Key::ClearSubject(scope) => {
                let versions = self.index.in_scope(&scope, true).filter(|it| it.is_deleted);
                for version in versions.cloned().collect::<Vec<_>>() {
                    self.index.remove(&version.subject, version.number);
                    let key = Key::Schema(version.subject.clone(), version.number);
                    self.foreign_keys.insert(&key, &key.encode());
                }
            }
            Key::Context(context) => self.update_context(&context, |it| it.is_declared = true),
            Key::Ids(context) => {
                let id = id()?;
                self.reserve_id(&context, id);
                self.update_context(&context, |it| it.saved_id = id);
            }
        }
        Ok(())
    }

    /// Removes the version that a record replaces. Returns the record's schema, and whether its id belongs to another one.
    fn vacate(
        &mut self,
        subject: &Subject,
        number: i32,
        id: i32,
        content: Content,
    ) -> (Arc<StoredSchema>, bool) {
        let owner = self.index.owner_of_id(subject.context(), id).cloned();
        self.index.remove(subject, number);
        match owner {
            Some(owner) if *owner.content() == content => (owner.schema.clone(), owner.is_shadowed),
            Some(_) => (StoredSchema::new(content), self.index.owner_of_id(subject.context(), id).is_some()),
            None => (StoredSchema::new(content), false),
        }
    }

    fn remove(&mut self, key: &Key) {
        match key {
            Key::Schema(subject, number) => self.index.remove(subject, *number),
            Key::Config(scope) => self.remove_config(scope),
            Key::Mode(scope) => self.remove_mode(scope),
            Key::Context(context) => self.update_context(context, |it| it.is_declared = false),
            Key::Ids(context) => self.update_context(context, |it| it.saved_id = 0),
            Key::DeleteSubject(_) | Key::ClearSubject(_) => {}
        }
    }

    fn update_context(&mut self, name: &str, update: impl FnOnce(&mut ContextState)) {
        if let Some(context) = self.contexts.get_mut(name) {
            return update(context);
        }
        let mut context = ContextState::default();
        update(&mut context);
        self.index.usage.add_context(name);
        self.contexts.insert_mut(name.to_owned(), context);
    }

    pub(super) fn reserve_id(&mut self, context: &str, id: i32) {
        self.update_context(context, |it| it.highest_id = it.highest_id.max(id));
    }

    /// Reserves the id of a skipped record, because data may have been written with it. The value need not be valid JSON.
    fn reserve_readable_id(&mut self, key: &[u8], value: &[u8]) {
        let (key, value) = (String::from_utf8_lossy(key), String::from_utf8_lossy(value));
        let id = find_member(&value, r#""id""#).and_then(|rest| {
            let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
            rest[..digits].parse().ok()
        });
        let subject = [&key, &value].into_iter().find_map(|text| find_member(text, r#""subject""#));
        let subject = subject.and_then(|rest| rest.strip_prefix('"')?.split('"').next()).unwrap_or_default();
        if let Some(id) = id {
            self.reserve_id(Subject::parse(subject, DEFAULT_CONTEXT).context(), id);
        }
    }
}

/// Returns the text from the value of a member onwards.
fn find_member<'a>(text: &'a str, quoted_name: &str) -> Option<&'a str> {
    let mut rests = text.match_indices(quoted_name).map(|(start, _)| &text[start + quoted_name.len()..]);
    rests.find_map(|rest| rest.trim_start().strip_prefix(':')).map(str::trim_start)
}
