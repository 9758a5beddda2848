//! Deletes versions, subjects and contexts.

use security::acl::Operation;

use super::change::Change;
use super::request::Request;
use crate::call::Selector;
use crate::error::{Error, code};
use crate::json::ToJson as _;
use crate::record::Key;
use crate::response::{Decision, Record, Response};
use crate::subject::Subject;
use crate::version::Version;

pub(super) fn version(
    request: &Request<'_>,
    subject: &Subject,
    selector: Selector,
) -> Result<Decision, Error> {
    request.access.require(Operation::Delete, subject)?;
    let is_permanent = request.parameters.flag("permanent");
    let version = match selector {
        // Soft-deleting the latest version and then deleting it permanently must hit the same one.
        Selector::Latest => request.require_subject(subject, is_permanent)?,
        Selector::Number(_) => request.version(subject, selector, true)?,
    };
    request.require_writable(subject)?;
    let number = version.number;
    let name = format!("version {number} of {subject}");
    match (is_permanent, version.is_deleted) {
        (false, true) => return Err(already_deleted(code::VERSION_SOFT_DELETED, &name)),
        (true, false) => return Err(still_live(code::VERSION_NOT_SOFT_DELETED, &name)),
        _ => require_unreferenced(request, version, |referrer| is_permanent || !referrer.is_deleted)?,
    }
    let mut change = Change::new(request.state);
    if is_permanent {
        change.remove_version(subject, number);
        if request.index.of_subject(subject, true).nth(1).is_none() {
            remove_settings(request, subject, &mut change);
        }
    } else {
        change.push(Record::schema(subject, number, version.id, version.content(), true));
        change.rewrite_shadowed(version);
    }
    Ok(change.finish(Response::ok(number.to_json()), describe(is_permanent, &name)))
}

pub(super) fn subject(request: &Request<'_>, subject: &Subject) -> Result<Decision, Error> {
    request.access.require(Operation::Delete, subject)?;
    let last = request.require_subject(subject, true)?;
    request.require_writable(subject)?;
    let is_permanent = request.parameters.flag("permanent");
    let name = subject.to_string();
    match (is_permanent, request.index.is_live(subject)) {
        (false, false) => return Err(already_deleted(code::SUBJECT_SOFT_DELETED, &name)),
        (true, true) => return Err(still_live(code::SUBJECT_NOT_SOFT_DELETED, &name)),
        _ => {}
    }
    let mut numbers = Vec::new();
    for version in request.index.of_subject(subject, is_permanent) {
        require_unreferenced(request, version, |it| {
            it.subject != *subject && (is_permanent || !it.is_deleted)
        })?;
        numbers.push(version.number);
    }
    let mut change = Change::new(request.state);
    // The topic may still have versions that only an older DELETE_SUBJECT record hides. Compaction is about to replace that one.
    for number in request.state.foreign_keys.versions(subject) {
        if request.index.get(subject, number).is_none() {
            change.remove_version(subject, number);
        }
    }
    if is_permanent {
        // Referrers have higher numbers than their targets, so they go first.
        numbers.iter().rev().for_each(|number| change.remove_version(subject, *number));
        change.remove(&Key::DeleteSubject(subject.clone()));
        remove_settings(request, subject, &mut change);
    } else {
        change.push(Record::delete_subject(subject, last.number));
    }
    Ok(change.finish(Response::ok(numbers.to_json()), describe(is_permanent, &name)))
}

/// Deletes an empty context. Its highest id stays on record.
pub(super) fn context(request: &Request<'_>, context: &Subject) -> Result<Decision, Error> {
    request.access.require(Operation::AlterConfigs, context)?;
    request.require_writable(context)?;
    if request.index.in_scope(context, true).next().is_some() {
        let message = format!("{context} is not empty: delete its subjects permanently first");
        return Err(Error::new(code::CONTEXT_NOT_EMPTY, message));
    }
    let mut change = Change::new(request.state);
    change.remove(&Key::Context(context.context().to_owned()));
    Ok(change.finish(Response::new(204, Vec::new()), format!("deleted {context}")))
}

fn remove_settings(request: &Request<'_>, subject: &Subject, change: &mut Change<'_>) {
    if request.state.configs.contains_key(subject.as_str()) {
        change.remove(&Key::Config(subject.clone()));
    }
    if request.state.modes.contains_key(subject) {
        change.remove(&Key::Mode(subject.clone()));
    }
}

fn require_unreferenced(
    request: &Request<'_>,
    version: &Version,
    blocks: impl Fn(&Version) -> bool,
) -> Result<(), Error> {
    let Some(referrer) = request.index.referrers(version).find(|it| blocks(it)) else { return Ok(()) };
    let name = if request.access.may_describe(&referrer.subject) {
        format!("version {} of {}", referrer.number, referrer.subject)
    } else {
        "a schema that you may not list".to_owned()
    };
    let how = if version.is_deleted { " permanently" } else { "" };
    let message = format!(
        "version {} of {} is referenced by {name}: delete that{how} first",
        version.number, version.subject
    );
    Err(Error::new(code::REFERENCED, message))
}

fn already_deleted(code: u32, name: &str) -> Error {
    Error::new(code, format!("{name} is already soft-deleted: set permanent=true to delete it permanently"))
}

fn still_live(code: u32, name: &str) -> Error {
    Error::new(code, format!("{name} must be soft-deleted before it is deleted permanently"))
}

fn describe(is_permanent: bool, name: &str) -> String {
    format!("{} {name}", if is_permanent { "permanently deleted" } else { "soft-deleted" })
}
