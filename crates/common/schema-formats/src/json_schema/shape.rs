//! The view of a subschema that the compatibility rules use.
//!
//! A rule compares one kind of constraint. A subschema with several, such as `type` beside `enum`, is therefore seen as an `allOf`
//! of its facets, and a list of types as an `anyOf`.

use std::fmt;

use super::graph::{Graph, Node, NodeId, Type};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Facet {
    /// The subschema as written. [`View::simplified`] replaces it with one of the others.
    Whole,
    Anything,
    Nothing,
    Type(Type),
    Enum,
    Const,
    Not,
    Conditional,
    /// Several facets that all apply.
    Several,
    TypeList,
    AllOf,
    AnyOf,
    OneOf,
}

impl Facet {
    pub(super) fn is_union(self) -> bool {
        matches!(self, Self::TypeList | Self::AnyOf | Self::OneOf)
    }

    pub(super) fn is_intersection(self) -> bool {
        matches!(self, Self::Several | Self::AllOf)
    }
}

/// One facet of a subschema.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub(super) graph: &'a Graph,
    id: NodeId,
    pub(super) facet: Facet,
}

impl<'a> View<'a> {
    pub(super) fn new(graph: &'a Graph, id: NodeId) -> Self {
        Self { graph, id, facet: Facet::Whole }
    }

    /// Returns another subschema of the same schema.
    pub(super) fn at(self, id: NodeId) -> Self {
        Self::new(self.graph, id)
    }

    pub(super) fn node(self) -> &'a Node {
        &self.graph.nodes[self.id]
    }

    pub(super) fn path(self) -> String {
        self.graph.path(self.id)
    }

    /// Takes one step towards a facet that a rule can compare. Returns `None` if this is one.
    pub(super) fn simplified(self) -> Option<Self> {
        let only = |ids: &[NodeId]| if let [id] = ids { Some(self.at(*id)) } else { None };
        match self.facet {
            Facet::Whole if self.node().is_false => Some(Self { facet: Facet::Nothing, ..self }),
            Facet::Whole => Some(match self.facets()[..] {
                [] => Self { facet: Facet::Anything, ..self },
                [only] => only,
                _ => Self { facet: Facet::Several, ..self },
            }),
            _ => only(self.branches()),
        }
    }

    /// Returns the branches of a union, or the parts of an intersection.
    pub(super) fn parts(self) -> Vec<Self> {
        match self.facet {
            Facet::Several => self.facets(),
            Facet::TypeList => {
                self.node().types.iter().map(|&it| Self { facet: Facet::Type(it), ..self }).collect()
            }
            _ => self.branches().iter().map(|&id| self.at(id)).collect(),
        }
    }

    fn branches(self) -> &'a [NodeId] {
        match (self.facet, &self.node().applicators) {
            (Facet::AllOf, Some(keywords)) => &keywords.all_of,
            (Facet::AnyOf, Some(keywords)) => &keywords.any_of,
            (Facet::OneOf, Some(keywords)) => &keywords.one_of,
            _ => &[],
        }
    }

    fn facets(self) -> Vec<Self> {
        let node = self.node();
        let mut facets = match node.types[..] {
            [] => node.implied_types.iter().copied().map(Facet::Type).collect(),
            [only] => vec![Facet::Type(only)],
            _ => vec![Facet::TypeList],
        };
        facets.extend(node.values.is_some().then_some(Facet::Enum));
        facets.extend(node.constant.is_some().then_some(Facet::Const));
        let mut targets = Vec::new();
        if let Some(keywords) = &node.applicators {
            facets.extend((!keywords.all_of.is_empty()).then_some(Facet::AllOf));
            facets.extend((!keywords.any_of.is_empty()).then_some(Facet::AnyOf));
            facets.extend((!keywords.one_of.is_empty()).then_some(Facet::OneOf));
            facets.extend(keywords.not.map(|_| Facet::Not));
            facets.extend(keywords.condition.map(|_| Facet::Conditional));
            targets.extend(keywords.references.iter().map(|reference| self.at(reference.target)));
        }
        facets.into_iter().map(|facet| Self { facet, ..self }).chain(targets).collect()
    }
}

impl fmt::Display for View<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list =
            |separator| self.parts().iter().map(ToString::to_string).collect::<Vec<_>>().join(separator);
        match self.facet {
            Facet::Whole => f.write_str("a $ref"),
            Facet::Anything => f.write_str("any value"),
            Facet::Nothing => f.write_str("no value"),
            Facet::Type(only) => write!(f, "type {}", only.name()),
            Facet::Enum => f.write_str("an enum"),
            Facet::Const => f.write_str("a const"),
            Facet::Not => f.write_str("a `not`"),
            Facet::Conditional => f.write_str("an `if`"),
            Facet::Several => f.write_str(&list(" with ")),
            Facet::TypeList => f.write_str(&list(" or ")),
            Facet::AllOf => f.write_str("an allOf"),
            Facet::AnyOf => f.write_str("an anyOf"),
            Facet::OneOf => f.write_str("a oneOf"),
        }
    }
}
