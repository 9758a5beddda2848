//! The routes below `/schemas`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema_formats::framing::SchemaId;

use super::request::{Request, object_for};
use crate::call::Prefix;
use crate::error::{Error, Quoted, code};
use crate::index::Uses;
use crate::json::{Object, ToJson as _};
use crate::response::Response;
use crate::subject::{DEFAULT_CONTEXT, Subject, is_qualified};
use crate::version::Version;

/// Limits of a look-up on a serving thread: the size of the schema, and the number of versions tried for a permission.
const CHEAP_BYTES_MAX: u32 = 64 << 10;
const CHEAP_VERSIONS_MAX: usize = 8;
/// Maximum size of the response of `GET /schemas`.
const LIST_BYTES_MAX: usize = 64 << 20;
/// Size of the members of a listed version, apart from its subject and content.
const ITEM_BYTES: usize = 128;

/// The versions that have an id or GUID.
struct Holders<'a> {
    /// The version whose schema the id stands for.
    owner: &'a Version,
    /// A version of the subject that the caller named.
    preferred: Option<&'a Arc<Version>>,
    all: Uses<'a>,
}

impl<'a> Holders<'a> {
    /// Finds the holders in `context`, which a GUID ignores.
    fn find(
        request: &Request<'a>,
        id: SchemaId,
        context: &str,
        subject: Option<&Subject>,
    ) -> Result<Self, Error> {
        let index = request.index;
        let (all, preferred) = match id {
            SchemaId::Guid(guid) => (index.with_guid(guid), None),
            SchemaId::Number(id) => (
                index.with_id(context, id),
                subject.and_then(|it| index.with_id_in_subject((context, it.name()), id)),
            ),
        };
        let Some(owner) = all.clone().next() else {
            let place = if context == DEFAULT_CONTEXT {
                String::new()
            } else {
                format!(" in context {}", Quoted(context))
            };
            return Err(Error::new(code::SCHEMA_NOT_FOUND, format!("Schema {id} not found{place}")).miss());
        };
        Ok(Self { owner, preferred, all })
    }

    /// Finds the holders in the context that the request names.
    fn in_named_context(
        request: &Request<'a>,
        id: SchemaId,
        subject: Option<&Subject>,
    ) -> Result<Self, Error> {
        Self::find(request, id, subject.map_or(request.parameters.context(), Subject::context), subject)
    }

    /// Finds the holders in the first context that has the id under the subject, or else in the one that the request names.
    fn in_any_context(request: &Request<'a>, id: SchemaId) -> Result<Self, Error> {
        let subject = subject_parameter(request);
        if let (SchemaId::Number(number), Some(subject)) = (id, &subject)
            && may_search_contexts(request, subject)
        {
            let has_id = |context: &&str| {
                request.index.with_id_in_subject((context, subject.name()), number).is_some()
            };
            // The default context sorts first.
            if let Some(context) = request.index.contexts_with_id(number).find(has_id) {
                return Self::find(request, id, context, Some(subject));
            }
        }
        Self::in_named_context(request, id, subject.as_ref())
    }

    fn candidates(&self) -> impl Iterator<Item = &'a Arc<Version>> + Clone + use<'a> {
        self.preferred.into_iter().chain(self.all.clone())
    }

    /// Responds with the schema. The subject and version in the response are those of `readable`.
    fn respond(&self, request: &Request<'_>, id: SchemaId, readable: &Version, is_bare: bool) -> Response {
        if is_bare {
            return Response::ok(request.text(self.owner).into_owned());
        }
        let mut object = object_for(self.owner);
        if let SchemaId::Number(_) = id {
            object = object.with("subject", &readable.subject).with("version", &readable.number);
        }
        let highest_id = || request.state.context(self.owner.subject.context()).highest_id;
        let object = request
            .with_schema(object, self.owner)
            .with("ts", &readable.timestamp_ms)
            .with("deleted", &readable.is_deleted)
            .optional("maxId", request.parameters.flag("fetchMaxId").then(highest_id).as_ref());
        Response::ok(object.finish())
    }
}

fn subject_parameter(request: &Request<'_>) -> Option<Subject> {
    let name = request.parameters.text("subject")?;
    Some(request.state.resolve_alias(&Subject::parse(name, request.parameters.context())))
}

/// Returns whether neither the path nor the parameter `subject` names a context.
fn may_search_contexts(request: &Request<'_>, subject: &Subject) -> bool {
    let parameters = request.parameters;
    subject.context() == DEFAULT_CONTEXT
        && !parameters.has_context()
        && !parameters.text("subject").is_some_and(is_qualified)
}

pub(super) fn get(request: &Request<'_>, id: SchemaId, is_bare: bool) -> Result<Response, Error> {
    let holders = Holders::in_any_context(request, id)?;
    let readable = request.access.require_any(holders.owner, holders.candidates())?;
    Ok(holders.respond(request, id, readable, is_bare))
}

