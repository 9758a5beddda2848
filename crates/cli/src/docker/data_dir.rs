//! Chooses a container's data directory. Each image that Ottla's replaces has its own, and a Compose file mounts its volume there.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use config::{Config, Origin, keys};
use platform::mounts::{self, Mount};
use storage::meta_properties::META_PROPERTIES;

use crate::storage::format::directories;

/// The directory of Confluent's image and of ours. Docker mounts an anonymous volume here unless the user mounts one, and does
/// not reuse it after `docker rm` or `docker compose down`.
pub(super) const DEFAULT: &str = "/var/lib/kafka/data";
/// Where `apache/kafka` writes if it has any variable.
const APACHE: &str = "/tmp/kafka-logs";
/// Where `apache/kafka` writes if it has none.
const APACHE_UNCONFIGURED: &str = "/tmp/kraft-combined-logs";
const BITNAMI: &str = "/bitnami/kafka/data";
/// The directory in a volume at `/var/lib/kafka`, if the anonymous volume hides that volume's `data`.
const BESIDE_DEFAULT: &str = "/var/lib/kafka/kafka-logs";
const DIRS: [&str; 5] = [DEFAULT, APACHE, APACHE_UNCONFIGURED, BITNAMI, BESIDE_DEFAULT];
/// Often mounted as scratch space.
const TMP: &str = "/tmp";

/// Mount points with the directory that each selects, in order of preference. [`DEFAULT`] follows the other images' directories,
/// because not every runtime's anonymous volumes can be recognized.
const MOUNT_POINTS: [(&str, &str); 10] = [
    (APACHE_UNCONFIGURED, APACHE_UNCONFIGURED),
    (BITNAMI, BITNAMI),
    ("/bitnami/kafka", BITNAMI),
    ("/bitnami", BITNAMI),
    (APACHE, APACHE),
    (DEFAULT, DEFAULT),
    ("/var/lib/kafka", DEFAULT),
    (BESIDE_DEFAULT, BESIDE_DEFAULT),
    ("/var/lib/kafka", BESIDE_DEFAULT),
    (TMP, APACHE),
];

/// The state of the images' data directories.
#[derive(Debug, Default)]
pub(super) struct DataDirs {
    with_cluster: Vec<&'static str>,
    mounts: Vec<Mount>,
}

impl DataDirs {
    pub(super) fn inspect() -> Self {
        let with_cluster = DIRS.into_iter().filter(|dir| may_hold_cluster(Path::new(dir))).collect();
        Self { with_cluster, mounts: mounts::mounts() }
    }

    /// Returns the directory that has a cluster, or else the one that has a volume.
    pub(super) fn choose(&self) -> &'static str {
        let in_memory =
            || self.mounted().find(|(mount, _)| is_memory(mount) && mount.point != Path::new(TMP));
        let mounted = self.lasting().next().or_else(in_memory).map(|(_, dir)| dir);
        self.with_cluster.first().copied().or(mounted).unwrap_or(DEFAULT)
    }

    /// Checks that the choice was unambiguous, unless the configuration names the directories.
    ///
    /// # Errors
    /// Several directories hold a cluster.
    pub(super) fn check(&self, config: &Config) -> Result<(), String> {
        let is_chosen = !config.is_set(keys::LOG_DIRS) && *config.origin(keys::LOG_DIR) == Origin::Place;
        if is_chosen && self.with_cluster.len() > 1 {
            return Err(format!(
                "failed to choose the data directory: {} each hold a cluster\n    set KAFKA_LOG_DIRS to the one to use",
                self.with_cluster.join(" and ")
            ));
        }
        Ok(())
    }

    /// Returns a directory that the user probably expects the node to use: one with a cluster, or one in a volume while the
    /// node's own data would not outlive the container.
    pub(super) fn overlooked(&self, config: &Config) -> Option<&'static str> {
        let used = directories(config);
        let is_unused = |dir: &&str| !used.iter().any(|used| used.starts_with(dir));
        let is_kept = |dir: &PathBuf| self.holder(dir).is_some_and(is_lasting);
        let volumes = self.lasting().filter(|(mount, _)| mount.point != Path::new(TMP)).map(|(_, dir)| dir);
        let wanted_volumes = volumes.filter(|_| !used.iter().any(is_kept));
        self.with_cluster.iter().copied().chain(wanted_volumes).find(is_unused)
    }

    /// Returns the mount that holds `path`, unless that is the container's root.
    pub(super) fn holder(&self, path: &Path) -> Option<&Mount> {
        let above = self.mounts.iter().filter(|mount| path.starts_with(&mount.point));
        above
            .max_by_key(|mount| mount.point.components().count())
            .filter(|mount| mount.point != Path::new("/"))
    }

    fn mounted(&self) -> impl Iterator<Item = (&Mount, &'static str)> {
        MOUNT_POINTS.into_iter().filter_map(|(point, dir)| {
            Some((self.holder(Path::new(dir)).filter(|mount| mount.point == Path::new(point))?, dir))
        })
    }

    fn lasting(&self) -> impl Iterator<Item = (&Mount, &'static str)> {
        self.mounted().filter(|(mount, _)| is_lasting(mount))
    }
}

