//! Infers a [`Shape`] from JSON values without a schema.
//!
//! Values first only *propose* fields and their types, and the type of most of them wins. [`Inference::settle`] then admits the proposals,
//! the shallow ones first. After that, only two things change a type: integers widen to doubles, and an object whose keys turn out
//! to be data becomes a map.

mod maps;

use config::table::{FieldType, FieldTypes};
use schema_formats::json::Json;
use schema_formats::shape::{Member, Shape};

use crate::casts::quoted_number;
use crate::evolution::{self, Columns, NAME_CHARS_MAX};
use crate::scalars::is_double;
use crate::schema::{EXACT_MAX, Field, Primitive, Type};
use crate::shapes::member_path;

/// The number of fields up to which a top-level one is admitted, then one of the second level, and then any deeper one.
const FIELDS_MAX: [usize; 3] = [1_000, 900, 750];
const PROPOSALS_MAX: usize = 10_000;
/// Nothing is inferred once a table has used this many field ids. The rest are left for rewrites.
const IDS_MAX: i32 = evolution::FIELDS_MAX - 2 * FIELDS_MAX[0] as i32;
const DEPTH_MAX: usize = 12;

#[derive(Debug)]
pub(crate) struct Inference {
    /// A struct.
    root: Node,
    growth: Growth,
}

#[derive(Clone, Debug)]
struct Node {
    kind: Kind,
    /// By how many values its kind leads all others, or `None` once it is admitted.
    lead: Option<usize>,
}

#[derive(Clone, Debug)]
enum Kind {
    Boolean,
    Long {
        /// It has an integer that a double would round, and therefore does not widen.
        is_large: bool,
    },
    Double,
    String,
    /// A proposed string whose values are all numbers in quotes. It becomes a number if one comes without them.
    Quoted,
    /// `ottla.table.types` gives its type.
    Fixed,
    List(Box<Node>),
    Map(Box<Node>),
    Struct(Vec<(String, Node)>),
}

#[derive(Debug)]
struct Growth {
    types: FieldTypes,
    /// The path of the current value, if there are fixed types.
    path: String,
    admitted: usize,
    proposals: usize,
    /// There may be something to settle.
    has_changed: bool,
}

impl Inference {
    /// Continues from the table's columns.
    pub(crate) fn of(columns: &Columns, types: FieldTypes) -> Self {
        let members = Stored { columns, types: &types }.members(&columns.schema.fields, "");
        let root = Node { kind: Kind::Struct(members), lead: None };
        let growth = Growth {
            types,
            path: String::new(),
            admitted: root.admitted_within(),
            proposals: 0,
            has_changed: false,
        };
        Self { root, growth }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.growth.admitted == 0
    }

    /// Returns whether [`Self::settle`] has nothing to do.
    pub(crate) fn is_settled(&self) -> bool {
        !self.growth.has_changed
    }

    /// Proposes the fields and types that an object needs. `last_id` is the table's last field id.
    pub(crate) fn observe(&mut self, json: &Json, last_id: i32) {
        if last_id < IDS_MAX {
            self.growth.observe(&mut self.root, json, 0);
        }
    }

    /// Admits or drops the proposals. Returns whether there were any, or a type has changed.
    pub(crate) fn settle(&mut self) -> bool {
        if !std::mem::take(&mut self.growth.has_changed) {
            return false;
        }
        let mut admitted = self.root.admitted_within();
        for structs in 1..=DEPTH_MAX {
            self.root.admit_level(structs, &mut admitted, FIELDS_MAX[structs.min(FIELDS_MAX.len()) - 1]);
        }
        self.root.drop_proposals();
        (self.growth.admitted, self.growth.proposals) = (admitted, 0);
        true
    }

    pub(crate) fn shape(&self) -> Shape {
        self.root.shape()
    }
}

/// Derives the admitted nodes from a table's columns.
struct Stored<'a> {
    columns: &'a Columns,
    types: &'a FieldTypes,
}

