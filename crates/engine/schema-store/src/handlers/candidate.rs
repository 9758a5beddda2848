//! The schema in a request's body.

mod matching;

use std::sync::Arc;

use schema_formats::{Format, SCHEMA_BYTES_MAX, Schema, SchemaError, Source, Strictness, footprint};

use super::request::Request;
use crate::config::Config;
use crate::content::{Content, Extras, Reference, VERSION_PROPERTY};
use crate::error::{Error, Quoted};
use crate::references::{DEPENDENCIES_MAX, Failure, Resolver};
use crate::subject::Subject;

/// The `version` that stands for the latest in a reference, and for the next in a registration.
pub(super) const LATEST: i32 = -1;

/// The versions of a subject that the caller may read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Visibility {
    All,
    /// Those that a readable schema refers to. Protobuf serializers register or look up every file that they import.
    Referenced,
    None,
}

impl Visibility {
    pub(super) fn of(request: &Request<'_>, subject: &Subject) -> Self {
        if request.access.may_read(subject) {
            Self::All
        } else if request.access.first_referred(request.index.of_subject(subject, true)).is_some() {
            Self::Referenced
        } else {
            Self::None
        }
    }
}

/// A schema that a caller wants to register, look up or check.
pub(super) struct Candidate<'a> {
    request: &'a Request<'a>,
    subject: &'a Subject,
    visibility: Visibility,
    pub(super) config: Config,
    /// The text as it would be stored, with the references, metadata and rule set of the request.
    pub(super) content: Content,
    sent_text: Arc<str>,
    pub(super) id: Option<i32>,
    /// A positive number, or [`LATEST`].
    pub(super) version: Option<i32>,
    /// Whether the body asks the registry to edit the tags in the schema's text.
    pub(super) edits_tags: bool,
    parsed: Result<Schema, Error>,
    /// Why the schema must not be registered although it can be parsed.
    rejection: Option<Error>,
}

impl<'a> Candidate<'a> {
    /// Reads the body. An unparsable schema is not an error yet, because an adopted version may have the same text.
    pub(super) fn read(
        request: &'a Request<'a>,
        subject: &'a Subject,
        visibility: Visibility,
        is_import: bool,
    ) -> Result<Self, Error> {
        let body = request.body()?;
        let sent = Content::read(&body)?;
        let id = body.number::<i32>("id")?.filter(|id| *id > 0 || (*id == 0 && is_import));
        let version = body.number::<i32>("version")?.filter(|version| *version != 0);
        if let Some(version @ ..LATEST) = version {
            return Err(Error::invalid_version(&version.to_string(), "use a positive number or -1"));
        }
        let config = request.state.config(subject);
        let is_inherited = sent.text.trim().is_empty();
        let mut sent = if is_inherited { inherit_text(request, subject, visibility, &sent)? } else { sent };
        validate(&sent)?;
        let mut extras = sent.extras().clone();
        pin_references(request, subject, &mut extras.references)?;
        // An import must keep the text, from which the GUID is computed, unless the call itself asks otherwise.
        let normalize =
            request.parameters.flag("normalize") || (config.normalize == Some(true) && !is_import);
        if normalize {
            extras.references.sort();
        }
        let is_strict = config.validate_new_schemas != Some(false) && !is_import && !is_inherited;
        let (mut parsed, rejection) = parse(request, subject, &sent, &extras.references, is_strict);
        // A client that normalizes writes the message paths of the normalized text. A version with the text as sent has others.
        if let Some(schema) = parsed.as_ref().ok().filter(|it| normalize && it.normalizing_changes_paths()) {
            sent.text = schema.normalized_text().into();
            parsed = parse(request, subject, &sent, &extras.references, false).0;
        }
        let text = match &parsed {
            Ok(schema) if normalize => schema.normalized_text().into(),
            Ok(schema) if !(is_inherited || is_import) || is_descriptor(&sent) => schema.stored_text().into(),
            _ => sent.text.clone(),
        };
        let content = Content::new(sent.format, text, extras);
        Ok(Self {
            request,
            subject,
            visibility,
            config,
            content,
            sent_text: sent.text,
            id,
            version,
            edits_tags: body.has_elements("schemaTagsToAdd")? || body.has_elements("schemaTagsToRemove")?,
            parsed,
            rejection,
        })
    }

    pub(super) fn parsed(&self) -> Result<&Schema, Error> {
        self.parsed.as_ref().map_err(Error::clone)
    }

    /// Returns the parsed schema if it passes the checks for new schemas.
    pub(super) fn validated(&self) -> Result<&Schema, Error> {
        if let Some(rule_set) = &self.content.extras().rule_set
            && self.config.validate_rules != Some(false)
        {
            rule_set.validate()?;
        }
        self.rejection.clone().map_or_else(|| self.parsed(), Err)
    }

