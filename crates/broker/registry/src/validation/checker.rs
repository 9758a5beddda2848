//! Checks one key or value after another against one state of the registry.

use std::sync::Arc;

use model::record::Record;
use schema_formats::framing::{Frame, MessagePath, SchemaId};
use schema_formats::{Format, Schema};
use schema_store::State;
use storage::log::{SchemaValidation, SubjectStrategy};

use super::fault::{Fault, Field};

/// Number of record types that a checker remembers.
const NAMED_MAX: usize = 64;

/// How much work a checker may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effort {
    /// Only look-ups, as on a thread that serves connections.
    Lookups,
    /// Also parsing schemas.
    Parsing,
}

/// The checker of one batch's keys, or of its values. A record that repeats an accepted id costs no allocation.
#[derive(Debug)]
pub(super) struct Checker<'a> {
    topic: &'a str,
    field: Field,
    strategy: SubjectStrategy,
    effort: Effort,
    /// `None` until the registry is loaded.
    state: Option<Arc<State>>,
    /// The subject that was last looked up. With `TopicNameStrategy` it never changes.
    subject: String,
    /// The last accepted id whose subject does not depend on the message path.
    last: Option<SchemaId>,
    /// The accepted record types, with the strategies that use their names.
    named: Vec<(SchemaId, Format, MessagePath)>,
    /// The schema of the last payload.
    schema: Option<(SchemaId, Arc<Schema>)>,
}

impl<'a> Checker<'a> {
    /// Returns the checkers of keys and of values, if the topic validates them.
    pub(super) fn of(
        topic: &'a str,
        settings: SchemaValidation,
        state: Option<&Arc<State>>,
        effort: Effort,
    ) -> [Option<Self>; 2] {
        [(Field::Key, settings.key), (Field::Value, settings.value)].map(|(field, strategy)| {
            let strategy = strategy?;
            let subject = match strategy {
                SubjectStrategy::TopicName => [topic, field.name()].join("-"),
                SubjectStrategy::RecordName | SubjectStrategy::TopicRecordName => String::new(),
            };
            let state = state.cloned();
            Some(Self {
                topic,
                field,
                strategy,
                effort,
                state,
                subject,
                last: None,
                named: Vec::new(),
                schema: None,
            })
        })
    }

    /// Returns whether [`Self::check`] accepts the record's id. This runs for every record of a validating topic.
    #[inline]
    pub(super) fn accepts_id(&mut self, record: &Record<'_>) -> bool {
        let Some((header, data)) = self.select(record) else { return true };
        Frame::read(header, data)
            .is_ok_and(|frame| self.last == Some(frame.id) || self.check_id(frame).is_ok())
    }

    pub(super) fn check(&mut self, record: &Record<'_>, checks_payload: bool) -> Result<(), Fault> {
        let Some((header, data)) = self.select(record) else { return Ok(()) };
        let frame = Frame::read(header, data).map_err(Fault::Framing)?;
        if self.last != Some(frame.id) {
            self.check_id(frame)?;
        }
        if checks_payload { self.check_payload(frame) } else { Ok(()) }
    }

    /// Releases the last schema. While the checker waits, it must not keep one alive that the cache has evicted.
    pub(super) fn release_schema(&mut self) {
        self.schema = None;
    }

    pub(super) fn describe(&self, fault: &Fault) -> String {
        fault.describe(self.topic, self.field, self.strategy)
    }

    /// Returns the schema id header and the key or value, or `None` if that is null. Like Java's deserializers, it takes the last header.
    #[inline]
    fn select<'r>(&self, record: &Record<'r>) -> Option<(Option<&'r [u8]>, &'r [u8])> {
        let data = match self.field {
            Field::Key => record.key?,
            Field::Value => record.value?,
        };
        let mut header = None;
        for (name, value) in record.headers {
            if name == self.field.header() {
                header = value;
            }
        }
        Some((header, data))
    }

    fn check_id(&mut self, frame: Frame<'_>) -> Result<(), Fault> {
        if self.strategy != SubjectStrategy::TopicName {
            return self.check_record_name(frame);
        }
        self.check_subject(frame.id)?;
        self.last = Some(frame.id);
        Ok(())
    }

    fn check_record_name(&mut self, frame: Frame<'_>) -> Result<(), Fault> {
        let id = frame.id;
        let is_known = |(known, format, known_path): &(SchemaId, Format, MessagePath)| {
            *known == id && frame.split(*format).is_ok_and(|(path, _)| path == *known_path)
        };
        if self.named.iter().any(is_known) {
            return Ok(());
        }
        let schema = self.parsed(id)?;
        let (path, _) = frame.split(schema.format()).map_err(Fault::Framing)?;
        let name = schema.record_name(&path).ok_or(Fault::Unnamed(id))?;
        self.subject = match self.strategy {
            SubjectStrategy::TopicRecordName => format!("{}-{name}", self.topic),
            SubjectStrategy::RecordName | SubjectStrategy::TopicName => name,
        };
        self.check_subject(id)?;
        if self.named.len() < NAMED_MAX {
            self.named.push((id, schema.format(), path));
        }
        self.last = path.is_empty().then_some(id);
        Ok(())
    }

    fn check_subject(&self, id: SchemaId) -> Result<(), Fault> {
        match &self.state {
            Some(state) if state.is_version_of(id, &self.subject) => Ok(()),
            Some(state) if state.schema(id).is_some() => Err(Fault::WrongSubject(id)),
            _ => Err(Fault::UnknownId(id)),
        }
    }

    fn check_payload(&mut self, frame: Frame<'_>) -> Result<(), Fault> {
        let id = frame.id;
        let schema = match self.schema.take() {
            Some((last, schema)) if last == id => schema,
            _ => self.parsed(id)?,
        };
        let (_, schema) = self.schema.insert((id, schema));
        let (path, payload) = frame.split(schema.format()).map_err(Fault::Framing)?;
        schema.validate(&path, payload).map_err(|error| Fault::Payload(id, error))
    }

    fn parsed(&self, id: SchemaId) -> Result<Arc<Schema>, Fault> {
        let state = self.state.as_deref().ok_or(Fault::UnknownId(id))?;
        let version = state.schema(id).ok_or(Fault::UnknownId(id))?;
        let parsed = match self.effort {
            Effort::Lookups => version.cached(),
            Effort::Parsing => Some(state.parse_for_payloads(version)),
        };
        parsed.and_then(Result::ok).ok_or(Fault::Unparsed(id))
    }
}

#[cfg(test)]
mod tests;
