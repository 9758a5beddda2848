//! Dispatches a call to the handler of its route.

mod candidate;
mod change;
mod compatibility;
mod delete;
mod register;
mod request;
mod schemas;
mod settings;
mod subjects;

use schema_formats::Format;

use crate::call::{Call, Route, SettingRoute, StaticRoute, SubjectRoute};
use crate::context::Context;
use crate::error::{Error, code};
use crate::json::{Object, ToJson as _};
use crate::response::{Decision, Response};
use crate::state::State;
use crate::subject::Subject;
use request::Request;

/// Answers a call if that takes only microseconds, as most look-ups by id do. Otherwise returns `None`: use [`read`].
#[must_use]
pub fn try_read(state: &State, call: &Call, context: &Context<'_>) -> Option<Response> {
    match call.route {
        Route::Static(route) => Some(describe_server(route, context)),
        Route::Schema { id, is_bare } => schemas::try_get(&Request::new(state, call, context), id, is_bare),
        _ => None,
    }
}

/// Answers a call that is not a write. It may parse and compare schemas, so it must not run on a serving thread.
#[must_use]
pub fn read(state: &State, call: &Call, context: &Context<'_>) -> Response {
    let decision = decide(state, call, context);
    if decision.records.is_empty() {
        return decision.response;
    }
    Error::store_failed("internal error: a change was handled as a read").into()
}

/// Decides any call, without changing the state. It must not run on a serving thread.
///
/// Any node may send a successful response that comes without records. Records are valid only if `state` is at the end of the log.
#[must_use]
pub fn decide(state: &State, call: &Call, context: &Context<'_>) -> Decision {
    let request = Request::new(state, call, context);
    let result = dispatch(&request, &call.route, context);
    let result = match request.meter.failure().map_or(result, Err) {
        Ok(decision) if context.read_only && !decision.records.is_empty() => Err(Error::new(
            code::NOT_PERMITTED,
            "the registry is read-only while another schema registry server writes to the topic _schemas: send \
             changes to that server, or stop it. If a mirror copies that topic, promote it",
        )),
        result => result,
    };
    result.unwrap_or_else(|error| Response::from(error).into())
}

fn dispatch(request: &Request<'_>, route: &Route, context: &Context<'_>) -> Result<Decision, Error> {
    let response = match route {
        Route::Static(route) => describe_server(*route, context),
        Route::ListSchemas => schemas::list(request)?,
        Route::Schema { id, is_bare } => schemas::get(request, *id, *is_bare)?,
        Route::SubjectsOfId(id) => schemas::subjects(request, *id)?,
        Route::VersionsOfId(id) => schemas::versions(request, *id)?,
        Route::IdsOfGuid(guid) => schemas::ids(request, *guid)?,
        Route::ListSubjects => subjects::list(request)?,
        Route::ListContexts => subjects::list_contexts(request)?,
        Route::DeleteContext(context) => return delete::context(request, context),
        Route::Subject(subject, route) => {
            let target = request.state.resolve_alias(subject);
            return dispatch_subject(request, &target, *route).map_err(|error| {
                if error.status() != 403 || target == *subject || request.access.may_describe(&target) {
                    return error;
                }
                Error::forbidden(format!(
                    "access to {subject} is denied: it is an alias, so its target's ACLs apply"
                ))
            });
        }
        Route::Setting(scope, route) => match route {
            SettingRoute::GetConfig => settings::get_config(request, scope)?,
            SettingRoute::GetMode => settings::get_mode(request, scope)?,
            SettingRoute::PutConfig => return settings::put_config(request, scope),
            SettingRoute::PutMode => return settings::put_mode(request, scope),
            SettingRoute::DeleteConfig => return settings::delete_config(request, scope),
            SettingRoute::DeleteMode => return settings::delete_mode(request, scope),
        },
    };
    Ok(response.into())
}

fn dispatch_subject(
    request: &Request<'_>,
    subject: &Subject,
    route: SubjectRoute,
) -> Result<Decision, Error> {
    if subject.is_context() {
        subject.validate()?;
    }
    let response = match route {
        SubjectRoute::Register => return register::register(request, subject),
        SubjectRoute::Delete => return delete::subject(request, subject),
        SubjectRoute::DeleteVersion(selector) => return delete::version(request, subject, selector),
        SubjectRoute::LookUp => subjects::look_up(request, subject)?,
        SubjectRoute::ByMetadata => subjects::by_metadata(request, subject)?,
        SubjectRoute::ListVersions => subjects::list_versions(request, subject)?,
        SubjectRoute::GetVersion { selector, is_bare } => subjects::get(request, subject, selector, is_bare)?,
        SubjectRoute::ReferencedBy(selector) => subjects::referenced_by(request, subject, selector)?,
        SubjectRoute::Check(selector) => compatibility::check(request, subject, selector)?,
    };
    Ok(response.into())
}

fn describe_server(route: StaticRoute, context: &Context<'_>) -> Response {
    Response::ok(match route {
        StaticRoute::Root => Object::new().finish(),
        StaticRoute::Types => Format::ALL.map(Format::name).to_vec().to_json(),
        StaticRoute::ClusterId => {
            let clusters = Object::new()
                .with("kafka-cluster", context.cluster_id)
                .with("schema-registry-cluster", "schema-registry");
            let scope = Object::new().with("path", &Vec::<String>::new()).with("clusters", &clusters);
            Object::new().with("scope", &scope).finish()
        }
        StaticRoute::ServerVersion => {
            Object::new().with("version", context.version).with("commitId", "").finish()
        }
        StaticRoute::Deployment => Object::new().with("attributes", &Vec::<String>::new()).finish(),
        // Confluent's serializers ask for a topic's associations first, and fall back to `TOPIC-value` if it has none.
        StaticRoute::Associations => b"[]".to_vec(),
    })
}
