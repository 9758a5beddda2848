//! A share group's effective settings: its overrides, clamped to the broker's current bounds, or else the
//! broker's values.

use config::keys::{self, group_entity};
use config::parse_duration_ms;
use coordinator::share_partition::{RetryDelay, SharePartitionConfig};
use groups::group_cluster::GroupSettings;
use metadata::{ConfigImage, ConfigResource, ConfigResourceKind};
use model::BrokerId;
use node::live_configs::LiveConfigs;
use replication::FetchIsolation;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ShareSettings {
    pub partition: SharePartitionConfig,
    /// `share.isolation.level`
    pub isolation: FetchIsolation,
    /// `share.auto.offset.reset`
    pub reset: OffsetReset,
    /// Whether the group's problems are kept out of the findings and alerts.
    pub is_muted: bool,
    /// `ottla.share.failed.hold.ms`
    pub failed_hold_ms: i64,
}

/// Where a group starts in a partition for which it has no state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OffsetReset {
    Earliest,
    Latest,
    /// At the first record that is at most `ms` old.
    ByDuration {
        ms: i64,
    },
}

impl ShareSettings {
    pub(crate) fn of(live: &LiveConfigs, group_id: &str) -> Self {
        let image = live.image();
        let none = ConfigImage::default();
        let own = image.configs(&ConfigResource::new(ConfigResourceKind::Group, group_id)).unwrap_or(&none);
        let dynamic = image.dynamic_broker_configs(BrokerId(live.config.node_id()));
        let settings = GroupSettings { config: &live.config, dynamic: &dynamic, own };
        let number = |name| i64::from(settings.number(name));
        let text = |name: &str| own.get(name).or_else(|| keys::group_key(name)?.default).unwrap_or_default();
        let duration = |name| Some(settings.long(name)).filter(|ms| *ms > 0);
        let first_ms = number(group_entity::OTTLA_SHARE_RETRY_DELAY_MS);
        let max_ms = Some(number(group_entity::OTTLA_SHARE_RETRY_DELAY_MAX_MS)).filter(|max_ms| *max_ms > 0);
        let delivery_count_limit = number(group_entity::SHARE_DELIVERY_COUNT_LIMIT);
        let is_committed = text(group_entity::SHARE_ISOLATION_LEVEL) == "read_committed";
        Self {
            partition: SharePartitionConfig {
                delivery_count_limit: i16::try_from(delivery_count_limit).unwrap_or(i16::MAX),
                record_lock_duration_ms: number(group_entity::SHARE_RECORD_LOCK_DURATION_MS),
                record_locks_max: number(group_entity::SHARE_PARTITION_MAX_RECORD_LOCKS),
                is_dead_lettering: false,
                is_renewing: !text(group_entity::SHARE_RENEW_ACKNOWLEDGE_ENABLE)
                    .eq_ignore_ascii_case("false"),
                is_ordered_by_key: text(group_entity::OTTLA_SHARE_ORDER) == "key",
                retry_delay: (first_ms > 0)
                    .then(|| RetryDelay { first_ms, max_ms: max_ms.unwrap_or(i64::MAX) }),
                delivery_records_max: Some(settings.number(group_entity::OTTLA_SHARE_DELIVERY_MAX_RECORDS))
                    .filter(|max| *max > 0),
                delivery_delay_ms: duration(group_entity::OTTLA_SHARE_DELIVERY_DELAY_MS),
                age_ms_max: duration(group_entity::OTTLA_SHARE_RECORD_MAX_AGE_MS),
            },
            isolation: if is_committed {
                FetchIsolation::TxnCommitted
            } else {
                FetchIsolation::HighWatermark
            },
            reset: OffsetReset::named(text(group_entity::SHARE_AUTO_OFFSET_RESET)),
            is_muted: settings.long(group_entity::OTTLA_GROUP_EXPECTED_DELAY_MS) < 0,
            failed_hold_ms: settings.long(group_entity::OTTLA_SHARE_FAILED_HOLD_MS),
        }
    }
}

impl OffsetReset {
    /// Parses the setting, which was validated when it was set.
    fn named(text: &str) -> Self {
        match text.strip_prefix("by_duration:").and_then(parse_duration_ms) {
            Some(ms) => Self::ByDuration { ms },
            None if text == "earliest" => Self::Earliest,
            None => Self::Latest,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use metadata::MetadataImage;
    use model::Offset;
    use protocol::records::metadata::config_record::ConfigRecord;

    use super::*;
    use config::Config;
    use node::peers::Peers;

    #[test]
    fn share_group_overrides_are_clamped_to_broker_bounds() {
        let config = Config::from_pairs(&[("group.share.delivery.count.limit", "7")]).unwrap();
        let peers = Peers::default();
        let live = LiveConfigs::new(Arc::new(config), peers);
        let set = |name: &str, value: &str| ConfigRecord {
            resource_type: ConfigResourceKind::Group.id(),
            resource_name: "g".into(),
            name: name.into(),
            value: Some(value.into()),
            ..ConfigRecord::default()
        };
        let mut image = MetadataImage::default();
        let records = [
            set("share.record.lock.duration.ms", "1000"),
            set("share.auto.offset.reset", "by_duration:PT1M"),
            set("share.isolation.level", "read_uncommitted"),
            set("share.renew.acknowledge.enable", "false"),
            set("ottla.share.order", "key"),
            set("ottla.share.retry.delay.ms", "20"),
        ];
        image.apply(&records.map(Into::into), Offset(1)).unwrap();
        live.image.store(Arc::new(image));

        let defaults = SharePartitionConfig { delivery_count_limit: 7, ..SharePartitionConfig::default() };
        let other = ShareSettings::of(&live, "other");
        assert_eq!(other.partition, defaults);
        assert_eq!(other.failed_hold_ms, 7 * 24 * 3_600_000);
        assert_eq!((other.reset, other.isolation), (OffsetReset::Latest, FetchIsolation::TxnCommitted));

        let own = ShareSettings::of(&live, "g");
        let expected = SharePartitionConfig {
            record_lock_duration_ms: 15_000,
            is_renewing: false,
            is_ordered_by_key: true,
            retry_delay: Some(RetryDelay { first_ms: 20, max_ms: i64::MAX }),
            ..defaults
        };
        assert_eq!(own.partition, expected);
        let reset = OffsetReset::ByDuration { ms: 60_000 };
        assert_eq!((own.reset, own.isolation), (reset, FetchIsolation::HighWatermark));
    }
}
