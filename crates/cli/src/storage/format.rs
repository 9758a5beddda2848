//! Formats log directories: writes the cluster ID, the node ID and a unique directory ID.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::{CONTROLLER, Config};
use controller::{Voter, write_first_voters, write_join_marker};
use metadata::METADATA_VERSION;
use model::{BrokerId, Uuid};
use node::clock;
use storage::fs::{Fs, RealFs};
use storage::log_manager::{LogManager, LogManagerOptions, Random};
use storage::meta_properties::{META_PROPERTIES, MetaProperties};

use super::format_options::FormatOptions;
use super::levels::Levels;
use super::quorum::{QuorumBootstrap, quorum_bootstrap};
use super::scram::users;

const CLUSTER_ID_BYTES_MAX: usize = 64;

/// Formats the unformatted directories and returns the lines of a report.
///
/// # Errors
/// Fails if the options are invalid, a directory belongs to another cluster or node, or its volume is not mounted.
pub(crate) fn format(config: &Config, format_options: &FormatOptions) -> Result<Vec<String>, String> {
    server::start::check_mounted(config)?;
    let levels = Levels::of(format_options, config.feature_levels())?;
    let directory_id = random_id();
    let quorum_bootstrap = quorum_bootstrap(config, format_options, directory_id)?;
    let users = users(&format_options.scram)?;
    let fs: Arc<dyn Fs> = Arc::new(RealFs::default());
    let (mut formatted, mut empty) = (Vec::new(), Vec::new());
    for dir in directories(config) {
        match MetaProperties::load(&*fs, &dir.join(META_PROPERTIES)) {
            Ok(Some(properties)) => formatted.push((dir, properties)),
            Ok(None) => empty.push(dir),
            Err(error) => return Err(error.to_string()),
        }
    }
    let cluster_id = cluster_id(format_options, formatted.first().map(|(_, properties)| properties))?;
    check_formatted(config, &formatted, &cluster_id, format_options.ignore_formatted)?;
    if empty.is_empty() {
        return Ok(vec!["All of the log directories are already formatted.".to_owned()]);
    }
    let metadata_dir = config.metadata_log_dir();
    let node_id = BrokerId(config.node_id());
    if empty.contains(&metadata_dir) {
        levels.store(&*fs, &metadata_dir, &users)?;
        if config.has_role(CONTROLLER) && !format_options.infer_origin && joins(&quorum_bootstrap, node_id) {
            write_join_marker(&*fs, &metadata_dir)
                .map_err(|error| format!("{}: {error}", metadata_dir.display()))?;
        }
    }
    if empty.contains(&metadata_dir)
        && let QuorumBootstrap::With(voters) = &quorum_bootstrap
        && let Some(me) = voters.iter().find(|voter| voter.id == node_id)
    {
        let identity =
            MetaProperties { cluster_id: cluster_id.clone(), node_id, directory_id: Some(me.directory_id) };
        create_metadata_log(&fs, &metadata_dir, voters, &identity)?;
    }
    let options = LogManagerOptions {
        log_dirs: empty.clone(),
        metadata_log_dir: None,
        node_id,
        cluster_id: Some(cluster_id),
        random: &mut ThreadRandom,
    };
    LogManager::open(fs, options).map_err(|error| error.to_string())?;
    let line = |dir: &PathBuf| {
        let kind = if *dir == metadata_dir {
            kind_of_metadata_dir(&quorum_bootstrap, node_id)
        } else {
            "data directory"
        };
        format!("Formatting {kind} {} with {METADATA_VERSION} {}.", dir.display(), levels.metadata_version())
    };
    Ok(empty.iter().map(line).collect())
}

/// Returns whether other controllers found the quorum.
fn joins(quorum_bootstrap: &QuorumBootstrap, node_id: BrokerId) -> bool {
    match quorum_bootstrap {
        QuorumBootstrap::With(voters) => voters.iter().all(|voter| voter.id != node_id),
        QuorumBootstrap::Elsewhere => true,
        QuorumBootstrap::ByConfiguration => false,
    }
}

/// The log comes first: a directory that has an identity is complete.
fn create_metadata_log(
    fs: &Arc<dyn Fs>,
    dir: &Path,
    voters: &[Voter],
    identity: &MetaProperties,
) -> Result<(), String> {
    write_first_voters(Arc::clone(fs), dir.to_owned(), voters, clock::now).map_err(|error| {
        let log = dir.join("__cluster_metadata-0");
        format!("{}: {error}; remove it if it is left over, and format again", log.display())
    })?;
    identity.store(&**fs, &dir.join(META_PROPERTIES)).map_err(|error| error.to_string())
}

/// Describes the metadata directory in the words that Kafka's tool prints.
fn kind_of_metadata_dir(quorum_bootstrap: &QuorumBootstrap, node_id: BrokerId) -> &'static str {
    match quorum_bootstrap {
        QuorumBootstrap::With(voters) if voters.iter().any(|voter| voter.id == node_id) => {
            "dynamic metadata voter directory"
        }
        QuorumBootstrap::With(_) => "dynamic metadata directory",
        QuorumBootstrap::ByConfiguration | QuorumBootstrap::Elsewhere => "metadata directory",
    }
}

/// Returns the log directories and the metadata directory, without duplicates.
pub(crate) fn directories(config: &Config) -> Vec<PathBuf> {
    let mut directories = config.log_dirs();
    let metadata_dir = config.metadata_log_dir();
    if !directories.contains(&metadata_dir) {
        directories.push(metadata_dir);
    }
    directories
}

