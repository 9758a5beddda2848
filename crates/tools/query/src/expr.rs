//! The expression tree and its evaluator, shared by `--filter` and SQL.
//!
//! The parsers bound a tree's depth, so recursion over it is safe. Evaluation cannot fail: what has no result is
//! null.

mod arithmetic;
mod budget;
pub(crate) mod calendar;
pub(crate) mod functions;
mod input;
mod loose;
mod patterns;

use std::cmp::Ordering;

pub(crate) use arithmetic::Arithmetic;
pub(crate) use budget::Budget;
pub(crate) use functions::Function;
pub(crate) use input::{FieldNames, Input, Part, Step, Syntax};
pub(crate) use patterns::{Pattern, Patterns};

use crate::Value;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Expr {
    Literal(Value<'static>),
    Part(Part),
    /// A top-level field of the record's value, by its index in [`FieldNames`].
    Field(usize),
    /// A key or an aggregate of a group, by its index in [`Input::columns`].
    Column(usize),
    Call(Op, Vec<Expr>),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Op {
    And,
    Or,
    Not,
    /// A comparison of SQL, which is null if an operand is.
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
    Arithmetic(Arithmetic),
    Path(Vec<Step>),
    Regex(Pattern),
    Function(&'static Function),
    /// An operand of `--filter` as a condition: anything but null and false is true.
    Exists,
    /// A comparison of `--filter`, which is never null.
    LooseCompare(Comparison),
    LooseContains,
    LooseRegex(Pattern),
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
    /// Returns whether the comparison holds. Values without an order are only unequal.
    fn holds(self, order: Option<Ordering>) -> bool {
        let Some(order) = order else { return self == Self::NotEqual };
        match self {
            Self::Equal => order.is_eq(),
            Self::NotEqual => order.is_ne(),
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
        }
    }

    /// Compares as SQL does. Values that cannot be compared are unequal, and their order is unknown.
    fn of(self, a: &Value<'_>, b: &Value<'_>) -> Option<bool> {
        let order = a.compare(b);
        let is_equality = matches!(self, Self::Equal | Self::NotEqual);
        (order.is_some() || (is_equality && !a.is_null() && !b.is_null())).then(|| self.holds(order))
    }
}

impl Expr {
    pub(crate) fn evaluate<'a>(&'a self, input: &Input<'a>) -> Value<'a> {
        if input.budget.is_exhausted() {
            return Value::Null;
        }
        let value = match self {
            Self::Literal(value) => value.borrowed(),
            Self::Part(part) => input.part(part),
            Self::Field(index) => input.field(*index),
            Self::Column(index) => input.columns.get(*index).map_or(Value::Null, Value::borrowed),
            Self::Call(op, operands) => call(op, operands, input),
        };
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
        Op::Compare(how) => how.of(&at(0), &at(1)).into(),
        Op::Same => {
            let (a, b) = (at(0), at(1));
            Value::Bool(Comparison::Equal.of(&a, &b).unwrap_or(a.is_null() && b.is_null()))
        }
        Op::Is(expected) => Value::Bool(at(0).to_bool() == Some(*expected)),
        Op::Between => {
            let value = at(0);
            let low = Comparison::GreaterOrEqual.of(&value, &at(1));
            connect(false, [low, Comparison::LessOrEqual.of(&value, &at(2))].into_iter()).into()
        }
        Op::In { is_sorted } => {
            is_in(&at(0), operands.get(1..).unwrap_or_default(), *is_sorted, input).into()
        }
        Op::Case { has_operand: true } => case(Some(&at(0)), operands.get(1..).unwrap_or_default(), input),
        Op::Case { has_operand: false } => case(None, operands, input),
        Op::Coalesce => { all }.find(|value| !value.is_null()).unwrap_or(Value::Null),
        Op::Arithmetic(how) => how.apply(&at(0), &at(1)).unwrap_or(Value::Null),
        Op::Path(steps) => steps.iter().fold(at(0), |value, step| step.apply(value, &input.budget)),
        Op::Regex(pattern) => at(0).to_text().and_then(|text| pattern.is_match(&text, &input.budget)).into(),
        Op::Function(function) => {
            (function.run)(&all.collect::<Vec<_>>(), &input.budget).unwrap_or(Value::Null)
        }
        Op::Exists => Value::Bool(!matches!(at(0), Value::Null | Value::Bool(false))),
        Op::LooseCompare(how) => Value::Bool(how.holds(loose::order(&at(0), &at(1), &input.budget))),
        Op::LooseContains => Value::Bool(loose::contains(&at(0), &at(1), &input.budget)),
        Op::LooseRegex(pattern) => {
            let is_match =
                loose::text(&at(0), &input.budget).and_then(|text| pattern.is_match(&text, &input.budget));
            Value::Bool(is_match == Some(true))
        }
    }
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
    if is_sorted && has_same_type(list.first()) && has_same_type(list.last()) {
        return Some(list.binary_search_by(|item| item.evaluate(input).total_cmp(value)).is_ok());
    }
    let compare = |item: &'a Expr| {
        input.budget.read(value.bytes().len())?;
        Comparison::Equal.of(value, &item.evaluate(input))
    };
    connect(true, list.iter().map(compare))
}

fn case<'a>(operand: Option<&Value<'_>>, branches: &'a [Expr], input: &Input<'a>) -> Value<'a> {
    let (pairs, default) = branches.as_chunks::<2>();
    let taken = pairs.iter().find(|[condition, _]| match operand {
        Some(operand) => {
            input.budget.read(operand.bytes().len()).is_some()
                && Comparison::Equal.of(operand, &condition.evaluate(input)) == Some(true)
        }
        None => condition.is_true(input),
    });
    taken.map(|[_, result]| result).or(default.first()).map_or(Value::Null, |result| result.evaluate(input))
}
