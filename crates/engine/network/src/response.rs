//! Responses: bytes and slices of segment files, sent in order without copying record data.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use model::clamp;
use storage::LogSlice;
use storage::fs::Viewed;
use storage::fs::serving::try_nonblocking;
use tokio::io::Interest;
use tokio::net::TcpStream;
use transport::stream::Stream;
use transport::tls::TlsStream;

use crate::counters::requests::RequestStamp;
use crate::file_work;
use crate::memory::Reservation;

/// Below this, copying a slice into the response costs less than a `sendfile` call.
const SENDFILE_MIN: usize = 16 << 10;

/// Small parts are gathered into one send of about this size.
const GATHERED_BYTES: usize = 64 << 10;

/// Bytes loaded into the page cache at a time before they are sent.
const FILL_BYTES: usize = 1 << 20;

/// Bytes of a mapped slice offered for encryption at once: the size of rustls's send buffer.
const MAPPED_BYTES: usize = 64 << 10;

/// Bytes of a slice read at once for encryption, where the map cannot serve them.
const ENCRYPTED_BYTES: usize = 128 << 10;

/// After sending this much, a connection lets its worker poll the sockets and run other tasks. A fast client never makes it wait.
const TURN_BYTES: usize = 1 << 20;

/// A part of a response.
#[derive(Debug)]
pub enum Part {
    Bytes(Bytes),
    Slice(LogSlice),
}

impl Part {
    fn len(&self) -> usize {
        match self {
            Self::Bytes(bytes) => bytes.len(),
            Self::Slice(slice) => slice.len(),
        }
    }
}

/// The parts of a response that are still to be sent, in pieces of at most [`TURN_BYTES`].
struct Pieces {
    /// Has no empty part.
    parts: VecDeque<Part>,
    turn_bytes: usize,
}

impl Pieces {
    fn new(mut parts: Vec<Part>) -> Self {
        parts.retain(|part| part.len() > 0);
        Self { parts: parts.into(), turn_bytes: 0 }
    }

    fn has_more(&self) -> bool {
        !self.parts.is_empty()
    }

    async fn next(&mut self, progress: &impl Fn()) -> Option<Part> {
        let piece = match self.parts.front_mut()? {
            Part::Bytes(bytes) if bytes.len() > TURN_BYTES => Part::Bytes(bytes.split_to(TURN_BYTES)),
            Part::Slice(slice) if slice.len() > TURN_BYTES => {
                let rest = slice.part(TURN_BYTES..slice.len());
                Part::Slice(std::mem::replace(slice, rest).part(0..TURN_BYTES))
            }
            _ => self.parts.pop_front()?,
        };
        if self.turn_bytes >= TURN_BYTES {
            self.turn_bytes = 0;
            progress();
            tokio::task::yield_now().await;
        }
        self.turn_bytes += piece.len();
        Some(piece)
    }
}

/// One response frame, its size field included.
#[derive(Debug, Default)]
pub struct Response {
    pub parts: Vec<Part>,
    /// Timing of the request that this answers, or `None` if it is not counted in the metrics.
    pub stamp: Option<RequestStamp>,
    /// Whether the connection closes after this response.
    pub is_last: bool,
    /// Throttle time of a client that exceeded its quota. Its next request is not read for this long.
    pub muted_for: Duration,
    /// Memory of the encoded bytes, if they are large. The connection holds it until they are sent.
    pub memory: Option<Box<Reservation>>,
}

impl Response {
    pub fn from_bytes(bytes: Bytes) -> Self {
        Self { parts: vec![Part::Bytes(bytes)], ..Self::default() }
    }

