//! The routes that read subjects, their versions, and contexts.

use std::collections::BTreeSet;

use security::acl::Operation;

use super::candidate::{Candidate, Visibility};
use super::request::Request;
use crate::cache::Budget;
use crate::call::Selector;
use crate::error::{Error, code};
use crate::response::Response;
use crate::subject::{ANY_CONTEXT_PREFIX, DEFAULT_CONTEXT, Subject};

pub(super) fn list(request: &Request<'_>) -> Result<Response, Error> {
    let prefix = request.parameters.subject_prefix(ANY_CONTEXT_PREFIX);
    let deleted_only = request.parameters.flag("deletedOnly");
    let subjects = request.index.subjects(deleted_only || request.parameters.flag("deleted"));
    request.list(subjects.filter(|subject| {
        prefix.matches(subject)
            && !(deleted_only && request.index.is_live(subject))
            && request.access.may_describe(subject)
    }))
}

/// Lists the default context, and those in which the caller may list a subject. Describe on the cluster shows all.
pub(super) fn list_contexts(request: &Request<'_>) -> Result<Response, Error> {
    let access = request.access;
    let mut names = BTreeSet::from([DEFAULT_CONTEXT]);
    let sees_all = access.may_describe(&Subject::new(DEFAULT_CONTEXT, ""));
    for (name, context) in &request.state.contexts {
        let mut versions = request.index.in_scope(&Subject::new(name, ""), true);
        if (sees_all && context.is_declared)
            || versions.any(|it| sees_all || access.may_describe(&it.subject))
        {
            names.insert(name);
        }
    }
    let prefix = request.parameters.text("contextPrefix").unwrap_or_default();
    request.list(names.into_iter().filter(|name| name.starts_with(prefix)))
}

pub(super) fn list_versions(request: &Request<'_>, subject: &Subject) -> Result<Response, Error> {
    request.access.require(Operation::Describe, subject)?;
    let parameters = request.parameters;
    let (deleted_only, as_negative) = (parameters.flag("deletedOnly"), parameters.flag("deletedAsNegative"));
    let include_deleted = deleted_only || as_negative || parameters.flag("deleted");
    request.require_subject(subject, include_deleted)?;
    let versions =
        request.index.of_subject(subject, include_deleted).filter(|it| it.is_deleted || !deleted_only);
    request.list(versions.map(|it| if as_negative && it.is_deleted { -it.number } else { it.number }))
}

pub(super) fn get(
    request: &Request<'_>,
    subject: &Subject,
    selector: Selector,
    is_bare: bool,
) -> Result<Response, Error> {
    let include_deleted = request.parameters.flag("deleted");
    let foreign = in_other_context(request, subject, selector, include_deleted);
    let subject = foreign.as_ref().unwrap_or(subject);
    let version = request.version(subject, selector, include_deleted);
    request.access.require_version(subject, version.as_ref().ok().copied())?;
    let version = version?;
    let response = if is_bare {
        Response::ok(request.text(version).into_owned())
    } else {
        Response::ok(request.describe(version).finish())
    };
    // Another node may just have created the subject in the default context.
    Ok(response.miss_if(foreign.is_some()))
}

/// Returns the subject in the first context that has the version, if the call names no context and the default one lacks the
/// subject. A deserializer that found an id in another context asks for the schema's references in this way.
///
/// `latest` is not searched for, because producers would write with the schema of a context that they did not choose.
fn in_other_context(
    request: &Request<'_>,
    subject: &Subject,
    selector: Selector,
    include_deleted: bool,
) -> Option<Subject> {
    let Selector::Number(number) = selector else { return None };
    let (index, access) = (request.index, request.access);
    if index.latest(subject, true).is_some() {
        return None;
    }
    let version = namesakes(request, subject)
        .find_map(|other| index.get(&other, number).filter(|it| include_deleted || !it.is_deleted))?;
    // A denial must not reveal the context.
    let is_readable = access.may_read(&version.subject) || access.first_referred([version]).is_some();
    is_readable.then(|| version.subject.clone())
}

