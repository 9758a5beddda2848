//! Reads frames (int32 size, then that many bytes) off a socket, without ever trusting the size.
//!
//! Cancel-safe: all progress is in [`FrameReader`], so a caller may drop the future and call again.
//!
//! A listener's reader reserves memory for frames over 16 KiB as they arrive, and stops reading while the budget has none.

use std::cell::RefCell;
use std::io;
use std::sync::Arc;

use bytes::{Buf as _, Bytes, BytesMut};

use super::buffer::{BufferPool, PooledBuffer};
use super::memory::{Account, Kind, Reservation};
use super::stream::Stream;

/// Bytes of the size field before each frame.
const SIZE_LEN: usize = 4;
/// Read size while the next frame's size is unknown: enough for several small requests, or the first pages of
/// a batch.
const SCRATCH_LEN: usize = 16 << 10;
/// After a frame longer than this, the next is expected to be long too: only its head is read into scratch.
const LONG_FRAME: usize = 16 << 10;
/// Bytes requested beyond the end of a frame. A short read then shows that the socket is drained, which saves
/// a system call.
const HEAD_LEN: usize = 64;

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

/// The read state of a connection's frame stream. Holds no buffer between frames.
#[derive(Debug, Default)]
pub struct FrameReader {
    /// Bytes read beyond the last frame. Never much more than one scratch read.
    ahead: BytesMut,
    current: Option<Partial>,
    last_was_long: bool,
    /// `None`: frames do not count against the memory budget.
    account: Option<Arc<Account>>,
    /// Memory of the frame that was returned last.
    reservation: Option<Reservation>,
}

#[derive(Debug)]
struct Partial {
    buffer: PooledBuffer,
    filled: usize,
    len: usize,
    reservation: Option<Reservation>,
}

impl Partial {
    fn new(len: usize, received: &[u8], account: Option<&Arc<Account>>) -> Self {
        let pool = BufferPool::shared();
        let account = account.filter(|_| len > LONG_FRAME);
        let mut reservation = account.map(|account| account.reservation(Kind::Requests));
        // Taking the whole buffer at once saves copies, but costs a client only four bytes. So it is done only while memory is plentiful.
        let is_plentiful = account.map(|account| account.budget()).is_some_and(|budget| {
            len <= BufferPool::PREPARED_MAX
                && budget.used_bytes(Kind::Requests) + len < budget.share_bytes(Kind::Requests) / 4
        });
        let capacity = pool.capacity_for(len);
        let takes_all =
            reservation.as_mut().is_none_or(|memory| is_plentiful && memory.try_grow(capacity, capacity));
        let mut buffer = pool.take(if takes_all { len } else { received.len().max(LONG_FRAME) });
        buffer.bytes_mut()[..received.len()].copy_from_slice(received);
        Self { buffer, filled: received.len(), len, reservation }
    }

    /// If the buffer is full, returns its reservation with the buffer's next and final capacity.
    fn growth(&mut self) -> Option<(&mut Reservation, usize, usize)> {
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

impl FrameReader {
    /// Creates a reader whose large frames count against `account`.
    pub(crate) fn metered(account: Arc<Account>) -> Self {
        Self { account: Some(account), ..Self::default() }
    }

    /// Takes the reservation of the frame that was returned last. Small frames have none.
    pub(crate) fn take_reservation(&mut self) -> Option<Reservation> {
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
    pub(crate) fn next_arrived(
        &mut self,
        stream: &Stream,
        lens: FrameLens,
    ) -> Result<Option<Bytes>, FrameError> {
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
            self.current = Some(Partial::new(len, &self.ahead[SIZE_LEN..], self.account.as_ref()));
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

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::memory::MemoryBudget;

    #[tokio::test]
    async fn frames_of_all_sizes_come_whole_however_their_bytes_are_cut() {
        let edges = [12, HEAD_LEN, SCRATCH_LEN, 96 << 10, BufferPool::PREPARED_MAX];
        let lens =
            edges.into_iter().flat_map(|edge| [edge - 4, 8, edge, edge + 1, 9, edge - 1]).chain([5 << 20, 8]);
        let body = |(len, seed): (usize, usize)| (0..len).map(|at| ((at + seed) % 251) as u8).collect();
        let bodies: Vec<Vec<u8>> = lens.zip(0..).map(body).collect();
        let framed = |body: &Vec<u8>| [&(body.len() as u32).to_be_bytes()[..], body].concat();
        let bytes = bodies.iter().map(framed).collect::<Vec<_>>().concat();
        let metered = |limit_bytes| FrameReader::metered(Account::new(&MemoryBudget::new(limit_bytes, None)));
        let cuts = [1_001, SCRATCH_LEN + 3, bytes.len()].into_iter();
        let readers = || [FrameReader::default(), metered(1 << 30), metered(1 << 20)];
        for (cut, mut reader) in cuts.flat_map(|cut| readers().map(|reader| (cut, reader))) {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let server = Stream::Plain(listener.accept().await.unwrap().0);
            let write = async {
                for chunk in bytes.chunks(cut) {
                    client.write_all(chunk).await.unwrap();
                    tokio::task::yield_now().await;
                }
                drop(client);
            };
            let read = async {
                let (lens, mut frames) = (FrameLens::up_to(8 << 20), Vec::new());
                while let Some(frame) = reader.next(&server, lens, || {}).await.unwrap() {
                    let reserved = reader.take_reservation().map_or(LONG_FRAME, |memory| memory.bytes());
                    assert!(reader.account.is_none() || reserved >= frame.len());
                    frames.push(frame);
                    frames.extend(reader.next_arrived(&server, lens).unwrap());
                    reader.take_reservation();
                }
                frames
            };
            assert!(tokio::join!(write, read).1 == bodies, "cut each {cut} bytes");
        }
    }
}
