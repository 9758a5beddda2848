//! Turns each CSV row into a JSON object, whose members are named by the header.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::io::{self, BufRead};

use client::NewRecord;
use schema_formats::layout::{Field, Layout, ValueType};

use super::cells::{DecimalMark, convert, string, write_string};
use super::inference::{Candidates, Inferred, InferredTypes};
use super::records::{Blocks, Records, invalid, quoted};
use super::rows::{Cell, Rows};
use super::time::record_timestamp;

/// Number of names that an error lists.
const NAMES_LISTED_MAX: usize = 20;

/// A column's name and the type that `--types` gives it. `None` leaves the column out.
pub(super) type ColumnType = (String, Option<ValueType>);

pub(super) fn parse_column_type(text: &str) -> Result<ColumnType, String> {
    let (name, of) = text.rsplit_once('=').unwrap_or((text, ""));
    let of = match of.trim() {
        "string" => Some(ValueType::String),
        "number" => Some(ValueType::Number),
        "integer" => Some(ValueType::Integer),
        "boolean" => Some(ValueType::Boolean),
        "json" => Some(ValueType::Nested),
        "skip" => None,
        _ => {
            return Err("expected COLUMN=TYPE with string, number, integer, boolean, json or skip".to_owned());
        }
    };
    Ok((name.trim().to_owned(), of))
}

#[derive(Debug)]
pub(super) struct CsvOptions<'a> {
    pub(super) delimiter: Option<u8>,
    pub(super) decimal_mark: Option<DecimalMark>,
    pub(super) types: &'a [ColumnType],
    /// Empty without `--infer-types`.
    pub(super) inferred: &'a InferredTypes,
    pub(super) key_column: Option<&'a str>,
    pub(super) timestamp_column: Option<&'a str>,
    pub(super) key_layout: Option<Layout>,
    pub(super) value_layout: Option<Layout>,
}

pub(super) struct Csv<'a> {
    rows: Rows,
    options: CsvOptions<'a>,
    /// `None` until the header is read.
    table: Option<Table>,
}

struct Table {
    names: Vec<String>,
    /// For each column, its member of the value.
    members: Vec<Option<Member>>,
    key: Option<(usize, KeyForm)>,
    timestamp: Option<usize>,
    mark: DecimalMark,
    /// The value that is being written.
    json: RefCell<Vec<u8>>,
    blocks: Blocks,
}

struct Member {
    /// The name as a JSON string.
    name: String,
    /// Empty if neither a schema nor an option gives a type.
    types: Vec<ValueType>,
    inferred: Option<Inferred>,
}

enum KeyForm {
    Text,
    Json(Vec<ValueType>),
    /// An object with this one member.
    Object(Member),
}

impl<'a> Csv<'a> {
    pub(super) fn new(source: Box<dyn BufRead>, options: CsvOptions<'a>) -> Self {
        Self { rows: Rows::new(source, options.delimiter), options, table: None }
    }

    /// Adds the cells of the untyped columns to `columns`. Invalid rows are left out, because the load reports them in their turn.
    pub(super) fn survey(mut self, columns: &mut BTreeMap<String, Candidates>) {
        let Ok(mut has_row) = self.advance() else { return };
        let Some(table) = &self.table else { return };
        let is_untyped =
            |at: &usize| table.members[*at].as_ref().is_some_and(|member| member.types.is_empty());
        let mut untyped: Vec<(usize, Candidates)> = (0..table.names.len())
            .filter(is_untyped)
            .map(|at| (at, columns.remove(&table.names[at]).unwrap_or_default()))
            .collect();
        while has_row {
            if let Ok(cells) = self.rows.cells()
                && table.check_width(&cells).is_ok()
            {
                untyped.iter_mut().for_each(|(at, column)| column.see(&cells[*at].text, self.rows.line));
            }
            has_row = self.rows.advance().unwrap_or(false);
        }
        for (at, mut column) in untyped {
            column.has_semicolons |= self.rows.delimiter == Some(b';');
            columns.insert(table.names[at].clone(), column);
        }
    }
}

