//! A schema as a graph of subschemas. The spellings of the different drafts are unified.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::assertions::Assertion;
use super::number::Decimal;
use super::pattern::{PatternId, Patterns};

/// An index into [`Graph::nodes`].
pub(super) type NodeId = usize;
/// Identifies a document, or a subschema with its own `$id`.
pub(super) type ResourceId = usize;

pub(super) const ROOT: NodeId = 0;

/// Characters of a name that a path or a message quotes.
const NAME_CHARS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    pub(super) patterns: Patterns,
    /// The possible targets of dynamic references. The name of a `$recursiveAnchor` is empty.
    pub(super) dynamic_anchors: HashMap<String, HashMap<ResourceId, NodeId>>,
}

impl Graph {
    /// Returns where a subschema is written, such as `#/properties/price`.
    pub(super) fn path(&self, id: NodeId) -> String {
        let ancestors = std::iter::successors(Some(id), |&id| self.nodes[id].parent);
        let mut segments: Vec<_> = ancestors.map(|id| self.nodes[id].segment.as_str()).collect();
        segments.reverse();
        segments.join("/")
    }
}

/// Shortens a name and escapes it for a JSON pointer.
pub(super) fn path_segment(name: &str) -> String {
    format!("{name:.NAME_CHARS_MAX$}").replace('~', "~0").replace('/', "~1")
}

/// Shortens and quotes a name for a message.
pub(super) fn quoted(name: &str) -> String {
    format!("{:?}", format!("{name:.NAME_CHARS_MAX$}"))
}

/// One subschema. The default accepts everything.
#[derive(Debug, Default)]
pub(super) struct Node {
    /// The enclosing subschema. `None` if this one is the root or was first reached through `$ref`.
    pub(super) parent: Option<NodeId>,
    /// The path from the parent, or the whole path.
    pub(super) segment: String,
    pub(super) resource: ResourceId,
    pub(super) is_false: bool,
    pub(super) has_default: bool,
    /// The type of Kafka Connect that its title names.
    pub(super) connect: Option<crate::connect::Logical>,
    pub(super) types: Vec<Type>,
    /// The types that the keywords suggest. The compatibility check uses them if there is no `type`.
    pub(super) implied_types: Vec<Type>,
    /// Canonical texts of the values of `enum`.
    pub(super) values: Option<BTreeSet<String>>,
    /// Canonical text of `const`.
    pub(super) constant: Option<String>,
    pub(super) bounds: Vec<(&'static Bound, Decimal)>,
    pub(super) multiple_of: Option<Decimal>,
    pub(super) pattern: Option<PatternId>,
    pub(super) assertions: Vec<Assertion>,
    pub(super) object: Option<Box<ObjectKeywords>>,
    pub(super) array: Option<Box<ArrayKeywords>>,
    pub(super) applicators: Option<Box<Applicators>>,
}

#[derive(Debug, Default)]
pub(super) struct ObjectKeywords {
    pub(super) properties: BTreeMap<String, NodeId>,
    pub(super) pattern_properties: Vec<(PatternId, NodeId)>,
    pub(super) additional: Option<NodeId>,
    pub(super) unevaluated: Option<NodeId>,
    pub(super) names: Option<NodeId>,
    pub(super) required: BTreeSet<String>,
    pub(super) dependent_required: BTreeMap<String, BTreeSet<String>>,
    pub(super) dependent_schemas: BTreeMap<String, NodeId>,
}

#[derive(Debug, Default)]
pub(super) struct ArrayKeywords {
    /// The schema of every item, if the array is not a tuple.
    pub(super) items: Option<NodeId>,
    pub(super) tuple: Vec<NodeId>,
    /// The schema of the items after the tuple.
    pub(super) additional: Option<NodeId>,
    pub(super) unevaluated: Option<NodeId>,
    pub(super) contains: Option<Contains>,
    pub(super) is_unique: bool,
}

#[derive(Debug)]
pub(super) struct Contains {
    pub(super) schema: NodeId,
    pub(super) count_min: usize,
    pub(super) count_max: usize,
    /// Whether `unevaluatedItems` skips the matching items, as it does since draft 2020-12.
    pub(super) evaluates: bool,
}

/// The keywords that apply other subschemas to the same value.
#[derive(Debug, Default)]
pub(super) struct Applicators {
    pub(super) references: Vec<Reference>,
    pub(super) all_of: Vec<NodeId>,
    pub(super) any_of: Vec<NodeId>,
    pub(super) one_of: Vec<NodeId>,
    pub(super) not: Option<NodeId>,
    pub(super) condition: Option<NodeId>,
    pub(super) then: Option<NodeId>,
    pub(super) otherwise: Option<NodeId>,
}

#[derive(Debug)]
pub(super) struct Reference {
    pub(super) target: NodeId,
    /// The anchor by which an outer resource can override the target.
    pub(super) dynamic_anchor: Option<String>,
}

impl Node {
    pub(super) fn bound(&self, keyword: &str) -> Option<&Decimal> {
        self.bounds.iter().find(|(bound, _)| bound.keyword == keyword).map(|(_, limit)| limit)
    }

