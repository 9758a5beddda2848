//! The files of a bundle that come from Kafka's own APIs.

use std::sync::Arc;

use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::{groups, log_dirs, quorum};
use client::{ClientError, Cluster, Metadata};
use health::Snapshot;
use model::{BrokerId, ErrorCode};
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use protocol::messages::describe_log_dirs::DescribeLogDirsResult;
use protocol::messages::describe_quorum::ReplicaState;
use serde_json::{Map, Value, json};

use super::{Entry, PROBE_TIMEOUT};
use crate::words::iso;

/// The source of a value that nobody has set.
const DEFAULT_SOURCE: i8 = ::config::ConfigSource::Default as i8;
const HIDDEN: &str = "[hidden]";

pub(super) async fn collect(cluster: &Arc<Cluster>, metadata: Result<&Metadata, &ClientError>) -> Vec<Entry> {
    let metadata = match metadata {
        Ok(metadata) => metadata,
        Err(ClientError::UnsupportedVersion { address, theirs: None, .. }) => {
            let reason = format!("{address} is a controller; connect to a broker for the cluster's state");
            return vec![
                Entry { path: "metadata.json".to_owned(), content: Err(reason) },
                Entry::json("quorum.json", describe_quorum(cluster).await),
            ];
        }
        Err(error) => return vec![Entry::json("metadata.json", Err(error.clone()))],
    };
    // Requests for the controller block while there is none, so they get their own connections.
    let controllers = Cluster::new(cluster.options().clone());
    let (health, quorum, groups, settings, disks) = tokio::join!(
        Box::pin(findings(cluster)),
        describe_quorum(&controllers),
        list_groups(cluster),
        settings(cluster, metadata),
        disks(cluster),
    );
    let mut entries = vec![
        Entry::json("health.json", health),
        Entry::json("metadata.json", Ok(metadata_json(metadata))),
        Entry::json("quorum.json", quorum),
        Entry::json("groups.json", groups),
    ];
    entries.extend(settings.into_iter().chain(disks));
    entries
}

async fn findings(cluster: &Arc<Cluster>) -> Result<Value, ClientError> {
    let controllers = Cluster::new(cluster.options().clone());
    let snapshot = Snapshot::collect(cluster, &controllers, PROBE_TIMEOUT).await?;
    let findings = health::inspect(cluster, &snapshot, PROBE_TIMEOUT).await;
    Ok(json!({ "findings": findings, "skipped": snapshot.skipped }))
}

fn metadata_json(metadata: &Metadata) -> Value {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|broker| broker.0).collect::<Value>();
    let brokers = metadata.brokers.iter().map(|broker| {
        json!({ "id": broker.id.0, "host": &*broker.host, "port": broker.port, "rack": broker.rack.as_deref() })
    });
    let topics = metadata.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            json!({
                "partition": partition.index,
                "leader": partition.leader.map(|leader| leader.0),
                "leader_epoch": partition.leader_epoch.0,
                "replicas": ids(&partition.replicas),
                "isr": ids(&partition.isr),
                "offline": ids(&partition.offline),
            })
        });
        json!({ "name": &*topic.name, "id": topic.id.to_string(), "partitions": partitions.collect::<Value>() })
    });
    json!({
        "cluster_id": metadata.cluster_id.as_deref(),
        "brokers": brokers.collect::<Value>(),
        "topics": topics.collect::<Value>(),
    })
}

async fn describe_quorum(cluster: &Cluster) -> Result<Value, ClientError> {
    let (state, _) = quorum::describe(cluster).await?;
    let replicas = |replicas: &[ReplicaState]| {
        let replica = |replica: &ReplicaState| {
            json!({
                "node": replica.replica_id,
                "directory": replica.replica_directory_id.to_string(),
                "log_end": replica.log_end_offset,
                "caught_up": iso(replica.last_caught_up_timestamp),
            })
        };
        replicas.iter().map(replica).collect::<Value>()
    };
    Ok(json!({
        "leader": state.leader_id,
        "epoch": state.leader_epoch,
        "high_watermark": state.high_watermark,
        "voters": replicas(&state.current_voters),
        "observers": replicas(&state.observers),
    }))
}

async fn list_groups(cluster: &Cluster) -> Result<Value, ClientError> {
    let listed = groups::list(cluster, &[]).await?;
    let items = listed.iter().map(
        |group| json!({ "group": &*group.group_id, "type": &*group.group_type, "state": &*group.group_state }),
    );
    Ok(items.collect())
}

/// Returns each broker's settings that differ from the defaults, and the topics' own settings.
async fn settings(cluster: &Cluster, metadata: &Metadata) -> Vec<Entry> {
    let brokers =
        metadata.brokers.iter().map(|broker| Resource::new(ResourceKind::Broker, &broker.id.to_string()));
    let topics = metadata.topics.iter().map(|topic| Resource::new(ResourceKind::Topic, &topic.name));
    let resources: Vec<Resource> = brokers.chain(topics).collect();
    let (mut entries, mut of_topics) = (Vec::new(), Map::new());
    for (resource, described) in configs::describe(cluster, &resources, false).await {
        if resource.kind == ResourceKind::Broker {
            let set = described.map(|all| values(&all, |entry| entry.config_source != DEFAULT_SOURCE));
            entries.push(Entry::json(format!("nodes/{}/config.json", resource.name), set));
        } else {
            let own = described.map(|all| values(&all, configs::is_of_topic));
            of_topics
                .insert(resource.name, own.unwrap_or_else(|error| json!({ "error": error.to_string() })));
        }
    }
    entries.push(Entry::json("topic-configs.json", Ok(of_topics.into())));
    entries
}

/// Brokers withhold sensitive values, but Apache Kafka shows credentials in URLs.
fn values(
    entries: &[DescribeConfigsResourceResult],
    is_wanted: fn(&DescribeConfigsResourceResult) -> bool,
) -> Value {
    let pairs = entries.iter().filter(|entry| is_wanted(entry)).map(|entry| {
        let value = if entry.is_sensitive { Some(HIDDEN) } else { entry.value.as_deref() };
        (entry.name.to_string(), Value::from(value.map(config::redact_urls)))
    });
    pairs.collect::<Map<_, _>>().into()
}

async fn disks(cluster: &Cluster) -> Vec<Entry> {
    let brokers = match log_dirs::describe(cluster).await {
        Ok(brokers) => brokers,
        Err(error) => return vec![Entry::json("nodes/*/log-dirs.json", Err(error))],
    };
    let entry = |(broker, dirs): (BrokerId, Result<Vec<DescribeLogDirsResult>, ClientError>)| {
        let dirs = dirs.map(|dirs| dirs.iter().map(log_dir_json).collect());
        Entry::json(format!("nodes/{broker}/log-dirs.json"), dirs)
    };
    brokers.into_iter().map(entry).collect()
}

fn log_dir_json(dir: &DescribeLogDirsResult) -> Value {
    let replicas = dir.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|replica| {
            json!({
                "topic": &*topic.name,
                "partition": replica.partition_index,
                "bytes": replica.partition_size,
                "lag": replica.offset_lag,
                "is_future": replica.is_future_key,
            })
        })
    });
    json!({
        "path": &*dir.log_dir,
        "is_online": dir.error_code == ErrorCode::None.code(),
        "total_bytes": dir.total_bytes,
        "usable_bytes": dir.usable_bytes,
        "replicas": replicas.collect::<Value>(),
    })
}
