//! Changes to the metadata. Each one that was acknowledged must reach every broker.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::topics::{self, NewTopic};
use client::admin::{acls, topic_by_id};
use client::{ClientError, Cluster, Topics};
use model::{BatchBuilder, Uuid};
use protocol::messages::create_acls::AclCreation;
use protocol::messages::describe_acls::DescribeAclsRequest;

use super::{FinalCheck, Workload};
use crate::clients::{PRODUCE_VERSION, connect, produce, produce_request, push};
use crate::random::{one_in, pause, pick};
use crate::world::{World, eventually};

/// By topic id, the least number of partitions, or `None` if the topic is deleted. A topic whose fate is unknown is absent.
type Expected = BTreeMap<Uuid, Option<usize>>;

/// Creates, grows and deletes topics, under a few names.
pub(super) async fn topics(world: Rc<World>) -> Workload {
    Box::pin(async move {
        let (client, mut expected) = (world.client(), Expected::new());
        while world.is_active() {
            if let Err(error) =
                change_topic(&client.cluster(), pick(&["red", "green", "blue"]), &mut expected).await
            {
                client.recover("a topic change", &error).await;
            }
            pause(100..=2_000).await;
        }
        on_every_broker(world, async move |cluster| {
            let topics = cluster.metadata(Topics::All).await?.topics;
            let partitions =
                |id: &Uuid| topics.iter().find(|topic| topic.id == *id).map(|topic| topic.partitions.len());
            let is_wrong = |(id, least): &(&Uuid, &Option<usize>)| {
                partitions(id) < **least || least.is_none() && partitions(id).is_some()
            };
            Ok(expected
                .iter()
                .find(is_wrong)
                .map(|(id, least)| format!("topic {id} has {:?} partitions, not {least:?}", partitions(id))))
        })
    })
}

async fn change_topic(cluster: &Cluster, name: &str, expected: &mut Expected) -> Result<(), ClientError> {
    cluster.forget_topic(name);
    let Ok(topic) = cluster.topic(name).await else {
        let new = NewTopic {
            name: name.to_owned(),
            partitions: Some(1),
            replicas: None,
            assignments: Vec::new(),
            configs: Vec::new(),
        };
        expected.insert(topics::create(cluster, &[new], false).await?.remove(0).1?.topic_id, Some(1));
        return Ok(());
    };
    if one_in(3) {
        // A broker that lags may have named a topic that is already deleted.
        expected.remove(&topic.id);
        topic_by_id::delete(cluster, &[(name, topic.id)]).await?.remove(0).1?;
        expected.insert(topic.id, None);
    } else if topic.partitions.len() < 3 && one_in(2) {
        let count = topic.partitions.len() + 1;
        topics::add_partitions(cluster, &[(name.to_owned(), count as i32, Vec::new())], false)
            .await?
            .remove(0)
            .1?;
    } else {
        let mut batch = BatchBuilder::new();
        push(&mut batch, 0, 0, false, 0);
        produce(
            cluster,
            cluster.leader(name, 0).await?,
            PRODUCE_VERSION,
            &produce_request(name, 0, batch.build()),
        )
        .await?;
    }
    Ok(())
}

/// Creates ACLs, each for a group of its own. Some groups get a configuration too.
pub(super) async fn settings(world: Rc<World>) -> Workload {
    // The protocol's codes.
    const ANY: i8 = 1;
    const GROUP: i8 = 3;
    const LITERAL: i8 = 3;
    const READ: i8 = 3;
    const ALLOW: i8 = 3;
    Box::pin(async move {
        let (client, mut groups) = (world.client(), BTreeMap::new());
        while world.is_active() {
            let group = format!("configured-{}", world.new_id());
            let (resource_name, principal, host) = (group.as_str().into(), "User:reader".into(), "*".into());
            let acl = AclCreation {
                resource_type: GROUP,
                resource_name,
                resource_pattern_type: LITERAL,
                principal,
                host,
                operation: READ,
                permission_type: ALLOW,
                ..Default::default()
            };
            client.retry(async |cluster| acls::create(cluster, vec![acl.clone()]).await?.remove(0)).await;
            let change = ("share.auto.offset.reset".to_owned(), Change::Set, Some("earliest".to_owned()));
            let changes = [(Resource::new(ResourceKind::Group, &group), vec![change])];
            let is_configured = one_in(8);
            if is_configured {
                client
                    .retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1)
                    .await;
            }
            groups.insert(group, is_configured);
            world.other_writes.update(|count| count + 2);
            pause(0..=500).await;
        }
        on_every_broker(world, async move |cluster| {
            let filter = DescribeAclsRequest {
                resource_type_filter: ANY,
                resource_name_filter: None,
                pattern_type_filter: ANY,
                principal_filter: None,
                host_filter: None,
                operation: ANY,
                permission_type: ANY,
                ..Default::default()
            };
            let allowed: BTreeSet<_> = acls::describe(cluster, &filter)
                .await?
                .iter()
                .map(|it| it.resource_name.to_string())
                .collect();
            let configured: BTreeSet<_> =
                configs::list(cluster, ResourceKind::Group).await?.into_iter().map(|it| it.name).collect();
            let lacking = groups.iter().find(|(group, is_configured)| {
                !allowed.contains(*group) || **is_configured && !configured.contains(*group)
            });
            Ok(lacking.map(|(group, _)| format!("{group} has lost its ACL or its configuration")))
        })
    })
}

pub(super) fn on_every_broker(
    world: Rc<World>,
    complaint: impl AsyncFn(&Cluster) -> Result<Option<String>, ClientError> + 'static,
) -> FinalCheck {
    Box::pin(async move {
        for broker in &world.plan.brokers {
            let check = async || {
                let complaint = complaint(&connect(&[*broker], Duration::from_secs(5))).await;
                complaint.map_err(|error| error.to_string())?.map_or(Ok(()), Err)
            };
            eventually(&format!("the metadata on broker {broker}"), check).await;
        }
    })
}