impl Stored<'_> {
    /// If a field has several columns, the latest one is used.
    fn members(&self, fields: &[Field], parent: &str) -> Vec<(String, Node)> {
        let mut members: Vec<(String, Node)> = Vec::new();
        for field in fields {
            let Some(name) = self.columns.source_name(field) else { continue };
            let path = member_path(parent, &name);
            if let Some(node) = self.node(field.id, &field.kind, &path, self.types.get(&path)) {
                members.retain(|(known, _)| *known != name);
                members.push((name, node));
            }
        }
        members
    }

    fn node(&self, id: i32, kind: &Type, path: &str, fixed: Option<&FieldType>) -> Option<Node> {
        let kind = match kind {
            Type::Primitive(Primitive::Boolean) => Kind::Boolean,
            Type::Primitive(Primitive::Long) => {
                Kind::Long { is_large: self.columns.large_integers.contains(&id) }
            }
            Type::Primitive(Primitive::Double) => Kind::Double,
            Type::Primitive(Primitive::String) => Kind::String,
            // Without a node, the field would be inferred again in each round, and one odd value could replace its column.
            Type::Primitive(Primitive::Decimal { .. } | Primitive::Date | Primitive::Timestamptz) => {
                Kind::Fixed
            }
            Type::List { element_id, element, .. } => {
                Kind::List(self.node(*element_id, element, path, fixed)?.into())
            }
            Type::Map { key, value_id, value, .. } if **key == Type::Primitive(Primitive::String) => {
                let fixed = if let Some(FieldType::Map(fixed)) = fixed { fixed.as_deref() } else { None };
                Kind::Map(self.node(*value_id, value, path, fixed)?.into())
            }
            Type::Struct { fields } => {
                Kind::Struct(Some(self.members(fields, path)).filter(|it| !it.is_empty())?)
            }
            Type::Primitive(_) | Type::Map { .. } => return None,
        };
        Some(Node { kind, lead: None })
    }
}

impl Node {
    fn shape(&self) -> Shape {
        match &self.kind {
            Kind::Boolean => Shape::Boolean,
            Kind::Long { .. } => Shape::Long,
            Kind::Double => Shape::Double,
            Kind::String | Kind::Quoted => Shape::String,
            Kind::Fixed => Shape::Json,
            Kind::List(element) => Shape::List(element.shape().into()),
            Kind::Map(value) => Shape::Map(Shape::String.into(), value.shape().into()),
            Kind::Struct(members) => Shape::Struct(member_shapes(members)),
        }
    }

    fn admitted_within(&self) -> usize {
        let count = |node: &Self| if node.lead.is_none() { 1 + node.admitted_within() } else { 0 };
        match &self.kind {
            Kind::List(inner) | Kind::Map(inner) => count(inner),
            Kind::Struct(members) => members.iter().map(|(_, node)| count(node)).sum(),
            _ => 0,
        }
    }

    /// Returns the members of the struct that it is, or that its lists and maps lead to.
    fn members(&mut self) -> Option<&mut Vec<(String, Self)>> {
        match &mut self.kind {
            Kind::List(inner) | Kind::Map(inner) => inner.members(),
            Kind::Struct(members) => Some(members),
            _ => None,
        }
    }

    /// Admits the members that are `structs` levels below it, while `admitted` stays within `limit`.
    fn admit_level(&mut self, structs: usize, admitted: &mut usize, limit: usize) {
        for (_, member) in self.members().into_iter().flatten() {
            if structs == 1 {
                *admitted += member.admit(limit.saturating_sub(*admitted)).unwrap_or(0);
            } else if member.lead.is_none() {
                member.admit_level(structs - 1, admitted, limit);
            }
        }
    }

    /// Admits it with one leaf, since a column cannot be empty. Returns the number of new fields, unless they exceed `room`.
    fn admit(&mut self, room: usize) -> Option<usize> {
        let own = usize::from(self.lead.is_some());
        let room = room.checked_sub(own)?;
        let within = match &mut self.kind {
            Kind::List(inner) | Kind::Map(inner) => inner.admit(room)?,
            Kind::Struct(members) if own > 0 => members
                .iter_mut()
                .min_by_key(|(_, node)| matches!(node.kind, Kind::Struct(_) | Kind::List(_) | Kind::Map(_)))?
                .1
                .admit(room)?,
            _ => 0,
        };
        self.lead = None;
        Some(own + within)
    }

    fn drop_proposals(&mut self) {
        let Some(members) = self.members() else { return };
        members.retain(|(_, node)| node.lead.is_none());
        members.iter_mut().for_each(|(_, node)| node.drop_proposals());
    }
}

fn member_shapes(members: &[(String, Node)]) -> Vec<Member> {
    members.iter().map(|(name, node)| Member::new(name, node.shape())).collect()
}

