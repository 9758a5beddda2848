//! The modes of a node's files and directories.
//!
//! Other users get no access. The group gets what the umask allows, because query engines read a node's tables through it. The metadata
//! holds passwords, so it is for the owner only.
//!
//! Modes are passed with each creation, because a node that runs inside another program does not own the umask.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, lchown};
use std::path::Path;

use platform::process::{group_id, user_id};

use crate::checkpoint::RECOVERY_POINT_CHECKPOINT;
use crate::log_manager::parse_dir_name;

const GROUP: u32 = 0o070;
const OTHERS: u32 = 0o007;
/// Marks a directory that is meant for all users, such as `/tmp`.
const STICKY: u32 = 0o1000;
const ROOT: u32 = 0;

/// Returns whether the process runs as OpenShift runs containers: in group 0, with a user ID that can differ at the next start.
/// The group then needs all of the owner's permissions, also for the metadata.
#[must_use]
pub fn is_arbitrary_user() -> bool {
    user_id() != ROOT && group_id() == ROOT
}

/// Returns whether this entry of a log directory is the metadata log, an archived one, or the cluster's first records.
fn is_metadata(name: &[u8]) -> bool {
    let suffix = name.strip_prefix(b"__cluster_metadata-0");
    suffix.is_some_and(|suffix| matches!(suffix, [] | [b'.', ..])) || name == b"bootstrap.checkpoint"
}

/// Returns the permission bits that `path` must not have.
fn forbidden_bits(path: &Path) -> u32 {
    let has_secrets = path.iter().any(|name| is_metadata(name.as_encoded_bytes()));
    if has_secrets && !is_arbitrary_user() { GROUP | OTHERS } else { OTHERS }
}

/// Returns the mode with which to create a file.
#[must_use]
pub fn file_mode(path: &Path) -> u32 {
    0o666 & !forbidden_bits(path)
}

/// Creates a directory for data, unless it exists.
///
/// # Errors
/// The OS error, also if the parent is missing.
pub fn create_dir(path: &Path) -> io::Result<()> {
    match DirBuilder::new().mode(0o777 & !forbidden_bits(path)).create(path) {
        Err(_) if path.is_dir() => Ok(()),
        created => created,
    }
}

/// Like [`create_dir`], and creates missing parents. They get the usual mode, because they may lead to other users' files too.
///
/// # Errors
/// The OS error.
pub fn create_dir_all(path: &Path) -> io::Result<()> {
    create_dir(path).or_else(|error| match path.parent() {
        Some(parent) if error.kind() == io::ErrorKind::NotFound => {
            fs::create_dir_all(parent).and_then(|()| create_dir(path))
        }
        _ => Err(error),
    })
}

/// Gives an entry that root has just created to the owner of its directory. After `sudo ottla storage …`, the node could not read it otherwise.
pub(super) fn inherit_owner(path: &Path) {
    if user_id() == ROOT
        && let Some(Ok(parent)) = path.parent().map(fs::metadata)
        && parent.uid() != ROOT
    {
        // This fails on file systems without owners.
        drop(lchown(path, Some(parent.uid()), Some(parent.gid())));
    }
}

/// Removes the forbidden permissions of an existing file or directory. Returns whether it had any.
///
/// # Errors
/// The OS error, typically because it belongs to another user.
pub fn restrict(path: &Path) -> io::Result<bool> {
    let mode = fs::metadata(path)?.mode() & 0o7777;
    let restricted = mode & !forbidden_bits(path);
    if restricted != mode {
        fs::set_permissions(path, Permissions::from_mode(restricted))?;
    }
    Ok(restricted != mode)
}

/// Closes a directory that an operator has provided, and so everything below it. `is_data` selects the entries that are ours.
///
/// A directory that belongs to another user, is sticky, or has other programs' subdirectories keeps its mode. In that case this returns the
/// names of our entries, which the caller must restrict instead.
///
/// # Errors
/// The directory cannot be listed.
pub fn restrict_root(dir: &Path, is_data: impl Fn(&str) -> bool) -> io::Result<Vec<String>> {
    let mode = fs::metadata(dir)?.mode();
    if mode & OTHERS == 0 {
        return Ok(Vec::new());
    }
    let (data, rest): (Vec<_>, Vec<_>) = names(dir)?.into_iter().partition(|name| is_data(name));
    let is_foreign = |name: &String| name != "lost+found" && dir.join(name).is_dir();
    if mode & STICKY != 0 || rest.iter().any(is_foreign) || restrict(dir).is_err() {
        return Ok(data);
    }
    tracing::info!(dir = %dir.display(), "removed other users' access to a data directory");
    Ok(Vec::new())
}

