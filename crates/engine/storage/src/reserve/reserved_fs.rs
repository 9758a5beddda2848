//! A file system whose writes draw on the reserve when the disk is full.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use model::Millis;

use super::{Reserve, SHARE, User};
use crate::fault::Fault;
use crate::fs::{File, FileCache, Fs, JournalSizes, Open, Viewed};

/// One or all of a broker's log directories, as seen by one class of writer.
#[derive(Clone, Debug)]
pub(crate) struct ReservedFs {
    inner: Arc<dyn Fs>,
    reserves: Vec<Arc<Reserve>>,
    user: User,
}

impl ReservedFs {
    /// Wraps `inner`, or returns it unchanged if there are no reserves.
    pub(crate) fn over(inner: &Arc<dyn Fs>, reserves: Vec<Arc<Reserve>>, user: User) -> Arc<dyn Fs> {
        if reserves.is_empty() {
            return Arc::clone(inner);
        }
        Arc::new(Self { inner: Arc::clone(inner), reserves, user })
    }

    fn reserve_of(&self, path: &Path) -> Option<&Arc<Reserve>> {
        // The metadata log's directory may be nested in another one.
        let of_path = self.reserves.iter().filter(|reserve| path.starts_with(&reserve.dir));
        of_path.max_by_key(|reserve| reserve.dir.as_os_str().len())
    }

    fn with_reserve_retry<T>(&self, path: &Path, act: impl Fn() -> io::Result<T>) -> io::Result<T> {
        with_reserve_retry(self.reserve_of(path).map(|reserve| &**reserve), self.user, act)
    }
}

/// Retries `act` as long as it fails for lack of space and the reserve releases some.
fn with_reserve_retry<T>(
    reserve: Option<&Reserve>,
    user: User,
    act: impl Fn() -> io::Result<T>,
) -> io::Result<T> {
    loop {
        match act() {
            Err(error) if reserve.is_some_and(|reserve| reserve.help(Fault::of(&error), user)) => {}
            done => return done,
        }
    }
}

impl Fs for ReservedFs {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        let file = self.with_reserve_retry(path, || self.inner.open(path, how))?;
        let Some(reserve) = self.reserve_of(path).cloned() else { return Ok(file) };
        Ok(Arc::new(ReservedFile { file, reserve, user: self.user }))
    }

    fn open_cached(&self, path: &Path) -> Option<Arc<dyn File>> {
        let file = self.inner.open_cached(path)?;
        let Some(reserve) = self.reserve_of(path).cloned() else { return Some(file) };
        Some(Arc::new(ReservedFile { file, reserve, user: self.user }))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        self.inner.read_dir(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.with_reserve_retry(path, || self.inner.create_dir_all(path))
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.with_reserve_retry(path, || self.inner.remove_file(path))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.with_reserve_retry(path, || self.inner.remove_dir_all(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.with_reserve_retry(to, || self.inner.rename(from, to))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.inner.sync_dir(path)
    }

    fn sync_dir_to_drive(&self, path: &Path) -> io::Result<()> {
        self.inner.sync_dir_to_drive(path)
    }

    fn exists(&self, path: &Path) -> bool {
        self.inner.exists(path)
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.inner.file_len(path)
    }

    fn modified(&self, path: &Path) -> io::Result<Millis> {
        self.inner.modified(path)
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

    fn check_accepts_records(&self) -> io::Result<()> {
        let refusing = || self.reserves.iter().find(|reserve| reserve.refuses_records());
        match self.user.max(SHARE.get()) {
            User::Records => refusing().map_or(Ok(()), |reserve| Err(reserve.refusal())),
            User::Coordinators | User::Retention | User::Metadata => Ok(()),
        }
    }
}

#[derive(Debug)]
struct ReservedFile {
    file: Arc<dyn File>,
    reserve: Arc<Reserve>,
    user: User,
}

impl ReservedFile {
    fn with_reserve_retry<T>(&self, act: impl Fn() -> io::Result<T>) -> io::Result<T> {
        with_reserve_retry(Some(&self.reserve), self.user, act)
    }
}

impl File for ReservedFile {
    fn write_at(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<()> {
        self.with_reserve_retry(|| self.file.write_at(parts, at))
    }

    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        self.file.read_at(buffer, at)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.with_reserve_retry(|| self.file.set_len(len))
    }

    /// Preallocation does not draw on the reserve.
    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()> {
        self.file.allocate_zeroed(from, to)
    }

    fn allocate(&self, from: u64, to: u64) -> io::Result<()> {
        self.file.allocate(from, to)
    }

    /// Never retried: whatever the cause, the data of a failed sync is lost.
    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn syncs_flush_drive(&self) -> bool {
        self.file.syncs_flush_drive()
    }

    fn sync_to_drive(&self) -> io::Result<()> {
        self.file.sync_to_drive()
    }

    fn file_system_id(&self) -> Option<u64> {
        self.file.file_system_id()
    }

    fn begin_write_back(&self, from: u64, to: u64) {
        self.file.begin_write_back(from, to);
    }

    fn await_write_back(&self) -> io::Result<()> {
        self.file.await_write_back()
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

    fn try_load(&self, at: u64, len: usize) -> bool {
        self.file.try_load(at, len)
    }

    fn is_cached(&self, from: u64, to: u64) -> bool {
        self.file.is_cached(from, to)
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        self.file.as_fd()
    }

    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        self.file.view(at, len, visit)
    }
}
