//! Writes to stdout without blocking the runtime, and notices when the command should stop.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::sync::Arc;

use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::ui::Failure;

/// Stdout, written from another thread. While a pipe is full, signals are still handled and heartbeats are still sent.
/// It has its own descriptor, so that an abandoned write does not hold the lock of [`io::stdout`].
pub(super) struct Stdout(Arc<File>);

impl Stdout {
    pub(super) fn new() -> Result<Self, Failure> {
        Ok(Self(Arc::new(duplicate().map_err(|error| failure(&error))?.into())))
    }

    /// Returns false if the reader has closed the pipe.
    pub(super) async fn write(&self, bytes: Vec<u8>) -> Result<bool, Failure> {
        if bytes.is_empty() {
            return Ok(true);
        }
        let file = Arc::clone(&self.0);
        let written = tokio::task::spawn_blocking(move || (&*file).write_all(&bytes)).await;
        match written.unwrap_or_else(|error| Err(error.into())) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
            Err(error) => Err(failure(&error)),
        }
    }
}

fn duplicate() -> io::Result<OwnedFd> {
    io::stdout().as_fd().try_clone_to_owned()
}

fn failure(error: &io::Error) -> Failure {
    Failure::new("STDOUT", format!("failed to write to stdout: {error}"))
}

/// Listens for SIGINT, SIGTERM, and the end of the program that reads stdout.
pub(super) struct Stop {
    /// A signal whose handler cannot be installed keeps its default action.
    signals: [Option<Signal>; 2],
    /// `None` if stdout is a file.
    pipe: Option<AsyncFd<OwnedFd>>,
    is_requested: bool,
}

impl Stop {
    pub(super) fn new() -> Self {
        Self {
            signals: [SignalKind::interrupt(), SignalKind::terminate()].map(|kind| signal(kind).ok()),
            pipe: duplicate().and_then(|pipe| AsyncFd::with_interest(pipe, Interest::ERROR)).ok(),
            is_requested: false,
        }
    }

    /// Waits until the command should stop. Later calls return at once.
    pub(super) async fn requested(&mut self) {
        if !self.is_requested {
            tokio::select! {
                () = next_signal(&mut self.signals) => {}
                () = closed(self.pipe.as_ref()) => {}
            }
            self.is_requested = true;
        }
    }

    /// Waits for a signal after the first request, which means that the user will not wait for a clean exit.
    pub(super) async fn forced(&mut self) {
        self.requested().await;
        next_signal(&mut self.signals).await;
    }
}

async fn next_signal([interrupt, terminate]: &mut [Option<Signal>; 2]) {
    tokio::select! {
        Some(()) = async { interrupt.as_mut()?.recv().await } => {}
        Some(()) = async { terminate.as_mut()?.recv().await } => {}
        else => std::future::pending().await,
    }
}

async fn closed(pipe: Option<&AsyncFd<OwnedFd>>) {
    match pipe {
        Some(pipe) => drop(pipe.ready(Interest::ERROR).await),
        None => std::future::pending().await,
    }
}
