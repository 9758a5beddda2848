//! The kernel's statistics of a block device.

use std::path::{Path, PathBuf};

use rustix::fs::{major, minor, stat};

/// The statistics count sectors of this size, whatever the device's own.
const SECTOR_BYTES: u64 = 512;
/// The position of the written sectors among the fields of a `stat` file.
const WRITTEN_SECTORS_FIELD: usize = 6;

/// A disk or a partition of one.
#[derive(Debug)]
pub struct BlockDevice {
    statistics: PathBuf,
}

impl BlockDevice {
    /// Returns the device that holds `path`, if the kernel counts its writes. Only Linux does, and not for Btrfs, ZFS, overlays or
    /// network file systems.
    #[must_use]
    pub fn of(path: &Path) -> Option<Self> {
        let id = stat(path).ok()?.st_dev;
        let statistics = format!("/sys/dev/block/{}:{}/stat", major(id), minor(id)).into();
        // The count stays zero if `queue/iostats` is off.
        Some(Self { statistics }).filter(|device| device.written_bytes() > Some(0))
    }

    /// Returns the bytes of all writes that the device has completed, for any process. Does not wait for the device.
    #[must_use]
    pub fn written_bytes(&self) -> Option<u64> {
        let text = std::fs::read_to_string(&self.statistics).ok()?;
        let sectors: u64 = text.split_whitespace().nth(WRITTEN_SECTORS_FIELD)?.parse().ok()?;
        sectors.checked_mul(SECTOR_BYTES)
    }
}
