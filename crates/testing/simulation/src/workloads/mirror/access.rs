//! ACLs, roles, users and group settings that are granted and revoked in whichever cluster takes writes. Nothing that was revoked returns, and
//! `verify` reports what the clusters disagree on.

use std::cell::RefCell;
use std::collections::BTreeSet;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::users::{self, ScramCredential};
use client::admin::{acls, governance};
use client::{ClientError, Cluster};
use protocol::messages::create_acls::AclCreation;
use protocol::messages::delete_acls::DeleteAclsFilter;
use protocol::messages::describe_acls::DescribeAclsRequest;
use security::scram::ScramMechanism;
use tracing::info;

use super::{Clusters, TOPIC, operator};
use crate::random::{one_in, pause, pick};
use crate::world::eventually;

const MECHANISM: ScramMechanism = ScramMechanism::Sha256;
const ROLE: &str = "mirrored";
const ROLE_CONFLICT: &str = "these members are not copied";
/// Kafka's codes.
const TOPIC_RESOURCE: i8 = 2;
const LITERAL: i8 = 3;
const READ: i8 = 3;
const ALLOW: i8 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Acl,
    RoleMember,
    User,
    GroupSetting,
}

/// No name is used twice.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Grant(Kind, String);

#[derive(Default)]
pub(super) struct Access {
    /// Those whose only request has succeeded, so that no delayed one can bring them back.
    granted: RefCell<Vec<Grant>>,
    /// With the cluster that has revoked it as the only one that took writes.
    revoked: RefCell<Vec<(Grant, usize)>>,
}

impl Grant {
    async fn set(&self, cluster: &Cluster, is_granted: bool) -> Result<(), ClientError> {
        let (name, principal) = (&self.1, format!("User:{}", self.1));
        match (self.0, is_granted) {
            (Kind::Acl, true) => {
                let acl = AclCreation {
                    resource_type: TOPIC_RESOURCE,
                    resource_name: TOPIC.into(),
                    resource_pattern_type: LITERAL,
                    principal: principal.into(),
                    host: "*".into(),
                    operation: READ,
                    permission_type: ALLOW,
                    ..Default::default()
                };
                acls::create(cluster, vec![acl]).await?.remove(0)
            }
            (Kind::Acl, false) => {
                let filter = DeleteAclsFilter {
                    resource_type_filter: TOPIC_RESOURCE,
                    resource_name_filter: None,
                    pattern_type_filter: LITERAL,
                    principal_filter: Some(principal.into()),
                    host_filter: None,
                    operation: READ,
                    permission_type: ALLOW,
                    ..Default::default()
                };
                acls::delete(cluster, vec![filter]).await.map(drop)
            }
            (Kind::RoleMember, _) => {
                let (role, members) = (ROLE.to_owned(), [principal].into());
                let change = match is_granted {
                    true => governance::Change::AddMembers { role, members },
                    false => governance::Change::RemoveMembers { role, members },
                };
                governance::change(cluster, change, false).await.map(drop)
            }
            (Kind::User, true) => {
                let (salt, salted_password) = (name.clone().into_bytes(), vec![1; 32]);
                let user = ScramCredential {
                    user: name.clone(),
                    mechanism: MECHANISM,
                    iterations: 4096,
                    salt,
                    salted_password,
                };
                users::alter(cluster, &[user], &[]).await?.remove(0).1
            }
            (Kind::User, false) => {
                users::alter(cluster, &[], &[(name.clone(), MECHANISM)]).await?.remove(0).1
            }
            (Kind::GroupSetting, _) => {
                let (change, value) = if is_granted {
                    (Change::Set, Some("read_committed".to_owned()))
                } else {
                    (Change::Delete, None)
                };
                let changes = vec![("share.isolation.level".to_owned(), change, value)];
                configs::alter(cluster, &[(Resource::new(ResourceKind::Group, name), changes)], false)
                    .await
                    .remove(0)
                    .1
            }
        }
    }
}

async fn list(cluster: &Cluster) -> Result<BTreeSet<Grant>, ClientError> {
    let acls =
        acls::all(cluster).await?.into_iter().map(|it| Grant(Kind::Acl, it.principal.replace("User:", "")));
    let users = users::describe(cluster).await?.into_iter().map(|it| Grant(Kind::User, it.user.to_string()));
    let groups = configs::list(cluster, ResourceKind::Group)
        .await?
        .into_iter()
        .map(|it| Grant(Kind::GroupSetting, it.name));
    let members = governance::all(cluster).await?.roles.remove(ROLE).unwrap_or_default();
    let members = members.iter().map(|it| Grant(Kind::RoleMember, it.replace("User:", "")));
    Ok(acls
        .chain(members)
        .chain(users)
        .chain(groups)
        .filter(|grant| grant.1.starts_with("mirrored-grant-"))
        .collect())
}

