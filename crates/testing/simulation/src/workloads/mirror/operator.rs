//! The operator. A change whose response is lost may still take effect, so each decision follows from what the clusters report.

use client::admin::acls;
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::mirrors::{self, Action, Change, Connection, Verify};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics;
use client::{ClientError, Cluster, Target};
use model::BatchBuilder;
use protocol::messages::create_acls::AclCreation;
use tracing::info;

use super::{Clusters, PARTITIONS, TOPIC};
use crate::clients::{PRODUCE_VERSION, produce, produce_request, push};
use crate::plan::{BROKER_PORT, host, join, settings};
use crate::random::{one_in, pause, pick};
use crate::world::eventually;

const MIRROR: &str = "pair";

async fn change(cluster: &Cluster, side: usize, action: Action) -> Result<(), ClientError> {
    let change = Change { mirror: MIRROR.to_owned(), action, patterns: Vec::new(), dry_run: false };
    let result = mirrors::change(cluster, &change).await;
    info!("cluster {side}: {:?}: {result:?}", change.action);
    result.map(drop)
}

fn connection(clusters: &Clusters, side: usize) -> Connection {
    let servers = join(clusters.brokers[side].iter().map(|id| format!("{}:{BROKER_PORT}", host(*id))));
    Connection(settings(&[("bootstrap.servers", &servers)]))
}

/// Returns the action that makes `side` mirror the other cluster.
fn mirror_into(clusters: &Clusters, side: usize, failback: bool) -> Action {
    let settings = settings(&[("topics", TOPIC), ("groups", TOPIC), ("copy", "acls"), ("sync.ms", "1000")]);
    Action::Create { connection: connection(clusters, 1 - side), settings, failback }
}

/// Returns the topic's state in each cluster, or `None` where it is writable.
async fn states(clusters: &Clusters) -> Result<[Option<String>; 2], String> {
    let state = async |side| {
        let reports = mirrors::describe(&clusters.client(side).cluster(), None)
            .await
            .map_err(|error| error.to_string())?;
        let topic = reports.into_iter().flat_map(|report| report.topics).find(|topic| !topic.is_writable);
        tracing::debug!("cluster {side} reports {topic:?}");
        Ok::<_, String>(topic.map(|topic| topic.state))
    };
    let (first, second) = tokio::join!(state(0), state(1));
    Ok([first?, second?])
}

/// Makes the first partition start above offset 0.
pub(super) async fn advance_start(clusters: &Clusters) {
    let advance = async |cluster: &Cluster| {
        let mut batch = BatchBuilder::new();
        push(&mut batch, clusters.world.new_id(), 0, false, 0);
        let request = produce_request(TOPIC, 0, batch.build());
        produce(cluster, cluster.leader(TOPIC, 0).await?, PRODUCE_VERSION, &request).await?;
        delete_records(clusters, 0, 0, |end| end).await
    };
    clusters.client(0).retry(advance).await;
}

pub(super) async fn create(clusters: &Clusters) {
    let is_created = async || {
        drop(change(&clusters.client(1).cluster(), 1, mirror_into(clusters, 1, false)).await);
        states(clusters).await?[1].take().ok_or_else(|| "the topic is not mirrored".to_owned())
    };
    eventually("a mirror", is_created).await;
    if one_in(2) {
        Box::pin(check_objects(clusters)).await;
    }
}

/// Creates an ACL and changes a setting of the topic in the source cluster. Both must reach the mirror.
async fn check_objects(clusters: &Clusters) {
    let (principal, host) = ("User:reader".into(), "*".into());
    // Allows reading the topic of this literal name.
    let acl = AclCreation {
        resource_type: 2,
        resource_name: TOPIC.into(),
        resource_pattern_type: 3,
        principal,
        host,
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    let (topic, key, value) = (Resource::new(ResourceKind::Topic, TOPIC), "max.message.bytes", "2000000");
    let changes = [(topic.clone(), vec![(key.to_owned(), configs::Change::Set, Some(value.to_owned()))])];
    clusters.client(0).retry(async |cluster| acls::create(cluster, vec![acl.clone()]).await?.remove(0)).await;
    clusters
        .client(0)
        .retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1)
        .await;
    let are_copied = async || {
        let cluster = clusters.client(1).cluster();
        let acls = acls::all(&cluster).await.map_err(|error| error.to_string())?;
        let settings = configs::describe(&cluster, std::slice::from_ref(&topic), false)
            .await
            .remove(0)
            .1
            .map_err(|error| error.to_string())?;
        let has_setting = settings.iter().any(|it| it.name == key && it.value.as_deref() == Some(value));
        if has_setting && acls.contains(&acl) {
            Ok(())
        } else {
            Err(format!("the setting is copied: {has_setting}; the ACLs are {acls:?}"))
        }
    };
    eventually("copied objects", are_copied).await;
}

pub(super) async fn run(clusters: &Clusters) {
    // After a failover, the cluster that has not failed over last fails back.
    let mut target = 1;
    pause(0..=pick(&[0, 25_000])).await;
    while clusters.world.is_active() {
        pause(300..=3_000).await;
        let Ok(states) = states(clusters).await else { continue };
        let (side, action) = match [states[0].as_deref(), states[1].as_deref()] {
            [None, None] if clusters.may_fail_over.get() && one_in(3) => {
                let fail_back = async |side| {
                    drop(
                        change(&clusters.client(side).cluster(), side, mirror_into(clusters, side, true))
                            .await,
                    );
                };
                tokio::join!(fail_back(0), fail_back(1));
                continue;
            }
            [None, None] => (1 - target, mirror_into(clusters, 1 - target, true)),
            [None, Some(state)] | [Some(state), None] => {
                target = usize::from(states[1].is_some());
                let Some(action) = next_action(clusters, target, state) else { continue };
                (target, action)
            }
            _ => {
                end_opposed_failback(clusters, &states).await;
                continue;
            }
        };
        clusters.has_changed_roles.update(|has| has || !matches!(action, Action::Forward { .. }));
        drop(change(&clusters.client(side).cluster(), side, action).await);
    }
}