    /// Returns the size in bytes.
    pub fn len(&self) -> usize {
        self.parts.iter().map(Part::len).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns whether the response is small, needs no disk access, and does not affect the following
    /// requests.
    pub(crate) fn can_coalesce(&self) -> bool {
        let is_small = matches!(&self.parts[..], [Part::Bytes(bytes)] if bytes.len() < SENDFILE_MIN);
        is_small && !self.is_last && self.muted_for.is_zero()
    }

    /// Sends the whole frame. On `Ok`, the kernel has accepted every byte. Calls `progress` when a blocked
    /// socket accepts more bytes, when a part has been read from disk, and after each turn.
    ///
    /// # Errors
    /// Fails on a socket or segment file error. The frame is then incomplete and the connection must close.
    pub async fn send(self, stream: &Stream, progress: impl Fn()) -> io::Result<()> {
        let stream = match stream {
            Stream::Plain(socket) => socket,
            Stream::Tls(stream) => return self.send_encrypted(stream, progress).await,
        };
        if let [Part::Bytes(bytes)] = &self.parts[..]
            && bytes.len() <= TURN_BYTES
        {
            return send_bytes(stream, bytes, false, &progress).await;
        }
        let small = self.parts.iter().map(Part::len).filter(|len| *len < SENDFILE_MIN);
        let mut gathered = Vec::with_capacity(small.sum::<usize>().min(GATHERED_BYTES + SENDFILE_MIN));
        let mut pieces = Pieces::new(self.parts);
        while let Some(part) = pieces.next(&progress).await {
            let is_small = part.len() < SENDFILE_MIN;
            if !is_small || gathered.len() >= GATHERED_BYTES {
                send_bytes(stream, &gathered, true, &progress).await?;
                gathered.clear();
            }
            match part {
                Part::Bytes(bytes) if is_small => gathered.extend_from_slice(&bytes),
                Part::Slice(slice) if is_small => gathered = read(slice, gathered, &progress).await?,
                Part::Bytes(bytes) => send_bytes(stream, &bytes, pieces.has_more(), &progress).await?,
                Part::Slice(slice) => send_file(stream, slice, &progress).await?,
            }
        }
        send_bytes(stream, &gathered, false, &progress).await
    }
}

impl Response {
    async fn send_encrypted(self, stream: &TlsStream, progress: impl Fn()) -> io::Result<()> {
        let mut pieces = Pieces::new(self.parts);
        while let Some(part) = pieces.next(&progress).await {
            match part {
                Part::Bytes(bytes) => stream.send(&bytes, pieces.has_more(), &progress).await?,
                Part::Slice(slice) => send_slice_encrypted(stream, &slice, &progress).await?,
            }
        }
        // Any kind of last part may have left bytes in the TLS buffer.
        stream.flush(&progress).await
    }
}

/// Encrypts and sends a slice. Its last bytes may stay in the stream until the next flush.
async fn send_slice_encrypted(stream: &TlsStream, slice: &LogSlice, progress: &impl Fn()) -> io::Result<()> {
    let mut sent = 0;
    while sent < slice.len() {
        if let Some(taken) = encrypt_mapped(stream, &slice.part(sent..sent + MAPPED_BYTES))? {
            sent += taken;
        } else {
            let bytes = read(slice.part(sent..sent + ENCRYPTED_BYTES), Vec::new(), progress).await?;
            stream.send(&bytes, true, progress).await?;
            sent += bytes.len();
        }
        if sent < slice.len() {
            stream.flush(progress).await?;
        }
    }
    Ok(())
}

/// Encrypts the start of `slice` straight from its map, to be sent by the next flush. Returns the number of bytes taken,
/// or `None` if the slice has to be read instead.
///
/// # Errors
/// The segment became unreadable meanwhile. The socket is shut down then.
fn encrypt_mapped(stream: &TlsStream, slice: &LogSlice) -> io::Result<Option<usize>> {
    stream.with_writer(|writer| {
        let mut taken = Ok(0);
        match slice.view(&mut |bytes| taken = writer.write(bytes)) {
            Viewed::Valid => taken.map(Some),
            Viewed::Unavailable => Ok(None),
            Viewed::Invalid => {
                // The session may now hold zeros in place of records. Shut down under its lock, so that they never leave.
                platform::socket::shutdown(stream.socket())?;
                Err(io::Error::other("failed to read a mapped segment: it was truncated, or the disk failed"))
            }
        }
    })
}

async fn send_bytes(
    stream: &TcpStream,
    mut bytes: &[u8],
    more: bool,
    progress: &impl Fn(),
) -> io::Result<()> {
    while !bytes.is_empty() {
        // `more` lets a header share a packet with the records that follow it.
        let send = || platform::socket::send(stream, bytes, more);
        let sent = match stream.try_io(Interest::WRITABLE, send) {
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => {
                let sent = stream.async_io(Interest::WRITABLE, send).await?;
                progress();
                sent
            }
            other => other?,
        };
        bytes = &bytes[sent..];
    }
    Ok(())
}

/// Appends the contents of `slice` to `bytes`.
async fn read(slice: LogSlice, mut bytes: Vec<u8>, progress: &impl Fn()) -> io::Result<Vec<u8>> {
    match try_nonblocking(|| slice.read_unmapped_to(&mut bytes)) {
        Some(read) => read.map(|()| bytes),
        None => from_disk(move || slice.read_unmapped_to(&mut bytes).map(|()| bytes), progress).await,
    }
}

async fn send_file(stream: &TcpStream, mut slice: LogSlice, progress: &impl Fn()) -> io::Result<()> {
    let mut sent = 0;
    while sent < slice.len() {
        let cached_to;
        (slice, cached_to) = in_cache(slice, sent, progress).await?;
        send_part(stream, &slice, (sent, cached_to), progress).await?;
        sent = cached_to;
    }
    Ok(())
}

/// Ensures that the next part of the slice is in the page cache, because `sendfile` would otherwise block on
/// the disk. Bytes before `from` are already done. Returns the position in the slice up to which it is safe
/// to send.
async fn in_cache(slice: LogSlice, from: usize, progress: &impl Fn()) -> io::Result<(LogSlice, usize)> {
    let len = slice.len();
    if slice.is_new() {
        return Ok((slice, len));
    }
    let to = len.min(from + FILL_BYTES);
    if slice.is_cached(from, to) {
        return Ok((slice, to));
    }
    from_disk(move || slice.fill_cache(from, to).map(|()| (slice, to)), progress).await
}

/// Runs `work` on the blocking pool, then reports progress so that disk time does not count as a stall of the
/// peer.
async fn from_disk<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static, progress: &impl Fn()) -> T {
    let done = file_work::run(work).await;
    progress();
    done
}

