//! `ottla storage info`: prints the output of `kafka-storage.sh info`, plus what the next start would adopt
//! from Apache Kafka.

use std::collections::BTreeMap;

use client::text::plural;
use config::{BROKER, CONTROLLER, Config, Value, keys};
use controller::Survey;
use metadata::{ConfigResourceKind, MetadataImage};
use model::BrokerId;
use server::start::{Inspection, inspect};
use storage::fs::RealFs;
use storage::log_manager::CLEAN_SHUTDOWN;
use storage::meta_properties::{META_PROPERTIES, MetaProperties};

use super::format::directories;
use crate::config_check::certificates;

/// Reports the cluster and node that the directories belong to.
///
/// # Errors
/// Fails with a multi-line description of any problems found.
pub(super) fn info(config: &Config) -> Result<Vec<String>, String> {
    let fs = RealFs::default();
    let directories = directories(config);
    let mut problems = Vec::new();
    let mut found: Vec<MetaProperties> = Vec::new();
    let mut lines = vec![
        if directories.len() == 1 { "Found log directory:" } else { "Found log directories:" }.to_owned(),
    ];
    for dir in &directories {
        lines.push(format!("  {}", dir.display()));
        match MetaProperties::load(&fs, &dir.join(META_PROPERTIES)) {
            _ if !dir.exists() => problems.push(format!("{} does not exist", dir.display())),
            Ok(Some(properties)) => found.push(properties),
            Ok(None) => problems.push(format!("{} is not formatted.", dir.display())),
            Err(error) => problems.push(error.to_string()),
        }
    }
    if let Some(first) = found.first() {
        let MetaProperties { cluster_id, node_id, directory_id } = first;
        let directory = directory_id.map_or(String::new(), |id| format!("directory.id={id}, "));
        lines.push(String::new());
        lines.push(format!(
            "Found metadata: {{cluster.id={cluster_id}, {directory}node.id={}, version=1}}",
            node_id.0
        ));
        for other in &found {
            if (&other.cluster_id, other.node_id) != (cluster_id, *node_id) {
                problems.push(format!(
                    "one directory belongs to node {} in cluster {cluster_id}, another to node {} in cluster {}",
                    node_id.0, other.node_id.0, other.cluster_id
                ));
            }
        }
    }
    describe_kafka_data(config, &fs, &mut lines, &mut problems);
    if problems.is_empty() {
        return Ok(lines);
    }
    lines.push("\nFound problems:".to_owned());
    lines.extend(problems.iter().map(|problem| format!("  {problem}")));
    Err(lines.join("\n"))
}

/// Adds what the next start takes over from Apache Kafka, and why it would fail.
fn describe_kafka_data(config: &Config, fs: &RealFs, lines: &mut Vec<String>, problems: &mut Vec<String>) {
    let Some(Inspection { survey, obstacles }) = inspect(config, fs) else { return };
    lines.push(String::new());
    lines.push("Written by Apache Kafka:".to_owned());
    lines.extend(survey.iter().flat_map(contents).map(|line| format!("  {line}")));
    if !config.has_role(CONTROLLER) {
        lines.push(
            "  A broker-only node: run this on a controller too, which checks the cluster's metadata"
                .to_owned(),
        );
    }
    let mut dirs = config.log_dirs().into_iter();
    if config.has_role(BROKER) && dirs.any(|dir| !dir.join(CLEAN_SHUTDOWN).exists()) {
        lines.push(
            "  Not stopped cleanly, or still running: the next start verifies the most recent writes"
                .to_owned(),
        );
    }
    problems.extend(obstacles.iter().map(|obstacle| format!("Ottla cannot take over this data: {obstacle}")));
    // A keystore that was set at run time replaces the one in the file.
    let dynamic = survey.map(|survey| survey.image.dynamic_broker_configs(BrokerId(config.node_id())));
    let unusable = certificates(&config.with_listeners_of(&dynamic.unwrap_or_default())).err();
    problems.extend(unusable.map(|reason| format!("A TLS listener cannot start: {reason}")));
    if problems.is_empty() {
        lines.push("The next start takes over this data.".to_owned());
    }
}

fn contents(survey: &Survey) -> Vec<String> {
    let image = &survey.image;
    let topics =
        format!("{}, {}", plural(image.topic_count(), "topic"), plural(image.partition_count(), "partition"));
    let mut users: Vec<&str> = image.scram_credentials().map(|(user, ..)| user).collect();
    users.dedup();
    let security = [
        plural(users.len(), "user"),
        plural(image.acls().iter().count(), "ACL"),
        plural(image.client_quotas().count(), "client quota"),
        plural(image.delegation_tokens().count(), "delegation token"),
    ];
    let version = format!("metadata.version {}", survey.metadata_version());
    [version, topics, security.join(", ")].into_iter().chain(ignored_settings(image)).collect()
}

/// Lists the stored topic settings that have no effect here, such as keys that Kafka 4.0 removed.
fn ignored_settings(image: &MetadataImage) -> Option<String> {
    let mut ignored: BTreeMap<&str, usize> = BTreeMap::new();
    let topics = image.config_resources().filter(|(resource, _)| resource.kind == ConfigResourceKind::Topic);
    for (name, value) in topics.flat_map(|(_, settings)| settings.iter()) {
        if keys::topic_key(name).is_none_or(|key| Value::parse_stored(key, value).is_err()) {
            *ignored.entry(name).or_default() += 1;
        }
    }
    let ignored: Vec<String> =
        ignored.into_iter().map(|(name, topics)| format!("{name} ({})", plural(topics, "topic"))).collect();
    (!ignored.is_empty()).then(|| format!("Kept, but without effect: {}", ignored.join(", ")))
}
