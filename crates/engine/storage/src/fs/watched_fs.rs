//! A file system that reports the operations in each log directory to its [`Device`].

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use model::Millis;
use parking_lot::RwLock;

use super::device::Device;
use super::pacer::UNPACED_BYTES_MAX;
use super::read_limit::count_read;
use super::serving::InlineWrites;
use super::{BackgroundWrite, File, FileCache, Fs, JournalSizes, Open, Viewed};

#[derive(Debug)]
pub(crate) struct WatchedFs {
    inner: Arc<dyn Fs>,
    devices: RwLock<Vec<(PathBuf, Arc<Device>)>>,
    /// `None` with a single directory: if that hangs, there is nothing else to serve.
    inline_writes: Option<Arc<InlineWrites>>,
}

impl WatchedFs {
    pub(crate) fn new(inner: Arc<dyn Fs>, dirs: &[&PathBuf]) -> Arc<Self> {
        let devices = dirs.iter().map(|dir| ((*dir).clone(), Arc::default())).collect();
        let inline_writes = (dirs.len() > 1).then(Arc::default);
        Arc::new(Self { inner, devices: RwLock::new(devices), inline_writes })
    }

    /// Counts the operations in `dir`, which holds a flush journal, towards `device` too.
    pub(crate) fn extend(&self, device: &Device, dir: PathBuf) {
        self.devices.write().push((dir, device.journal()));
    }

    pub(crate) fn device_of(&self, path: &Path) -> Option<Arc<Device>> {
        // The metadata log's directory may be nested in another one.
        let devices = self.devices.read();
        let of_path = devices.iter().filter(|(dir, _)| path.starts_with(dir));
        of_path.max_by_key(|(dir, _)| dir.as_os_str().len()).map(|(_, device)| Arc::clone(device))
    }

    fn watched(&self, path: &Path, file: Arc<dyn File>, device: Arc<Device>) -> WatchedFile {
        let key = BuildHasherDefault::<DefaultHasher>::default().hash_one(path);
        let inline_writes = self.inline_writes.clone();
        WatchedFile {
            file,
            device,
            key,
            unsynced_bytes: AtomicU64::new(0),
            written_end: AtomicU64::new(0),
            paced_end: AtomicU64::new(0),
            inline_writes,
        }
    }

    fn run_lengthy<T>(&self, path: &Path, operation: impl FnOnce() -> T) -> T {
        match self.device_of(path) {
            Some(device) => device.run_lengthy(operation),
            None => operation(),
        }
    }

    fn watch<T>(&self, path: &Path, operation: impl FnOnce() -> T) -> T {
        match self.device_of(path) {
            Some(device) => device.watch(operation),
            None => operation(),
        }
    }
}

impl Fs for WatchedFs {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        let Some(device) = self.device_of(path) else { return self.inner.open(path, how) };
        let file = device.watch(|| self.inner.open(path, how))?;
        device.write_counter.get_or_init(|| self.inner.write_counter(path));
        let file = self.watched(path, file, device);
        if how == Open::CreateNew {
            file.device.created(file.key);
        }
        Ok(Arc::new(file))
    }

    fn open_cached(&self, path: &Path) -> Option<Arc<dyn File>> {
        let Some(device) = self.device_of(path) else { return self.inner.open_cached(path) };
        let file = device.watch(|| self.inner.open_cached(path))?;
        Some(Arc::new(self.watched(path, file, device)))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        self.watch(path, || self.inner.read_dir(path))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.watch(path, || self.inner.create_dir_all(path))
    }

    fn has_modes(&self) -> bool {
        self.inner.has_modes()
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.run_lengthy(path, || self.inner.remove_file(path))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.run_lengthy(path, || self.inner.remove_dir_all(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.watch(to, || self.inner.rename(from, to))
    }

    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        self.watch(one, || self.inner.exchange(one, other))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.watch(path, || self.inner.sync_dir(path))
    }

    fn sync_dir_to_drive(&self, path: &Path) -> io::Result<()> {
        self.watch(path, || self.inner.sync_dir_to_drive(path))
    }

    fn exists(&self, path: &Path) -> bool {
        self.watch(path, || self.inner.exists(path))
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.watch(path, || self.inner.file_len(path))
    }

    fn modified(&self, path: &Path) -> io::Result<Millis> {
        self.watch(path, || self.inner.modified(path))
    }

    fn file_identities(&self, path: &Path) -> Vec<String> {
        self.inner.file_identities(path)
    }

    fn observe_flush(&self, duration: Duration) {
        self.inner.observe_flush(duration);
    }

    fn now(&self) -> Duration {
        self.inner.now()
    }

    fn journal_sizes(&self) -> JournalSizes {
        self.inner.journal_sizes()
    }

    fn flushes_manually(&self) -> bool {
        self.inner.flushes_manually()
    }

    fn file_cache(&self) -> &FileCache {
        self.inner.file_cache()
    }

    fn reserve_bytes(&self) -> u64 {
        self.inner.reserve_bytes()
    }
}

