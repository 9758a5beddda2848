//! Iceberg's schemas, as they are written in a table's metadata.

use std::fmt;

pub(crate) use config::table::DECIMAL_DIGITS_MAX;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A double holds every integer up to this one.
pub(crate) const EXACT_MAX: u64 = 1 << 53;
/// The most digits that Parquet stores as an `int32`, and as an `int64`.
pub(crate) const INT_DIGITS: usize = 9;
pub(crate) const LONG_DIGITS: usize = 18;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Schema {
    #[serde(rename = "schema-id", default)]
    pub(crate) id: i32,
    pub(crate) fields: Vec<Field>,
    /// Members that Ottla only passes on.
    #[serde(flatten)]
    pub(crate) other: Map<String, Value>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Field {
    pub(crate) id: i32,
    pub(crate) name: String,
    pub(crate) required: bool,
    #[serde(rename = "type")]
    pub(crate) kind: Type,
    #[serde(flatten)]
    pub(crate) other: Map<String, Value>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase", rename_all_fields = "kebab-case")]
pub(crate) enum Type {
    Struct {
        fields: Vec<Field>,
    },
    List {
        element_id: i32,
        element: Box<Type>,
        element_required: bool,
    },
    Map {
        key_id: i32,
        key: Box<Type>,
        value_id: i32,
        value: Box<Type>,
        value_required: bool,
    },
    #[serde(untagged)]
    Primitive(Primitive),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) enum Primitive {
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Decimal {
        precision: usize,
        scale: usize,
    },
    Date,
    Time,
    Timestamp,
    Timestamptz,
    String,
    Uuid,
    Binary,
    /// Only another engine adds such a column.
    Fixed(u16),
}

const NAMES: [(Primitive, &str); 12] = [
    (Primitive::Boolean, "boolean"),
    (Primitive::Int, "int"),
    (Primitive::Long, "long"),
    (Primitive::Float, "float"),
    (Primitive::Double, "double"),
    (Primitive::Date, "date"),
    (Primitive::Time, "time"),
    (Primitive::Timestamp, "timestamp"),
    (Primitive::Timestamptz, "timestamptz"),
    (Primitive::String, "string"),
    (Primitive::Uuid, "uuid"),
    (Primitive::Binary, "binary"),
];

impl Field {
    pub(crate) fn optional(id: i32, name: &str, kind: Type) -> Self {
        Self { id, name: name.to_owned(), required: false, kind, other: Map::new() }
    }

    /// Returns whether `test` holds for its id, or for one within it.
    pub(crate) fn has_id(&self, test: &impl Fn(i32) -> bool) -> bool {
        test(self.id) || self.kind.has_id(test)
    }
}

impl Schema {
    /// Finds a column that is in no list or map. The names in `path` are joined by periods.
    pub(crate) fn find(&self, path: &str) -> Option<&Field> {
        let (mut fields, mut found) = (&self.fields[..], None);
        for name in path.split('.') {
            let field = fields.iter().find(|field| field.name == name)?;
            (fields, found) = (field.kind.fields(), Some(field));
        }
        found
    }

    /// Returns the number of its columns in a Parquet file.
    pub(crate) fn leaves(&self) -> usize {
        self.fields.iter().map(|field| field.kind.leaves()).sum()
    }

    /// Returns the type of a column that is in no list or map.
    pub(crate) fn primitive(&self, id: i32) -> Option<Primitive> {
        fn search(fields: &[Field], id: i32) -> Option<Primitive> {
            fields.iter().find_map(|field| match &field.kind {
                Type::Primitive(primitive) => (field.id == id).then_some(*primitive),
                nested => search(nested.fields(), id),
            })
        }
        search(&self.fields, id)
    }
}

impl Type {
    fn leaves(&self) -> usize {
        match self {
            Self::Primitive(_) => 1,
            Self::List { element, .. } => element.leaves(),
            Self::Map { key, value, .. } => key.leaves() + value.leaves(),
            Self::Struct { fields } => fields.iter().map(|field| field.kind.leaves()).sum(),
        }
    }

    /// Returns whether `test` holds for the id of a field, element, key or value within it.
    pub(crate) fn has_id(&self, test: &impl Fn(i32) -> bool) -> bool {
        match self {
            Self::Primitive(_) => false,
            Self::List { element_id, element, .. } => test(*element_id) || element.has_id(test),
            Self::Map { key_id, value_id, value, .. } => {
                test(*key_id) || test(*value_id) || value.has_id(test)
            }
            Self::Struct { fields } => fields.iter().any(|field| field.has_id(test)),
        }
    }

    /// Returns the fields of the struct that it is, or that its lists and maps lead to.
    pub(crate) fn inner_fields(&mut self) -> Option<&mut Vec<Field>> {
        match self {
            Self::Primitive(_) => None,
            Self::List { element: inner, .. } | Self::Map { value: inner, .. } => inner.inner_fields(),
            Self::Struct { fields } => Some(fields),
        }
    }

    fn fields(&self) -> &[Field] {
        if let Self::Struct { fields } = self { fields } else { &[] }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Primitive(primitive) => primitive.fmt(f),
            Self::List { element, .. } => write!(f, "list<{element}>"),
            Self::Map { key, value, .. } => write!(f, "map<{key}, {value}>"),
            Self::Struct { fields } => {
                let fields: Vec<String> =
                    fields.iter().map(|field| format!("{}: {}", field.name, field.kind)).collect();
                write!(f, "struct<{}>", fields.join(", "))
            }
        }
    }
}

impl Primitive {
    /// Returns the type that holds the values of both, if Iceberg can promote each to it.
    pub(crate) fn widened(self, other: Self) -> Option<Self> {
        match (self, other) {
            _ if self == other => Some(self),
            (Self::Int, Self::Long) | (Self::Long, Self::Int) => Some(Self::Long),
            (Self::Float, Self::Double) | (Self::Double, Self::Float) => Some(Self::Double),
            (Self::Decimal { precision, scale }, Self::Decimal { precision: wider, scale: same })
                if scale == same =>
            {
                Some(Self::Decimal { precision: precision.max(wider), scale })
            }
            _ => None,
        }
    }

    /// Returns the narrowest type that holds the numbers of both. A double counts as holding a long, which it does up to 2^53.
    pub(crate) fn joined(self, other: Self) -> Option<Self> {
        let is_binary_number = |it| matches!(it, Self::Int | Self::Long | Self::Float | Self::Double);
        if let Some(widened) = self.widened(other) {
            return Some(widened);
        } else if is_binary_number(self) && is_binary_number(other) {
            return Some(Self::Double);
        }
        let (own_whole, own_scale) = self.digits()?;
        let (other_whole, other_scale) = other.digits()?;
        let scale = own_scale.max(other_scale);
        let precision = own_whole.max(other_whole) + scale;
        (precision <= DECIMAL_DIGITS_MAX).then_some(Self::Decimal { precision, scale })
    }

    /// Returns the digits that an exact number can have before and after its point.
    fn digits(self) -> Option<(usize, usize)> {
        match self {
            Self::Int => Some((10, 0)),
            Self::Long => Some((19, 0)),
            Self::Decimal { precision, scale } => Some((precision.checked_sub(scale)?, scale)),
            _ => None,
        }
    }
}

impl fmt::Display for Primitive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Decimal { precision, scale } => write!(f, "decimal({precision}, {scale})"),
            Self::Fixed(bytes) => write!(f, "fixed[{bytes}]"),
            _ => f.write_str(NAMES.iter().find(|(known, _)| known == self).map_or("", |(_, name)| name)),
        }
    }
}

impl From<Primitive> for String {
    fn from(primitive: Primitive) -> Self {
        primitive.to_string()
    }
}

impl TryFrom<String> for Primitive {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let decimal = || {
            let (precision, scale) = text.strip_prefix("decimal(")?.strip_suffix(')')?.split_once(',')?;
            let precision =
                precision.trim().parse().ok().filter(|digits| (1..=DECIMAL_DIGITS_MAX).contains(digits))?;
            Some(Self::Decimal { precision, scale: scale.trim().parse().ok()? })
        };
        let fixed = || text.strip_prefix("fixed[")?.strip_suffix(']')?.parse().ok().map(Self::Fixed);
        let named = NAMES.iter().find(|(_, name)| *name == text).map(|(primitive, _)| *primitive);
        named.or_else(decimal).or_else(fixed).ok_or_else(|| format!("unsupported column type {text:.80}"))
    }
}

/// Returns the fewest bytes that hold every number of this many digits, with its sign.
pub(crate) fn decimal_bytes(precision: usize) -> usize {
    (10_i128.pow(precision as u32).ilog2() as usize + 2).div_ceil(8)
}