/// Fails over a cluster that cannot align, because the other one has failed back too.
async fn end_opposed_failback(clusters: &Clusters, states: &[Option<String>; 2]) {
    let side = pick(&[0, 1]);
    if clusters.may_fail_over.get()
        && states[side].as_deref() == Some("aligning")
        && states[1 - side].is_some()
    {
        drop(change(&clusters.client(side).cluster(), side, Action::Failover).await);
    }
}

fn next_action(clusters: &Clusters, target: usize, state: &str) -> Option<Action> {
    let is_copying = matches!(state, "mirroring" | "forwarding");
    if clusters.may_fail_over.get() && one_in(if is_copying { 3 } else { 8 }) {
        return Some(Action::Failover);
    }
    let switchover =
        Action::Promote { timeout_ms: pick(&[500, 10_000]), reverse: Some(connection(clusters, target)) };
    is_copying.then(|| pick(&[switchover, Action::Forward { is_on: state == "mirroring" }]))
}

/// Deletes records in either cluster. The read-only one refuses.
pub(super) async fn trim(clusters: &Clusters) {
    while clusters.world.is_active() {
        pause(1_000..=8_000).await;
        let (side, partition, kept) = (pick(&[0, 1]), rand::random_range(0..PARTITIONS), pick(&[0, 5, 30]));
        let result = delete_records(clusters, side, partition, |end| (end - kept).max(0)).await;
        info!("cluster {side}: trimming partition {partition}: {result:?}");
    }
}

/// Completes the deletions that a failover has left in only one cluster.
pub(super) async fn repeat_trims(clusters: &Clusters, source: usize) -> Result<(), String> {
    for (partition, trimmed) in (0..).zip(&clusters.trimmed).filter(|(_, trimmed)| trimmed.get() > 0) {
        let deleted = delete_records(clusters, source, partition, |end| end.min(trimmed.get())).await;
        deleted.map_err(|error| error.to_string())?;
    }
    Ok(())
}

async fn delete_records(
    clusters: &Clusters,
    side: usize,
    partition: i32,
    choose: impl FnOnce(i64) -> i64,
) -> Result<i64, ClientError> {
    let (cluster, trimmed) = (clusters.client(side).cluster(), &clusters.trimmed[partition as usize]);
    let end = [Wanted::new(TOPIC, partition, OffsetSpec::Latest)];
    let before = choose(offsets::list(&cluster, &end, false).await?.remove(0).1?.offset);
    trimmed.set(trimmed.get().max(before));
    topics::delete_records(&cluster, &[(TOPIC.to_owned(), partition, before)]).await.remove(0).map(|_| before)
}

/// Fails until one cluster mirrors the other. Returns the source.
pub(super) async fn settle(clusters: &Clusters) -> Result<usize, String> {
    let states = states(clusters).await?;
    match [states[0].as_deref(), states[1].as_deref()] {
        [None, Some("mirroring" | "forwarding")] => return Ok(0),
        [Some("mirroring" | "forwarding"), None] => return Ok(1),
        [None, None] => {
            // Either choice must keep all records, or be refused.
            let side = pick(&[0, 1]);
            drop(change(&clusters.client(side).cluster(), side, mirror_into(clusters, side, true)).await);
        }
        _ => end_opposed_failback(clusters, &states).await,
    }
    Err(format!("the topic's states are {states:?}"))
}

/// Fails unless the mirror reports neither problems nor lag, and its own comparison finds the records equal.
pub(super) async fn verify(clusters: &Clusters, target: usize) -> Result<(), ClientError> {
    let cluster = clusters.client(target).cluster();
    let is_trimmed = clusters.trimmed.iter().any(|it| it.get() > 0);
    let is_explained = |problem: &String| is_trimmed && problem.ends_with("before they were copied");
    if let Some(report) = mirrors::describe(&cluster, None)
        .await?
        .into_iter()
        .find(|it| !it.problems.iter().all(is_explained) || it.lag() != Some(0))
    {
        return Err(ClientError::Invalid(format!("{report:?}")));
    }
    for partition in 0..PARTITIONS {
        let part = Verify::Records { topic: TOPIC.to_owned(), partition, from: 0, until: None };
        let verified =
            mirrors::verify(&cluster, Target::Broker(cluster.leader(TOPIC, partition).await?), &part).await?;
        if !verified.differences.is_empty() {
            return Err(ClientError::Invalid(format!("{:?}", verified.differences)));
        }
    }
    Ok(())
}

/// Leaves no mirror running, so that the brokers become idle.
pub(super) async fn end(clusters: &Clusters, target: usize) {
    clusters.client(target).retry(async |cluster| change(cluster, target, Action::Failover).await).await;
    let is_over = async || match states(clusters).await? {
        [None, None] => Ok(()),
        states => {
            // A switchover that was delayed in the network can have reversed the mirror just before.
            if states[1 - target].is_some() {
                drop(change(&clusters.client(1 - target).cluster(), 1 - target, Action::Failover).await);
            }
            Err(format!("the topic's states are {states:?}"))
        }
    };
    eventually("the last failover", is_over).await;
}
