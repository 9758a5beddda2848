//! The parsed form of a schema.

use std::collections::HashSet;
use std::ops::Index;
use std::sync::OnceLock;

use super::name::Name;
use crate::connect;
use crate::json::Json;

/// Maximum nesting of records, arrays and maps in a value. It bounds the stack, because a schema can be recursive.
pub(super) const NESTING_MAX: usize = 500;

/// The types of a schema and of its references. They refer to each other by their index in `types`.
///
/// Names can form cycles and chains of any length, so code that follows them needs a loop or a depth limit.
#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) types: Vec<Type>,
    pub(super) root: usize,
    /// Names of the top-level types of the references.
    pub(super) referenced: HashSet<Name>,
    /// Total size of the texts that were parsed. Work limits are proportional to it.
    pub(super) text_bytes: usize,
    /// The unions and branch indexes of the records whose JSON names their type. Computed on first use.
    pub(super) ambiguous_records: OnceLock<HashSet<(usize, usize)>>,
}

impl Graph {
    /// Returns whether the schema is plain `bytes`, which Confluent's serializers write without a length.
    pub(super) fn is_bare_bytes(&self) -> bool {
        matches!(self[self.root].kind, Kind::Bytes) && self[self.root].decimal_scale().is_none()
    }
}

impl Index<usize> for Graph {
    type Output = Type;

    fn index(&self, at: usize) -> &Type {
        &self.types[at]
    }
}

/// Members of a JSON object that have no meaning in Avro's grammar, in their original order.
pub(super) type Attributes = Vec<(String, Json)>;

#[derive(Debug)]
pub(super) struct Type {
    pub(super) kind: Kind,
    /// Set for records, enums and fixed types.
    pub(super) named: Option<Box<Named>>,
    /// Read from `attributes`, which still contain it.
    pub(super) logical: Option<Box<Logical>>,
    /// The type that the attribute `connect.name` names. It counts only without a `logicalType`.
    pub(super) connect: Option<connect::Logical>,
    pub(super) attributes: Attributes,
}

#[derive(Debug)]
pub(super) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    /// The size in bytes.
    Fixed(usize),
    Enum(Box<Enum>),
    Record(Box<Record>),
    Array(usize),
    Map(usize),
    Union(Vec<usize>),
}

#[derive(Debug)]
pub(super) struct Named {
    pub(super) name: Name,
    pub(super) full_name: String,
    pub(super) doc: Option<String>,
    pub(super) aliases: Vec<Name>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Logical {
    pub(super) name: String,
    /// A decimal's total number of digits.
    pub(super) precision: Option<usize>,
    /// A decimal's number of digits after the point.
    pub(super) scale: usize,
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) symbols: Members<String>,
    pub(super) default: Option<String>,
}

#[derive(Debug)]
pub(super) struct Record {
    pub(super) fields: Members<Field>,
    /// Whether the type is spelled `error`, as in Avro protocols.
    pub(super) is_error: bool,
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) of: usize,
    pub(super) doc: Option<String>,
    pub(super) default: Option<Box<FieldDefault>>,
    /// The sort order, unless it is ascending.
    pub(super) order: Option<&'static str>,
    pub(super) aliases: Vec<String>,
    pub(super) attributes: Attributes,
}

#[derive(Debug)]
pub(super) struct FieldDefault {
    /// The form that is checked and printed.
    pub(super) json: Json,
    /// The form that is encoded.
    pub(super) value: Json,
}

impl Type {
    pub(super) fn plain(kind: Kind) -> Self {
        Self { kind, named: None, logical: None, connect: None, attributes: Vec::new() }
    }

    /// Returns the full name, or the keyword of a type that has none. It is unique within a union.
    pub(super) fn full_name(&self) -> &str {
        self.named.as_ref().map_or(self.kind.keyword(), |named| &named.full_name)
    }

    /// Returns the scale if this is a decimal.
    pub(super) fn decimal_scale(&self) -> Option<usize> {
        let logical = self.logical.as_ref()?;
        (logical.name == "decimal" && matches!(self.kind, Kind::Bytes | Kind::Fixed(_)))
            .then_some(logical.scale)
    }
}

impl Kind {
    pub(super) fn primitive(keyword: &str) -> Option<Self> {
        Some(match keyword {
            "null" => Self::Null,
            "boolean" => Self::Boolean,
            "int" => Self::Int,
            "long" => Self::Long,
            "float" => Self::Float,
            "double" => Self::Double,
            "bytes" => Self::Bytes,
            "string" => Self::String,
            _ => return None,
        })
    }

    pub(super) fn keyword(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
            Self::Fixed(_) => "fixed",
            Self::Enum(_) => "enum",
            Self::Record(_) => "record",
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
        }
    }
}

impl AsRef<str> for Field {
    fn as_ref(&self) -> &str {
        &self.name
    }
}

/// Fields or symbols in their declared order, with an index by name.
#[derive(Debug)]
pub(super) struct Members<T> {
    pub(super) list: Vec<T>,
    /// Positions in `list`, sorted by name.
    by_name: Vec<usize>,
}

impl<T: AsRef<str>> Members<T> {
    pub(super) fn new(list: Vec<T>) -> Self {
        let mut by_name: Vec<usize> = (0..list.len()).collect();
        by_name.sort_by_key(|position| list[*position].as_ref());
        Self { list, by_name }
    }

    pub(super) fn position(&self, name: &str) -> Option<usize> {
        let first = self.by_name.partition_point(|position| self.list[*position].as_ref() < name);
        self.by_name.get(first).copied().filter(|position| self.list[*position].as_ref() == name)
    }

    pub(super) fn get(&self, name: &str) -> Option<&T> {
        self.position(name).map(|position| &self.list[position])
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.list.iter().map(AsRef::as_ref)
    }

    /// Returns a name that occurs more than once.
    pub(super) fn duplicate(&self) -> Option<&str> {
        let name = |position: usize| self.list[position].as_ref();
        self.by_name.windows(2).find(|pair| name(pair[0]) == name(pair[1])).map(|pair| name(pair[0]))
    }
}
