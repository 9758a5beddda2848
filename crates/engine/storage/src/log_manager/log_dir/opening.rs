//! Opens all directories of a node, and verifies that they belong to it and to one cluster.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{BrokerId, Uuid};

use super::lock::{Locked, lock, lock_existing};
use super::{LOCK_FILE, LogDir, hidden_files, meta_copy};
use crate::checkpoint::TextFileError;
use crate::fs::{Fs, WatchedFs};
use crate::log_manager::future_dir::finish_moves;
use crate::log_manager::{LogManagerError, LogManagerOptions, Random, TakeOver};
use crate::meta_properties::{META_PROPERTIES, MetaProperties};

/// The directories of a node.
pub(in crate::log_manager) struct Opened {
    /// Reports its operations to the directories' devices.
    pub(in crate::log_manager) fs: Arc<dyn Fs>,
    pub(in crate::log_manager) cluster_id: String,
    pub(in crate::log_manager) dirs: Vec<Arc<LogDir>>,
    /// May be one of `dirs`.
    pub(in crate::log_manager) metadata_dir: Option<Arc<LogDir>>,
    /// Random, so that no two processes give a future log the same name.
    pub(in crate::log_manager) first_move_id: u128,
}

/// Locks all directories, determines the cluster ID, formats the unformatted directories, and reads them all.
pub(in crate::log_manager) fn open_all(
    fs: Arc<dyn Fs>,
    options: LogManagerOptions<'_>,
    journal_dir: Option<&Path>,
    take_over: &mut TakeOver<'_>,
) -> Result<Opened, LogManagerError> {
    let LogManagerOptions { log_dirs: paths, metadata_log_dir, node_id, cluster_id, random } = options;
    let of_metadata_only = metadata_log_dir.iter().filter(|dir| !paths.contains(dir));
    let all: Vec<&PathBuf> = paths.iter().chain(of_metadata_only).collect();
    let fs = &WatchedFs::new(fs, &all);
    // Take the existing locks before anything is written to any directory.
    let held = all.iter().map(|path| lock_existing(&**fs, path)).collect::<Result<Vec<_>, _>>()?;
    let inspected = inspect_all(&**fs, &all, node_id, cluster_id.as_deref())?;
    for (path, held) in all.iter().zip(&held) {
        // The directory may be in use. The failure to lock it is reported below.
        if held.is_none() && fs.exists(&path.join(LOCK_FILE)) {
            continue;
        }
        take_over(path).map_err(|reason| LogManagerError::OfKafka { dir: (*path).clone(), reason })?;
    }
    let mut locked = Vec::with_capacity(all.len());
    let mut findings = Vec::with_capacity(all.len());
    for ((path, held), inspected) in all.into_iter().zip(held).zip(inspected) {
        findings.push(inspected.as_ref().ok().copied().flatten());
        let inspected = inspected.map_err(|source| LogManagerError::Io { path: path.clone(), source });
        locked.push(match inspected.and_then(|_| lock(&**fs, path, held)) {
            // A log directory can go offline, but the broker cannot run without the metadata directory.
            Err(LogManagerError::Io { source, .. }) if metadata_log_dir.as_ref() != Some(path) => {
                Err((path.clone(), source))
            }
            other => Ok(other?),
        });
    }
    let found = locked.iter().flatten().find_map(|dir| dir.properties.as_ref());
    let cluster_id = cluster_id
        .or_else(|| found.map(|properties| properties.cluster_id.clone()))
        .unwrap_or_else(|| new_id(random).to_string());
    for dir in locked.iter().flatten() {
        check_identity(&dir.path, dir.properties.as_ref(), node_id, &cluster_id)?;
    }
    let paths_of_logs: Vec<PathBuf> = locked.iter().flatten().map(|dir| dir.path.clone()).collect();
    for dir in &mut locked {
        let Ok(Locked { path, .. }) = dir else { continue };
        if let Err(error) = finish_moves(&**fs, path, &paths_of_logs) {
            *dir = Err((path.clone(), error));
        }
    }
    let mut dirs: Vec<Arc<LogDir>> = Vec::with_capacity(locked.len());
    for dir in locked {
        let opened = dir.and_then(|dir| {
            let path = dir.path.clone();
            identify(&**fs, &dir, node_id, &cluster_id, random)
                .map_err(|error| (path, io::Error::other(error)))
                .and_then(|id| LogDir::read(fs, dir, id, journal_dir))
        });
        dirs.push(match opened {
            Err((path, source)) if metadata_log_dir.as_ref() == Some(&path) => {
                return Err(LogManagerError::Io { path, source });
            }
            opened => Arc::new(opened.unwrap_or_else(|(path, error)| LogDir::offline(fs, path, &error))),
        });
    }
    reject_duplicate_ids(&dirs)?;
    for (dir, finding) in dirs.iter().zip(findings).filter(|(dir, _)| !dir.is_offline()) {
        finding.iter().for_each(|finding| finding.report(dir));
        if let Err(error) = meta_copy::update(&**fs, dir.path()) {
            tracing::warn!(log_dir = %dir.path().display(), %error, "failed to copy {META_PROPERTIES}");
        }
    }
    let is_of_metadata = |dir: &&Arc<LogDir>| metadata_log_dir.as_deref() == Some(dir.path());
    let metadata_dir = dirs.iter().find(is_of_metadata).cloned();
    dirs.truncate(paths.len());
    if dirs.iter().all(|dir| dir.is_offline()) {
        return Err(LogManagerError::NoneOnline);
    }
    Ok(Opened { fs: Arc::clone(fs) as _, cluster_id, dirs, metadata_dir, first_move_id: random.next_u128() })
}