/// Repeats in the `source` those revocations of the tenants workload that `differences` name. That workload stays with the first cluster
/// when it becomes the target, and the mirror does not restore what it has revoked there.
async fn repeat_team_revocations(source: &Cluster, differences: &[String]) -> Result<(), ClientError> {
    let revocations =
        differences.iter().filter(|it| it.ends_with("repeat that there") || it.starts_with(ROLE_CONFLICT));
    for word in revocations.flat_map(|it| it.split(' ')) {
        if word.starts_with("User:member-") {
            let (role, members) = ("team-members".to_owned(), [word.to_owned()].into());
            governance::change(source, governance::Change::RemoveMembers { role, members }, false).await?;
        } else if word.starts_with("User:guest-") {
            let filter =
                DescribeAclsRequest { principal_filter: Some(word.into()), ..DescribeAclsRequest::all() };
            acls::delete(source, vec![filter.into()]).await?;
        }
    }
    Ok(())
}

/// Resolves the conflict that the tenants workload causes by changing its role in the target. It prevents every promotion.
pub(super) async fn resolve_role_conflict(clusters: &Clusters, source: usize) {
    if source == 0 {
        return;
    }
    let is_resolved = async || {
        operator::sync_access(clusters, 1 - source).await;
        let mut conflicts =
            operator::differences(clusters, 1 - source).await.map_err(|error| error.to_string())?;
        conflicts.retain(|it| it.starts_with(ROLE_CONFLICT));
        drop(repeat_team_revocations(&clusters.client(source).cluster(), &conflicts).await);
        if conflicts.is_empty() { Ok(()) } else { Err(format!("{conflicts:?}")) }
    };
    eventually("roles without a conflict", is_resolved).await;
}

impl Access {
    pub(super) async fn run(&self, clusters: &Clusters) {
        while clusters.world.is_active() {
            pause(300..=2_000).await;
            let verbs = clusters.verbs.get();
            let Some(side) = operator::only_source(clusters).await else { continue };
            let cluster = clusters.client(side).cluster();
            if self.granted.borrow().is_empty() || one_in(2) {
                let kind = pick(&[Kind::Acl, Kind::RoleMember, Kind::User, Kind::GroupSetting]);
                let grant = Grant(kind, format!("mirrored-grant-{}x", clusters.world.new_id()));
                let result = grant.set(&cluster, true).await;
                info!("cluster {side} grants {grant:?}: {result:?}");
                self.granted.borrow_mut().extend(result.map(|()| grant));
                // Otherwise most runs would end before the next sync.
                if one_in(2) {
                    operator::sync_access(clusters, 1 - side).await;
                }
                continue;
            }
            let index = rand::random_range(0..self.granted.borrow().len());
            let grant = self.granted.borrow_mut().swap_remove(index);
            if !list(&cluster).await.is_ok_and(|all| all.contains(&grant)) {
                continue;
            }
            let result = grant.set(&cluster, false).await;
            info!("cluster {side} revokes {grant:?}: {result:?}");
            if result.is_ok()
                && operator::only_source(clusters).await == Some(side)
                && clusters.verbs.get() == verbs
            {
                self.revoked.borrow_mut().push((grant, side));
            }
        }
    }

    pub(super) async fn check(&self, clusters: &Clusters, source: usize) {
        let listed =
            async |side| list(&clusters.client(side).cluster()).await.map_err(|error| error.to_string());
        let is_reported = async || {
            operator::sync_access(clusters, 1 - source).await;
            let (there, here) = (listed(source).await?, listed(1 - source).await?);
            let differences =
                operator::differences(clusters, 1 - source).await.map_err(|error| error.to_string())?;
            let is_named = |grant: &Grant| differences.iter().any(|it| it.contains(&grant.1));
            for (grant, side) in &*self.revoked.borrow() {
                let (own, other) = if *side == source { (&there, &here) } else { (&here, &there) };
                if own.contains(grant) {
                    return Err(format!("{grant:?} has returned to cluster {side}"));
                } else if other.contains(grant) && !is_named(grant) {
                    return Err(format!(
                        "{grant:?} is in force in cluster {}, and verify says {differences:?}",
                        1 - side
                    ));
                }
            }
            match there.difference(&here).find(|grant| !is_named(grant)) {
                Some(grant) => Err(format!("{grant:?} is missing, and verify says {differences:?}")),
                None => Ok(()),
            }
        };
        eventually("revoked access", is_reported).await;
        // An operator repeats the revocations that the mirror reports.
        let is_settled = async || {
            operator::sync_access(clusters, 1 - source).await;
            let differences =
                operator::differences(clusters, 1 - source).await.map_err(|error| error.to_string())?;
            for grant in listed(source).await? {
                if differences.iter().any(|it| it.contains(&grant.1) && it.ends_with("repeat that there")) {
                    drop(grant.set(&clusters.client(source).cluster(), false).await);
                }
            }
            if source == 1 {
                drop(repeat_team_revocations(&clusters.client(source).cluster(), &differences).await);
            }
            if differences.is_empty() { Ok(()) } else { Err(format!("{differences:?}")) }
        };
        eventually("equal access rules and settings", is_settled).await;
    }
}
