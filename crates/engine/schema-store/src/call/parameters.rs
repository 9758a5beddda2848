//! A request's query parameters. Unknown ones are ignored.

use schema_formats::{Format, Rendering};

use crate::error::{Error, Quoted, code};
use crate::subject::{ANY_CONTEXT_PREFIX, DEFAULT_CONTEXT, Subject};

#[derive(Clone, Debug)]
pub(crate) struct Parameters {
    pairs: Vec<(String, String)>,
    /// The context that the path names, as in `/contexts/NAME/` or `/subjects/:.NAME:SUBJECT`.
    context: Option<String>,
}

impl Parameters {
    pub(super) fn parse(query: &str, context: Option<String>) -> Self {
        Self { pairs: form_urlencoded::parse(query.as_bytes()).into_owned().collect(), context }
    }

    /// Returns the context of subjects that do not name one.
    pub(crate) fn context(&self) -> &str {
        self.context.as_deref().unwrap_or(DEFAULT_CONTEXT)
    }

    pub(crate) fn has_context(&self) -> bool {
        self.context.is_some()
    }

    pub(crate) fn all<'a>(&'a self, name: &'static str) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |pair| pair.0 == name).map(|pair| pair.1.as_str())
    }

    /// Returns a parameter unless it is absent or empty.
    pub(crate) fn text(&self, name: &'static str) -> Option<&str> {
        self.all(name).next().filter(|value| !value.is_empty())
    }

    pub(crate) fn flag(&self, name: &'static str) -> bool {
        self.text(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Returns what the parameter `format` asks for, if that applies to schemas in `format`.
    pub(crate) fn rendering(&self, format: Format) -> Option<Rendering> {
        match (self.text("format")?.to_ascii_lowercase().as_str(), format) {
            ("resolved", Format::Avro) => Some(Rendering::Resolved),
            ("serialized", Format::Protobuf) => Some(Rendering::Serialized),
            ("ignore_extensions", Format::Protobuf) => Some(Rendering::IgnoreExtensions),
            _ => None,
        }
    }

    /// Applies `offset` and `limit`. A limit of 0 or less means none.
    pub(crate) fn page<I: Iterator>(
        &self,
        items: I,
    ) -> Result<impl Iterator<Item = I::Item> + use<I>, Error> {
        let limit = self.count("limit")?.filter(|limit| *limit > 0);
        Ok(items.skip(self.count("offset")?.unwrap_or(0)).take(limit.unwrap_or(usize::MAX)))
    }

    fn count(&self, name: &'static str) -> Result<Option<usize>, Error> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let number: i64 = text.parse().map_err(|_| {
            Error::new(
                code::BAD_REQUEST,
                format!("the parameter {name} must be an integer, not {}", Quoted(text)),
            )
        })?;
        Ok(usize::try_from(number).ok())
    }

    /// Returns the parameter `subjectPrefix`. Below `/contexts/NAME/`, all contexts means that one.
    pub(crate) fn subject_prefix(&self, default: &str) -> Prefix {
        let text = self.all("subjectPrefix").next().unwrap_or(default);
        match text.strip_prefix(ANY_CONTEXT_PREFIX) {
            Some(name) => Prefix { context: self.context.clone(), name: name.to_owned() },
            None => {
                let prefix = Subject::parse(text, self.context());
                Prefix { context: Some(prefix.context().to_owned()), name: prefix.name().to_owned() }
            }
        }
    }
}

/// Selects subjects by the start of their name.
pub(crate) struct Prefix {
    /// `None` for all contexts.
    context: Option<String>,
    name: String,
}

impl Prefix {
    pub(crate) fn matches(&self, subject: &Subject) -> bool {
        self.context.as_ref().is_none_or(|it| it == subject.context())
            && subject.name().starts_with(&self.name)
    }
}
