//! Refuses to format a directory whose volume is not mounted. An empty mount point looks like a new disk, so the node would
//! found an empty cluster, or join as a new replica, and write to the disk below.

use std::fs;
use std::path::{Path, PathBuf};

use config::{Config, keys};
use platform::mounts::{self, Mount};
use storage::meta_properties::META_PROPERTIES;

const FSTAB: &str = "/etc/fstab";
/// The directories of the administrator's units. A vendor's unit counts only if a link in here enables it.
const UNIT_DIRS: [&str; 2] = ["/etc/systemd/system", "/run/systemd/system"];
/// Types of entries that keep no data across a reboot.
const VOLATILE_TYPES: [&str; 4] = ["tmpfs", "ramfs", "swap", "ignore"];

/// A mount point in the system's configuration.
#[derive(Debug)]
struct ListedMount {
    point: PathBuf,
    listed_in: PathBuf,
}

/// Checks the directories that a start or `ottla storage format` would initialize.
///
/// # Errors
/// One of them is beneath a mount point that the system lists but has not mounted.
pub fn check_mounted(config: &Config) -> Result<(), String> {
    let mut new_dirs = config.log_dirs();
    new_dirs.push(config.metadata_log_dir());
    // An unreadable directory is not formatted: it goes offline.
    new_dirs.retain(|dir| matches!(dir.join(META_PROPERTIES).try_exists(), Ok(false)));
    let journal_dir = config.get_optional_str(keys::OTTLA_FLUSH_JOURNAL_DIR).filter(|dir| !dir.is_empty());
    let is_unused = |dir: &PathBuf| !fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some());
    new_dirs.extend(journal_dir.map(PathBuf::from).filter(is_unused));
    if new_dirs.is_empty() {
        return Ok(());
    }
    let mounts = mounts::mounts();
    let listed = listed_mounts();
    for dir in new_dirs {
        if let Some(ListedMount { point, listed_in }) = missing_mount(&resolve(&dir), &listed, &mounts) {
            return Err(format!(
                "refusing to format {}: {} lists a volume at {}, which is not mounted\n    \
                 mount it; if the volume is gone for good, remove it from that file",
                dir.display(),
                listed_in.display(),
                point.display()
            ));
        }
    }
    Ok(())
}

/// Returns a listed mount that would hide `dir` if it were mounted.
fn missing_mount<'a>(dir: &Path, listed: &'a [ListedMount], mounts: &[Mount]) -> Option<&'a ListedMount> {
    let volumes =
        mounts.iter().filter(|mount| dir.starts_with(&mount.point) && !is_bound_to_itself(mount, mounts));
    let holder = volumes.max_by_key(|mount| mount.point.components().count())?;
    listed.iter().find(|listed| dir.starts_with(&listed.point) && !holder.point.starts_with(&listed.point))
}

/// Returns whether `mount` shows the directory that would be there without it. systemd makes such a mount for `StateDirectory=`
/// and `ReadWritePaths=`, whether or not the volume is there.
fn is_bound_to_itself(mount: &Mount, mounts: &[Mount]) -> bool {
    mounts.iter().filter(|outer| outer.device == mount.device && outer.point != mount.point).any(|outer| {
        mount.point.strip_prefix(&outer.point).is_ok_and(|relative| outer.root.join(relative) == mount.root)
    })
}

/// Makes `path` absolute, and resolves the links in the part of it that exists.
fn resolve(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let resolved = path.ancestors().find_map(|existing| {
        Some(existing.canonicalize().ok()?.join(path.strip_prefix(existing).ok()?).components().collect())
    });
    resolved.unwrap_or(path)
}