fn cluster_id(format_options: &FormatOptions, formatted: Option<&MetaProperties>) -> Result<String, String> {
    let Some(requested) = &format_options.cluster_id else {
        return Ok(formatted.map_or_else(|| random_id().to_string(), |known| known.cluster_id.clone()));
    };
    let fits = (1..=CLUSTER_ID_BYTES_MAX).contains(&requested.len())
        && requested.bytes().all(|byte| byte.is_ascii_graphic());
    if fits {
        Ok(requested.clone())
    } else {
        Err(format!(
            "--cluster-id {requested:?} is not a valid id: use up to {CLUSTER_ID_BYTES_MAX} letters and digits, such \
             as the output of `ottla storage random-uuid`"
        ))
    }
}

fn check_formatted(
    config: &Config,
    formatted: &[(PathBuf, MetaProperties)],
    cluster_id: &str,
    ignore_formatted: bool,
) -> Result<(), String> {
    for (dir, MetaProperties { cluster_id: found, node_id, .. }) in formatted {
        let path = dir.join(META_PROPERTIES);
        if found != cluster_id {
            let path = path.display();
            return Err(format!("Invalid cluster.id in: {path}. Expected {cluster_id}, but read {found}"));
        }
        if node_id.0 != config.node_id() {
            let (path, expected) = (path.display(), config.node_id());
            return Err(format!("Invalid node.id in: {path}. Expected {expected}, but read {}", node_id.0));
        }
        if !ignore_formatted {
            return Err(format!(
                "Log directory {} is already formatted. Use --ignore-formatted to ignore this directory and format \
                 the others.",
                dir.display()
            ));
        }
    }
    Ok(())
}

/// Generates an ID as Kafka does: 22 base64 characters that do not start with a dash.
pub(super) fn random_id() -> Uuid {
    Uuid::generate(rand::random)
}

#[derive(Debug)]
struct ThreadRandom;

impl Random for ThreadRandom {
    fn next_u128(&mut self) -> u128 {
        rand::random()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(dir: &std::path::Path, more: &[(&str, &str)]) -> Config {
        let dirs = format!("{},{}", dir.join("a").display(), dir.join("b").display());
        Config::from_pairs(&[&[("log.dirs", &*dirs), ("node.id", "1")], more].concat()).unwrap()
    }

    fn with_id(id: &str) -> FormatOptions {
        FormatOptions { cluster_id: Some(id.to_owned()), ..FormatOptions::default() }
    }

    #[test]
    fn directories_are_formatted_once_and_for_one_cluster_and_node() {
        let dir = tempfile::tempdir().unwrap();
        let config = config(dir.path(), &[]);
        let lines = format(&config, &with_id("mine")).unwrap();
        let [a, b] = ["a", "b"].map(|name| dir.path().join(name).display().to_string());
        assert_eq!(
            lines,
            [
                format!("Formatting metadata directory {a} with metadata.version 4.4-IV2."),
                format!("Formatting data directory {b} with metadata.version 4.4-IV2.")
            ]
        );
        let again = format(&config, &with_id("mine")).unwrap_err();
        assert!(again.starts_with(&format!("Log directory {a} is already formatted.")), "{again}");
        let ignoring = FormatOptions { ignore_formatted: true, ..with_id("mine") };
        assert_eq!(
            format(&config, &ignoring).unwrap(),
            ["All of the log directories are already formatted."]
        );
        let other =
            format(&config, &FormatOptions { ignore_formatted: true, ..with_id("other") }).unwrap_err();
        assert_eq!(
            other,
            format!("Invalid cluster.id in: {a}/meta.properties. Expected other, but read mine")
        );
        std::fs::remove_file(dir.path().join("b/meta.properties")).unwrap();
        let lines =
            format(&config, &FormatOptions { ignore_formatted: true, ..FormatOptions::default() }).unwrap();
        assert_eq!(lines, [format!("Formatting data directory {b} with metadata.version 4.4-IV2.")]);
        let found = super::super::info::info(&config).unwrap();
        assert!(found.last().unwrap().starts_with("Found metadata: {cluster.id=mine, "), "{found:?}");
    }

    #[test]
    fn invalid_options_are_rejected_before_writing() {
        let dir = tempfile::tempdir().unwrap();
        let config = config(dir.path(), &[]);
        let cases = [
            FormatOptions { release_version: Some("4.5".to_owned()), ..FormatOptions::default() },
            FormatOptions { features: vec!["no.such=1".to_owned()], ..FormatOptions::default() },
            FormatOptions { features: vec!["metadata.version".to_owned()], ..FormatOptions::default() },
            FormatOptions { scram: vec!["SCRAM-SHA-256=[name=a]".to_owned()], ..FormatOptions::default() },
            FormatOptions {
                initial_controllers: Some("1@h:9093:abc".to_owned()),
                ..FormatOptions::default()
            },
            FormatOptions { standalone: true, ..FormatOptions::default() },
            with_id("two words"),
            with_id(""),
        ];
        for format_options in cases {
            let refused = format(&config, &format_options).unwrap_err();
            assert!(refused.len() > 20 && !dir.path().join("a").exists(), "{format_options:?}: {refused}");
        }
        let fine = FormatOptions {
            release_version: Some("3.9".to_owned()),
            features: vec!["transaction.version=1".to_owned()],
            ..FormatOptions::default()
        };
        assert_eq!(format(&config, &fine).unwrap().len(), 2);
    }
}
