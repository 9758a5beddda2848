//! The keys and values of the topic `_schemas`, in Confluent's format.

use crate::config::{Config, Mode};
use crate::content::Content;
use crate::error::{Error, code};
use crate::json::{Members, Object};
use crate::response::Record;
use crate::subject::{DEFAULT_CONTEXT, Subject, context_name};

/// Maximum size of the key and value of a new record. A batch with one such record fits Kafka's default `max.message.bytes`.
pub const RECORD_BYTES_MAX: usize = 1_040_000;

/// The meaning of a record's key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Schema(Subject, i32),
    Config(Subject),
    Mode(Subject),
    /// Soft-deletes the versions that precede it in the log.
    DeleteSubject(Subject),
    /// Forgets the soft-deleted versions that precede it. Ottla writes tombstones instead, which compaction cannot undo.
    ClearSubject(Subject),
    Context(String),
    /// The highest id of a context. To other registries it is a `NOOP`, which they skip.
    Ids(String),
}

impl Key {
    /// Returns `None` for a key type that does not affect the state.
    pub(crate) fn read(members: &Members<'_>) -> Result<Option<Self>, Error> {
        let scope = Subject::parse(&members.text("subject")?.unwrap_or_default(), DEFAULT_CONTEXT);
        let subject = || Some(scope.clone()).filter(|it| !it.is_context()).ok_or_else(|| missing("subject"));
        let context = || Ok::<_, Error>(context_name(&members.text("context")?.unwrap_or_default()));
        Ok(Some(match members.text("keytype")?.ok_or_else(|| missing("keytype"))?.as_str() {
            "SCHEMA" => {
                let version = members.number("version")?.filter(|version| *version > 0);
                Self::Schema(subject()?, version.ok_or_else(|| missing("version"))?)
            }
            "CONFIG" => Self::Config(scope),
            "MODE" => Self::Mode(scope),
            "DELETE_SUBJECT" => Self::DeleteSubject(subject()?),
            "CLEAR_SUBJECT" => Self::ClearSubject(scope),
            "CONTEXT" => Self::Context(context()?),
            "NOOP" if members.text("ottla")?.as_deref() == Some("ids") => Self::Ids(context()?),
            _ => return Ok(None),
        }))
    }

    /// Returns the key as Confluent spells it. Compaction compares bytes, so the spelling must never change.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let start = |keytype: &str| Object::new().with("keytype", keytype);
        let scoped = |keytype, scope| with_scope(start(keytype), scope).with("magic", &0);
        let object = match self {
            Self::Schema(subject, version) => {
                start("SCHEMA").with("subject", subject).with("version", version).with("magic", &1)
            }
            Self::Config(scope) => scoped("CONFIG", scope),
            Self::Mode(scope) => scoped("MODE", scope),
            Self::DeleteSubject(subject) => scoped("DELETE_SUBJECT", subject),
            Self::ClearSubject(scope) => scoped("CLEAR_SUBJECT", scope),
            Self::Context(context) => {
                start("CONTEXT").with("tenant", "default").with("context", context).with("magic", &0)
            }
            Self::Ids(context) => {
                let named = Some(context).filter(|context| *context != DEFAULT_CONTEXT);
                start("NOOP").with("magic", &0).with("ottla", "ids").optional("context", named)
            }
        };
        object.finish()
    }
}

/// Returns the error for a record without a required member.
pub(crate) fn missing(member: &str) -> Error {
    Error::new(code::BAD_REQUEST, format!("it has no valid {member}"))
}

fn with_scope(object: Object, scope: &Subject) -> Object {
    object.optional("subject", Some(scope).filter(|scope| !scope.as_str().is_empty()))
}

impl Record {
    fn new(key: &Key, value: Object) -> Self {
        Self { key: key.encode().into(), value: Some(value.finish().into()) }
    }

    pub(crate) fn schema(subject: &Subject, version: i32, id: i32, content: &Content, deleted: bool) -> Self {
        let value = Object::new().with("subject", subject).with("version", &version).with("id", &id);
        let value = content.write(value, &content.text).with("deleted", &deleted);
        Self::new(&Key::Schema(subject.clone(), version), value)
    }

    pub(crate) fn config(scope: &Subject, config: &Config) -> Self {
        let value = config.write(with_scope(Object::new(), scope), "compatibilityLevel");
        Self::new(&Key::Config(scope.clone()), value)
    }

    pub(crate) fn mode(scope: &Subject, mode: Mode) -> Self {
        Self::new(&Key::Mode(scope.clone()), with_scope(Object::new(), scope).with("mode", mode.name()))
    }

    pub(crate) fn delete_subject(subject: &Subject, last_version: i32) -> Self {
        let value = Object::new().with("subject", subject).with("version", &last_version);
        Self::new(&Key::DeleteSubject(subject.clone()), value)
    }

    pub(crate) fn context(context: &str) -> Self {
        let value = Object::new().with("tenant", "default").with("context", context);
        Self::new(&Key::Context(context.to_owned()), value)
    }

    pub(crate) fn ids(context: &str, highest_id: i32) -> Self {
        Self::new(&Key::Ids(context.to_owned()), Object::new().with("id", &highest_id))
    }

    /// Refuses a record that the topic might not accept.
    pub(crate) fn within_limit(self) -> Result<Self, Error> {
        let bytes = self.key.len() + self.value.as_ref().map_or(0, |value| value.len());
        if bytes > RECORD_BYTES_MAX {
            return Err(Error::schema_too_large(format!(
                "the record to store would have {bytes} bytes, and the limit is {RECORD_BYTES_MAX}: shorten the \
                 metadata and rules, or move types into referenced schemas"
            )));
        }
        Ok(self)
    }
}
