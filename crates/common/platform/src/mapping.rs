//! One read-only memory map of a part of a file, and the only code that touches mapped bytes.
#![allow(unsafe_code)]

mod sigbus;

use std::fs;
use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering, fence};

use memmap2::{Advice, MmapMut, MmapOptions, MmapRaw, UncheckedAdvice};

use crate::memory::page_size;
use crate::system::{Selected, System as _};

/// Pages that one `mincore` call reports on.
const MINCORE_PAGES: usize = 512;
/// Bytes examined after a range for proof that the file does not end inside the range.
const END_PROBE_BYTES: usize = 64;

/// The outcome of viewing mapped bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Viewed {
    /// The visitor saw the file's bytes.
    Valid,
    /// The visitor was not called: the bytes are not in the page cache, or cannot be mapped now. Read them instead.
    Unavailable,
    /// The visitor may have seen zeros in place of the bytes, because the file is shorter or the disk failed. Discard what
    /// it produced. A read reports the cause.
    Invalid,
}

/// A shared, read-only map. It may extend past the end of the file, so it also covers data that is appended later.
#[derive(Debug)]
pub struct Mapping {
    map: MmapRaw,
    /// Position of the first mapped byte in the file.
    position: u64,
    /// A SIGBUS has replaced the map with zeros.
    has_faulted: AtomicBool,
}

impl Mapping {
    /// Returns whether maps are safe to use here. That takes `MADV_POPULATE_READ` (Linux 5.14), `mincore` (which a seccomp
    /// filter may refuse) and the SIGBUS handler. Always false in the portable implementation.
    pub fn is_supported() -> bool {
        let Ok(map) = MmapMut::map_anon(page_size()) else { return false };
        let probe = Self { map: map.into(), position: 0, has_faulted: AtomicBool::new(false) };
        probe.populate(0..1).is_ok() && probe.cached_until(0..1) == 1 && sigbus::install()
    }

    /// Maps `len` bytes from `position`, a multiple of the page size. Does no I/O.
    pub fn new(file: &fs::File, position: u64, len: usize) -> io::Result<Self> {
        let map = MmapOptions::new().offset(position).len(len).map_raw_read_only(file)?;
        // Otherwise mapping a cached page can start read-ahead, and submitting that I/O can block.
        map.advise(Advice::Random)?;
        Ok(Self { map, position, has_faulted: AtomicBool::new(false) })
    }

    /// Returns whether a SIGBUS has made the map useless.
    #[inline]
    pub fn has_faulted(&self) -> bool {
        self.has_faulted.load(Ordering::SeqCst)
    }

    /// Returns the first of `pages` that is not in the page cache, or the end of `pages` if all are.
    pub fn cached_until(&self, pages: Range<usize>) -> usize {
        let page_bytes = page_size();
        let end = pages.end.min(self.map.len() / page_bytes);
        let mut states = [0_u8; MINCORE_PAGES];
        for first in (pages.start..end).step_by(MINCORE_PAGES) {
            let states = &mut states[..MINCORE_PAGES.min(end - first)];
            let start = self.map.as_mut_ptr().wrapping_add(first * page_bytes);
            let answers = states.as_mut_ptr().cast();
            // SAFETY: the pages lie within the map, and `states` has one byte for each of them.
            if unsafe { libc::mincore(start.cast(), states.len() * page_bytes, answers) } != 0 {
                return first;
            }
            if let Some(missing) = states.iter().position(|state| state & 1 == 0) {
                return first + missing;
            }
        }
        end
    }

    /// Enters `pages` into the page table with one call.
    ///
    /// # Errors
    /// `EFAULT` where touching a page would raise SIGBUS.
    pub fn populate(&self, pages: Range<usize>) -> io::Result<()> {
        Selected::populate(&self.map, pages.start * page_size(), pages.len() * page_size())
    }

    /// Removes all pages from the page table, as memory pressure would. They stay in the page cache.
    pub fn depopulate(&self) -> io::Result<()> {
        // SAFETY: the map is shared and read-only, so dropping its page table entries does not change its contents.
        unsafe { self.map.unchecked_advise(UncheckedAdvice::DontNeed) }
    }

    /// Passes the bytes in `range` to `visit`, which must read them on this thread. `file` is the mapped file.
    ///
    /// Call this only if [`Self::is_supported`] returned true, and do not overwrite or truncate the range meanwhile.
    #[inline]
    pub fn view(&self, file: &fs::File, range: Range<usize>, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        if range.is_empty() || range.end > self.map.len() {
            return Viewed::Unavailable;
        }
        let mut may_pass_end = false;
        let was_run = sigbus::guarded(&self.map, &self.has_faulted, || {
            // SAFETY: the range lies within the map, which outlives the slice, and the SIGBUS handler keeps every page of it
            // readable. The log only appends, so bytes that were written do not change, and this process does not truncate a
            // file during a view (see `FileMaps::without_maps` in `storage`). If another process does, or the disk fails, the
            // bytes turn into zeros, and the result of `visit` is reported as invalid below.
            visit(unsafe { std::slice::from_raw_parts(self.map.as_ptr().add(range.start), range.len()) });
            may_pass_end = self.has_only_zeros_from(range.end - 1);
        });
        if !was_run {
            return Viewed::Unavailable;
        }
        // Another thread's fault may have supplied zeros: read the flag only after the bytes.
        fence(Ordering::Acquire);
        // Between the end of a file and the end of its last page a map reads as zeros, without a fault.
        let is_in_file = || {
            let len = rustix::fs::fstat(file).ok().and_then(|stat| u64::try_from(stat.st_size).ok());
            len >= Some(self.position + range.end as u64)
        };
        if self.has_faulted() || may_pass_end && !is_in_file() { Viewed::Invalid } else { Viewed::Valid }
    }

    /// Returns whether the next few bytes from `start`, within its page, are all zero. Must run inside `sigbus::guarded`.
    fn has_only_zeros_from(&self, start: usize) -> bool {
        let end = (start + 1).next_multiple_of(page_size()).min(start + END_PROBE_BYTES).min(self.map.len());
        // SAFETY: the byte lies within the map. The read is volatile because an append may be writing it.
        (start..end).all(|at| unsafe { self.map.as_ptr().add(at).read_volatile() } == 0)
    }
}
