//! Decides which columns a rewrite replaces, so that each field has one column, with the type that `ottla.table.types` gives it.
//!
//! A replacement has new field ids, because Iceberg cannot change a column's type in such a way.

use std::collections::{BTreeMap, BTreeSet};

use config::table::FieldTypes;
use schema_formats::shape::Shape;

use crate::evolution::Columns;
use crate::schema::Field;
use crate::shapes::{self, member_path};
use crate::source::KEY_COLUMN;

const TYPE_CHARS_MAX: usize = 60;

/// The reason why a field is not stored in one column of the right type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flaw {
    /// Names the field and its columns.
    pub description: String,
    pub remedy: Remedy,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    Rewrite,
    /// A type in `ottla.table.types`, and then a rewrite. The field has fractions, and integers that a double would round.
    ChooseNumberType,
    /// A type in `ottla.table.types`, because the columns' types have nothing in common. They may be meant to stay separate.
    ChooseType,
    /// The table's partitioning or sort order needs the column, so only a new table can have another one.
    NewTable,
}

#[derive(Debug)]
pub(crate) struct Retyping {
    /// After the replacements.
    pub(crate) columns: Columns,
    pub(crate) flaws: Vec<Flaw>,
}

struct Planner<'a> {
    result: Retyping,
    types: &'a FieldTypes,
    pinned_ids: &'a BTreeSet<i32>,
}

impl Retyping {
    /// The fields with `pinned_ids` cannot be replaced.
    pub(crate) fn plan(columns: &Columns, types: &FieldTypes, pinned_ids: &BTreeSet<i32>) -> Self {
        let mut planner =
            Planner { result: Self { columns: columns.clone(), flaws: Vec::new() }, types, pinned_ids };
        let mut fields = columns.schema.fields.clone();
        planner.visit(&mut fields, "");
        planner.result.columns.schema.fields = fields;
        planner.result
    }
}

/// Returns the name of a column's field in the records and in the extra column, or `None` if it has none.
pub(crate) fn record_name(columns: &Columns, field: &Field) -> Option<String> {
    columns.source_name(field).or_else(|| (field.name == KEY_COLUMN).then(|| field.name.clone()))
}

impl Planner<'_> {
    fn visit(&mut self, fields: &mut Vec<Field>, parent: &str) {
        let mut groups: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (position, field) in fields.iter().enumerate() {
            record_name(&self.result.columns, field)
                .into_iter()
                .for_each(|name| groups.entry(name).or_default().push(position));
        }
        let mut merged_ids = BTreeSet::new();
        for (name, positions) in groups {
            let path = member_path(parent, &name);
            let group: Vec<&Field> = positions.iter().map(|position| &fields[*position]).collect();
            let replacement = if path == KEY_COLUMN { None } else { self.replacement(&group, &path) };
            if let Some(replacement) = replacement {
                merged_ids.extend(group.iter().map(|field| field.id));
                fields[positions[0]] = replacement;
            } else if let [only] = positions[..]
                && let Some(inner) = fields[only].kind.inner_fields()
            {
                self.visit(inner, &path);
            }
        }
        fields.retain(|field| !merged_ids.contains(&field.id));
    }

    /// Returns the column that replaces those of a field, if they need one and may be replaced.
    fn replacement(&mut self, group: &[&Field], path: &str) -> Option<Field> {
        let fixed = self.types.get(path);
        (group.len() > 1 || fixed.is_some()).then_some(())?;
        let columns = &self.result.columns;
        let own: Vec<Shape> =
            group.iter().map(|it| shapes::of_column(columns, &it.kind)).collect::<Option<_>>()?;
        let joined = own[1..].iter().try_fold(own[0].clone(), |all, next| shapes::joined(&all, next));
        let start = joined.or_else(|| own.last().filter(|_| fixed.is_some()).cloned());
        let wanted = start.map(|shape| shapes::meant(shapes::with_type(shape, fixed)));
        if group.len() == 1 && wanted.as_ref() == own.first() {
            return None;
        }
        let has = |ids: &BTreeSet<i32>| group.iter().any(|field| field.has_id(&|id| ids.contains(&id)));
        let remedy = match &wanted {
            None => Remedy::ChooseType,
            Some(_) if has(self.pinned_ids) => Remedy::NewTable,
            Some(shape) if fixed.is_none() && has_only_doubles(shape) && has(&columns.large_integers) => {
                Remedy::ChooseNumberType
            }
            Some(_) => Remedy::Rewrite,
        };
        let mut keys: Vec<String> = Vec::new();
        for key in group.iter().flat_map(|field| columns.keys_of(field)) {
            keys.extend(Some(key).filter(|key| !keys.contains(key)));
        }
        self.result.flaws.push(Flaw { description: describe(group, path), remedy });
        let shape = shapes::meant(shapes::with_types(
            wanted.filter(|_| remedy == Remedy::Rewrite)?,
            path,
            self.types,
        ));
        Some(self.result.columns.new_field(&group[0].name, keys, &shape))
    }
}

fn has_only_doubles(shape: &Shape) -> bool {
    match shape {
        Shape::List(inner) | Shape::Map(_, inner) => has_only_doubles(inner),
        _ => *shape == Shape::Double,
    }
}

fn describe(group: &[&Field], path: &str) -> String {
    let column = |field: &&Field| format!("{} ({:.TYPE_CHARS_MAX$})", field.name, field.kind.to_string());
    let columns = group.iter().map(column).collect::<Vec<_>>().join(" and ");
    match group {
        [_] => format!("the column {columns} of field {path} does not have the type in ottla.table.types"),
        _ => format!("field {path} is split into the columns {columns}"),
    }
}
