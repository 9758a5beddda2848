//! The options that say where the input is and how it is read.

use std::path::PathBuf;

use clap::Args;

use super::cells::DecimalMark;
use super::csv::{ColumnType, parse_column_type};
use super::encoding::Encoding;
use super::envelope::MissingValue;
use super::lines::Delimiter;
use crate::ui::Failure;

const HEADING: &str = "Input";

#[derive(Args, Clone, Debug)]
pub(in crate::produce) struct InputArgs {
    /// Read this file instead of stdin; repeatable
    #[arg(short, long, value_name = "FILE", help_heading = HEADING)]
    pub(super) file: Vec<PathBuf>,
    /// Split each line into key and value at the first occurrence of this delimiter; \t, \0 and \xHH are escapes
    #[arg(short = 'K', long, value_name = "TEXT", value_parser = Delimiter::parse, conflicts_with = "input_format", help_heading = HEADING)]
    pub(super) key_delimiter: Option<Delimiter>,
    /// End records at this delimiter instead of at line ends; it takes the same escapes
    #[arg(short = 'D', long, value_name = "TEXT", value_parser = Delimiter::parse, conflicts_with = "input_format", help_heading = HEADING)]
    pub(super) delimiter: Option<Delimiter>,
    /// Write each of these files, or all of stdin, as one record, byte for byte
    #[arg(long, value_name = "FILE", num_args = 0.., group = "input_format", help_heading = HEADING)]
    pub(super) whole_file: Option<Vec<PathBuf>>,
    /// Read JSON objects with key, value and headers, as printed by ottla consume -o json, kcat -J or rpk topic consume
    #[arg(long, group = "input_format", help_heading = HEADING)]
    pub(super) json: bool,
    /// With --json: ignore the partition in each object, and partition by key
    #[arg(long, requires = "json", help_heading = HEADING)]
    pub(super) repartition: bool,
    /// With --json: what an object without a value stands for
    #[arg(long, value_name = "MEANING", value_enum, help_heading = HEADING)]
    pub(super) missing_value: Option<MissingValue>,
    /// Write each JSON document, or each element of a JSON array, as a value
    #[arg(long, group = "input_format", help_heading = HEADING)]
    pub(super) json_values: bool,
    /// Read CSV with a header row, and write each row as a JSON object or with --value-schema
    #[arg(long, group = "input_format", help_heading = HEADING)]
    pub(super) csv: bool,
    /// With --csv or --json-values: the column or field that is the key, such as id or customer.id
    #[arg(long, visible_alias = "key-column", value_name = "NAME", help_heading = HEADING)]
    pub(super) key_field: Option<String>,
    /// With --csv or --json-values: the column or field that is the timestamp, in ISO 8601 or Unix time
    #[arg(long, visible_alias = "timestamp-column", value_name = "NAME", help_heading = HEADING)]
    pub(super) timestamp_field: Option<String>,
    /// The delimiter of CSV cells [default: from a sep= line, or the one of , ; | and tab that the header has]
    #[arg(long, value_name = "CHARACTER", value_parser = csv_delimiter, help_heading = HEADING)]
    pub(super) csv_delimiter: Option<u8>,
    /// The types of CSV columns: string, number, integer, boolean, json or skip [default: the schema's, or string]
    #[arg(long, value_name = "COLUMN=TYPE,…", value_delimiter = ',', value_parser = parse_column_type, help_heading = HEADING)]
    pub(super) types: Vec<ColumnType>,
    /// Write CSV columns as numbers or booleans if all their cells are, and empty cells as null; reads the whole input first
    #[arg(long, help_heading = HEADING)]
    pub(super) infer_types: bool,
    /// The decimal mark of numbers in CSV: . or ,
    #[arg(long, value_name = "CHARACTER", value_parser = decimal_mark, help_heading = HEADING)]
    pub(super) decimal_mark: Option<DecimalMark>,
    /// The encoding of input without a byte order mark, such as windows-1252 or utf-16le; binary changes no byte [default: utf-8]
    #[arg(long, value_name = "NAME", value_parser = Encoding::parse, help_heading = HEADING)]
    pub(super) encoding: Option<Encoding>,
}

fn csv_delimiter(text: &str) -> Result<u8, String> {
    match Delimiter::parse(text)?.0[..] {
        [byte] if byte.is_ascii() && !matches!(byte, b'"' | b'\n' | b'\r') => Ok(byte),
        _ => Err(r"expected one ASCII character, such as ; or \t".to_owned()),
    }
}

fn decimal_mark(text: &str) -> Result<DecimalMark, String> {
    match text {
        "." => Ok(DecimalMark::Point),
        "," => Ok(DecimalMark::Comma),
        _ => Err("expected . or ,".to_owned()),
    }
}

impl InputArgs {
    /// Returns the files in order. `-` is stdin.
    pub(super) fn files(&self) -> Vec<PathBuf> {
        let files: Vec<PathBuf> = self.file.iter().chain(self.whole_file.iter().flatten()).cloned().collect();
        if files.is_empty() { vec!["-".into()] } else { files }
    }

    pub(in crate::produce) fn reads_stdin(&self) -> bool {
        self.files().iter().any(|path| path.as_os_str() == "-")
    }

    /// Returns whether the input can be read twice.
    pub(in crate::produce) fn is_repeatable(&self) -> bool {
        !self.reads_stdin() && self.files().iter().all(|path| path.is_file())
    }

    pub(in crate::produce) fn has_timestamps(&self) -> bool {
        self.json || self.timestamp_field.is_some()
    }

    pub(in crate::produce) fn is_lines(&self) -> bool {
        !(self.csv || self.json || self.json_values) && self.whole_file.is_none() && self.delimiter.is_none()
    }

    /// Rejects options that the format would ignore, and missing files, before anything is written.
    pub(in crate::produce) fn check(&self) -> Result<(), Failure> {
        let with_fields = (self.csv || self.json_values, "--csv or --json-values");
        let with_csv = (self.csv, "--csv");
        for (option, is_given, (is_met, needed)) in [
            ("--key-field", self.key_field.is_some(), with_fields),
            ("--timestamp-field", self.timestamp_field.is_some(), with_fields),
            ("--csv-delimiter", self.csv_delimiter.is_some(), with_csv),
            ("--types", !self.types.is_empty(), with_csv),
            ("--infer-types", self.infer_types, with_csv),
            ("--decimal-mark", self.decimal_mark.is_some(), with_csv),
            ("--missing-value", self.missing_value.is_some(), (self.json, "--json")),
        ] {
            if is_given && !is_met {
                return Err(Failure::usage(format!("{option} requires {needed}")));
            }
        }
        for path in self.files().iter().filter(|path| path.as_os_str() != "-") {
            let reason = match std::fs::metadata(path) {
                Ok(metadata) if metadata.is_dir() => "it is a directory".to_owned(),
                Ok(_) => continue,
                Err(error) => error.to_string(),
            };
            return Err(Failure::usage(format!("{}: {reason}", path.display())));
        }
        Ok(())
    }
}
