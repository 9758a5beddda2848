//! Closes a log directory that Apache Kafka, format 8 or an operator has left open to other users.

use std::io;
use std::path::Path;

use crate::checkpoint::RECOVERY_POINT_CHECKPOINT;
use crate::fs::{Fs, access};
use crate::log_manager::parse_dir_name;

/// Removes the permissions that [`access`] forbids, as far as this user may. A failure does not prevent the start.
pub(super) fn restrict(fs: &dyn Fs, dir: &Path) {
    if fs.has_modes()
        && let Err(error) = try_restrict(fs, dir)
    {
        tracing::warn!(log_dir = %dir.display(), %error, "failed to remove other users' access to a log directory");
    }
}

fn try_restrict(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    let mut entries = access::restrict_root(dir, is_of_log_dir)?;
    let mut metadata = fs.read_dir(dir)?;
    metadata.retain(|name| access::is_metadata(name.as_bytes()));
    access::restrict_entries(dir, &metadata);
    // Every program that uses the directory replaces this checkpoint, and we restrict it last. So its mode tells whether
    // the partitions have been restricted, and a normal start does not visit them.
    if !access::is_closed(&dir.join(RECOVERY_POINT_CHECKPOINT)) {
        entries.sort_by_key(|name| name == RECOVERY_POINT_CHECKPOINT);
        access::restrict_entries(dir, &entries);
    }
    Ok(())
}

/// Returns whether this entry of a log directory has records, secrets or the names of topics.
fn is_of_log_dir(name: &str) -> bool {
    parse_dir_name(name).is_some()
        || access::is_metadata(name.as_bytes())
        || name == "tables"
        || ["-delete", "-stray", "-future", "-checkpoint"].iter().any(|suffix| name.ends_with(suffix))
        || [".flush-journal", ".log-state", ".scrub", ".unverified"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

    use super::*;
    use crate::fs::{Open, RealFs};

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
        for (name, forbidden) in
            [("t-0", 0o007), ("__cluster_metadata-0", 0o077), ("__cluster_metadata-0.ottla-stray", 0o077)]
        {
            let dir = root.path().join("log").join(name);
            fs.create_dir_all(&dir).unwrap();
            fs.open(&dir.join("file"), Open::CreateNew).unwrap();
            assert_eq!((mode(&dir) | mode(&dir.join("file"))) & forbidden, 0, "{name}");
        }
        assert_eq!(access::file_mode(Path::new("/log/__cluster_metadata-0x-0/file")), 0o660);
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
        restrict(&RealFs::default(), dir.path());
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
            restrict(&RealFs::default(), dir.path());
            assert_eq!(mode(dir.path()), root_mode);
            assert_eq!(names.map(|name| mode(&path(name))), [0o750, 0o750, 0o750, 0o750, 0o755]);

            set_mode(&path("t-0"), 0o755);
            restrict(&RealFs::default(), dir.path());
            assert_eq!(mode(&path("t-0")), 0o755);
            // Another program has used the directory.
            set_mode(&path(RECOVERY_POINT_CHECKPOINT), 0o644);
            restrict(&RealFs::default(), dir.path());
            assert_eq!(mode(&path("t-0")), 0o750);
        }
    }
}
