//! Decodes the keys and values that have a schema or belong to an internal topic, and reports those that cannot be decoded.

mod formats;

use std::collections::HashSet;

use clap::Args;
use client::schema_registry::RegistryError;
use client::{Record, SchemaId, SchemaRegistry};
use query::{Decoded, Filter};
use record_codec::{Bare, BareFormat, Decoder, Encoded, InternalTopic, Mode, Part, Reason, Undecoded};
use schema_formats::value::Typed;

use crate::common::Session;
use crate::registry::{RegistryArgs, URL};
use crate::ui::{Failure, escape, print_stderr};
use formats::{FormatArg, parse_format};

/// Amount of decoded text after which records are returned to the caller.
const TEXT_BYTES: usize = 16 << 20;

#[derive(Args, Debug, Default)]
pub struct SchemaArgs {
    /// Do not decode records that have a schema, or those of internal topics
    #[arg(long, conflicts_with_all = ["decode", "registry", "key_format", "value_format"])]
    raw: bool,
    /// Replace keys and values with their decoded JSON in every output format, as with a registry URL
    #[arg(long)]
    decode: bool,
    /// Decode keys that have no schema id: short, int, long, float, double and uuid as Java writes them, or subject:NAME with that
    /// subject's latest schema
    #[arg(long, value_name = "FORMAT", value_parser = parse_format)]
    key_format: Option<FormatArg>,
    /// Decode values in the same way
    #[arg(long, value_name = "FORMAT", value_parser = parse_format)]
    value_format: Option<FormatArg>,
    #[command(flatten)]
    registry: RegistryArgs,
}

/// A record to filter and print.
#[derive(Debug)]
pub struct Row {
    /// The record with its key and value decoded.
    pub record: Record,
    /// The record as it is stored, if it was decoded without an option. Output that promises exact bytes uses it.
    pub stored: Option<Box<Record>>,
    /// Whether the record is of an internal topic, and its key and value are JSON.
    pub is_internal: bool,
    /// The key and the value with their schemas, if they were decoded. Indexed by [`Part`].
    pub encoded: [Option<Encoded>; 2],
    /// The same for those that were decoded with a format.
    pub(crate) bare: [Option<Bare>; 2],
}

impl From<Record> for Row {
    fn from(record: Record) -> Self {
        Self { record, stored: None, is_internal: false, encoded: [None, None], bare: [None, None] }
    }
}

impl<'a> From<&'a Row> for Decoded<'a> {
    fn from(row: &'a Row) -> Self {
        let [key, value] = Part::ALL.map(|part| match &row.bare[part as usize] {
            Some(bare) => Some(bare as &dyn Typed),
            None => row.encoded[part as usize].as_ref()?.typed(),
        });
        Self { record: &row.record, key, value }
    }
}

#[derive(Debug)]
pub struct Schemas {
    decoder: Option<Decoder>,
    /// By [`Part`].
    formats: [Option<BareFormat>; 2],
    mode: Mode,
    /// The error in the registry's settings, kept until a record needs them.
    invalid_settings: Option<String>,
    /// The kinds of problems that are reported only once, and have been.
    reported: HashSet<&'static str>,
    is_quiet: bool,
    is_raw: bool,
    /// Whether `--decode` was given. A registry URL says nothing about internal topics.
    replaces_internal: bool,
}

impl Schemas {
    pub async fn new(session: &Session, args: &SchemaArgs) -> Result<Self, Failure> {
        let properties = args.registry.properties(session)?;
        let url = properties.get(URL);
        let mode = if args.decode || url.is_some() { Mode::Expect } else { Mode::Detect };
        let is_off =
            args.raw || (!args.decode && url.is_some_and(|url| url.trim_matches([' ', ',']).is_empty()));
        let mut formats = [None, None];
        for (format, arg) in formats.iter_mut().zip([&args.key_format, &args.value_format]) {
            if let Some(arg) = arg {
                *format = Box::pin(arg.resolve(session, &args.registry)).await?;
            }
        }
        let (registry, invalid_settings) = match SchemaRegistry::new(&properties, &session.cluster) {
            _ if is_off => (None, None),
            Ok(registry) => (Some(registry), None),
            // Not fatal: a settings file may be meant for other programs.
            Err(error) => (None, Some(error.to_string())),
        };
        let decoder = registry.map(|registry| Decoder::new(registry, mode));
        Ok(Self {
            decoder,
            formats,
            mode,
            invalid_settings,
            reported: HashSet::new(),
            is_quiet: session.common.quiet,
            is_raw: args.raw,
            replaces_internal: args.decode,
        })
    }

    /// Takes records until they amount to `TEXT_BYTES` of decoded text. What cannot be decoded is left unchanged.
    pub async fn decode(&mut self, records: &mut impl Iterator<Item = Record>) -> Vec<Row> {
        let (mut rows, mut text_bytes) = (Vec::new(), 0);
        for record in records {
            let mut row = Row::from(record);
            if let Some(topic) = InternalTopic::from_name(&row.record.topic).filter(|_| !self.is_raw) {
                text_bytes += self.decode_internal(&mut row, topic).unwrap_or(0);
            } else {
                // First, so that they are decoded in `stored` too.
                text_bytes +=
                    Part::ALL.map(|part| self.decode_bare(&mut row, part).unwrap_or(0)).iter().sum::<usize>();
                for part in Part::ALL {
                    if self.formats[part as usize].is_none() {
                        text_bytes += self.decode_part(&mut row, part).await.unwrap_or(0);
                    }
                }
            }
            rows.push(row);
            if text_bytes >= TEXT_BYTES {
                break;
            }
        }
        rows
    }

