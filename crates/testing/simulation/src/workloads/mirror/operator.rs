//! The operator. A change whose response is lost may still take effect, so each decision follows from what the clusters report.

use std::rc::Rc;
use std::time::Duration;

use client::admin::acls;
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::mirrors::{self, Action, Change, Connection, Verify};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics;
use client::{ClientError, Cluster, Target};
use model::BatchBuilder;
use protocol::messages::create_acls::AclCreation;
use tokio::time::sleep;
use tracing::info;

use super::{Clusters, PARTITIONS, TOPIC, schemas};
use crate::clients::{PRODUCE_VERSION, connect, produce, produce_request, push};
use crate::history;
use crate::plan::{BROKER_PORT, host, join, settings};
use crate::random::{millis, one_in, pause, pick};
use crate::world::{World, eventually};

const MIRROR: &str = "pair";

/// A promotion's command waits for checks.
const COMMAND_TIME_MS: u64 = 10_000;
/// Longer than all those checks and the following calls can take together.
const PROMOTION_TIME_MAX: Duration = Duration::from_secs(40);

async fn send(clusters: &Clusters, side: usize, action: Action, dry_run: bool) -> Result<(), ClientError> {
    let is_slow = matches!(action, Action::Promote { .. });
    let cluster = if is_slow {
        connect(&clusters.brokers[side], millis(COMMAND_TIME_MS..=COMMAND_TIME_MS))
    } else {
        clusters.client(side).cluster()
    };
    let change =
        Change { mirror: MIRROR.to_owned(), action, patterns: Vec::new(), dry_run, allows_exposure: true };
    let result = mirrors::change(&cluster, &change).await;
    info!(dry_run, "cluster {side}: {:?}: {result:?}", change.action);
    let has_timed_out = matches!(result, Err(ClientError::TimedOut { .. }));
    clusters.has_late_promotion.update(|has| has || is_slow && !dry_run && has_timed_out);
    result.map(drop)
}

async fn change(clusters: &Clusters, side: usize, action: Action) {
    let is_failover = matches!(action, Action::Failover);
    clusters.has_forwarded.update(|has| has || matches!(action, Action::Forward { .. }));
    clusters.verbs.update(|count| count + 1);
    let result = send(clusters, side, action, false).await;
    clusters.verbs.update(|count| count + 1);
    // It may take effect at any later time.
    clusters.has_interrupted_alignment.update(|has| has || is_failover && result.is_err());
}

fn switchover(clusters: &Clusters, target: usize) -> Action {
    Action::Promote { timeout_ms: pick(&[500, 10_000]), reverse: Some(connection(clusters, target)) }
}

pub(super) async fn rehearse_switchover(clusters: &Clusters, target: usize) -> Result<(), ClientError> {
    send(clusters, target, switchover(clusters, target), true).await
}

/// Makes the mirror copy the access rules at once, as the dry run of a promotion does.
pub(super) async fn sync_access(clusters: &Clusters, target: usize) {
    drop(rehearse_switchover(clusters, target).await);
}

/// Returns what `verify` finds, apart from records and group offsets.
pub(super) async fn differences(clusters: &Clusters, target: usize) -> Result<Vec<String>, ClientError> {
    let cluster = connect(&clusters.brokers[target], millis(COMMAND_TIME_MS..=COMMAND_TIME_MS));
    let part = Verify::Metadata { mirror: MIRROR.to_owned(), patterns: Vec::new() };
    Ok(mirrors::verify(&cluster, Target::Any, &part).await?.differences)
}

fn connection(clusters: &Clusters, side: usize) -> Connection {
    let servers = join(clusters.brokers[side].iter().map(|id| format!("{}:{BROKER_PORT}", host(*id))));
    Connection(settings(&[("bootstrap.servers", &servers)]))
}

/// Returns the action that makes `side` mirror the other cluster.
fn mirror_into(clusters: &Clusters, side: usize, failback: bool) -> Action {
    let copy = if clusters.copies_schemas { "acls,users,schemas" } else { "acls,users" };
    let settings =
        settings(&[("topics", TOPIC), ("groups", "mirrored.*"), ("copy", copy), ("sync.ms", "1000")]);
    Action::Create { connection: connection(clusters, 1 - side), settings, failback }
}

