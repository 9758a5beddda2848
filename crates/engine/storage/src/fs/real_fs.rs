//! The `Fs` implementation for real disks.

use std::fs;
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use model::{Millis, clamp};
use parking_lot::RwLock;
use platform::block_device::BlockDevice;
use platform::file::{IOV_MAX, read_cached_at};
use platform::{Errno, file_system, inode_marker, large_folios};

use super::file_cache::Descriptor;
use super::map_cache::{FileMaps, MapCache};
use super::serving::{self, refuse};
use super::{BackgroundWrite, File, FileCache, Fs, Open, Viewed, WriteCounter, WriteQueue, ZEROS, access};

/// Enough space for roughly ten thousand metadata changes.
const RESERVE_BYTES: u64 = 8 << 20;
/// A sync of the whole file system also waits for unrelated files, so it replaces only this many syncs or more.
const FILE_SYSTEM_SYNC_MIN: usize = 256;
/// Distance between page cache probes. The kernel reads ahead and evicts in larger units than this.
const PROBE_STEP_BYTES: usize = 64 << 10;
/// A longer range is checked with one call on its map, if it has one.
const PROBED_BYTES_MAX: usize = 2 * PROBE_STEP_BYTES;
/// Number of times an open is retried when descriptors are exhausted, `RETRY_DELAY` apart.
const DESCRIPTOR_ATTEMPTS: usize = 1_000;
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// The file system of the operating system.
#[derive(Clone, Debug)]
pub struct RealFs {
    cache: Arc<FileCache>,
    maps: Arc<MapCache>,
    observer: Option<Arc<dyn FlushObserver>>,
    write_queue: Option<Arc<WriteQueue>>,
    /// A spare descriptor, released for a directory sync when no other is available. Without it a flush could
    /// deadlock: files are closed when a flush ends, and a flush syncs directories. Every open holds the read
    /// lock, so that it cannot take the released descriptor.
    spare: Arc<RwLock<Option<fs::File>>>,
    /// See [`RealFs::ephemeral`].
    is_ephemeral: bool,
    /// Whether a command works on the directory of a node, which may run as another user.
    is_of_command: bool,
}

/// Measures flush rounds.
pub trait FlushObserver: Send + Sync + std::fmt::Debug {
    fn observe(&self, duration: Duration);
}

impl Default for RealFs {
    fn default() -> Self {
        let spare = Arc::new(RwLock::new(spare_file()));
        Self {
            cache: Arc::new(FileCache::for_this_process()),
            maps: MapCache::of_process(),
            observer: None,
            write_queue: None,
            spare,
            is_ephemeral: false,
            is_of_command: true,
        }
    }
}

impl RealFs {
    /// Creates the file system of a node. Without a `write_queue`, threads write the flush journals.
    #[must_use]
    pub fn of_node(observer: Arc<dyn FlushObserver>, write_queue: Option<Arc<WriteQueue>>) -> Self {
        Self { observer: Some(observer), write_queue, is_of_command: false, ..Self::default() }
    }

    /// Creates a file system for data that is deleted when the process exits. Syncs do nothing, so **nothing becomes durable**, and no
    /// disk space is reserved.
    #[must_use]
    pub fn ephemeral() -> Self {
        Self { is_ephemeral: true, is_of_command: false, ..Self::default() }
    }

    /// Creates a file system that keeps its maps in `maps`, and not in the process-wide cache.
    #[must_use]
    pub fn with_maps(maps: Arc<MapCache>) -> Self {
        Self { maps, ..Self::default() }
    }

    fn wrap(&self, file: fs::File) -> Arc<dyn File> {
        let (was_truncated, is_direct, has_durable_writes, maps, has_large_pages) = Default::default();
        Arc::new(RealFile {
            maps,
            map_cache: Arc::clone(&self.maps),
            write_queue: self.write_queue.clone(),
            file,
            _descriptor: self.cache.descriptor(),
            was_truncated,
            is_direct,
            has_durable_writes,
            has_large_pages,
            is_ephemeral: self.is_ephemeral,
        })
    }

