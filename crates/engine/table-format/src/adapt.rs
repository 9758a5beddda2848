//! Brings the rows of an older file into a table's current columns, as far as Iceberg's schema evolution goes: fields are matched by
//! their ids, added ones are null, and numbers are promoted. Levels and values are copied, and no record is assembled.

use hashbrown::HashMap;
use parquet::basic::LogicalType;
use parquet::schema::types::ColumnDescriptor;

use crate::evolution::ROW;
use crate::rows::{Cell, Column, ENTRY_BYTES, Rows, field_id};
use crate::scalars;
use crate::schema::Primitive;
use crate::tree::{Levels, Tree};

/// Splits rows into parts that take about `bytes_max` once they have the columns of `tree`.
pub(crate) fn split(rows: Rows, tree: &Tree, bytes_max: usize) -> Vec<Rows> {
    let present =
        rows.schema.columns().iter().filter(|it| field_id(it).is_some_and(|id| tree.has(id))).count();
    let entries = rows.columns.iter().map(|column| column.definitions.len()).max().unwrap_or(0);
    let added_bytes = tree.schema.num_columns().saturating_sub(present) * entries * ENTRY_BYTES;
    let count = added_bytes.div_ceil(bytes_max.max(1)).min(rows.count);
    if count <= 1 {
        return vec![rows];
    }
    let groups: Vec<Option<u32>> =
        (0..rows.count).map(|row| Some((row * count / rows.count) as u32)).collect();
    let mut parts: Vec<Rows> = (0..count).map(|_| Rows::new(&rows.schema)).collect();
    rows.distribute(&groups, &mut parts);
    parts
}

/// # Errors
/// Another engine has written the file in a way that could be misread.
pub(crate) fn adapt(rows: Rows, tree: &Tree) -> Result<Rows, String> {
    if rows.schema.root_schema() == tree.schema.root_schema() {
        return Ok(rows);
    }
    let mut present: HashMap<usize, Column> = HashMap::new();
    for (column, from) in rows.columns.into_iter().zip(rows.schema.columns()) {
        let id = field_id(from).ok_or_else(|| format!("its column {} has no field id", from.path()))?;
        if tree.has(id) {
            let node = tree.node(id);
            let into = tree.schema.column(node.columns.start);
            let promoted = node.primitive.and_then(|primitive| promoted(column, from, &into, primitive));
            present.insert(
                node.columns.start,
                promoted.ok_or_else(|| format!("its column {} has another type", from.path()))?,
            );
        }
    }
    let mut adapted = Rows::new(&tree.schema);
    let mut of_rows = Column::new(&tree.schema.column(0));
    (of_rows.definitions, of_rows.repetitions) = (vec![0; rows.count], vec![0; rows.count]);
    fill_missing(tree, ROW, (&of_rows, (0, 0)), &present, &mut adapted.columns);
    present.into_iter().for_each(|(position, column)| adapted.columns[position] = column);
    adapted.count = rows.count;
    adapted.bytes = adapted.columns.iter().map(Column::memory_bytes).sum();
    Ok(adapted)
}

/// Writes nulls into the columns of a field that are not `present`. `outer` is a present column within the nearest enclosing field that
/// has one, with that field's inner levels: it shows where the nulls belong.
fn fill_missing(
    tree: &Tree,
    id: i32,
    outer: (&Column, Levels),
    present: &HashMap<usize, Column>,
    into: &mut [Column],
) {
    let node = tree.node(id);
    if let Some(own) = node.columns.clone().find_map(|position| present.get(&position)) {
        return node
            .children
            .iter()
            .for_each(|child| fill_missing(tree, *child, (own, node.inner), present, into));
    }
    let (column, (definition_max, repetition_max)) = outer;
    for (definition, repetition) in column.definitions.iter().zip(&column.repetitions) {
        for column in into[node.columns.clone()].iter_mut().filter(|_| *repetition <= repetition_max) {
            column.push(definition_max.min(*definition), *repetition, None);
        }
    }
}

fn promoted(
    column: Column,
    from: &ColumnDescriptor,
    into: &ColumnDescriptor,
    primitive: Primitive,
) -> Option<Column> {
    let meaning = |it: &ColumnDescriptor| {
        let unit = if let Some(LogicalType::Timestamp(time)) = it.logical_type_ref() {
            Some(time.unit)
        } else {
            None
        };
        (it.max_def_level(), it.max_rep_level(), unit, it.type_scale().max(0))
    };
    let encoding = |it: &ColumnDescriptor| (it.physical_type(), it.type_length().max(0));
    (meaning(from) == meaning(into)).then_some(())?;
    if encoding(from) == encoding(into) {
        return Some(column);
    }
    let mut wider = Column::new(into);
    let mut scratch = Vec::new();
    for (definition, repetition, cell) in column.entries() {
        scratch.clear();
        let cell = match (primitive, cell) {
            (_, None) => None,
            (Primitive::Long, Some(Cell::Int(number))) => Some(Cell::Long(number.into())),
            (Primitive::Double, Some(Cell::Float(number))) => Some(Cell::Double(number.into())),
            (Primitive::Decimal { precision, .. }, Some(cell)) => {
                Some(scalars::decimal(scalars::unscaled_of(cell)?, precision, &mut scratch)?)
            }
            _ => return None,
        };
        wider.push(definition, repetition, cell);
    }
    Some(wider)
}
