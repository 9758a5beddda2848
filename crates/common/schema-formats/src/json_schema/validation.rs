//! Validates a payload by walking the graph, within a budget of steps that grows linearly with the payload.
//!
//! A step is roughly the work of applying one simple subschema to one value. Every other operation is charged its estimated cost
//! before it runs.
//!
//! A payload is refused only if it is invalid whatever the unsupported patterns would say. So such a pattern counts as a match, and
//! the keywords that turn a match into a failure (`not`, `oneOf`, `if`, `maxContains`) ignore a match that depends on it.

mod containers;

use std::collections::HashMap;

use serde_json::Value;

use super::failure::{Closest, Failure, Reason};
use super::graph::{Applicators, Graph, NodeId, ROOT, Reference, ResourceId, Type};
use super::pattern::PatternId;
use crate::error::PayloadError;

const STEPS_BASE: usize = 20_000;
/// Steps per byte for the start of a payload, and for the rest.
const STEPS_PER_EARLY_BYTE: usize = 64;
const STEPS_PER_BYTE: usize = 4;
const EARLY_BYTES: usize = 64 << 10;
/// Maximum number of subschemas that are being applied at once.
const DEPTH_MAX: usize = 300;
/// A result is cached if it took this many steps.
const CACHED_STEPS_MIN: usize = 64;
const CACHED_RESULTS_MAX: usize = 50_000;

const TOO_MUCH_WORK: &str = "the schema needs too much work for it; simplify its patterns and combinators";
const TOO_DEEP: &str = "the payload and the schema's references are nested too deeply";

pub(super) enum Verdict {
    Valid,
    Invalid(PayloadError),
    /// The payload reached a limit.
    Undecided(PayloadError),
}

pub(super) fn validate(graph: &Graph, payload: &Value, payload_bytes: usize) -> Verdict {
    // The compiler is recursive, so it runs before the walk uses the stack.
    graph.patterns.compile();
    let steps_left =
        STEPS_BASE + payload_bytes.min(EARLY_BYTES) * STEPS_PER_EARLY_BYTE + payload_bytes * STEPS_PER_BYTE;
    let mut walk = Walk::new(graph, steps_left, Vec::new());
    match (walk.apply(At { node: ROOT, value: payload, level: 0 }, None), walk.failure) {
        (Ok(()), _) => Verdict::Valid,
        (Err(Stop::Mismatch), Some(failure)) => Verdict::Invalid(failure.to_error(graph, payload)),
        (Err(_), _) => {
            Verdict::Undecided(PayloadError(format!("failed to validate the payload: {}", walk.obstacle)))
        }
    }
}

/// The details are in the [`Walk`], which keeps the frames of the recursion small.
#[derive(Clone, Copy)]
enum Stop {
    Mismatch,
    /// The walk cannot continue. Unlike a mismatch, `not` or another branch does not turn this into a success.
    Undecided,
}

type Outcome<T = ()> = Result<T, Stop>;

/// The result of a subschema whose failure does not fail the payload.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Match {
    No,
    /// It depends on an unsupported pattern.
    Maybe,
    Yes,
}

/// For each member or item of a value, whether a keyword has evaluated it. `None` if no `unevaluated…` keyword needs to know.
type Evaluated<'e> = Option<&'e mut [bool]>;

/// A subschema and the value that it is applied to.
#[derive(Clone, Copy)]
struct At<'a> {
    node: NodeId,
    value: &'a Value,
    level: usize,
}

impl<'a> At<'a> {
    fn with(self, node: NodeId) -> Self {
        Self { node, ..self }
    }

    fn child(self, node: NodeId, value: &'a Value) -> Self {
        Self { node, value, level: self.level + 1 }
    }
}

struct Walk<'a> {
    graph: &'a Graph,
    steps_left: usize,
    /// The resource of each subschema that is being applied, outermost first.
    scope: Vec<ResourceId>,
    /// Results of reference targets, by the value's address. Without it, a recursive union takes exponential time.
    cache: HashMap<(NodeId, *const Value), Result<Match, Option<Failure<'a>>>>,
    /// The latest mismatch.
    failure: Option<Failure<'a>>,
    /// Whether the innermost attempt has assumed that an unsupported pattern matches.
    is_uncertain: bool,
    /// Why the result is undecided.
    obstacle: &'static str,
}

