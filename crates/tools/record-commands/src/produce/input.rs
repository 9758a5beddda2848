//! Reads records from files or stdin.
//!
//! ```text
//! bytes ──encoding──▶ lines │ documents ▶ json, envelope │ rows ▶ csv, cells, inference ──schemas──▶ records
//! ```

mod args;
mod cells;
mod csv;
mod documents;
mod encoding;
mod envelope;
mod inference;
mod json;
mod lines;
mod read_ahead;
mod records;
mod rows;
mod source;
#[cfg(test)]
mod tests;
mod time;

use std::collections::BTreeMap;
use std::io::{self, BufRead, Read};
use std::sync::Arc;

use client::NewRecord;
use record_codec::{Encoder, Part};

use self::csv::{Csv, CsvOptions};
use super::position::{Position, Stop};
use super::skip::Skip;
use crate::ui::Failure;
use crate::words;
pub(super) use args::InputArgs;
use encoding::Encoding;
use envelope::EnvelopeOptions;
use inference::InferredTypes;
use json::{Json, JsonOptions};
use lines::{LineOptions, Lines, RecordEnd};
pub(super) use read_ahead::RecordReceiver;
use read_ahead::RecordSender;
use records::Records;
use source::Source;

pub(super) struct Input {
    pub(super) args: InputArgs,
    /// The fields that the command line sets for all records.
    pub(super) template: NewRecord,
    pub(super) encoders: Vec<Encoder>,
    /// Its ranges that are limited to a lane are applied later, when the partitioner is known.
    pub(super) skip: Skip,
}

#[derive(Debug)]
pub(super) struct InputRecord {
    pub(super) position: Position,
    pub(super) record: NewRecord,
}

/// The progress through all files.
#[derive(Default)]
struct Cursor {
    records: u64,
    inferred: InferredTypes,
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
    pub(super) fn spawn(self: Arc<Self>) -> RecordReceiver {
        let (sender, receiver) = read_ahead::channel();
        std::thread::spawn(move || {
            let sender = RecordSender::new(sender);
            let result = self.read(&sender);
            sender.finish(result);
        });
        receiver
    }

    /// Returns the one record that the command line describes.
    pub(super) fn single(&self) -> RecordReceiver {
        let position = Position { file: None, line: None, record: 1 };
        let record = self.finish(position, self.template.clone());
        RecordReceiver::of_single(record.map_err(|reason| Failure::usage(reason).into()))
    }

    fn finish(&self, position: Position, mut record: NewRecord) -> Result<InputRecord, String> {
        self.encoders.iter().try_for_each(|encoder| encoder.encode(&mut record)).map_err(|error| error.0)?;
        Ok(InputRecord { position, record })
    }

    /// Sends each record, until the input ends or the receiver is gone.
    fn read(&self, sender: &RecordSender) -> Result<(), Stop> {
        let mut sources: Vec<Source> = self.args.files().into_iter().map(Source::new).collect();
        let mut cursor = Cursor::default();
        if self.args.infer_types {
            sources.iter_mut().try_for_each(Source::make_repeatable)?;
            cursor.inferred = self.infer(sources.iter().map(Source::open))?;
        }
        for source in sources {
            // Opening a named pipe blocks until it has a writer.
            sender.flush();
            let bytes = sender.flushing(source.open()?);
            if !self
                .read_source(source.name().as_ref(), bytes, &mut cursor, &mut |record| sender.push(record))?
            {
                return Ok(());
            }
        }
        if self.skip.first() > cursor.records {
            let reason = format!(
                "--skip {}: the input has only {}",
                self.skip.first(),
                words::records(cursor.records)
            );
            return Err(Failure::usage(reason).into());
        }
        Ok(())
    }

