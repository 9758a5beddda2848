//! `ottla partition skip-damaged`: gives up damaged records that have no intact copy, so that consumers can continue.

use std::collections::BTreeSet;

use client::ClientError;
use client::admin::private::read_tag;
use model::BrokerId;
use plans::{Operation, Permission, Plan};
use protocol::Bytes;
use protocol::damaged_records::{DamagedRange, DamagedRanges, state};
use protocol::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::tags;
use serde_json::{Value, json};

use crate::common::Session;
use crate::topic;
use crate::ui::{Failure, Outcome};
use crate::words::plural;

pub(super) async fn run(
    session: &Session,
    name: &str,
    requested: Option<&[i32]>,
) -> Result<Outcome, Failure> {
    let wanted = topic::partitions(session, name, requested).await?;
    let wanted: BTreeSet<i32> = wanted.into_iter().map(|(_, index)| index).collect();
    let (topics, _) = topic::find(session, &[name.to_owned()]).await?;
    let partitions =
        topics.iter().flat_map(|topic| &topic.partitions).filter(|it| wanted.contains(&it.index));
    let brokers: BTreeSet<BrokerId> = partitions.flat_map(|it| it.replicas.iter().copied()).collect();
    let mut outcome = Outcome::default();
    let mut without_copy = Vec::new();
    let mut is_intact = true;
    for broker in brokers {
        let listed = list(session, broker, name).await;
        is_intact &= listed.is_ok();
        let mut ranges = listed.map_err(|failure| outcome.fail(failure)).unwrap_or_default();
        ranges.retain(|range| wanted.contains(&range.partition));
        is_intact &= ranges.is_empty();
        let (lost, others): (Vec<_>, Vec<_>) = ranges.into_iter().partition(|it| it.state == state::NO_COPY);
        others.iter().for_each(|range| report(&mut outcome, broker, range));
        without_copy.extend((!lost.is_empty()).then_some((broker, lost)));
    }
    if is_intact {
        outcome.done(&format!("no damaged records are known in {name}"), json!({ "skipped": false }));
    }
    if without_copy.is_empty() {
        return Ok(outcome);
    }
    let all =
        || without_copy.iter().flat_map(|(broker, ranges)| ranges.iter().map(move |range| (*broker, range)));
    let mut plan = Plan::new(format!("give up the records in {} for good", plural(all().count(), "range")));
    plan.require(&session.cluster, Permission::Cluster(Operation::Alter)).await;
    for (broker, range) in all() {
        plan.destroys(format!("There is no intact copy of {}.", describe(broker, range)));
    }
    if !session.approve(&plan)? {
        for (broker, range) in all() {
            outcome.done(&format!("would skip {}", describe(broker, range)), item(broker, range));
        }
        return Ok(outcome);
    }
    for (broker, ranges) in without_copy {
        match skip(session, broker, ranges).await {
            Ok(ranges) => ranges.iter().for_each(|range| report(&mut outcome, broker, range)),
            Err(failure) => outcome.fail(failure),
        }
    }
    Ok(outcome)
}

async fn list(session: &Session, broker: BrokerId, topic: &str) -> Result<Vec<DamagedRange>, Failure> {
    let mut request =
        DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    request.unknown_tags.set(tags::DAMAGED_TOPIC, &Bytes::copy_from_slice(topic.as_bytes()));
    let response = session.cluster.send_to(broker, &request).await?;
    ClientError::check(response.error_code, None, || format!("damaged records of broker {broker}"))?;
    let Some(listed) = read_tag(&response.unknown_tags, tags::DAMAGED_RANGES)? else {
        let message = format!("broker {broker} cannot skip damaged records: it is not Ottla");
        return Err(Failure::new("UNSUPPORTED_VERSION", message));
    };
    Ok(listed.ranges)
}

async fn skip(
    session: &Session,
    broker: BrokerId,
    ranges: Vec<DamagedRange>,
) -> Result<Vec<DamagedRange>, Failure> {
    let mut request = AlterReplicaLogDirsRequest::default();
    let ranges = DamagedRanges { ranges, ..DamagedRanges::default() };
    request.unknown_tags.set(tags::SKIP_DAMAGED, &ranges);
    let response = session.cluster.send_to(broker, &request).await?;
    // The response has no error code of its own, and this broker has just shown that it knows the tag.
    let Some(results) = read_tag(&response.unknown_tags, tags::SKIP_DAMAGED)? else {
        let message = format!(
            "broker {broker} refused to skip records: that needs the Alter permission on the cluster"
        );
        return Err(Failure::new("CLUSTER_AUTHORIZATION_FAILED", message));
    };
    Ok(results.ranges)
}

fn report(outcome: &mut Outcome, broker: BrokerId, range: &DamagedRange) {
    let records = describe(broker, range);
    let cause = match range.state {
        state::SKIPPED => return outcome.done(&format!("skipped {records}"), item(broker, range)),
        state::GONE => {
            return outcome
                .done(&format!("kept {records}: that damage no longer exists"), item(broker, range));
        }
        state::REPAIRING => {
            return outcome.done(&format!("kept {records}: a repair is pending"), item(broker, range));
        }
        state::NO_COPY => "other damage in the segment is unresolved; run the command again",
        state::UNREACHABLE => {
            "a replica or the object store may have a copy; start it, or remove the replica"
        }
        state::COMPACTED_DIFFERENTLY => {
            "another replica is intact; replace this one with `ottla partition move`"
        }
        _ => "the segment cannot be rewritten; the broker's log gives the cause",
    };
    outcome.fail(Failure::new("NOT_SKIPPED", format!("failed to skip {records}: {cause}")));
}

fn describe(broker: BrokerId, range: &DamagedRange) -> String {
    let DamagedRange { topic, partition, first_offset, last_offset, .. } = range;
    format!("offsets {first_offset} to {last_offset} of {topic}-{partition} on broker {broker}")
}

fn item(broker: BrokerId, range: &DamagedRange) -> Value {
    json!({
        "partition": format!("{}-{}", range.topic, range.partition),
        "broker": broker.0,
        "first_offset": range.first_offset,
        "last_offset": range.last_offset,
        "skipped": range.state == state::SKIPPED,
    })
}
