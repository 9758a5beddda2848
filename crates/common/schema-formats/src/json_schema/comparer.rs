//! Drives the compatibility check: which pairs of subschemas are compared, and within which limits.
//!
//! The rules approximate "the reader accepts everything that the writer accepts" the way Confluent does. They queue the pairs that
//! must also be compatible, so only a choice between branches (a probe) uses the stack.

use std::collections::{HashSet, VecDeque};
use std::fmt::Arguments;

use super::graph::{Graph, Node, ROOT};
use super::shape::{Facet, View};
use crate::comparison::{Comparison, Difference, Policy};

const STEPS_MAX: usize = 2_000_000;
/// Steps for remembering a pair. They limit the memory.
const PAIR_STEPS: usize = 8;
/// Maximum nesting of probes.
const DEPTH_MAX: usize = 200;
/// Differences after which the check stops.
const ERRORS_MAX: usize = 100;

/// A reader's and a writer's subschema.
type Pair<'a> = (View<'a>, View<'a>);
/// The identity of a pair. It uses addresses, because `not` swaps the two schemas.
type Key = [(*const Node, Facet); 2];

fn key((reader, writer): Pair<'_>) -> Key {
    [reader, writer].map(|view| (std::ptr::from_ref(view.node()), view.facet))
}

pub(super) fn compare(reader: &Graph, writer: &Graph, policy: Policy) -> Comparison {
    let mut comparer = Comparer { policy, steps_left: STEPS_MAX, ..Comparer::default() };
    comparer.require(View::new(reader, ROOT), View::new(writer, ROOT));
    let mut visited = HashSet::new();
    while let Some((reader, writer)) = comparer.queue.pop_front() {
        if comparer.result.errors.len() < ERRORS_MAX
            && comparer.charge(1)
            && visited.insert(key((reader, writer)))
        {
            comparer.apply_rules(reader, writer);
        }
    }
    if comparer.is_exhausted {
        let difference = Difference {
            kind: "SCHEMA_TOO_COMPLEX",
            path: "#".to_owned(),
            description: "the schemas are too complex to compare".to_owned(),
            remedy: "use fewer or less deeply nested unions and references, or set the compatibility to NONE"
                .to_owned(),
        };
        return Comparison { errors: vec![difference], warnings: Vec::new() };
    }
    comparer.result
}

#[derive(Default)]
pub(super) struct Comparer<'a> {
    pub(super) policy: Policy,
    result: Comparison,
    /// The pairs that the current probe, or the check itself, has yet to compare.
    queue: VecDeque<Pair<'a>>,
    /// Number of probes in progress.
    depth: usize,
    has_probe_failed: bool,
    /// The pairs that probes found compatible or are still comparing. Assuming the latter ends recursion.
    assumed: HashSet<Key>,
    /// `assumed` in order of insertion. A failed probe withdraws its entries, which may rest on a wrong assumption.
    trail: Vec<Key>,
    incompatible: HashSet<Key>,
    steps_left: usize,
    is_exhausted: bool,
}

impl<'a> Comparer<'a> {
    /// Pays for work. Returns false if the caller should stop, because of the limit or because the current probe has failed.
    pub(super) fn charge(&mut self, steps: usize) -> bool {
        self.is_exhausted |= steps > self.steps_left;
        self.steps_left = self.steps_left.saturating_sub(steps);
        !self.is_exhausted && !self.has_probe_failed
    }

    /// Pays for looking up or comparing a text.
    pub(super) fn charge_text(&mut self, text: &str) -> bool {
        self.charge(1 + text.len() / 64)
    }

