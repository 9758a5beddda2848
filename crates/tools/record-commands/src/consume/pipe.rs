//! Decides whether the program that reads stdout has wanted what was printed.
//!
//! A successful write proves nothing, because a pipe buffers it, and neither does a read: `head -3` reads a whole buffer, and exits.
//! So output counts as received once the pipe is empty, and its reader has stayed for a moment to wait for more.

use std::time::Duration;

use tokio::net::unix::pipe::Sender;
use tokio::time::{Instant, sleep, sleep_until};

use super::stdout::{closed, stdout_pipe};

/// How long a reader that has all it wants may take to exit.
const EXIT_TIME: Duration = Duration::from_millis(250);
const POLL_PAUSE: Duration = Duration::from_millis(5);

pub(super) struct Pipe {
    sender: Sender,
    /// Bytes written so far.
    written: u64,
    /// When the pipe was first seen empty after the last write.
    emptied_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Receipt {
    Received,
    Closed,
    /// The reader has not read a byte. It may be waiting for this process to exit.
    Unread,
}

impl Pipe {
    /// Returns `None` unless stdout is a pipe.
    pub(super) fn of_stdout() -> Option<Self> {
        Some(Self { sender: stdout_pipe()?, written: 0, emptied_at: None })
    }

    pub(super) fn set_written(&mut self, bytes: u64) {
        if std::mem::replace(&mut self.written, bytes) != bytes {
            self.emptied_at = None;
        }
    }

    /// Returns whether [`Self::receipt`] would not wait.
    pub(super) fn is_decided(&mut self) -> bool {
        self.written == 0 || self.emptied_at().is_some_and(|emptied_at| emptied_at.elapsed() >= EXIT_TIME)
    }

    /// Waits for the reader to receive everything. `timeout` applies only until it reads for the first time. Cancel safe.
    pub(super) async fn receipt(&mut self, timeout: Duration) -> Receipt {
        if self.written == 0 {
            return Receipt::Received;
        }
        let started = Instant::now();
        loop {
            let emptied_at = self.emptied_at();
            if self.buffered() == self.written && started.elapsed() >= timeout {
                return Receipt::Unread;
            }
            let pause = async {
                match emptied_at {
                    Some(emptied_at) => sleep_until(emptied_at + EXIT_TIME).await,
                    None => sleep(POLL_PAUSE).await,
                }
                // Lets the runtime notice that the pipe has closed.
                tokio::task::yield_now().await;
            };
            tokio::select! {
                biased;
                () = closed(Some(&self.sender)) => return Receipt::Closed,
                () = pause => {}
            }
            if emptied_at.is_some() {
                return Receipt::Received;
            }
        }
    }

    fn emptied_at(&mut self) -> Option<Instant> {
        if self.emptied_at.is_none() && self.buffered() == 0 {
            self.emptied_at = Some(Instant::now());
        }
        self.emptied_at
    }

    fn buffered(&self) -> u64 {
        platform::pipe::unread_bytes(&self.sender)
    }
}
