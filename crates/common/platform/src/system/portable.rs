//! The implementation for macOS and other Unix systems.
//!
//! It uses POSIX calls, so that Linux can test it; the exceptions are in `variant`. An optimization that POSIX lacks is
//! reported as unsupported, and the caller does what it does on an old kernel or on NFS.
#![allow(unsafe_code)]

#[cfg(test)]
mod tests;
#[cfg_attr(target_vendor = "apple", path = "portable/apple.rs")]
mod variant;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use std::{io, mem};

use memmap2::MmapRaw;
use rustix::fs::{Access, access, fsync};
use rustix::io::{Errno, pread, retry_on_intr};
use rustix::net::SendFlags;
use rustix::time::{ClockId, clock_gettime};

use super::stat::ProcessStat;
use super::{Ring, System};

/// Most bytes that one `send_file` reads. Those that the socket does not take are read again by the next call.
const SEND_FILE_BYTES_MAX: usize = 128 << 10;

pub(crate) struct Portable;

/// A ring that cannot be created.
pub(crate) enum NoRing {}

impl Ring for NoRing {
    fn new(_: u32) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    unsafe fn submit(&mut self, _: BorrowedFd<'_>, _: &[u8], _: u64, _: usize) -> bool {
        match *self {}
    }

    fn has_failed(&mut self) -> bool {
        match *self {}
    }

    fn take_completed(&mut self) -> Option<(usize, Result<usize, Errno>)> {
        match *self {}
    }
}

impl AsFd for NoRing {
    fn as_fd(&self) -> BorrowedFd<'_> {
        match *self {}
    }
}

impl System for Portable {
    type Ring = NoRing;

    const BOOT_ID_PATH: &str = "/nonexistent/boot_id";
    const NO_ACCESS_TIME: i32 = 0;
    const SYNCS_FLUSH_DRIVE: bool = true;
    const DESCRIPTORS_PATH: &str = "/dev/fd";
    const DEVICE_ERRORS: &[Errno] = variant::DEVICE_ERRORS;

    /// On macOS this clock includes time in suspend.
    fn since_boot_ms() -> i64 {
        read_ms(libc::CLOCK_MONOTONIC)
    }

    fn monotonic_ms() -> i64 {
        read_ms(variant::CLOCK_WITHOUT_SUSPEND)
    }

    fn read_cached_at(_: BorrowedFd<'_>, _: &mut [u8], _: u64) -> Result<usize, Errno> {
        Err(Errno::OPNOTSUPP)
    }

    fn load(_: BorrowedFd<'_>, _: u64, _: usize) -> Result<usize, Errno> {
        Err(Errno::OPNOTSUPP)
    }

    fn open_cached(_: &Path) -> Result<File, Errno> {
        Err(Errno::OPNOTSUPP)
    }

    fn write_durably_at(_: BorrowedFd<'_>, _: &[u8], _: u64) -> Result<usize, Errno> {
        Err(Errno::OPNOTSUPP)
    }

    /// macOS has no `posix_fallocate`, and the emulation in `rustix` shortens a file that ends after the range.
    fn allocate(_: BorrowedFd<'_>, _: u64, _: u64) -> Result<(), Errno> {
        Err(Errno::OPNOTSUPP)
    }

    fn set_direct_io(_: BorrowedFd<'_>, is_direct: bool) -> Result<(), Errno> {
        if is_direct { Err(Errno::OPNOTSUPP) } else { Ok(()) }
    }