impl Growth {
    fn observe(&mut self, node: &mut Node, json: &Json, depth: usize) {
        let fits = match (&mut node.kind, json) {
            (_, Json::Null) => return,
            (Kind::Quoted, Json::Number(_)) if node.lead.is_some() => {
                node.kind = Kind::Long { is_large: false };
                return self.observe(node, json, depth);
            }
            (Kind::Quoted, Json::String(text)) => {
                node.kind = if quoted_number(text) { Kind::Quoted } else { Kind::String };
                true
            }
            (Kind::Long { .. } | Kind::Double, Json::String(text)) => quoted_number(text),
            (Kind::Fixed, _) | (Kind::Boolean, Json::Bool(_)) | (Kind::String, Json::String(_)) => true,
            (Kind::Long { is_large }, Json::Number(digits)) if let Ok(number) = digits.parse::<i64>() => {
                *is_large |= number.unsigned_abs() > EXACT_MAX;
                true
            }
            (Kind::Long { is_large: false }, Json::Number(digits)) if is_double(digits) => {
                (node.kind, self.has_changed) = (Kind::Double, true);
                true
            }
            // A rewrite widens the column for a number that it cannot hold.
            (Kind::Long { .. } | Kind::Double, Json::Number(_)) => true,
            (Kind::List(element), Json::Array(items)) => {
                items.iter().for_each(|item| self.observe(element, item, depth + 1));
                true
            }
            (Kind::Map(value), Json::Object(entries)) => {
                entries.iter().for_each(|(_, entry)| self.observe(value, entry, depth + 1));
                true
            }
            (Kind::Struct(_), Json::Object(entries)) => {
                self.observe_struct(node, entries, depth);
                true
            }
            _ => false,
        };
        // Boyer and Moore's majority vote.
        match (&mut node.lead, fits) {
            (None, _) => {}
            (Some(lead), true) => *lead += 1,
            (Some(lead @ 1..), false) => *lead -= 1,
            (Some(_), false) => self.propose(json, None, depth).into_iter().for_each(|other| *node = other),
        }
    }

    fn observe_struct(&mut self, node: &mut Node, entries: &[(String, Json)], depth: usize) {
        let Kind::Struct(members) = &mut node.kind else { return };
        let known = members.len();
        // The search for a member starts after the previous one, because records usually keep their order.
        let mut next = 0;
        for (name, value) in entries {
            let parent_bytes = self.enter(name);
            if let Some(position) = (next..members.len()).chain(0..next).find(|at| members[*at].0 == *name) {
                next = position + 1;
                self.observe(&mut members[position].1, value, depth + 1);
            } else if name.len() <= NAME_CHARS_MAX && members.len() < FIELDS_MAX[0] {
                let fixed = self.types.get(&self.path).cloned();
                members
                    .extend(self.propose(value, fixed.as_ref(), depth + 1).map(|node| (name.clone(), node)));
            }
            self.path.truncate(parent_bytes);
        }
        let may_become_map = members.len() > known && depth > 0;
        if may_become_map && let Some(mut value) = maps::value_of(members, entries.len()) {
            entries.iter().for_each(|(_, entry)| self.observe(&mut value, entry, depth + 1));
            *node = Node { lead: Some(members.len()), kind: Kind::Map(value.into()) };
        }
    }

    /// Extends the path by a member, and returns its previous length.
    fn enter(&mut self, name: &str) -> usize {
        let parent_bytes = self.path.len();
        if self.types.paths().next().is_some() {
            self.path.extend([if parent_bytes == 0 { "" } else { "." }, name]);
        }
        parent_bytes
    }

    /// Returns `None` for a value that shows no type, such as null or an empty array, and beyond the limits.
    fn propose(&mut self, json: &Json, fixed: Option<&FieldType>, depth: usize) -> Option<Node> {
        let has_room = self.admitted < FIELDS_MAX[0] && self.proposals < PROPOSALS_MAX;
        (has_room && depth <= DEPTH_MAX).then_some(())?;
        let kind = match (json, fixed) {
            (Json::Null, _) => return None,
            (Json::Array(items), _) => Kind::List(self.propose_element(items.iter(), fixed, depth)?),
            (Json::Object(entries), Some(FieldType::Map(fixed))) => Kind::Map(self.propose_element(
                entries.iter().map(|(_, value)| value),
                fixed.as_deref(),
                depth,
            )?),
            (_, Some(FieldType::Map(_))) => return None,
            (_, Some(_)) => Kind::Fixed,
            (Json::Bool(_), _) => Kind::Boolean,
            (Json::String(text), _) if quoted_number(text) => Kind::Quoted,
            (Json::String(_), _) => Kind::String,
            (Json::Number(digits), _) => match digits.parse::<i64>() {
                Ok(number) => Kind::Long { is_large: number.unsigned_abs() > EXACT_MAX },
                Err(_) if is_double(digits) => Kind::Double,
                Err(_) => Kind::Long { is_large: true },
            },
            (Json::Object(entries), _) => {
                let mut node = Node { kind: Kind::Struct(Vec::new()), lead: Some(1) };
                self.observe_struct(&mut node, entries, depth);
                Some(node.kind).filter(|kind| !matches!(kind, Kind::Struct(members) if members.is_empty()))?
            }
        };
        (self.proposals, self.has_changed) = (self.proposals + 1, true);
        Some(Node { kind, lead: Some(1) })
    }

    fn propose_element<'j>(
        &mut self,
        mut values: impl Iterator<Item = &'j Json>,
        fixed: Option<&FieldType>,
        depth: usize,
    ) -> Option<Box<Node>> {
        let mut element = values.find_map(|value| self.propose(value, fixed, depth + 1))?;
        values.for_each(|value| self.observe(&mut element, value, depth + 1));
        Some(element.into())
    }
}
