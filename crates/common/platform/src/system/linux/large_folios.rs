//! Detects whether the page cache holds a file in large folios, which are as large as the writes that created
//! them.
//!
//! No system call reports this, so it is a guess. A wrong guess only costs some CPU time.

use std::fs::File;
use std::path::Path;
use std::sync::LazyLock;

use super::kernel;

/// The first Linux version in which ext4 uses large folios. Other file systems were not measured.
const EXT4_SINCE: (u32, u32) = (6, 16);

pub(super) fn are_used_for(file: &File) -> bool {
    static IS_SUPPORTED: LazyLock<bool> = LazyLock::new(|| {
        kernel::is_at_least(EXT4_SINCE) && Path::new("/sys/kernel/mm/transparent_hugepage").exists()
    });
    *IS_SUPPORTED && rustix::fs::fstatfs(file).is_ok_and(|system| system.f_type == 0xef53)
}
