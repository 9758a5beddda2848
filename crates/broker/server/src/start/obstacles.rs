//! Read-only checks of the directories that Apache Kafka has written. A start runs them before it changes anything, and
//! `ottla storage info` reports their result.

use std::collections::HashMap;
use std::path::Path;

use config::{BROKER, CONTROLLER, Config, read_properties, read_properties_text};
use controller::{FormerKafkaNode, Survey};
use model::BrokerId;
use storage::fs::Fs;
use storage::log_manager::{LogManagerError, is_of_kafka};
use storage::meta_properties::{META_PROPERTIES, MetaProperties};

const METADATA_LOG: &str = "__cluster_metadata-0";

/// What a start finds in Apache Kafka's directories.
#[derive(Debug, Default)]
pub struct Inspection {
    /// Contents of the metadata log. `None` on a broker-only node, which does not read its copy.
    pub survey: Option<Survey>,
    /// Reasons why the start refuses, each a clause.
    pub obstacles: Vec<String>,
}

/// Checks whether the node can take over its directories. Returns `None` if Apache Kafka has not written them.
#[must_use]
pub fn inspect(config: &Config, fs: &dyn Fs) -> Option<Inspection> {
    let metadata_dir = config.metadata_log_dir();
    if !is_of_kafka(fs, &metadata_dir) {
        let obstacle = missing_metadata_log(config, fs, &metadata_dir)?;
        return Some(Inspection { survey: None, obstacles: vec![obstacle] });
    }
    let node = former_kafka_node(config);
    let mut inspection = Inspection::default();
    if config.has_role(CONTROLLER) {
        match node.survey(fs, &metadata_dir) {
            Ok(survey) => inspection.survey = survey,
            Err(error) => inspection.obstacles.push(error.to_string()),
        }
        inspection.obstacles.extend(inspection.survey.iter().flat_map(|survey| survey.obstacles.clone()));
    } else {
        inspection.obstacles = node.observer_obstacles(fs, &metadata_dir);
    }
    inspection.obstacles.extend(conflict(config, fs));
    Some(inspection)
}

/// Describes the node that Kafka ran with this configuration.
pub(super) fn former_kafka_node(config: &Config) -> FormerKafkaNode {
    FormerKafkaNode {
        node_id: BrokerId(config.node_id()),
        static_voters: config.quorum_voters().into_iter().map(|voter| voter.id).collect(),
        feature_levels: config.feature_levels(),
        log_dirs: if config.has_role(BROKER) { config.log_dirs() } else { Vec::new() },
    }
}

/// Detects Kafka's partitions without their metadata. The node would found a new cluster that knows none of the topics.
fn missing_metadata_log(config: &Config, fs: &dyn Fs, metadata_dir: &Path) -> Option<String> {
    // Like Kafka, ignore a second metadata log in another directory.
    if fs.exists(&metadata_dir.join(METADATA_LOG)) {
        return None;
    }
    if let Some(found) = config.log_dirs().iter().find(|dir| is_of_kafka(fs, dir)) {
        return Some(format!(
            "{} has no metadata log; set metadata.log.dir to the directory that has Kafka's, {}",
            metadata_dir.display(),
            found.display()
        ));
    }
    (config.has_role(CONTROLLER) && is_zookeeper_mode(metadata_dir)).then(|| {
        "the broker ran with ZooKeeper, which holds the metadata: migrate the cluster to KRaft under Kafka 3.9 first, or copy it with \
         ottla import"
            .to_owned()
    })
}

/// Only a broker in ZooKeeper mode writes version 0 of `meta.properties`.
fn is_zookeeper_mode(dir: &Path) -> bool {
    let properties =
        read_properties_text(&dir.join(META_PROPERTIES)).ok().and_then(|text| read_properties(&text).ok());
    properties.into_iter().flatten().any(|(key, value)| key == "version" && value.trim() == "0")
}

/// Finds two log directories with the same id or the same partition. The log manager would notice them only after the takeover.
fn conflict(config: &Config, fs: &dyn Fs) -> Option<String> {
    let (mut ids, mut partitions) = (HashMap::new(), HashMap::new());
    let is_partition = |name: &String| {
        name != METADATA_LOG && name.rsplit_once('-').is_some_and(|(_, index)| index.parse::<u32>().is_ok())
    };
    for dir in &config.log_dirs() {
        // An unreadable directory goes offline and does not stop the start.
        let identity = MetaProperties::load(fs, &dir.join(META_PROPERTIES)).ok().flatten();
        if let Some(id) = identity.and_then(|identity| identity.directory_id)
            && let Some(other) = ids.insert(id, dir.clone())
        {
            let (first, second) = (other.display(), dir.display());
            return Some(format!(
                "{first} and {second} have the same directory.id, {id}: remove the copy from log.dirs"
            ));
        }
        for name in fs.read_dir(dir).unwrap_or_default().into_iter().filter(is_partition) {
            let second = dir.join(&name);
            if let Some(first) = partitions.insert(name, second.clone()) {
                return Some(LogManagerError::DuplicatePartition { first, second }.to_string());
            }
        }
    }
    None
}