/// Counts a directory that is closed to the container's user, which is how the data of another image's user looks.
fn may_hold_cluster(dir: &Path) -> bool {
    [META_PROPERTIES, "__cluster_metadata-0"].into_iter().any(|name| {
        dir.join(name)
            .try_exists()
            .unwrap_or_else(|error| error.kind() == ErrorKind::PermissionDenied && dir.is_dir())
    })
}

/// Returns whether the container's replacement can be expected to get the same files.
fn is_lasting(mount: &Mount) -> bool {
    !is_memory(mount) && !is_anonymous(mount)
}

/// A directory that is bound from the host's `tmpfs` does not count: it outlives the container.
fn is_memory(mount: &Mount) -> bool {
    mount.kind == "tmpfs" && mount.root == Path::new("/")
}

/// Docker, Podman and containerd name an anonymous volume with 64 random hexadecimal digits.
fn is_anonymous(mount: &Mount) -> bool {
    let name = mount.root.iter().rfind(|name| *name != "_data").unwrap_or_default().as_encoded_bytes();
    name.len() == 64 && name.iter().all(u8::is_ascii_hexdigit)
}

#[cfg(test)]
mod tests {
    use config::Sources;

    use super::*;

    /// Describes a container of our image. Each mount is `named`, `anonymous` or `tmpfs`, and its point.
    fn container(with_cluster: &[&'static str], mounted: &[(&str, &str)]) -> DataDirs {
        let image = [("overlay", "/"), ("anonymous", DEFAULT)];
        let mounts = image.iter().chain(mounted).map(|(kind, point)| {
            let root = match *kind {
                "named" => "/var/lib/docker/volumes/shop_kafka/_data".to_owned(),
                "anonymous" => format!("/var/lib/docker/volumes/{}/_data", "0f".repeat(32)),
                _ => "/".to_owned(),
            };
            Mount { point: point.into(), device: String::new(), root: root.into(), kind: (*kind).to_owned() }
        });
        DataDirs { with_cluster: with_cluster.to_vec(), mounts: mounts.collect() }
    }

    fn config(dirs: &DataDirs, overrides: &[&str]) -> Config {
        let defaults = vec![(keys::LOG_DIR.to_string(), dirs.choose().to_owned())];
        let overrides = overrides.iter().map(ToString::to_string).collect();
        Config::load(&Sources { defaults, overrides, ..Sources::default() }).unwrap()
    }

    #[test]
    fn a_new_cluster_goes_to_the_volume_that_the_user_mounted() {
        for (mounted, expected) in [
            (&[][..], DEFAULT),
            (&[("named", DEFAULT)], DEFAULT),
            (&[("named", APACHE)], APACHE),
            (&[("named", APACHE_UNCONFIGURED)], APACHE_UNCONFIGURED),
            (&[("named", "/bitnami")], BITNAMI),
            (&[("named", "/bitnami/kafka/config")], DEFAULT),
            (&[("named", "/var/lib/kafka")], BESIDE_DEFAULT),
            (&[("named", TMP)], APACHE),
            (&[("named", TMP), ("named", DEFAULT)], DEFAULT),
            (&[("tmpfs", TMP)], DEFAULT),
            (&[("tmpfs", TMP), ("named", APACHE)], APACHE),
            (&[("tmpfs", "/bitnami/kafka")], BITNAMI),
            (&[("tmpfs", APACHE), ("named", DEFAULT)], DEFAULT),
            (&[("anonymous", APACHE)], DEFAULT),
        ] {
            let dirs = container(&[], mounted);
            assert_eq!(dirs.choose(), expected, "{mounted:?}");
            assert_eq!(dirs.overlooked(&config(&dirs, &[])), None, "{mounted:?}");
        }
    }

    #[test]
    fn an_existing_cluster_takes_precedence_over_an_empty_volume() {
        let upgraded = container(&[DEFAULT], &[("named", APACHE)]);
        assert_eq!(upgraded.choose(), DEFAULT);
        assert_eq!(upgraded.overlooked(&config(&upgraded, &[])), Some(APACHE));
        assert_eq!(container(&[APACHE], &[("named", APACHE), ("named", "/bitnami")]).choose(), APACHE);
    }

    #[test]
    fn only_the_user_can_choose_between_two_clusters() {
        let dirs = container(&[DEFAULT, APACHE], &[("named", APACHE)]);
        let error = dirs.check(&config(&dirs, &[])).unwrap_err();
        assert!(error.contains("/var/lib/kafka/data and /tmp/kafka-logs"), "{error}");
        for key in ["log.dirs", "log.dir"] {
            assert_eq!(dirs.check(&config(&dirs, &[&format!("{key}={APACHE}")])), Ok(()));
        }
    }
}