    /// Returns the size of the decoded text.
    fn decode_internal(&mut self, row: &mut Row, topic: InternalTopic) -> Option<usize> {
        let stored = &row.record;
        let decoded = match topic.decode_record(stored) {
            Ok(decoded) => decoded,
            Err(reason) => {
                if self.reported.insert("internal") {
                    let at = format!("{}-{}@{}", stored.topic, stored.partition, stored.offset);
                    self.warn(&format!("{at} is printed undecoded, as is any record like it: {reason}"));
                }
                return None;
            }
        };
        let stored = std::mem::replace(&mut row.record, decoded);
        (row.stored, row.is_internal) = ((!self.replaces_internal).then(|| Box::new(stored)), true);
        Some(row.record.size_bytes())
    }

    /// Returns the size of the decoded text.
    fn decode_bare(&mut self, row: &mut Row, part: Part) -> Option<usize> {
        let record = &mut row.record;
        let bare = Bare { format: self.formats[part as usize].clone()?, data: part.of(record)?.clone() };
        let text = match bare.decode() {
            Ok(text) => text,
            Err(reason) => {
                if self.reported.insert(part.header()) {
                    let at = format!("{}-{}@{}", record.topic, record.partition, record.offset);
                    self.warn(&format!(
                        "the {} of {at} is left undecoded, as is any that does not have its format: {reason}",
                        part.name()
                    ));
                }
                return None;
            }
        };
        row.bare[part as usize] = Some(bare);
        let size = text.len();
        *(if part == Part::Key { &mut record.key } else { &mut record.value }) = Some(text.into());
        Some(size)
    }

    /// Returns the size of the decoded text.
    async fn decode_part(&mut self, row: &mut Row, part: Part) -> Option<usize> {
        let record = &mut row.record;
        if self.invalid_settings.is_some() && seems_encoded(record, part) {
            let reason = self.invalid_settings.take()?;
            self.warn(&format!("records are printed undecoded: {reason}"));
        }
        let found = self.decoder.as_mut()?.find(record, part).await;
        let encoded = found.map_err(|undecoded| self.report(&undecoded, part)).ok()??;
        let at = |record: &Record| format!("{}-{}@{}", record.topic, record.partition, record.offset);
        let json = match encoded.decode(usize::MAX) {
            Ok(json) => json,
            Err(reason) => {
                if self.mode == Mode::Expect || self.reported.insert("mismatch") {
                    self.warn(&format!("{} does not match its schema {}: {reason}", at(record), encoded.id));
                }
                return None;
            }
        };
        if json.has_unknown_fields && self.reported.insert("unknown fields") {
            let (at, id) = (at(record), encoded.id);
            self.warn(&format!(
                "{at} has fields that schema {id} does not define: they are left out of any decoded record"
            ));
        }
        row.encoded[part as usize] = Some(encoded);
        if self.mode == Mode::Detect && row.stored.is_none() {
            row.stored = Some(Box::new(record.clone()));
        }
        // The schema id header does not apply to the decoded text.
        record.headers.retain(|(name, _)| **name != *part.header().as_bytes());
        let size = json.text.len();
        *(if part == Part::Key { &mut record.key } else { &mut record.value }) = Some(json.text);
        Some(size)
    }

    fn report(&mut self, undecoded: &Undecoded, part: Part) {
        let Undecoded { id, reason, .. } = undecoded;
        let is_detecting = self.mode == Mode::Detect;
        let is_elsewhere = match reason {
            Reason::Unavailable(error) => matches!(error, RegistryError::Absent(_)),
            Reason::Unknown(error) => is_detecting && error.status() == Some(404),
            _ => false,
        };
        // Much binary data starts with the byte 1, and serializers put a GUID in a header.
        let is_likely = undecoded.is_in_header || matches!(id, SchemaId::Number(_));
        let warning = match reason {
            _ if is_detecting && !is_likely => return,
            _ if is_elsewhere && self.reported.insert("elsewhere") => {
                format!("records carry schema id {id}: pass -X {URL}=http://HOST:PORT to decode them")
            }
            Reason::NotLookedUp if !is_detecting && self.reported.insert(part.name()) => {
                format!("{reason} for {}s", part.name())
            }
            Reason::Ambiguous if self.reported.insert("ambiguous") => {
                format!("a {} with schema {id} is printed undecoded without --decode: {reason}", part.name())
            }
            Reason::Ambiguous => return,
            _ if is_elsewhere || !undecoded.is_new => return,
            Reason::Unavailable(_) => {
                format!("records whose schemas are not yet known are printed undecoded: {reason}")
            }
            _ => format!("records with schema {id} are printed undecoded: {reason}"),
        };
        self.warn(&warning);
    }

    fn warn(&self, what: &str) {
        if !self.is_quiet {
            print_stderr(&escape(what));
        }
    }
}

/// Returns the failure of a result that lacks the records which `omitted` describes.
pub fn unreadable(omitted: String) -> Failure {
    Failure::new("UNREADABLE_RECORDS", omitted)
        .with_hint("--skip-unreadable accepts a result without such records")
}

/// Returns the failure of a filter with a field that no record has had.
pub fn unknown_field(filter: &Filter) -> Option<Failure> {
    filter.unknown_field().map(|message| Failure::new("UNKNOWN_FIELD", message))
}

fn seems_encoded(record: &Record, part: Part) -> bool {
    let prefix = part.of(record).and_then(|data| SchemaId::before(data));
    prefix.is_some_and(|(id, _)| id != SchemaId::Number(0))
        || record.headers.iter().any(|(name, _)| **name == *part.header().as_bytes())
}
