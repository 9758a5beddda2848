//! Request and response bodies, within the broker's memory budget.

use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use model::clamp;
use network::limits::{Activity, ConnectionEntry};
use network::memory::{Account, Kind, Reservation};
use tokio::time::{Instant, timeout_at};

/// Timeout for a whole request body, including any wait for memory.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for the next bytes of a request body.
const STALL_TIMEOUT: Duration = Duration::from_secs(15);
/// A response is handed to hyper, which copies it, in pieces of this size. One piece does not count against the budget.
const PIECE_BYTES: usize = 16 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyError {
    TooLarge,
    TimedOut,
    Broken,
}

/// A body that counts against the budget for as long as anything holds it, even after its client has disconnected.
struct ReservedBytes {
    bytes: Vec<u8>,
    _memory: Reservation,
}

impl AsRef<[u8]> for ReservedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Reads a body of at most `bytes_max`. Memory is reserved as the bytes arrive, never for a claimed length.
pub(super) async fn read(
    mut body: impl Body<Data = Bytes> + Unpin,
    bytes_max: usize,
    account: &Arc<Account>,
) -> Result<Bytes, BodyError> {
    let claimed = body.size_hint().exact().map(clamp::size);
    let final_bytes = claimed.unwrap_or(bytes_max);
    if final_bytes > bytes_max {
        return Err(BodyError::TooLarge);
    }
    let deadline = Instant::now() + READ_TIMEOUT;
    let mut bytes = Vec::new();
    let mut memory = account.reservation(Kind::Requests);
    loop {
        let next = poll_fn(|context| poll_data(&mut body, context));
        let next = timeout_at(deadline.min(Instant::now() + STALL_TIMEOUT), next).await;
        let Some(data) = next.map_err(|_| BodyError::TimedOut)?.transpose()? else {
            return Ok(Bytes::from_owner(ReservedBytes { bytes, _memory: memory }));
        };
        let len = bytes.len() + data.len();
        if len > final_bytes {
            return Err(BodyError::TooLarge);
        }
        if len > bytes.capacity() {
            let capacity = len.max(2 * bytes.capacity()).min(final_bytes);
            timeout_at(deadline, memory.grow(capacity, final_bytes))
                .await
                .map_err(|_| BodyError::TimedOut)?;
            bytes.reserve_exact(capacity - bytes.len());
        }
        bytes.extend_from_slice(&data);
    }
}

/// Polls for the next bytes. Trailers count as none.
fn poll_data(
    body: &mut (impl Body<Data = Bytes> + Unpin),
    context: &mut Context<'_>,
) -> Poll<Option<Result<Bytes, BodyError>>> {
    let frame = Pin::new(body).poll_frame(context);
    frame.map_ok(|frame| frame.into_data().unwrap_or_default()).map_err(|_| BodyError::Broken)
}

/// A response body that holds its memory, and reports its progress, until hyper has taken all of it.
#[derive(Debug)]
pub(super) struct ResponseBody {
    rest: Bytes,
    entry: Arc<ConnectionEntry>,
    _memory: Option<Reservation>,
}

impl ResponseBody {
    pub(super) fn new(body: Bytes, entry: &Arc<ConnectionEntry>) -> Self {
        let reserve = || entry.account().reservation(Kind::Responses).with_allocated(body.len());
        let memory = (body.len() > PIECE_BYTES).then(reserve);
        // The service may have attached a reservation of its own to the bytes. Copying releases it, so that they count once.
        let rest = if memory.is_some() { Bytes::copy_from_slice(&body) } else { body };
        Self { rest, entry: Arc::clone(entry), _memory: memory }
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let len = self.rest.len().min(PIECE_BYTES);
        let piece = self.rest.split_to(len);
        if !self.rest.is_empty() {
            self.entry.note(Activity::Sending);
        }
        Poll::Ready((len > 0).then(|| Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.rest.len() as u64)
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        self.entry.note(Activity::Idle);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt as _, StreamExt as _, stream};
    use network::memory::MemoryBudget;

    use super::*;

    const SHARE_BYTES: usize = 1000;

    fn account() -> Arc<Account> {
        Account::new(&MemoryBudget::new(1 << 20, Some(SHARE_BYTES)))
    }

    /// Returns a body without a declared length that sends `count` pieces of 100 bytes and never ends.
    fn endless(count: usize) -> axum::body::Body {
        let pieces = stream::repeat(Ok::<_, Infallible>(Bytes::from_static(&[0; 100]))).take(count);
        axum::body::Body::from_stream(pieces.chain(stream::pending()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_that_is_too_large_or_stalls_is_refused_and_releases_its_memory() {
        let account = account();
        assert_eq!(read(endless(5), 400, &account).await.err(), Some(BodyError::TooLarge));
        let started = Instant::now();
        assert_eq!(read(endless(4), 400, &account).await.err(), Some(BodyError::TimedOut));
        assert_eq!(started.elapsed().as_secs(), STALL_TIMEOUT.as_secs());
        assert_eq!(read("x".repeat(401), 400, &account).await.err(), Some(BodyError::TooLarge));
        assert_eq!(account.budget().used_bytes(Kind::Requests), 0);
    }

    #[tokio::test]
    async fn a_body_waits_while_others_hold_the_budget() {
        let account = account();
        let body = || read("x".repeat(400), 400, &account);
        let (first, _second) = (body().await.unwrap(), body().await.unwrap());
        assert_eq!(first.len(), 400);
        let mut third = Box::pin(body());
        assert!(third.as_mut().now_or_never().is_none());
        drop(first);
        assert!(third.await.is_ok());
    }
}