/// Returns the subjects with the same name in the other contexts, if the call names no context.
fn namesakes(request: &Request<'_>, subject: &Subject) -> impl Iterator<Item = Subject> {
    let is_unqualified = !request.parameters.has_context() && subject.context() == DEFAULT_CONTEXT;
    let contexts = request.state.contexts.keys().take_while(move |_| is_unqualified);
    let others = contexts.filter(|context| *context != DEFAULT_CONTEXT);
    others.map(|it| Subject::new(it, subject.name())).filter(|it| request.index.latest(it, true).is_some())
}

/// Lists the ids of the versions that refer to a version.
pub(super) fn referenced_by(
    request: &Request<'_>,
    subject: &Subject,
    selector: Selector,
) -> Result<Response, Error> {
    request.access.require(Operation::Describe, subject)?;
    let referrers = request.index.referrers(request.version(subject, selector, true)?);
    let include_deleted = request.parameters.flag("deleted");
    let listed = referrers
        .filter(|it| (include_deleted || !it.is_deleted) && request.access.may_describe(&it.subject));
    request.list(listed.map(|it| it.id).collect::<BTreeSet<_>>().into_iter())
}

/// Returns the latest version that has the given metadata properties.
pub(super) fn by_metadata(request: &Request<'_>, subject: &Subject) -> Result<Response, Error> {
    request.access.require_read(subject)?;
    let parameters = request.parameters;
    let include_deleted = parameters.flag("deleted");
    request.require_subject(subject, include_deleted)?;
    let properties: BTreeSet<_> = parameters.all("key").zip(parameters.all("value")).collect();
    let mut versions = request.index.of_subject(subject, include_deleted);
    let found =
        versions.rfind(|it| properties.iter().all(|(key, value)| it.content().property(key) == Some(value)));
    let version = found.ok_or_else(|| {
        Error::new(
            code::SCHEMA_NOT_FOUND,
            format!("Schema not found: no version of {subject} has these metadata properties"),
        )
        .miss()
    })?;
    Ok(Response::ok(request.describe(version).finish()))
}

/// Finds the version that has the schema in the body.
///
/// A converter that found an id in another context asks for its version in this way, with `deleted=true`. Only such a call searches the
/// other contexts: a producer would write their ids, which consumers that name no subject take for ids of the default context.
pub(super) fn look_up(request: &Request<'_>, subject: &Subject) -> Result<Response, Error> {
    let visibility = Visibility::of(request, subject);
    if visibility != Visibility::Referenced {
        request.access.require_read(subject)?;
    }
    let include_deleted = request.parameters.flag("deleted");
    let candidate = sought(request, subject, visibility)?;
    if let Some(version) = candidate.find(include_deleted) {
        if visibility == Visibility::Referenced {
            request.access.require_version(subject, Some(version))?;
        }
        return Ok(Response::ok(request.describe(version).finish()));
    }
    if visibility == Visibility::Referenced {
        request.access.require_read(subject)?;
    }
    let mut budget = Budget::new();
    for other in namesakes(request, subject).take_while(|_| include_deleted) {
        // The body is parsed for each context, because its references are those of that context.
        budget.spend_text(candidate.content.text.len());
        if budget.is_spent() {
            return Err(Error::invalid_schema(format!(
                "the schema is too large to search every context that has {subject}; name the context in the subject"
            )));
        }
        if let Some(version) = sought(request, &other, Visibility::All).ok().and_then(|it| it.find(true)) {
            // Another node may just have registered the schema in the default context.
            return Ok(Response::ok(request.describe(version).finish()).miss_if(true));
        }
    }
    request.require_subject(subject, include_deleted)?;
    candidate.parsed()?;
    let message =
        format!("Schema not found in {subject}: register it, or compare it with the subject's versions");
    Err(Error::new(code::SCHEMA_NOT_FOUND, message).miss())
}

fn sought<'a>(
    request: &'a Request<'a>,
    subject: &'a Subject,
    visibility: Visibility,
) -> Result<Candidate<'a>, Error> {
    let mut candidate = Candidate::read(request, subject, visibility, false)?;
    // The body may be a response about another subject.
    candidate.id = None;
    candidate.version = None;
    Ok(candidate)
}
