//! Reads records from files or stdin.
//!
//! ```text
//! bytes ──encoding──▶ lines │ documents ▶ json, envelope │ rows ▶ csv, cells ──schemas──▶ records
//! ```

mod args;
mod cells;
mod csv;
mod documents;
mod encoding;
mod envelope;
mod json;
mod lines;
mod read_ahead;
mod records;
mod rows;
#[cfg(test)]
mod tests;
mod time;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

use client::NewRecord;
use record_codec::{Encoder, Part};

use self::csv::{Csv, CsvOptions};
use super::position::{Position, Stop};
use super::skip::{Route, Skip};
use crate::load;
use crate::ui::{Failure, escape, print_stderr};
pub(super) use args::InputArgs;
use encoding::{Content, Encoding};
use envelope::EnvelopeOptions;
use json::{Json, JsonOptions};
use lines::{LineOptions, Lines, RecordEnd};
pub(super) use read_ahead::RecordReceiver;
use read_ahead::RecordSender;
use records::Records;

pub(super) struct Input {
    pub(super) args: InputArgs,
    /// The fields that the command line sets for all records.
    pub(super) template: NewRecord,
    pub(super) encoders: Vec<Encoder>,
    pub(super) skip: Skip,
    pub(super) is_quiet: bool,
}

#[derive(Debug)]
pub(super) struct InputRecord {
    pub(super) position: Position,
    pub(super) route: Route,
    pub(super) record: NewRecord,
}

/// The progress through all files.
#[derive(Default)]
struct Cursor {
    records: u64,
    has_warned: bool,
}

impl InputRecord {
    /// Returns the size of the key, value and headers.
    pub(super) fn size_bytes(&self) -> usize {
        let NewRecord { key, value, headers, .. } = &self.record;
        let len = |part: &Option<bytes::Bytes>| part.as_ref().map_or(0, bytes::Bytes::len);
        let header_bytes: usize = headers.iter().map(|(name, value)| name.len() + len(value)).sum();
        len(key) + len(value) + header_bytes
    }
}

impl Input {
    /// Reads the input on a thread of its own, because reading from a terminal or a pipe blocks.
    pub(super) fn spawn(self) -> RecordReceiver {
        let (sender, receiver) = read_ahead::channel();
        std::thread::spawn(move || {
            let sender = RecordSender::new(sender);
            let result = self.read(&sender);
            sender.finish(result);
        });
        receiver
    }

    /// Returns the one record that the command line describes.
    pub(super) fn single(self) -> RecordReceiver {
        let position = Position { file: None, line: None, record: 1 };
        let record = self.finish(position, self.template.clone());
        RecordReceiver::of_single(record.map_err(|reason| Failure::usage(reason).into()))
    }

    fn finish(&self, position: Position, mut record: NewRecord) -> Result<InputRecord, String> {
        self.encoders.iter().try_for_each(|encoder| encoder.encode(&mut record)).map_err(|error| error.0)?;
        Ok(InputRecord { position, route: Route::of(&record), record })
    }

    /// Sends each record, until the input ends or the receiver is gone.
    fn read(&self, sender: &RecordSender) -> Result<(), Stop> {
        let mut cursor = Cursor::default();
        for path in self.args.files() {
            // Opening a named pipe blocks until it has a writer.
            sender.flush();
            let (name, source): (_, Box<dyn Read>) = if path == Path::new("-") {
                (None, Box::new(io::stdin()))
            } else {
                let failed = |error: io::Error| Failure::usage(format!("{}: {error}", path.display()));
                (Some(Arc::from(path.display().to_string())), Box::new(File::open(&path).map_err(failed)?))
            };
            let source = sender.flushing(source);
            if !self.read_source(name.as_ref(), source, &mut cursor, &mut |record| sender.push(record))? {
                return Ok(());
            }
        }
        if self.skip.first() > cursor.records {
            let reason =
                format!("--skip {}: the input has only {}", self.skip.first(), load::records(cursor.records));
            return Err(Failure::usage(reason).into());
        }
        Ok(())
    }

