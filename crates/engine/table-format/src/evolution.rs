//! Grows a table's schema into the union of the schemas that it meets, and binds each of them to its columns.
//!
//! A column remembers the *keys* of the fields that it has taken: `.name` for a name or alias, and `$_kafka_key` for Ottla's own columns.
//! A field takes the first column that has one of its keys and can hold its type, if necessary as text. Otherwise it gets a new one. No column is
//! dropped here, so a binding stays valid. [`retyping`](crate::retyping) merges a field's columns afterwards.
//!
//! A Protobuf field's number is no key. Kafka Connect numbers fields by their position, so a renamed field cannot be told from another
//! that has taken its number. Older tables may still list numbers, as `#Message:3`.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use hashbrown::HashMap;
use schema_formats::shape::{Member, Shape};

use crate::casts::Cast;
use crate::misfits::Misfits;
use crate::rows::{Rows, Values, field_id};
use crate::schema::{DECIMAL_DIGITS_MAX, EXACT_MAX, Field, Primitive, Schema, Type};

/// The start of the names of Ottla's own columns.
const OWN_PREFIX: &str = "_kafka_";
/// The names of Iceberg's metadata columns.
const RESERVED: [&str; 6] = ["_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id"];
/// Limit for a table's fields, including nested ones.
pub(crate) const FIELDS_MAX: i32 = 5_000;
pub(crate) const NAME_CHARS_MAX: usize = 250;
/// The field id that stands for the row itself.
pub(crate) const ROW: i32 = 0;

/// A table's schema, with what its evolution must remember.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Columns {
    pub(crate) schema: Schema,
    pub(crate) last_id: i32,
    /// By field id. A column without an entry has its name as its key.
    pub(crate) keys: BTreeMap<i32, Vec<String>>,
    /// The partition fields' names, in lower case. Engines refuse to load a table that has a column with one of them.
    pub(crate) partition_names: Vec<String>,
    /// The ids of the columns that have an integer which a double would round.
    pub(crate) large_integers: BTreeSet<i32>,
    /// What the values in the extra column need of their own columns.
    pub(crate) misfits: Misfits,
}

/// Where the values of a [`Shape`] go.
#[derive(Debug)]
pub(crate) struct Binding {
    pub(crate) id: i32,
    pub(crate) target: Target,
}

#[derive(Debug)]
pub(crate) enum Target {
    Scalar,
    /// A scalar that is converted to its column's type.
    Cast(Cast),
    Json,
    Struct(Members),
    Union(Members),
    List(Box<Binding>),
    /// The field id of the keys, and the values.
    Map(i32, Box<Binding>),
}

/// The members of a struct or union, by their names in the source.
#[derive(Debug)]
pub(crate) struct Members {
    list: Vec<(String, Binding)>,
    positions: HashMap<String, usize>,
}

impl Members {
    /// If a name repeats, the last member has it.
    pub(crate) fn new(list: Vec<(String, Binding)>) -> Self {
        Self { positions: list.iter().map(|(name, _)| name.clone()).zip(0..).collect(), list }
    }

    pub(crate) fn name(&self, position: usize) -> &str {
        &self.list[position].0
    }

    /// Returns a member and its position, which is usually `guess`.
    pub(crate) fn find(&self, name: &str, guess: usize) -> Option<(usize, &Binding)> {
        let is_guessed = self.list.get(guess).is_some_and(|(known, _)| known == name);
        let position = if is_guessed { guess } else { *self.positions.get(name)? };
        Some((position, &self.list[position].1))
    }
}

/// A field that needs a column.
struct Wanted<'a> {
    name: String,
    /// The most reliable first.
    keys: Vec<String>,
    shape: &'a Shape,
}

impl<'a> Wanted<'a> {
    fn of(member: &'a Member, is_branch: bool) -> Self {
        let names = [&member.name].into_iter().chain(&member.aliases).map(|name| format!(".{name}"));
        let name = if is_branch { member.name.rsplit('.').next().unwrap_or_default() } else { &member.name };
        // Engines take a period for the path of a nested column.
        let name: String =
            name.trim_matches(['[', ']']).replace('.', "_").chars().take(NAME_CHARS_MAX).collect();
        let name = if name.is_empty() { "_".to_owned() } else { name };
        Self { name, keys: names.collect(), shape: &member.shape }
    }
}