    /// Retries `open` while descriptors are exhausted. Waiting is better than failing where a failure would
    /// be treated as a disk failure. Descriptors are freed when flushes end and connections close.
    fn with_descriptor<T>(&self, open: impl Fn() -> io::Result<T>) -> io::Result<T> {
        let mut attempts = 0;
        loop {
            let spare = self.spare.read();
            let opened = open();
            drop(spare);
            match opened {
                Err(error) if is_out_of_descriptors(&error) && attempts < DESCRIPTOR_ATTEMPTS => {
                    attempts += 1;
                    self.cache.close_idle();
                    thread::sleep(RETRY_DELAY);
                }
                opened => return opened,
            }
        }
    }
}

fn spare_file() -> Option<fs::File> {
    fs::File::open("/dev/null").ok()
}

fn is_out_of_descriptors(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

impl Fs for RealFs {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        refuse("open");
        let mut options = fs::OpenOptions::new();
        options.read(true);
        match how {
            Open::Read => &mut options,
            Open::Write => options.write(true),
            Open::CreateNew => options.write(true).create_new(true).mode(access::file_mode(path)),
        };
        let file = self.with_descriptor(|| platform::file::open_without_access_times(&options, path))?;
        if how == Open::CreateNew && self.is_of_command {
            access::inherit_owner(path);
        }
        Ok(self.wrap(file))
    }

    fn open_cached(&self, path: &Path) -> Option<Arc<dyn File>> {
        let _spare = self.spare.try_read()?;
        Some(self.wrap(platform::file::open_cached(path).ok()?))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        refuse("read_dir");
        let name = |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
        self.with_descriptor(|| fs::read_dir(path))?.map(name).collect()
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        refuse("create_dir_all");
        let inherits_owner = self.is_of_command && !path.exists();
        access::create_dir_all(path)?;
        if inherits_owner {
            access::inherit_owner(path);
        }
        Ok(())
    }

    fn has_modes(&self) -> bool {
        true
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        refuse("remove_file");
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        refuse("remove_dir_all");
        fs::remove_dir_all(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        refuse("rename");
        fs::rename(from, to)
    }

    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        refuse("exchange");
        file_system::exchange(one, other)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        refuse("sync_dir");
        if self.is_ephemeral {
            return Ok(());
        }
        match fs::File::open(path) {
            Err(error) if is_out_of_descriptors(&error) => {}
            dir => return dir?.sync_all(),
        }
        // Retry indefinitely: a sync that could not be attempted would be mistaken for a failed one.
        loop {
            let mut spare = self.spare.write();
            drop(spare.take());
            let synced = fs::File::open(path).and_then(|dir| dir.sync_all());
            *spare = spare_file();
            drop(spare);
            match synced {
                Err(error) if is_out_of_descriptors(&error) => {
                    tracing::warn!(path = %path.display(), %error, "fsync is waiting for a free file descriptor");
                    self.cache.close_idle();
                    thread::sleep(RETRY_DELAY);
                }
                synced => return synced,
            }
        }
    }

    fn sync_dir_to_drive(&self, path: &Path) -> io::Result<()> {
        refuse("sync_dir_to_drive");
        match fs::File::open(path) {
            Ok(dir) if !self.is_ephemeral => platform::file::sync_to_drive(dir),
            _ => self.sync_dir(path),
        }
    }

    fn exists(&self, path: &Path) -> bool {
        refuse("exists");
        path.exists()
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        refuse("file_len");
        Ok(fs::metadata(path)?.len())
    }

    fn modified(&self, path: &Path) -> io::Result<Millis> {
        refuse("modified");
        let modified = fs::metadata(path)?.modified()?;
        let since_epoch = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
        Ok(Millis(clamp::millis_i64(since_epoch)))
    }

    fn file_identities(&self, path: &Path) -> Vec<String> {
        refuse("file_identities");
        let Ok(metadata) = fs::metadata(path) else { return Vec::new() };
        let created = metadata.created().ok().and_then(|created| created.duration_since(UNIX_EPOCH).ok());
        let created = created.filter(|created| !created.is_zero() && !file_system::COPIES_KEEP_CREATION_TIME);
        let created = created.map(|created| format!("created {}", created.as_nanos()));
        // Inode numbers are the second choice: they are reused, and some file systems assign new ones at every mount.
        created.into_iter().chain([format!("inode {}", metadata.ino())]).collect()
    }

    fn write_counter(&self, path: &Path) -> Option<Arc<dyn WriteCounter>> {
        Some(Arc::new(BlockDevice::of(path)?))
    }

    fn observe_flush(&self, duration: Duration) {
        self.observer.iter().for_each(|observer| observer.observe(duration));
    }

    fn now(&self) -> Duration {
        platform::clock::precise()
    }

    fn file_cache(&self) -> &FileCache {
        &self.cache
    }

    fn reserve_bytes(&self) -> u64 {
        if self.is_ephemeral { 0 } else { RESERVE_BYTES }
    }
}

