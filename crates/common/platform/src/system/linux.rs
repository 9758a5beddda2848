//! The implementation for Linux.
#![allow(unsafe_code)]

mod inode_marker;
mod kernel;
mod large_folios;
mod memory;
mod port_holder;
mod process_stat;
mod ring;

use std::fs::{self, File};
use std::io::{self, IoSlice, IoSliceMut};
use std::os::fd::{AsRawFd as _, BorrowedFd, OwnedFd};
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::SocketAddr;
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use memmap2::MmapRaw;
use rustix::fs::{Advice, CWD, FallocateFlags, MemfdFlags, Mode, OFlags, RenameFlags, ResolveFlags};
use rustix::io::{Errno, ReadWriteFlags, preadv2, pwritev2, retry_on_intr};
use rustix::ioctl::{Getter, Opcode, ioctl};
use rustix::net::{SendFlags, sockopt};
use rustix::time::{ClockId, clock_gettime};

use super::System;
use super::stat::ProcessStat;

// The types of file systems, as `statfs` reports them.
const EXT4: u64 = 0xef53;
const XFS: u64 = 0x5846_5342;
const BTRFS: u64 = 0x9123_683e;
const OVERLAY: u64 = 0x794c_7630;

/// Returns whether the file system that holds `file` has one of these types.
fn is_on(file: impl std::os::fd::AsFd, types: &[u64]) -> bool {
    let found = rustix::fs::fstatfs(file).ok().and_then(|system| u64::try_from(system.f_type).ok());
    found.is_some_and(|found| types.contains(&found))
}

pub(crate) struct Linux;

impl System for Linux {
    type Ring = ring::IoUring;

    const BOOT_ID_PATH: &str = "/proc/sys/kernel/random/boot_id";
    const NO_ACCESS_TIME: i32 = libc::O_NOATIME;
    const DESCRIPTORS_PATH: &str = "/proc/self/fd";
    // The block layer reports a medium error as ENODATA and a protection error as EILSEQ; file systems report a bad checksum as EBADMSG.
    const DEVICE_ERRORS: &[Errno] =
        &[Errno::UCLEAN, Errno::REMOTEIO, Errno::NODATA, Errno::ILSEQ, Errno::BADMSG];

    #[inline]
    fn since_boot_ms() -> i64 {
        read_ms(ClockId::Boottime)
    }

    #[inline]
    fn monotonic_ms() -> i64 {
        read_ms(ClockId::Monotonic)
    }

    #[inline]
    fn read_cached_at(file: BorrowedFd<'_>, buffer: &mut [u8], at: u64) -> Result<usize, Errno> {
        preadv2(file, &mut [IoSliceMut::new(buffer)], at, ReadWriteFlags::NOWAIT)
    }

    fn load(file: BorrowedFd<'_>, mut at: u64, len: usize) -> Result<usize, Errno> {
        let null = rustix::fs::open("/dev/null", OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty())?;
        // In a badly built root directory it is a regular file, which must not receive the data.
        if rustix::fs::fstat(&null)?.st_mode & libc::S_IFMT != libc::S_IFCHR {
            return Err(Errno::OPNOTSUPP);
        }
        // Doubles the read-ahead. A fetch first reads the batch header at its end, typically 1 MiB further on. If read-ahead has not
        // got that far, it later meets that page, and continues with single pages instead of large folios, at thrice the CPU time.
        rustix::fs::fadvise(file, 0, None, Advice::Sequential)?;
        rustix::fs::sendfile(null, file, Some(&mut at), len)
    }

    fn open_cached(path: &Path) -> Result<File, Errno> {
        let flags = OFlags::RDWR | OFlags::CLOEXEC | OFlags::NOATIME;
        rustix::fs::openat2(CWD, path, flags, Mode::empty(), ResolveFlags::CACHED).map(File::from)
    }