/// Answers like [`get`], unless that needs parsing, a search through contexts or for a permission, or a large copy.
pub(super) fn try_get(request: &Request<'_>, id: SchemaId, is_bare: bool) -> Option<Response> {
    let subject = subject_parameter(request);
    let holders = Holders::in_named_context(request, id, subject.as_ref());
    if let (SchemaId::Number(number), Some(subject)) = (id, &subject)
        && !holders.as_ref().is_ok_and(|holders| holders.preferred.is_some())
        && may_search_contexts(request, subject)
        && request.index.contexts_with_id(number).any(|context| context != DEFAULT_CONTEXT)
    {
        return None;
    }
    let holders = match holders {
        Ok(holders) => holders,
        Err(error) => return Some(error.into()),
    };
    let owner = holders.owner;
    if owner.schema.bytes > CHEAP_BYTES_MAX
        || request.qualifies_references
        || request.parameters.rendering(owner.format()).is_some()
    {
        return None;
    }
    let readable =
        holders.candidates().take(CHEAP_VERSIONS_MAX).find(|it| request.access.may_read(&it.subject))?;
    request.access.require_read(&readable.subject).ok()?;
    Some(holders.respond(request, id, readable, is_bare))
}

/// Returns the versions with a schema that the caller may list.
fn listed<'a>(
    request: &Request<'a>,
    id: SchemaId,
    include_deleted: bool,
) -> Result<Vec<&'a Arc<Version>>, Error> {
    let holders = Holders::in_any_context(request, id)?;
    let access = request.access;
    let mut listed: Vec<_> = holders.all.clone().filter(|it| access.may_describe(&it.subject)).collect();
    if listed.is_empty() {
        access.require_any(holders.owner, holders.all)?;
    }
    listed.retain(|it| include_deleted || !it.is_deleted);
    listed.sort_by_key(|&it| (it.is_shadowed, &it.subject, it.number));
    Ok(listed)
}

pub(super) fn subjects(request: &Request<'_>, id: SchemaId) -> Result<Response, Error> {
    let versions = listed(request, id, request.parameters.flag("deleted"))?;
    request.list(versions.iter().map(|it| &it.subject).collect::<BTreeSet<_>>().into_iter())
}

pub(super) fn versions(request: &Request<'_>, id: SchemaId) -> Result<Response, Error> {
    let versions = listed(request, id, request.parameters.flag("deleted"))?;
    request.list(
        versions.iter().map(|it| Object::new().with("subject", &it.subject).with("version", &it.number)),
    )
}

pub(super) fn ids(request: &Request<'_>, guid: SchemaId) -> Result<Response, Error> {
    let ids: BTreeSet<_> =
        listed(request, guid, true)?.into_iter().map(|it| (it.subject.context(), it.id)).collect();
    request.list(ids.into_iter().map(|(context, id)| Object::new().with("context", context).with("id", &id)))
}

/// Lists versions with their texts, so it needs the permission to read them and not only Describe.
pub(super) fn list(request: &Request<'_>) -> Result<Response, Error> {
    let (index, parameters) = (request.index, request.parameters);
    let prefix = parameters.subject_prefix("");
    let (include_deleted, latest_only) = (parameters.flag("deleted"), parameters.flag("latestOnly"));
    let aliases = if parameters.flag("aliases") { aliases(request, &prefix) } else { BTreeMap::new() };
    let rule_type = parameters.text("ruleType");
    let has_rule_type = |version: &&Arc<Version>| {
        let rule_set = version.content().extras().rule_set.as_ref();
        rule_type.is_none_or(|name| rule_set.is_some_and(|rules| rules.has_type(name)))
    };
    let versions = index
        .subjects(include_deleted)
        .filter(|it| (prefix.matches(it) || aliases.contains_key(it)) && request.access.may_read(it))
        .flat_map(|subject| {
            let mut versions = index.of_subject(subject, include_deleted);
            let latest = versions.next_back();
            versions.take(if latest_only { 0 } else { usize::MAX }).chain(latest)
        })
        .filter(has_rule_type);
    let mut body = vec![b'['];
    for (position, version) in parameters.page(versions)?.enumerate() {
        if body.len() > LIST_BYTES_MAX {
            let message =
                format!("the list exceeds {LIST_BYTES_MAX} bytes: request pages with offset and limit");
            return Err(Error::new(code::UNPROCESSABLE, message));
        }
        if position > 0 {
            body.push(b',');
        }
        // The buffer grows by doubling.
        request
            .meter
            .hold(2 * (version.schema.bytes as usize + version.subject.as_str().len() + ITEM_BYTES))?;
        request.describe(version).optional("aliases", aliases.get(&version.subject)).write_json(&mut body);
    }
    body.push(b']');
    Ok(Response::ok(body))
}

/// Returns the aliases that match a prefix, by their target.
fn aliases(request: &Request<'_>, prefix: &Prefix) -> BTreeMap<Subject, Vec<Subject>> {
    let mut aliases = BTreeMap::<_, Vec<_>>::new();
    for name in request.state.configs.keys() {
        let alias = Subject::parse(name, DEFAULT_CONTEXT);
        let target = request.state.resolve_alias(&alias);
        if target != alias && prefix.matches(&alias) && request.access.may_describe(&alias) {
            aliases.entry(target).or_default().push(alias);
        }
    }
    aliases
}
