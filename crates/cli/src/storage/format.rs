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

use super::levels::Levels;
use super::quorum::{Beginning, beginning};
use super::scram::users;
use super::wish::Wish;

const CLUSTER_ID_BYTES_MAX: usize = 64;

/// Formats the unformatted directories and returns the lines of a report.
///
/// # Errors
/// Fails if the options are invalid or a directory belongs to another cluster or node.
pub(crate) fn format(config: &Config, wish: &Wish) -> Result<Vec<String>, String> {
    let levels = Levels::of(wish, config.feature_levels())?;
    let directory_id = random_id();
    let beginning = beginning(config, wish, directory_id)?;
    let users = users(&wish.scram)?;
    let fs: Arc<dyn Fs> = Arc::new(RealFs::default());
    let (mut formatted, mut empty) = (Vec::new(), Vec::new());
    for dir in directories(config) {
        match MetaProperties::load(&*fs, &dir.join(META_PROPERTIES)) {
            Ok(Some(properties)) => formatted.push((dir, properties)),
            Ok(None) => empty.push(dir),
            Err(error) => return Err(error.to_string()),
        }
    }
    let cluster_id = cluster_id(wish, formatted.first().map(|(_, properties)| properties))?;
    check_formatted(config, &formatted, &cluster_id, wish.ignore_formatted)?;
    if empty.is_empty() {
        return Ok(vec!["All of the log directories are already formatted.".to_owned()]);
    }
    let metadata_dir = config.metadata_log_dir();
    let node_id = BrokerId(config.node_id());
    if empty.contains(&metadata_dir) {
        levels.store(&*fs, &metadata_dir, &users)?;
        if config.has_role(CONTROLLER) && !wish.infer_origin && joins(&beginning, node_id) {
            write_join_marker(&*fs, &metadata_dir)
                .map_err(|error| format!("{}: {error}", metadata_dir.display()))?;
        }
    }
    if empty.contains(&metadata_dir)
        && let Beginning::With(voters) = &beginning
        && let Some(me) = voters.iter().find(|voter| voter.id == node_id)
    {
        let identity =
            MetaProperties { cluster_id: cluster_id.clone(), node_id, directory_id: Some(me.directory_id) };
        begin_log(&fs, &metadata_dir, voters, &identity)?;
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
        let kind =
            if *dir == metadata_dir { kind_of_metadata_dir(&beginning, node_id) } else { "data directory" };
        format!("Formatting {kind} {} with {METADATA_VERSION} {}.", dir.display(), levels.metadata_version())
    };
    Ok(empty.iter().map(line).collect())
}

/// Returns whether other controllers found the quorum.
fn joins(beginning: &Beginning, node_id: BrokerId) -> bool {
    match beginning {
        Beginning::With(voters) => voters.iter().all(|voter| voter.id != node_id),
        Beginning::Elsewhere => true,
        Beginning::ByConfiguration => false,
    }
}

/// The log comes first: a directory that has an identity is complete.
fn begin_log(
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
fn kind_of_metadata_dir(beginning: &Beginning, node_id: BrokerId) -> &'static str {
    match beginning {
        Beginning::With(voters) if voters.iter().any(|voter| voter.id == node_id) => {
            "dynamic metadata voter directory"
        }
        Beginning::With(_) => "dynamic metadata directory",
        Beginning::ByConfiguration | Beginning::Elsewhere => "metadata directory",
    }
}

/// Returns the log directories and the metadata directory, without duplicates.
pub(super) fn directories(config: &Config) -> Vec<PathBuf> {
    let mut directories = config.log_dirs();
    let metadata_dir = config.metadata_log_dir();
    if !directories.contains(&metadata_dir) {
        directories.push(metadata_dir);
    }
    directories
}

fn cluster_id(wish: &Wish, formatted: Option<&MetaProperties>) -> Result<String, String> {
    let Some(asked) = &wish.cluster_id else {
        return Ok(formatted.map_or_else(|| random_id().to_string(), |known| known.cluster_id.clone()));
    };
    let fits = (1..=CLUSTER_ID_BYTES_MAX).contains(&asked.len())
        && asked.bytes().all(|byte| byte.is_ascii_graphic());
    if fits {
        Ok(asked.clone())
    } else {
        Err(format!(
            "--cluster-id {asked:?} is not a valid id: use up to {CLUSTER_ID_BYTES_MAX} letters and digits, such \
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
    loop {
        if let Some(id) = Uuid::from_random(rand::random())
            && !id.to_string().starts_with('-')
        {
            return id;
        }
    }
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

    fn with_id(id: &str) -> Wish {
        Wish { cluster_id: Some(id.to_owned()), ..Wish::default() }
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
        let ignoring = Wish { ignore_formatted: true, ..with_id("mine") };
        assert_eq!(
            format(&config, &ignoring).unwrap(),
            ["All of the log directories are already formatted."]
        );
        let other = format(&config, &Wish { ignore_formatted: true, ..with_id("other") }).unwrap_err();
        assert_eq!(
            other,
            format!("Invalid cluster.id in: {a}/meta.properties. Expected other, but read mine")
        );
        std::fs::remove_file(dir.path().join("b/meta.properties")).unwrap();
        let lines = format(&config, &Wish { ignore_formatted: true, ..Wish::default() }).unwrap();
        assert_eq!(lines, [format!("Formatting data directory {b} with metadata.version 4.4-IV2.")]);
        let found = super::super::info::info(&config).unwrap();
        assert!(found.last().unwrap().starts_with("Found metadata: {cluster.id=mine, "), "{found:?}");
    }

    #[test]
    fn what_cannot_be_had_is_refused_before_anything_is_written() {
        let dir = tempfile::tempdir().unwrap();
        let config = config(dir.path(), &[]);
        let wishes = [
            Wish { release_version: Some("4.5".to_owned()), ..Wish::default() },
            Wish { features: vec!["no.such=1".to_owned()], ..Wish::default() },
            Wish { features: vec!["metadata.version".to_owned()], ..Wish::default() },
            Wish { scram: vec!["SCRAM-SHA-256=[name=a]".to_owned()], ..Wish::default() },
            Wish { initial_controllers: Some("1@h:9093:abc".to_owned()), ..Wish::default() },
            Wish { standalone: true, ..Wish::default() },
            with_id("two words"),
            with_id(""),
        ];
        for wish in wishes {
            let refused = format(&config, &wish).unwrap_err();
            assert!(refused.len() > 20 && !dir.path().join("a").exists(), "{wish:?}: {refused}");
        }
        let fine = Wish {
            release_version: Some("3.9".to_owned()),
            features: vec!["transaction.version=1".to_owned()],
            ..Wish::default()
        };
        assert_eq!(format(&config, &fine).unwrap().len(), 2);
    }
}