    /// Returns the subschemas that apply to the same value as this one.
    pub(super) fn in_place_children(&self) -> Vec<NodeId> {
        let mut children = Vec::new();
        if let Some(keywords) = &self.applicators {
            children.extend(keywords.references.iter().map(|reference| reference.target));
            children.extend(keywords.all_of.iter().chain(&keywords.any_of).chain(&keywords.one_of));
            children.extend(
                [keywords.not, keywords.condition, keywords.then, keywords.otherwise].iter().flatten(),
            );
        }
        children.extend(self.object.iter().flat_map(|object| object.dependent_schemas.values()));
        children
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Type {
    Null,
    Boolean,
    Integer,
    Number,
    String,
    Array,
    Object,
}

impl Type {
    pub(super) const ALL: [Self; 7] =
        [Self::Null, Self::Boolean, Self::Integer, Self::Number, Self::String, Self::Array, Self::Object];

    pub(super) fn name(self) -> &'static str {
        ["null", "boolean", "integer", "number", "string", "array", "object"][self as usize]
    }

    pub(super) fn includes(self, other: Self) -> bool {
        self == other || (self, other) == (Self::Number, Self::Integer)
    }
}

/// A keyword that sets a lower or an upper limit.
#[derive(Debug)]
pub(super) struct Bound {
    pub(super) keyword: &'static str,
    pub(super) applies_to: Type,
    pub(super) is_upper: bool,
    /// The kinds of difference.
    pub(super) added: &'static str,
    pub(super) tightened: &'static str,
}

macro_rules! bounds {
    ($($type:ident: $lower:literal $lower_kind:literal, $upper:literal $upper_kind:literal;)*) => {
        [$(
            Bound {
                keyword: $lower,
                applies_to: Type::$type,
                is_upper: false,
                added: concat!($lower_kind, "_ADDED"),
                tightened: concat!($lower_kind, "_INCREASED"),
            },
            Bound {
                keyword: $upper,
                applies_to: Type::$type,
                is_upper: true,
                added: concat!($upper_kind, "_ADDED"),
                tightened: concat!($upper_kind, "_DECREASED"),
            },
        )*]
    };
}

pub(super) static BOUNDS: [Bound; 10] = bounds! {
    Number: "minimum" "MINIMUM", "maximum" "MAXIMUM";
    Number: "exclusiveMinimum" "EXCLUSIVE_MINIMUM", "exclusiveMaximum" "EXCLUSIVE_MAXIMUM";
    String: "minLength" "MIN_LENGTH", "maxLength" "MAX_LENGTH";
    Array: "minItems" "MIN_ITEMS", "maxItems" "MAX_ITEMS";
    Object: "minProperties" "MIN_PROPERTIES", "maxProperties" "MAX_PROPERTIES";
};
