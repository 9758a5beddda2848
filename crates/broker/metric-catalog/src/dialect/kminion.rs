//! The metric names of kminion, except for its end-to-end probe metrics.

use super::{Row, row};
use crate::catalog;

const PARTITION: &[&str] = &["topic_name", "partition_id"];
const GROUP_TOPIC: &[&str] = &["group_id", "topic_name"];
const GROUP_PARTITION: &[&str] = &["group_id", "topic_name", "partition_id"];

pub(super) const TABLE: &[Row] = &[
    row("kminion_exporter_up", catalog::BUILD_INFO, &["version"]),
    row(
        "kminion_kafka_cluster_info",
        catalog::CLUSTER_INFO,
        &["cluster_id", "controller_id", "broker_count", "cluster_version"],
    ),
    row(
        "kminion_kafka_broker_info",
        catalog::BROKER_DETAILS,
        &["broker_id", "address", "port", "rack_id", "is_controller"],
    ),
    row("kminion_kafka_broker_log_dir_size_total_bytes", catalog::BROKER_SIZE, &["broker_id"]),
    row("kminion_kafka_topic_log_dir_size_total_bytes", catalog::TOPIC_SIZE, &["topic_name"]),
    row(
        "kminion_kafka_topic_info",
        catalog::TOPIC_INFO,
        &["topic_name", "partition_count", "replication_factor", "cleanup_policy"],
    ),
    row("kminion_kafka_topic_partition_low_water_mark", catalog::OLDEST_OFFSET, PARTITION),
    row("kminion_kafka_topic_partition_high_water_mark", catalog::CURRENT_OFFSET, PARTITION),
    row("kminion_kafka_topic_low_water_mark_sum", catalog::TOPIC_OLDEST_SUM, &["topic_name"]),
    row("kminion_kafka_topic_high_water_mark_sum", catalog::TOPIC_CURRENT_SUM, &["topic_name"]),
    row(
        "kminion_kafka_consumer_group_info",
        catalog::GROUP_INFO,
        &["group_id", "protocol_type", "state", "coordinator_id"],
    ),
    row("kminion_kafka_consumer_group_members", catalog::GROUP_MEMBERS, &["group_id"]),
    row("kminion_kafka_consumer_group_topic_offset_sum", catalog::GROUP_OFFSET_SUM, GROUP_TOPIC),
    row("kminion_kafka_consumer_group_topic_partition_lag", catalog::GROUP_LAG, GROUP_PARTITION),
    row("kminion_kafka_consumer_group_topic_lag", catalog::GROUP_LAG_SUM, GROUP_TOPIC),
];