/// Restricts these entries of `dir` in order, and warns of those that stay open.
pub fn restrict_entries(dir: &Path, names: &[String]) {
    // Whoever can write to `dir` could point a link at any file of ours.
    let paths = names.iter().map(|name| dir.join(name)).filter(|path| !path.is_symlink());
    let is_open = |path: &Path| fs::metadata(path).is_ok_and(|it| it.mode() & OTHERS != 0);
    let mut failures =
        paths.filter_map(|path| Some((restrict(&path).err().filter(|_| is_open(&path))?, path)));
    if let Some((error, path)) = failures.next() {
        let count = 1 + failures.count();
        if is_open(dir) {
            tracing::warn!(path = %path.display(), count, %error, "failed to remove other users' access to data; run `chmod o=` on its directory");
        }
    }
}

/// Restricts a log directory that Apache Kafka, an earlier release or an operator has left open.
pub(super) fn restrict_log_dir(dir: &Path) -> io::Result<()> {
    let mut entries = restrict_root(dir, is_of_log_dir)?;
    let mut metadata = names(dir)?;
    metadata.retain(|name| is_metadata(name.as_bytes()));
    restrict_entries(dir, &metadata);
    // Every program that uses the directory replaces this checkpoint, and we restrict it last. So its mode tells whether
    // the partitions have been restricted, and a normal start does not visit them.
    if !fs::metadata(dir.join(RECOVERY_POINT_CHECKPOINT)).is_ok_and(|it| it.mode() & OTHERS == 0) {
        entries.sort_by_key(|name| name == RECOVERY_POINT_CHECKPOINT);
        restrict_entries(dir, &entries);
    }
    Ok(())
}

/// Returns whether this entry of a log directory has records, secrets or the names of topics.
fn is_of_log_dir(name: &str) -> bool {
    parse_dir_name(name).is_some()
        || is_metadata(name.as_bytes())
        || name == "tables"
        || ["-delete", "-stray", "-future", "-checkpoint"].iter().any(|suffix| name.ends_with(suffix))
        || [".flush-journal", ".log-state", ".scrub", ".unverified"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
}

fn names(dir: &Path) -> io::Result<Vec<String>> {
    fs::read_dir(dir)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::{Fs as _, Open, RealFs};

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o7777
    }

    fn set_mode(path: &Path, mode: u32) {
        fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    }

    /// Returns a directory with this mode, whose entries are open to all. The names of subdirectories end in a slash.
    fn open_dir(mode: u32, names: &[&str]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for name in names {
            let path = dir.path().join(name);
            if name.ends_with('/') { fs::create_dir(&path) } else { fs::write(&path, "") }.unwrap();
            set_mode(&path, 0o755);
        }
        set_mode(dir.path(), mode);
        dir
    }

    #[test]
    fn new_data_is_closed_to_others_and_new_metadata_to_the_group_too() {
        let root = tempfile::tempdir().unwrap();
        let fs = RealFs::default();
        for (name, forbidden) in [
            ("t-0", OTHERS),
            ("__cluster_metadata-0", GROUP | OTHERS),
            ("__cluster_metadata-0.ottla-stray", GROUP | OTHERS),
        ] {
            let dir = root.path().join("log").join(name);
            fs.create_dir_all(&dir).unwrap();
            fs.open(&dir.join("file"), Open::CreateNew).unwrap();
            assert_eq!((mode(&dir) | mode(&dir.join("file"))) & forbidden, 0, "{name}");
        }
        assert_eq!(file_mode(Path::new("/log/__cluster_metadata-0x-0/file")), 0o660);
    }

    #[test]
    fn closing_a_log_directory_keeps_the_group_and_does_not_visit_its_partitions() {
        let names = [
            "t-0/",
            "lost+found/",
            "__cluster_metadata-0/",
            "__cluster_metadata-0.kafka-stray/",
            "bootstrap.checkpoint",
        ];
        let dir = open_dir(0o2775, &names);
        restrict_log_dir(dir.path()).unwrap();
        assert_eq!(mode(dir.path()), 0o2770);
        assert_eq!(names.map(|name| mode(&dir.path().join(name))), [0o755, 0o755, 0o700, 0o700, 0o700]);
    }

    #[test]
    fn in_a_shared_directory_only_our_entries_are_closed_and_only_once() {
        for (root_mode, foreign) in [(0o1777, "notes"), (0o755, "postgres/")] {
            let names = ["t-0/", "tables/", ".flush-journal.0", RECOVERY_POINT_CHECKPOINT, foreign];
            let dir = open_dir(root_mode, &names);
            let path = |name: &str| dir.path().join(name);
            std::os::unix::fs::symlink(path(foreign), path("link-0")).unwrap();
            restrict_log_dir(dir.path()).unwrap();
            assert_eq!(mode(dir.path()), root_mode);
            assert_eq!(names.map(|name| mode(&path(name))), [0o750, 0o750, 0o750, 0o750, 0o755]);

            set_mode(&path("t-0"), 0o755);
            restrict_log_dir(dir.path()).unwrap();
            assert_eq!(mode(&path("t-0")), 0o755);
            // Another program has used the directory.
            set_mode(&path(RECOVERY_POINT_CHECKPOINT), 0o644);
            restrict_log_dir(dir.path()).unwrap();
            assert_eq!(mode(&path("t-0")), 0o750);
        }
    }
}
