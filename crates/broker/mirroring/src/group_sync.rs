//! Copies the offsets of the groups that this broker coordinates, up to a recovery point.
//!
//! ```text
//! list the groups ─▶ read their offsets ─▶ read the end offsets ─▶ wait until the copy is complete up to those ─▶ commit
//! ```
//!
//! The order matters because an application writes its output before it commits its input. For example, it writes `out` up to offset 80,
//! and then commits offset 50 of `in`. If 50 were committed here while the copy of `out` ends at 70, a failover would lose ten results for
//! good. The end offsets are read after the commit, so they are at least 80.
//!
//! A group that cannot be read or stored holds up no other.

mod listing;
pub(crate) mod lookup;
mod recovery_point;
mod storing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use client::admin::{mirrors, on_all_brokers};
use client::{ClientError, Topics};
use futures_util::{StreamExt as _, stream};
use metadata::MetadataImage;
use model::ErrorCode;
use node::topics::CONSUMER_OFFSETS;
use protocol::messages::list_transactions::ListTransactionsRequest;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use crate::running::{Definition, GroupState, ReachedPoint, Running, SYNC_TIMEOUT};
use crate::source::{self, Source};
use crate::update::Coverage;
use crate::{handover, reclaim, status};
use listing::Group;
use recovery_point::{Covered, Ends, Outcome, RecoveryPoint};

/// The least time between the starts of two rounds, however many members wait to join.
const ROUND_INTERVAL_MIN: Duration = Duration::from_millis(200);
const RETRY_DELAY: Duration = Duration::from_secs(1);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(20);
const POLLS: Backoff = Backoff::new(POLL_INTERVAL_MIN, Duration::from_secs(1));
/// Most transactions end sooner than the source could be asked about them.
const TRANSACTION_GRACE: Duration = Duration::from_millis(300);
/// A round that has waited this long although nothing is left to copy starts again, or says which transaction it waits for.
const STALL_TIME_MAX: Duration = Duration::from_secs(10);
const COMMITS_AT_ONCE: usize = 32;
const PART: &str = "groups";
const UPSTREAM_PART: &str = "upstream";

pub(crate) async fn run(running: Arc<Running>) {
    let mut changes = running.host.metadata_changed.subscribe();
    loop {
        let started = Instant::now();
        let definition = running.definition();
        let caught_up = count_caught_up(&running);
        let result = if definition.mirror.is_ended || definition.mirror.is_paused {
            running.report(PART, Ok(Vec::new()));
            running.report(UPSTREAM_PART, Ok(Vec::new()));
            if definition.mirror.is_ended {
                // This state would be outdated after a revert or failback.
                let mut state = running.groups.lock();
                *state = GroupState { recovery_point: state.recovery_point.take(), ..GroupState::default() };
            }
            Err("the mirror does not copy".to_owned())
        } else {
            let result = Box::pin(round(&running, &definition, started)).await;
            result.inspect_err(|error| running.report(PART, Err(error.clone())))
        };
        let interval = definition.settings.sync_interval();
        let next =
            if result.is_ok() { started + interval } else { Instant::now() + RETRY_DELAY.min(interval) };
        running.rounds.send_replace(Some((started, result)));
        sleep_until(started + ROUND_INTERVAL_MIN.min(interval)).await;
        // A topic that has caught up joins the recovery point at once.
        while count_caught_up(&running) <= caught_up {
            tokio::select! {
                biased;
                () = running.round_wanted.notified() => break,
                changed = timeout_at(next, changes.changed()) => if changed.is_err() || next <= Instant::now() { break },
            }
            sleep(POLL_INTERVAL_MIN).await;
        }
    }
}

/// Returns the number of topics that have copied their first backlog.
fn count_caught_up(running: &Running) -> usize {
    running.node().image().topics_of_mirror(&running.name).filter(|(_, state)| !state.is_first_copy).count()
}

/// Runs a round that starts after this call.
pub(crate) async fn sync_now(running: &Running) -> Result<Coverage, String> {
    let (asked, mut rounds) = (Instant::now(), running.rounds.subscribe());
    running.round_wanted.notify_one();
    let finished = async {
        rounds
            .wait_for(|round| round.as_ref().is_some_and(|(started, _)| *started >= asked))
            .await
            .ok()?
            .clone()
    };
    let round = timeout(SYNC_TIMEOUT, finished).await.ok().flatten();
    round.map_or_else(
        || Err(format!("group offsets are waiting for {}", running.groups.lock().awaited)),
        |(_, result)| result,
    )
}

