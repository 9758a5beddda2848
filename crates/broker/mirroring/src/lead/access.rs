//! Copies ACLs, quotas, users and group settings.

use std::collections::BTreeSet;

use client::admin::configs::{self, Details, ResourceKind};
use client::admin::{acls, governance, mirrors, quotas};
use client::{ClientError, Cluster, Target, Topics};
use metadata::{ConfigResource, ConfigResourceKind, MetadataImage};
use model::ErrorCode;
use node::Node;
use protocol::mirroring::operation;
use security::acl::Permission;

use crate::checkpoint::{Checkpoint, shortened};
use crate::objects::{Content, KINDS, Local, Object, Objects, Relation, of_member, of_tenant};
use crate::omissions::{Omission, Omissions, SUMMARY_NAMES_MAX};
use crate::ownership::Ownership;
use crate::running::{Definition, Running};
use crate::screening::{Screening, group_of};
use crate::settings::Kind;
use crate::update::{Adoption, LeadChange};
use crate::{source, source_api};

/// The part of the mirror that reports objects which it does not copy back. They are no obstacle to a promotion, which ends the difference.
pub(super) const UNMIRRORED_PART: &str = "unmirrored access";
const OBJECTS_PER_CHANGE: usize = 1_000;
/// An object's key is part of a protocol string.
const KEY_BYTES_MAX: usize = 8_000;
/// `config_source` of a setting made on the group itself.
const GROUP_SOURCE: i8 = 8;

/// The source's objects of one kind.
#[derive(Default)]
struct Listing {
    objects: Objects,
    /// Groups whose settings are unknown.
    unread: BTreeSet<String>,
}

/// Lists all of the source's access rules of one kind. Returns `None` if it has no authorizer, which says nothing about its ACLs.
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
            // This also fails for the owner of a tenant, whose list of ACLs is partial.
            let overview = governance::all(client).await?;
            for (role, members) in overview.roles {
                objects.extend(members.into_iter().map(|member| of_member(&role, member)));
            }
            objects.extend(overview.tenants.iter().map(|report| of_tenant(&report.tenant)));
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
        Kind::Schemas | Kind::GroupSettings => {}
    }
    Ok(Some(objects))
}

/// Finds nothing in a source that cannot list the groups that have settings, as Kafka before 4.1.
async fn list_group_settings(
    definition: &Definition,
    problems: &mut Vec<String>,
) -> Result<Listing, ClientError> {
    let (client, mut listing) = (&definition.source.admin, Listing::default());
    let mut groups = configs::list(client, ResourceKind::Group).await?;
    groups.retain(|group| definition.settings.selects_group(&group.name));
    for (group, described) in configs::describe_with(client, &groups, Details::default()).await {
        let described = match described {
            Err(error) if !error.is_of_network() => {
                problems.push(source::failed(&error));
                listing.unread.insert(group.name);
                continue;
            }
            described => described?,
        };
        let resource = ConfigResource::new(ConfigResourceKind::Group, &*group.name);
        for setting in described.iter().filter(|setting| setting.config_source == GROUP_SOURCE) {
            let Some(value) = setting.value.as_deref() else { continue };
            let object = Object::GroupSetting { group: group.name.clone(), key: setting.name.to_string() };
            match config::validate(&resource, &setting.name, Some(value)) {
                Ok(()) => drop(listing.objects.insert(object, Content::Setting(value.to_owned()))),
                Err(error) => problems.push(format!("{object} is not copied: {error}")),
            }
        }
    }
    Ok(listing)
}

/// What the source has, as far as the mirror is concerned with it.
struct Reading {
    is_mutual: bool,
    /// A kind is missing if its listing has failed, so that nothing of it is deleted.
    listings: Vec<(Kind, Listing)>,
    problems: Vec<String>,
    /// `None` if the source's ACLs could not be read.
    omissions: Option<Omissions>,
}

fn ownership<'a>(
    running: &'a Running,
    definition: &'a Definition,
    image: &'a MetadataImage,
    is_mutual: bool,
) -> Ownership<'a> {
    Ownership {
        image,
        name: &running.name,
        mirror: &definition.mirror,
        settings: &definition.settings,
        is_mutual,
    }
}

