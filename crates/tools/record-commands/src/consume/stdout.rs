//! Writes to stdout without blocking the runtime, and notices when the command should stop.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::FileTypeExt as _;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::Interest;
use tokio::net::unix::pipe::Sender;

use crate::interrupt::Interrupts;
use crate::ui::Failure;

/// Stdout, written from another thread. While a pipe is full, signals are still handled and heartbeats are still sent.
/// It has its own descriptor, so that an abandoned write does not hold the lock of [`io::stdout`].
pub(crate) struct Stdout {
    file: Arc<File>,
    written: Cell<u64>,
}

impl Stdout {
    pub(crate) fn new() -> Result<Self, Failure> {
        Ok(Self { file: Arc::new(duplicate().map_err(|error| failure(&error))?), written: Cell::new(0) })
    }

    /// Returns the number of bytes that were passed to [`Self::write`].
    pub(super) fn written(&self) -> u64 {
        self.written.get()
    }

    /// Returns false if the reader has closed the pipe.
    pub(crate) async fn write(&self, bytes: Vec<u8>) -> Result<bool, Failure> {
        if bytes.is_empty() {
            return Ok(true);
        }
        self.written.update(|written| written + bytes.len() as u64);
        let file = Arc::clone(&self.file);
        let written = tokio::task::spawn_blocking(move || (&*file).write_all(&bytes)).await;
        match written.unwrap_or_else(|error| Err(error.into())) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
            Err(error) => Err(failure(&error)),
        }
    }
}

fn duplicate() -> io::Result<File> {
    io::stdout().as_fd().try_clone_to_owned().map(File::from)
}

fn failure(error: &io::Error) -> Failure {
    Failure::new("STDOUT", format!("failed to write to stdout: {error}"))
}

/// Listens for signals, and for the end of the program that reads stdout.
pub(crate) struct Stop {
    interrupts: Interrupts,
    pipe: Option<Sender>,
    is_requested: bool,
}

impl Stop {
    pub(crate) fn new() -> Self {
        Self { interrupts: Interrupts::for_consumer(), pipe: stdout_pipe(), is_requested: false }
    }

    /// Waits until the command should stop. Later calls return at once.
    pub(crate) async fn requested(&mut self) {
        if !self.is_requested {
            drop(self.interrupts.until_signal(closed(self.pipe.as_ref())).await);
            self.is_requested = true;
        }
    }

    /// Waits until `grace` after the request, or for a second signal. Listening meanwhile also keeps an echo of the first
    /// signal from being noticed late, and taken for a second one.
    pub(super) async fn requested_since(&mut self, grace: Duration) {
        self.requested().await;
        self.interrupts.until_repeated(tokio::time::sleep(grace)).await;
    }

    /// Waits for a second signal, which means that the user will not wait for a clean exit.
    pub(crate) async fn forced(&mut self) {
        self.requested().await;
        self.interrupts.until_repeated(std::future::pending::<()>()).await;
    }

    /// Makes [`Self::forced`] wait for a further signal.
    pub(super) fn rearm(&mut self) {
        self.interrupts.rearm();
    }
}

/// Returns stdout, if it is a pipe. It is only watched, so it stays in blocking mode.
pub(super) fn stdout_pipe() -> Option<Sender> {
    let pipe = duplicate().ok().filter(|file| file.metadata().is_ok_and(|it| it.file_type().is_fifo()))?;
    Sender::from_file_unchecked(pipe).ok()
}

pub(super) async fn closed(pipe: Option<&Sender>) {
    match pipe {
        Some(pipe) => drop(pipe.ready(Interest::ERROR).await),
        None => std::future::pending().await,
    }
}
