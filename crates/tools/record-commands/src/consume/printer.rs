//! Decodes, filters, formats and writes records.

use client::Record;
use model::clamp;
use query::Filter;

use super::format::Format;
use super::stdout::Stdout;
use crate::decoding::{Row, Schemas, unreadable};
use crate::ui::Failure;

/// What happened to a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Printed,
    /// The filter rejected it.
    Unmatched,
    /// It came after the last record that `--count` allows, or the read stops at it.
    Unread,
}

pub(super) struct Printer<'a> {
    pub(super) schemas: Schemas,
    pub(super) filter: Option<&'a Filter>,
    /// Whether the first record for which the filter cannot be evaluated is still to be reported at once.
    pub(super) reports_omission: bool,
    /// Whether the read stops at that record instead. A group would otherwise commit or acknowledge it unseen.
    pub(super) stops_at_omission: bool,
    pub(super) format: Format,
    pub(super) stdout: Stdout,
    /// Number of records that may still be printed. Zero after the reader has closed the pipe.
    pub(super) left: u64,
}

impl Printer<'_> {
    pub(super) fn matches(&self, row: &Row) -> bool {
        self.filter.is_none_or(|filter| filter.is_true(row))
    }

    /// Formats a record into `out` if it matches.
    fn select(&mut self, row: &Row, out: &mut Vec<u8>) -> Fate {
        if self.left == 0 {
            return Fate::Unread;
        }
        match self.filter.map_or(Some(true), |filter| filter.try_match(row)) {
            Some(true) => {
                self.format.write(row, out);
                self.left -= 1;
                Fate::Printed
            }
            None if self.stops_at_omission => {
                self.left = 0;
                Fate::Unread
            }
            Some(false) | None => Fate::Unmatched,
        }
    }

    /// Prints the records that match, and passes each record to `note`. Returns false if the reader has closed the pipe,
    /// in which case it is unknown what it has received.
    pub(super) async fn print(
        &mut self,
        records: Vec<Record>,
        note: &mut dyn FnMut(&Record, Fate),
    ) -> Result<bool, Failure> {
        let mut records = records.into_iter();
        while records.len() > 0 && self.left > 0 {
            let mut out = Vec::new();
            for row in self.schemas.decode(&mut records).await {
                note(&row.record, self.select(&row, &mut out));
            }
            self.report_omission();
            if !self.write(out).await? {
                return Ok(false);
            }
        }
        records.for_each(|record| note(&record, Fate::Unread));
        Ok(true)
    }

    /// Formats a record into `out` instead of printing it.
    pub(super) async fn format_one(&mut self, record: Record, out: &mut Vec<u8>) -> Fate {
        let row = self.schemas.decode(&mut vec![record].into_iter()).await.pop();
        let fate = row.map_or(Fate::Unmatched, |row| self.select(&row, out));
        self.report_omission();
        fate
    }

    fn report_omission(&mut self) {
        if let Some(omitted) = self.filter.filter(|_| self.reports_omission).and_then(Filter::omitted) {
            self.reports_omission = false;
            unreadable(omitted).print_stderr();
        }
    }

    /// Prints records that are already formatted.
    pub(super) async fn print_formatted(&mut self, lines: &[Vec<u8>]) -> Result<(), Failure> {
        let count = lines.len().min(clamp::size(self.left));
        self.left -= count as u64;
        for chunk in lines[..count].chunks(1000) {
            if !self.write(chunk.concat()).await? {
                break;
            }
        }
        Ok(())
    }

    async fn write(&mut self, bytes: Vec<u8>) -> Result<bool, Failure> {
        let is_open = self.stdout.write(bytes).await?;
        if !is_open {
            self.left = 0;
        }
        Ok(is_open)
    }
}
