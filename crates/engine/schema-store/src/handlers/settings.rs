//! The routes below `/config` and `/mode`.

use std::collections::BTreeSet;

use security::acl::Operation;

use super::change::Change;
use super::request::Request;
use crate::config::{Config, Mode};
use crate::error::{Error, Quoted, code};
use crate::json::Object;
use crate::record::Key;
use crate::response::{Decision, Record, Response};
use crate::subject::{DEFAULT_CONTEXT, GLOBAL_CONTEXT, Subject};

/// Returns whether a scope always has a config and a mode, if only the server's defaults.
fn is_top_level(scope: &Subject) -> bool {
    matches!(scope.key(), (DEFAULT_CONTEXT | GLOBAL_CONTEXT, ""))
}

fn not_set(code: u32, setting: &str, scope: &Subject) -> Error {
    Error::new(code, format!("{scope} has no {setting} of its own")).miss()
}

fn nothing_to_delete(setting: &str, scope: &Subject) -> Error {
    Error::subject_not_found(scope.as_str(), &format!(": it has no {setting} of its own"))
}

/// Responds with the config in effect, which always includes the level.
fn config_response(request: &Request<'_>, scope: &Subject) -> Response {
    let mut config = request.state.config(scope);
    config.level.get_or_insert_default();
    Response::ok(config.write(Object::new(), "compatibilityLevel").finish())
}

fn mode_response(mode: Mode) -> Response {
    Response::ok(Object::new().with("mode", mode.name()).finish())
}

pub(super) fn get_config(request: &Request<'_>, scope: &Subject) -> Result<Response, Error> {
    request.access.require(Operation::DescribeConfigs, scope)?;
    let is_set = request.state.configs.contains_key(scope.as_str());
    if is_set || is_top_level(scope) || request.parameters.flag("defaultToGlobal") {
        return Ok(config_response(request, scope));
    }
    Err(not_set(code::CONFIG_NOT_SET, "config", scope))
}

pub(super) fn put_config(request: &Request<'_>, scope: &Subject) -> Result<Decision, Error> {
    request.access.require(Operation::AlterConfigs, scope)?;
    scope.validate_scope()?;
    let body = request.body()?;
    let update = Config::read(&body)?;
    update.validate_rule_sets()?;
    request.require_writable(scope)?;
    let mut description = format!("changed the config of {scope}");
    if let Some(level) = update.level {
        description += &format!(", compatibility level {}", level.name());
    }
    if let Some(alias) = update.alias.as_deref().filter(|alias| !alias.is_empty()) {
        let target = Subject::parse(alias, scope.context());
        target.validate()?;
        // Broker-side validation follows the alias, and would otherwise reveal the target's schemas through its errors.
        request.access.require_read(&target)?;
        description += &format!(", alias of {}", Quoted(alias));
    }
    let old = request.state.configs.get(scope.as_str()).cloned().unwrap_or_default();
    let config = old.without_nulls_of(&body).updated(update);
    let response = Response::ok(config.write(Object::new(), "compatibility").finish());
    request.state.require_room_for_config(scope, &config)?;
    let mut change = Change::new(request.state);
    change.push(Record::config(scope, &config).within_limit()?);
    Ok(change.finish(response, description))
}

pub(super) fn delete_config(request: &Request<'_>, scope: &Subject) -> Result<Decision, Error> {
    request.access.require(Operation::AlterConfigs, scope)?;
    if !request.state.configs.contains_key(scope.as_str()) && !is_top_level(scope) {
        return Err(nothing_to_delete("config", scope));
    }
    request.require_writable(scope)?;
    let mut change = Change::new(request.state);
    change.remove(&Key::Config(scope.clone()));
    Ok(change.finish(config_response(request, scope), format!("deleted the config of {scope}")))
}

pub(super) fn get_mode(request: &Request<'_>, scope: &Subject) -> Result<Response, Error> {
    request.access.require(Operation::DescribeConfigs, scope)?;
    let is_set = request.state.modes.contains_key(scope);
    if is_set || is_top_level(scope) || request.parameters.flag("defaultToGlobal") {
        return Ok(mode_response(request.state.mode(scope)));
    }
    Err(not_set(code::MODE_NOT_SET, "mode", scope))
}

