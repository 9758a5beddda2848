//! Registered brokers.

use std::collections::BTreeMap;
use std::sync::Arc;

use config_resource::ConfigImage;
use model::{BrokerEpoch, BrokerId, Uuid};
use protocol::records::metadata::broker_registration_change_record::BrokerRegistrationChangeRecord;
use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
use protocol::{UnknownTags, tags};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerImage {
    pub id: BrokerId,
    /// Offset of the registration record: newer registrations have larger epochs.
    pub epoch: BrokerEpoch,
    /// Unique per process, which distinguishes a restarted broker from a second one with the same id.
    pub incarnation_id: Uuid,
    pub endpoints: Vec<Endpoint>,
    pub features: Vec<FeatureRange>,
    pub rack: Option<Arc<str>>,
    /// A fenced broker leads no partition, is in no ISR and is not advertised to clients.
    pub fenced: bool,
    pub in_controlled_shutdown: bool,
    pub log_dirs: Vec<Uuid>,
    /// Directories that get no new partitions; `None` until a heartbeat reports them.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// Directories whose disk is full or read-only. A broker that is alone in its cluster does not report them.
    pub full_log_dirs: Vec<Uuid>,
    /// The static `log.flush.interval.messages` of the registered process. `None` for Apache Kafka, and before format 5.
    pub flush_messages: Option<i64>,
    /// The static values of the settings that topics inherit, by the broker's keys. Empty for Apache Kafka, and before format 6.
    pub topic_defaults: ConfigImage,
}

/// Adds [`BrokerImage::topic_defaults`] to the fields of a registration.
pub fn write_topic_defaults(fields: &mut UnknownTags, defaults: &ConfigImage) {
    if !defaults.is_empty() {
        fields.set(tags::TOPIC_DEFAULTS, &defaults.iter().collect::<serde_json::Value>().to_string().into());
    }
}

/// Reads what [`write_topic_defaults`] has added.
#[must_use]
pub fn read_topic_defaults(fields: &UnknownTags) -> ConfigImage {
    let json = fields.read(tags::TOPIC_DEFAULTS).unwrap_or_default();
    serde_json::from_slice::<BTreeMap<String, String>>(&json).unwrap_or_default().into_iter().collect()
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    pub listener_name: Arc<str>,
    pub host: Arc<str>,
    pub port: u16,
    /// Kafka's number: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
    pub security_protocol: i16,
}

/// The range of levels that a broker supports for a feature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeatureRange {
    pub name: Arc<str>,
    pub min_supported_version: i16,
    pub max_supported_version: i16,
}

/// Start of the incarnation id of a process whose log directories are copies; it reads `restored` in base64. The id is stored with
/// the registration, and controllers of earlier versions accept it like any other.
const RESTORED_PREFIX: [u8; 6] = [0xad, 0xeb, 0x2d, 0xa2, 0xb7, 0x9d];

/// Turns a random incarnation id into one that tells the controller that the broker's log directories are copies.
#[must_use]
pub fn restored_incarnation_id(mut random: Uuid) -> Uuid {
    random.0[..RESTORED_PREFIX.len()].copy_from_slice(&RESTORED_PREFIX);
    random
}

/// Returns whether [`restored_incarnation_id`] made this id.
#[must_use]
pub fn is_restored_incarnation(incarnation_id: Uuid) -> bool {
    incarnation_id.0.starts_with(&RESTORED_PREFIX)
}

impl BrokerImage {
    /// Returns whether the broker's current process started on log directories that are copies.
    #[must_use]
    pub fn is_restored(&self) -> bool {
        is_restored_incarnation(self.incarnation_id)
    }

    #[must_use]
    pub fn endpoint(&self, listener_name: &str) -> Option<&Endpoint> {
        self.endpoints.iter().find(|endpoint| &*endpoint.listener_name == listener_name)
    }

    /// Returns whether every log directory is cordoned, in which case no new partitions may be placed on this
    /// broker.
    #[must_use]
    pub fn is_fully_cordoned(&self) -> bool {
        let cordoned = self.cordoned_log_dirs.as_deref().unwrap_or_default();
        !self.log_dirs.is_empty() && self.log_dirs.iter().all(|dir| cordoned.contains(dir))
    }

    /// Returns whether a replica assigned to `directory` can be online: the directory works, or the broker
    /// has yet to choose one.
    #[must_use]
    pub fn has_online(&self, directory: Uuid) -> bool {
        let is_anywhere = directory.is_reserved() && directory != Uuid::LOST_DIR || self.log_dirs.is_empty();
        directory != Uuid::DELETED_DIR && (is_anywhere || self.log_dirs.contains(&directory))
    }

    /// Returns whether the broker may lead a partition or join an ISR.
    #[must_use]
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }

    pub(crate) fn from_record(record: &RegisterBrokerRecord) -> Self {
        let endpoint = |e: &protocol::records::metadata::register_broker_record::BrokerEndpoint| Endpoint {
            listener_name: e.name.as_str().into(),
            host: e.host.as_str().into(),
            port: e.port,
            security_protocol: e.security_protocol,
        };
        let feature = |f: &protocol::records::metadata::register_broker_record::BrokerFeature| FeatureRange {
            name: f.name.as_str().into(),
            min_supported_version: f.min_supported_version,
            max_supported_version: f.max_supported_version,
        };
        Self {
            id: BrokerId(record.broker_id),
            epoch: BrokerEpoch(record.broker_epoch),
            incarnation_id: record.incarnation_id,
            endpoints: record.end_points.iter().map(endpoint).collect(),
            features: record.features.iter().map(feature).collect(),
            rack: record.rack.as_ref().map(|rack| rack.as_str().into()),
            fenced: record.fenced,
            in_controlled_shutdown: record.in_controlled_shutdown,
            log_dirs: record.log_dirs.clone(),
            cordoned_log_dirs: record.cordoned_log_dirs.clone(),
            full_log_dirs: record.unknown_tags.read(tags::FULL_LOG_DIRS).unwrap_or_default(),
            flush_messages: record.unknown_tags.read(tags::FLUSH_MESSAGES),
            topic_defaults: read_topic_defaults(&record.unknown_tags),
        }
    }

    pub(crate) fn apply_change(&mut self, record: &BrokerRegistrationChangeRecord) {
        match record.fenced {
            1 => self.fenced = true,
            -1 => self.fenced = false,
            _ => {}
        }
        if record.in_controlled_shutdown == 1 {
            self.in_controlled_shutdown = true;
        }
        if !record.log_dirs.is_empty() {
            self.log_dirs.clone_from(&record.log_dirs);
        }
        if record.cordoned_log_dirs.is_some() {
            self.cordoned_log_dirs.clone_from(&record.cordoned_log_dirs);
        }
        if let Some(full) = record.unknown_tags.read(tags::FULL_LOG_DIRS) {
            self.full_log_dirs = full;
        }
    }
}