fn listed_mounts() -> Vec<ListedMount> {
    let read =
        |path: &Path| fs::read(path).map_or_default(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let in_fstab =
        fstab_points(&read(Path::new(FSTAB))).into_iter().map(|point| (point, PathBuf::from(FSTAB)));
    let in_units = unit_files().into_iter().filter_map(|unit| Some((unit_point(&read(&unit))?, unit)));
    in_fstab
        .chain(in_units)
        .map(|(point, listed_in)| ListedMount { point: resolve(&point), listed_in })
        .collect()
}

fn fstab_points(fstab: &str) -> Vec<PathBuf> {
    let points = fstab.lines().filter_map(|line| {
        let mut fields = line.split_whitespace();
        let source = fields.next().filter(|source| !source.starts_with('#'))?;
        let point = fields.next().filter(|point| point.starts_with('/'))?;
        let is_volatile = fields.next().is_some_and(|kind| VOLATILE_TYPES.contains(&kind));
        // A directory that is bound to itself, to change its options, has the same files without the mount.
        (!is_volatile && Path::new(source) != Path::new(point)).then(|| mounts::unescape(point))
    });
    points.collect()
}

fn unit_files() -> Vec<PathBuf> {
    let entries = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let has_extension = |path: &Path, wanted: &str| path.extension().is_some_and(|found| found == wanted);
    let mut files = Vec::new();
    for path in UNIT_DIRS.into_iter().flat_map(|dir| entries(Path::new(dir))) {
        if has_extension(&path, "wants") || has_extension(&path, "requires") {
            files.extend(entries(&path));
        } else {
            files.push(path);
        }
    }
    files.retain(|path| has_extension(path, "mount"));
    files
}

fn unit_point(unit: &str) -> Option<PathBuf> {
    let value = |key: &str| {
        let mut assignments = unit.lines().filter_map(|line| line.split_once('='));
        assignments.rfind(|(name, _)| name.trim() == key).map(|(_, value)| value.trim())
    };
    let is_volatile = value("Type").is_some_and(|kind| VOLATILE_TYPES.contains(&kind));
    value("Where").filter(|point| point.starts_with('/') && !is_volatile).map(PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOT: &str = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n";

    fn is_missing(dir: &str, listed: &str, mount_info: &str) -> bool {
        let listed = ["/", listed].map(|point| ListedMount { point: point.into(), listed_in: FSTAB.into() });
        missing_mount(Path::new(dir), &listed, &mounts::parse(mount_info)).is_some()
    }

    #[test]
    fn only_a_missing_mount_that_would_hide_the_directory_counts() {
        let mounted = format!("{ROOT}2 1 8:16 / /mnt/data rw - xfs /dev/sdb rw");
        assert!(is_missing("/mnt/data", "/mnt/data", ROOT));
        assert!(is_missing("/mnt/data/kafka", "/mnt/data/", ROOT));
        assert!(!is_missing("/mnt/data/kafka", "/mnt/data", &mounted));
        assert!(!is_missing("/mnt/database", "/mnt/data", ROOT));
        assert!(!is_missing("/mnt/data/kafka", "/mnt", &mounted), "the directory is on another volume");
        assert!(is_missing("/mnt/data/fast/kafka", "/mnt/data/fast", &mounted));
        assert!(!is_missing("/mnt/data", "/mnt/data", ""), "the system does not tell what is mounted");
    }

    #[test]
    fn the_bind_mount_of_a_sandboxed_service_is_not_the_volume() {
        let sandboxed = format!("{ROOT}2 1 8:1 /var/lib/ottla /var/lib/ottla rw - ext4 /dev/sda1 rw");
        assert!(is_missing("/var/lib/ottla", "/var/lib/ottla", &sandboxed));
        assert!(is_missing("/var/lib/ottla", "/var/lib", &sandboxed));
        let from_elsewhere = format!("{ROOT}2 1 8:1 /srv/ottla /var/lib/ottla rw - ext4 /dev/sda1 rw");
        assert!(!is_missing("/var/lib/ottla", "/var/lib/ottla", &from_elsewhere));
        let in_volume =
            format!("{ROOT}2 1 8:16 / /mnt rw - xfs /dev/sdb rw\n3 2 8:16 /a /mnt/a rw - xfs /dev/sdb rw");
        assert!(!is_missing("/mnt/a", "/mnt", &in_volume));
    }

    #[test]
    fn entries_that_keep_no_data_are_not_listed() {
        let fstab = "# /dev/sdz /old ext4\n\nUUID=1\t/mnt/my\\040disk  xfs noauto,nofail 0 2\n/swapfile none swap sw\n\
                     tmpfs /tmp tmpfs\n/srv /srv none bind,noexec\nhost:/export /nfs nfs";
        assert_eq!(fstab_points(fstab), [Path::new("/mnt/my disk"), Path::new("/nfs")]);
        assert_eq!(
            unit_point("[Mount]\nWhat=/dev/sdb\n#Where=/old\nWhere = /mnt/data\n"),
            Some("/mnt/data".into())
        );
        assert_eq!(unit_point("[Mount]\nWhere=/tmp\nType=tmpfs"), None);
    }
}
