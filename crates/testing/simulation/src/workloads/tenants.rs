//! Administration of a role and a tenant. The tenant's limits hold whichever controller decides, and every broker ends with the same state.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use client::admin::governance::{self, Change, DescribeRequest, Tenant};
use client::admin::topics::{self, NewTopic};
use client::admin::{acls, deleted_topics, topic_by_id};
use client::{ClientError, Cluster};

use super::Workload;
use super::metadata::on_every_broker;
use crate::random::{one_in, pause, pick};
use crate::world::World;

const TENANT: &str = "team";
const ROLE: &str = "team-members";
const TOPICS: [&str; 3] = ["team.a", "team.b", "team.c"];

fn tenant() -> Tenant {
    let rules = [
        ("partitions", "1..2"),
        ("partitions.total", "4"),
        ("retention.ms", "60000..86400000"),
        ("default.retention.ms", "3600000"),
    ];
    Tenant {
        name: TENANT.to_owned(),
        prefix: "team.".to_owned(),
        owners: [format!("Role:{ROLE}")].into(),
        contact: String::new(),
        rules: rules.map(|(key, text)| (key.to_owned(), text.to_owned())).into(),
    }
}

pub(super) async fn run(world: Rc<World>) -> Workload {
    Box::pin(async move {
        let client = world.client();
        client
            .retry(async |cluster| governance::change(cluster, Change::CreateTenant(tenant()), false).await)
            .await;
        // Whether each user is a member. One whose fate is unknown is absent.
        let mut members = BTreeMap::new();
        while world.is_active() {
            let cluster = client.cluster();
            let changed = match one_in(3) {
                true => change_members(&world, &cluster, &mut members).await,
                false => change_topic(&cluster, pick(&TOPICS)).await,
            };
            if let Err(error) = changed {
                client.recover("a change of the tenant", &error).await;
            }
            pause(200..=2_000).await;
        }
        on_every_broker(world, async move |cluster| complaint(cluster, &members).await)
    })
}

/// Adds a new member, or removes an earlier one. No name is added twice, so a delayed request cannot undo a later one.
async fn change_members(
    world: &World,
    cluster: &Cluster,
    members: &mut BTreeMap<String, bool>,
) -> Result<(), ClientError> {
    let new = format!("User:member-{}", world.new_id());
    let removed =
        members.iter().find(|(_, is_member)| **is_member).filter(|_| one_in(2)).map(|(name, _)| name.clone());
    let (is_member, name) = (removed.is_none(), removed.unwrap_or(new));
    let (role, named) = (ROLE.to_owned(), BTreeSet::from([name.clone()]));
    let change = if is_member {
        Change::AddMembers { role, members: named }
    } else {
        Change::RemoveMembers { role, members: named }
    };
    members.remove(&name);
    governance::change(cluster, change, false).await?;
    // A mirror's target follows its source, which still has the member.
    if is_member || !world.has_changed_roles.get() {
        members.insert(name, is_member);
    }
    Ok(())
}

/// Many of these requests break a rule.
async fn change_topic(cluster: &Cluster, name: &str) -> Result<(), ClientError> {
    cluster.forget_topic(name);
    let partitions = pick(&[1, 2, 2, 3]);
    match cluster.topic(name).await {
        Ok(topic) if one_in(2) => topic_by_id::delete(cluster, &[(name, topic.id)]).await?.remove(0).1,
        Ok(_) => {
            topics::add_partitions(cluster, &[(name.to_owned(), partitions, Vec::new())], false)
                .await?
                .remove(0)
                .1
        }
        Err(_) if one_in(3) => {
            match deleted_topics::list(cluster).await?.unwrap_or_default().iter().find(|it| it.name == *name)
            {
                Some(deleted) => deleted_topics::bring_back(cluster, deleted, false).await.map(drop),
                None => Ok(()),
            }
        }
        Err(_) => {
            let configs =
                one_in(4).then(|| ("retention.ms".to_owned(), "-1".to_owned())).into_iter().collect();
            let new = NewTopic {
                name: name.to_owned(),
                partitions: Some(partitions),
                replicas: None,
                assignments: Vec::new(),
                configs,
            };
            topics::create(cluster, &[new], false).await?.remove(0).1.map(drop)
        }
    }
}

async fn complaint(
    cluster: &Cluster,
    members: &BTreeMap<String, bool>,
) -> Result<Option<String>, ClientError> {
    let overview =
        governance::describe(cluster, &DescribeRequest { tenant: Some(TENANT.to_owned()), with_usage: true })
            .await?;
    let listed = overview.roles.get(ROLE).cloned().unwrap_or_default();
    let owner_acls = acls::all(cluster).await?.iter().filter(|acl| acl.principal.ends_with(ROLE)).count();
    Ok(
        match (
            &overview.tenants[..],
            members.iter().find(|(name, is_member)| listed.contains(name) != **is_member),
        ) {
            (_, Some((name, is_member))) => Some(format!("the membership of {name} is not {is_member}")),
            ([report], None)
                if report.tenant == tenant() && report.violation_count == 0 && owner_acls == 4 =>
            {
                None
            }
            (reports, None) => {
                Some(format!("the tenant is {reports:?}, with {owner_acls} ACLs of its owner"))
            }
        },
    )
}
