//! Describes the differences that a comparison found.

use std::collections::HashSet;

use super::compare::Verdicts;
use super::rules::{Finding, Pair, Problem, Step, can_alias, promotions};
use super::short::{list, short};
use super::types::{Graph, Kind, Logical, Type};
use crate::comparison::{Comparison, DIFFERENCES_MAX, Difference};

/// Number of the innermost segments that a path shows.
const PATH_SEGMENTS_MAX: usize = 16;

/// A difference without its path: kind, description and remedy.
type Explanation = (&'static str, String, String);

/// The last segment of a path, and the index of the segment before it.
struct Place<'a> {
    outer: Option<usize>,
    segment: Segment<'a>,
}

enum Segment<'a> {
    Field(&'a str),
    Items,
    Values,
    Branch(&'a str),
}

struct Report<'a, 'v> {
    verdicts: &'v Verdicts<'a>,
    places: Vec<Place<'a>>,
    comparison: Comparison,
}

/// A pair to describe.
#[derive(Clone, Copy)]
struct Visit {
    pair: Pair,
    /// Index in `places`, or `None` at the root.
    place: Option<usize>,
    /// Whether the writer's type is a branch of a union.
    is_branch: bool,
}

/// Lists the differences. One inside a named type is listed once, at the type's first use.
pub(super) fn differences(verdicts: &Verdicts<'_>) -> Comparison {
    let root = Pair { reader: verdicts.rules.reader.root, writer: verdicts.rules.writer.root };
    let mut report = Report { verdicts, places: Vec::new(), comparison: Comparison::default() };
    let mut visited = HashSet::new();
    let mut pending = vec![Visit { pair: root, place: None, is_branch: false }];
    while let Some(visit) = pending.pop() {
        if !visited.insert(visit.pair) {
            continue;
        }
        if verdicts.rules.is_choice(visit.pair) {
            pending.extend(report.choice(visit));
        } else {
            pending.extend(report.findings(visit).into_iter().rev());
        }
    }
    report.comparison
}

pub(super) fn too_complex(reader: &Graph) -> Comparison {
    let difference = Difference {
        kind: "SCHEMA_TOO_COMPLEX",
        path: root_name(reader).to_owned(),
        description: "the comparison exceeded its work limit".to_owned(),
        remedy: "give the types in each union distinct names and keep them, or use a new subject".to_owned(),
    };
    Comparison { errors: vec![difference], warnings: Vec::new() }
}

fn root_name(graph: &Graph) -> &str {
    graph[graph.root].named.as_ref().map_or("(root)", |named| &named.name.simple)
}

impl<'a> Report<'a, '_> {
    fn types(&self, pair: Pair) -> (&'a Type, &'a Type) {
        (&self.verdicts.rules.reader[pair.reader], &self.verdicts.rules.writer[pair.writer])
    }

    fn choice(&mut self, visit: Visit) -> Option<Visit> {
        let (union, written) = self.types(visit.pair);
        let Some(pair) = self.verdicts.chosen(visit.pair) else {
            self.error(visit.place, || missing_branch(written));
            return None;
        };
        // The path names the branch, unless it is merely the value of an optional field.
        let reader = self.verdicts.rules.reader;
        let is_other = |at: &usize| *at != pair.reader && !matches!(reader[*at].kind, Kind::Null);
        let is_one_of_many =
            matches!(&union.kind, Kind::Union(all) if all.len() > 2 || all.iter().any(is_other));
        let place = match &reader[pair.reader].named {
            Some(named) if is_one_of_many => self.enter(visit.place, Segment::Branch(&named.full_name)),
            _ => visit.place,
        };
        Some(Visit { pair, place, is_branch: false })
    }

    /// Reports the pair's own differences, and returns its inner pairs.
    fn findings(&mut self, visit: Visit) -> Vec<Visit> {
        let (reader, writer) = self.types(visit.pair);
        let mut inner = Vec::new();
        let mut has_problem = false;
        for finding in self.verdicts.rules.findings(visit.pair).0 {
            match finding {
                Finding::Problem(problem) => {
                    has_problem = true;
                    let place = match problem {
                        Problem::MissingDefault(field) | Problem::AmbiguousField(field, _) => {
                            self.enter(visit.place, Segment::Field(&field.name))
                        }
                        _ => visit.place,
                    };
                    self.error(place, || explain(&problem, reader, writer, visit.is_branch));
                }
                Finding::Inner(step, pair) => {
                    let place = match step {
                        Step::Field(name) => self.enter(visit.place, Segment::Field(name)),
                        Step::Items => self.enter(visit.place, Segment::Items),
                        Step::Values => self.enter(visit.place, Segment::Values),
                        Step::WriterBranch => visit.place,
                    };
                    inner.push(Visit { pair, place, is_branch: matches!(step, Step::WriterBranch) });
                }
            }
        }
        if !has_problem
            && !matches!(writer.kind, Kind::Union(_))
            && self.comparison.warnings.len() < DIFFERENCES_MAX
            && let Some(change) = logical_change(reader.logical.as_deref(), writer.logical.as_deref())
        {
            self.comparison.warn(self.difference(visit.place, change));
        }
        inner
    }

    fn enter(&mut self, outer: Option<usize>, segment: Segment<'a>) -> Option<usize> {
        self.places.push(Place { outer, segment });
        Some(self.places.len() - 1)
    }

    fn error(&mut self, place: Option<usize>, explain: impl FnOnce() -> Explanation) {
        if self.comparison.errors.len() < DIFFERENCES_MAX {
            self.comparison.error(self.difference(place, explain()));
        }
    }

    fn difference(&self, mut place: Option<usize>, (kind, description, remedy): Explanation) -> Difference {
        let mut segments = Vec::new();
        while let Some(at) = place.filter(|_| segments.len() < PATH_SEGMENTS_MAX) {
            segments.push(match self.places[at].segment {
                Segment::Field(name) => format!(".{}", short(&name)),
                Segment::Items => "[]".to_owned(),
                Segment::Values => "{}".to_owned(),
                Segment::Branch(name) => format!("<{}>", short(&name)),
            });
            place = self.places[at].outer;
        }
        let omitted = if place.is_some() { "…" } else { "" };
        segments.push(format!("{}{omitted}", root_name(self.verdicts.rules.reader)));
        segments.reverse();
        Difference { kind, path: segments.concat(), description, remedy }
    }
}

