//! Everything that differs between operating systems, and the choice of an implementation.
//!
//! Tests compile both implementations on Linux, and the trait keeps the one that is not selected complete. Each item is
//! documented where this crate exports it.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(test, not(target_os = "linux"), feature = "portable"))]
mod portable;
mod stat;

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use memmap2::MmapRaw;
use rustix::io::Errno;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub(crate) use linux::Linux as Selected;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub(crate) use portable::Portable as Selected;
pub use stat::ProcessStat;

/// A queue of durable writes that the kernel performs in the background. See [`crate::write_ring`].
pub(crate) trait Ring: AsFd + Sized {
    fn new(entries: u32) -> io::Result<Self>;
    /// Starts a write, and returns whether the kernel has taken it.
    ///
    /// # Safety
    /// If it has, `bytes` must stay valid and unchanged until `take_completed` returns `token`.
    #[allow(unsafe_code)]
    unsafe fn submit(&mut self, file: BorrowedFd<'_>, bytes: &[u8], at: u64, token: usize) -> bool;
    /// Returns whether the ring refuses all further writes.
    fn has_failed(&mut self) -> bool;
    /// Returns the token and the result of a write that has ended.
    fn take_completed(&mut self) -> Option<(usize, Result<usize, Errno>)>;
}

pub(crate) trait System {
    type Ring: Ring;

    const BOOT_ID_PATH: &str;
    /// The directory that lists this process's open descriptors.
    const DESCRIPTORS_PATH: &str;
    /// The errors of a failed disk that POSIX does not define.
    const DEVICE_ERRORS: &[Errno];

    fn since_boot_ms() -> i64;
    fn monotonic_ms() -> i64;

    fn read_cached_at(file: BorrowedFd<'_>, buffer: &mut [u8], at: u64) -> Result<usize, Errno>;
    fn load(file: BorrowedFd<'_>, at: u64, len: usize) -> Result<usize, Errno>;
    fn open_cached(path: &Path) -> Result<File, Errno>;
    fn write_durably_at(file: BorrowedFd<'_>, bytes: &[u8], at: u64) -> Result<usize, Errno>;
    fn allocate(file: BorrowedFd<'_>, at: u64, len: u64) -> Result<(), Errno>;
    fn set_direct_io(file: BorrowedFd<'_>, is_direct: bool) -> Result<(), Errno>;
    fn begin_write_back(file: BorrowedFd<'_>, from: u64, to: u64);
    fn await_write_back(file: BorrowedFd<'_>) -> io::Result<()>;
    fn evict_from_page_cache(file: BorrowedFd<'_>) -> Result<(), Errno>;
    fn uses_large_folios(file: &File) -> bool;
    fn set_inode_marker(file: &File, is_set: bool);
    fn has_inode_marker(file: &File) -> bool;
    fn populate(map: &MmapRaw, offset: usize, len: usize) -> io::Result<()>;
    /// Returns the path of a file that exists only in this process's memory, the same one on every call.
    fn memory_file() -> Option<String>;

    fn sync_tree(path: &Path) -> io::Result<()>;
    /// The flag of `open` with which reads leave the access time alone, or 0.
    const NO_ACCESS_TIME: i32;
    const SYNCS_FLUSH_DRIVE: bool;
    fn has_durable_writes(file: &File) -> bool;
    fn splits_appends(file: BorrowedFd<'_>) -> bool;
    fn can_sync_file_system(file: &File) -> bool;
    fn sync_file_system(file: &File) -> io::Result<()>;
    fn exchange(one: &Path, other: &Path) -> io::Result<()>;
    fn mount_info() -> String;
    fn mount_source(path: &Path) -> Option<String>;

    fn send(socket: BorrowedFd<'_>, bytes: &[u8], has_more: bool) -> io::Result<usize>;
    fn send_file(socket: BorrowedFd<'_>, file: BorrowedFd<'_>, at: u64, len: usize) -> io::Result<usize>;
    fn unsent_bytes(socket: BorrowedFd<'_>) -> Option<usize>;
    fn fail_when_silent(socket: BorrowedFd<'_>, timeout: Duration) -> io::Result<()>;
    fn abstract_socket(name: &[u8]) -> io::Result<SocketAddr>;
    /// Returns the ID and the name of the process that listens on `port`.
    fn port_holder(port: u16) -> Option<(u32, String)>;

    /// Returns the kernel's limit on a process's descriptors, where the hard limit can be higher.
    fn descriptors_max() -> Option<u64>;
    fn memory_maps_max() -> Option<usize>;
    /// Returns the size of the machine's RAM, or the limit of this process's container if that is lower.
    fn memory_bytes() -> Option<u64>;
    /// Returns everything but the descriptor counts.
    fn process_stat() -> ProcessStat;
}