    /// Returns the content to store as version `number`, completed from the latest version and the config's defaults and overrides.
    pub(super) fn completed(&self, number: i32) -> Content {
        let own = self.content.extras();
        let latest = self.request.index.latest(self.subject, false).map(|it| it.content().extras());
        let mut metadata =
            self.config.metadata_for(own.metadata.as_ref().or_else(|| latest?.metadata.as_ref()));
        if self.version.is_some()
            || metadata.as_ref().is_some_and(|it| it.properties.contains_key(VERSION_PROPERTY))
        {
            metadata
                .get_or_insert_default()
                .properties
                .insert(VERSION_PROPERTY.to_owned(), number.to_string());
        }
        let rule_set = self.config.rule_set_for(own.rule_set.as_ref().or_else(|| latest?.rule_set.as_ref()));
        let extras = Extras { references: own.references.clone(), metadata, rule_set, unknown_type: None };
        Content::new(self.content.format, self.content.text.clone(), extras)
    }
}

/// Completes a body that only changes the metadata or the rule set with the latest version's text.
fn inherit_text(
    request: &Request<'_>,
    subject: &Subject,
    visibility: Visibility,
    sent: &Content,
) -> Result<Content, Error> {
    let mut extras = sent.extras().clone();
    let may_inherit =
        visibility == Visibility::All && (extras.metadata.is_some() || extras.rule_set.is_some());
    let Some(latest) = request.index.latest(subject, false).filter(|_| may_inherit) else {
        return Err(Error::invalid_schema("the schema is empty: send its text as the member 'schema'"));
    };
    let latest = latest.content();
    if extras.references.is_empty() {
        extras.references.clone_from(&latest.extras().references);
    }
    extras.unknown_type.clone_from(&latest.extras().unknown_type);
    Ok(Content::new(latest.format, latest.text.clone(), extras))
}

fn validate(sent: &Content) -> Result<(), Error> {
    let (bytes, extras) = (sent.text.len(), sent.extras());
    if bytes > SCHEMA_BYTES_MAX {
        return Err(Error::schema_too_large(format!(
            "the schema has {bytes} bytes, and the limit is {SCHEMA_BYTES_MAX}: move types into referenced schemas"
        )));
    }
    let message = if let Some(name) = &extras.unknown_type {
        format!("unknown schemaType {}: use AVRO, JSON or PROTOBUF", Quoted(name))
    } else if extras.references.len() > DEPENDENCIES_MAX {
        format!("the schema has more than {DEPENDENCIES_MAX} references: use fewer")
    } else {
        return Ok(());
    };
    Err(Error::invalid_schema(message))
}

/// Replaces the version -1 with the latest one, and checks that the caller may read each target.
fn pin_references(
    request: &Request<'_>,
    referrer: &Subject,
    references: &mut [Reference],
) -> Result<(), Error> {
    for reference in references {
        let subject = Subject::parse(&reference.subject, referrer.context());
        let target = match reference.version {
            LATEST => request.index.latest(&subject, false),
            number => request.index.get(&subject, number),
        };
        request.access.require_version(&subject, target)?;
        reference.version = target.map_or(reference.version, |target| target.number);
        if reference.version < 1 {
            let (name, version) = (Quoted(&reference.name), reference.version);
            let message =
                format!("the reference {name} names version {version} of {subject}, which does not exist");
            return Err(Error::invalid_schema(message).miss());
        }
    }
    Ok(())
}

/// Returns the schema, and the error of the strict parser if only the tolerant one accepts it.
fn parse(
    request: &Request<'_>,
    subject: &Subject,
    sent: &Content,
    references: &[Reference],
    is_strict: bool,
) -> (Result<Schema, Error>, Option<Error>) {
    let dependencies =
        match Resolver::new(request.index, sent.format, None).resolve(subject.context(), references) {
            Ok(dependencies) => dependencies,
            Err(Failure::Missing(message)) => {
                return (Err(Error::invalid_schema(message).miss()), None);
            }
            Err(Failure::Invalid(message)) => return (Err(Error::invalid_schema(message)), None),
        };
    let source = Source { format: sent.format, text: &sent.text, dependencies: &dependencies };
    if let Err(error) = request.meter.hold(footprint::of_schema(source)) {
        return (Err(error), None);
    }
    let invalid =
        |error: SchemaError| Error::invalid_schema(format!("failed to parse it as {}: {error}", sent.format));
    let rejection = match is_strict.then(|| Schema::parse(source, Strictness::New)) {
        Some(Ok(schema)) => return (Ok(schema), None),
        Some(Err(error)) => Some(invalid(error)),
        None => None,
    };
    (Schema::parse(source, Strictness::Stored).map_err(invalid), rejection)
}

/// Returns whether the text is a Protobuf descriptor in base64. A `.proto` file always has other characters.
fn is_descriptor(sent: &Content) -> bool {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'=');
    sent.format == Format::Protobuf && sent.text.trim().bytes().all(is_base64)
}
