//! The rules of schema resolution for one pair of types, as Java's `SchemaCompatibility` applies them.

use std::collections::{HashMap, HashSet};

use super::name::Name;
use super::types::{Enum, Field, Graph, Kind, Named, Record};

/// Number of bytes of a name whose lookup counts as one step.
const NAME_BYTES_PER_STEP: usize = 64;

/// The indexes of a type of the reader and a type of the writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pair {
    pub(super) reader: usize,
    pub(super) writer: usize,
}

/// Something that decides whether a pair is compatible.
pub(super) enum Finding<'a> {
    /// The pair is incompatible.
    Problem(Problem<'a>),
    /// The pair is compatible only if this inner pair is.
    Inner(Step<'a>, Pair),
}

pub(super) enum Problem<'a> {
    Type,
    Name {
        reader: &'a Name,
        writer: &'a Name,
    },
    FixedSize {
        reader: usize,
        writer: usize,
    },
    MissingSymbols(Vec<&'a str>),
    MissingDefault(&'a Field),
    /// The reader's field matches both of these fields of the writer.
    AmbiguousField(&'a Field, [&'a str; 2]),
}

/// The way from a pair to an inner pair.
#[derive(Clone, Copy)]
pub(super) enum Step<'a> {
    Field(&'a str),
    Items,
    Values,
    WriterBranch,
}

/// How a branch of a reader's union is found.
#[derive(PartialEq, Eq, Hash)]
enum Key<'a> {
    Keyword(&'static str),
    FullName(&'a Name),
    SimpleName(&'a str),
    Alias(&'a Name),
}

pub(super) struct Rules<'a> {
    pub(super) reader: &'a Graph,
    pub(super) writer: &'a Graph,
    /// The branches of the reader's unions that are in `indexed`.
    branches: HashMap<(usize, Key<'a>), Vec<usize>>,
    indexed: HashSet<usize>,
}

impl<'a> Rules<'a> {
    pub(super) fn new(reader: &'a Graph, writer: &'a Graph) -> Self {
        Self { reader, writer, branches: HashMap::new(), indexed: HashSet::new() }
    }

    /// Returns whether one branch of the reader suffices. Such a pair has candidates instead of findings.
    pub(super) fn is_choice(&self, pair: Pair) -> bool {
        matches!(self.reader[pair.reader].kind, Kind::Union(_))
            && !matches!(self.writer[pair.writer].kind, Kind::Union(_))
    }

    /// Prepares [`Self::candidate`] for one of the reader's unions.
    pub(super) fn index_branches(&mut self, union: usize) {
        let reader = self.reader;
        let Kind::Union(branches) = &reader[union].kind else { return };
        if !self.indexed.insert(union) {
            return;
        }
        for branch in branches {
            let mut add = |key| self.branches.entry((union, key)).or_default().push(*branch);
            match &reader[*branch].named {
                None => add(Key::Keyword(reader[*branch].kind.keyword())),
                Some(named) => {
                    add(Key::FullName(&named.name));
                    add(Key::SimpleName(&named.name.simple));
                    aliases(named).for_each(|alias| add(Key::Alias(alias)));
                }
            }
        }
    }

    /// Returns the steps that [`Self::index_branches`] would take. A named type's aliases are indexed in every union that contains it.
    pub(super) fn index_cost(&self, union: usize) -> usize {
        match &self.reader[union].kind {
            Kind::Union(branches) if !self.indexed.contains(&union) => {
                let named = branches.iter().filter_map(|branch| self.reader[*branch].named.as_ref());
                named.map(|named| named.aliases.len()).sum()
            }
            _ => 0,
        }
    }

    /// Returns one of the branches that might read the writer's type. The likeliest is number 0.
    pub(super) fn candidate(&self, pair: Pair, mut number: usize) -> Option<Pair> {
        let written = &self.writer[pair.writer];
        let keys = match written.named.as_ref().map(|named| &named.name) {
            Some(name) => vec![Key::FullName(name), Key::SimpleName(&name.simple), Key::Alias(name)],
            None => {
                let promoted = promotions(&written.kind).iter().copied();
                [written.kind.keyword()].into_iter().chain(promoted).map(Key::Keyword).collect()
            }
        };
        for branches in keys.into_iter().filter_map(|key| self.branches.get(&(pair.reader, key))) {
            match branches.get(number) {
                Some(branch) => return Some(Pair { reader: *branch, writer: pair.writer }),
                None => number -= branches.len(),
            }
        }
        None
    }

    /// Returns the findings for a pair that is not a choice, and the steps that they took.
    pub(super) fn findings(&self, pair: Pair) -> (Vec<Finding<'a>>, usize) {
        let (reader, writer) = (&self.reader[pair.reader], &self.writer[pair.writer]);
        let mut found = Findings { list: Vec::new(), steps: 0 };
        if let (Some(own), Some(written)) = (&reader.named, &writer.named)
            && reader.kind.keyword() == writer.kind.keyword()
        {
            found.names(own, written);
        }
        match (&reader.kind, &writer.kind) {
            (_, Kind::Union(branches)) => {
                branches.iter().for_each(|branch| found.inner(Step::WriterBranch, pair.reader, *branch));
            }
            (Kind::Array(reader), Kind::Array(writer)) => found.inner(Step::Items, *reader, *writer),
            (Kind::Map(reader), Kind::Map(writer)) => found.inner(Step::Values, *reader, *writer),
            (Kind::Record(reader), Kind::Record(writer)) => found.fields(reader, writer),
            (Kind::Enum(reader), Kind::Enum(writer)) => found.symbols(reader, writer),
            (&Kind::Fixed(reader), &Kind::Fixed(writer)) if reader != writer => {
                found.problem(Problem::FixedSize { reader, writer });
            }
            (reader, writer) => {
                if reader.keyword() != writer.keyword() && !promotions(writer).contains(&reader.keyword()) {
                    found.problem(Problem::Type);
                }
            }
        }
        (found.list, found.steps)
    }
}

/// Returns the other types that can read a primitive.
pub(super) fn promotions(written: &Kind) -> &'static [&'static str] {
    match written {
        Kind::Int => &["long", "float", "double"],
        Kind::Long => &["float", "double"],
        Kind::Float => &["double"],
        Kind::Bytes => &["string"],
        Kind::String => &["bytes"],
        _ => &[],
    }
}

/// Returns whether an alias of `owner` can match `name`. In Java's check, a type in a namespace has no way to name one outside all namespaces.
pub(super) fn can_alias(owner: &Name, name: &Name) -> bool {
    owner.namespace.is_empty() || !name.namespace.is_empty()
}

fn aliases(named: &Named) -> impl Iterator<Item = &Name> {
    named.aliases.iter().filter(|alias| can_alias(&named.name, alias))
}

struct Findings<'a> {
    list: Vec<Finding<'a>>,
    steps: usize,
}

impl<'a> Findings<'a> {
    fn problem(&mut self, problem: Problem<'a>) {
        self.list.push(Finding::Problem(problem));
    }

    fn inner(&mut self, step: Step<'a>, reader: usize, writer: usize) {
        self.list.push(Finding::Inner(step, Pair { reader, writer }));
    }

    fn charge(&mut self, name: &str) {
        self.steps += 1 + name.len() / NAME_BYTES_PER_STEP;
    }

    fn names(&mut self, reader: &'a Named, writer: &'a Named) {
        if reader.name.simple == writer.name.simple {
            return;
        }
        self.steps += reader.aliases.len();
        if !aliases(reader).any(|alias| *alias == writer.name) {
            self.problem(Problem::Name { reader: &reader.name, writer: &writer.name });
        }
    }

    fn fields(&mut self, reader: &'a Record, writer: &'a Record) {
        for field in &reader.fields.list {
            let names =
                [&field.name].into_iter().chain(field.aliases.iter().filter(|alias| **alias != field.name));
            names.clone().for_each(|name| self.charge(name));
            let mut matches = names.filter_map(|name| writer.fields.get(name));
            match (matches.next(), matches.next()) {
                (Some(first), Some(second)) => {
                    self.problem(Problem::AmbiguousField(field, [&first.name, &second.name]));
                }
                (Some(written), None) => self.inner(Step::Field(&field.name), field.of, written.of),
                (None, _) if field.default.is_none() => self.problem(Problem::MissingDefault(field)),
                (None, _) => {}
            }
        }
    }

    fn symbols(&mut self, reader: &'a Enum, writer: &'a Enum) {
        if let Some(default) = &reader.default {
            self.charge(default);
            if reader.symbols.get(default).is_some() {
                return;
            }
        }
        writer.symbols.names().for_each(|symbol| self.charge(symbol));
        let missing: Vec<&str> =
            writer.symbols.names().filter(|symbol| reader.symbols.get(symbol).is_none()).collect();
        if !missing.is_empty() {
            self.problem(Problem::MissingSymbols(missing));
        }
    }
}
