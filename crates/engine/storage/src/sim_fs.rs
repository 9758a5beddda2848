//! An in-memory file system for tests that simulates data loss and I/O errors.
//!
//! It tracks which file contents and directory entries are durable and which are only written. `crash`
//! returns a new file system with a state that a power loss could have left: any subset of the unsynced
//! sectors and directory entries. That image depends only on the seed.

mod sim_disk;
mod sim_inode;

use std::fmt;
use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::Millis;
use parking_lot::Mutex;
use platform::Errno;

use crate::fs::serving::{refuse, run_blocking_read};
use crate::fs::{Descriptor, File, FileCache, Fs, JournalSizes, Open, Viewed};
pub use sim_disk::Counts;
use sim_disk::{Fault, NodeId, Operation, SimDisk};
use sim_inode::Dice;

type Observer = Arc<dyn Fn(&SimFs) + Send + Sync>;

/// The simulated file system, shared by its clones. Paths are resolved from the root.
#[derive(Clone)]
pub struct SimFs {
    disk: Arc<Mutex<SimDisk>>,
    observer: Arc<Mutex<Option<Observer>>>,
    cache: Arc<FileCache>,
}

/// A small file cache, so that closing and reopening files is tested too.
const FILES_MAX: usize = 16;
/// Out of this many views, one is unavailable and one is invalid.
const VIEW_CYCLE: u64 = 11;

impl SimFs {
    #[must_use]
    pub fn new() -> Self {
        Self::over(SimDisk::new())
    }

    fn over(disk: SimDisk) -> Self {
        let cache = disk.descriptor_limit.map_or_else(|| FileCache::new(FILES_MAX), FileCache::for_limit);
        Self { disk: Arc::new(Mutex::new(disk)), observer: Arc::default(), cache: Arc::new(cache) }
    }

    /// Creates a file system for a process with few descriptors, also in crash images. The limit is not enforced.
    #[must_use]
    pub fn with_descriptor_limit(limit: usize) -> Self {
        let mut disk = SimDisk::new();
        disk.descriptor_limit = Some(limit);
        Self::over(disk)
    }

    /// Supports [`File::sync_file_system`] from this number of files on, also in crash images.
    pub fn set_file_system_sync_min(&self, files: usize) {
        self.disk.lock().file_system_sync_min = Some(files);
    }

    /// See [`File::syncs_flush_drive`]. [`Counts::syncs`] leaves out those that only reach the drive.
    pub fn let_syncs_flush_drive(&self) {
        self.disk.lock().drive_cache = Some(Vec::new());
    }

    /// Flips bits of a file's stored and cached bytes, as a decaying disk does.
    ///
    /// # Errors
    /// There is no such file.
    pub fn flip_bits(&self, path: &Path, at: usize, mask: u8) -> io::Result<()> {
        let mut disk = self.disk.lock();
        let node = disk.lookup(path)?;
        disk.file_mut(node)?.flip_bits(at, mask);
        Ok(())
    }

    /// Returns an image that a power loss could leave now. This file system is unaffected.
    #[must_use]
    pub fn crash(&self, seed: u64) -> Self {
        Self::over(self.disk.lock().crash(Dice(seed)))
    }

    /// Returns the image after a power loss that no unsynced change survives.
    #[must_use]
    pub fn only_synced(&self) -> Self {
        Self::over(self.disk.lock().crash(Dice::LOSING))
    }

    /// Returns the image after a process crash without a reboot, which has all writes.
    #[must_use]
    pub fn crash_of_process(&self) -> Self {
        let mut disk = self.disk.lock().clone();
        disk.has_unreported_error = false;
        Self::over(disk)
    }

    /// Makes everything durable, as a test's starting point.
    pub fn sync_all(&self) {
        self.disk.lock().sync_all();
    }

    /// Makes the `after`th disk change from now fail (0 is the next one).
    pub fn fail_operation(&self, after: u64, errno: Errno) {
        self.fail(Operation::Any, after, errno);
    }

    /// Makes the `after`th write from now fail after writing half of its bytes.
    pub fn fail_write(&self, after: u64, errno: Errno) {
        self.fail(Operation::Write, after, errno);
    }

