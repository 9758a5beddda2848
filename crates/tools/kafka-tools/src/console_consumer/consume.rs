//! The consume loop: reads records and prints them as they arrive.

use std::sync::Arc;
use std::time::Duration;

use client::{ClientError, Properties, Record};
use model::{ErrorCode, TimestampType};
use tokio::time::{Instant, sleep, sleep_until};

use super::formatter::{DisplayRecord, Formatter};
use super::settings::Settings;
use super::source::{Source, StartPosition};
use crate::admin::thrown;
use crate::connect::{block_on_multi_thread, cluster, resolved};
use crate::console::Console;
use crate::end::{Outcome, Stop, caught};
use crate::interrupt::Interrupts;

/// Backoff before retrying an unreachable cluster.
const PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct ConsumeRequest {
    pub(super) place: StartPosition,
    pub(super) max_messages: Option<usize>,
    pub(super) timeout: Option<Duration>,
    pub(super) formatter: Formatter,
}

pub(super) fn consume(
    request: ConsumeRequest,
    properties: Properties,
    bootstrap: &str,
    console: &mut Console,
) -> Outcome {
    let properties = resolved(properties)?;
    let opened = Settings::from_properties(&properties).map_err(Stop::from).and_then(|settings| {
        let to = cluster(properties, bootstrap, "kafka consumer", "console-consumer")?;
        Ok((settings, to))
    });
    let (settings, to) = caught(opened, |error| {
        console.error(&format!("Unknown error when running consumer: {}", error.trace().trim_end()));
    })?;
    block_on_multi_thread(async {
        let source = Source::new(Arc::new(to), &request.place, settings);
        let source = caught(source.map_err(Stop::from), |error| {
            console.error(&format!("Unknown error when running consumer: {}", error.trace().trim_end()));
        })?;
        let mut pump = ConsumeLoop { source, request, written: 0, is_waiting: false, console };
        let ended = pump.run().await;
        let ConsumeLoop { source, written, console, .. } = pump;
        if let Err(error) = source.close().await {
            console.warn(&format!("The consumer was not closed in good order: {error}"));
        }
        console.eprint_line(format!("Processed a total of {written} messages"));
        ended
    })
}

struct ConsumeLoop<'a> {
    source: Source,
    request: ConsumeRequest,
    written: usize,
    /// Whether the warning about the unreachable cluster has been printed.
    is_waiting: bool,
    console: &'a mut Console,
}

impl ConsumeLoop<'_> {
    /// Consumes until `--max-messages` or `--timeout-ms` is reached.
    async fn run(&mut self) -> Outcome {
        let mut interrupts = Interrupts::new();
        while self.request.max_messages != Some(self.written) && !self.console.is_broken() {
            let waits_until = self.request.timeout.map(|timeout| Instant::now() + timeout);
            let records = loop {
                tokio::select! {
                    records = self.source.next() => match records {
                        Ok(records) if records.is_empty() => self.warn_of_truncations(),
                        Err(error) if error.is_of_network() => self.wait_for_cluster(&error).await,
                        records => break records,
                    },
                    () = until(waits_until) => break Err(ClientError::Refused {
                        code: ErrorCode::RequestTimedOut,
                        message: Some("no message came in time".to_owned()),
                        what: String::new(),
                    }),
                    code = interrupts.next() => return Err(Stop::Exit(code)),
                }
            };
            self.warn_of_truncations();
            match records {
                Ok(records) => self.write(&records),
                Err(error) => {
                    let error = thrown(&error);
                    self.console
                        .error(&format!("Error processing message, terminating consumer process: {error}"));
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    fn warn_of_truncations(&mut self) {
        for truncation in self.source.take_truncations() {
            self.console.warn(&format!("{truncation}. Reading continues at the first of these offsets."));
        }
    }

    async fn wait_for_cluster(&mut self, error: &ClientError) {
        if !self.is_waiting {
            self.console.warn(&format!("{error}. It is tried again."));
        }
        self.is_waiting = true;
        sleep(PAUSE).await;
    }

    fn write(&mut self, records: &[Record]) {
        let left = self.request.max_messages.map_or(usize::MAX, |max| max - self.written);
        let (wanted, others) = records.split_at(left.min(records.len()));
        let mut text = Vec::new();
        for record in wanted {
            text.clear();
            self.request.formatter.write(&shown(record), &mut text);
            self.console.write(&text);
        }
        self.written += wanted.len();
        self.is_waiting = false;
        self.console.flush();
        // Do not commit records that were not printed, so that they are read again.
        self.source.mark_unprocessed(if self.console.is_broken() { records } else { others });
        if self.console.is_broken() {
            self.console.eprint_line("Unable to write to standard out, closing consumer.");
        }
    }
}

async fn until(instant: Option<Instant>) {
    match instant {
        Some(instant) => sleep_until(instant).await,
        None => std::future::pending().await,
    }
}

fn shown(record: &Record) -> DisplayRecord<'_> {
    DisplayRecord {
        partition: record.partition,
        offset: record.offset,
        timestamp: record.timestamp,
        is_append_time: record.timestamp_type == TimestampType::LogAppendTime,
        key: record.key.as_deref(),
        value: record.value.as_deref(),
        headers: record.headers.iter().map(|(name, value)| (&**name, value.as_deref())).collect(),
    }
}