pub(super) fn put_mode(request: &Request<'_>, scope: &Subject) -> Result<Decision, Error> {
    let body = request.body();
    if body.as_ref().is_ok_and(|body| body.is_null("mode")) {
        return clear_mode(request, scope);
    }
    let mode = body.and_then(|body| Mode::read(&body, Mode::SETTABLE));
    // An import chooses ids, which the whole context shares.
    let is_import = mode == Ok(Mode::Import);
    let context = Subject::new(scope.context(), "");
    request.access.require(Operation::AlterConfigs, if is_import { &context } else { scope })?;
    scope.validate_scope()?;
    let mode = mode?;
    request.state.require_room_for_mode(scope)?;
    let mut change = Change::new(request.state);
    if is_import && !request.state.mode(scope).is_import() && !request.parameters.flag("force") {
        purge(request, scope, &mut change)?;
    }
    change.push(Record::mode(scope, mode));
    Ok(change.finish(mode_response(mode), format!("set the mode of {scope} to {}", mode.name())))
}

/// Empties a scope for an import. It must have no live version. Soft-deleted ones stay only if a schema outside it needs them.
fn purge(request: &Request<'_>, scope: &Subject, change: &mut Change<'_>) -> Result<(), Error> {
    let index = request.index;
    if index.in_scope(scope, false).next().is_some() {
        let message =
            format!("{scope} has live versions: delete them before setting IMPORT mode, or set force=true");
        return Err(Error::new(code::NOT_PERMITTED, message));
    }
    let versions = index.in_scope(scope, true);
    let mut pending: Vec<_> = versions
        .clone()
        .filter(|it| index.referrers(it).any(|referrer| scope.locate(&referrer.subject).is_ne()))
        .collect();
    let mut needed = BTreeSet::new();
    while let Some(version) = pending.pop() {
        if needed.insert((&version.subject, version.number)) {
            pending.extend(version.targets().filter_map(|(subject, number)| index.get(&subject, number)));
        }
    }
    for version in versions.rev().filter(|it| !needed.contains(&(&it.subject, it.number))) {
        change.remove_version(&version.subject, version.number);
    }
    Ok(())
}

/// Requires the permission to delete a scope's mode, after which it may inherit `IMPORT` from its context.
fn authorize_mode_deletion(request: &Request<'_>, scope: &Subject) -> Result<(), Error> {
    let context = Subject::new(scope.context(), "");
    let enters_import = request.state.mode(&context).is_import() && !request.state.mode(scope).is_import();
    request.access.require(Operation::AlterConfigs, if enters_import { &context } else { scope })
}

/// Handles `{"mode": null}`, which deletes a scope's mode if it has one.
fn clear_mode(request: &Request<'_>, scope: &Subject) -> Result<Decision, Error> {
    authorize_mode_deletion(request, scope)?;
    let mut change = Change::new(request.state);
    if request.state.modes.contains_key(scope) {
        change.remove(&Key::Mode(scope.clone()));
    }
    Ok(change.finish(Response::ok(r#"{"mode":null}"#), format!("deleted the mode of {scope}")))
}

/// Deletes a scope's mode, and with `recursive=true` those of the subjects in it.
pub(super) fn delete_mode(request: &Request<'_>, scope: &Subject) -> Result<Decision, Error> {
    authorize_mode_deletion(request, scope)?;
    let modes = &request.state.modes;
    let mut change = Change::new(request.state);
    let mut description = format!("deleted the mode of {scope}");
    if scope.is_context() && request.parameters.flag("recursive") {
        for enclosed in modes.keys().filter(|it| *it != scope && scope.locate(it).is_eq()) {
            change.remove(&Key::Mode(enclosed.clone()));
        }
        description += " and of its subjects";
    } else if !modes.contains_key(scope) && !is_top_level(scope) {
        return Err(nothing_to_delete("mode", scope));
    }
    change.remove(&Key::Mode(scope.clone()));
    let old = modes.get(scope).copied().unwrap_or_else(|| request.state.mode(scope));
    Ok(change.finish(mode_response(old), description))
}
