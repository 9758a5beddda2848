//! `ottla partition elect --unclean`, with its preview: which replica would lead, and which records would be lost.

use client::admin::{election_previews, partitions};
use model::ErrorCode;
use plans::Plan;
use protocol::unclean_election::{ElectionPreview, ReplicaLog};
use serde_json::{Value, json};

use crate::common::Session;
use crate::ui::{Failure, Outcome, escape, print_stderr};
use crate::words::plural;

/// Returns `None` if all partitions have leaders.
pub(super) async fn run(
    session: &Session,
    wanted: &[(String, i32)],
    abandons_remote: bool,
) -> Result<Option<Outcome>, Failure> {
    let cluster = &session.cluster;
    let previews = election_previews::unclean(cluster, wanted).await?;
    let is_known = previews.is_some();
    let mut previews = previews.unwrap_or_default();
    previews.retain(|preview| preview.error_code != ErrorCode::ElectionNotNeeded.code());
    // A partition that loses its leader during the question was not confirmed.
    let mut leaderless: Vec<_> = previews.iter().map(|it| (it.topic.to_string(), it.partition)).collect();
    for (topic, index) in wanted.iter().filter(|_| !is_known) {
        if cluster.topic(topic).await?.partition(*index).is_some_and(|it| it.leader.is_none()) {
            leaderless.push((topic.clone(), *index));
        }
    }
    let wanted = &leaderless;
    if wanted.is_empty() {
        return Ok(None);
    }
    let mut lines: Vec<String> = previews.iter().flat_map(describe).map(|line| escape(&line)).collect();
    if !is_known {
        lines.push(
            "this cluster cannot compare the replicas' logs; it elects the first replica that is running"
                .to_owned(),
        );
    }
    if session.common.dry_run {
        lines.push("no leader was elected\n".to_owned());
        let item = json!({ "elected": false, "partitions": previews.iter().map(item).collect::<Vec<_>>() });
        let is_refused =
            |it: &ElectionPreview| it.error_code != 0 || (it.error_message.is_some() && !abandons_remote);
        let outcome = Outcome::table(&[], vec![item]).text(lines.join("\n"));
        return Ok(Some(outcome.unhealthy_if(previews.iter().any(is_refused))));
    }
    for line in &lines {
        print_stderr(line);
    }
    let mut plan = Plan::new(format!("elect the leaders of {}", plural(wanted.len(), "partition")));
    plan.destroys("Acknowledged records that the new leaders lack are lost.");
    session.approve(&plan)?;
    let answers = if abandons_remote {
        partitions::elect_abandoning_remote(cluster, Some(wanted)).await?
    } else {
        partitions::elect(cluster, Some(wanted), true).await?
    };
    let mut outcome = Outcome::default();
    for (partition, answer) in answers {
        let item = json!({ "partition": partition, "elected": true });
        match answer {
            Ok(()) => outcome.done(&format!("elected the leader of {partition}"), item),
            Err(error) => outcome.fail(error),
        }
    }
    Ok(Some(outcome))
}

/// Returns one line for the partition, one for each replica that would not lead, and one if records in remote storage are at stake.
fn describe(preview: &ElectionPreview) -> Vec<String> {
    let name = format!("{}-{}", preview.topic, preview.partition);
    let Some(leader) = preview.replicas.iter().find(|log| log.broker_id == preview.leader) else {
        return vec![format!(
            "{name}: no replica can be elected: {}",
            preview.error_message.as_deref().unwrap_or_default()
        )];
    };
    let heading = match end_offset(leader) {
        Some(end) => format!("{name}: broker {} would lead; its log ends at offset {end}", leader.broker_id),
        None => {
            format!("{name}: broker {} would lead; its log is unknown and may be empty", leader.broker_id)
        }
    };
    let others = preview.replicas.iter().filter(|log| log.broker_id != leader.broker_id);
    let others = others.map(|log| format!("  broker {}: {}", log.broker_id, loss(log, leader)));
    let objection = preview.error_message.as_deref().map(|message| format!("  {message}"));
    std::iter::once(heading).chain(others).chain(objection).collect()
}

/// Describes what a replica loses when it follows `leader`.
fn loss(log: &ReplicaLog, leader: &ReplicaLog) -> String {
    let Some(end) = end_offset(log) else {
        let records = end_offset(leader)
            .map_or_else(|| "that the leader lacks".to_owned(), |end| format!("from offset {end} on"));
        let history = if log.was_in_sync { "was in sync" } else { "was out of sync" };
        return format!(
            "offline or silent, and {history}; any acknowledged records that it has {records} would be lost"
        );
    };
    let loss = match end_offset(leader) {
        None => "any records that the leader lacks would be lost".to_owned(),
        Some(kept) if end > kept => {
            format!("its records from offset {kept} on, of an older leader epoch, would be discarded")
        }
        Some(_) if log.last_epoch < leader.last_epoch => "the leader's log is newer".to_owned(),
        Some(_) => "the leader has all its records".to_owned(),
    };
    format!("its log ends at offset {end}; {loss}")
}

fn end_offset(log: &ReplicaLog) -> Option<i64> {
    Some(log.end_offset).filter(|offset| *offset >= 0)
}

fn item(preview: &ElectionPreview) -> Value {
    let replica = |log: &ReplicaLog| {
        json!({
            "broker": log.broker_id,
            "was_in_sync": log.was_in_sync,
            "last_epoch": end_offset(log).map(|_| log.last_epoch),
            "end_offset": end_offset(log),
        })
    };
    json!({
        "partition": format!("{}-{}", preview.topic, preview.partition),
        "leader": Some(preview.leader).filter(|id| *id >= 0),
        "message": preview.error_message.as_deref(),
        "replicas": preview.replicas.iter().map(replica).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_preview_names_the_loss_of_each_replica() {
        let log = |(broker_id, last_epoch, end_offset)| ReplicaLog {
            broker_id,
            was_in_sync: end_offset < 0,
            last_epoch,
            end_offset,
            ..ReplicaLog::default()
        };
        let replicas = [(3, 2, 10), (1, 2, 110), (2, -1, -1), (4, 1, 120)].map(log).into();
        let preview =
            ElectionPreview { topic: "t".into(), leader: 1, replicas, ..ElectionPreview::default() };
        assert_eq!(
            describe(&preview),
            [
                "t-0: broker 1 would lead; its log ends at offset 110",
                "  broker 3: its log ends at offset 10; the leader has all its records",
                "  broker 2: offline or silent, and was in sync; any acknowledged records that it has from offset 110 on would be lost",
                "  broker 4: its log ends at offset 120; its records from offset 110 on, of an older leader epoch, would be discarded",
            ]
        );
    }
}
