//! `ottla broker strays`: lists the logs that a broker keeps but does not serve, and deletes those whose records the cluster has.

use clap::Args;
use client::ClientError;
use client::admin::private::read_tag;
use model::{BrokerId, clamp};
use plans::{Operation, Permission, Plan};
use protocol::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::stray_logs::{LOGS_MAX, StrayLog, StrayLogs};
use protocol::{Bytes, tags};
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, col};
use crate::words::{plural, size};

const COLUMNS: &[Column] =
    &[col("PATH", "path"), col("SIZE", "bytes").of_bytes(), col("STATE", "state"), col("REASON", "reason")];

#[derive(Args, Debug)]
pub(crate) struct StraysArgs {
    /// The broker's node.id
    id: i32,
    /// Delete the redundant logs: their partition is fully in sync, and its leader has their records
    #[arg(long)]
    delete: bool,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn run(session: &Session, args: &StraysArgs) -> Result<Outcome, Failure> {
    let broker = BrokerId(args.id);
    let mut logs = list(session, broker).await?;
    let mut failures = Vec::new();
    for log in logs.iter_mut().filter(|log| log.obstacle.is_empty() && log.end_offset > 0) {
        let compared = compare_with_leader(session, log).await;
        log.obstacle = compared.clone().unwrap_or_else(|error| error.to_string()).into();
        failures.extend(compared.err().filter(|_| args.delete).map(Failure::from));
    }
    let (mut redundant, kept): (Vec<_>, Vec<_>) = logs.into_iter().partition(|log| log.obstacle.is_empty());
    let deletes =
        args.delete && !redundant.is_empty() && session.ask(&plan(session, broker, &redundant).await)?;
    if deletes {
        redundant = delete(session, broker, &redundant).await?;
    }
    let items = redundant.iter().chain(&kept).map(|log| item(log, deletes)).collect();
    let refused = redundant.iter().filter(|log| !log.obstacle.is_empty());
    failures
        .extend(refused.map(|log| Failure::new("NOT_DELETED", format!("{}: {}", log.path, log.obstacle))));
    Ok(failures.into_iter().fold(Outcome::table(COLUMNS, items), Outcome::failed))
}

async fn plan(session: &Session, broker: BrokerId, redundant: &[StrayLog]) -> Plan {
    let bytes = size(redundant.iter().map(|log| clamp::unsigned(log.bytes)).fold(0, u64::saturating_add));
    let mut plan = Plan::new(format!(
        "delete {} with {bytes} from broker {broker}",
        plural(redundant.len(), "redundant log")
    ));
    plan.require(&session.cluster, Permission::Cluster(Operation::Alter)).await;
    plan
}

fn item(log: &StrayLog, deletes: bool) -> Value {
    let reason = Some(&*log.obstacle).filter(|it| !it.is_empty());
    let state = match reason {
        Some(_) => "kept",
        None if deletes => "deleted",
        None => "redundant",
    };
    json!({ "path": &*log.path, "bytes": log.bytes, "state": state, "reason": reason })
}

async fn list(session: &Session, broker: BrokerId) -> Result<Vec<StrayLog>, Failure> {
    let mut logs: Vec<StrayLog> = Vec::new();
    loop {
        let mut request =
            DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
        let after = logs.last().map_or("", |last| &last.path);
        request.unknown_tags.set(tags::STRAYS_AFTER, &Bytes::copy_from_slice(after.as_bytes()));
        let response = session.cluster.send_to(broker, &request).await?;
        ClientError::check(response.error_code, None, || format!("stray logs of broker {broker}"))?;
        let Some(page) = read_tag(&response.unknown_tags, tags::STRAY_LOGS)? else {
            let message = format!("broker {broker} cannot list stray logs: it is not Ottla");
            return Err(Failure::new("UNSUPPORTED_VERSION", message));
        };
        let is_last = page.logs.len() < LOGS_MAX;
        logs.extend(page.logs);
        if is_last {
            return Ok(logs);
        }
    }
}

/// Applies a follower's test for divergence to the stray. Returns the reason for keeping it, which is empty if there is none.
async fn compare_with_leader(session: &Session, log: &StrayLog) -> Result<String, ClientError> {
    let partition = OffsetForLeaderPartition {
        partition: log.partition,
        current_leader_epoch: log.leader_epoch,
        leader_epoch: log.last_epoch,
        ..OffsetForLeaderPartition::default()
    };
    let topic = OffsetForLeaderTopic {
        topic: log.topic.clone(),
        partitions: vec![partition],
        ..OffsetForLeaderTopic::default()
    };
    let request = OffsetForLeaderEpochRequest {
        replica_id: -1,
        topics: vec![topic],
        ..OffsetForLeaderEpochRequest::default()
    };
    let response = session.cluster.send_to(BrokerId(log.leader_id), &request).await?;
    let found = response.topics.into_iter().flat_map(|topic| topic.partitions).next().unwrap_or_default();
    ClientError::check(found.error_code, None, || {
        format!("failed to compare it with the leader of {}-{}", log.topic, log.partition)
    })?;
    if found.leader_epoch == log.last_epoch && found.end_offset >= log.end_offset {
        return Ok(String::new());
    }
    Ok(format!("the leader lacks its last records, up to offset {}", log.end_offset - 1))
}

async fn delete(session: &Session, broker: BrokerId, logs: &[StrayLog]) -> Result<Vec<StrayLog>, Failure> {
    // Removing a large log can take seconds, so each has its own request.
    let mut results = Vec::new();
    for log in logs {
        let mut request = AlterReplicaLogDirsRequest::default();
        request
            .unknown_tags
            .set(tags::DELETE_STRAYS, &StrayLogs { logs: vec![log.clone()], ..StrayLogs::default() });
        let response = session.cluster.send_to(broker, &request).await?;
        // The response has no error code of its own, and this broker has just shown that it knows the field.
        let Some(result) = read_tag(&response.unknown_tags, tags::DELETE_STRAYS)? else {
            let message = format!(
                "broker {broker} refused to delete logs: that needs the Alter permission on the cluster"
            );
            return Err(Failure::new("CLUSTER_AUTHORIZATION_FAILED", message));
        };
        results.extend(result.logs);
    }
    Ok(results)
}