/// Prepares the choice among the source's `objects`.
pub(crate) async fn screening<'a>(
    node: &Node,
    source: &Cluster,
    ownership: Ownership<'a>,
    objects: &Objects,
) -> Result<Screening<'a>, String> {
    let loses_groups = !node.config.reads_groups()
        && objects.keys().any(|object| group_of(object).is_some())
        && !source_api::links(source, Vec::new()).await?.ignores_groups;
    let allows_everyone =
        node.authorization.as_ref().is_some_and(|it| it.authorizer.allows_everyone_without_acl());
    Ok(Screening { topics: ownership.topics(), ownership, loses_groups, allows_everyone })
}

impl Reading {
    async fn of(running: &Running, definition: &Definition) -> Result<Self, String> {
        let (source, image) = (&definition.source, running.node().image());
        source.metadata(&source.admin, Topics::None).await?;
        let is_mutual = definition.mirror.is_failback
            && source_api::links(&source.admin, Vec::new())
                .await?
                .mirrors_from
                .iter()
                .any(|id| **id == **image.cluster_id());
        let (mut listings, mut problems) = (Vec::new(), Vec::new());
        let mut omissions = (!definition.settings.copies(Kind::Acls)).then(Omissions::default);
        for kind in KINDS.into_iter().filter(|kind| definition.settings.copies(*kind)) {
            let listed = if kind == Kind::GroupSettings {
                list_group_settings(definition, &mut problems).await.map(Some)
            } else {
                list(&source.admin, kind)
                    .await
                    .map(|all| all.map(|objects| Listing { objects, ..Listing::default() }))
            };
            let Listing { mut objects, unread } = match listed {
                Ok(Some(listing)) => listing,
                Ok(None) => continue,
                Err(error) if error.is_of_network() => return Err(source::failed(&error)),
                Err(error) => {
                    problems.push(source::failed(&error));
                    continue;
                }
            };
            let oversized = objects.extract_if(.., |object, _| object.key().len() > KEY_BYTES_MAX).count();
            problems.extend((oversized > 0).then(|| {
                format!("{oversized} access rules or group settings have names of over {KEY_BYTES_MAX} bytes, and are not copied")
            }));
            if kind != Kind::Acls {
                listings.push((kind, Listing { objects, unread }));
                continue;
            }
            let ownership = ownership(running, definition, &image, is_mutual);
            match screening(running.node(), &source.admin, ownership, &objects).await?.screen(objects) {
                Ok((objects, omitted)) => {
                    listings.push((kind, Listing { objects, unread }));
                    omissions = Some(omitted);
                }
                Err(problem) => problems.push(problem),
            }
        }
        Ok(Self { is_mutual, listings, problems, omissions })
    }

    /// Calls `visit` for each object that the source owns, with its content there, and returns the results.
    fn compare<T>(
        &self,
        running: &Running,
        definition: &Definition,
        visit: impl Fn(&Local, &Object, Option<&Content>) -> Option<T>,
    ) -> Vec<T> {
        let image = running.node().image();
        let ownership = ownership(running, definition, &image, self.is_mutual);
        let (local, mut results) = (ownership.local(), Vec::new());
        for (kind, Listing { objects, unread }) in &self.listings {
            let is_read = |object: &Object| !matches!(object, Object::GroupSetting { group, .. } if unread.contains(group));
            let owned = local
                .pair_with(*kind, objects)
                .filter(|(object, _)| is_read(object) && ownership.follows(object));
            results.extend(owned.filter_map(|(object, content)| visit(&local, object, content)));
        }
        results
    }
}

