//! The expression tree and its evaluator, shared by `--filter` and SQL.
//!
//! The parsers bound a tree's depth, so recursion over it is safe. Evaluation cannot fail: what has no result is
//! null, and is counted for a warning.

mod arithmetic;
pub(crate) mod arrays;
mod budget;
pub(crate) mod calendar;
mod containers;
pub(crate) mod functions;
mod input;
mod paths;
mod patterns;
mod text;
mod typed;
pub(crate) mod warnings;
mod zones;

use std::cmp::Ordering;

pub(crate) use arithmetic::Arithmetic;
pub(crate) use budget::Budget;
pub(crate) use functions::Function;
pub use input::Decoded;
pub(crate) use input::{Input, Part, Warning};
pub(crate) use paths::{Path, Paths, Root, Step};
pub(crate) use patterns::{Pattern, Patterns};
pub(crate) use warnings::WarningCounts;
pub(crate) use zones::Zone;

use crate::Value;
use crate::time::date_time_ns;
use crate::value::number_in;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Expr {
    Literal(Value<'static>),
    Part(Part),
    /// A field of the record's key or value, by its index in [`Paths`].
    Field(usize),
    /// A key or an aggregate of a group, by its index in [`Input::columns`].
    Column(usize),
    /// The current element of an array: that of `unnest` at level 0, and those of nested lambdas above.
    Element(usize),
    Call(Op, Vec<Expr>),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Op {
    And,
    Or,
    Not,
    /// A comparison, which is null if an operand is.
    Compare(Comparison),
    /// `is not distinct from`.
    Same,
    /// `is true` or `is false`.
    Is(bool),
    /// The operand, the lower and the upper bound.
    Between,
    /// The operand, and then the list.
    In {
        /// Whether the list has only literals, in their total order.
        is_sorted: bool,
    },
    /// Pairs of a condition and a result, and then the default. With an operand, which comes first, the
    /// conditions are values to compare it with.
    Case {
        has_operand: bool,
    },
    Coalesce,
    /// A comparison with `any` or `all` elements of the second operand.
    Quantified {
        how: Comparison,
        needs_all: bool,
    },
    /// The elements of an array for which a lambda is true. The number is the level of its [`Expr::Element`].
    Filter(usize),
    /// The results of a lambda for the elements of an array.
    Transform(usize),
    /// Converts an instant to the local time of the zone.
    ToLocal(Zone),
    FromLocal(Zone),
    Arithmetic(Arithmetic),
    Path(Vec<Step>),
    Regex(Pattern),
    /// The text that the group with this number matches.
    Capture(Pattern, usize),
    Function(&'static Function),
    /// An operand of `--filter` as a condition: anything but null and false is true.
    Exists,
    /// The regular expression of `--filter`, which sees objects and arrays in a normal form.
    Matches(Pattern),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

impl Comparison {
    fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Equal => order.is_eq(),
            Self::NotEqual => order.is_ne(),
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
        }
    }

    pub(crate) fn is_equality(self) -> bool {
        matches!(self, Self::Equal | Self::NotEqual)
    }

    /// Values that cannot be compared are unequal, and their order is unknown.
    fn of(self, a: &Value<'_>, b: &Value<'_>, input: &Input<'_>) -> Option<bool> {
        match (a, b) {
            (Value::Null, _) | (_, Value::Null) => return None,
            (Value::Json(_), Value::Json(_)) if self.is_equality() => {
                return Some(containers::are_equal(a, b, &input.budget)? == (self == Self::Equal));
            }
            (Value::Text(x), Value::Text(y)) if !self.is_equality() => {
                let numeric = number_in(y).and_then(|y| number_in(x)?.compare(&y));
                if numeric.is_some_and(|order| self.holds(order) != self.holds(x.cmp(y))) {
                    input.warn(Warning::NumbersAsText);
                }
            }
            _ if a.is_unit_ambiguous(b) || b.is_unit_ambiguous(a) => input.warn(Warning::AmbiguousUnit),
            _ => {}
        }
        let Some(order) = a.compare(b) else {
            input.warn(Warning::Incomparable);
            return self.is_equality().then_some(self == Self::NotEqual);
        };
        Some(self.holds(order))
    }
}

impl Expr {
    /// Returns the expression for a field of `root`.
    pub(crate) fn path(root: Self, steps: &[Step], paths: &mut Paths) -> Self {
        let (root, start) = match (root, steps) {
            (root, []) => return root,
            (Self::Part(Part::Key), _) => (Root::Key, &[][..]),
            (Self::Part(Part::Value), _) => (Root::Value, &[][..]),
            (Self::Field(index), _) => (paths.0[index].root, &paths.0[index].steps[..]),
            (Self::Part(Part::Headers), [Step::Field(name), rest @ ..]) => {
                return Self::path(Self::Part(Part::Header(name.clone())), rest, paths);
            }
            (root, _) => return Self::Call(Op::Path(steps.to_vec()), vec![root]),
        };
        let steps = [start, steps].concat();
        Self::Field(paths.add(Path { root, steps }))
    }

    pub(crate) fn evaluate<'a>(&'a self, input: &Input<'a>) -> Value<'a> {
        if input.budget.is_exhausted() {
            return Value::Null;
        }
        let value = match self {
            Self::Literal(value) => value.borrowed(),
            Self::Part(part) => input.part(part),
            Self::Field(index) => input.field(*index),
            Self::Column(index) => input.columns.get(*index).map_or(Value::Null, Value::borrowed),
            Self::Element(level) => input.element(*level),
            Self::Call(op, operands) => call(op, operands, input),
        };
        if matches!(value, Value::Float(number) if number.is_nan()) {
            input.warn(Warning::NotANumber);
            return Value::Null;
        }
        input.budget.charge(&value);
        value
    }

    pub(crate) fn is_true<'a>(&'a self, input: &Input<'a>) -> bool {
        self.evaluate(input).to_bool() == Some(true)
    }

    /// Returns whether `test` holds for the expression or one within it.
    pub(crate) fn any(&self, test: &impl Fn(&Self) -> bool) -> bool {
        test(self) || matches!(self, Self::Call(_, operands) if operands.iter().any(|it| it.any(test)))
    }
}

fn call<'a>(op: &'a Op, operands: &'a [Expr], input: &Input<'a>) -> Value<'a> {
    let at = |index: usize| operands.get(index).map_or(Value::Null, |operand| operand.evaluate(input));
    let all = operands.iter().map(|operand| operand.evaluate(input));
    match op {
        Op::And => connect(false, all.map(|value| value.to_bool())).into(),
        Op::Or => connect(true, all.map(|value| value.to_bool())).into(),
        Op::Not => at(0).to_bool().map(|value| !value).into(),
        Op::Compare(how) => how.of(&at(0), &at(1), input).into(),
        Op::Same => {
            let (a, b) = (at(0), at(1));
            Value::Bool(Comparison::Equal.of(&a, &b, input).unwrap_or(a.is_null() && b.is_null()))
        }
        Op::Is(expected) => Value::Bool(at(0).to_bool() == Some(*expected)),
        Op::Between => {
            let value = at(0);
            let low = Comparison::GreaterOrEqual.of(&value, &at(1), input);
            connect(false, [low, Comparison::LessOrEqual.of(&value, &at(2), input)].into_iter()).into()
        }
        Op::In { is_sorted } => {
            is_in(&at(0), operands.get(1..).unwrap_or_default(), *is_sorted, input).into()
        }
        Op::Case { has_operand: true } => case(Some(&at(0)), operands.get(1..).unwrap_or_default(), input),
        Op::Case { has_operand: false } => case(None, operands, input),
        Op::Coalesce => { all }.find(|value| !value.is_null()).unwrap_or(Value::Null),
        Op::Quantified { how, needs_all } => {
            let value = at(0);
            let compare = |element: Value<'_>| {
                input.budget.read(value.bytes().len()).and_then(|()| how.of(&value, &element, input))
            };
            arrays::elements(&at(1), input)
                .and_then(|elements| connect(!needs_all, elements.map(compare)))
                .into()
        }
        Op::Filter(level) | Op::Transform(level) => arrays::map(&at(0), *level, input, |element| match op {
            Op::Filter(_) => (at(1).to_bool() == Some(true)).then_some(element),
            _ => Some(at(1).into_owned()),
        }),
        Op::ToLocal(zone) => zone.to_local(&at(0), input),
        Op::FromLocal(zone) => zone.to_instant(&at(0), input),
        Op::Arithmetic(how) => {
            let arguments = [at(0), at(1)];
            how.doubt(&arguments[0], &arguments[1]).into_iter().for_each(|warning| input.warn(warning));
            or_null(how.apply(&arguments[0], &arguments[1]), &arguments, input)
        }
        Op::Path(steps) => paths::follow(at(0), steps, &input.budget).unwrap_or(Value::Null),
        Op::Regex(pattern) => at(0).to_text().and_then(|text| pattern.is_match(&text, &input.budget)).into(),
        Op::Capture(pattern, group) => {
            let captured = at(0)
                .to_text()
                .and_then(|text| Some(Value::text(pattern.capture(&text, *group, &input.budget)?)));
            captured.unwrap_or(Value::Null)
        }
        Op::Function(function) => {
            let arguments: Vec<_> = all.collect();
            let result = or_null((function.run)(&arguments, &input.budget), &arguments, input);
            if arguments[function.times.clone()].iter().any(Value::has_doubtful_unit) {
                input.warn(Warning::AmbiguousUnit);
            }
            if function.is_extreme() {
                // Gives the same warnings as `<`.
                for argument in &arguments {
                    Comparison::Less.of(argument, &result, input);
                }
            }
            result
        }
        Op::Exists => Value::Bool(!matches!(at(0), Value::Null | Value::Bool(false))),
        Op::Matches(pattern) => containers::text(&at(0), &input.budget)
            .and_then(|text| pattern.is_match(&text, &input.budget))
            .into(),
    }
}

