//! A topic's effective configuration: its overrides, then the broker's layers, then the defaults.

use config_resource::ConfigImage;
use log_config::{
    CleanupPolicy, LogConfig, MinIsr, SchemaValidation, SubjectStrategy, TieredConfig, TopicCompression,
};
use model::batch::TimestampType;
use model::compression::Compression;

use super::dynamic::{DynamicBrokerConfigs, broker_value_of_synonyms};
use super::keys::{self, topic};
use super::{Config, Integer, Key, TopicKey, Value};

/// One topic's configuration, key by key.
#[derive(Clone, Copy, Debug)]
pub struct TopicConfig<'a> {
    config: &'a Config,
    dynamic: &'a DynamicBrokerConfigs,
    overrides: &'a ConfigImage,
}

/// Returns the part of a topic's configuration that the storage layer needs.
#[must_use]
pub fn topic_log_config(
    config: &Config,
    dynamic: &DynamicBrokerConfigs,
    overrides: &ConfigImage,
) -> LogConfig {
    let topic = TopicConfig::new(config, dynamic, overrides);
    let policies = topic.list(topic::CLEANUP_POLICY);
    let has = |policy: &str| policies.iter().any(|p| p == policy);
    LogConfig {
        segment_bytes: topic.segment_bytes(),
        segment_ms: topic.long(topic::SEGMENT_MS),
        segment_jitter_ms: topic.long(topic::SEGMENT_JITTER_MS),
        segment_index_bytes: topic.int(topic::SEGMENT_INDEX_BYTES),
        index_interval_bytes: topic.int(topic::INDEX_INTERVAL_BYTES),
        retention_bytes: topic.long(topic::RETENTION_BYTES),
        retention_ms: topic.long(topic::RETENTION_MS),
        flush_messages: topic.long(topic::FLUSH_MESSAGES),
        flush_ms: topic.long(topic::FLUSH_MS),
        max_message_bytes: topic.int(topic::MAX_MESSAGE_BYTES),
        max_decompressed_message_bytes: topic.int(topic::MAX_DECOMPRESSED_MESSAGE_BYTES),
        message_timestamp_type: topic.timestamp_type(),
        message_timestamp_before_max_ms: topic.long(topic::MESSAGE_TIMESTAMP_BEFORE_MAX_MS),
        message_timestamp_after_max_ms: topic.long(topic::MESSAGE_TIMESTAMP_AFTER_MAX_MS),
        compression: topic.compression(),
        cleanup_policy: CleanupPolicy { compact: has("compact"), delete: has("delete") },
        delete_retention_ms: topic.long(topic::DELETE_RETENTION_MS),
        min_compaction_lag_ms: topic.long(topic::MIN_COMPACTION_LAG_MS),
        max_compaction_lag_ms: topic.long(topic::MAX_COMPACTION_LAG_MS),
        erases_last_tombstone: topic.boolean(topic::OTTLA_ERASE_LAST_TOMBSTONE),
        min_cleanable_dirty_ratio: topic.double(topic::MIN_CLEANABLE_DIRTY_RATIO),
        file_delete_delay_ms: topic.long(topic::FILE_DELETE_DELAY_MS),
        preallocate: topic.boolean(topic::PREALLOCATE),
        producer_id_expiration_ms: topic.broker_long(keys::PRODUCER_ID_EXPIRATION_MS),
        min_insync_replicas: topic.min_isr(),
        verifies_transactions: topic.broker_value(keys::TRANSACTION_PARTITION_VERIFICATION_ENABLE)
            == Value::Boolean(true),
        tiered: topic.tiered(),
        schema_validation: topic.schema_validation(),
        writers: log_config::Writers::Everyone,
        hold: None,
    }
}

impl<'a> TopicConfig<'a> {
    #[must_use]
    pub fn new(config: &'a Config, dynamic: &'a DynamicBrokerConfigs, overrides: &'a ConfigImage) -> Self {
        Self { config, dynamic, overrides }
    }

