//! An inode marker that shows whether the kernel has kept a file in memory since the marker was set.
//!
//! The marker disappears when the inode is evicted, at the latest when the file system is unmounted. A file that still has
//! it has therefore lost no writes. Knowing that the machine has not rebooted is weaker evidence: a disk can be detached,
//! restored and reattached without a reboot.

use std::fs::File;

use crate::system::{Selected, System as _};

/// Sets the marker. Where that is not supported, as in the portable implementation, [`is_set`] keeps returning false.
pub fn set(file: &File) {
    Selected::set_inode_marker(file, true);
}

pub fn clear(file: &File) {
    Selected::set_inode_marker(file, false);
}

/// Returns whether the marker, set by any process, is still present.
#[must_use]
pub fn is_set(file: &File) -> bool {
    Selected::has_inode_marker(file)
}
