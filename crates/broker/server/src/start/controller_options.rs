//! Builds the controller's options from the configuration.

use std::sync::Arc;
use std::time::Duration;

use admin::config_rules::KeyRules;
use config::{Config, keys};
use controller::{
    ControllerOptions, DutyOptions, InternalTopic, QuorumOptions, SnapshotOptions, TokenLifetimes,
};
use model::BrokerId;
use node::internal_topics::schemas_topic;
use node::{clock, topics};
use storage::log_manager::LogManager;
use tiering::metadata_topic;

pub(super) fn controller_options(
    config: &Arc<Config>,
    log_manager: &LogManager,
    quorum: QuorumOptions,
) -> ControllerOptions {
    ControllerOptions {
        node_id: BrokerId(config.node_id()),
        cluster_id: log_manager.cluster_id().to_owned(),
        directory_id: log_manager.metadata_dir().map_or(model::Uuid::ZERO, |dir| dir.id()),
        is_copy: log_manager.metadata_dir().is_some_and(|dir| dir.has_copied_metadata()),
        has_partitions: log_manager.has_own_logs(),
        quorum,
        metadata_log_dir: config.metadata_log_dir(),
        fs: log_manager.metadata_fs(),
        clock: clock::now,
        monotonic_clock: clock::monotonic,
        clock_steps: clock::steps(),
        num_partitions: config.get_int(keys::NUM_PARTITIONS),
        default_replication_factor: config.default_replication_factor(),
        random: rand::random,
        config_rules: Arc::new(KeyRules { config: Arc::clone(config) }),
        duties: DutyOptions {
            broker_session_timeout_ms: config.get_int(keys::BROKER_SESSION_TIMEOUT_MS).into(),
            leader_imbalance_check_interval: config
                .get_bool(keys::AUTO_LEADER_REBALANCE_ENABLE)
                .then(|| config.get_long(keys::LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS).unsigned_abs())
                .map(Duration::from_secs),
            expired_tokens_check_interval: Duration::from_millis(
                config.get_long(keys::DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS).unsigned_abs(),
            ),
            elections_max: config.get_size(keys::OTTLA_CONTROLLER_BATCH_PARTITIONS),
            internal_topics: internal_topics(config),
            is_min_isr_set: config.is_set(keys::MIN_INSYNC_REPLICAS),
        },
        token_lifetimes: TokenLifetimes {
            max_ms: config.get_long(keys::DELEGATION_TOKEN_MAX_LIFETIME_MS),
            expiry_ms: config.get_long(keys::DELEGATION_TOKEN_EXPIRY_TIME_MS),
        },
        snapshots: snapshot_options(config),
        feature_levels: config.feature_levels(),
    }
}

fn snapshot_options(config: &Config) -> SnapshotOptions {
    let between = config.get_long(keys::METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS);
    SnapshotOptions {
        bytes_between_max: between.unsigned_abs(),
        interval_ms_max: config.get_long(keys::METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS),
        retention_bytes: config.get_long(keys::METADATA_MAX_RETENTION_BYTES),
        retention_ms: config.get_long(keys::METADATA_MAX_RETENTION_MS),
        segment_bytes: config.get_int(keys::METADATA_LOG_SEGMENT_BYTES),
        segment_ms: config.get_long(keys::METADATA_LOG_SEGMENT_MS),
    }
}

fn internal_topics(config: &Config) -> Vec<InternalTopic> {
    let topic = |name, factor, min_insync_replicas| InternalTopic {
        name,
        replication_factor: config.get_short(factor),
        min_insync_replicas,
    };
    let mut wanted = vec![
        topic(topics::CONSUMER_OFFSETS, keys::OFFSETS_TOPIC_REPLICATION_FACTOR, None),
        topic(
            topics::TRANSACTION_STATE,
            keys::TRANSACTION_STATE_LOG_REPLICATION_FACTOR,
            Some(config.get_size(keys::TRANSACTION_STATE_LOG_MIN_ISR)),
        ),
        topic(
            topics::SHARE_GROUP_STATE,
            keys::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR,
            Some(config.get_size(keys::SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR)),
        ),
        InternalTopic {
            name: topics::SCHEMAS,
            replication_factor: schemas_topic::REPLICATION_FACTOR,
            min_insync_replicas: None,
        },
    ];
    if config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE) {
        let replication_factor = metadata_topic::replication_factor(config);
        wanted.push(InternalTopic {
            name: topics::REMOTE_LOG_METADATA,
            replication_factor,
            min_insync_replicas: None,
        });
    }
    wanted
}