impl<'a> Walk<'a> {
    fn new(graph: &'a Graph, steps_left: usize, scope: Vec<ResourceId>) -> Self {
        Self {
            graph,
            steps_left,
            scope,
            cache: HashMap::new(),
            failure: None,
            is_uncertain: false,
            obstacle: "",
        }
    }

    fn fail(&mut self, at: At<'a>, reason: Reason<'a>) -> Outcome {
        self.failure = Some(Failure { node: at.node, value: at.value, level: at.level, reason });
        Err(Stop::Mismatch)
    }

    fn give_up(&mut self, obstacle: &'static str) -> Stop {
        self.obstacle = obstacle;
        Stop::Undecided
    }

    fn charge(&mut self, steps: usize) -> Outcome {
        self.steps_left = self.steps_left.checked_sub(steps).ok_or_else(|| self.give_up(TOO_MUCH_WORK))?;
        Ok(())
    }

    fn apply(&mut self, at: At<'a>, evaluated: Evaluated<'_>) -> Outcome {
        self.check_value(at)?;
        let node = &self.graph.nodes[at.node];
        if node.applicators.is_none() && node.object.is_none() && node.array.is_none() {
            return Ok(());
        }
        if self.scope.len() == DEPTH_MAX {
            return Err(self.give_up(TOO_DEEP));
        }
        self.scope.push(node.resource);
        let unevaluated = match at.value {
            Value::Object(_) => node.object.as_ref().and_then(|keywords| keywords.unevaluated),
            Value::Array(_) => node.array.as_ref().and_then(|keywords| keywords.unevaluated),
            _ => None,
        };
        let outcome = match unevaluated {
            Some(unevaluated) => self.apply_with_unevaluated(at, unevaluated, evaluated),
            None => self.apply_subschemas(at, evaluated),
        };
        self.scope.pop();
        outcome
    }

    /// Checks the keywords that have no subschemas.
    fn check_value(&mut self, at: At<'a>) -> Outcome {
        self.charge(1)?;
        let node = &self.graph.nodes[at.node];
        if node.is_false {
            return self.fail(at, Reason::NotAllowed);
        }
        let found = type_of(at.value);
        if !node.types.is_empty() && !node.types.iter().any(|expected| expected.includes(found)) {
            return self.fail(at, Reason::Type);
        }
        for assertion in &node.assertions {
            self.charge(assertion.steps(at.value))?;
            if !assertion.accepts(at.value) {
                return self.fail(at, Reason::Assertion(assertion));
            }
        }
        match (node.pattern, at.value) {
            (Some(pattern), Value::String(text)) if self.search(pattern, text)? == Match::No => {
                self.fail(at, Reason::Pattern(self.graph.patterns.source(pattern)))
            }
            _ => Ok(()),
        }
    }

    fn search(&mut self, pattern: PatternId, text: &str) -> Outcome<Match> {
        let Ok(pattern) = &self.graph.patterns.compiled()[pattern] else {
            self.is_uncertain = true;
            return self.charge(1).map(|()| Match::Maybe);
        };
        self.charge(pattern.steps(text.len()))?;
        Ok(if pattern.is_match(text) { Match::Yes } else { Match::No })
    }

    fn apply_subschemas(&mut self, at: At<'a>, mut evaluated: Evaluated<'_>) -> Outcome {
        let node = &self.graph.nodes[at.node];
        match (at.value, &node.object, &node.array) {
            (Value::Object(members), Some(keywords), _) => {
                self.check_object(at, keywords, members, evaluated.as_deref_mut())?;
            }
            (Value::Array(items), _, Some(keywords)) => {
                self.check_array(at, keywords, items, evaluated.as_deref_mut())?;
            }
            _ => {}
        }
        match &node.applicators {
            Some(keywords) => self.apply_in_place(at, keywords, evaluated),
            None => Ok(()),
        }
    }

    fn apply_in_place(
        &mut self,
        at: At<'a>,
        keywords: &Applicators,
        mut evaluated: Evaluated<'_>,
    ) -> Outcome {
        for reference in &keywords.references {
            self.follow(at, reference, evaluated.as_deref_mut())?;
        }
        for &part in &keywords.all_of {
            self.apply(at.with(part), evaluated.as_deref_mut())?;
        }
        for (branches, is_exclusive) in [(&keywords.any_of, false), (&keywords.one_of, true)] {
            if !branches.is_empty() {
                self.choose(at, branches, is_exclusive, evaluated.as_deref_mut())?;
            }
        }
        if let Some(not) = keywords.not
            && self.attempt(at.with(not), None)? == Match::Yes
        {
            return self.fail(at, Reason::Not);
        }
        let Some(condition) = keywords.condition else { return Ok(()) };
        let consequence = match self.attempt(at.with(condition), evaluated.as_deref_mut())? {
            Match::Yes => keywords.then,
            Match::No => keywords.otherwise,
            Match::Maybe => {
                evaluated.unwrap_or_default().fill(true);
                return Ok(());
            }
        };
        consequence.map_or(Ok(()), |consequence| self.apply(at.with(consequence), evaluated))
    }

