//! Reports mounts that do not work as their user expects.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use config::Config;
use platform::process::user_id;

use super::data_dir::{self, DataDirs};
use crate::storage::format::directories;

/// The directory whose scripts Bitnami's image runs before its first start.
const INIT_SCRIPTS_DIR: &str = "/docker-entrypoint-initdb.d";

pub(super) fn log_skipped_init_scripts() {
    for entry in fs::read_dir(INIT_SCRIPTS_DIR).into_iter().flatten().flatten() {
        // Kubernetes keeps a mounted ConfigMap's versions in hidden entries.
        if !entry.file_name().as_encoded_bytes().starts_with(b".") {
            tracing::warn!(
                script = %entry.path().display(),
                "skipped an init script; run it in a separate container once the broker is healthy"
            );
        }
    }
}

/// Checks for data directories that belong to another user. Docker creates a missing bind mount as root.
///
/// # Errors
/// No directory is writable. If only some are, the node decides whether it can run without the others.
pub(super) fn check_owners(config: &Config, data_dirs: &DataDirs) -> Result<(), String> {
    let problems: Option<Vec<String>> =
        directories(config).iter().map(|dir| ownership_problem(dir, data_dirs)).collect();
    problems.map_or(Ok(()), |problems| Err(problems.join("\n")))
}

fn ownership_problem(dir: &Path, data_dirs: &DataDirs) -> Option<String> {
    let (existing, owner) = dir.ancestors().find_map(|dir| Some((dir, dir.metadata().ok()?.uid())))?;
    let user = user_id();
    if owner == user || !is_write_denied(existing) {
        return None;
    }
    let remedy = if data_dirs.holder(existing).is_some() {
        format!("run `chown -R {user}` on the mounted directory, or run the container as user {owner}")
    } else {
        format!("keep the data in {}, or mount a directory that belongs to user {user}", data_dir::DEFAULT)
    };
    Some(format!(
        "failed to write to {}: {} belongs to user {owner}, and the container runs as user {user}\n    {remedy}",
        dir.display(),
        existing.display()
    ))
}

/// Tries to create a file, because groups, ACLs and capabilities count as well as the owner.
fn is_write_denied(dir: &Path) -> bool {
    let probe = dir.join(".write-test");
    let written = File::create(&probe).and_then(|_| fs::remove_file(&probe));
    written.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}