    fn read_source(
        &self,
        file: Option<&Arc<str>>,
        source: Box<dyn Read>,
        cursor: &mut Cursor,
        emit: &mut dyn FnMut(InputRecord) -> bool,
    ) -> Result<bool, Stop> {
        let at = |line, record| Position { file: file.cloned(), line, record };
        let unreadable = |position: Position, error: io::Error| match error.kind() {
            io::ErrorKind::InvalidData => Stop::at(position, Failure::usage(error.to_string())),
            _ => Stop::at(position, Failure::new("STDIN", format!("failed to read the input: {error}"))),
        };
        let opened = self.open(source, file.is_some());
        let mut records = opened.map_err(|error| unreadable(at(Some(1), cursor.records + 1), error))?;
        loop {
            let advanced = records.advance();
            let position = at(records.line(), cursor.records + 1);
            if !advanced.map_err(|error| unreadable(position.clone(), error))? {
                return Ok(true);
            }
            cursor.records += 1;
            if position.record <= self.skip.first() {
                continue;
            }
            let mut record = self.template.clone();
            let parsed = records.parse(&mut record).and_then(|()| self.finish(position.clone(), record));
            let parsed = match parsed {
                Ok(parsed) if self.skip.covers(position.record, Some(parsed.route)) => continue,
                Ok(parsed) => parsed,
                Err(_) if self.skip.covers(position.record, None) => continue,
                Err(reason) => return Err(Stop::at(position, Failure::usage(reason))),
            };
            if !cursor.has_warned
                && !self.is_quiet
                && let Some(warning) = records.warning(&parsed.record)
            {
                cursor.has_warned = true;
                print_stderr(&escape(&format!("warning: {position}: {warning}")));
            }
            if !emit(parsed) {
                return Ok(false);
            }
        }
    }

    fn open(&self, source: Box<dyn Read>, is_file: bool) -> io::Result<Box<dyn Records + '_>> {
        let args = &self.args;
        let encoder = |part: Part| self.encoders.iter().find(|encoder| encoder.part() == part);
        let has_schema = encoder(Part::Value).is_some();
        // An Avro string needs no quotes, so its lines are plain text, and may be empty.
        let mut empty = NewRecord { value: Some(bytes::Bytes::new()), ..NewRecord::default() };
        let is_json = encoder(Part::Value).is_some_and(|encoder| encoder.encode(&mut empty).is_err());
        let (key_field, timestamp_field) = (args.key_field.as_deref(), args.timestamp_field.as_deref());
        let (end, content) = match &args.delimiter {
            _ if args.whole_file.is_some() => (RecordEnd::File, Content::Text),
            Some(delimiter) => (RecordEnd::Delimiter(&delimiter.0), Content::Delimited),
            None if args.csv
                || args.json
                || args.json_values
                || (is_json && args.key_delimiter.is_none()) =>
            {
                (RecordEnd::Line, Content::Text)
            }
            None => (RecordEnd::Line, if is_file { Content::FileLines } else { Content::StdinLines }),
        };
        let encoding =
            args.encoding.or((args.whole_file.is_some() && !has_schema).then_some(Encoding::Binary));
        let (source, encoding_warning) = encoding::decode(source, encoding, content)?;
        Ok(if args.csv {
            let options = CsvOptions {
                delimiter: args.csv_delimiter,
                decimal_mark: args.decimal_mark,
                types: &args.types,
                infers_types: args.infer_types,
                key_column: key_field,
                timestamp_column: timestamp_field,
                key_layout: encoder(Part::Key).map(Encoder::layout),
                value_layout: encoder(Part::Value).map(Encoder::layout),
            };
            Box::new(Csv::new(source, options))
        } else if args.json {
            let options =
                EnvelopeOptions { repartitions: args.repartition, missing_value: args.missing_value };
            Box::new(Json::new(source, JsonOptions::Envelopes(options)))
        } else if args.json_values {
            let has_key_schema = encoder(Part::Key).is_some();
            Box::new(Json::new(source, JsonOptions::Values { key_field, timestamp_field, has_key_schema }))
        } else {
            let key_delimiter = args.key_delimiter.as_ref().map(|delimiter| &delimiter.0[..]);
            let is_binary = encoding == Some(Encoding::Binary);
            Box::new(Lines::new(
                source,
                LineOptions { end, key_delimiter, is_binary, is_json, encoding_warning },
            ))
        })
    }
}
