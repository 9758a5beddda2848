//! A cache of open files, sized by the descriptor limit, that closes idle files to make room for others.
//!
//! A log refers to its files through [`FileSlot`]s. A slot holds no descriptor: it finds the open file, or
//! reopens it if it has been closed. Code that needs a file to stay open (for unsynced bytes or an in-flight
//! response) keeps the `Arc` it was given. Those files count too, so that storage stays within half of the limit:
//!
//! ```text
//! 0                       1/4                    3/8                        1/2
//! │ the cache              │ files with unsynced   │ scarce: writers wait      │ exhausted: a read of many logs
//! │                        │ bytes                 │ until logs are synced     │ opens no further file
//! ```

use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::File;
use crate::newest::Budget;

/// Upper limit on the cache size, regardless of the descriptor limit.
const FILES_MAX: usize = 4096;
/// Lower limit on the cache size, which any system allows.
const FILES_MIN: usize = 64;

/// The open files of a file system, evicted with the clock algorithm. A file that was used since the hand
/// last passed gets a second chance; a file that was accessed only once is evicted first.
#[derive(Debug)]
pub struct FileCache {
    files_max: usize,
    scarce_from: usize,
    exhausted_from: usize,
    /// Number of open files, including those held outside the cache.
    descriptors: Arc<AtomicUsize>,
    clock: Mutex<Clock>,
    /// The memory for copies of the files' newest batches.
    pub(crate) newest_batches: Budget,
}

#[derive(Debug, Default)]
struct Clock {
    entries: Vec<Arc<Entry>>,
    hand: usize,
}

#[derive(Debug)]
struct Entry {
    file: Arc<dyn File>,
    used: AtomicBool,
}

/// A reference to a file's cache entry, valid while the file is open.
#[derive(Debug, Default)]
pub struct FileSlot(Mutex<Weak<Entry>>);

/// A guard that counts as one open descriptor until it is dropped.
#[derive(Debug)]
pub(crate) struct Descriptor(Arc<AtomicUsize>);

impl Drop for Descriptor {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl FileCache {
    #[must_use]
    pub fn new(files_max: usize) -> Self {
        Self {
            files_max: files_max.max(1),
            scarce_from: usize::MAX,
            exhausted_from: usize::MAX,
            descriptors: Arc::default(),
            clock: Mutex::default(),
            newest_batches: Budget::default(),
        }
    }

    /// Creates a cache sized from the process's descriptor limit.
    #[must_use]
    pub fn for_this_process() -> Self {
        let limit = platform::limits::descriptors().and_then(|limit| usize::try_from(limit).ok());
        Self::for_limit(limit.unwrap_or(usize::MAX).max(4 * FILES_MIN))
    }

    /// Creates a cache for a process that may open `descriptors` files and sockets.
    #[must_use]
    pub fn for_limit(descriptors: usize) -> Self {
        let (scarce_from, exhausted_from) = (descriptors / 8 * 3, descriptors / 2);
        Self { scarce_from, exhausted_from, ..Self::new((descriptors / 4).min(FILES_MAX)) }
    }

    /// Returns whether files with unsynced bytes must be synced and closed before more are opened.
    #[must_use]
    pub fn is_scarce(&self) -> bool {
        self.descriptors() >= self.scarce_from
    }

    /// Returns whether files have used up their share of the descriptors.
    #[must_use]
    pub fn is_exhausted(&self) -> bool {
        self.descriptors() >= self.exhausted_from
    }

    /// Returns the number of open files, including those that are held outside the cache.
    #[must_use]
    pub fn descriptors(&self) -> usize {
        self.descriptors.load(Ordering::Relaxed)
    }

    /// Counts a newly opened file.
    pub(crate) fn descriptor(&self) -> Descriptor {
        self.descriptors.fetch_add(1, Ordering::Relaxed);
        Descriptor(Arc::clone(&self.descriptors))
    }

    /// Closes the files that are not in use. A deleted file's space is freed only when it is closed.
    pub(crate) fn close_idle(&self) {
        let mut clock = self.clock.lock();
        let (held, idle) = clock.entries.drain(..).partition(|entry| Arc::strong_count(&entry.file) > 1);
        clock.entries = held;
        drop(clock);
        drop::<Vec<_>>(idle);
    }

    /// Returns the file of `slot`, calling `open` if it is not open.
    ///
    /// # Errors
    /// The error of `open`.
    pub fn get(
        &self,
        slot: &FileSlot,
        open: impl FnOnce() -> io::Result<Arc<dyn File>>,
    ) -> io::Result<Arc<dyn File>> {
        let mut weak = slot.0.lock();
        if let Some(entry) = weak.upgrade() {
            entry.used.store(true, Ordering::Relaxed);
            return Ok(Arc::clone(&entry.file));
        }
        let file = open()?;
        let entry = Arc::new(Entry { file: Arc::clone(&file), used: AtomicBool::new(false) });
        *weak = Arc::downgrade(&entry);
        // The evicted file is closed after the clock's lock is released.
        let evicted = self.clock.lock().insert(entry, self.files_max);
        drop(evicted);
        Ok(file)
    }

    /// Closes the file of `slot` unless it is still in use. Call this when the file is deleted.
    pub fn close(&self, slot: &FileSlot) {
        let Some(entry) = std::mem::take(&mut *slot.0.lock()).upgrade() else { return };
        let mut clock = self.clock.lock();
        if let Some(index) = clock.entries.iter().position(|other| Arc::ptr_eq(other, &entry)) {
            clock.entries.swap_remove(index);
        }
    }

    /// Returns the number of files in the cache.
    #[must_use]
    pub fn open_files(&self) -> usize {
        self.clock.lock().entries.len()
    }
}

impl Clock {
    fn insert(&mut self, entry: Arc<Entry>, files_max: usize) -> Option<Arc<Entry>> {
        if self.entries.len() < files_max {
            self.entries.push(entry);
            return None;
        }
        // At most two revolutions: the first clears every `used` flag.
        loop {
            self.hand = (self.hand + 1) % self.entries.len();
            let Some(candidate) = self.entries.get_mut(self.hand) else { continue };
            if !candidate.used.swap(false, Ordering::Relaxed) {
                return Some(std::mem::replace(candidate, entry));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use super::{FileCache, FileSlot};
    use crate::fs::{Fs, Open};
    use crate::sim_fs::SimFs;

    #[test]
    fn no_more_files_are_open_than_allowed_and_the_used_ones_stay() {
        let fs = SimFs::new();
        let slots: Vec<FileSlot> = (0..20).map(|_| FileSlot::default()).collect();
        let path = |index: usize| format!("/{index}");
        for index in 0..20 {
            fs.open(Path::new(&path(index)), Open::CreateNew).unwrap();
        }
        let cache = FileCache::new(8);
        let opens = || fs.counts().opens;
        for (index, slot) in slots.iter().enumerate() {
            let get = |index: usize, slot| {
                cache.get(slot, || fs.open(Path::new(&path(index)), Open::Read)).unwrap();
            };
            get(index, slot);
            let before = opens();
            get(0, &slots[0]);
            assert_eq!(opens(), before, "a file in use is not closed");
            assert!(cache.open_files() <= 8);
        }
        cache.close(&slots[0]);
        assert_eq!(cache.open_files(), 7);
        let held = cache.get(&slots[0], || fs.open(Path::new("/0"), Open::Read)).unwrap();
        assert_eq!(Arc::strong_count(&held), 2);
    }
}
