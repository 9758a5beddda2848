//! Registers or imports a schema.

use security::acl::Operation;

use super::candidate::{Candidate, LATEST, Visibility};
use super::change::Change;
use super::compatibility::Verdict;
use super::request::{Guid, Request, object_for};
use crate::content::Content;
use crate::error::{Error, Quoted, code};
use crate::json::Object;
use crate::references::{Failure, Resolver};
use crate::response::{Decision, Record, Response};
use crate::subject::{DEFAULT_CONTEXT, Subject};

/// A version that is about to be written.
struct NewVersion {
    number: i32,
    id: i32,
    content: Content,
    warnings: Vec<String>,
}

pub(super) fn register(request: &Request<'_>, subject: &Subject) -> Result<Decision, Error> {
    let visibility = Visibility::of(request, subject);
    if visibility == Visibility::None {
        request.access.require(Operation::Write, subject)?;
    }
    let is_import = request.state.mode(subject).is_import();
    let candidate = Candidate::read(request, subject, visibility, is_import)?;
    // Tags select the fields that clients encrypt, so ignoring them would leave those fields in plain text.
    if candidate.edits_tags {
        return Err(Error::invalid_schema(
            "schemaTagsToAdd and schemaTagsToRemove are not supported: edit the tags in the schema's text",
        ));
    }
    if let Some(version) = candidate.find(false) {
        request.access.require_version(subject, Some(version))?;
        let object = object_for(version).with("id", &version.id).with("version", &version.number);
        return Ok(Response::ok(request.with_schema(object, version).finish()).into());
    }
    request.access.require(Operation::Write, subject)?;
    subject.validate()?;
    request.require_writable(subject)?;
    let new =
        if is_import { import(request, subject, &candidate)? } else { evolve(request, subject, &candidate)? };
    request.state.require_room_for_version(subject, new.number, new.id, &new.content)?;

    let context = subject.context();
    let mut change = Change::new(request.state);
    if context != DEFAULT_CONTEXT && !request.state.context(context).is_declared {
        change.push(Record::context(context));
    }
    change.save_highest_id(context, new.id);
    change.push(Record::schema(subject, new.number, new.id, &new.content, false).within_limit()?);
    if let Some(restored) = request.index.get(subject, new.number) {
        change.rewrite_shadowed(restored);
    }
    // The new version supersedes soft-deleted ones with its id. An import reproduces another registry, and so keeps them.
    for old in
        request.index.of_subject(subject, true).filter(|it| !is_import && it.is_deleted && it.id == new.id)
    {
        if request.index.referrers(old).next().is_none() {
            change.remove_version(subject, old.number);
        }
    }
    let verb = if is_import { "imported" } else { "registered" };
    let description = format!("{verb} version {} of {subject} with id {}", new.number, new.id);
    Ok(change.finish(respond(request, &candidate, &new), description))
}

/// Checks a new schema, and chooses its version and id.
fn evolve(request: &Request<'_>, subject: &Subject, candidate: &Candidate<'_>) -> Result<NewVersion, Error> {
    if let Some(id) = candidate.id {
        let message =
            format!("the body has the id {id}, but {subject} is not in IMPORT mode: leave the id out");
        return Err(Error::new(code::NOT_PERMITTED, message));
    }
    let schema = candidate.validated()?;
    let number = next_number(request, subject)?;
    if let Some(version) = candidate.version.filter(|it| *it != LATEST && *it != number) {
        let message =
            format!("the body has the version {version}, but the next version of {subject} is {number}");
        return Err(Error::invalid_schema(message));
    }
    let content = candidate.completed(number);
    let verdict =
        Verdict::new(request, &candidate.config, schema, &content, request.index.of_subject(subject, false))?;
    verdict.require_compatible(subject, &candidate.config)?;
    let context = subject.context();
    // Contents are compared too, because MD5 can collide.
    let mut same_guid = request.index.with_guid_in_context(context, u128::from_be_bytes(content.guid()));
    let id = match same_guid.find(|it| !it.is_shadowed && *it.content() == content) {
        Some(version) => version.id,
        None => request.state.next_id(context).ok_or_else(|| {
            let message = format!("context {} has used its highest id: use another context", Quoted(context));
            Error::new(code::NOT_PERMITTED, message)
        })?,
    };
    Ok(NewVersion { number, id, content, warnings: verdict.warnings })
}

/// Accepts a schema as another registry stored it, even if it cannot be parsed or its references are still missing.
fn import(request: &Request<'_>, subject: &Subject, candidate: &Candidate<'_>) -> Result<NewVersion, Error> {
    let refuse = |message: String| Err(Error::new(code::NOT_PERMITTED, message));
    let Some(id) = candidate.id else {
        return refuse(format!(
            "{subject} is in IMPORT mode: send the schema's id, or set the mode to READWRITE"
        ));
    };
    let number = match candidate.version {
        None | Some(LATEST) => next_number(request, subject)?,
        Some(number) => number,
    };
    if let Some(old) = request.index.get(subject, number) {
        if !candidate.is_same_as(old) {
            return refuse(format!(
                "version {number} of {subject} has another schema: delete it permanently first"
            ));
        }
        if old.id != id {
            let message =
                format!("version {number} of {subject} has this schema with the id {}, not {id}", old.id);
            return Err(Error::new(code::ID_DIFFERS, message));
        }
    }
    let content = match request.index.owner_of_id(subject.context(), id) {
        Some(owner) if candidate.is_same_as(owner) => owner.content(),
        Some(_) => {
            return refuse(format!("the id {id} belongs to another schema: import into a new context"));
        }
        None => &candidate.content,
    };
    let resolver = Resolver::new(request.index, content.format, Some((subject, number)));
    if let Err(Failure::Invalid(message)) = resolver.resolve(subject.context(), &content.extras().references)
    {
        return Err(Error::invalid_schema(message));
    }
    let warning = candidate
        .parsed()
        .err()
        .map(|error| format!("Warning: the schema is stored, but cannot be parsed: {error}"));
    Ok(NewVersion { number, id, content: content.clone(), warnings: warning.into_iter().collect() })
}

fn next_number(request: &Request<'_>, subject: &Subject) -> Result<i32, Error> {
    let highest = request.index.latest(subject, true).map_or(0, |it| it.number);
    highest.checked_add(1).ok_or_else(|| {
        Error::new(
            code::INVALID_VERSION,
            format!("{subject} has used its highest version: use another subject"),
        )
    })
}

fn respond(request: &Request<'_>, candidate: &Candidate<'_>, new: &NewVersion) -> Response {
    let rendering = request.parameters.rendering(new.content.format);
    let rendered = rendering.and_then(|rendering| candidate.parsed().ok()?.render(rendering));
    let object = Object::new()
        .with("id", &new.id)
        .with("version", &new.number)
        .with("guid", &Guid(new.content.guid()));
    let object = new.content.write(object, rendered.as_deref().unwrap_or(&new.content.text));
    Response::ok(object.non_empty("warnings", &new.warnings).finish())
}