async fn round(
    running: &Arc<Running>,
    definition: &Arc<Definition>,
    started: Instant,
) -> Result<Coverage, String> {
    let source = &definition.source;
    running.groups.lock().awaited = "the source to list its groups and offsets";
    let upstream = mirrors::describe(&source.groups, None).await;
    let listed = listing::list(definition).await?;
    create_offsets_topic(running, &listed).await?;
    let image = running.node().image();
    let shards: BTreeSet<i32> =
        reclaim::shards(&image, Some(running.node().node_id)).into_iter().map(|(index, _)| index).collect();
    let (mut own, others): (Vec<Group>, Vec<Group>) =
        listed.into_iter().partition(|group| shards.contains(&running.host.groups.partition_for(&group.id)));
    listing::read_offsets(definition, &mut own).await;

    let mut point = RecoveryPoint::new(&image, &running.name);
    let active: BTreeMap<Arc<str>, bool> = own
        .iter()
        .chain(&others)
        .map(|group| (Arc::clone(&group.id), group.reads(|topic| point.has(topic))))
        .collect();
    handover::note_listing(running, &image, active.clone()).await;
    lookup::forget_before(running, started);
    let upstream_age = note_upstream(running, &mut point, upstream);
    point.set_ends(read_ends(source, &point).await?);
    running.groups.lock().awaited = "records or transaction markers that are not copied yet";
    let covered = await_copy(running, definition, &mut point).await?;
    running.groups.lock().awaited = "this cluster's coordinators";

    let mut coverage = Coverage { shards: shards.into_iter().collect(), ..Coverage::default() };
    let (settled, problems) = commit_all(running, &image, &point, &covered, &own, &mut coverage).await;
    let mut state = running.groups.lock();
    let is_ready = |id: &Arc<str>, since: &mut Instant| {
        *since <= started && settled.contains(id) && active.get(id) == Some(&false)
    };
    for (group, _) in state.waiting.extract_if(.., is_ready).collect::<Vec<_>>() {
        tracing::info!(mirror = %running.name, %group, "a group has left the source, and may have members here");
        state.handed_over.insert(group);
    }
    // The groups that an operator must attend to are named as problems, and do not hide the progress of the others.
    let transient = coverage.failures.iter().find(|failure| !problems.contains(failure)).cloned();
    running.report(PART, Ok(problems));
    if let Some(error) = transient {
        running.report(PART, Err(error));
    } else if let Some(upstream_age) = upstream_age {
        let extent = point.extent(&image, &covered);
        state.recovery_point = Some(ReachedPoint { read_at: started, upstream_age, extent });
    }
    Ok(coverage)
}

async fn create_offsets_topic(running: &Running, listed: &[Group]) -> Result<(), String> {
    let (node, image) = (running.node(), running.node().image());
    if !listed.is_empty() && image.topic(CONSUMER_OFFSETS).is_none() {
        let created = running.host.groups.create_topic(&node.controller_channel, &image).await;
        created.map_err(|error| format!("failed to create {CONSUMER_OFFSETS}: {error}"))?;
        // Another broker may coordinate the groups, and this one must not claim a recovery point for them.
        node.image().topic(CONSUMER_OFFSETS).ok_or_else(|| format!("{CONSUMER_OFFSETS} is being created"))?;
    }
    Ok(())
}

/// Returns how far the source's topics are behind their own source, in a chain of mirrors, or `None` if that is unknown.
fn note_upstream(
    running: &Running,
    point: &mut RecoveryPoint,
    reports: Result<Vec<mirrors::MirrorReport>, ClientError>,
) -> Option<Duration> {
    let reports = match reports {
        Ok(reports) => reports,
        // Apache Kafka has no mirrors.
        Err(ClientError::UnsupportedVersion { .. }) => Vec::new(),
        Err(error) => {
            running.report(UPSTREAM_PART, Err(source::failed(&error)));
            return None;
        }
    };
    let (age_ms, problems) = point.set_upstream(&reports);
    running.report(UPSTREAM_PART, Ok(problems));
    age_ms.map(Duration::from_millis)
}

async fn read_ends(source: &Source, point: &RecoveryPoint) -> Result<Ends, String> {
    let names: Vec<&str> = point.states().map(|state| &*state.source_name).collect();
    let metadata = source.metadata(&source.groups, Topics::Named(&names)).await?;
    let originals: Vec<_> =
        point.states().filter_map(|state| source::original(&metadata, state).ok()).collect();
    Ok(source::ends(&source.groups, originals.into_iter()).await)
}

