//! Creates `__remote_log_metadata` as Apache Kafka does, using the settings of Kafka's metadata manager
//! plug-in.

use std::str::FromStr;

use config::{Config, keys};
use controller::NewTopic;
use metadata::MetadataImage;
use node::topics::{self, REMOTE_LOG_METADATA};

/// Prefix of that plug-in's topic settings.
const PREFIX: &str = "rlmm.config.remote.log.metadata.topic.";

/// Describes the topic, with at most one replica per broker. The controller adds the missing replicas as
/// brokers join.
pub(super) fn new_topic(config: &Config, image: &MetadataImage) -> NewTopic {
    let min_isr: i16 = set(config, "min.isr").unwrap_or(2);
    let setting = |name: &str, value: &dyn ToString| (name.to_owned(), Some(value.to_string()));
    NewTopic {
        partitions: set(config, "num.partitions").unwrap_or(50),
        replication_factor: topics::replication_factor(image, replication_factor(config)),
        configs: vec![
            // The plug-in's `retention.ms` is ignored: see `node::internal_topics::remote_log_metadata`.
            setting(keys::topic::RETENTION_MS, &-1),
            setting(keys::topic::RETENTION_BYTES, &-1),
            setting(keys::topic::CLEANUP_POLICY, &"delete"),
            setting(keys::topic::REMOTE_STORAGE_ENABLE, &"false"),
            setting(keys::topic::UNCLEAN_LEADER_ELECTION_ENABLE, &"false"),
            // If the topic has fewer replicas than this, all of them must be in sync.
            setting(keys::topic::MIN_INSYNC_REPLICAS, &min_isr),
        ],
        ..NewTopic::with_defaults(REMOTE_LOG_METADATA.into())
    }
}

/// Returns the topic's target replication factor.
pub fn replication_factor(config: &Config) -> i16 {
    set(config, "replication.factor").unwrap_or(3)
}

/// Returns one of the plug-in's settings. Configuration validation guarantees a positive number.
fn set<T: FromStr>(config: &Config, name: &str) -> Option<T> {
    config.extra(&format!("{PREFIX}{name}")).and_then(|text| text.trim().parse().ok())
}
