//! The version of the running kernel.

use std::fs;
use std::sync::LazyLock;

pub(super) fn is_at_least(wanted: (u32, u32)) -> bool {
    static RUNNING: LazyLock<Option<(u32, u32)>> =
        LazyLock::new(|| version(&fs::read_to_string("/proc/sys/kernel/osrelease").ok()?));
    *RUNNING >= Some(wanted)
}

fn version(release: &str) -> Option<(u32, u32)> {
    let mut numbers = release.split(|letter: char| !letter.is_ascii_digit());
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[test]
fn versions_are_read_as_distributions_write_them() {
    let releases = ["6.8.0-45-generic\n", "6.16-rc1", "7.0\n", ""];
    assert_eq!(releases.map(version), [Some((6, 8)), Some((6, 16)), Some((7, 0)), None]);
}