/// A mismatch between the identity of a directory and its data.
#[derive(Clone, Copy)]
enum Finding {
    DamagedIdentity,
    PartialCopy,
}

impl Finding {
    fn report(self, dir: &LogDir) {
        match self {
            Self::DamagedIdentity => dir.note_damage(&dir.path().join(META_PROPERTIES).display(), "restored the file from its copy"),
            Self::PartialCopy => dir.note_damage(
                &"the directory was copied without its hidden files, so logs may lack acknowledged records unless the original had stopped cleanly",
                "treating the directory like a restored backup. `cp -a DIR/. NEW` copies all files",
            ),
        }
    }
}

/// Makes the identity of each directory agree with its data. A directory for which that fails must not be used.
fn inspect_all(
    fs: &dyn Fs,
    dirs: &[&PathBuf],
    node_id: BrokerId,
    cluster_id: Option<&str>,
) -> Result<Vec<io::Result<Option<Finding>>>, LogManagerError> {
    let restore = |dir: &&PathBuf| {
        hidden_files::remove_if_orphaned(fs, dir)?;
        Ok(meta_copy::restore(fs, dir, node_id, cluster_id).then_some(Finding::DamagedIdentity))
    };
    let restored: Vec<io::Result<_>> = dirs.iter().map(restore).collect();
    refuse_foreign(fs, dirs, node_id, cluster_id)?;
    let findings = dirs.iter().zip(restored).map(|(dir, restored)| {
        Ok(restored?.or(hidden_files::declare_if_partial_copy(fs, dir)?.then_some(Finding::PartialCopy)))
    });
    Ok(findings.collect())
}

/// Verifies that all readable directories belong to one cluster and to this node. Writes nothing.
fn refuse_foreign(
    fs: &dyn Fs,
    dirs: &[&PathBuf],
    node_id: BrokerId,
    cluster_id: Option<&str>,
) -> Result<(), LogManagerError> {
    let mut known = Vec::new();
    for dir in dirs {
        match MetaProperties::load(fs, &dir.join(META_PROPERTIES)) {
            Err(TextFileError::Io { .. }) => {}
            properties => known.extend(properties?.map(|properties| (dir, properties))),
        }
    }
    let of_first = known.first().map(|(_, properties)| &*properties.cluster_id);
    let Some(cluster_id) = cluster_id.or(of_first) else { return Ok(()) };
    known.iter().try_for_each(|(dir, properties)| check_identity(dir, Some(properties), node_id, cluster_id))
}

fn check_identity(
    dir: &Path,
    properties: Option<&MetaProperties>,
    node_id: BrokerId,
    cluster_id: &str,
) -> Result<(), LogManagerError> {
    let Some(properties) = properties else { return Ok(()) };
    let foreign = |key, found: String, expected: String| {
        Err(LogManagerError::IdentityMismatch { path: dir.join(META_PROPERTIES), key, found, expected })
    };
    if properties.cluster_id != cluster_id {
        return foreign("cluster.id", properties.cluster_id.clone(), cluster_id.to_owned());
    }
    if properties.node_id != node_id {
        return foreign("node.id", properties.node_id.0.to_string(), node_id.0.to_string());
    }
    Ok(())
}

/// Returns the directory's ID. If it has none yet, generates one and writes `meta.properties`.
fn identify(
    fs: &dyn Fs,
    dir: &Locked,
    node_id: BrokerId,
    cluster_id: &str,
    random: &mut dyn Random,
) -> Result<Uuid, TextFileError> {
    if let Some(id) = dir.properties.as_ref().and_then(|properties| properties.directory_id) {
        return Ok(id);
    }
    let id = new_id(random);
    let properties = MetaProperties { cluster_id: cluster_id.to_owned(), node_id, directory_id: Some(id) };
    properties.store(fs, &dir.path.join(META_PROPERTIES))?;
    Ok(id)
}

/// Rejects duplicate directory IDs: copies of one directory must not be used as two.
fn reject_duplicate_ids(dirs: &[Arc<LogDir>]) -> Result<(), LogManagerError> {
    let online: Vec<_> = dirs.iter().filter(|dir| !dir.is_offline()).collect();
    for (index, dir) in online.iter().enumerate() {
        if online.iter().take(index).any(|other| other.id == dir.id) {
            return Err(LogManagerError::IdentityMismatch {
                path: dir.path.join(META_PROPERTIES),
                key: "directory.id",
                found: dir.id.to_string(),
                expected: "an id that no other log directory has".to_owned(),
            });
        }
    }
    Ok(())
}

fn new_id(random: &mut dyn Random) -> Uuid {
    Uuid::generate(|| random.next_u128())
}