#[derive(Debug)]
struct WatchedFile {
    file: Arc<dyn File>,
    device: Arc<Device>,
    /// The hash of the path.
    key: u64,
    unsynced_bytes: AtomicU64,
    /// The position after the last write.
    written_end: AtomicU64,
    /// The end of the paced write-backs since the last sync.
    paced_end: AtomicU64,
    inline_writes: Option<Arc<InlineWrites>>,
}

impl WatchedFile {
    /// Runs `write_out`, which waits for the unsynced bytes to reach the disk and consumes the file's write errors. Returns their number.
    fn write_out(&self, write_out: impl FnOnce() -> io::Result<()>) -> io::Result<u64> {
        let bytes = self.unsynced_bytes.load(Ordering::Acquire);
        self.device.write_out(bytes, write_out)?;
        self.device.note_completed(bytes);
        Ok(bytes)
    }

    fn sync(&self, sync: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        self.device.sync(self.key, || {
            let range = self.unwritten_range();
            if let Some(step_bytes) = self.device.step_bytes()
                && range.end - range.start > UNPACED_BYTES_MAX
            {
                self.write_back_in_steps(range, step_bytes)?;
            }
            self.paced_end.store(0, Ordering::Relaxed);
            let bytes = self.write_out(sync)?;
            self.unsynced_bytes.fetch_sub(bytes, Ordering::Relaxed);
            self.device.remove_unsynced(bytes);
            Ok(())
        })
    }

    /// Estimates where the bytes are whose write-back has not begun. Large files are only appended to. Durability does not depend on it.
    fn unwritten_range(&self) -> Range<u64> {
        let end = self.written_end.load(Ordering::Relaxed);
        let start = end.saturating_sub(self.unsynced_bytes.load(Ordering::Relaxed));
        self.paced_end.load(Ordering::Relaxed).clamp(start, end)..end
    }

    /// Call this within `Device::sync`, because it consumes the file's write errors.
    fn write_back_in_steps(&self, range: Range<u64>, step_bytes: u64) -> io::Result<()> {
        self.device.pacer.write_back(range, step_bytes, |part, must_wait| {
            self.device.watch(|| self.file.begin_write_back(part.start, part.end));
            self.paced_end.store(part.end, Ordering::Relaxed);
            if must_wait {
                self.device.write_out(step_bytes, || self.file.await_write_back())?;
                self.device.note_completed(part.end - part.start);
            }
            Ok(())
        })
    }

    fn add_unsynced(&self, bytes: u64) {
        // In this order, so that a concurrent sync removes nothing from the device that it does not have yet.
        self.device.add_unsynced(bytes);
        self.unsynced_bytes.fetch_add(bytes, Ordering::Release);
    }
}

impl Drop for WatchedFile {
    fn drop(&mut self) {
        self.device.remove_unsynced(*self.unsynced_bytes.get_mut());
    }
}