/// Returns the state of a read-only topic in each cluster, or `None` where all are writable.
async fn states(clusters: &Clusters) -> Result<[Option<String>; 2], String> {
    let state = async |side| {
        let reports = mirrors::describe(&clusters.client(side).cluster(), None)
            .await
            .map_err(|error| error.to_string())?;
        let read_only =
            reports.into_iter().flat_map(|report| report.topics).filter(|topic| !topic.is_writable);
        // The least settled one.
        let topic =
            read_only.min_by_key(|it| (it.state != "aligning", is_copying(&it.state), it.name != TOPIC));
        tracing::debug!("cluster {side} reports {topic:?}");
        Ok::<_, String>(topic.map(|topic| topic.state))
    };
    let (first, second) = tokio::join!(state(0), state(1));
    Ok([first?, second?])
}

fn is_copying(state: &str) -> bool {
    matches!(state, "mirroring" | "forwarding")
}

/// Returns the cluster that the other one copies, if there is one.
pub(super) async fn only_source(clusters: &Clusters) -> Option<usize> {
    let states = states(clusters).await.ok()?;
    (0..2).find(|side| states[*side].is_none() && states[1 - side].as_deref().is_some_and(is_copying))
}

async fn mirrors_all(clusters: &Clusters, target: usize) -> Result<bool, String> {
    let reports = mirrors::describe(&clusters.client(target).cluster(), None)
        .await
        .map_err(|error| error.to_string())?;
    let has = |name| reports.iter().flat_map(|it| &it.topics).any(|it| it.name == name && !it.is_writable);
    Ok(has(TOPIC) && (!clusters.copies_schemas || has(schemas::SCHEMAS)))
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
    while clusters.copies_schemas && schemas::register(clusters.client(0).cluster(), "First").await.is_err() {
        pause(200..=500).await;
    }
    let is_created = async || {
        change(clusters, 1, mirror_into(clusters, 1, false)).await;
        mirrors_all(clusters, 1).await?.then_some(()).ok_or_else(|| "a topic is not mirrored".to_owned())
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
            [None, None] if clusters.may_fail_over.get() && one_in(5) => {
                let fail_back = |side| change(clusters, side, mirror_into(clusters, side, true));
                tokio::join!(fail_back(0), fail_back(1));
                continue;
            }
            [None, None] if clusters.may_fail_over.get() && one_in(2) => {
                let side = pick(&[target, target, 1 - target]);
                (
                    side,
                    pick(&[
                        Action::Revert,
                        Action::Revert,
                        Action::Delete,
                        mirror_into(clusters, side, true),
                    ]),
                )
            }
            [None, None] => (1 - target, mirror_into(clusters, 1 - target, true)),
            [None, Some(state)] | [Some(state), None] => {
                target = usize::from(states[1].is_some());
                let Some(action) = next_action(clusters, target, state) else { continue };
                let is_early =
                    matches!(action, Action::Failover) && matches!(state, "aligning" | "read-only");
                clusters.has_interrupted_alignment.update(|has| has || is_early);
                (target, action)
            }
            _ => {
                end_opposed_failback(clusters, &states).await;
                continue;
            }
        };
        let keeps_roles =
            matches!(action, Action::Forward { .. } | Action::Pause | Action::Resume | Action::Set { .. });
        clusters.world.has_changed_roles.update(|has| has || !keeps_roles);
        if matches!(action, Action::Promote { reverse: None, .. }) {
            Box::pin(promote(clusters, side, action)).await;
        } else {
            change(clusters, side, action).await;
        }
    }
    // The final checks rely on the clusters keeping their roles.
    if clusters.has_late_promotion.get() {
        sleep(PROMOTION_TIME_MAX).await;
    }
}

/// Does what the mirror asks for if an unclean election brings back truncated records, because the elected replica had missed the truncation.
pub(super) async fn resync_after_elections(world: Rc<World>) {
    let mut resynced = 0;
    loop {
        sleep(Duration::from_secs(10)).await;
        let diverged = history::lines_with("the source has diverged");
        let stops = diverged.iter().filter(|line| line.contains("stopped mirroring a partition")).count();
        if stops > resynced
            && history::has_unclean_election(TOPIC)
            && !history::lines_with("truncated a log to copy it").is_empty()
        {
            let change = Change {
                mirror: MIRROR.to_owned(),
                action: Action::Resync,
                patterns: Vec::new(),
                dry_run: false,
                allows_exposure: false,
            };
            let result = mirrors::change(&world.client().cluster(), &change).await;
            info!("the mirror is resynced after an election: {result:?}");
            if result.is_ok_and(|topics| !topics.is_empty()) {
                resynced = stops;
            }
        }
    }
}

/// Promotes a mirror while the source's own producers pause.
async fn promote(clusters: &Clusters, target: usize, action: Action) {
    clusters.quiet_side.set(Some(1 - target));
    change(clusters, target, action).await;
    for _ in 0..40 {
        pause(500..=500).await;
        if states(clusters).await.is_ok_and(|states| states[target].as_deref() != Some("promoting")) {
            break;
        }
    }
    clusters.quiet_side.set(None);
}