/// Sends the range `from..to` of the slice.
async fn send_part(
    stream: &TcpStream,
    slice: &LogSlice,
    (from, to): (usize, usize),
    progress: &impl Fn(),
) -> io::Result<()> {
    let file = slice.file();
    let mut position = slice.position() + from as u64;
    let end = slice.position() + to as u64;
    while position < end {
        let left = clamp::size(end - position);
        let send = || platform::socket::send_file(stream, file, position, left);
        let sent = match stream.try_io(Interest::WRITABLE, send) {
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => {
                let sent = stream.async_io(Interest::WRITABLE, send).await?;
                progress();
                sent
            }
            other => other?,
        };
        if sent == 0 {
            return Err(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                "segment file is shorter than the slice",
            ));
        }
        position += sent as u64;
    }
    Ok(())
}

#[cfg(test)]
mod mapped_tests;

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::io::AsyncReadExt as _;
    use tokio::net::TcpListener;

    use super::*;

    /// Larger than the kernel's send and receive buffers together.
    const LARGE: usize = 32 << 20;

    #[tokio::test]
    async fn small_and_large_parts_arrive_in_their_order() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let server = Stream::Plain(listener.accept().await.unwrap().0);
        let lens =
            [3, 0, SENDFILE_MIN, 5].into_iter().chain([SENDFILE_MIN - 1; 9]).chain([GATHERED_BYTES, 0]);
        let contents: Vec<Bytes> = lens.zip(0..).map(|(len, byte)| vec![byte; len].into()).collect();
        let part = |(index, bytes): (usize, &Bytes)| match index % 2 {
            1 if bytes.len() < SENDFILE_MIN => Part::Slice(LogSlice::of_bytes(bytes.clone())),
            _ => Part::Bytes(bytes.clone()),
        };
        let response =
            Response { parts: contents.iter().enumerate().map(part).collect(), ..Response::default() };
        let mut received = vec![0; response.len()];
        tokio::try_join!(response.send(&server, || {}), client.read_exact(&mut received)).unwrap();
        assert!(received == contents.concat());
    }

    #[tokio::test]
    async fn a_long_response_lets_other_tasks_run_and_keeps_its_bytes() {
        let bytes: Bytes = (0..=250).cycle().take(2 * TURN_BYTES + 7).collect();
        let parts = vec![
            Part::Bytes(bytes.clone()),
            Part::Bytes(Bytes::new()),
            Part::Slice(LogSlice::of_bytes(bytes.clone())),
        ];
        let mut pieces = Pieces::new(parts);
        let other = tokio::spawn(async {});
        let mut sent = Vec::new();
        while let Some(piece) = pieces.next(&|| {}).await {
            assert_eq!(other.is_finished(), !sent.is_empty());
            assert!((1..=TURN_BYTES).contains(&piece.len()));
            match piece {
                Part::Bytes(bytes) => sent.extend(bytes),
                Part::Slice(slice) => sent.extend(slice.in_memory().unwrap()),
            }
        }
        assert!(sent == bytes.repeat(2));
    }

    #[tokio::test]
    async fn progress_on_a_large_response_counts_as_activity() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        let server = Stream::Plain(server);
        let taken = AtomicUsize::new(0);
        let response = Response::from_bytes(vec![7_u8; LARGE].into());
        let progress = || {
            taken.fetch_add(1, Ordering::Relaxed);
        };
        let mut received = vec![0_u8; LARGE];
        let (sent, read) = tokio::join!(response.send(&server, progress), client.read_exact(&mut received));
        assert!(sent.is_ok() && read.is_ok() && received.iter().all(|byte| *byte == 7));
        assert!(taken.load(Ordering::Relaxed) > 0);
    }
}
