//! Fills free memory with page cache, as on a machine whose broker has been running for a while.
//!
//! A hypervisor may reclaim a virtual machine's unused memory and return it page by page on first write.
//! Until all memory has been touched, appending to the page cache then costs four times as much, and it is
//! random which broker pays for that.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

/// Amount of memory that may stay free, because the kernel starts reclaiming before memory is full.
const FREE_KIB_MAX: u64 = 768 << 10;
const STEP_BYTES: usize = 1 << 20;
/// Number of reads between two checks of free memory.
const STEPS: u64 = 512;

/// A sparse file whose zero pages cost nothing but page cache. They are freed when the file is dropped, and
/// can be reclaimed at any time.
#[derive(Debug)]
pub struct Filler {
    file: File,
    len: u64,
    position: u64,
}

impl Filler {
    /// # Errors
    /// When the temporary file cannot be created or `/proc/meminfo` is missing.
    pub fn new() -> anyhow::Result<Self> {
        let len = 2 * 1024 * field("MemTotal:")?;
        let file = tempfile::tempfile()?;
        file.set_len(len)?;
        Ok(Self { file, len, position: 0 })
    }

    /// Fills the free memory with page cache.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn fill(&mut self) -> anyhow::Result<()> {
        let mut buffer = vec![0; STEP_BYTES];
        let (mut left, mut free_kib) = (self.len, field("MemFree:")?);
        while left > 0 && free_kib > FREE_KIB_MAX {
            for _ in 0..STEPS {
                self.file.read_at(&mut buffer, self.position)?;
                self.position = (self.position + STEP_BYTES as u64) % self.len;
                left = left.saturating_sub(STEP_BYTES as u64);
            }
            let before = std::mem::replace(&mut free_kib, field("MemFree:")?);
            // Free memory has stopped shrinking, because of a cgroup limit or because the kernel reclaims
            // just as fast.
            if before.saturating_sub(free_kib) < STEPS * (STEP_BYTES as u64 >> 10) / 2 {
                break;
            }
        }
        Ok(())
    }
}

/// Writes back the files below `dir` and drops them from the page cache, so that the next reads go to the disk.
///
/// # Errors
/// `dir` cannot be synced.
pub fn evict(dir: &Path) -> anyhow::Result<()> {
    rustix::fs::syncfs(File::open(dir)?)?;
    // A running broker may delete a file meanwhile.
    for file in files_below(dir).iter().filter_map(|path| File::open(path).ok()) {
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
    }
    Ok(())
}

/// Lists the files below `dir`, skipping directories that cannot be read.
pub(crate) fn files_below(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            files.extend(files_below(&entry.path()));
        } else {
            files.push(entry.path());
        }
    }
    files
}

/// Returns the memory that programs can allocate without swapping.
pub(crate) fn available_kib() -> anyhow::Result<u64> {
    field("MemAvailable:")
}

/// Returns a field of `/proc/meminfo` in KiB.
fn field(name: &str) -> anyhow::Result<u64> {
    let path = "/proc/meminfo";
    let text = std::fs::read_to_string(path).context(path)?;
    let value =
        text.lines().find_map(|line| line.strip_prefix(name)?.trim().strip_suffix("kB")?.trim().parse().ok());
    value.with_context(|| format!("{path} has no {name}"))
}