    fn write_durably_at(file: BorrowedFd<'_>, bytes: &[u8], at: u64) -> Result<usize, Errno> {
        pwritev2(file, &[IoSlice::new(bytes)], at, ReadWriteFlags::DSYNC)
    }

    fn allocate(file: BorrowedFd<'_>, at: u64, len: u64) -> Result<(), Errno> {
        retry_on_intr(|| rustix::fs::fallocate(file, FallocateFlags::empty(), at, len))
    }

    fn set_direct_io(file: BorrowedFd<'_>, is_direct: bool) -> Result<(), Errno> {
        let mut flags = rustix::fs::fcntl_getfl(file)?;
        flags.set(OFlags::DIRECT, is_direct);
        rustix::fs::fcntl_setfl(file, flags)
    }

    fn begin_write_back(file: BorrowedFd<'_>, from: u64, to: u64) {
        let (Ok(from), Ok(len)) = (i64::try_from(from), i64::try_from(to.saturating_sub(from))) else {
            return;
        };
        if len > 0 {
            // SAFETY: the descriptor is open as long as it is borrowed; the call takes no pointer.
            let _hint =
                unsafe { libc::sync_file_range(file.as_raw_fd(), from, len, libc::SYNC_FILE_RANGE_WRITE) };
        }
    }

