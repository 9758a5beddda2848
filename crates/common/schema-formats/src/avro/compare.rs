//! Decides which pairs of types are compatible.
//!
//! Every pair that is reached counts as compatible until it is shown not to be, which settles recursive types. A failure
//! then spreads to the pairs that relied on it, and a reader's union moves on to its next candidate branch. Each pair is
//! expanded once and fails at most once. There is no recursion, so chains of named types can have any length.

use std::collections::HashMap;
use std::mem;

use super::rules::{Finding, Pair, Rules};
use super::types::Graph;

/// Steps allowed beyond one for each byte of the two schemas. Related schemas need far fewer, but the number of pairs can
/// be the product of the numbers of types.
const SPARE_STEPS: usize = 400_000;
/// Steps charged for the memory of a pair.
const STEPS_PER_PAIR: usize = 8;

/// The work limit was exceeded.
pub(super) struct TooComplex;

/// The outcome for every pair that the comparison reached.
pub(super) struct Verdicts<'a> {
    pub(super) rules: Rules<'a>,
    states: HashMap<Pair, State>,
}

#[derive(Default)]
struct State {
    has_failed: bool,
    /// For a choice, the number of the candidate on which it relies.
    candidate: usize,
    /// The pairs that rely on this one.
    dependents: Vec<Pair>,
}

enum Event {
    Reached(Pair),
    /// A pair on which this one relied has failed.
    InnerFailed(Pair),
}

struct Solver<'a> {
    rules: Rules<'a>,
    states: HashMap<Pair, State>,
    events: Vec<Event>,
    steps_left: usize,
}

pub(super) fn compare<'a>(reader: &'a Graph, writer: &'a Graph) -> Result<Verdicts<'a>, TooComplex> {
    let root = Pair { reader: reader.root, writer: writer.root };
    let mut solver = Solver {
        rules: Rules::new(reader, writer),
        states: HashMap::from([(root, State::default())]),
        events: vec![Event::Reached(root)],
        steps_left: SPARE_STEPS + reader.text_bytes + writer.text_bytes,
    };
    while let Some(event) = solver.events.pop() {
        match event {
            Event::Reached(pair) if solver.rules.is_choice(pair) => {
                solver.charge(solver.rules.index_cost(pair.reader))?;
                solver.rules.index_branches(pair.reader);
                solver.try_candidate(pair, 0)?;
            }
            Event::Reached(pair) => solver.expand(pair)?,
            Event::InnerFailed(pair) if solver.rules.is_choice(pair) => {
                let next = solver.state(pair).candidate + 1;
                solver.try_candidate(pair, next)?;
            }
            Event::InnerFailed(pair) => solver.fail(pair),
        }
    }
    Ok(Verdicts { rules: solver.rules, states: solver.states })
}

impl Verdicts<'_> {
    /// Returns the candidate that reads the writer's type, or else the likeliest one, whose differences explain the failure.
    pub(super) fn chosen(&self, choice: Pair) -> Option<Pair> {
        let state = self.states.get(&choice)?;
        self.rules.candidate(choice, if state.has_failed { 0 } else { state.candidate })
    }
}

impl Solver<'_> {
    fn charge(&mut self, steps: usize) -> Result<(), TooComplex> {
        self.steps_left = self.steps_left.checked_sub(steps).ok_or(TooComplex)?;
        Ok(())
    }

    fn state(&mut self, pair: Pair) -> &mut State {
        self.states.entry(pair).or_default()
    }

    /// Follows all inner pairs even after a problem, so that every difference can be reported.
    fn expand(&mut self, pair: Pair) -> Result<(), TooComplex> {
        let (findings, steps) = self.rules.findings(pair);
        self.charge(steps)?;
        for finding in findings {
            match finding {
                Finding::Problem(_) => self.fail(pair),
                Finding::Inner(_, inner) => self.rely(pair, inner)?,
            }
        }
        Ok(())
    }

    fn try_candidate(&mut self, choice: Pair, number: usize) -> Result<(), TooComplex> {
        self.state(choice).candidate = number;
        match self.rules.candidate(choice, number) {
            Some(candidate) => self.rely(choice, candidate)?,
            None => self.fail(choice),
        }
        Ok(())
    }

    fn rely(&mut self, outer: Pair, inner: Pair) -> Result<(), TooComplex> {
        self.charge(1)?;
        if !self.states.contains_key(&inner) {
            self.charge(STEPS_PER_PAIR)?;
            self.events.push(Event::Reached(inner));
        }
        let state = self.state(inner);
        if state.has_failed {
            self.events.push(Event::InnerFailed(outer));
        } else {
            state.dependents.push(outer);
        }
        Ok(())
    }

    fn fail(&mut self, pair: Pair) {
        let state = self.state(pair);
        state.has_failed = true;
        let dependents = mem::take(&mut state.dependents);
        self.events.extend(dependents.into_iter().map(Event::InnerFailed));
    }
}