    /// Follows references and unwraps combinators with one branch.
    pub(super) fn simplify(&mut self, mut view: View<'a>) -> View<'a> {
        // Each subschema takes at most two steps, unless a stored schema's references form a cycle.
        for _ in 0..=2 * view.graph.nodes.len() {
            self.charge(1);
            match view.simplified() {
                Some(simpler) if !self.is_exhausted => view = simpler,
                _ => return view,
            }
        }
        self.is_exhausted = true;
        view
    }

    /// Requires that another pair is compatible too.
    pub(super) fn require(&mut self, reader: View<'a>, writer: View<'a>) {
        if self.charge(PAIR_STEPS) {
            let pair = (self.simplify(reader), self.simplify(writer));
            self.queue.push_back(pair);
        }
    }

    /// Returns whether a pair is compatible, without reporting its differences.
    pub(super) fn probe(&mut self, reader: View<'a>, writer: View<'a>) -> bool {
        let (reader, writer) = (self.simplify(reader), self.simplify(writer));
        self.is_exhausted |= self.depth == DEPTH_MAX;
        if !self.charge(1) {
            return false;
        }
        let outer_queue = std::mem::take(&mut self.queue);
        let trail_start = self.trail.len();
        self.depth += 1;
        let mut next = Some((reader, writer));
        while let Some(pair) = next.filter(|_| self.charge(1)) {
            if is_leaf(pair) {
                self.apply_rules(pair.0, pair.1);
            } else if self.incompatible.contains(&key(pair)) {
                self.has_probe_failed = true;
            } else if self.assumed.insert(key(pair)) {
                self.trail.push(key(pair));
                self.charge(PAIR_STEPS);
                self.apply_rules(pair.0, pair.1);
            }
            next = self.queue.pop_front();
        }
        self.depth -= 1;
        self.queue = outer_queue;
        let has_failed = std::mem::take(&mut self.has_probe_failed);
        if has_failed && self.trail.len() > trail_start {
            for pair in self.trail.drain(trail_start..) {
                self.assumed.remove(&pair);
            }
            self.incompatible.insert(key((reader, writer)));
        }
        !has_failed
    }

    pub(super) fn is_probing(&self) -> bool {
        self.depth > 0
    }

    /// Reports a difference. A probe only fails, without formatting the texts.
    pub(super) fn refuse(
        &mut self,
        kind: &'static str,
        at: View<'a>,
        description: Arguments<'_>,
        remedy: Arguments<'_>,
    ) {
        if self.is_probing() {
            self.has_probe_failed = true;
        } else if self.result.errors.len() < ERRORS_MAX {
            let (description, remedy) = (description.to_string(), remedy.to_string());
            self.result.error(Difference { kind, path: at.path(), description, remedy });
        }
    }

    /// Reports a constraint that the rules ignore, although the reader may refuse existing data because of it.
    pub(super) fn warn(&mut self, kind: &'static str, at: View<'a>, constraint: Arguments<'_>) {
        if !self.is_probing() && self.result.warnings.len() < ERRORS_MAX {
            let description = format!("only the reader {constraint}, so it may refuse existing data");
            let remedy = "check that existing records satisfy it".to_owned();
            self.result.warn(Difference { kind, path: at.path(), description, remedy });
        }
    }

    fn apply_rules(&mut self, reader: View<'a>, writer: View<'a>) {
        match (reader.facet, writer.facet) {
            (Facet::Anything, _) | (_, Facet::Nothing) => {}
            (r, w) if is_combinator(r) || is_combinator(w) => self.compare_combinators(reader, writer),
            (Facet::Type(r), Facet::Type(w)) if r.includes(w) => self.compare_type(r, reader, writer),
            (Facet::Enum, Facet::Enum) => self.compare_enums(reader, writer),
            (Facet::Const, Facet::Const) => self.compare_constants(reader, writer),
            (Facet::Not, Facet::Not) => self.compare_negations(reader, writer),
            // Confluent does not look into conditions.
            (Facet::Conditional, Facet::Conditional) => {}
            _ => self.refuse(
                "TYPE_CHANGED",
                reader,
                format_args!("the reader has {reader} where the writer has {writer}"),
                format_args!("keep the type, or let the reader accept both with anyOf"),
            ),
        }
    }
}

fn is_combinator(facet: Facet) -> bool {
    facet.is_union() || facet.is_intersection()
}

/// Returns whether a pair leads to no other pairs, so that it need not be remembered.
fn is_leaf((reader, writer): Pair<'_>) -> bool {
    let has_subschemas = |view: View<'_>| view.node().object.is_some() || view.node().array.is_some();
    let is_leaf =
        |view: View<'_>| !is_combinator(view.facet) && view.facet != Facet::Not && !has_subschemas(view);
    is_leaf(reader) && is_leaf(writer)
}