/// Returns those of the producers that the source lists without a commit in progress. A producer that is not listed proves nothing: the
/// mirror may lack the permission to see it, or its coordinator may be down.
async fn without_commit(source: &Source, producers: BTreeSet<i64>) -> BTreeSet<i64> {
    let request = ListTransactionsRequest {
        producer_id_filters: producers.into_iter().collect(),
        ..Default::default()
    };
    let responses = on_all_brokers(&source.groups, &request).await.unwrap_or_default();
    let responses = responses.into_iter().filter_map(|(_, response)| response.ok());
    let (committing, others): (Vec<_>, Vec<_>) = responses
        .flat_map(|it| it.transaction_states)
        .partition(|it| &*it.transaction_state == "PrepareCommit");
    let committing: BTreeSet<i64> = committing.iter().map(|it| it.producer_id).collect();
    others.iter().map(|it| it.producer_id).filter(|id| !committing.contains(id)).collect()
}

/// Waits until the copy has reached the recovery point, and returns the partitions that it covers.
async fn await_copy(
    running: &Arc<Running>,
    definition: &Arc<Definition>,
    point: &mut RecoveryPoint,
) -> Result<Covered, String> {
    let since = Instant::now();
    let mut polls = POLLS;
    loop {
        let (statuses, current) = (status::gather(running).await, running.definition());
        if current.mirror.is_paused || !Arc::ptr_eq(&current.source, &definition.source) {
            return Err("the mirror was paused or changed".to_owned());
        }
        match point.check(&running.node().image(), &statuses)? {
            Outcome::Reached(covered) => return Ok(covered),
            Outcome::Stalled(reason) if since.elapsed() > STALL_TIME_MAX => return Err(reason),
            // A new round would have newer ends, at which other transactions are open.
            Outcome::AwaitsTransactions { producers, first } if since.elapsed() > TRANSACTION_GRACE => {
                let undecided = without_commit(&definition.source, producers).await;
                if !undecided.is_empty() {
                    point.pass_over(undecided, read_ends(&definition.source, point).await?);
                    polls = POLLS;
                } else if since.elapsed() > STALL_TIME_MAX {
                    let problem = format!(
                        "no group offsets are copied until {first} ends, because the source does not say that it is undecided; allow the \
                         mirror to describe transactional ids, or abort the transaction if it hangs"
                    );
                    running.report(PART, Ok(vec![problem]));
                }
            }
            _ => {}
        }
        sleep(polls.next_pause()).await;
    }
}

/// Returns the groups that have all of their offsets here, and the failures that need an operator.
async fn commit_all(
    running: &Running,
    image: &MetadataImage,
    point: &RecoveryPoint,
    covered: &Covered,
    groups: &[Group],
    coverage: &mut Coverage,
) -> (BTreeSet<Arc<str>>, Vec<String>) {
    let (mut commits, mut problems) = (Vec::new(), Vec::new());
    for group in groups {
        let offsets = match &group.offsets {
            Ok(offsets) => offsets,
            Err(error) => {
                let is_denied = error.code() == Some(ErrorCode::GroupAuthorizationFailed);
                if is_denied { &mut problems } else { &mut coverage.failures }.push(source::failed(error));
                continue;
            }
        };
        let (offsets, is_complete) = point.select(covered, group, offsets, coverage);
        let local = running.host.groups.snapshot_of(&group.id).ok().flatten();
        if !offsets.is_empty()
            && local.as_ref().is_some_and(|it| (it.group_type == "share") != group.is_share)
        {
            problems.push(format!(
                "the offsets of group {} are not copied, because this cluster has a group of that name and another type: delete it, or \
                 leave it out with groups.exclude",
                group.id
            ));
            continue;
        }
        let own = local.into_iter().flat_map(|local| local.own_commits);
        coverage
            .own_commits
            .extend(own.map(|(topic, index)| (group.id.to_string(), topic.to_string(), index)));
        commits.push(async move {
            storing::commit(running, image, group, offsets)
                .await
                .map(|()| is_complete.then(|| Arc::clone(&group.id)))
        });
    }
    let mut settled = BTreeSet::new();
    for result in stream::iter(commits).buffer_unordered(COMMITS_AT_ONCE).collect::<Vec<_>>().await {
        match result {
            Ok(id) => settled.extend(id),
            Err(failure) => coverage.failures.push(failure),
        }
    }
    coverage
        .readers
        .sort_by(|a, b| (&a.topic, a.partition, a.offset).cmp(&(&b.topic, b.partition, b.offset)));
    coverage.readers.dedup_by(|a, b| (&a.topic, a.partition) == (&b.topic, b.partition));
    coverage.failures.extend(problems.iter().cloned());
    (settled, problems)
}
