//! Checks a payload against its schema. This runs for every produced record, and allocates only to describe an error.

use super::cursor::{Cursor, Malformed};
use super::short::short;
use super::types::{Graph, Kind, NESTING_MAX, Record};

/// Limits the work to a multiple of the payload's size. Nulls and records take no bytes of their own, so a few bytes
/// could otherwise stand for billions of values.
const VALUES_PER_BYTE: usize = 16;
const SPARE_VALUES: usize = 1000;
/// Number of the innermost field names that an error shows.
const PATH_FIELDS_MAX: usize = 8;

struct Validator<'a> {
    graph: &'a Graph,
    input: Cursor<'a>,
    values_left: usize,
    /// After an error, the fields that enclose it, innermost first.
    failed_fields: Vec<&'a str>,
}

pub(super) fn validate(graph: &Graph, payload: &[u8]) -> Result<(), String> {
    if graph.is_bare_bytes() {
        return Ok(());
    }
    let values_left = payload.len().saturating_mul(VALUES_PER_BYTE).saturating_add(SPARE_VALUES);
    let mut validator =
        Validator { graph, input: Cursor::new(payload), values_left, failed_fields: Vec::new() };
    let result = validator.value(graph.root, 0).and_then(|()| validator.input.finish());
    result.map_err(|malformed| describe(&validator.failed_fields, malformed))
}

#[cold]
fn describe(failed_fields: &[&str], malformed: Malformed) -> String {
    if failed_fields.is_empty() {
        return malformed.to_string();
    }
    let names: Vec<String> = failed_fields.iter().take(PATH_FIELDS_MAX).rev().map(short).collect();
    let omitted = if failed_fields.len() > PATH_FIELDS_MAX { "…" } else { "" };
    format!("field {omitted}{}: {malformed}", names.join("."))
}

impl<'a> Validator<'a> {
    fn value(&mut self, at: usize, depth: usize) -> Result<(), Malformed> {
        self.values_left = self.values_left.checked_sub(1).ok_or(Malformed::TooManyValues)?;
        let mut kind = &self.graph[at].kind;
        // A branch is never a union itself.
        if let Kind::Union(branches) = kind {
            kind = &self.graph[self.branch(branches)?].kind;
        }
        match kind {
            Kind::Record(_) | Kind::Array(_) | Kind::Map(_) if depth == NESTING_MAX => {
                Err(Malformed::TooDeep)
            }
            Kind::Record(record) => self.record(record, depth + 1),
            Kind::Array(items) => self.blocks(*items, false, depth + 1),
            Kind::Map(values) => self.blocks(*values, true, depth + 1),
            scalar => self.scalar(scalar),
        }
    }

    fn branch(&mut self, branches: &[usize]) -> Result<usize, Malformed> {
        let index = self.input.int()?;
        let branch = usize::try_from(index).ok().and_then(|index| branches.get(index));
        branch.copied().ok_or(Malformed::UnionIndex(index.into()))
    }

    fn scalar(&mut self, kind: &Kind) -> Result<(), Malformed> {
        match kind {
            Kind::Boolean => match self.input.array()? {
                [0 | 1] => Ok(()),
                [byte] => Err(Malformed::Boolean(byte)),
            },
            Kind::Int => self.input.int().map(drop),
            Kind::Long => self.input.long().map(drop),
            Kind::Float => self.input.take(4).map(drop),
            Kind::Double => self.input.take(8).map(drop),
            Kind::Fixed(size) => self.input.take(*size).map(drop),
            Kind::Bytes => self.input.prefixed().map(drop),
            Kind::String => self.string(),
            Kind::Enum(enumeration) => {
                let index = self.input.int()?;
                let is_valid =
                    usize::try_from(index).is_ok_and(|index| index < enumeration.symbols.list.len());
                if is_valid { Ok(()) } else { Err(Malformed::EnumIndex(index.into())) }
            }
            Kind::Null | Kind::Record(_) | Kind::Array(_) | Kind::Map(_) | Kind::Union(_) => Ok(()),
        }
    }

    fn string(&mut self) -> Result<(), Malformed> {
        let bytes = self.input.prefixed()?;
        if bytes.is_ascii() || str::from_utf8(bytes).is_ok() { Ok(()) } else { Err(Malformed::Utf8) }
    }

    fn record(&mut self, record: &'a Record, depth: usize) -> Result<(), Malformed> {
        for field in &record.fields.list {
            if let Err(malformed) = self.value(field.of, depth) {
                self.failed_fields.push(&field.name);
                return Err(malformed);
            }
        }
        Ok(())
    }

    /// Checks the blocks of an array or map. A negative count is followed by the block's size, which readers use to skip it.
    fn blocks(&mut self, of: usize, has_keys: bool, depth: usize) -> Result<(), Malformed> {
        loop {
            let count = self.input.long()?;
            if count == 0 {
                return Ok(());
            }
            if count.unsigned_abs() > self.values_left as u64 {
                return Err(Malformed::TooManyValues);
            }
            let size = if count < 0 { Some(self.input.long()?) } else { None };
            let before = self.input.remaining();
            for _ in 0..count.unsigned_abs() {
                if has_keys {
                    self.string()?;
                }
                self.value(of, depth)?;
            }
            if let Some(size) = size
                && usize::try_from(size) != Ok(before - self.input.remaining())
            {
                return Err(Malformed::BlockSize(size));
            }
        }
    }
}
