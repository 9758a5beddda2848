//! Prints a source's records, and confirms them to its group once they are known to be received.

use std::time::Duration;

use tokio::time::Instant;

use super::pipe::{Pipe, Receipt};
use super::printer::Printer;
use super::source::Source;
use super::stdout::Stop;
use crate::ui::{Failure, print_stderr};

/// How long records that are being written may take after a signal. They count as unread if that is not enough.
const WRITE_GRACE: Duration = Duration::from_secs(2);
/// How often a steady stream into a pipe pauses, so that its records can be confirmed.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(5);

/// Returns whether the source has ended.
pub(super) async fn print_records(
    source: &mut Source,
    printer: &mut Printer<'_>,
    stop: &mut Stop,
    is_quiet: bool,
) -> Result<bool, Failure> {
    let pipe = source.is_member().then(Pipe::of_stdout).flatten();
    let mut run = Run { source, stop, pipe, unconfirmed_since: None };
    let printed = run.print(printer).await;
    if run.unconfirmed_since.is_some() && run.pipe.is_some() && !is_quiet {
        print_stderr(
            "warning: the group keeps the last records, because the reader of the pipe may not have used them; to take only a few, pass -n",
        );
    }
    printed
}

pub(super) fn interrupted() -> Failure {
    Failure::new("INTERRUPTED", "interrupted twice: the group may deliver printed records again".to_owned())
}

struct Run<'a> {
    source: &'a mut Source,
    stop: &'a mut Stop,
    /// Stdout, if it is a pipe and the source is a group.
    pipe: Option<Pipe>,
    /// When the first record was read that is not confirmed.
    unconfirmed_since: Option<Instant>,
}

impl Run<'_> {
    async fn print(&mut self, printer: &mut Printer<'_>) -> Result<bool, Failure> {
        let ended = loop {
            if printer.left == 0 {
                break Ok(false);
            }
            let records = tokio::select! {
                biased;
                () = self.stop.requested() => break Ok(false),
                records = self.source.next(printer.left) => records,
            };
            let records = match records {
                Ok(Some(records)) => records,
                ended => break ended.map(|_| true),
            };
            if !records.is_empty() {
                self.unconfirmed_since.get_or_insert_with(Instant::now);
                let is_written = tokio::select! {
                    is_written = self.source.print(printer, records) => is_written?,
                    () = self.stop.requested_since(WRITE_GRACE) => false,
                };
                if !is_written {
                    return Ok(false);
                }
                self.pipe.iter_mut().for_each(|pipe| pipe.set_written(printer.stdout.written()));
            }
            if self.is_confirmation_due() && !self.confirm().await? {
                return Ok(false);
            }
        };
        if self.unconfirmed_since.is_some() {
            self.confirm().await?;
        }
        ended
    }

    fn is_confirmation_due(&mut self) -> bool {
        let Some(since) = self.unconfirmed_since else { return false };
        self.pipe.as_mut().is_none_or(Pipe::is_decided)
            || self.source.awaits_confirmation()
            || since.elapsed() >= CONFIRM_INTERVAL
    }

    /// Confirms everything that was printed. Returns false if it may not have been received.
    async fn confirm(&mut self) -> Result<bool, Failure> {
        if let Some(pipe) = &mut self.pipe {
            let receipt = tokio::select! {
                receipt = self.source.receipt(pipe) => receipt,
                () = self.stop.requested_since(WRITE_GRACE) => return Ok(false),
            };
            match receipt {
                Receipt::Received => {}
                Receipt::Closed => return Ok(false),
                Receipt::Unread => {
                    let hint = "read the output while the command runs, or redirect it to a file";
                    return Err(
                        Failure::new("STDOUT", "nothing reads from stdout".to_owned()).with_hint(hint)
                    );
                }
            }
        }
        tokio::select! {
            biased;
            () = self.source.confirm() => {}
            () = self.stop.forced() => return Err(interrupted()),
        }
        self.unconfirmed_since = None;
        Ok(true)
    }
}