    /// Makes the `after`th file or directory sync from now fail. A file's unsynced data is then lost although
    /// it stays readable. Later syncs do not report that, and write only the pages changed since.
    pub fn fail_sync(&self, after: u64, errno: Errno) {
        self.fail(Operation::Sync, after, errno);
    }

    /// Makes the `after`th positioned read from now fail, or none. Returns what was left of the previous count, unless its read has failed.
    pub fn fail_read(&self, after: Option<u64>) -> Option<u64> {
        std::mem::replace(&mut self.disk.lock().reads_until_failure, after)
    }

    fn fail(&self, on: Operation, after: u64, errno: Errno) {
        self.disk.lock().faults.push(Fault { on, after, errno });
    }

    /// Limits the total size of all files. `None` means no limit.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.disk.lock().capacity_bytes = bytes;
    }

    /// Sets the reserve size for log directories opened from now on. The default is 0.
    pub fn set_reserve(&self, bytes: u64) {
        self.disk.lock().reserve_bytes = bytes;
    }

    /// Returns the total size of all files.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.disk.lock().used_bytes()
    }

    /// Makes the existing directories impossible to rename, like those in a lower layer of overlayfs.
    pub fn fix_dirs(&self) {
        self.disk.lock().fix_dirs();
    }

    /// Cancels all pending faults.
    pub fn heal(&self) {
        self.disk.lock().faults.clear();
    }

    /// Sets whether the test drives flushes manually, also in crash images. By default the flusher threads
    /// do.
    pub fn set_flushes_manually(&self, by_hand: bool) {
        self.disk.lock().flushes_manually = by_hand;
    }

    /// Replaces the default, [`JournalSizes::TINY`], also in crash images. Call this before a log directory is opened.
    pub fn set_journal_sizes(&self, sizes: JournalSizes) {
        self.disk.lock().journal_sizes = sizes;
    }

    /// See [`File::large_page_bytes`]. Enabled by default.
    pub fn set_large_pages(&self, has_large_pages: bool) {
        self.disk.lock().has_large_pages = has_large_pages;
    }

    /// Sets whether the page cache is empty, which forces a serving thread to hand off its reads.
    pub fn set_cold(&self, is_cold: bool) {
        self.disk.lock().is_cold = is_cold;
    }

    /// Sets the modification time of files created or written from now on. The default is 0.
    pub fn set_time(&self, now: Millis) {
        self.disk.lock().time = now;
    }

    #[must_use]
    pub fn counts(&self) -> Counts {
        self.disk.lock().counts
    }

    /// Calls `observer` after every change of the disk, at the points where power could fail.
    pub fn observe(&self, observer: impl Fn(&Self) + Send + Sync + 'static) {
        *self.observer.lock() = Some(Arc::new(observer));
    }

    fn change<T>(
        &self,
        operation: Operation,
        change: impl FnOnce(&mut SimDisk) -> io::Result<T>,
    ) -> io::Result<T> {
        let result = {
            let mut disk = self.disk.lock();
            disk.begin(operation).and_then(|()| change(&mut disk))
        };
        let observer = self.observer.lock().clone();
        if let Some(observer) = observer {
            // It opens crash images, while this thread may hold a log's lock.
            crate::fs::read_limit::Exemption::Opening.run(|| observer(self));
        }
        result
    }
}

impl Default for SimFs {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for SimFs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimFs").field("counts", &self.counts()).finish_non_exhaustive()
    }
}

