//! Rows in memory, in Parquet's own form: a column for each leaf of the schema, with definition and repetition levels.

use std::sync::Arc;

use parquet::basic::Type as Physical;
use parquet::schema::types::{ColumnDescriptor, SchemaDescriptor};

/// Memory per entry of a column: its levels, a number or position, and what encoding it takes.
pub(crate) const ENTRY_BYTES: usize = 24;

#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) enum Cell<'a> {
    Bool(bool),
    Int(i32),
    Long(i64),
    Float(f32),
    Double(f64),
    Bytes(&'a [u8]),
}

/// The values of a column that are not null.
#[derive(Clone, Debug)]
pub(crate) enum Values {
    Bool(Vec<bool>),
    Int(Vec<i32>),
    Long(Vec<i64>),
    Float(Vec<f32>),
    Double(Vec<f64>),
    Bytes { data: Vec<u8>, ends: Vec<usize> },
}

impl Values {
    pub(crate) fn of(column: &ColumnDescriptor) -> Self {
        match column.physical_type() {
            Physical::BOOLEAN => Self::Bool(Vec::new()),
            Physical::INT32 => Self::Int(Vec::new()),
            Physical::INT64 => Self::Long(Vec::new()),
            Physical::FLOAT => Self::Float(Vec::new()),
            Physical::DOUBLE => Self::Double(Vec::new()),
            _ => Self::Bytes { data: Vec::new(), ends: Vec::new() },
        }
    }

    /// # Panics
    /// The cell has another type than the column.
    #[inline]
    pub(crate) fn push(&mut self, cell: Cell<'_>) {
        match (self, cell) {
            (Self::Bool(all), Cell::Bool(value)) => all.push(value),
            (Self::Int(all), Cell::Int(value)) => all.push(value),
            (Self::Long(all), Cell::Long(value)) => all.push(value),
            (Self::Float(all), Cell::Float(value)) => all.push(value),
            (Self::Double(all), Cell::Double(value)) => all.push(value),
            (Self::Bytes { data, ends }, Cell::Bytes(value)) => {
                data.extend_from_slice(value);
                ends.push(data.len());
            }
            _ => unreachable!("cells are made for their column's type"),
        }
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Bool(all) => all.len(),
            Self::Int(all) => all.len(),
            Self::Long(all) => all.len(),
            Self::Float(all) => all.len(),
            Self::Double(all) => all.len(),
            Self::Bytes { ends, .. } => ends.len(),
        }
    }

    pub(crate) fn get(&self, index: usize) -> Cell<'_> {
        match self {
            Self::Bool(all) => Cell::Bool(all[index]),
            Self::Int(all) => Cell::Int(all[index]),
            Self::Long(all) => Cell::Long(all[index]),
            Self::Float(all) => Cell::Float(all[index]),
            Self::Double(all) => Cell::Double(all[index]),
            Self::Bytes { data, ends } => {
                Cell::Bytes(&data[index.checked_sub(1).map_or(0, |before| ends[before])..ends[index]])
            }
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Cell<'_>> {
        (0..self.len()).map(|index| self.get(index))
    }

    fn pop(&mut self) {
        match self {
            Self::Bool(all) => _ = all.pop(),
            Self::Int(all) => _ = all.pop(),
            Self::Long(all) => _ = all.pop(),
            Self::Float(all) => _ = all.pop(),
            Self::Double(all) => _ = all.pop(),
            Self::Bytes { data, ends } => {
                ends.pop();
                data.truncate(ends.last().copied().unwrap_or(0));
            }
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) definitions: Vec<i16>,
    pub(crate) repetitions: Vec<i16>,
    pub(crate) values: Values,
    /// The definition level of an entry that has a value.
    pub(crate) defined: i16,
    /// Rows that have an entry.
    rows: usize,
}

impl Column {
    pub(crate) fn new(column: &ColumnDescriptor) -> Self {
        let (values, defined) = (Values::of(column), column.max_def_level());
        Self { definitions: Vec::new(), repetitions: Vec::new(), values, defined, rows: 0 }
    }

    /// Adds an entry, and returns its memory. It has a value if and only if it is fully defined.
    #[inline]
    pub(crate) fn push(&mut self, definition: i16, repetition: i16, cell: Option<Cell<'_>>) -> usize {
        self.definitions.push(definition);
        self.repetitions.push(repetition);
        self.rows += usize::from(repetition == 0);
        cell.inspect(|cell| self.values.push(*cell));
        ENTRY_BYTES + if let Some(Cell::Bytes(bytes)) = cell { bytes.len() } else { 0 }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let data = if let Values::Bytes { data, .. } = &self.values { data.len() } else { 0 };
        self.definitions.len() * ENTRY_BYTES + data
    }