impl Records for Csv<'_> {
    fn advance(&mut self) -> io::Result<bool> {
        if self.table.is_none() {
            let names =
                self.rows.header()?.ok_or_else(|| invalid("the input is empty: CSV needs a header row"))?;
            self.table = Some(Table::new(names, &self.options, self.rows.delimiter).map_err(invalid)?);
        }
        self.rows.advance()
    }

    fn line(&self) -> Option<u64> {
        Some(self.rows.line)
    }

    fn parse(&self, record: &mut NewRecord) -> Result<(), String> {
        let table = self.table.as_ref().ok_or("the header is missing")?;
        table.fill(&self.rows.cells()?, record)
    }
}

impl Table {
    fn new(mut names: Vec<String>, options: &CsvOptions<'_>, delimiter: Option<u8>) -> Result<Self, String> {
        while names.pop_if(|name| name.is_empty()).is_some() {}
        let columns = Names::new(names.iter().map(String::as_str));
        let mut seen = HashSet::new();
        if let Some(twice) = names.iter().find(|name| !name.is_empty() && !seen.insert(*name)) {
            return Err(format!("the header has two columns named {}", quoted(twice)));
        }
        let column = |option: &str, name: &str| {
            let fix = if names.len() == 1 { ": remove any title above the header" } else { "" };
            let missing = || {
                format!("{option}: the header has no column {}; it has {}{fix}", quoted(name), columns.list())
            };
            columns.find(name).ok_or_else(missing)
        };
        let key = options.key_column.map(|name| column("--key-field", name)).transpose()?;
        let timestamp = options.timestamp_column.map(|name| column("--timestamp-field", name)).transpose()?;
        let mut declared = HashMap::new();
        for (name, of) in options.types {
            declared.insert(column("--types", name)?, *of);
        }
        let (fields, is_open): (&[Field], bool) = match &options.value_layout {
            None => (&[][..], true),
            Some(Layout::Record { fields, is_open }) => (&fields[..], *is_open),
            Some(Layout::Value(_)) => {
                return Err("CSV needs a value schema that is a record or an object".to_owned());
            }
        };
        let field_names = Names::new(fields.iter().map(|field| &*field.name));
        let (mut members, mut used) = (Vec::new(), HashSet::new());
        for (at, name) in names.iter().enumerate() {
            let field = field_names.find(name).map(|at| &fields[at]);
            let target = field.map_or(name, |field| &field.name);
            let types = match (declared.get(&at), field) {
                _ if name.is_empty() => None,
                (Some(None), _) => None,
                (Some(Some(ValueType::String)), _) => Some(vec![ValueType::String]),
                (Some(Some(of)), _) => Some(vec![*of, ValueType::Null]),
                (None, Some(field)) => Some(field.types.clone()),
                (None, None) if is_open => Some(Vec::new()),
                (None, None) if key == Some(at) || timestamp == Some(at) => None,
                (None, None) => {
                    let (name, known) = (quoted(name), field_names.list());
                    return Err(format!(
                        "column {name} is not in the schema, which has {known}: rename it, or pass --types COLUMN=skip"
                    ));
                }
            };
            if types.is_some() && !used.insert(target) {
                return Err(format!("two columns match the field {}", quoted(target)));
            }
            let inferred = options.inferred.get(name).copied();
            members.push(types.map(|types| Member { name: string(target), types, inferred }));
        }
        let key = key
            .map(|at| KeyForm::new(&names[at], options.key_layout.as_ref()).map(|form| (at, form)))
            .transpose()?;
        let usual_mark =
            if delimiter == Some(b';') { DecimalMark::DoubtfulPoint } else { DecimalMark::Point };
        let mark = options.decimal_mark.unwrap_or(usual_mark);
        Ok(Self { names, members, key, timestamp, mark, json: RefCell::default(), blocks: Blocks::default() })
    }

