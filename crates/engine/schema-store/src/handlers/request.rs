//! Code that the handlers share: their input, the errors for missing subjects, and the JSON of a version.

use std::borrow::Cow;
use std::sync::Arc;

use schema_formats::footprint;
use schema_formats::framing::SchemaId;

use crate::access::Access;
use crate::cache::Parsed;
use crate::call::{Call, Parameters, Route, Selector, SubjectRoute};
use crate::context::Context;
use crate::error::{Error, code};
use crate::index::Index;
use crate::json::{Members, Object, ToJson};
use crate::memory::Meter;
use crate::response::Response;
use crate::state::State;
use crate::subject::Subject;
use crate::version::Version;

/// A call copies what it reads from the body: to compare it, for the record and for the response.
const BODY_COPIES: usize = 2;

pub(super) struct Request<'a> {
    pub(super) state: &'a State,
    pub(super) index: &'a Index,
    pub(super) parameters: &'a Parameters,
    pub(super) access: Access<'a>,
    pub(super) meter: Meter<'a>,
    /// Whether the response names the context of each reference.
    pub(super) qualifies_references: bool,
    body: &'a [u8],
}

impl<'a> Request<'a> {
    pub(super) fn new(state: &'a State, call: &'a Call, context: &Context<'a>) -> Self {
        let index = &state.index;
        let access = Access { index, permissions: context.permissions };
        let meter = Meter::new(state.limits, context.memory);
        let parameters = &call.parameters;
        let qualifies_references =
            matches!(call.route, Route::Schema { .. } | Route::Subject(_, SubjectRoute::GetVersion { .. }))
                && parameters.text("referenceFormat") == Some("qualified");
        Self { state, index, parameters, access, meter, qualifies_references, body: &call.body }
    }

    pub(super) fn body(&self) -> Result<Members<'a>, Error> {
        if matches!(self.body.trim_ascii(), b"" | b"null") {
            return Err(Error::new(code::UNPROCESSABLE, "the request has no body: send a JSON object"));
        }
        self.meter.hold(BODY_COPIES * footprint::of_json(self.body))?;
        Members::parse("the body", self.body)
    }

    /// Parses a version, unless the call cannot get the memory. The result must be dropped before the next version is parsed.
    pub(super) fn parse(&self, version: &Version) -> Result<Parsed, Error> {
        self.state.parse_if(version, |bytes| self.meter.borrow(bytes))
    }

    /// Like [`Self::parse`], but a failure ends the call, which cannot tell whether it has found its schema. A version that
    /// does not fit beside the call's own schema is parsed as for validation.
    pub(super) fn parse_for_identity(&self, version: &Version) -> Result<Parsed, Error> {
        let alone = |error| match self.meter.failure() {
            Some(_) => Err(error),
            None => self.state.parse_unreserved(version),
        };
        self.parse(version).or_else(alone).map_err(|error| self.meter.fail(error))
    }

    /// Fails if the mode forbids changes.
    pub(super) fn require_writable(&self, scope: &Subject) -> Result<(), Error> {
        let mode = self.state.mode(scope);
        if !mode.is_read_only() {
            return Ok(());
        }
        let message =
            format!("{scope} is in read-only mode ({}): set the mode to READWRITE first", mode.name());
        Err(Error::new(code::NOT_PERMITTED, message))
    }

    /// Returns a subject's latest version.
    pub(super) fn require_subject(
        &self,
        subject: &Subject,
        include_deleted: bool,
    ) -> Result<&'a Arc<Version>, Error> {
        self.index.latest(subject, include_deleted).ok_or_else(|| {
            let hint = if self.index.latest(subject, true).is_some() { ": it is soft-deleted" } else { "" };
            Error::subject_not_found(subject.as_str(), hint)
        })
    }

    /// Returns a version. The latest is a soft-deleted one only if the subject has no live version.
    pub(super) fn version(
        &self,
        subject: &Subject,
        selector: Selector,
        include_deleted: bool,
    ) -> Result<&'a Arc<Version>, Error> {
        let last = self.require_subject(subject, include_deleted)?;
        let Selector::Number(number) = selector else {
            return Ok(self.index.latest(subject, false).unwrap_or(last));
        };
        let version = self.index.get(subject, number);
        version.filter(|it| include_deleted || !it.is_deleted).ok_or_else(|| {
            let hint = if version.is_some() { ": it is soft-deleted" } else { "" };
            Error::new(code::VERSION_NOT_FOUND, format!("Version {number} not found in {subject}{hint}"))
                .miss()
        })
    }

    /// Returns a version's text in the form that the parameter `format` asks for. An unparsable one is returned as stored.
    pub(super) fn text<'v>(&self, version: &'v Version) -> Cow<'v, str> {
        let rendering = self.parameters.rendering(version.format());
        let parse = || self.parse(version).map_err(|error| self.meter.fail(error)).ok()?.ok();
        let rendered = rendering.and_then(|rendering| parse()?.render(rendering));
        rendered.map_or(Cow::Borrowed(&*version.content().text), Cow::Owned)
    }

    /// Returns all members that describe a version.
    pub(super) fn describe(&self, version: &Version) -> Object {
        let object = object_for(version).with("subject", &version.subject).with("version", &version.number);
        let object = self.with_schema(object.with("id", &version.id), version);
        object.with("ts", &version.timestamp_ms).with("deleted", &version.is_deleted)
    }

    /// Adds the members from `guid` to `schema`.
    pub(super) fn with_schema(&self, object: Object, version: &Version) -> Object {
        let qualified = self
            .qualifies_references
            .then(|| version.content().with_qualified_references(version.subject.context()));
        let content = qualified.as_ref().unwrap_or(version.content());
        content.write(object.with("guid", &Guid(version.schema.guid)), &self.text(version))
    }

    /// Responds with the requested page of a list.
    pub(super) fn list(&self, items: impl Iterator<Item = impl ToJson>) -> Result<Response, Error> {
        Ok(Response::ok(self.parameters.page(items)?.collect::<Vec<_>>().to_json()))
    }
}

/// Returns an object that usually has room for a version's members.
pub(super) fn object_for(version: &Version) -> Object {
    Object::with_capacity(version.content().text.len() * 3 / 2 + 256)
}

pub(super) struct Guid(pub(super) [u8; 16]);

impl ToJson for Guid {
    fn write_json(&self, out: &mut Vec<u8>) {
        SchemaId::Guid(u128::from_be_bytes(self.0)).to_string().write_json(out);
    }
}
