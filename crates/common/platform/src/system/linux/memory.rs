//! The machine's RAM, and the memory limits of cgroups.

use std::fs;
use std::path::Path;

pub(super) fn limit_bytes() -> Option<u64> {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let of_cgroups = cgroup_limit(Path::new("/sys/fs/cgroup"), &read("/proc/self/cgroup"));
    total_ram(&read("/proc/meminfo")).into_iter().chain(of_cgroups).min()
}

fn total_ram(meminfo: &str) -> Option<u64> {
    let line = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    line.split_whitespace().next()?.parse::<u64>().ok()?.checked_mul(1024)
}

/// Returns the lowest limit on the way from the process's cgroup to `root`. `membership` is the content of `/proc/self/cgroup`.
///
/// A container may see its own cgroup as the root while `membership` names the host's path, so missing directories are skipped.
fn cgroup_limit(root: &Path, membership: &str) -> Option<u64> {
    let limit_of = |line: &str| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let (root, files) = match controllers {
            "" => (root.to_owned(), &["memory.max", "memory.high"][..]),
            _ if controllers.split(',').any(|name| name == "memory") => {
                (root.join("memory"), &["memory.limit_in_bytes"][..])
            }
            _ => return None,
        };
        let dirs = Path::new(path.trim_start_matches('/')).ancestors().map(|dir| root.join(dir));
        let paths = dirs.flat_map(|dir| files.iter().map(move |file| dir.join(file)));
        // "max" does not parse, and means no limit.
        paths.filter_map(|path| fs::read_to_string(path).ok()?.trim().parse::<u64>().ok()).min()
    };
    membership.lines().filter_map(limit_of).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_with(files: &[(&str, &str)], membership: &str) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        for (path, content) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        cgroup_limit(root.path(), membership)
    }

    #[test]
    fn the_lowest_limit_of_a_cgroup_and_its_ancestors_applies() {
        let files = [("a/b/memory.max", "max\n"), ("a/memory.max", "700\n"), ("other/memory.max", "5\n")];
        assert_eq!(limit_with(&files, "0::/a/b\n"), Some(700));
        assert_eq!(limit_with(&[("memory.max", "900\n"), ("memory.high", "800\n")], "0::/\n"), Some(800));
        assert_eq!(limit_with(&[("memory.max", "max\n")], "0::/\n"), None);
    }

    #[test]
    fn a_version_1_container_finds_its_limit_at_the_root() {
        let membership = "5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/\n";
        assert_eq!(limit_with(&[("memory/memory.limit_in_bytes", "512\n")], membership), Some(512));
    }

    #[test]
    fn the_size_of_ram_is_converted_to_bytes() {
        assert_eq!(total_ram("MemTotal:        2048 kB\nMemFree: 1 kB\n"), Some(2 << 20));
    }
}