    fn follow(&mut self, at: At<'a>, reference: &Reference, evaluated: Evaluated<'_>) -> Outcome {
        let mut target = reference.target;
        if let Some(anchor) = &reference.dynamic_anchor {
            self.charge(self.scope.len() + anchor.len() / 32)?;
            let targets = &self.graph.dynamic_anchors[anchor];
            target = self.scope.iter().find_map(|resource| targets.get(resource)).copied().unwrap_or(target);
        }
        // With dynamic references, a result also depends on the scope.
        if evaluated.is_some() || !self.graph.dynamic_anchors.is_empty() {
            return self.apply(at.with(target), evaluated);
        }
        let key = (target, std::ptr::from_ref(at.value));
        let result = if let Some(&cached) = self.cache.get(&key) {
            self.charge(1)?;
            cached
        } else {
            let steps_before = self.steps_left;
            let result = match self.attempt(at.with(target), None)? {
                Match::No => Err(self.failure),
                found => Ok(found),
            };
            if steps_before - self.steps_left >= CACHED_STEPS_MIN && self.cache.len() < CACHED_RESULTS_MAX {
                self.cache.insert(key, result);
            }
            result
        };
        self.is_uncertain |= matches!(result, Ok(Match::Maybe));
        result.map(drop).map_err(|failure| {
            self.failure = failure;
            Stop::Mismatch
        })
    }

    /// Applies a subschema that may fail. It marks members as evaluated only if it does not.
    fn attempt(&mut self, at: At<'a>, evaluated: Evaluated<'_>) -> Outcome<Match> {
        let mut marks = evaluated.as_deref().map(<[bool]>::to_vec);
        self.charge(marks.as_ref().map_or(0, |marks| 1 + marks.len() / 64))?;
        let was_uncertain = std::mem::take(&mut self.is_uncertain);
        let found = match self.apply(at, marks.as_deref_mut()) {
            Ok(()) if self.is_uncertain => Match::Maybe,
            Ok(()) => Match::Yes,
            Err(Stop::Mismatch) => Match::No,
            Err(undecided) => return Err(undecided),
        };
        self.is_uncertain = was_uncertain || found == Match::Maybe;
        if let (Some(evaluated), Some(marks)) = (evaluated, marks.filter(|_| found != Match::No)) {
            evaluated.copy_from_slice(&marks);
        }
        Ok(found)
    }

    /// Checks `anyOf`, or `oneOf` if `is_exclusive`.
    fn choose(
        &mut self,
        at: At<'a>,
        branches: &[NodeId],
        is_exclusive: bool,
        mut evaluated: Evaluated<'_>,
    ) -> Outcome {
        let (mut matched, mut may_match) = (None, false);
        let mut closest = Closest::default();
        for (index, &branch) in branches.iter().enumerate() {
            match (self.attempt(at.with(branch), evaluated.as_deref_mut())?, matched) {
                (Match::Yes, _) if !is_exclusive && evaluated.is_none() => return Ok(()),
                (Match::Yes, Some(first)) if is_exclusive => {
                    return self.fail(at, Reason::SeveralBranches(first, index));
                }
                (Match::Yes, _) => matched = Some(index),
                (Match::Maybe, _) => may_match = true,
                (Match::No, _) => closest.offer(self.failure.as_ref()),
            }
        }
        if matched.is_some() || may_match {
            return Ok(());
        }
        if closest.is_tied {
            return self.fail(at, Reason::NoBranch);
        }
        self.failure = closest.failure;
        Err(Stop::Mismatch)
    }
}

fn type_of(value: &Value) -> Type {
    match value {
        Value::Null => Type::Null,
        Value::Bool(_) => Type::Boolean,
        Value::Number(number) if number.as_f64().is_some_and(|number| number.fract() == 0.0) => Type::Integer,
        Value::Number(_) => Type::Number,
        Value::String(_) => Type::String,
        Value::Array(_) => Type::Array,
        Value::Object(_) => Type::Object,
    }
}