    /// Iterates over the levels and value of each entry.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (i16, i16, Option<Cell<'_>>)> {
        let (levels, mut values) = (self.definitions.iter().zip(&self.repetitions), self.values.iter());
        levels.map(move |(definition, repetition)| {
            (*definition, *repetition, if *definition == self.defined { values.next() } else { None })
        })
    }

    pub(crate) fn last(&self) -> Option<Cell<'_>> {
        (*self.definitions.last()? == self.defined).then(|| self.values.get(self.values.len() - 1))
    }

    /// Converts a column to the type of `other`, if it has that type or has been widened to it.
    pub(crate) fn into_type_of(mut self, other: &Self) -> Option<Self> {
        if let (Values::Int(narrow), Values::Long(_)) = (&self.values, &other.values) {
            self.values = Values::Long(narrow.iter().copied().map(i64::from).collect());
        }
        let kind = |column: &Self| (column.defined, std::mem::discriminant(&column.values));
        (kind(&self) == kind(other)).then_some(self)
    }

    fn truncate(&mut self, rows: usize) {
        while self.rows > rows {
            self.rows -= usize::from(self.repetitions.pop().is_none_or(|repetition| repetition == 0));
            if self.definitions.pop() == Some(self.defined) {
                self.values.pop();
            }
        }
    }
}

/// A column whose rows can be read in any order.
#[derive(Debug)]
pub(crate) struct IndexedColumn {
    column: Column,
    /// The positions of each row's first entry and first value.
    starts: Vec<(u32, u32)>,
}

impl IndexedColumn {
    pub(crate) fn new(column: Column) -> Self {
        let (mut starts, mut values) = (Vec::new(), 0);
        for (entry, (_, repetition, cell)) in (0..).zip(column.entries()) {
            starts.extend((repetition == 0).then_some((entry, values)));
            values += u32::from(cell.is_some());
        }
        Self { column, starts }
    }

    /// Adds the entries of one row to a column of the same type, and returns their memory.
    pub(crate) fn copy_row(&self, row: usize, into: &mut Column) -> usize {
        let Column { definitions, repetitions, values, defined, .. } = &self.column;
        let (first, first_value) = self.starts[row];
        let end = self.starts.get(row + 1).map_or(definitions.len(), |(entry, _)| *entry as usize);
        let mut cells = (first_value as usize..).map(|position| values.get(position));
        let copy = |entry: usize| {
            let cell = if definitions[entry] == *defined { cells.next() } else { None };
            into.push(definitions[entry], repetitions[entry], cell)
        };
        (first as usize..end).map(copy).sum()
    }
}

#[derive(Debug)]
pub(crate) struct Rows {
    pub(crate) schema: Arc<SchemaDescriptor>,
    pub(crate) columns: Vec<Column>,
    /// Complete rows.
    pub(crate) count: usize,
    /// Estimated memory.
    pub(crate) bytes: usize,
}

impl Rows {
    pub(crate) fn new(schema: &Arc<SchemaDescriptor>) -> Self {
        let columns = schema.columns().iter().map(|column| Column::new(column)).collect();
        Self { schema: Arc::clone(schema), columns, count: 0, bytes: 0 }
    }

    /// Removes the entries of an incomplete row.
    pub(crate) fn discard_incomplete(&mut self) {
        self.columns.iter_mut().for_each(|column| column.truncate(self.count));
    }

    /// Moves each row to the end of the group that `groups` names for it, or drops it. The groups must have the same schema.
    pub(crate) fn distribute(self, groups: &[Option<u32>], into: &mut [Self]) {
        for (index, column) in self.columns.into_iter().enumerate() {
            let (mut rows, mut group) = (groups.iter(), None);
            for (definition, repetition, cell) in column.entries() {
                if repetition == 0 {
                    group = rows.next().copied().flatten();
                }
                if let Some(group) = group.map(|group| &mut into[group as usize]) {
                    group.bytes += group.columns[index].push(definition, repetition, cell);
                }
            }
        }
        groups.iter().flatten().for_each(|group| into[*group as usize].count += 1);
    }
}

/// Returns the Iceberg field id of a Parquet column.
pub(crate) fn field_id(column: &ColumnDescriptor) -> Option<i32> {
    let info = column.self_type().get_basic_info();
    info.has_id().then(|| info.id())
}