    /// Returns the effective value.
    ///
    /// # Panics
    /// If `name` is not a topic key. Use the constants in [`keys::topic`].
    #[must_use]
    #[allow(clippy::panic)]
    pub fn value(&self, name: &str) -> Value {
        let key = keys::topic_key(name).unwrap_or_else(|| panic!("topic config {name} is not declared"));
        // An override outside the current bounds may come from another release. The broker's value applies
        // instead.
        if let Some(value) = self.overrides.get(name).and_then(|text| Value::parse_stored(key, text).ok()) {
            return value;
        }
        match key.broker_key {
            Some(broker_key) => broker_value_of_synonyms(self.config, self.dynamic, broker_key),
            None => Value::default_of(key),
        }
    }

    /// Returns the topic's override, as it is stored.
    pub(crate) fn own(&self, name: &str) -> Option<&'a str> {
        self.overrides.get(name)
    }

    #[must_use]
    pub fn boolean(&self, key: &TopicKey<bool>) -> bool {
        self.value(key) == Value::Boolean(true)
    }

    #[must_use]
    pub fn long(&self, key: &TopicKey<impl Integer>) -> i64 {
        match self.value(key) {
            Value::Number(number) => number,
            _ => 0,
        }
    }

    /// Returns the effective value of a broker-only key.
    fn broker_value(&self, name: &str) -> Value {
        broker_value_of_synonyms(self.config, self.dynamic, name)
    }

    fn broker_long<S>(&self, key: &Key<impl Integer, S>) -> i64 {
        match self.broker_value(key) {
            Value::Number(number) => number,
            _ => 0,
        }
    }

    #[must_use]
    pub fn int(&self, key: &TopicKey<i32>) -> i32 {
        i32::try_from(self.long(key)).unwrap_or(i32::MAX)
    }

    /// Returns `min.insync.replicas` as it is configured. The metadata decides whether the automatic minimum replaces it.
    #[must_use]
    pub fn min_isr(&self) -> MinIsr {
        MinIsr::Fixed(model::clamp::limit(self.int(topic::MIN_INSYNC_REPLICAS)))
    }

    fn segment_bytes(&self) -> i32 {
        match self.value(topic::INTERNAL_SEGMENT_BYTES) {
            Value::Number(bytes) => i32::try_from(bytes).unwrap_or(i32::MAX),
            _ => self.int(topic::SEGMENT_BYTES),
        }
    }

    #[must_use]
    pub fn list(&self, key: &TopicKey<Vec<String>>) -> Vec<String> {
        match self.value(key) {
            Value::List(items) => items,
            _ => Vec::new(),
        }
    }

    fn double(&self, key: &TopicKey<f64>) -> f64 {
        match self.value(key) {
            Value::Double(number) => number,
            _ => 0.0,
        }
    }

    pub(crate) fn text(&self, key: &TopicKey<String>) -> String {
        self.value(key).to_string()
    }

    /// Does not check whether the broker has remote storage. Even without it, a topic with remote records
    /// must keep its knowledge of them.
    fn tiered(&self) -> Option<TieredConfig> {
        if !self.boolean(topic::REMOTE_STORAGE_ENABLE) {
            return None;
        }
        let or = |key: &TopicKey<i64>, stands_for_other: i64, other: i64| match self.long(key) {
            value if value == stands_for_other => other,
            value => value,
        };
        let local_retention_ms = or(topic::LOCAL_RETENTION_MS, -2, self.long(topic::RETENTION_MS));
        let local_retention_bytes = or(topic::LOCAL_RETENTION_BYTES, -2, self.long(topic::RETENTION_BYTES));
        Some(TieredConfig {
            is_read_only: self.boolean(topic::REMOTE_LOG_COPY_DISABLE),
            local_retention_ms,
            local_retention_bytes,
            copy_lag_ms: or(topic::REMOTE_COPY_LAG_MS, -1, local_retention_ms),
            copy_lag_bytes: or(topic::REMOTE_COPY_LAG_BYTES, -1, local_retention_bytes),
        })
    }

    /// Returns `None` if records are not validated against the schema registry. Dead letters never are.
    #[must_use]
    pub fn schema_validation(&self) -> Option<SchemaValidation> {
        let strategy = |switch: &TopicKey<bool>, strategy: &TopicKey<String>| {
            self.boolean(switch).then(|| match self.text(strategy).as_str() {
                topic::RECORD_NAME_STRATEGY => SubjectStrategy::RecordName,
                topic::TOPIC_RECORD_NAME_STRATEGY => SubjectStrategy::TopicRecordName,
                _ => SubjectStrategy::TopicName,
            })
        };
        let key =
            strategy(topic::CONFLUENT_KEY_SCHEMA_VALIDATION, topic::CONFLUENT_KEY_SUBJECT_NAME_STRATEGY);
        let value =
            strategy(topic::CONFLUENT_VALUE_SCHEMA_VALIDATION, topic::CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY);
        if key.or(value).is_none() || self.boolean(topic::ERRORS_DEADLETTERQUEUE_GROUP_ENABLE) {
            return None;
        }
        Some(SchemaValidation {
            key,
            value,
            checks_payloads: self.boolean(topic::OTTLA_SCHEMA_VALIDATION_PAYLOAD),
            is_audit: self.text(topic::OTTLA_SCHEMA_VALIDATION_MODE) == "audit",
        })
    }

    fn timestamp_type(&self) -> TimestampType {
        match self.text(topic::MESSAGE_TIMESTAMP_TYPE).as_str() {
            "LogAppendTime" => TimestampType::LogAppendTime,
            _ => TimestampType::CreateTime,
        }
    }

    fn compression(&self) -> TopicCompression {
        let name = self.text(topic::COMPRESSION_TYPE);
        let (codec, level) = match name.as_str() {
            "uncompressed" => (Compression::None, None),
            "gzip" => (Compression::Gzip, Some(self.int(topic::COMPRESSION_GZIP_LEVEL)).filter(|l| *l != -1)),
            "snappy" => (Compression::Snappy, None),
            "lz4" => (Compression::Lz4, None),
            "zstd" => (Compression::Zstd, Some(self.int(topic::COMPRESSION_ZSTD_LEVEL))),
            _ => return TopicCompression::Producer,
        };
        TopicCompression::Codec { codec, level }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn image(pairs: &[(&str, &str)]) -> ConfigImage {
        pairs.iter().copied().collect()
    }

    fn resolve(
        statics: &[(&str, &str)],
        dynamic: [&[(&str, &str)]; 2],
        overrides: &[(&str, &str)],
    ) -> LogConfig {
        let config = Config::from_pairs(statics).unwrap();
        let dynamic = DynamicBrokerConfigs { broker: image(dynamic[0]), cluster_default: image(dynamic[1]) };
        topic_log_config(&config, &dynamic, &image(overrides))
    }

    #[test]
    fn defaults_match_kafka_except_flush() {
        let expected = LogConfig { flush_messages: 1, ..LogConfig::default() };
        assert_eq!(resolve(&[], [&[], &[]], &[]), expected);
    }

    #[test]
    fn the_nearest_layer_wins() {
        let statics: &[_] = &[("log.segment.bytes", "2000000")];
        let of = |dynamic: [&[(&str, &str)]; 2], overrides: &[(&str, &str)]| {
            resolve(statics, dynamic, overrides).segment_bytes
        };
        assert_eq!(of([&[], &[]], &[]), 2_000_000);
        let default: &[_] = &[("log.segment.bytes", "3000000")];
        assert_eq!(of([&[], default], &[]), 3_000_000);
        let broker: &[_] = &[("log.segment.bytes", "4000000")];
        assert_eq!(of([broker, default], &[]), 4_000_000);
        assert_eq!(of([broker, default], &[("segment.bytes", "5000000")]), 5_000_000);
        assert_eq!(of([broker, default], &[("internal.segment.bytes", "100")]), 100);
    }

    #[test]
    fn settings_stored_by_kafka_3_keep_their_meaning() {
        let stored = [
            ("segment.bytes", "65536"),
            ("message.format.version", "3.0-IV1"),
            ("remote.storage.enable", " TRUE"),
        ];
        let config = resolve(&[], [&[], &[]], &stored);
        assert_eq!((config.segment_bytes, config.tiered.is_some()), (65_536, true));
        assert_eq!(resolve(&[], [&[], &[("log.segment.bytes", "4096")]], &[]).segment_bytes, 4096);
    }

    #[test]
    fn milliseconds_beat_minutes_and_minutes_beat_hours() {
        let of = |statics: &[(&str, &str)]| resolve(statics, [&[], &[]], &[]).retention_ms;
        assert_eq!(of(&[("log.retention.hours", "2")]), 7_200_000);
        assert_eq!(of(&[("log.retention.hours", "2"), ("log.retention.minutes", "3")]), 180_000);
        assert_eq!(of(&[("log.retention.minutes", "3"), ("log.retention.ms", "4")]), 4);
        assert_eq!(of(&[("log.retention.hours", "-1")]), -1);
        // A dynamic value for the milliseconds wins over static hours.
        let dynamic: &[_] = &[("log.retention.ms", "9")];
        assert_eq!(resolve(&[("log.retention.hours", "2")], [&[], dynamic], &[]).retention_ms, 9);
    }

    #[test]
    fn producer_id_expiration_comes_from_broker() {
        let of = |dynamic: [&[(&str, &str)]; 2]| {
            resolve(&[("producer.id.expiration.ms", "1000")], dynamic, &[]).producer_id_expiration_ms
        };
        assert_eq!(of([&[], &[]]), 1000);
        assert_eq!(of([&[], &[("producer.id.expiration.ms", "2000")]]), 2000);
    }

    #[test]
    fn local_retention_defaults_to_total_retention() {
        let of = |overrides: &[(&str, &str)]| resolve(&[], [&[], &[]], overrides).tiered;
        assert_eq!(of(&[("local.retention.ms", "5")]), None);
        let on = ("remote.storage.enable", "true");
        let tiered = of(&[on, ("retention.ms", "70"), ("retention.bytes", "9")]).unwrap();
        assert_eq!((tiered.local_retention_ms, tiered.local_retention_bytes), (70, 9));
        assert_eq!((tiered.copy_lag_ms, tiered.copy_lag_bytes), (0, 9));
        let tiered = of(&[on, ("local.retention.ms", "5"), ("remote.copy.lag.ms", "-1")]).unwrap();
        assert_eq!((tiered.local_retention_ms, tiered.copy_lag_ms), (5, 5));
    }

    #[test]
    fn schema_validation_needs_a_switch_and_skips_dead_letters() {
        let of = |overrides: &[(&str, &str)]| resolve(&[], [&[], &[]], overrides).schema_validation;
        let (on, audit) =
            (("confluent.key.schema.validation", "TRUE"), ("ottla.schema.validation.mode", "audit"));
        assert_eq!(of(&[audit]), None);
        assert_eq!(of(&[on, ("errors.deadletterqueue.group.enable", "true")]), None);
        let key = Some(SubjectStrategy::RecordName);
        assert_eq!(
            of(&[on, audit, ("confluent.key.subject.name.strategy", topic::RECORD_NAME_STRATEGY)]),
            Some(SchemaValidation { key, value: None, checks_payloads: false, is_audit: true })
        );
    }

    #[test]
    fn compression_carries_its_level() {
        let of = |overrides: &[(&str, &str)]| resolve(&[], [&[], &[]], overrides).compression;
        let codec = |codec, level| TopicCompression::Codec { codec, level };
        assert_eq!(of(&[("compression.type", "zstd")]), codec(Compression::Zstd, Some(3)));
        assert_eq!(of(&[("compression.type", "gzip")]), codec(Compression::Gzip, None));
        assert_eq!(of(&[("compression.type", "uncompressed")]), codec(Compression::None, None));
    }
}
