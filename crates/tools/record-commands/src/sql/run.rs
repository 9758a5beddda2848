//! Feeds the records of a scan to a query, and prints its rows.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use client::text::{count, size};
use query::{Execution, ExecutionError, Query, Row, Scan};
use tokio::time::Instant;

use super::printer::Printer;
use crate::consume::stdout::Stdout;
use crate::decoding::{Schemas, unreadable};
use crate::ui::{Failure, Outcome, Output, Progress, clear_screen, escape, print_stderr};
use crate::unavailable::{OutageLog, failures};

/// Rows are printed in pages. The first one decides the widths of a table, and the columns of `*` in CSV.
const PAGE_ROWS: usize = 10_000;
const PAGE_BYTES: usize = 16 << 20;
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug)]
pub(super) struct Options {
    pub(super) output: Output,
    pub(super) memory_bytes_max: usize,
    pub(super) follows: bool,
    pub(super) is_quiet: bool,
    pub(super) has_stats: bool,
    pub(super) skips_unreadable: bool,
}

pub(super) struct Run {
    execution: Execution,
    pages: Pages,
    outages: OutageLog,
    started: Instant,
    next_refresh: Instant,
    records: u64,
    bytes: u64,
    /// The value of `records` at the last refresh.
    records_shown: Option<u64>,
    has_reported_omission: bool,
}

/// Collects rows, and writes them to stdout.
struct Pages {
    query: Query,
    options: Options,
    printer: Printer,
    stdout: Stdout,
    is_terminal: bool,
    progress: Progress,
    rows: Vec<Row>,
    bytes: usize,
    /// Whether the reader of stdout has closed the pipe.
    is_closed: bool,
}

impl Run {
    pub(super) fn new(query: Query, options: Options) -> Result<Self, Failure> {
        let (execution, is_terminal) = (query.execute(options.memory_bytes_max), io::stdout().is_terminal());
        let pages = Pages {
            printer: Printer::new(options.output, options.follows && query.is_streaming(), is_terminal),
            query,
            options,
            stdout: Stdout::new()?,
            is_terminal,
            progress: Progress::new(options.is_quiet),
            rows: Vec::new(),
            bytes: 0,
            is_closed: false,
        };
        let (started, outages) = (Instant::now(), OutageLog::default());
        Ok(Self {
            execution,
            pages,
            outages,
            started,
            next_refresh: started,
            records: 0,
            bytes: 0,
            records_shown: None,
            has_reported_omission: false,
        })
    }

    /// Reads until the end of the scan, or until no further row is wanted.
    pub(super) async fn read(&mut self, scan: &mut Scan, schemas: &mut Schemas) -> Result<(), Failure> {
        while !self.is_done()
            && let Some(records) = scan.next().await?
        {
            let is_idle = records.is_empty();
            let mut records = records.into_iter();
            while records.len() > 0 && !self.is_done() {
                for decoded in schemas.decode(&mut records).await {
                    self.records += 1;
                    self.bytes += decoded.record.size_bytes() as u64;
                    for row in self.execution.push(&decoded).map_err(failure)? {
                        self.pages.add(row).await?;
                    }
                    if self.is_done() {
                        break;
                    }
                }
            }
            Box::pin(self.show(scan, is_idle)).await?;
        }
        Ok(())
    }

    /// Returns the records that the result lacks, unless the user has accepted that.
    fn omission(&self) -> Option<Failure> {
        self.execution.omitted().filter(|_| !self.pages.options.skips_unreadable).map(unreadable)
    }

    /// Returns the outcome of a query that follows, and was interrupted.
    pub(super) fn stopped(&self) -> Outcome {
        let problem = self.execution.check_fields().map_err(failure).err().or_else(|| self.omission());
        Outcome::written().unhealthy_if(problem.inspect(Failure::print_stderr).is_some())
    }

    pub(super) fn is_done(&self) -> bool {
        self.execution.is_done() || self.pages.is_closed
    }

    /// Shows what is due after a fetch.
    async fn show(&mut self, scan: &Scan, is_idle: bool) -> Result<(), Failure> {
        let (progress, Options { follows, .. }) = (scan.progress(), self.pages.options);
        let is_due = Instant::now() >= self.next_refresh;
        if follows || (is_due && self.pages.is_terminal && self.started.elapsed() >= REFRESH_INTERVAL) {
            self.pages.flush().await?;
        }
        let is_behind = progress.offsets_done < progress.offsets_total && self.records_shown.is_none();
        if is_behind && !(follows && is_idle) {
            self.pages.progress.show(progress.offsets_done, progress.offsets_total, self.bytes);
        } else if follows && is_due && self.records_shown != Some(self.records) {
            let started = Instant::now();
            self.refresh(scan).await?;
            // A large result must leave time for reading.
            self.next_refresh = Instant::now() + REFRESH_INTERVAL.max(started.elapsed() * 4);
        }
        // Without `--follow`, a permanent error is reported at the end.
        let unavailable = scan.unavailable().filter(|partition| follows || !partition.is_permanent);
        self.outages.changes(unavailable.collect()).concat().iter().for_each(|line| self.pages.say(line));
        Ok(())
    }

