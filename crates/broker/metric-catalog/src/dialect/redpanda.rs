//! The metrics of Redpanda's `/public_metrics` that have an equivalent in Ottla.

use super::{Row, row};
use crate::catalog;

/// Redpanda's namespace for user topics.
const NAMESPACE: &[(&str, &str)] = &[("redpanda_namespace", "kafka")];
const SERVER: &[(&str, &str)] = &[("redpanda_server", "kafka")];
const PARTITION: &[&str] = &["redpanda_topic", "redpanda_partition"];
const TOPIC: &[&str] = &["redpanda_topic"];

pub(super) const TABLE: &[Row] = &[
    row("redpanda_application_build", catalog::BUILD_INFO, &["redpanda_version"]),
    row("redpanda_application_uptime_seconds_total", catalog::UPTIME, &[]).with(&[("shard", "0")]),
    row("redpanda_cluster_brokers", catalog::BROKERS, &[]),
    row("redpanda_cluster_partitions", catalog::GLOBAL_PARTITIONS, &[]),
    row("redpanda_cluster_topics", catalog::GLOBAL_TOPICS, &[]),
    row("redpanda_cluster_unavailable_partitions", catalog::OFFLINE_PARTITIONS, &[]),
    row("redpanda_cluster_partition_moving_to_node", catalog::MOVING_HERE, &[]),
    row("redpanda_cluster_partition_moving_from_node", catalog::MOVING_AWAY, &[]),
    row("redpanda_cpu_busy_seconds_total", catalog::WORKER_THREAD_BUSY_SECONDS, &["shard"]),
    row(
        "redpanda_kafka_consumer_group_committed_offset",
        catalog::GROUP_OFFSET,
        &["redpanda_group", "redpanda_topic", "redpanda_partition"],
    )
    .with(NAMESPACE),
    row("redpanda_kafka_consumer_group_consumers", catalog::GROUP_MEMBERS, &["redpanda_group"]),
    row("redpanda_kafka_consumer_group_topics", catalog::GROUP_TOPICS, &["redpanda_group"]),
    row(
        "redpanda_kafka_consumer_group_lag_sum",
        catalog::GROUP_LAG_SUM,
        &["redpanda_group", "redpanda_topic"],
    ),
    row("redpanda_kafka_max_offset", catalog::CURRENT_OFFSET, PARTITION).with(NAMESPACE),
    row("redpanda_kafka_partitions", catalog::TOPIC_PARTITIONS, TOPIC).with(NAMESPACE),
    row("redpanda_kafka_replicas", catalog::TOPIC_REPLICAS, TOPIC).with(NAMESPACE),
    row("redpanda_kafka_under_replicated_replicas", catalog::PARTITION_UNDER_REPLICATED, PARTITION)
        .with(NAMESPACE),
    row("redpanda_kafka_request_bytes_total", catalog::BYTES_IN, TOPIC)
        .with(&[("redpanda_namespace", "kafka"), ("redpanda_request", "produce")]),
    row("redpanda_kafka_request_bytes_total", catalog::BYTES_OUT, TOPIC)
        .with(&[("redpanda_namespace", "kafka"), ("redpanda_request", "consume")]),
    row("redpanda_kafka_handler_latency_seconds", catalog::REQUEST_SECONDS, &["handler"]).only(&[
        ("Produce", "produce"),
        ("FetchConsumer", "fetch"),
        ("Metadata", "metadata"),
        ("OffsetCommit", "offset_commit"),
    ]),
    row("redpanda_kafka_request_latency_seconds", catalog::REQUEST_SECONDS, &["redpanda_request"])
        .only(&[("Produce", "produce"), ("FetchConsumer", "consume")]),
    row("redpanda_rpc_request_latency_seconds", catalog::ALL_REQUESTS_SECONDS, &[]).with(SERVER),
    // Inter-broker requests.
    row("redpanda_rpc_request_latency_seconds", catalog::REQUEST_SECONDS, &["redpanda_server"])
        .only(&[("FetchFollower", "internal")]),
    row("redpanda_rpc_request_errors_total", catalog::ALL_ERRORS, &[]).with(SERVER),
    row("redpanda_memory_available_memory", catalog::MEMORY_AVAILABLE, &[]).with(&[("shard", "0")]),
    row("redpanda_memory_free_memory", catalog::MEMORY_FREE, &[]).with(&[("shard", "0")]),
    row("redpanda_memory_allocated_memory", catalog::PROCESS_RESIDENT, &[]).with(&[("shard", "0")]),
    row("redpanda_raft_leadership_changes", catalog::LEADER_ELECTIONS, &[]),
    row("redpanda_rpc_active_connections", catalog::CONNECTIONS, &["listener"]).with(SERVER),
    row("redpanda_storage_disk_total_bytes", catalog::LOG_DIR_BYTES, &["log_dir"]),
    row("redpanda_storage_disk_free_bytes", catalog::LOG_DIR_FREE_BYTES, &["log_dir"]),
    // 0 means OK, 1 low space, 2 writes rejected.
    row("redpanda_storage_disk_free_space_alert", catalog::LOG_DIR_REFUSES, &["log_dir"]).times(2.0),
];
