//! Detects whether the page cache holds a file in large folios, which are as large as the writes that created
//! them.
//!
//! No system call reports this, so it is a guess. A wrong guess only costs some CPU time.

use std::fs::{self, File};
use std::path::Path;
use std::sync::LazyLock;

/// The first Linux version in which ext4 uses large folios. Other file systems were not measured.
const EXT4_SINCE: (u32, u32) = (6, 16);

pub(super) fn are_used_for(file: &File) -> bool {
    static IS_SUPPORTED: LazyLock<bool> = LazyLock::new(|| {
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        version(&release) >= Some(EXT4_SINCE) && Path::new("/sys/kernel/mm/transparent_hugepage").exists()
    });
    *IS_SUPPORTED && rustix::fs::fstatfs(file).is_ok_and(|system| system.f_type == 0xef53)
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
