//! Reused buffers, for received frames and the parts of uploads.
//!
//! Touching fresh memory for the first time costs as much as the whole produce path, so a buffer
//! returns to a pool when its last slice is dropped. The pool is bounded and frees
//! buffers that go unused. An idle connection holds no buffer.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;

/// A size class and its free buffers, of which at most `kept_max` are kept for reuse.
#[derive(Debug)]
struct Class {
    len: usize,
    kept_max: usize,
    free: Mutex<Vec<Box<[u8]>>>,
    /// Whether a buffer was returned since the last `BufferPool::shrink`.
    is_used: AtomicBool,
}

/// Buffers by size class. A batch of 64 KiB, 256 KiB or 1 MiB fits its class together with the enclosing
/// request. The two largest classes are for follower fetches of several partitions, which are limited to 10
/// MiB by default, and for upload parts.
#[derive(Debug)]
pub struct BufferPool {
    classes: [Class; 6],
    /// Each class's `kept_max` is scaled by the ratio of this to [`Self::DEFAULT_BYTES`].
    limit_bytes: AtomicUsize,
}

impl BufferPool {
    /// Returns the process-wide pool.
    pub fn shared() -> &'static Arc<Self> {
        static POOL: OnceLock<Arc<BufferPool>> = OnceLock::new();
        POOL.get_or_init(|| Arc::new(Self::new()))
    }

    fn new() -> Self {
        let class =
            |len, kept_max| Class { len, kept_max, free: Mutex::default(), is_used: AtomicBool::new(false) };
        Self {
            classes: [
                class(16 << 10, 128),
                class(96 << 10, 64),
                class(320 << 10, 16),
                class(Self::PREPARED_MAX, 8),
                class((4 << 20) + (96 << 10), 4),
                class(11 << 20, 2),
            ],
            limit_bytes: AtomicUsize::new(Self::DEFAULT_BYTES),
        }
    }

    /// The default limit on the pooled buffers; see [`Self::set_limit`].
    pub const DEFAULT_BYTES: usize = 60 << 20;

    /// Lets the pool keep about `bytes`.
    pub fn set_limit(&self, bytes: usize) {
        self.limit_bytes.store(bytes, Ordering::Relaxed);
    }

    /// The largest buffer that is allocated on the basis of a frame's declared size. A larger one grows as
    /// its bytes arrive.
    pub const PREPARED_MAX: usize = (1 << 20) + (96 << 10);

    /// Returns a buffer of at least `len` bytes, which may hold stale data. If `len` exceeds
    /// [`Self::PREPARED_MAX`], the buffer may be only that large.
    pub fn take(self: &Arc<Self>, len: usize) -> PooledBuffer {
        let bytes = self.kept(len).unwrap_or_else(|| self.reuse_or_allocate(len.min(Self::PREPARED_MAX)));
        PooledBuffer { bytes, pool: Arc::clone(self) }
    }

    /// Like [`Self::take`], for a length that no peer has chosen. The buffer always holds `len` bytes.
    pub fn take_whole(self: &Arc<Self>, len: usize) -> PooledBuffer {
        PooledBuffer { bytes: self.reuse_or_allocate(len), pool: Arc::clone(self) }
    }

    /// Frees the buffers of the size classes that were not used since the last call. Call this every few
    /// seconds.
    pub fn shrink(&self) {
        for class in self.classes.iter().filter(|class| !class.is_used.swap(false, Ordering::Relaxed)) {
            class.free.lock().clear();
        }
    }

    /// Returns the size of the buffer that holds `len` bytes.
    pub(crate) fn capacity_for(&self, len: usize) -> usize {
        self.class_for(len).map_or(len, |class| class.len)
    }

    fn class_for(&self, len: usize) -> Option<&Class> {
        self.classes.iter().find(|class| class.len >= len)
    }

    fn kept(&self, len: usize) -> Option<Box<[u8]>> {
        self.class_for(len)?.free.lock().pop()
    }

    fn reuse_or_allocate(&self, len: usize) -> Box<[u8]> {
        // The kernel maps zeroed pages lazily, so bytes that a frame declares but never sends cost nothing.
        self.kept(len).unwrap_or_else(|| vec![0; self.capacity_for(len)].into())
    }

    fn recycle(&self, bytes: Box<[u8]>) {
        let Some(class) = self.class_for(bytes.len()) else { return };
        class.is_used.store(true, Ordering::Relaxed);
        let mut free = class.free.lock();
        if free.len() < class.kept_max * self.limit_bytes.load(Ordering::Relaxed) / Self::DEFAULT_BYTES {
            free.push(bytes);
        }
    }
}

