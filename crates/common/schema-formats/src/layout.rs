//! The top-level fields of a schema and their types, for converting untyped text such as CSV.

/// The outermost type of a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Layout {
    Record {
        fields: Vec<Field>,
        /// Whether a record may have other fields too.
        is_open: bool,
    },
    /// Any other type, with its alternatives.
    Value(Vec<ValueType>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    pub name: String,
    /// The alternatives. Empty if the schema does not restrict the type.
    pub types: Vec<ValueType>,
}

/// A type, by the JSON that [`Schema::encode`](crate::Schema::encode) expects for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueType {
    Null,
    Boolean,
    Integer,
    Float,
    Double,
    /// A JSON number that is stored as it is written.
    Number,
    /// A number in a string.
    Decimal,
    String,
    /// A string with a restricted form, such as an enum's symbol.
    Symbol,
    /// Days since the epoch.
    Date,
    /// Units since midnight.
    TimeOfDay {
        unit_ns: i64,
    },
    /// Units since the epoch.
    Timestamp {
        unit_ns: i64,
    },
    /// An RFC 3339 string.
    TimestampText,
    /// An object or an array.
    Nested,
}
