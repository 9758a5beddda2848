//! The full type of a payload, in terms that all three formats share. It describes the [events](crate::value) of a visit.

/// Deeper types are [`Shape::Json`].
const DEPTH_MAX: usize = 16;
/// After this many members, the remaining nested types are [`Shape::Json`]. A short schema can expand exponentially.
const MEMBERS_MAX: usize = 2_000;

/// Any value may also be null.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shape {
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
    Timestamp {
        is_local: bool,
    },
    Uuid,
    String,
    Bytes,
    /// A value without a fixed structure: its type is recursive, empty, untyped or too large.
    Json,
    List(Box<Shape>),
    /// The shapes of the keys and of the values.
    Map(Box<Shape>, Box<Shape>),
    Struct(Vec<Member>),
    /// One of several branches, by the name in [`Event::Branch`](crate::value::Event::Branch). JSON has no such event, and its branches
    /// are named `boolean`, `number`, `string`, `array` and `object`.
    Union(Vec<Member>),
    Annotated(Box<Annotated>),
}

/// A value that stands for another type than the one that encodes it, such as a date in an integer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Annotated {
    pub encoded: Shape,
    pub meant: Shape,
    /// The unit of a number that stands for a time.
    pub unit_ns: Option<i64>,
}

impl Shape {
    /// A decimal whose digits only its values show.
    pub const ANY_DECIMAL: Self = Self::Decimal { precision: usize::MAX, scale: 0 };

    #[must_use]
    pub fn meaning(self, meant: Self, unit_ns: Option<i64>) -> Self {
        Self::Annotated(Box::new(Annotated { encoded: self, meant, unit_ns }))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    pub name: String,
    pub aliases: Vec<String>,
    pub shape: Shape,
}

impl Member {
    #[must_use]
    pub fn new(name: &str, shape: Shape) -> Self {
        Self { name: name.to_owned(), aliases: Vec::new(), shape }
    }
}

/// Bounds the expansion of a graph of types into a tree.
#[derive(Default)]
pub(crate) struct Expansion {
    /// The nested types that enclose the current one.
    path: Vec<usize>,
    members: usize,
}

impl Expansion {
    /// Expands the nested type `id`, which has this many members, unless it encloses itself or a limit is reached.
    pub(crate) fn nested(
        &mut self,
        id: usize,
        members: usize,
        expand: impl FnOnce(&mut Self) -> Shape,
    ) -> Shape {
        if members == 0
            || self.path.contains(&id)
            || self.path.len() >= DEPTH_MAX
            || self.members >= MEMBERS_MAX
        {
            return Shape::Json;
        }
        self.members += members;
        self.path.push(id);
        let shape = expand(self);
        self.path.pop();
        shape
    }
}