impl Fs for SimFs {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        refuse("open");
        self.disk.lock().counts.opens += 1;
        let node = match how {
            Open::CreateNew => self.change(Operation::Entry, |disk| disk.create_file(path))?,
            Open::Read | Open::Write => {
                let disk = self.disk.lock();
                let node = disk.lookup(path)?;
                disk.file(node)?;
                node
            }
        };
        // Give the file a separate cache. The real one may hold the file, which would form a reference cycle.
        let cache = Arc::new(FileCache::new(0));
        Ok(Arc::new(SimFile {
            fs: Self { cache, ..self.clone() },
            node,
            known_failures: AtomicU64::new(self.disk.lock().failed_file_system_syncs),
            _descriptor: self.cache.descriptor(),
        }))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        refuse("read_dir");
        self.disk.lock().names(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        refuse("create_dir_all");
        self.change(Operation::Entry, |disk| disk.create_dir_all(path))
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        refuse("remove_file");
        self.change(Operation::Entry, |disk| disk.remove_file(path))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        refuse("remove_dir_all");
        self.change(Operation::Entry, |disk| disk.remove_dir_all(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        refuse("rename");
        self.change(Operation::Entry, |disk| disk.rename(from, to))
    }

    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        refuse("exchange");
        self.change(Operation::Entry, |disk| disk.exchange(one, other))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        refuse("sync_dir");
        self.change(Operation::Sync, |disk| disk.sync_dir(path))
    }

    fn sync_dir_to_drive(&self, path: &Path) -> io::Result<()> {
        let mut disk = self.disk.lock();
        let dir = disk.lookup(path)?;
        disk.drive_cache.iter_mut().for_each(|cache| cache.push(dir));
        Ok(())
    }

    fn exists(&self, path: &Path) -> bool {
        refuse("exists");
        self.disk.lock().lookup(path).is_ok()
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        refuse("file_len");
        let disk = self.disk.lock();
        Ok(disk.file(disk.lookup(path)?)?.contents().len() as u64)
    }

    fn modified(&self, path: &Path) -> io::Result<Millis> {
        refuse("modified");
        let disk = self.disk.lock();
        Ok(disk.file(disk.lookup(path)?)?.modified)
    }

    fn journal_sizes(&self) -> JournalSizes {
        self.disk.lock().journal_sizes
    }

    fn flushes_manually(&self) -> bool {
        self.disk.lock().flushes_manually
    }

    fn file_cache(&self) -> &FileCache {
        &self.cache
    }

    fn reserve_bytes(&self) -> u64 {
        self.disk.lock().reserve_bytes
    }
}

/// An open file, which stays readable after it is unlinked.
struct SimFile {
    fs: SimFs,
    node: NodeId,
    /// The disk's `failed_file_system_syncs` when this file was opened, or when it last reported one.
    known_failures: AtomicU64,
    _descriptor: Descriptor,
}

impl fmt::Debug for SimFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimFile").field("node", &self.node).finish_non_exhaustive()
    }
}

impl SimFile {
    fn read(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        let mut disk = self.fs.disk.lock();
        disk.counts.reads += 1;
        if let Some(left) = disk.reads_until_failure.take() {
            disk.reads_until_failure = Some(left.checked_sub(1).ok_or(Errno::IO)?);
        }
        let contents = disk.file(self.node)?.contents();
        let rest = usize::try_from(at).ok().and_then(|at| contents.get(at..)).unwrap_or_default();
        let read = rest.len().min(buffer.len());
        buffer[..read].copy_from_slice(&rest[..read]);
        Ok(read)
    }

    fn grow(&self, end: u64) -> io::Result<()> {
        let disk = self.fs.disk.lock();
        let len = disk.file(self.node)?.contents().len() as u64;
        if end > len { disk.reserve(self.node, end) } else { Ok(()) }
    }
}