impl WriteCounter for BlockDevice {
    fn written_bytes(&self) -> Option<u64> {
        Self::written_bytes(self)
    }
}

#[derive(Debug)]
struct RealFile {
    /// Dropped before `file` is closed: an inode number identifies a file only while it is open.
    maps: OnceLock<Arc<FileMaps>>,
    map_cache: Arc<MapCache>,
    write_queue: Option<Arc<WriteQueue>>,
    file: fs::File,
    _descriptor: Descriptor,
    /// The file was truncated. Whether `fdatasync` makes that durable depends on the file system, so the next
    /// sync is an `fsync`.
    was_truncated: AtomicBool,
    /// `O_DIRECT` is set.
    is_direct: AtomicBool,
    /// See [`file_system::has_durable_writes`]. Looked up when `O_DIRECT` is set.
    has_durable_writes: AtomicBool,
    /// Looked up on first use, because most files are never appended to.
    has_large_pages: OnceLock<bool>,
    is_ephemeral: bool,
}

/// The result of a non-blocking read.
enum Cached {
    /// The read is complete, with this many bytes.
    All(usize),
    /// This many bytes were read; the rest is not in the page cache.
    UpTo(usize),
}

impl RealFile {
    fn maps(&self) -> io::Result<&FileMaps> {
        if let Some(maps) = self.maps.get() {
            return Ok(maps);
        }
        let maps = self.map_cache.of_file(&self.file)?;
        Ok(self.maps.get_or_init(|| maps))
    }

    /// Returns whether a single call can write and sync.
    fn can_write_durably(&self) -> bool {
        // Writes through the page cache share one error state, so another thread's call could take this one's error.
        self.is_direct.load(Ordering::SeqCst) && self.has_durable_writes.load(Ordering::Relaxed)
    }