    /// Prints the current result of a query that follows.
    async fn refresh(&mut self, scan: &Scan) -> Result<(), Failure> {
        let is_first = self.records_shown.replace(self.records).is_none();
        if is_first {
            self.execution.check_fields().map_err(failure)?;
        }
        let omission = self.omission();
        let pages = &mut self.pages;
        let is_table = matches!(pages.options.output, Output::Table | Output::Wide);
        let clears = is_table && pages.is_terminal && !pages.query.is_streaming();
        if !pages.query.is_streaming() {
            let rows = self.execution.snapshot().map_err(failure)?;
            clear_screen(pages.options.output);
            if !is_first && !clears {
                pages.write(pages.printer.separator().to_owned()).await?;
            }
            let mut problems = failures(&scan.unavailable().collect::<Vec<_>>());
            problems.extend(omission.clone());
            pages.end(rows, &problems).await?;
        }
        if clears {
            self.outages = OutageLog::default();
        }
        if let Some(omission) = omission.filter(|_| clears || !self.has_reported_omission) {
            self.has_reported_omission = true;
            omission.print_stderr();
        }
        Ok(())
    }

    /// Prints the rest of the result, given the outcome of [`Self::read`] and the records that a transaction has hidden.
    pub(super) async fn finish(
        self,
        scan: &Scan,
        read: Result<(), Failure>,
        hidden: Option<Failure>,
    ) -> Result<Outcome, Failure> {
        // Once `limit` is reached, the result needs no other partition.
        let unavailable: Vec<_> = scan.unavailable().filter(|_| !self.is_done()).collect();
        let omission = self.omission();
        let Self { mut execution, mut pages, records, bytes, started, .. } = self;
        let mut problems = failures(&unavailable);
        problems.extend(omission.into_iter().chain(hidden));
        let rows = match read.and_then(|()| execution.finish().map_err(failure)) {
            Ok(rows) => rows,
            Err(failure) if !pages.printer.has_begun() => return Err(failure),
            Err(failure) => {
                problems.push(failure);
                Vec::new()
            }
        };
        pages.end(rows, &problems).await?;
        if pages.options.has_stats {
            let seconds = started.elapsed().as_secs_f64();
            print_stderr(&format!("read {} records ({}) in {seconds:.2} s", count(records), size(bytes)));
        }
        problems.iter().for_each(Failure::print_stderr);
        if !problems.is_empty() {
            print_stderr("the result is incomplete");
        }
        Ok(Outcome::written().unhealthy_if(!problems.is_empty() || pages.printer.has_omitted_fields()))
    }
}

impl Pages {
    async fn add(&mut self, row: Row) -> Result<(), Failure> {
        self.bytes += row.size_bytes();
        self.rows.push(row);
        if self.rows.len() >= PAGE_ROWS || self.bytes >= PAGE_BYTES { self.flush().await } else { Ok(()) }
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        if self.rows.is_empty() {
            return Ok(());
        }
        self.bytes = 0;
        let (text, omission) = self.printer.rows(&self.query, std::mem::take(&mut self.rows));
        self.write(text).await?;
        omission.iter().for_each(Failure::print_stderr);
        Ok(())
    }

    /// Prints the last rows of a result.
    async fn end(&mut self, rows: Vec<Row>, problems: &[Failure]) -> Result<(), Failure> {
        for row in rows {
            self.add(row).await?;
        }
        self.flush().await?;
        let text = self.printer.end(&self.query, problems);
        self.write(text).await
    }

    async fn write(&mut self, text: String) -> Result<(), Failure> {
        self.progress.clear();
        self.is_closed = self.is_closed || !self.stdout.write(text.into_bytes()).await?;
        Ok(())
    }

    fn say(&mut self, line: &str) {
        if !self.options.is_quiet {
            self.progress.clear();
            print_stderr(&escape(line));
        }
    }
}

fn failure(error: ExecutionError) -> Failure {
    match error {
        ExecutionError::Memory(text) => Failure::new("MEMORY_LIMIT", text).with_hint("or raise --max-memory"),
        ExecutionError::Value(text) => Failure::new("QUERY_FAILED", text),
    }
}