/// Fails over a cluster that cannot align, because the other one has failed back too.
async fn end_opposed_failback(clusters: &Clusters, states: &[Option<String>; 2]) {
    let side = pick(&[0, 1]);
    if clusters.may_fail_over.get()
        && states[1 - side].as_deref().is_some_and(|other| {
            states[side]
                .as_deref()
                .is_some_and(|own| own == "aligning" || is_copying(own) && is_copying(other))
        })
    {
        clusters.has_interrupted_alignment.set(true);
        change(clusters, side, Action::Failover).await;
    }
}

fn exclude(pattern: &str) -> Action {
    Action::Set { settings: settings(&[("topics.exclude", pattern)]), connection: None }
}

fn next_action(clusters: &Clusters, target: usize, state: &str) -> Option<Action> {
    // After a promotion, both registries continue the ids unless the source stays read-only.
    let may_split = clusters.may_fail_over.get() && !clusters.copies_schemas;
    let may_fail_over = if state == "read-only" { may_split } else { clusters.may_fail_over.get() };
    match state {
        "excluded" => Some(exclude("")),
        _ if may_fail_over && one_in(if is_copying(state) { 3 } else { 8 }) => Some(Action::Failover),
        "paused" => Some(Action::Resume),
        _ if !is_copying(state) => None,
        _ if may_split && one_in(10) => Some(Action::Promote { timeout_ms: 15_000, reverse: None }),
        _ if one_in(6) => Some(pick(&[Action::Pause, Action::Resync, exclude(TOPIC)])),
        _ if one_in(3) => Some(Action::Forward { is_on: state == "mirroring" }),
        _ => Some(switchover(clusters, target)),
    }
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
        [None, Some(state)] | [Some(state), None] => {
            let target = usize::from(states[1].is_some());
            match state {
                "excluded" => change(clusters, target, exclude("")).await,
                "paused" => change(clusters, target, Action::Resume).await,
                _ if !is_copying(state) => {}
                _ if mirrors_all(clusters, target).await? => return Ok(1 - target),
                _ => {
                    change(clusters, target, pick(&[mirror_into(clusters, target, true), Action::Revert]))
                        .await;
                }
            }
        }
        [None, None] => {
            // Any choice must keep all records, or be refused.
            let side = pick(&[0, 1]);
            change(clusters, side, pick(&[mirror_into(clusters, side, true), Action::Revert])).await;
        }
        _ => end_opposed_failback(clusters, &states).await,
    }
    Err(format!("the topic's states are {states:?}"))
}

/// Fails unless the mirror reports neither problems nor lag, and its own comparison finds the records equal.
pub(super) async fn verify(clusters: &Clusters, target: usize) -> Result<(), ClientError> {
    let cluster = clusters.client(target).cluster();
    let is_trimmed = clusters.trimmed.iter().any(|it| it.get() > 0);
    // The mirror selects no topic of the tenants that another workload creates.
    let is_explained = |problem: &String| {
        is_trimmed && problem.ends_with("before they were copied")
            || problem.starts_with("these tenants and their rules are not copied")
    };
    if let Some(report) = mirrors::describe(&cluster, None)
        .await?
        .into_iter()
        .find(|it| !it.problems.iter().all(is_explained) || it.lag() != Some(0))
    {
        return Err(ClientError::Invalid(format!("{report:?}")));
    }
    for partition in 0..PARTITIONS {
        let mut rest = Some((0, None));
        while let Some((from, until)) = rest {
            let part = Verify::Records { topic: TOPIC.to_owned(), partition, from, until };
            let verified =
                mirrors::verify(&cluster, Target::Broker(cluster.leader(TOPIC, partition).await?), &part)
                    .await?;
            if !verified.differences.is_empty() {
                return Err(ClientError::Invalid(format!("{:?}", verified.differences)));
            }
            rest = verified.rest.map(|(from, until)| (from, Some(until)));
        }
    }
    Ok(())
}

/// Leaves no mirror running, so that the brokers become idle.
pub(super) async fn end(clusters: &Clusters, target: usize) {
    let is_over = async || {
        let states = states(clusters).await?;
        // A switchover that was delayed in the network can have reversed the mirror just before.
        let Some(side) = [target, 1 - target].into_iter().find(|side| states[*side].is_some()) else {
            return Ok(());
        };
        change(clusters, side, Action::Failover).await;
        Err(format!("the topic's states are {states:?}"))
    };
    eventually("the last failover", is_over).await;
}
