//! Prepares the first controller's volume, so that the node itself never founds a cluster.
//!
//! A controller without a metadata log founds one if `controller.quorum.bootstrap.servers` lists no other controller. That list shrinks
//! with the number of pods, so the decision is made here, once, and stored on the volume.

use std::io;
use std::path::Path;

use config::{Config, Sources, keys};
use controller::write_join_marker;
use storage::fs::{Fs as _, RealFs};

use super::founding::Decision;
use super::pod::controller_hosts;
use crate::storage::format::format;
use crate::storage::format_options::FormatOptions;

const METADATA_LOG: &str = "__cluster_metadata-0";

/// Carries out `decision`. `config` was loaded from `sources`.
pub(super) fn prepare(decision: Decision, config: &Config, sources: &Sources) -> Result<(), String> {
    let dir = config.metadata_log_dir();
    let failed = |error: io::Error| format!("failed to prepare {}: {error}", dir.display());
    match decision {
        Decision::Found => {
            tracing::info!("no pod has data; founding a new cluster");
            found(&dir, sources).map_err(failed)
        }
        Decision::Join if dir.join(METADATA_LOG).try_exists().map_err(failed)? => Ok(()),
        Decision::Join if controller_hosts(config).len() == 1 => Err(
            "the only controller has no metadata log, but a cluster exists: restore this pod's volume from a \
             backup, install with the former controllers, or delete all volumes to start a new cluster"
                .to_owned(),
        ),
        Decision::Join => {
            tracing::info!("this pod has no metadata log, but a cluster exists; joining it");
            write_join_marker(&RealFs::default(), &dir).map_err(failed)
        }
    }
}

/// Formats a directory beside `dir` and renames it. A half-formatted `dir` would look like the remains of a cluster.
fn found(dir: &Path, sources: &Sources) -> io::Result<()> {
    let (fs, staging) = (RealFs::default(), dir.with_added_extension("founding"));
    if staging.try_exists()? {
        fs.remove_dir_all(&staging)?;
    }
    let mut sources = sources.clone();
    sources.overrides.push(format!("{}={}", keys::LOG_DIRS, staging.display()));
    sources.overrides.push(format!("{}={}", keys::METADATA_LOG_DIR, staging.display()));
    let config = Config::load(&sources).map_err(|errors| io::Error::other(errors.to_string()))?;
    format(&config, &FormatOptions { standalone: true, ..FormatOptions::default() })
        .map_err(io::Error::other)?;
    // This fails if `dir` has any entry.
    std::fs::rename(&staging, dir)?;
    dir.parent().map_or(Ok(()), |parent| fs.sync_dir(parent))
}

#[cfg(test)]
mod tests {
    use controller::JOIN_MARKER;

    use super::*;

    const ALONE: &str = "127.0.0.1:9093";
    const WITH_OTHERS: &str = "127.0.0.1:9093,127.0.0.2:9093";

    fn prepared(dir: &Path, decision: Decision, controllers: &str) -> Result<(), String> {
        let overrides = vec![
            format!("log.dirs={}", dir.display()),
            format!("controller.quorum.bootstrap.servers={controllers}"),
            "process.roles=controller".to_owned(),
            "node.id=1000".to_owned(),
            "listeners=CONTROLLER://127.0.0.1:9093".to_owned(),
            "controller.listener.names=CONTROLLER".to_owned(),
        ];
        let sources = Sources { overrides, ..Sources::default() };
        prepare(decision, &Config::load(&sources).unwrap(), &sources)
    }

    #[test]
    fn an_interrupted_founding_is_repeated_and_a_finished_one_is_kept() {
        let volume = tempfile::tempdir().unwrap();
        let (dir, staging) = (volume.path().join("log"), volume.path().join("log.founding"));
        std::fs::create_dir_all(staging.join(METADATA_LOG)).unwrap();
        std::fs::write(staging.join("meta.properties"), "cut off").unwrap();
        assert_eq!(prepared(&dir, Decision::Found, ALONE), Ok(()));
        assert!(dir.join(METADATA_LOG).exists() && !staging.exists());

        let identity = std::fs::read(dir.join("meta.properties")).unwrap();
        assert_eq!(prepared(&dir, Decision::Join, ALONE), Ok(()));
        assert!(prepared(&dir, Decision::Found, ALONE).is_err());
        assert_eq!(std::fs::read(dir.join("meta.properties")).unwrap(), identity);
        assert!(!dir.join(JOIN_MARKER).exists());
    }

    #[test]
    fn the_only_controller_does_not_start_with_partitions_but_no_metadata() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("orders-0")).unwrap();
        assert!(prepared(dir.path(), Decision::Join, ALONE).unwrap_err().contains("no metadata log"));
    }

    #[test]
    fn the_decision_to_join_survives_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(prepared(dir.path(), Decision::Join, WITH_OTHERS), Ok(()));
        assert!(dir.path().join(JOIN_MARKER).exists());
    }
}
