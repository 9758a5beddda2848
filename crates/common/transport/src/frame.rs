//! Reads frames (int32 size, then that many bytes) off a socket, without ever trusting the size.
//!
//! Cancel-safe: all progress is in [`FrameReader`], so a caller may drop the future and call again.
//!
//! A listener's reader reserves memory for frames over 16 KiB as they arrive, and stops reading while the budget has none.

mod meter;

use std::cell::RefCell;
use std::io;
use std::sync::Arc;

use bytes::{Buf as _, Bytes, BytesMut};

use super::buffer::{BufferPool, PooledBuffer};
use super::stream::Stream;
pub use meter::{Meter, Reservation, Unmetered};

/// Bytes of the size field before each frame.
const SIZE_LEN: usize = 4;
/// Read size while the next frame's size is unknown: enough for several small requests, or the first pages of
/// a batch.
pub const SCRATCH_LEN: usize = 16 << 10;
/// After a frame longer than this, the next is expected to be long too: only its head is read into scratch.
pub const LONG_FRAME: usize = 16 << 10;
/// Bytes requested beyond the end of a frame. A short read then shows that the socket is drained, which saves
/// a system call.
pub const HEAD_LEN: usize = 64;

thread_local! {
    static SCRATCH: RefCell<Box<[u8]>> = RefCell::new(vec![0; SCRATCH_LEN].into());
}

#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    #[error("frame size {size} is {}", if *.size < 0 { "negative".to_owned() } else { format!("over the limit of {limit} bytes") })]
    Size { size: i32, limit: usize },
    #[error("frame of {0} bytes is too short for a request header")]
    Short(usize),
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl FrameError {
    /// Explains a frame size that is really the start of a PROXY protocol header, in version 1 or 2.
    #[must_use]
    pub fn explain_proxy_header(&self) -> Option<&'static str> {
        let Self::Size { size, .. } = self else { return None };
        matches!(&size.to_be_bytes(), b"PROX" | b"\r\n\r\n").then_some(
            "the connection starts with a PROXY protocol header, which Kafka listeners do not support; turn it off in the load balancer",
        )
    }
}

/// The read state of a connection's frame stream. Holds no buffer between frames.
#[derive(Debug)]
pub struct FrameReader<M: Meter = Unmetered> {
    /// Bytes read beyond the last frame. Never much more than one scratch read.
    ahead: BytesMut,
    current: Option<Partial<M>>,
    last_was_long: bool,
    /// `None`: frames do not count against the memory budget.
    meter: Option<Arc<M>>,
    /// Memory of the frame that was returned last.
    reservation: Option<M::Reservation>,
}

#[derive(Debug)]
struct Partial<M: Meter> {
    buffer: PooledBuffer,
    filled: usize,
    len: usize,
    reservation: Option<M::Reservation>,
}

impl<M: Meter> Partial<M> {
    fn new(len: usize, received: &[u8], meter: Option<&Arc<M>>) -> Self {
        let pool = BufferPool::shared();
        let meter = meter.filter(|_| len > LONG_FRAME);
        let mut reservation = meter.map(M::reserve);
        // Taking the whole buffer at once saves copies, but costs a client only four bytes. So it is done only while memory is plentiful.
        let is_plentiful =
            len <= BufferPool::PREPARED_MAX && meter.is_some_and(|meter| meter.is_plentiful(len));
        let capacity = pool.capacity_for(len);
        let takes_all =
            reservation.as_mut().is_none_or(|memory| is_plentiful && memory.try_grow(capacity, capacity));
        let mut buffer = pool.take(if takes_all { len } else { received.len().max(LONG_FRAME) });
        buffer.bytes_mut()[..received.len()].copy_from_slice(received);
        Self { buffer, filled: received.len(), len, reservation }
    }

    /// If the buffer is full, returns its reservation with the buffer's next and final capacity.
    fn growth(&mut self) -> Option<(&mut M::Reservation, usize, usize)> {
        let reservation = self.reservation.as_mut().filter(|_| self.filled == self.buffer.capacity())?;
        let next = self.buffer.next_capacity(self.len);
        (reservation.bytes() < next).then(|| (reservation, next, BufferPool::shared().capacity_for(self.len)))
    }
}

/// Allowed frame sizes, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FrameLens {
    pub min: usize,
    pub max: usize,
}

impl FrameLens {
    /// Returns the bounds for messages with a header, which has at least an API key, a version and a
    /// correlation ID.
    #[must_use]
    pub const fn up_to(max: usize) -> Self {
        Self { min: 8, max }
    }
}

impl Default for FrameReader {
    fn default() -> Self {
        Self::new(None)
    }
}

impl<M: Meter> FrameReader<M> {
    /// Creates a reader whose large frames count against `meter`.
    pub fn metered(meter: Arc<M>) -> Self {
        Self::new(Some(meter))
    }