/// Takes charge of the objects that the source had copied from this cluster.
async fn adopt(running: &Running, definition: &Definition, reading: &Reading) -> Result<(), String> {
    let cluster_id = running.node().image().cluster_id().to_string();
    let Some(mut adoptions) = source_api::adoptions(&definition.source.admin, cluster_id).await? else {
        return Ok(());
    };
    // If the source never got as far as adopting them, this cluster's earlier copies say what both had.
    let known: BTreeSet<Object> = adoptions.iter().map(|it| it.object.clone()).collect();
    adoptions.extend(reading.compare(running, definition, |local, object, content| {
        let mark =
            local.marks.get(object).filter(|it| it.relation == Relation::Copy && !known.contains(object))?;
        Some(Adoption { object: object.clone(), copied: mark.digest, current: content.map(Content::digest) })
    }));
    for adoptions in adoptions.chunks(OBJECTS_PER_CHANGE) {
        running.update_as_lead(LeadChange::Adopt(adoptions.to_vec())).await?;
    }
    // In a mutual pair, most objects have no owner yet.
    if !reading.is_mutual {
        running.update_as_lead(LeadChange::Adopted).await?;
    }
    Ok(())
}

/// Returns the problems.
pub(super) async fn sync(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    if definition.mirror.is_ended {
        running.report(UNMIRRORED_PART, Ok(Vec::new()));
        return Ok(Vec::new());
    }
    let mut reading = Reading::of(running, definition).await?;
    if definition.mirror.is_failback && !definition.mirror.has_adopted {
        adopt(running, definition, &reading).await?;
        // An object that was deleted in between must not be copied.
        reading = Reading::of(running, definition).await?;
    }
    if let Some(omissions) = &reading.omissions {
        reading.problems.extend(shortened(&omissions.lines(Omission::is_conflict, SUMMARY_NAMES_MAX)));
        let summary = shortened(&omissions.lines(|_| true, SUMMARY_NAMES_MAX));
        if summary != Checkpoint::of(&running.node().image(), &running.name).omissions {
            // After a failure, the next sync tries again.
            drop(running.update_as_lead(LeadChange::Omissions(summary)).await);
        }
    }
    let mut due = reading.compare(running, definition, |local, object, content| {
        local.is_due(object, content).then(|| (object.clone(), content.cloned()))
    });
    due.sort_by_key(|(object, content)| write_order(object, content.as_ref()));
    let unmirrored = reading.compare(running, definition, |local, object, content| {
        local.difference(object, content).filter(|_| local.is_unmirrored(object, content))
    });
    running.report(UNMIRRORED_PART, Ok(unmirrored));
    // A refused change then holds back only objects of its kind and the later ones.
    for of_kind in due.chunk_by(|a, b| a.0.kind() == b.0.kind()) {
        for changes in of_kind.chunks(OBJECTS_PER_CHANGE) {
            reading.problems.extend(running.update_as_lead(LeadChange::Objects(changes.to_vec())).await?);
        }
    }
    Ok(reading.problems)
}

/// Orders the changes so that denies are in effect before access is granted. A failover can end a large sync between two of its parts.
fn write_order(object: &Object, content: Option<&Content>) -> u8 {
    match object {
        // A new deny, or a deleted allow.
        Object::Acl { .. } if object.principal(Permission::Deny).is_some() == content.is_some() => 0,
        Object::RoleMember { .. } => 1,
        _ => 2,
    }
}

/// Describes the omissions that are not among the [`differences`].
pub(crate) async fn warnings(running: &Running) -> Result<Vec<String>, String> {
    let reading = Reading::of(running, &running.definition()).await?;
    Ok(reading.omissions.unwrap_or_default().lines(|it| !it.is_conflict(), usize::MAX))
}

/// Describes each object that differs from the source's, or cannot be compared.
pub(crate) async fn differences(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let reading = Reading::of(running, definition).await?;
    let mut differences = reading.compare(running, definition, Local::difference);
    if definition.mirror.is_failback && !definition.mirror.has_adopted && !reading.is_mutual {
        differences.push(
            "the access rules that the source had copied from here have not been compared with it yet"
                .to_owned(),
        );
    }
    differences.extend(reading.omissions.unwrap_or_default().lines(Omission::is_conflict, usize::MAX));
    differences.extend(reading.problems);
    Ok(differences)
}