impl File for WatchedFile {
    fn write_at(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<()> {
        let bytes = parts.iter().map(|part| part.len() as u64).sum();
        self.add_unsynced(bytes);
        self.written_end.store(at + bytes, Ordering::Relaxed);
        let write = || self.device.watch(|| self.file.write_at(parts, at));
        match &self.inline_writes {
            Some(inline_writes) => inline_writes.run(write),
            None => write(),
        }
    }

    fn write_durably(&self, blocks: &[u8], at: u64) -> io::Result<()> {
        self.device.pacer.note_frame(blocks.len());
        self.device.watch(|| self.file.write_durably(blocks, at))?;
        self.device.note_completed(blocks.len() as u64);
        Ok(())
    }

    fn begin_write(&self, mut write: BackgroundWrite) -> Result<(), BackgroundWrite> {
        // The kernel completes a write on the thread that began it. If another disk trapped that thread, this one would seem to hang too.
        if self.inline_writes.is_some() {
            return Err(write);
        }
        let bytes = write.blocks().0.len();
        self.device.pacer.note_frame(bytes);
        write.count_as(self.device.begin(bytes as u64));
        self.file.begin_write(write).map_err(BackgroundWrite::into_refused)
    }

    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        count_read();
        self.device.watch(|| self.file.read_at(buffer, at))
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.device.watch(|| self.file.set_len(len))
    }

    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()> {
        self.device.watch(|| self.file.allocate_zeroed(from, to))
    }

    fn allocate(&self, from: u64, to: u64) -> io::Result<()> {
        self.device.watch(|| self.file.allocate(from, to))
    }

    fn sync_data(&self) -> io::Result<()> {
        self.sync(|| self.file.sync_data())
    }

    fn syncs_flush_drive(&self) -> bool {
        self.file.syncs_flush_drive()
    }

    fn sync_to_drive(&self) -> io::Result<()> {
        self.sync(|| self.file.sync_to_drive())
    }

    fn file_system_sync_min(&self) -> Option<usize> {
        self.file.file_system_sync_min()
    }

    fn sync_file_system(&self) -> io::Result<()> {
        self.device.sync(self.key, || self.device.run_lengthy(|| self.file.sync_file_system()))
    }

    fn file_system_id(&self) -> Option<u64> {
        self.file.file_system_id()
    }

    fn begin_write_back(&self, from: u64, to: u64) {
        if let Some(step_bytes) = self.device.step_bytes() {
            let unwritten = self.unwritten_range();
            let range = from.max(unwritten.start)..to.min(unwritten.end);
            // The file's next sync reports a failure.
            return drop(self.device.sync(self.key, || self.write_back_in_steps(range, step_bytes)));
        }
        // The call waits while the disk's queue is full.
        let bytes = self.unsynced_bytes.load(Ordering::Relaxed).min(to.saturating_sub(from));
        self.device.write_out(bytes, || self.file.begin_write_back(from, to));
    }

    fn await_write_back(&self) -> io::Result<()> {
        self.device.sync(self.key, || self.write_out(|| self.file.await_write_back()).map(drop))
    }

    fn bypass_page_cache(&self) {
        self.file.bypass_page_cache();
    }

    fn large_page_bytes(&self) -> Option<u64> {
        self.file.large_page_bytes()
    }

    fn set_inode_marker(&self) {
        self.file.set_inode_marker();
    }

    fn has_inode_marker(&self) -> bool {
        self.file.has_inode_marker()
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        self.file.as_fd()
    }

    fn try_load(&self, at: u64, len: usize) -> bool {
        self.device.watch(|| self.file.try_load(at, len))
    }

    fn is_cached(&self, from: u64, to: u64) -> bool {
        self.file.is_cached(from, to)
    }

    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        let viewed = self.file.view(at, len, visit);
        // Otherwise a positioned read follows.
        if viewed == Viewed::Valid {
            count_read();
        }
        viewed
    }
}