    fn check_width(&self, cells: &[Cell<'_>]) -> Result<(), String> {
        let (found, expected) = (cells.len(), self.names.len());
        let is_unnamed = |at: usize| self.names.get(at).is_none_or(String::is_empty);
        if found < expected || cells.iter().skip(expected).any(|cell| !cell.text.trim().is_empty()) {
            return Err(format!(
                "the row has {found} cells, and the header names {expected}: quote cells that contain the delimiter, and remove any title above the header"
            ));
        }
        if let Some(at) = (0..expected).find(|at| is_unnamed(*at) && !cells[*at].text.trim().is_empty()) {
            return Err(format!("column {} has a value, but no name in the header", at + 1));
        }
        Ok(())
    }

    fn fill(&self, cells: &[Cell<'_>], record: &mut NewRecord) -> Result<(), String> {
        self.check_width(cells)?;
        let in_column =
            |at: usize| move |reason: String| format!("column {}: {reason}", quoted(&self.names[at]));
        let json = &mut *self.json.borrow_mut();
        json.clear();
        json.push(b'{');
        for (at, (member, cell)) in self.members.iter().zip(cells).enumerate() {
            let Some(member) = member else { continue };
            let start = json.len();
            json.extend((start > 1).then_some(b','));
            json.extend_from_slice(member.name.as_bytes());
            json.push(b':');
            match (member.inferred, &member.types[..]) {
                (Some(inferred), _) => inferred.write(cell, json).map_err(in_column(at))?,
                (None, [] | [ValueType::String]) => write_string(&cell.text, json),
                (None, types) => match convert(&cell.text, types, self.mark).map_err(in_column(at))? {
                    Some(value) => json.extend_from_slice(value.as_bytes()),
                    None => json.truncate(start),
                },
            }
        }
        json.push(b'}');
        record.value = Some(self.blocks.copy(json));
        if let Some((at, form)) = &self.key {
            let key = form.key(&cells[*at].text, self.mark).map_err(in_column(*at))?;
            record.key = key.map(|key| self.blocks.copy(key.as_bytes()));
        }
        if let Some(at) = self.timestamp {
            record.timestamp = Some(record_timestamp(&cells[at].text).map_err(in_column(at))?);
        }
        Ok(())
    }
}

impl KeyForm {
    fn new(column: &str, layout: Option<&Layout>) -> Result<Self, String> {
        let fields = match layout {
            None => return Ok(Self::Text),
            Some(Layout::Value(types)) => return Ok(Self::Json(types.clone())),
            Some(Layout::Record { fields, .. }) => fields,
        };
        let names = Names::new(fields.iter().map(|field| &*field.name));
        let missing = || format!("the key schema has no field {}; it has {}", quoted(column), names.list());
        let field = &fields[names.find(column).ok_or_else(missing)?];
        Ok(Self::Object(Member { name: string(&field.name), types: field.types.clone(), inferred: None }))
    }

    /// Returns `None` for an empty cell.
    fn key(&self, cell: &str, mark: DecimalMark) -> Result<Option<String>, String> {
        match self {
            _ if cell.is_empty() => Ok(None),
            Self::Text => Ok(Some(cell.to_owned())),
            Self::Json(types) => convert(cell, types, mark),
            Self::Object(Member { name, types, .. }) => {
                Ok(convert(cell, types, mark)?.map(|value| format!("{{{name}:{value}}}")))
            }
        }
    }
}

/// Finds a name as it is written or, if that leaves one match, regardless of case, spaces, `-` and `_`.
struct Names<'a> {
    all: Vec<&'a str>,
    by_folded: HashMap<String, Vec<usize>>,
}

impl<'a> Names<'a> {
    fn new(names: impl Iterator<Item = &'a str>) -> Self {
        let all: Vec<&str> = names.collect();
        let mut by_folded: HashMap<String, Vec<usize>> = HashMap::new();
        for (at, name) in all.iter().enumerate().filter(|(_, name)| !name.is_empty()) {
            by_folded.entry(folded(name)).or_default().push(at);
        }
        Self { all, by_folded }
    }

    fn find(&self, name: &str) -> Option<usize> {
        match &self.by_folded.get(&folded(name))?[..] {
            [only] => Some(*only),
            several => several.iter().copied().find(|at| self.all[*at] == name),
        }
    }

    fn list(&self) -> String {
        let listed: Vec<String> = self.all.iter().take(NAMES_LISTED_MAX).map(|name| quoted(name)).collect();
        listed.join(", ") + if self.all.len() > listed.len() { ", …" } else { "" }
    }
}

fn folded(name: &str) -> String {
    name.to_lowercase().replace([' ', '-', '_'], "")
}
