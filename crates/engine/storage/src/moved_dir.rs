//! Renames partition directories, even where the file system cannot. overlayfs refuses (EXDEV) to rename a
//! directory in a lower layer, as found in a container whose image includes data.

use std::io;
use std::path::Path;

use crate::checkpoint::with_suffix;
use crate::fs::{Fs, Open, copy_range};
use crate::partition_metadata::PARTITION_METADATA;

/// Suffix of an incomplete copy, which is never mistaken for a log. New directory names must leave room for
/// it.
pub(crate) const UNFINISHED_SUFFIX: &str = ".part";

/// Renames a directory of files, falling back to a copy, which is slow and needs disk space. The caller must
/// sync the parent directory.
///
/// # Errors
/// Both directories may then exist, each of them complete.
pub(crate) fn rename_dir(fs: &dyn Fs, from: &Path, to: &Path) -> io::Result<()> {
    match fs.rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {}
        renamed => return renamed,
    }
    tracing::info!(from = %from.display(), to = %to.display(), "copying a directory, because it cannot be renamed across file systems");
    let unfinished = with_suffix(to, UNFINISHED_SUFFIX);
    if fs.exists(&unfinished) {
        fs.remove_dir_all(&unfinished)?;
    }
    fs.create_dir_all(&unfinished)?;
    for name in fs.read_dir(from)? {
        copy_file(fs, &from.join(&name), &unfinished.join(&name))?;
    }
    fs.sync_dir(&unfinished)?;
    fs.rename(&unfinished, to)?;
    to.parent().map_or(Ok(()), |parent| fs.sync_dir(parent))?;
    remove_log_dir(fs, from)
}

fn copy_file(fs: &dyn Fs, from: &Path, to: &Path) -> io::Result<()> {
    let (source, copy) = (fs.open(from, Open::Read)?, fs.open(to, Open::CreateNew)?);
    copy_range(&*source, (0, source.len()?), &*copy, 0)?;
    copy.sync_data()
}

/// Renames a directory to `to` for later removal. If it cannot be renamed, removes it immediately and returns
/// false.
///
/// # Errors
/// The directory may still exist, with its topic ID.
pub(crate) fn rename_or_remove(fs: &dyn Fs, from: &Path, to: &Path) -> io::Result<bool> {
    match fs.rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
            remove_log_dir(fs, from).map(|()| false)
        }
        renamed => renamed.map(|()| true),
    }
}

/// Removes a log's directory. The topic ID file goes last, so that anything left by a crash can still be
/// identified.
pub(crate) fn remove_log_dir(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    for name in fs.read_dir(dir)?.iter().filter(|name| *name != PARTITION_METADATA) {
        fs.remove_file(&dir.join(name))?;
    }
    fs.sync_dir(dir)?;
    fs.remove_dir_all(dir)
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;
    use std::path::Path;

    use super::{rename_dir, rename_or_remove};
    use crate::fs::{Fs, Open};
    use crate::sim_fs::SimFs;

    fn disk() -> SimFs {
        let fs = SimFs::new();
        fs.create_dir_all(Path::new("/a/t-0")).unwrap();
        for name in ["1.log", "partition.metadata"] {
            let file = fs.open(&Path::new("/a/t-0").join(name), Open::CreateNew).unwrap();
            file.write_at(&[IoSlice::new(name.as_bytes())], 0).unwrap();
        }
        fs.sync_all();
        fs.fix_dirs();
        fs
    }

    fn is_whole(fs: &SimFs, dir: &str) -> bool {
        let len = |name| fs.file_len(&Path::new(dir).join(name)).ok();
        len("1.log") == Some(5) && len("partition.metadata") == Some(18)
    }

    #[test]
    fn a_directory_that_cannot_be_renamed_is_copied_whole_whatever_fails_meanwhile() {
        for failing in 0..20 {
            let fs = disk();
            fs.fail_operation(failing, platform::Errno::NOSPC);
            let renamed = rename_dir(&fs, Path::new("/a/t-0"), Path::new("/a/t-0-stray"));
            for image in (0..20).map(|seed| fs.crash(seed)).chain([fs.clone()]) {
                assert!(is_whole(&image, "/a/t-0") || is_whole(&image, "/a/t-0-stray"), "{failing}");
                assert!(renamed.is_err() || is_whole(&image, "/a/t-0-stray"), "{failing}");
            }
            fs.heal();
            if !fs.exists(Path::new("/a/t-0-stray")) {
                rename_dir(&fs, Path::new("/a/t-0"), Path::new("/a/t-0-stray")).unwrap();
            }
            assert!(is_whole(&fs, "/a/t-0-stray"));
        }
    }

    #[test]
    fn unrenamable_directory_is_removed_at_once_and_its_topic_id_last() {
        for failing in 0..5 {
            let fs = disk();
            fs.fail_operation(failing, platform::Errno::IO);
            let taken = rename_or_remove(&fs, Path::new("/a/t-0"), Path::new("/a/t-0-delete"));
            let is_there = fs.exists(Path::new("/a/t-0/1.log"));
            assert!(!is_there || fs.exists(Path::new("/a/t-0/partition.metadata")));
            assert!(taken.is_err() || !fs.exists(Path::new("/a/t-0")));
        }
    }
}