    /// Reads all CSV files for the types of their columns.
    fn infer(
        &self,
        sources: impl Iterator<Item = Result<Box<dyn Read>, Failure>>,
    ) -> Result<InferredTypes, Failure> {
        let mut columns = BTreeMap::new();
        for source in sources {
            // The load reports a file that cannot be read.
            if let Ok(text) = encoding::decode(source?, self.args.encoding) {
                self.csv(text, &InferredTypes::new()).survey(&mut columns);
            }
        }
        inference::decide(&columns, self.args.decimal_mark).map_err(Failure::usage)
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
            _ if let Some(error) =
                error.get_ref().and_then(|error| error.downcast_ref::<plain_text::TextError>()) =>
            {
                let name = error.encoding.name();
                Stop::at(
                    position,
                    Failure::usage(format!(
                        "the input is not valid {name}: pass its encoding with --encoding"
                    )),
                )
            }
            io::ErrorKind::InvalidData => Stop::at(position, Failure::usage(error.to_string())),
            _ => Stop::at(position, Failure::new("STDIN", format!("failed to read the input: {error}"))),
        };
        let opened = self.open(source, &cursor.inferred);
        let mut records = opened.map_err(|error| unreadable(at(Some(1), cursor.records + 1), error))?;
        loop {
            let advanced = records.advance();
            let position = at(records.line(), cursor.records + 1);
            if !advanced.map_err(|error| unreadable(position.clone(), error))? {
                return Ok(true);
            }
            cursor.records += 1;
            if self.skip.covers(position.record, None) {
                continue;
            }
            let mut record = self.template.clone();
            let parsed = records.parse(&mut record).and_then(|()| self.finish(position.clone(), record));
            let parsed = parsed.map_err(|reason| Stop::at(position, Failure::usage(reason)))?;
            if !emit(parsed) {
                return Ok(false);
            }
        }
    }

    fn encoder(&self, part: Part) -> Option<&Encoder> {
        self.encoders.iter().find(|encoder| encoder.part() == part)
    }

    fn csv<'a>(&'a self, text: Box<dyn BufRead>, inferred: &'a InferredTypes) -> Csv<'a> {
        let options = CsvOptions {
            delimiter: self.args.csv_delimiter,
            decimal_mark: self.args.decimal_mark,
            types: &self.args.types,
            inferred,
            key_column: self.args.key_field.as_deref(),
            timestamp_column: self.args.timestamp_field.as_deref(),
            key_layout: self.encoder(Part::Key).map(Encoder::layout),
            value_layout: self.encoder(Part::Value).map(Encoder::layout),
        };
        Csv::new(text, options)
    }

    fn open<'a>(
        &'a self,
        source: Box<dyn Read>,
        inferred: &'a InferredTypes,
    ) -> io::Result<Box<dyn Records + 'a>> {
        let args = &self.args;
        let has_schema = self.encoder(Part::Value).is_some();
        // An Avro string needs no quotes, so its lines are plain text, and may be empty.
        let mut empty = NewRecord { value: Some(bytes::Bytes::new()), ..NewRecord::default() };
        let is_json = self.encoder(Part::Value).is_some_and(|encoder| encoder.encode(&mut empty).is_err());
        let (key_field, timestamp_field) = (args.key_field.as_deref(), args.timestamp_field.as_deref());
        let end = match &args.delimiter {
            _ if args.whole_file.is_some() => RecordEnd::File,
            Some(delimiter) => RecordEnd::Delimiter(&delimiter.0),
            None => RecordEnd::Line,
        };
        let encoding =
            args.encoding.or((args.whole_file.is_some() && !has_schema).then_some(Encoding::Binary));
        let source = encoding::decode(source, encoding)?;
        Ok(if args.csv {
            Box::new(self.csv(source, inferred))
        } else if args.json {
            let options =
                EnvelopeOptions { repartitions: args.repartition, missing_value: args.missing_value };
            Box::new(Json::new(source, JsonOptions::Envelopes(options)))
        } else if args.json_values {
            let has_key_schema = self.encoder(Part::Key).is_some();
            Box::new(Json::new(source, JsonOptions::Values { key_field, timestamp_field, has_key_schema }))
        } else {
            let key_delimiter = args.key_delimiter.as_ref().map(|delimiter| &delimiter.0[..]);
            let is_binary = encoding == Some(Encoding::Binary);
            Box::new(Lines::new(source, LineOptions { end, key_delimiter, is_binary, is_json }))
        })
    }
}