impl File for SimFile {
    fn write_at(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<()> {
        let mut bytes: Vec<u8> = parts.iter().map(|part| &**part).collect::<Vec<_>>().concat();
        self.grow(at + bytes.len() as u64)?;
        let result = self.fs.change(Operation::Write, |disk| {
            let time = disk.time;
            let file = disk.file_mut(self.node)?;
            file.modified = time;
            file.write(at, bytes.clone());
            Ok(())
        });
        if result.is_err() {
            bytes.truncate(bytes.len() / 2);
            self.fs.disk.lock().file_mut(self.node)?.write(at, bytes);
        }
        result
    }

    fn write_durably(&self, blocks: &[u8], at: u64) -> io::Result<()> {
        refuse("write_durably");
        self.write_at(&[IoSlice::new(blocks)], at)?;
        self.fs.change(Operation::Sync, |disk| {
            disk.file_mut(self.node)?.sync_writes_at(at);
            Ok(())
        })
    }

    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        let is_cold = self.fs.disk.lock().is_cold;
        if is_cold { run_blocking_read(|| self.read(buffer, at)) } else { self.read(buffer, at) }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.fs.disk.lock().file(self.node)?.contents().len() as u64)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        refuse("set_len");
        self.grow(len)?;
        self.fs.change(Operation::Write, |disk| {
            disk.file_mut(self.node)?.resize(len);
            Ok(())
        })
    }

    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()> {
        refuse("allocate_zeroed");
        self.grow(to)?;
        self.fs.change(Operation::Write, |disk| {
            disk.file_mut(self.node)?.zero(from, to);
            Ok(())
        })
    }

    fn sync_data(&self) -> io::Result<()> {
        refuse("sync_data");
        let mut is_attempted = false;
        let result = self.fs.change(Operation::Sync, |disk| {
            is_attempted = true;
            disk.file_mut(self.node)?.sync_or_report()?;
            disk.flush_drive()
        });
        if !is_attempted {
            let mut disk = self.fs.disk.lock();
            disk.has_unreported_error = true;
            disk.file_mut(self.node)?.fail_sync();
        }
        result
    }

    fn syncs_flush_drive(&self) -> bool {
        self.fs.disk.lock().drive_cache.is_some()
    }

    fn sync_to_drive(&self) -> io::Result<()> {
        self.fs.disk.lock().drive_cache.iter_mut().for_each(|cache| cache.push(self.node));
        Ok(())
    }

    fn file_system_sync_min(&self) -> Option<usize> {
        self.fs.disk.lock().file_system_sync_min
    }

    fn sync_file_system(&self) -> io::Result<()> {
        refuse("sync_file_system");
        let result = self.fs.change(Operation::Sync, |disk| {
            let has_missed_failure =
                self.known_failures.load(Ordering::Relaxed) != disk.failed_file_system_syncs;
            if std::mem::take(&mut disk.has_unreported_error) || has_missed_failure {
                return Err(Errno::IO.into());
            }
            disk.sync_all();
            Ok(())
        });
        result.inspect_err(|_| {
            let mut disk = self.fs.disk.lock();
            disk.fail_write_back();
            disk.failed_file_system_syncs += 1;
            self.known_failures.store(disk.failed_file_system_syncs, Ordering::Relaxed);
        })
    }

    fn file_system_id(&self) -> Option<u64> {
        Some(0)
    }

    /// Tiny, so that the small logs of tests are padded like busy ones.
    fn large_page_bytes(&self) -> Option<u64> {
        self.fs.disk.lock().has_large_pages.then_some(64)
    }

    fn set_inode_marker(&self) {
        if let Ok(file) = self.fs.disk.lock().file_mut(self.node) {
            file.has_inode_marker = true;
        }
    }

    fn has_inode_marker(&self) -> bool {
        self.fs.disk.lock().file(self.node).is_ok_and(|file| file.has_inode_marker)
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }

    fn is_cached(&self, _: u64, _: u64) -> bool {
        !self.fs.disk.lock().is_cold
    }

    /// Some views are unavailable and some invalid, so that every test also runs the fallback to reads.
    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        let mut disk = self.fs.disk.lock();
        disk.views += 1;
        let contents = disk.file(self.node).ok().filter(|_| !disk.is_cold).map(|file| file.contents());
        let bytes = contents.and_then(|all| all.get(usize::try_from(at).ok()?..)?.get(..len));
        let (bytes, viewed) = match (bytes, disk.views % VIEW_CYCLE) {
            (None, _) | (_, 0) => return Viewed::Unavailable,
            (Some(_), 5) => (vec![0; len], Viewed::Invalid),
            (Some(bytes), _) => (bytes.to_vec(), Viewed::Valid),
        };
        // Any other view is followed by a read, which is counted.
        disk.counts.reads += u64::from(viewed == Viewed::Valid);
        drop(disk);
        visit(&bytes);
        viewed
    }
}