    fn new(meter: Option<Arc<M>>) -> Self {
        Self { ahead: BytesMut::new(), current: None, last_was_long: false, meter, reservation: None }
    }

    /// Takes the reservation of the frame that was returned last. Small frames have none.
    pub fn take_reservation(&mut self) -> Option<M::Reservation> {
        self.reservation.take()
    }

    /// True between frames: nothing of the next one has arrived.
    pub fn is_idle(&self) -> bool {
        self.current.is_none() && self.ahead.is_empty()
    }

    /// Returns the next frame's body, or `None` if the peer closed between frames. Calls `progress` whenever
    /// part of an incomplete frame arrives.
    ///
    /// # Errors
    /// Fails if the size is negative or outside `lens`, or on a socket error. A peer that closes in the
    /// middle of a frame causes `UnexpectedEof`.
    pub async fn next(
        &mut self,
        stream: &Stream,
        lens: FrameLens,
        progress: impl Fn(),
    ) -> Result<Option<Bytes>, FrameError> {
        let mut is_begun = false;
        loop {
            if let Some(frame) = self.take_buffered(lens)? {
                return Ok(Some(frame));
            }
            if let Some((reservation, bytes, final_bytes)) = self.current.as_mut().and_then(Partial::growth) {
                reservation.grow(bytes, final_bytes).await;
                is_begun = true;
            }
            if is_begun {
                progress();
            }
            stream.readable().await?;
            match self.read_some(stream) {
                Ok(0) if self.is_idle() => return Ok(None),
                Ok(0) => return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
                Ok(_) => is_begun = true,
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => is_begun = false,
                Err(e) => return Err(e.into()),
            }
        }
    }

    /// Like [`Self::next`], but returns a frame only if it has fully arrived. Leaves it to `next` to report
    /// that the peer closed.
    ///
    /// # Errors
    /// As [`Self::next`].
    pub fn next_arrived(&mut self, stream: &Stream, lens: FrameLens) -> Result<Option<Bytes>, FrameError> {
        loop {
            if let Some(frame) = self.take_buffered(lens)? {
                return Ok(Some(frame));
            }
            if let Some((reservation, bytes, final_bytes)) = self.current.as_mut().and_then(Partial::growth)
                && !reservation.try_grow(bytes, final_bytes)
            {
                return Ok(None);
            }
            match self.read_some(stream) {
                Ok(1..) => {}
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error.into()),
                Ok(0) | Err(_) => return Ok(None),
            }
        }
    }

    /// Takes a complete frame from the bytes already read, if there is one.
    fn take_buffered(&mut self, lens: FrameLens) -> Result<Option<Bytes>, FrameError> {
        if self.current.is_none() && self.ahead.len() >= SIZE_LEN {
            let size = i32::from_be_bytes([self.ahead[0], self.ahead[1], self.ahead[2], self.ahead[3]]);
            let len = match usize::try_from(size) {
                Ok(len) if len <= lens.max => len,
                _ => return Err(FrameError::Size { size, limit: lens.max }),
            };
            if len < lens.min {
                return Err(FrameError::Short(len));
            }
            self.last_was_long = len > LONG_FRAME;
            if self.ahead.len() >= SIZE_LEN + len {
                self.ahead.advance(SIZE_LEN);
                let is_all = self.ahead.len() == len;
                let frame = if is_all { std::mem::take(&mut self.ahead) } else { self.ahead.split_to(len) };
                return Ok(Some(frame.freeze()));
            }
            self.current = Some(Partial::new(len, &self.ahead[SIZE_LEN..], self.meter.as_ref()));
            self.ahead = BytesMut::new();
        }
        match self.current.take_if(|partial| partial.filled == partial.len) {
            Some(partial) => {
                self.reservation = partial.reservation;
                Ok(Some(partial.buffer.freeze(partial.len)))
            }
            None => Ok(None),
        }
    }

    fn read_some(&mut self, stream: &Stream) -> io::Result<usize> {
        let Some(partial) = &mut self.current else {
            let len = if self.last_was_long { HEAD_LEN } else { SCRATCH_LEN };
            return SCRATCH.with_borrow_mut(|scratch| {
                let read = stream.receive(&mut scratch[..len])?;
                self.ahead.extend_from_slice(&scratch[..read]);
                Ok(read)
            });
        };
        if partial.filled == partial.buffer.capacity() {
            partial.buffer.grow(partial.filled, partial.len);
        }
        let behind = if self.last_was_long { HEAD_LEN } else { SCRATCH_LEN };
        let end = (partial.len + behind).min(partial.buffer.capacity());
        let bytes = partial.buffer.bytes_mut();
        let read = stream.receive(&mut bytes[partial.filled..end])?;
        let end = partial.filled + read;
        partial.filled = end.min(partial.len);
        self.ahead.extend_from_slice(&bytes[partial.filled..end]);
        Ok(read)
    }
}