/// Returns the result of an operation. If it has none although no argument is null, the input gets a warning.
fn or_null(result: Option<Value<'static>>, arguments: &[Value<'_>], input: &Input<'_>) -> Value<'static> {
    if result.is_none() && !arguments.iter().any(Value::is_null) {
        input.warn(Warning::Unconvertible);
    }
    result.unwrap_or(Value::Null)
}

/// Evaluates `and` (where false is `decisive`) or `or` in three-valued logic.
fn connect(decisive: bool, conditions: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut result = Some(!decisive);
    for condition in conditions {
        match condition {
            Some(value) if value == decisive => return condition,
            Some(_) => {}
            None => result = None,
        }
    }
    result
}

fn is_in<'a>(value: &Value<'_>, list: &'a [Expr], is_sorted: bool, input: &Input<'a>) -> Option<bool> {
    let has_same_type = |item: Option<&Expr>| {
        matches!(
            (item, value),
            (Some(Expr::Literal(Value::Int(_))), Value::Int(_))
                | (Some(Expr::Literal(Value::Text(_))), Value::Text(_))
        )
    };
    // Different texts can spell the same time.
    let is_time = || matches!(value, Value::Text(text) if date_time_ns(text).is_some());
    if is_sorted && !is_time() && has_same_type(list.first()) && has_same_type(list.last()) {
        return Some(list.binary_search_by(|item| item.evaluate(input).total_cmp(value)).is_ok());
    }
    let compare = |item: &'a Expr| {
        input.budget.read(value.bytes().len())?;
        Comparison::Equal.of(value, &item.evaluate(input), input)
    };
    connect(true, list.iter().map(compare))
}

fn case<'a>(operand: Option<&Value<'_>>, branches: &'a [Expr], input: &Input<'a>) -> Value<'a> {
    let (pairs, default) = branches.as_chunks::<2>();
    let taken = pairs.iter().find(|[condition, _]| match operand {
        Some(operand) => {
            input.budget.read(operand.bytes().len()).is_some()
                && Comparison::Equal.of(operand, &condition.evaluate(input), input) == Some(true)
        }
        None => condition.is_true(input),
    });
    taken.map(|[_, result]| result).or(default.first()).map_or(Value::Null, |result| result.evaluate(input))
}