    fn write_some(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<usize> {
        loop {
            match platform::file::write_vectored_at(&self.file, parts, at) {
                Err(Errno::INTR) => {}
                // The disk has larger blocks, or the file system rejects direct I/O after all. Fall back to
                // buffered writes.
                Err(Errno::INVAL) if self.is_direct.swap(false, Ordering::Relaxed) => {
                    platform::file::disable_direct_io(&self.file)?;
                }
                written => return Ok(written?),
            }
        }
    }

    fn read_blocking(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        let mut filled = 0;
        while let Some(rest) = buffer.get_mut(filled..).filter(|rest| !rest.is_empty()) {
            match self.file.read_at(rest, at + filled as u64) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error)
                    if error.kind() == io::ErrorKind::InvalidInput
                        && self.is_direct.swap(false, Ordering::Relaxed) =>
                {
                    platform::file::disable_direct_io(&self.file)?;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    /// Reads the bytes that are in the page cache. Where the kernel cannot tell (overlayfs, network file
    /// systems), everything counts as cached.
    fn read_cached(&self, buffer: &mut [u8], at: u64) -> io::Result<Cached> {
        let mut filled = 0;
        while let Some(rest) = buffer.get_mut(filled..).filter(|rest| !rest.is_empty()) {
            match read_cached_at(&self.file, rest, at + filled as u64) {
                // Linux 5.9 and 5.10 can return 0 before the end of the file.
                Ok(0) if at + (filled as u64) < self.len()? => return Ok(Cached::UpTo(filled)),
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => return Ok(Cached::UpTo(filled)),
                Err(_) => return Ok(Cached::All(filled + self.read_blocking(rest, at + filled as u64)?)),
            }
        }
        Ok(Cached::All(filled))
    }
}

/// Allocates a range without `fallocate`. The part of it that the file already has is left as it is.
fn extend_with_zeros(file: &dyn File, from: u64, to: u64) -> io::Result<()> {
    let from = from.max(file.len()?);
    if from < to { file.allocate_zeroed(from, to) } else { Ok(()) }
}

impl File for RealFile {
    fn write_at(&self, parts: &[IoSlice<'_>], mut at: u64) -> io::Result<()> {
        let bytes: usize = parts.iter().map(|part| part.len()).sum();
        // Fast path: one call nearly always writes everything.
        let done = match parts.len() {
            0..=IOV_MAX => self.write_some(parts, at)?,
            _ => 0,
        };
        if done == bytes {
            return Ok(());
        }
        at += done as u64;
        let mut parts = parts.to_vec();
        let mut rest = &mut parts[..];
        IoSlice::advance_slices(&mut rest, done);
        while !rest.is_empty() {
            let group = rest.get(..IOV_MAX).unwrap_or(rest);
            let written = self.write_some(group, at)?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            at += written as u64;
            IoSlice::advance_slices(&mut rest, written);
        }
        Ok(())
    }

    fn write_durably(&self, blocks: &[u8], at: u64) -> io::Result<()> {
        refuse("write_durably");
        let mut done = 0;
        while self.can_write_durably() {
            let Some(rest) = blocks.get(done..).filter(|rest| !rest.is_empty()) else { return Ok(()) };
            match platform::file::write_durably_at(&self.file, rest, at + done as u64) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => done += written,
                Err(Errno::INTR) => {}
                Err(Errno::INVAL | Errno::OPNOTSUPP | Errno::NOSYS) => break,
                Err(errno) => return Err(errno.into()),
            }
        }
        Err(io::ErrorKind::Unsupported.into())
    }

    fn begin_write(&self, write: BackgroundWrite) -> Result<(), BackgroundWrite> {
        match &self.write_queue {
            // Any other thread may exit or wait for the disk, and the kernel needs this one to complete the write.
            Some(queue) if serving::is_serving() && self.can_write_durably() => {
                queue.submit(self.file.as_fd(), write)
            }
            _ => Err(write),
        }
    }

    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        if !serving::is_serving() {
            return self.read_blocking(buffer, at);
        }
        match self.read_cached(buffer, at)? {
            Cached::All(read) => Ok(read),
            Cached::UpTo(filled) => {
                let rest = buffer.get_mut(filled..).unwrap_or_default();
                let read = || self.read_blocking(rest, at + filled as u64);
                Ok(filled + serving::run_blocking_read(read)?)
            }
        }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        refuse("set_len");
        self.was_truncated.store(true, Ordering::Release);
        self.maps()?.without_maps(|| self.file.set_len(len))
    }

    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()> {
        refuse("allocate_zeroed");
        let len = |at| clamp::size(to - at).min(ZEROS.0.len());
        let parts = (from..to).step_by(ZEROS.0.len()).map(|at| IoSlice::new(&ZEROS.0[..len(at)]));
        self.write_at(&parts.collect::<Vec<_>>(), from)
    }

    fn allocate(&self, from: u64, to: u64) -> io::Result<()> {
        refuse("allocate");
        match platform::file::allocate(&self.file, from, to - from) {
            Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => extend_with_zeros(self, from, to),
            allocated => Ok(allocated?),
        }
    }

    fn sync_data(&self) -> io::Result<()> {
        refuse("sync_data");
        if self.is_ephemeral {
            return Ok(());
        }
        let was_truncated = self.was_truncated.swap(false, Ordering::AcqRel);
        let synced = if was_truncated { self.file.sync_all() } else { self.file.sync_data() };
        // Pages that failed to write stay readable but may be dropped at any time, so clear the marker.
        synced.inspect_err(|_| inode_marker::clear(&self.file))
    }

    fn syncs_flush_drive(&self) -> bool {
        platform::file::SYNCS_FLUSH_DRIVE && !self.is_ephemeral
    }

    fn sync_to_drive(&self) -> io::Result<()> {
        refuse("sync_to_drive");
        platform::file::sync_to_drive(&self.file).inspect_err(|_| inode_marker::clear(&self.file))
    }

    fn file_system_sync_min(&self) -> Option<usize> {
        (!self.is_ephemeral && file_system::can_sync(&self.file)).then_some(FILE_SYSTEM_SYNC_MIN)
    }

    fn sync_file_system(&self) -> io::Result<()> {
        refuse("sync_file_system");
        file_system::sync(&self.file)
    }

    fn file_system_id(&self) -> Option<u64> {
        Some(self.file.metadata().ok()?.dev())
    }

    fn begin_write_back(&self, from: u64, to: u64) {
        refuse("begin_write_back");
        if !self.is_ephemeral {
            platform::file::begin_write_back(&self.file, from, to);
        }
    }

    fn await_write_back(&self) -> io::Result<()> {
        refuse("await_write_back");
        platform::file::await_write_back(&self.file).inspect_err(|_| inode_marker::clear(&self.file))
    }

    fn bypass_page_cache(&self) {
        let is_direct = !self.is_ephemeral && platform::file::enable_direct_io(&self.file).is_ok();
        self.has_durable_writes.store(file_system::has_durable_writes(&self.file), Ordering::Relaxed);
        self.is_direct.store(is_direct, Ordering::Relaxed);
    }

    fn large_page_bytes(&self) -> Option<u64> {
        // Larger folios save little more.
        self.has_large_pages
            .get_or_init(|| large_folios::are_used_for(&self.file))
            .then_some(ZEROS.0.len() as u64)
    }

    fn set_inode_marker(&self) {
        inode_marker::set(&self.file);
    }

    fn has_inode_marker(&self) -> bool {
        inode_marker::is_set(&self.file)
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        Some(self.file.as_fd())
    }

    fn try_load(&self, at: u64, len: usize) -> bool {
        refuse("try_load");
        let is_loaded = platform::file::load(&self.file, at, len) == Ok(len);
        if is_loaded && let Some(maps) = self.maps.get() {
            maps.clear_cold();
        }
        is_loaded
    }

    fn is_cached(&self, from: u64, to: u64) -> bool {
        let len = clamp::size(to.saturating_sub(from));
        if len > PROBED_BYTES_MAX
            && let Some(is_cached) = self.maps().ok().and_then(|maps| maps.is_cached(&self.file, from, len))
        {
            return is_cached;
        }
        let last = to.saturating_sub(1);
        (from..last)
            .step_by(PROBE_STEP_BYTES)
            .chain([last])
            .all(|at| read_cached_at(&self.file, &mut [0], at) != Err(Errno::AGAIN))
    }

    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        self.maps().map_or(Viewed::Unavailable, |maps| maps.view(&self.file, at, len, visit))
    }
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;

    use super::{RealFs, extend_with_zeros};
    use crate::fs::mapped_reads::inspect;
    use crate::fs::{File, Fs, Open, serving};

    #[test]
    fn serving_thread_reads_cached_and_uncached_data() {
        let dir = tempfile::tempdir().unwrap();
        let file = RealFs::default().open(&dir.path().join("a"), Open::CreateNew).unwrap();
        let bytes: Vec<u8> = (0..500_000u32).map(|i| (i % 251) as u8).collect();
        file.write_at(&[IoSlice::new(&bytes)], 0).unwrap();
        file.sync_data().unwrap();
        platform::file::evict_from_page_cache(file.as_fd().unwrap()).unwrap();
        serving::begin(|work| work());
        let mut read = vec![0; bytes.len() + 10];
        assert_eq!(file.read_at(&mut read, 0).unwrap(), bytes.len());
        assert_eq!(read[..bytes.len()], bytes);
        assert!(file.is_cached(0, bytes.len() as u64), "it was read a moment ago");
    }

    #[test]
    fn the_inode_marker_survives_reopening_and_is_not_copied() {
        let dir = tempfile::tempdir().unwrap();
        let (fs, path) = (RealFs::default(), dir.path().join("a"));
        let file = fs.open(&path, Open::CreateNew).unwrap();
        assert!(!file.has_inode_marker());
        file.set_inode_marker();
        // The marker is never visible on a system that does not support it.
        let can_remember = file.has_inode_marker();
        drop(file);
        assert_eq!(fs.open(&path, Open::Read).unwrap().has_inode_marker(), can_remember);
        std::fs::copy(&path, dir.path().join("b")).unwrap();
        assert!(!fs.open(&dir.path().join("b"), Open::Read).unwrap().has_inode_marker());
    }

    /// A sync of `/dev/null` or of a missing directory fails, which shows that it was attempted.
    #[test]
    fn only_an_ephemeral_file_system_skips_syncs() {
        let dir = tempfile::tempdir().unwrap();
        for (fs, is_skipped) in [(RealFs::default(), false), (RealFs::ephemeral(), true)] {
            let file = fs.open("/dev/null".as_ref(), Open::Read).unwrap();
            assert_eq!(file.sync_data().is_ok(), is_skipped);
            assert_eq!(fs.sync_dir(&dir.path().join("missing")).is_ok(), is_skipped);
            assert_eq!(fs.reserve_bytes() == 0, is_skipped);
        }
    }

    #[test]
    fn allocating_never_shortens_a_file_or_changes_its_data() {
        let natively: fn(&dyn File, u64, u64) -> std::io::Result<()> =
            |file, from, to| file.allocate(from, to);
        for allocate in [natively, extend_with_zeros] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("a");
            let file = RealFs::default().open(&path, Open::CreateNew).unwrap();
            file.write_at(&[IoSlice::new(b"records")], 0).unwrap();
            allocate(&*file, 1, 3).unwrap();
            assert_eq!(std::fs::read(&path).unwrap(), b"records");
            allocate(&*file, 2, 10).unwrap();
            assert_eq!(std::fs::read(&path).unwrap(), b"records\0\0\0");
        }
    }