    fn begin_write_back(_: BorrowedFd<'_>, _: u64, _: u64) {}

    fn await_write_back(_: BorrowedFd<'_>) -> io::Result<()> {
        Ok(())
    }

    fn evict_from_page_cache(_: BorrowedFd<'_>) -> Result<(), Errno> {
        Ok(())
    }

    fn uses_large_folios(_: &File) -> bool {
        false
    }

    fn set_inode_marker(_: &File, _: bool) {}

    fn has_inode_marker(_: &File) -> bool {
        false
    }

    /// Without this no file is mapped, so no read can raise SIGBUS.
    fn populate(_: &MmapRaw, _: usize, _: usize) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn memory_file() -> Option<String> {
        None
    }

    /// `sync` may return before it has written anything, and reports no errors, so each file is synced by itself.
    fn sync_tree(path: &Path) -> io::Result<()> {
        send_tree_to_drives(path)?.iter().try_for_each(File::sync_all)
    }

    fn has_durable_writes(_: &File) -> bool {
        false
    }

    fn splits_appends(_: BorrowedFd<'_>) -> bool {
        false
    }

    fn can_sync_file_system(_: &File) -> bool {
        false
    }

    fn sync_file_system(_: &File) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn exchange(one: &Path, other: &Path) -> io::Result<()> {
        variant::exchange(one, other)
    }

    fn mount_source(_: &Path) -> Option<String> {
        None
    }

    fn mount_info() -> String {
        String::new()
    }

    fn send(socket: BorrowedFd<'_>, bytes: &[u8], _has_more: bool) -> io::Result<usize> {
        Ok(rustix::net::send(socket, bytes, SendFlags::empty())?)
    }

    fn send_file(socket: BorrowedFd<'_>, file: BorrowedFd<'_>, at: u64, len: usize) -> io::Result<usize> {
        let mut buffer = vec![0; len.min(SEND_FILE_BYTES_MAX)];
        match retry_on_intr(|| pread(file, &mut buffer[..], at))? {
            0 => Ok(0),
            read => Self::send(socket, &buffer[..read], false),
        }
    }

    fn unsent_bytes(socket: BorrowedFd<'_>) -> Option<usize> {
        variant::unsent_bytes(socket)
    }

    fn fail_when_silent(_: BorrowedFd<'_>, _: Duration) -> io::Result<()> {
        Ok(())
    }

    fn abstract_socket(_: &[u8]) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn port_holder(_: u16) -> Option<(u32, String)> {
        None
    }

    fn descriptors_max() -> Option<u64> {
        variant::descriptors_max()
    }

    fn memory_maps_max() -> Option<usize> {
        None
    }

    fn memory_bytes() -> Option<u64> {
        // SAFETY: the call takes no pointer.
        let pages = unsafe { libc::sysconf(libc::_SC_PHYS_PAGES) };
        u64::try_from(pages).ok()?.checked_mul(rustix::param::page_size() as u64)
    }

    #[allow(clippy::cast_precision_loss)]
    fn process_stat() -> ProcessStat {
        let cpu = clock_gettime(ClockId::ProcessCPUTime);
        ProcessStat {
            cpu_seconds: Some(cpu.tv_sec as f64 + cpu.tv_nsec as f64 / 1e9),
            ..ProcessStat::default()
        }
    }
}

/// Reads a clock through `libc`, since `rustix` does not name those of macOS.
fn read_ms(clock: libc::clockid_t) -> i64 {
    // SAFETY: all zeros is a valid `timespec`, and the call writes only to it.
    let (result, now) = unsafe {
        let mut now: libc::timespec = mem::zeroed();
        (libc::clock_gettime(clock, &raw mut now), now)
    };
    assert_eq!(result, 0, "the system has clock {clock}");
    now.tv_sec.saturating_mul(1000).saturating_add(now.tv_nsec / 1_000_000)
}

/// Sends each file of a tree to its drive. Returns a file of each file system, whose sync then makes the others durable.
fn send_tree_to_drives(root: &Path) -> io::Result<Vec<File>> {
    let mut by_device = BTreeMap::new();
    visit_tree(root, &mut |path| {
        let file = File::open(path)?;
        retry_on_intr(|| fsync(&file))?;
        by_device.insert(file.metadata()?.dev(), file);
        Ok(())
    })?;
    Ok(by_device.into_values().collect())
}

/// Visits the directory `root`, the files and directories in it, and those of its ancestors that this process can have changed.
/// Does not follow symbolic links within `root`.
fn visit_tree(root: &Path, visit: &mut dyn FnMut(&Path) -> io::Result<()>) -> io::Result<()> {
    let root = root.canonicalize()?;
    let mut dirs = vec![root.clone()];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(&dir)? {
            let entry = entry?;
            match entry.file_type()? {
                kind if kind.is_dir() => dirs.push(entry.path()),
                kind if kind.is_file() => visit(&entry.path())?,
                _ => {}
            }
        }
        visit(&dir)?;
    }
    let is_ours = |dir: &&Path| access(*dir, Access::READ_OK | Access::WRITE_OK).is_ok();
    root.ancestors().skip(1).take_while(is_ours).try_for_each(visit)
}