/// A buffer that returns to its pool when it is dropped or, after [`Self::freeze`], when its last slice is
/// dropped.
#[derive(Debug)]
pub struct PooledBuffer {
    bytes: Box<[u8]>,
    pool: Arc<BufferPool>,
}

impl PooledBuffer {
    pub fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.bytes
    }

    pub fn capacity(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the capacity after [`Self::grow`].
    pub(crate) fn next_capacity(&self, len_max: usize) -> usize {
        self.pool.capacity_for(self.bytes.len().saturating_mul(2).min(len_max.max(self.bytes.len())))
    }

    /// Doubles the capacity, or grows it to `len_max` if that is less, keeping the first `filled` bytes. A
    /// buffer that outgrows the largest size class is not reused.
    pub fn grow(&mut self, filled: usize, len_max: usize) {
        let len = self.next_capacity(len_max);
        if self.pool.class_for(self.bytes.len()).is_none() {
            // The allocator remaps a block of this size, so the old and the new buffer never exist together.
            let mut bytes = std::mem::take(&mut self.bytes).into_vec();
            bytes.reserve_exact(len - bytes.len());
            bytes.resize(len, 0);
            self.bytes = bytes.into();
            return;
        }
        let mut larger = self.pool.reuse_or_allocate(len);
        let keep = filled.min(self.bytes.len());
        larger[..keep].copy_from_slice(&self.bytes[..keep]);
        self.pool.recycle(std::mem::replace(&mut self.bytes, larger));
    }

    /// Converts the first `len` bytes into shared `Bytes`.
    pub fn freeze(self, len: usize) -> Bytes {
        let len = len.min(self.bytes.len());
        Bytes::from_owner(self).slice(..len)
    }
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        self.pool.recycle(std::mem::take(&mut self.bytes));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::BufferPool;

    #[test]
    fn a_buffer_comes_back_when_its_last_slice_is_dropped() {
        let pool = Arc::new(BufferPool::new());
        let mut buffer = pool.take(100);
        buffer.bytes_mut()[..3].copy_from_slice(b"abc");
        let whole = buffer.freeze(3);
        let part = whole.slice(1..);
        drop(whole);
        assert_eq!(pool.classes[0].free.lock().len(), 0);
        assert_eq!(&part[..], b"bc");
        drop(part);
        assert_eq!(pool.classes[0].free.lock().len(), 1);
    }

    #[test]
    fn the_next_upload_part_reuses_the_buffer_of_the_last() {
        let pool = Arc::new(BufferPool::new());
        pool.take_whole(8 << 20).bytes_mut()[(8 << 20) - 1] = 7;
        assert_eq!(pool.take_whole(8 << 20).bytes_mut()[(8 << 20) - 1], 7);
    }

    #[test]
    fn the_limit_decides_how_many_buffers_are_kept() {
        let pool = Arc::new(BufferPool::new());
        for (mib, kept) in [(8, 1), (60, 8), (120, 16)] {
            pool.set_limit(mib << 20);
            drop([1 << 20; 20].map(|len| pool.take(len)));
            assert_eq!(pool.classes[3].free.lock().len(), kept);
        }
    }

    #[test]
    fn a_large_buffer_grows_as_bytes_arrive_and_is_not_kept() {
        let pool = Arc::new(BufferPool::new());
        let mut buffer = pool.take(50 << 20);
        assert_eq!(buffer.capacity(), BufferPool::PREPARED_MAX);
        buffer.bytes_mut()[0] = 7;
        while buffer.capacity() < 50 << 20 {
            let before = buffer.capacity();
            buffer.grow(1, 50 << 20);
            assert!((before + 1..4 * before).contains(&buffer.capacity()));
        }
        assert_eq!((buffer.capacity(), buffer.bytes_mut()[0]), (50 << 20, 7));
        drop(buffer);
        assert_eq!(pool.take(50 << 20).capacity(), BufferPool::PREPARED_MAX);
    }

    #[test]
    fn the_buffer_of_a_followers_fetch_is_kept_for_as_long_as_it_is_used() {
        let pool = Arc::new(BufferPool::new());
        pool.take(3 << 20).grow(0, 3 << 20);
        for _ in 0..3 {
            pool.shrink();
            assert!(pool.take(3 << 20).capacity() >= 3 << 20);
        }
        pool.shrink();
        pool.shrink();
        assert_eq!(pool.take(3 << 20).capacity(), BufferPool::PREPARED_MAX);
    }
}