    fn await_write_back(file: BorrowedFd<'_>) -> io::Result<()> {
        // SAFETY: the descriptor is open as long as it is borrowed; the call takes no pointer.
        if unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 0, libc::SYNC_FILE_RANGE_WAIT_BEFORE) } == 0 {
            return Ok(());
        }
        let error = io::Error::last_os_error();
        match Errno::from_io_error(&error) {
            // A sandbox or the type of file rules out the call, so it has consumed no error.
            Some(Errno::NOSYS | Errno::PERM | Errno::OPNOTSUPP | Errno::SPIPE) => Ok(()),
            _ => Err(error),
        }
    }

    fn evict_from_page_cache(file: BorrowedFd<'_>) -> Result<(), Errno> {
        rustix::fs::fadvise(file, 0, None, Advice::DontNeed)
    }

    fn uses_large_folios(file: &File) -> bool {
        large_folios::are_used_for(file)
    }

    fn set_inode_marker(file: &File, is_set: bool) {
        inode_marker::set(file, is_set);
    }

    fn has_inode_marker(file: &File) -> bool {
        inode_marker::is_set(file)
    }

    fn populate(map: &MmapRaw, offset: usize, len: usize) -> io::Result<()> {
        map.advise_range(memmap2::Advice::PopulateRead, offset, len)
    }

    fn memory_file() -> Option<String> {
        static FILE: OnceLock<Option<OwnedFd>> = OnceLock::new();
        let file =
            FILE.get_or_init(|| rustix::fs::memfd_create("kerberos-replay-cache", MemfdFlags::CLOEXEC).ok());
        Some(format!("/proc/self/fd/{}", file.as_ref()?.as_raw_fd()))
    }

    fn sync_tree(path: &Path) -> io::Result<()> {
        Ok(rustix::fs::syncfs(File::open(path)?)?)
    }

    const SYNCS_FLUSH_DRIVE: bool = false;

    fn has_durable_writes(file: &File) -> bool {
        is_on(file, &[EXT4, XFS])
    }

    fn splits_appends(file: BorrowedFd<'_>) -> bool {
        is_on(file, &[XFS])
    }

    fn can_sync_file_system(file: &File) -> bool {
        // Earlier kernels hide write errors from `syncfs`, and FUSE and network file systems may not pass it on.
        kernel::is_at_least((5, 12)) && is_on(file, &[EXT4, XFS, BTRFS, OVERLAY])
    }

    fn sync_file_system(file: &File) -> io::Result<()> {
        rustix::fs::syncfs(file)?;
        // Without a journal, ext4 writes its last blocks after it has flushed the disk's cache.
        file.sync_all()
    }

    fn exchange(one: &Path, other: &Path) -> io::Result<()> {
        Ok(rustix::fs::renameat_with(CWD, one, CWD, other, RenameFlags::EXCHANGE)?)
    }

    fn mount_source(path: &Path) -> Option<String> {
        let (path, mounts) = (fs::canonicalize(path).ok()?, fs::read_to_string("/proc/self/mounts").ok()?);
        // The fields are: SOURCE MOUNT_POINT …. Of several mounts at one point, the last is visible.
        let mounts = mounts.lines().filter_map(|mount| {
            let mut fields = mount.split(' ').map(|field| field.replace("\\040", " "));
            Some((fields.next()?, fields.next()?))
        });
        let holding = mounts.filter(|(_, point)| path.starts_with(point));
        holding.max_by_key(|(_, point)| point.len()).map(|(source, _)| source)
    }

    fn mount_info() -> String {
        String::from_utf8_lossy(&fs::read("/proc/self/mountinfo").unwrap_or_default()).into_owned()
    }

    #[inline]
    fn send(socket: BorrowedFd<'_>, bytes: &[u8], has_more: bool) -> io::Result<usize> {
        let flags = SendFlags::NOSIGNAL | if has_more { SendFlags::MORE } else { SendFlags::empty() };
        Ok(rustix::net::send(socket, bytes, flags)?)
    }

    #[inline]
    fn send_file(socket: BorrowedFd<'_>, file: BorrowedFd<'_>, mut at: u64, len: usize) -> io::Result<usize> {
        Ok(rustix::fs::sendfile(socket, file, Some(&mut at), len)?)
    }

    fn unsent_bytes(socket: BorrowedFd<'_>) -> Option<usize> {
        const TIOCOUTQ: Opcode = libc::TIOCOUTQ as Opcode;
        // SAFETY: the kernel answers TIOCOUTQ with one int.
        let answer = unsafe { ioctl(socket, Getter::<TIOCOUTQ, libc::c_int>::new()) };
        usize::try_from(answer.ok()?).ok()
    }

    fn fail_when_silent(socket: BorrowedFd<'_>, timeout: Duration) -> io::Result<()> {
        sockopt::set_tcp_user_timeout(socket, u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX))?;
        sockopt::set_tcp_keepidle(socket, timeout / 2)?;
        sockopt::set_tcp_keepintvl(socket, timeout / 4)?;
        Ok(sockopt::set_socket_keepalive(socket, true)?)
    }

    fn abstract_socket(name: &[u8]) -> io::Result<SocketAddr> {
        SocketAddr::from_abstract_name(name)
    }

    fn port_holder(port: u16) -> Option<(u32, String)> {
        port_holder::find(port)
    }

    fn descriptors_max() -> Option<u64> {
        None
    }

    fn memory_maps_max() -> Option<usize> {
        fs::read_to_string("/proc/sys/vm/max_map_count").ok()?.trim().parse().ok()
    }

    fn memory_bytes() -> Option<u64> {
        memory::limit_bytes()
    }

    fn process_stat() -> ProcessStat {
        process_stat::read()
    }
}

#[inline]
fn read_ms(clock: ClockId) -> i64 {
    let now = clock_gettime(clock);
    now.tv_sec.saturating_mul(1000).saturating_add(now.tv_nsec / 1_000_000)
}

#[test]
fn the_time_since_boot_is_the_uptime() {
    let uptime = || {
        let text = std::fs::read_to_string("/proc/uptime").unwrap();
        let (seconds, hundredths) = text.split_once(' ').unwrap().0.split_once('.').unwrap();
        seconds.parse::<i64>().unwrap() * 1000 + hundredths.parse::<i64>().unwrap() * 10
    };
    let (before, now, after) = (uptime(), Linux::since_boot_ms(), uptime());
    assert!((before..after + 10).contains(&now), "{before} {now} {after}");
}
