//! Catches the signals that end a command, so that it can clean up and report what it has done.

use std::future::poll_fn;
use std::process::ExitCode;
use std::task::Poll;
use std::time::Duration;

use platform::process::{ignores_signal, raise_default};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;

use crate::ui::{Failure, SIGHUP, SIGINT, SIGTERM};

/// A signal that follows another within this time is its echo: `timeout` signals both the process and its group.
const ECHO_TIME: Duration = Duration::from_millis(500);
const SIGNALS: [(SignalKind, &str, &str); 3] = [
    (SignalKind::interrupt(), SIGINT, "interrupted"),
    (SignalKind::terminate(), SIGTERM, "terminated by SIGTERM"),
    (SignalKind::hangup(), SIGHUP, "terminated by SIGHUP"),
];

/// Ends the process with the signal that `exit_code` stands for, if any. After Ctrl-C, a shell continues its script unless the
/// command has died of the signal; exiting with 130 is not enough.
pub fn reraise(exit_code: ExitCode) {
    for (kind, code, _) in SIGNALS {
        if exit_code == ExitCode::from(Failure::new(code, String::new()).exit_code()) {
            raise_default(kind.as_raw_value());
        }
    }
}

#[derive(Debug)]
pub struct Interrupts {
    /// Each signal with its error code and description.
    signals: Vec<(Signal, &'static str, &'static str)>,
    first_at: Option<Instant>,
    is_repeated: bool,
}

impl Interrupts {
    /// Installs handlers for the signals that are not ignored. If that fails, the signal keeps its default action and ends the process.
    #[expect(clippy::new_without_default, reason = "it changes the signal handlers of the process")]
    pub fn new() -> Self {
        Self::install(None)
    }

    /// Like [`Self::new`], but also catches an ignored SIGINT, with which scripts stop a consumer that runs in the background.
    pub fn for_consumer() -> Self {
        Self::install(Some(SignalKind::interrupt()))
    }

    fn install(even_if_ignored: Option<SignalKind>) -> Self {
        let wanted = SIGNALS
            .into_iter()
            .filter(|(kind, ..)| Some(*kind) == even_if_ignored || !ignores_signal(kind.as_raw_value()));
        let signals = wanted.filter_map(|(kind, code, text)| Some((signal(kind).ok()?, code, text)));
        Self { signals: signals.collect(), first_at: None, is_repeated: false }
    }

    /// Waits for a signal. Cancel safe.
    pub async fn next(&mut self) -> Failure {
        let received = poll_fn(|context| {
            for (signal, code, text) in &mut self.signals {
                if signal.poll_recv(context).is_ready() {
                    return Poll::Ready(Failure::new(code, (*text).to_owned()));
                }
            }
            Poll::Pending
        });
        let failure = received.await;
        self.is_repeated |= self.first_at.get_or_insert_with(Instant::now).elapsed() > ECHO_TIME;
        failure
    }

    /// Runs `work` until it ends or a signal arrives.
    pub async fn until_signal<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Failure> {
        tokio::select! {
            biased;
            failure = self.next() => Err(failure),
            done = work => Ok(done),
        }
    }

    /// Runs cleanup `work`, which only a second signal cuts short.
    pub async fn until_repeated<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        let repeated = async {
            while !self.is_repeated {
                drop(self.next().await);
            }
        };
        tokio::select! {
            biased;
            done = work => Some(done),
            () = repeated => None,
        }
    }

    /// Forgets that a signal was repeated, so that the next cleanup step is attempted.
    pub fn rearm(&mut self) {
        self.is_repeated = false;
    }
}