/// Returns a phrase such as `int` or `record shop.Order`.
fn phrase(of: &Type) -> String {
    match &of.named {
        Some(named) => format!("{} {}", of.kind.keyword(), named.name),
        None => of.kind.keyword().to_owned(),
    }
}

fn missing_branch(written: &Type) -> Explanation {
    let name = written.full_name();
    let alias =
        if written.named.is_some() { ", or to the aliases of the branch that replaces it" } else { "" };
    (
        "MISSING_UNION_BRANCH",
        format!("the reader's union has no branch for the writer's {}", phrase(written)),
        format!("add {name} to the reader's union{alias}"),
    )
}

fn explain(problem: &Problem<'_>, reader: &Type, writer: &Type, is_branch: bool) -> Explanation {
    match problem {
        Problem::Type if is_branch => (
            "TYPE_MISMATCH",
            format!(
                "the reader's {} cannot read the branch {} of the writer's union",
                phrase(reader),
                phrase(writer)
            ),
            format!("make the reader's type a union that includes {}", writer.full_name()),
        ),
        Problem::Type => (
            "TYPE_MISMATCH",
            format!("the reader's {} cannot read the writer's {}", phrase(reader), phrase(writer)),
            format!(
                "use {} or a union with it in the reader, or add a new field with a default instead",
                list([writer.full_name()].into_iter().chain(promotions(&writer.kind).iter().copied()))
            ),
        ),
        Problem::Name { reader, writer } => (
            "NAME_MISMATCH",
            format!("the reader's type is named {reader} and the writer's {writer}"),
            match can_alias(reader, writer) {
                true => format!("keep the name, or add \"{writer}\" to the aliases of the reader's type"),
                false => {
                    "keep the name, or change the name and the namespace in separate versions".to_owned()
                }
            },
        ),
        Problem::FixedSize { reader, writer } => (
            "FIXED_SIZE_MISMATCH",
            format!("the reader's fixed type has {reader} bytes and the writer's {writer}"),
            "keep the size, or add a new field with a default instead".to_owned(),
        ),
        Problem::MissingSymbols(symbols) => (
            "MISSING_ENUM_SYMBOLS",
            format!(
                "the reader's {} lacks the writer's symbols {}",
                phrase(reader),
                list(symbols.iter().copied())
            ),
            "add the symbols to the reader's enum, or give that enum a default".to_owned(),
        ),
        Problem::MissingDefault(field) => (
            "READER_FIELD_MISSING_DEFAULT_VALUE",
            format!("the reader's field {} has no default, and the writer lacks it", short(&field.name)),
            "give the field a default in the reader, or an alias if it was renamed".to_owned(),
        ),
        Problem::AmbiguousField(_, [first, second]) => (
            "AMBIGUOUS_FIELD_ALIAS",
            format!(
                "the reader's field matches two of the writer's fields, {} and {}",
                short(first),
                short(second)
            ),
            format!("remove the alias {} from the reader's field", short(second)),
        ),
    }
}

/// Describes a change that resolution ignores, although the reader then interprets the same bytes differently.
fn logical_change(reader: Option<&Logical>, writer: Option<&Logical>) -> Option<Explanation> {
    let name = |logical: Option<&Logical>| logical.map_or("none".to_owned(), |logical| short(&logical.name));
    let (kind, description) = match (reader, writer) {
        _ if reader == writer => return None,
        (Some(own), Some(written)) if own.name == written.name && own.scale != written.scale => (
            "DECIMAL_SCALE_CHANGED",
            format!(
                "the reader's decimal has scale {} and the writer's {}, so values are wrong by a factor of 10^{}",
                own.scale,
                written.scale,
                own.scale.abs_diff(written.scale)
            ),
        ),
        (Some(own), Some(written)) if own.name == written.name => {
            let (own, written) =
                own.precision.zip(written.precision).filter(|(own, written)| own < written)?;
            (
                "DECIMAL_PRECISION_REDUCED",
                format!(
                    "the reader's decimal has {own} digits and the writer's {written}, so values may not fit"
                ),
            )
        }
        (Some(own), Some(written))
            if without_unit(own).is_some_and(|own| without_unit(written) == Some(own)) =>
        {
            (
                "TIME_UNIT_CHANGED",
                format!(
                    "the reader has {} and the writer {}, and values are not converted",
                    name(reader),
                    name(writer)
                ),
            )
        }
        _ => (
            "LOGICAL_TYPE_CHANGED",
            format!(
                "the reader's logical type is {} and the writer's is {}, and values are not converted",
                name(reader),
                name(writer)
            ),
        ),
    };
    Some((kind, description, "keep the type, and add a new field with a default instead".to_owned()))
}

/// Returns `timestamp` for `timestamp-millis`, and so on.
fn without_unit(logical: &Logical) -> Option<&str> {
    ["-millis", "-micros", "-nanos"].into_iter().find_map(|unit| logical.name.strip_suffix(unit))
}
