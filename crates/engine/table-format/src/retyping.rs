//! Decides which columns a rewrite replaces, so that each field has one column. That has the type which `ottla.table.types` gives it,
//! or else the narrowest one that holds all its values, including its [misfits](crate::misfits). A string holds any value.
//!
//! A replacement has new field ids, because Iceberg cannot change a column's type in such a way.

use std::collections::{BTreeMap, BTreeSet};

use config::table::FieldTypes;
use schema_formats::shape::{Member, Shape};

use crate::evolution::Columns;
use crate::extra::EXTRA_COLUMN;
use crate::misfits::Needs;
use crate::schema::{Field, Primitive, Type};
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
    /// Another type in `ottla.table.types`, because the field has values that break the present one.
    ChangeType,
    /// The table's partitioning or sort order needs the column, so only a new table can have another one.
    NewTable,
    /// The field has had both text and bytes. In one column, a reader could not tell the text from Base64.
    ReadBoth,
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
            if let Some(replacement) = self.replacement(&group, &path) {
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
        let misfits: Vec<Needs> =
            group.iter().flat_map(|field| self.misfits(field.id, &field.kind)).collect();
        let is_key = path == KEY_COLUMN;
        (!misfits.is_empty() || !is_key && (group.len() > 1 || fixed.is_some())).then_some(())?;
        let columns = &self.result.columns;
        let own = shapes::of_column(columns, &group[0].kind);
        let kinds: Vec<Stored<'_>> = group.iter().map(|field| (field.id, &field.kind)).collect();
        let wanted = self.needed(&kinds, path).map(|shape| shapes::meant(shapes::with_type(shape, fixed)));
        let is_unchanged = group.len() == 1 && wanted == own;
        if is_unchanged && misfits.is_empty() {
            return None;
        }
        let is_pinned = group.iter().any(|field| field.has_id(&|id| self.pinned_ids.contains(&id)));
        let is_refused = misfits.iter().all(|needs| needs.is_refused);
        let remedy = if mixes_text_and_bytes(group) {
            Remedy::ReadBoth
        } else if is_unchanged && (is_refused || is_pinned) && self.has_fixed_type(path) {
            Remedy::ChangeType
        } else if is_pinned || is_key || wanted.is_none() || is_unchanged && is_refused {
            Remedy::NewTable
        } else {
            Remedy::Rewrite
        };
        let mut keys: Vec<String> = Vec::new();
        for key in group.iter().flat_map(|field| columns.keys_of(field)) {
            keys.extend(Some(key).filter(|key| !keys.contains(key)));
        }
        self.result.flaws.push(Flaw { description: describe(group, path, !misfits.is_empty()), remedy });
        let shape = shapes::meant(shapes::with_types(
            wanted.filter(|_| remedy == Remedy::Rewrite)?,
            path,
            self.types,
        ));
        Some(self.result.columns.new_field(&group[0].name, keys, &shape))
    }

    /// Returns the misfits of a column and of its elements, without those of a struct's fields.
    fn misfits(&self, id: i32, kind: &Type) -> Vec<Needs> {
        let mut all = match kind {
            Type::List { element_id: id, element: inner, .. }
            | Type::Map { value_id: id, value: inner, .. } => self.misfits(*id, inner),
            Type::Primitive(_) | Type::Struct { .. } => Vec::new(),
        };
        all.extend(self.result.columns.misfits.0.get(&id));
        all
    }

    /// Returns whether `ottla.table.types` names the field, or one within it.
    fn has_fixed_type(&self, path: &str) -> bool {
        let mut rests = self.types.paths().filter_map(|fixed| fixed.strip_prefix(path));
        rests.any(|rest| rest.is_empty() || rest.starts_with('.'))
    }

    /// Returns the narrowest shape that holds the values and misfits of all these columns, or `None` if Ottla cannot write one of them.
    fn needed(&self, group: &[Stored<'_>], path: &str) -> Option<Shape> {
        let columns = &self.result.columns;
        let mut primitives = Vec::new();
        let mut elements: Vec<Stored<'_>> = Vec::new();
        let mut keys = Vec::new();
        let mut values: Vec<Stored<'_>> = Vec::new();
        let mut members: Vec<&Field> = Vec::new();
        for (id, kind) in group {
            let misfits = columns.misfits.0.get(id);
            match kind {
                Type::Primitive(own) => {
                    shapes::of_primitive(*own)?;
                    let is_large = columns.large_integers.contains(id);
                    primitives.push(misfits.map_or(*own, |needs| needs.widen(*own, is_large)));
                }
                _ if misfits.is_some() && !self.has_fixed_type(path) => primitives.push(Primitive::String),
                Type::List { element_id, element, .. } => elements.push((*element_id, element)),
                Type::Map { key, value_id, value, .. } => {
                    keys.push(shapes::of_column(columns, key)?);
                    values.push((*value_id, value));
                }
                Type::Struct { fields } => members.extend(fields),
            }
        }
        if primitives.len() == group.len() {
            let has_large_integers = group.iter().any(|(id, _)| columns.large_integers.contains(id));
            let joined = primitives[1..].iter().try_fold(primitives[0], |all, next| all.joined(*next));
            let joined = joined.filter(|joined| *joined != Primitive::Double || !has_large_integers);
            shapes::of_primitive(joined.unwrap_or(Primitive::String))
        } else if elements.len() == group.len() {
            Some(Shape::List(self.needed(&elements, path)?.into()))
        } else if !primitives.is_empty() || !elements.is_empty() {
            Some(Shape::String)
        } else if let Some(key) = keys.first() {
            let is_common = members.is_empty() && keys.iter().all(|other| other == key);
            let key = if is_common { key.clone() } else { Shape::String };
            values.extend(members.iter().map(|field| (field.id, &field.kind)));
            Some(Shape::Map(key.into(), self.needed(&values, path)?.into()))
        } else {
            self.needed_members(&members, path).map(Shape::Struct)
        }
    }

    /// Like [`Self::needed`], for the fields of structs. They keep the order of their first columns.
    fn needed_members(&self, fields: &[&Field], parent: &str) -> Option<Vec<Member>> {
        let mut names = Vec::new();
        let mut groups: BTreeMap<String, Vec<Stored<'_>>> = BTreeMap::new();
        for field in fields {
            let name = self.result.columns.source_name(field)?;
            names.extend((!groups.contains_key(&name)).then(|| name.clone()));
            groups.entry(name).or_default().push((field.id, &field.kind));
        }
        let member =
            |name: &String| Some(Member::new(name, self.needed(&groups[name], &member_path(parent, name))?));
        names.iter().map(member).collect()
    }
}

/// The field id and type of a column, or of its elements.
type Stored<'a> = (i32, &'a Type);

/// Returns whether these columns, or their elements, include a string and a binary one.
fn mixes_text_and_bytes(group: &[&Field]) -> bool {
    fn innermost(kind: &Type) -> &Type {
        match kind {
            Type::List { element: inner, .. } | Type::Map { value: inner, .. } => innermost(inner),
            _ => kind,
        }
    }
    let has = |primitive| group.iter().any(|field| *innermost(&field.kind) == Type::Primitive(primitive));
    has(Primitive::String) && has(Primitive::Binary)
}

fn describe(group: &[&Field], path: &str, has_misfits: bool) -> String {
    let column = |field: &&Field| format!("{} ({:.TYPE_CHARS_MAX$})", field.name, field.kind.to_string());
    let columns = group.iter().map(column).collect::<Vec<_>>().join(" and ");
    match group {
        [_] if has_misfits => {
            format!(
                "field {path} has values that are null in the column {columns}, and are in {EXTRA_COLUMN}"
            )
        }
        [_] => format!("the column {columns} of field {path} does not have the type in ottla.table.types"),
        _ => format!("field {path} is split into the columns {columns}"),
    }
}
