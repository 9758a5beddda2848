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
pub(crate) fn is_metadata(name: &[u8]) -> bool {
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
    let is_open = |path: &Path| path.exists() && !is_closed(path);
    let mut failures =
        paths.filter_map(|path| Some((restrict(&path).err().filter(|_| is_open(&path))?, path)));
    if let Some((error, path)) = failures.next() {
        let count = 1 + failures.count();
        if is_open(dir) {
            tracing::warn!(path = %path.display(), count, %error, "failed to remove other users' access to data; run `chmod o=` on its directory");
        }
    }
}

/// Returns whether `path` exists, and gives other users no access.
pub(crate) fn is_closed(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|it| it.mode() & OTHERS == 0)
}

fn names(dir: &Path) -> io::Result<Vec<String>> {
    fs::read_dir(dir)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}