impl Columns {
    /// Binds one of Ottla's own columns.
    pub(crate) fn bind_own(&mut self, name: &str, shape: &Shape) -> Binding {
        let wanted = Wanted { name: name.to_owned(), keys: vec![format!("${name}")], shape };
        self.bind_top(&[wanted]).swap_remove(0)
    }

    /// Binds a record's value. The members of a struct are columns, and anything else is the column `value`.
    pub(crate) fn bind_value(&mut self, shape: &Shape) -> Binding {
        let Shape::Struct(members) = shape else {
            let member = Member::new("value", shape.clone());
            return self.bind_top(&[Wanted::of(&member, false)]).swap_remove(0);
        };
        let wanted: Vec<Wanted<'_>> = members.iter().map(|member| Wanted::of(member, false)).collect();
        Binding { id: ROW, target: Target::Struct(named(members, self.bind_top(&wanted))) }
    }

    fn bind_top(&mut self, wanted: &[Wanted<'_>]) -> Vec<Binding> {
        let mut fields = std::mem::take(&mut self.schema.fields);
        let known = fields.len();
        let bindings = self.bind_fields(&mut fields, wanted, true);
        if fields.len() > known {
            fields.sort_by_key(|field| self.keys_of(field).iter().any(|key| key.starts_with('$')));
        }
        self.schema.fields = fields;
        bindings
    }

    /// Renames the columns to which format 4 gave the name of a partition field.
    pub(crate) fn rename_partition_namesakes(&mut self) {
        let mut names: HashSet<String> =
            self.schema.fields.iter().map(|field| field.name.to_lowercase()).collect();
        names.extend(self.partition_names.clone());
        for field in self.schema.fields.iter_mut().filter(|field| self.partition_names.contains(&field.name))
        {
            let mut numbered = (2..).map(|number| format!("{}_{number}", field.name));
            field.name = numbered.find(|name| names.insert(name.clone())).unwrap_or_default();
        }
    }

    /// Returns the name in the records of the field for which a column was added, or `None` for Ottla's own columns.
    pub(crate) fn source_name(&self, field: &Field) -> Option<String> {
        self.keys_of(field).iter().find_map(|key| key.strip_prefix('.')).map(str::to_owned)
    }

    /// Notes the columns in which these rows have [large integers](Self::large_integers).
    pub(crate) fn note_large_integers(&mut self, rows: &Rows) {
        for (column, descriptor) in rows.columns.iter().zip(rows.schema.columns()) {
            if let Values::Long(numbers) = &column.values
                && numbers.iter().any(|number| number.unsigned_abs() > EXACT_MAX)
            {
                self.large_integers.extend(field_id(descriptor));
            }
        }
    }

    /// Returns a field with new ids.
    pub(crate) fn new_field(&mut self, name: &str, keys: Vec<String>, shape: &Shape) -> Field {
        let id = self.next_id();
        let mut kind = self.new_type(shape);
        self.bind_type(id, &mut kind, shape);
        self.keys.insert(id, keys);
        Field::optional(id, name, kind)
    }

    pub(crate) fn keys_of(&self, field: &Field) -> Vec<String> {
        let mark = if field.name.starts_with(OWN_PREFIX) { '$' } else { '.' };
        self.keys.get(&field.id).cloned().unwrap_or_else(|| vec![format!("{mark}{}", field.name)])
    }

    /// Returns the position in `fields` of each wanted field that has a column there.
    fn match_fields(&self, fields: &[Field], wanted: &[Wanted<'_>]) -> Vec<Option<usize>> {
        let keys: Vec<Vec<String>> = fields.iter().map(|field| self.keys_of(field)).collect();
        let mut by_key: HashMap<&str, Vec<usize>> = HashMap::new();
        for (position, keys) in keys.iter().enumerate() {
            keys.iter().for_each(|key| by_key.entry(key).or_default().push(position));
        }
        let (mut chosen, mut is_taken) = (vec![None; wanted.len()], vec![false; fields.len()]);
        // The column that was added for a field's name comes before one that has taken the name later, as an alias.
        // One that converts the values comes last.
        for (is_exact, may_convert) in [(true, false), (false, false), (false, true)] {
            for (wanted, chosen) in wanted.iter().zip(&mut chosen).filter(|(_, chosen)| chosen.is_none()) {
                let is_own =
                    |at: usize| keys[at].iter().find(|key| !key.starts_with('#')) == wanted.keys.first();
                let mut candidates =
                    wanted.keys.iter().filter_map(|key| by_key.get(&**key)).flatten().copied();
                let takes = |kind| {
                    let is_of_record = wanted.keys[0].starts_with('.');
                    fits(kind, wanted.shape) || may_convert && is_of_record && converts(kind, wanted.shape)
                };
                *chosen = candidates
                    .find(|at| !is_taken[*at] && (!is_exact || is_own(*at)) && takes(&fields[*at].kind));
                chosen.inspect(|at| is_taken[*at] = true);
            }
        }
        chosen
    }

    fn bind_fields(&mut self, fields: &mut Vec<Field>, wanted: &[Wanted<'_>], is_top: bool) -> Vec<Binding> {
        // Most engines ignore case.
        let mut names: HashSet<String> = fields.iter().map(|field| field.name.to_lowercase()).collect();
        if is_top {
            names.extend(RESERVED.map(str::to_owned).into_iter().chain(self.partition_names.clone()));
        }
        let mut bindings = Vec::with_capacity(wanted.len());
        for (wanted, chosen) in wanted.iter().zip(self.match_fields(fields, wanted)) {
            let position = chosen.unwrap_or_else(|| {
                let is_reserved =
                    is_top && wanted.name.starts_with(OWN_PREFIX) && !wanted.keys[0].starts_with('$');
                let numbered = (2..).map(|number| format!("{}_{number}", wanted.name));
                let mut choices = (!is_reserved).then(|| wanted.name.clone()).into_iter().chain(numbered);
                let name = choices.find(|name| names.insert(name.to_lowercase())).unwrap_or_default();
                let id = self.next_id();
                self.keys.insert(id, Vec::new());
                fields.push(Field::optional(id, &name, self.new_type(wanted.shape)));
                fields.len() - 1
            });
            let field = &mut fields[position];
            let mut keys = self.keys_of(field);
            let added: Vec<String> = wanted.keys.iter().filter(|key| !keys.contains(key)).cloned().collect();
            keys.extend(added);
            self.keys.insert(field.id, keys);
            bindings.push(self.bind_type(field.id, &mut field.kind, wanted.shape));
        }
        bindings
    }

    fn next_id(&mut self) -> i32 {
        self.last_id += 1;
        self.last_id
    }

    /// Returns a type that [fits](fits) the shape. Its structs are empty until they are bound.
    fn new_type(&mut self, shape: &Shape) -> Type {
        match (shape, primitive(shape)) {
            (_, Some(primitive)) => Type::Primitive(primitive),
            (Shape::Annotated(annotated), _) => self.new_type(&annotated.meant),
            (Shape::List(element), _) => Type::List {
                element_id: self.next_id(),
                element: self.new_type(element).into(),
                element_required: false,
            },
            (Shape::Map(key, value), _) => Type::Map {
                key_id: self.next_id(),
                value_id: self.next_id(),
                key: self.new_type(key).into(),
                value: self.new_type(value).into(),
                value_required: false,
            },
            _ => Type::Struct { fields: Vec::new() },
        }
    }

    fn bind_type(&mut self, id: i32, kind: &mut Type, shape: &Shape) -> Binding {
        let is_converted = !fits(kind, shape);
        let target = match (kind, shape) {
            (Type::Primitive(Primitive::String | Primitive::Date | Primitive::Timestamptz), _)
                if is_converted =>
            {
                Target::Cast(Cast::default())
            }
            (Type::Primitive(_), _) if is_converted => Target::Scalar,
            (kind, Shape::Annotated(annotated)) if !is_meant(kind, &annotated.meant) => {
                return self.bind_type(id, kind, &annotated.encoded);
            }
            (Type::Primitive(_), Shape::Annotated(annotated)) => Target::Cast(Cast {
                unit_ns: annotated.unit_ns,
                is_time_of_day: annotated.meant == Shape::Time,
            }),
            (kind, Shape::Annotated(annotated)) => return self.bind_type(id, kind, &annotated.meant),
            (Type::List { element_id, element, .. }, Shape::List(shape)) => {
                Target::List(self.bind_type(*element_id, element, shape).into())
            }
            (Type::Map { key_id, value_id, value, .. }, Shape::Map(_, shape)) => {
                Target::Map(*key_id, self.bind_type(*value_id, value, shape).into())
            }
            (Type::Struct { fields }, Shape::Struct(members) | Shape::Union(members)) => {
                let is_union = matches!(shape, Shape::Union(_));
                let wanted: Vec<Wanted<'_>> =
                    members.iter().map(|member| Wanted::of(member, is_union)).collect();
                let members = named(members, self.bind_fields(fields, &wanted, false));
                if is_union { Target::Union(members) } else { Target::Struct(members) }
            }
            (kind, _) => {
                if let Type::Primitive(known) = kind {
                    *known = primitive(shape).and_then(|wanted| known.widened(wanted)).unwrap_or(*known);
                }
                if *shape == Shape::Json { Target::Json } else { Target::Scalar }
            }
        };
        Binding { id, target }
    }
}

fn named(members: &[Member], bindings: Vec<Binding>) -> Members {
    Members::new(members.iter().map(|member| member.name.clone()).zip(bindings).collect())
}

/// Returns whether a column can hold the shape, after a promotion or with more fields if necessary.
fn fits(kind: &Type, shape: &Shape) -> bool {
    match (kind, shape) {
        (Type::Primitive(Primitive::Time), Shape::Time) => true,
        (Type::Primitive(Primitive::Decimal { .. }), Shape::Decimal { precision, .. })
            if *precision > DECIMAL_DIGITS_MAX =>
        {
            true
        }
        // A column that was created for the encoded type keeps taking the field.
        (_, Shape::Annotated(annotated)) => {
            is_meant(kind, &annotated.meant) || fits(kind, &annotated.encoded)
        }
        (Type::Primitive(known), _) => primitive(shape)
            .is_some_and(|wanted| known.widened(wanted).is_some() || known.joined(wanted) == Some(*known)),
        (Type::Struct { .. }, Shape::Struct(_) | Shape::Union(_)) => true,
        (Type::List { element, .. }, Shape::List(shape)) => fits(element, shape),
        (Type::Map { key, value, .. }, Shape::Map(keys, values)) => {
            primitive(keys).is_some_and(|wanted| **key == Type::Primitive(wanted)) && fits(value, values)
        }
        _ => false,
    }
}

/// Returns whether a column takes the values of a shape that does not [fit](fits) it. A string holds any value but bytes, whose
/// Base64 would look like the text around it. A value whose type varies goes to its field's column, which widens when it has to refuse one.
fn converts(kind: &Type, shape: &Shape) -> bool {
    match (kind, shape) {
        (_, Shape::Bytes) => false,
        (Type::Primitive(Primitive::String), _) | (Type::Primitive(_), Shape::Json | Shape::Union(_)) => true,
        (Type::List { element, .. }, Shape::List(shape)) => converts(element, shape),
        (Type::Map { key, value, .. }, Shape::Map(keys, values)) => {
            primitive(keys).is_some_and(|wanted| **key == Type::Primitive(wanted)) && converts(value, values)
        }
        _ => false,
    }
}

/// Returns whether a column has the very type that an annotation asks for.
fn is_meant(kind: &Type, meant: &Shape) -> bool {
    let exact = primitive(meant).filter(|_| *meant != Shape::ANY_DECIMAL);
    exact.map_or_else(|| fits(kind, meant), |wanted| *kind == Type::Primitive(wanted))
}

pub(crate) fn primitive(shape: &Shape) -> Option<Primitive> {
    Some(match *shape {
        Shape::Boolean => Primitive::Boolean,
        Shape::Int => Primitive::Int,
        Shape::Long => Primitive::Long,
        Shape::Float => Primitive::Float,
        Shape::Double => Primitive::Double,
        Shape::Decimal { precision, scale } if precision <= DECIMAL_DIGITS_MAX => {
            Primitive::Decimal { precision, scale }
        }
        // No column holds every such number. This one suits amounts, and a rewrite widens it for the values that come.
        Shape::Decimal { .. } => Primitive::Decimal { precision: 18, scale: 2 },
        Shape::Date => Primitive::Date,
        Shape::Timestamp { is_local: true } => Primitive::Timestamp,
        Shape::Timestamp { is_local: false } => Primitive::Timestamptz,
        Shape::Uuid => Primitive::Uuid,
        // Spark cannot load a table that has a column of the type `time`.
        Shape::String | Shape::Json | Shape::Time => Primitive::String,
        Shape::Bytes => Primitive::Binary,
        Shape::List(_) | Shape::Map(..) | Shape::Struct(_) | Shape::Union(_) | Shape::Annotated(_) => {
            return None;
        }
    })
}
