//! Copies ACLs, quotas and users.

use client::admin::{acls, mirrors, quotas};
use client::{ClientError, Cluster, Target, Topics};
use model::ErrorCode;
use protocol::mirroring::operation;

use crate::objects::{self, Content, Object, Objects};
use crate::running::{Definition, Running};
use crate::settings::Kind;
use crate::update::LeadChange;
use crate::{source, source_api};

pub(crate) const KINDS: [Kind; 3] = [Kind::Acls, Kind::Quotas, Kind::Users];
const OBJECTS_PER_CHANGE: usize = 1_000;
/// An object's mark is part of a protocol string.
const MARK_BYTES_MAX: usize = 8_000;

/// Lists all of the source's objects of one kind. Returns `None` if it has no authorizer, which says nothing about its ACLs.
pub(crate) async fn list(client: &Cluster, kind: Kind) -> Result<Option<Objects>, ClientError> {
    let mut objects = Objects::new();
    match kind {
        Kind::Acls => {
            let all = match acls::all(client).await {
                Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(None),
                all => all?,
            };
            objects.extend(all.into_iter().map(|acl| {
                let object = Object::Acl {
                    resource_type: acl.resource_type,
                    name: acl.resource_name.to_string(),
                    pattern_type: acl.resource_pattern_type,
                    principal: acl.principal.to_string(),
                    host: acl.host.to_string(),
                    operation: acl.operation,
                    permission: acl.permission_type,
                };
                (object, Content::Acl)
            }));
        }
        Kind::Quotas => {
            for entry in quotas::describe(client).await? {
                let parts = entry.entity.iter().map(|part| {
                    (part.entity_type.to_string(), part.entity_name.as_deref().map(str::to_owned))
                });
                let mut entity: Vec<_> = parts.collect();
                entity.sort();
                let quota = |key: &str| Object::Quota { entity: entity.clone(), key: key.to_owned() };
                objects.extend(
                    entry.values.iter().map(|value| (quota(&value.key), Content::Quota(value.value))),
                );
            }
        }
        Kind::Users => {
            let users: Vec<(Object, Content)> =
                mirrors::call(client, Target::Any, operation::READ_USERS, &()).await?;
            objects.extend(users.into_iter().filter(|(object, _)| object.kind() == Kind::Users));
        }
        Kind::Schemas => {}
    }
    Ok(Some(objects))
}

/// Returns the problems. A listing that fails changes nothing.
pub(super) async fn sync(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let (source, mut problems) = (&definition.source, Vec::new());
    if definition.mirror.is_ended || !KINDS.iter().any(|kind| definition.settings.copies(*kind)) {
        return Ok(problems);
    }
    source.metadata(&source.admin, Topics::None).await?;
    // While two clusters mirror each other, each would restore what is deleted in the other.
    if definition.mirror.is_failback {
        let mirrors_from = source_api::links(&source.admin, Vec::new()).await?.mirrors_from;
        if mirrors_from.iter().any(|id| **id == **running.node().image().cluster_id()) {
            return Ok(problems);
        }
    }
    for kind in KINDS.into_iter().filter(|kind| definition.settings.copies(*kind)) {
        let mut listed = match list(&source.admin, kind).await {
            Ok(Some(listed)) => listed,
            Ok(None) => continue,
            Err(error) if error.is_of_network() => return Err(source::failed(&error)),
            Err(error) => {
                problems.push(source::failed(&error));
                continue;
            }
        };
        let oversized = listed.extract_if(.., |object, _| object.mark().len() > MARK_BYTES_MAX).count();
        problems.extend((oversized > 0).then(|| {
            format!("{oversized} access rules are longer than {MARK_BYTES_MAX} bytes, and are not copied")
        }));
        let image = running.node().image();
        let changes = objects::changes(
            kind,
            listed,
            &objects::local(&image, kind),
            &objects::copied(&image, &running.name),
        );
        for changes in changes.chunks(OBJECTS_PER_CHANGE) {
            problems.extend(running.update_as_lead(LeadChange::Objects(changes.to_vec())).await?);
        }
    }
    Ok(problems)
}