    #[test]
    fn direct_io_falls_back_to_buffered_writes() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let file = RealFs::default().open(&path, Open::CreateNew).unwrap();
        file.bypass_page_cache();
        file.allocate_zeroed(0, 128 << 10).unwrap();
        file.write_at(&[IoSlice::new(b"no block")], 3).unwrap();
        file.sync_data().unwrap();
        let read = std::fs::read(path).unwrap();
        assert_eq!((read.len(), &read[..12]), (128 << 10, &b"\0\0\0no block\0"[..]));
    }

    #[test]
    fn vectored_writes_round_trip() {
        let dir = tempfile::tempdir().unwrap();
        let fs = RealFs::default();
        let file = fs.open(&dir.path().join("a"), Open::CreateNew).unwrap();
        file.allocate_zeroed(0, 200_000).unwrap();
        let parts: Vec<Vec<u8>> = (0..3000usize).map(|i| vec![i as u8; i % 7]).collect();
        let slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
        file.write_at(&slices, 10).unwrap();
        let expected = parts.concat();
        let mapped = inspect(&*file, 0, 20 + expected.len(), <[u8]>::to_vec).unwrap();
        assert_eq!(mapped[10..10 + expected.len()], expected);
        assert_eq!(mapped[10 + expected.len()..], [0; 10]);
        file.set_len(15).unwrap();
        file.sync_data().unwrap();
        let mut buffer = [9; 20];
        assert_eq!(file.read_at(&mut buffer, 5).unwrap(), 10);
        assert_eq!(buffer[10..], [9; 10]);
        assert!(inspect(&*file, 0, 16, |_| ()).is_err(), "the range passes the end of the file");
        assert_eq!(
            fs.open(&dir.path().join("a"), Open::CreateNew).unwrap_err().kind(),
            std::io::ErrorKind::AlreadyExists
        );
        assert_eq!(fs.read_dir(dir.path()).unwrap(), ["a"]);
    }
}
