//! Expands `*` into the fields of the records.

use hashbrown::HashMap;
use values::json;

use crate::plan::{Plan, unique_name};
use crate::value::from_json;
use crate::{Row, Value};

/// Limit on the columns of `*`. Without it, records with ever new field names would need quadratic memory.
const FIELDS_MAX: usize = 256;

/// Rows in which `*` has been expanded. Each row has one cell for each column.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Table {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Value<'static>>>,
}

impl Table {
    pub(crate) fn new(plan: &Plan, rows: Vec<Row>) -> Self {
        let mut rows: Vec<_> = rows.into_iter().map(|row| row.cells).collect();
        let mut columns = plan.columns.clone();
        let Some(star) = plan.star else { return Self { columns, rows } };
        let mut fields = Fields::default();
        let expanded: Vec<_> = rows.iter_mut().map(|cells| fields.expand(cells.remove(star))).collect();
        for (cells, mut expanded) in rows.iter_mut().zip(expanded) {
            expanded.resize(fields.names.len(), Value::Null);
            cells.splice(star..star, expanded);
        }
        columns.remove(star);
        for (index, name) in fields.names.iter().enumerate() {
            columns.insert(star + index, unique_name(name, &columns));
        }
        Self { columns, rows }
    }
}

/// The columns of `*`, in the order of their first occurrence.
#[derive(Default)]
struct Fields {
    names: Vec<String>,
    indexes: HashMap<String, usize>,
    /// The column for values that are not objects, or that have fields beyond [`FIELDS_MAX`].
    whole: Option<usize>,
}

impl Fields {
    fn expand(&mut self, value: Value<'static>) -> Vec<Value<'static>> {
        let mut cells = Vec::new();
        let mut set = |index: usize, value| {
            cells.resize(cells.len().max(index + 1), Value::Null);
            cells[index] = value;
        };
        let mut is_complete = true;
        let text = if let Value::Json(text) = &value { &**text } else { "" };
        let is_object = json::for_each_field(text, |name, json| match self.index_of(name) {
            Some(index) => set(index, from_json::value_of(json).into_owned()),
            None => is_complete = false,
        });
        if !(is_object && is_complete) {
            let index = *self.whole.get_or_insert_with(|| {
                self.names.push("_value".to_owned());
                self.names.len() - 1
            });
            set(index, value);
        }
        cells
    }

    fn index_of(&mut self, name: &str) -> Option<usize> {
        if self.indexes.len() < FIELDS_MAX && !self.indexes.contains_key(name) {
            self.indexes.insert(name.to_owned(), self.names.len());
            self.names.push(name.to_owned());
        }
        self.indexes.get(name).copied()
    }
}
