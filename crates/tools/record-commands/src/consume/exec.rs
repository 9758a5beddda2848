//! `--exec`: runs a shell command for each job of a queue, and acknowledges the job by the command's exit code.
//!
//! Jobs are acquired one at a time, so none waits with a lock, and a crash uses up a delivery of only one.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus};
use std::time::Duration;

use client::Record;
use client::share::Acknowledgement;
use futures_util::FutureExt as _;
use platform::process::{kill_group, terminate_group};
use tokio::io::AsyncWriteExt as _;
use tokio::net::unix::pipe::Sender;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;

use super::printer::{Fate, Printer};
use super::source::{Source, warn};
use super::stdout::Stop;
use crate::ui::Failure;

/// `EX_DATAERR` of `sysexits.h`: the job can never succeed.
const EXIT_REJECT: i32 = 65;
/// The shell's exit codes for a command that is not executable, or not found.
const EXITS_OF_SHELL: [i32; 2] = [126, 127];
/// Time after a signal for the response to a fetch. Its job has used up a delivery, so it is run.
const FETCH_GRACE: Duration = Duration::from_secs(2);
/// Time from SIGTERM to SIGKILL.
const KILL_DELAY: Duration = Duration::from_secs(2);

pub(super) struct Worker<'a> {
    pub(super) command: &'a str,
    pub(super) stop: &'a mut Stop,
    pub(super) is_quiet: bool,
}

impl Worker<'_> {
    /// Runs jobs until `--count` is reached, a signal arrives, or the source ends. Returns whether it has ended.
    pub(super) async fn run(
        &mut self,
        source: &mut Source,
        printer: &mut Printer<'_>,
    ) -> Result<bool, Failure> {
        while self.may_continue(printer) {
            let records = tokio::select! {
                biased;
                records = source.next(1) => records?,
                () = self.stop.requested_since(FETCH_GRACE) => break,
            };
            let Some(records) = records else { return Ok(true) };
            // Kafka 4.1 delivers whole batches.
            for record in records {
                self.work(source, printer, record).await?;
                if !self.may_continue(printer) {
                    break;
                }
            }
        }
        Ok(false)
    }

    fn may_continue(&mut self, printer: &Printer<'_>) -> bool {
        printer.left > 0 && self.stop.requested().now_or_never().is_none()
    }

    /// Runs and acknowledges one job. After an error, or if the read stops at it, the job is released when the source is closed.
    async fn work(
        &mut self,
        source: &mut Source,
        printer: &mut Printer<'_>,
        job: Record,
    ) -> Result<(), Failure> {
        let queue = source.queue().ok_or_else(|| Failure::usage("--exec needs --share-group".to_owned()))?;
        let outcome = Box::pin(async {
            let mut input = Vec::new();
            match printer.format_one(job.clone(), &mut input).await {
                Fate::Printed => self.execute(&job, &input).await.map(Ok),
                skipped => Ok(Err(skipped)),
            }
        });
        match queue.consumer.renewing(outcome).await? {
            Ok(outcome) => queue.consumer.acknowledge(&job.topic, job.partition, job.offset, outcome),
            Err(Fate::Unmatched) => queue.note_unmatched(&job),
            Err(_) => return Ok(()),
        }
        tokio::select! {
            biased;
            () = source.confirm() => Ok(()),
            () = self.stop.forced() => Err(interrupted()),
        }
    }

    async fn execute(&mut self, job: &Record, input: &[u8]) -> Result<Acknowledgement, Failure> {
        let name = format!("{}-{}@{}", job.topic, job.partition, job.offset);
        let failed = |error| Failure::new("EXEC", format!("failed to run the command for {name}: {error}"));
        let (reader, writer) = io::pipe().map_err(failed)?;
        // In its own process group, the command does not receive the terminal's Ctrl-C, and finishes its job.
        let spawned =
            Command::new("/bin/sh").arg("-c").arg(self.command).stdin(reader).process_group(0).spawn();
        let mut child = spawned.map_err(failed)?;
        let ended = tokio::select! {
            biased;
            status = wait(&mut child) => status.map_err(failed),
            error = feed(writer, input) => Err(failed(error)),
            () = self.forced(&name) => Err(interrupted()),
        };
        if ended.is_err() {
            end(&mut child).await;
            // Leaving the group is worth a further signal.
            self.stop.rearm();
        }
        let status = ended?;
        let (outcome, verb) = match status.code() {
            Some(0) => return Ok(Acknowledgement::Accept),
            Some(EXIT_REJECT) => (Acknowledgement::Reject, "rejected"),
            // Continuing would use up the deliveries of every job.
            Some(code) if EXITS_OF_SHELL.contains(&code) => {
                return Err(failed(io::Error::other(status.to_string()))
                    .with_hint("check that the program of --exec exists and is executable"));
            }
            _ => (Acknowledgement::Release, "released"),
        };
        warn(self.is_quiet, &format!("warning: {verb} {name}: the command ended with {status}"));
        Ok(outcome)
    }

    /// Waits for a second signal, and explains the first.
    async fn forced(&mut self, name: &str) {
        self.stop.requested().await;
        warn(self.is_quiet, &format!("stopping once {name} is finished; interrupt again to end its command"));
        self.stop.forced().await;
    }
}

fn interrupted() -> Failure {
    Failure::new("INTERRUPTED", "interrupted twice: the group may deliver the last job again".to_owned())
}

/// Writes the input and closes the pipe. Returns only if that fails. A command need not read its input.
async fn feed(stdin: io::PipeWriter, input: &[u8]) -> io::Error {
    let written = async { Sender::from_owned_fd(stdin.into())?.write_all(input).await };
    match written.await {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => error,
        _ => std::future::pending().await,
    }
}

async fn wait(child: &mut Child) -> io::Result<ExitStatus> {
    let mut exits = signal(SignalKind::child())?;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        exits.recv().await;
    }
}

/// Ends the command and the processes that it has started.
async fn end(child: &mut Child) {
    drop(terminate_group(child));
    drop(timeout(KILL_DELAY, wait(child)).await);
    drop(kill_group(child));
}
