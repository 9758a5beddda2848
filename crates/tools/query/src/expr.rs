//! The expression tree and its evaluator, shared by `--filter` and SQL.
//!
//! The parsers bound a tree's depth, so recursion over it is safe. A value is exact, or evaluation fails with a
//! [`Fault`] that says what to write instead.

mod arithmetic;
pub(crate) mod arrays;
mod budget;
pub(crate) mod calendar;
mod cast;
pub(crate) mod comparison;
mod containers;
pub(crate) mod extraction;
pub(crate) mod fault;
pub(crate) mod formats;
pub(crate) mod functions;
mod input;
mod names;
mod paths;
mod patterns;
mod text;
mod typed;
mod zones;

use std::cmp::Ordering;

pub(crate) use arithmetic::Arithmetic;
pub(crate) use budget::Budget;
pub(crate) use cast::{Cast, Type};
pub(crate) use comparison::Comparison;
use comparison::Side;
pub(crate) use fault::{Fault, Omissions};
pub(crate) use functions::Function;
pub use input::Decoded;
pub(crate) use input::{Input, Part, column_like};
pub(crate) use names::Names;
pub(crate) use paths::{Path, Paths, Root, Step};
pub(crate) use patterns::{Pattern, PatternUse, Patterns};
pub(crate) use zones::Zone;

use crate::Value;
use crate::value::time_in;

/// The result of a scalar function, or the reason why it has none.
type Output = Result<Value<'static>, String>;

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
    NullIf,
    /// `least` or `greatest`: the operand for which the comparison with the others holds.
    Extreme(Comparison),
    /// A comparison with `any` or `all` elements of the second operand.
    Quantified {
        how: Comparison,
        needs_all: bool,
    },
    /// The elements of an array for which a lambda is true. The number is the level of its [`Expr::Element`].
    Filter(usize),
    /// The results of a lambda for the elements of an array.
    Transform(usize),
    /// The operand, which is evaluated once for a record. The number is its place in the input's cache.
    Once(usize),
    Cast(Cast),
    AtZone(Zone),
    Arithmetic(Arithmetic),
    /// A path into the operand. One into an element of an array has an index in [`Paths`].
    Path(Vec<Step>, Option<usize>),
    Regex(PatternUse, Pattern),
    Function(&'static Function),
    /// An operand of `--filter` as a condition: anything but null and false is true.
    Exists,
    /// The regular expression of `--filter`, which sees objects and arrays in a normal form.
    Matches(Pattern),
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
            (root, _) => {
                let is_element = matches!(root, Self::Element(_));
                let index =
                    is_element.then(|| paths.add(Path { root: Root::Element, steps: steps.to_vec() }));
                return Self::Call(Op::Path(steps.to_vec(), index), vec![root]);
            }
        };
        let steps = [start, steps].concat();
        // The name of an array is checked, but not the index into it.
        if let Some(last) = steps.iter().rposition(|step| matches!(step, Step::Field(_))) {
            paths.add(Path { root, steps: steps[..=last].to_vec() });
        }
        Self::Field(paths.add(Path { root, steps }))
    }

    pub(crate) fn evaluate<'a>(&'a self, input: &Input<'a>) -> Result<Value<'a>, Fault> {
        if input.budget.is_exhausted() {
            return Ok(Value::Null);
        }
        let value = match self {
            Self::Literal(value) => value.borrowed(),
            Self::Part(part) => input.part(part),
            Self::Field(index) => input.field(*index)?,
            Self::Column(index) => input.columns.get(*index).map_or(Value::Null, Value::borrowed),
            Self::Element(level) => input.element(*level),
            Self::Call(op, operands) => call(op, operands, input)?,
        };
        input.budget.charge(&value);
        Ok(value)
    }

    /// Evaluates a condition, in which null is unknown.
    pub(crate) fn condition<'a>(&'a self, input: &Input<'a>) -> Result<Option<bool>, Fault> {
        Ok(self.evaluate(input)?.condition()?)
    }

    /// Returns whether `test` holds for the expression or one within it.
    pub(crate) fn any(&self, test: &impl Fn(&Self) -> bool) -> bool {
        test(self) || matches!(self, Self::Call(_, operands) if operands.iter().any(|it| it.any(test)))
    }

    /// Returns whether the value comes from the record as it is, so that text may stand for a number or a time.
    pub(crate) fn is_untyped(&self) -> bool {
        match self {
            Self::Literal(_) | Self::Part(Part::RawKey | Part::RawValue | Part::Topic) => false,
            Self::Part(_)
            | Self::Field(_)
            | Self::Column(_)
            | Self::Element(_)
            | Self::Call(Op::Path(..), _) => true,
            Self::Call(
                Op::Coalesce | Op::Case { .. } | Op::Once(_) | Op::NullIf | Op::Extreme(_),
                operands,
            ) => operands.iter().any(Self::is_untyped),
            Self::Call(..) => false,
        }
    }
}

fn call<'a>(op: &'a Op, operands: &'a [Expr], input: &Input<'a>) -> Result<Value<'a>, Fault> {
    let at = |index: usize| operands[index].evaluate(input);
    Ok(match op {
        Op::And | Op::Or => connect(*op == Op::Or, operands.iter().map(|it| it.condition(input)))?.into(),
        Op::Not => operands[0].condition(input)?.map(|value| !value).into(),
        Op::Is(expected) => Value::Bool(operands[0].condition(input)? == Some(*expected)),
        Op::Compare(_) | Op::Same | Op::Between | Op::In { .. } | Op::Quantified { .. } => {
            compare(op, operands, input)?.into()
        }
        Op::Case { has_operand: true } => case(Some(Side(&operands[0], &at(0)?)), &operands[1..], input)?,
        Op::Case { has_operand: false } => case(None, operands, input)?,
        Op::Coalesce => {
            let mut values = operands.iter().map(|operand| operand.evaluate(input));
            values.find(|value| !matches!(value, Ok(Value::Null))).unwrap_or(Ok(Value::Null))?
        }
        Op::NullIf => {
            let value = at(0)?;
            // `nullif(x, '')` and `nullif(x, 'n/a')` clean a field of any type.
            let is_equal =
                Comparison::Equal.of(Side(&operands[0], &value), Side(&operands[1], &at(1)?), &input.budget);
            if is_equal == Ok(Some(true)) { Value::Null } else { value }
        }
        Op::Extreme(how) => extreme(*how, operands, input)?,
        Op::Filter(level) | Op::Transform(level) => {
            arrays::map(&at(0)?, *level, input, |element| match op {
                Op::Filter(_) => Ok((operands[1].condition(input)? == Some(true)).then_some(element)),
                _ => Ok(Some(at(1)?.into_owned())),
            })?
        }
        Op::Once(slot) => input.once(*slot, || at(0))?,
        Op::Cast(cast) => cast.apply(printable(&operands[0], at(0)?, cast.to == Type::Text)?)?,
        Op::AtZone(zone) => zone.convert(&at(0)?)?,
        Op::Arithmetic(how) => how.apply(&at(0)?, &at(1)?)?,
        Op::Path(steps, index) => input.member(at(0)?, steps, *index),
        Op::Regex(how, pattern) => match at(0)? {
            Value::Null => Value::Null,
            text => pattern.apply(how, &text.varchar(), &input.budget).unwrap_or(Value::Null),
        },
        Op::Function(function) => {
            let argument =
                |operand: &'a Expr| printable(operand, operand.evaluate(input)?, function.joins_text());
            function.call(&operands.iter().map(argument).collect::<Result<Vec<_>, _>>()?, &input.budget)?
        }
        Op::Exists => Value::Bool(!matches!(at(0)?, Value::Null | Value::Bool(false))),
        Op::Matches(pattern) => containers::text(&at(0)?, &input.budget)
            .and_then(|text| pattern.is_match(&text, &input.budget))
            .into(),
    })
}

/// Refuses a field that is an array or an object if it `becomes_text`, because DuckDB would not write it as JSON.
fn printable<'a>(expr: &Expr, value: Value<'a>, becomes_text: bool) -> Result<Value<'a>, Fault> {
    let is_json =
        matches!(expr, Expr::Part(_)) || matches!(expr, Expr::Call(Op::Function(it), _) if it.returns_json());
    if becomes_text && !is_json && matches!(value, Value::Json(_)) {
        return Err(format!("{} is not text: write x->>'$' for its JSON", value.shown()).into());
    }
    Ok(value)
}

fn compare<'a>(op: &'a Op, operands: &'a [Expr], input: &Input<'a>) -> Result<Option<bool>, Fault> {
    let value = operands[0].evaluate(input)?;
    let first = Side(&operands[0], &value);
    let with = |how: Comparison, other: &'a Expr| {
        Ok(how.of(first, Side(other, &other.evaluate(input)?), &input.budget)?)
    };
    let again = || input.budget.read(value.bytes().len());
    match op {
        Op::Compare(how) => with(*how, &operands[1]),
        Op::Between => {
            let bounds =
                [Comparison::GreaterOrEqual, Comparison::LessOrEqual].into_iter().zip(&operands[1..]);
            connect(false, bounds.map(|(how, bound)| with(how, bound)))
        }
        Op::In { is_sorted: true } if let Some(is_found) = search(&value, &operands[1..]) => {
            Ok(Some(is_found))
        }
        Op::In { .. } => connect(
            true,
            operands[1..].iter().map(|item| again().map_or(Ok(None), |()| with(Comparison::Equal, item))),
        ),
        Op::Quantified { how, needs_all } => {
            let array = operands[1].evaluate(input)?;
            let compare = |element: Value<'_>| match again() {
                Some(()) => Ok(how.of(first, Side(&operands[1], &element), &input.budget)?),
                None => Ok(None),
            };
            connect(!needs_all, arrays::elements(&array, &input.budget)?.map(compare))
        }
        _ => {
            let other = operands[1].evaluate(input)?;
            let is_equal = Comparison::Equal.of(first, Side(&operands[1], &other), &input.budget)?;
            Ok(Some(is_equal.unwrap_or(value.is_null() && other.is_null())))
        }
    }
}

/// Evaluates `and` (where false is `decisive`) or `or` in three-valued logic. A decisive condition also overrides an error,
/// so that a guard works on either side.
fn connect(
    decisive: bool,
    conditions: impl Iterator<Item = Result<Option<bool>, Fault>>,
) -> Result<Option<bool>, Fault> {
    let mut result = Ok(Some(!decisive));
    for condition in conditions {
        match condition {
            Ok(Some(value)) if value == decisive => return condition,
            Ok(None) | Err(_) if result.is_ok() => result = condition,
            _ => {}
        }
    }
    result
}

/// Searches sorted literals. Returns `None` unless they all have the value's type, so that nothing needs converting.
fn search(value: &Value<'_>, list: &[Expr]) -> Option<bool> {
    let has_same_type = |item: Option<&Expr>| {
        matches!(
            (item, value),
            (Some(Expr::Literal(Value::Int(_))), Value::Int(_))
                | (Some(Expr::Literal(Value::Text(_))), Value::Text(_))
        )
    };
    // Different texts can spell the same time.
    let is_time = || matches!(value, Value::Text(text) if time_in(text).is_some());
    let order =
        |item: &Expr| if let Expr::Literal(item) = item { item.total_cmp(value) } else { Ordering::Less };
    (has_same_type(list.first()) && has_same_type(list.last()) && !is_time())
        .then(|| list.binary_search_by(order).is_ok())
}

fn case<'a>(operand: Option<Side<'_>>, branches: &'a [Expr], input: &Input<'a>) -> Result<Value<'a>, Fault> {
    let (pairs, default) = branches.as_chunks::<2>();
    for [condition, result] in pairs {
        let is_taken = match operand {
            Some(operand) if input.budget.read(operand.1.bytes().len()).is_none() => None,
            Some(operand) => {
                Comparison::Equal.of(operand, Side(condition, &condition.evaluate(input)?), &input.budget)?
            }
            None => condition.condition(input)?,
        };
        if is_taken == Some(true) {
            return result.evaluate(input);
        }
    }
    default.first().map_or(Ok(Value::Null), |result| result.evaluate(input))
}

/// Evaluates `least` or `greatest`, which skip nulls.
fn extreme<'a>(how: Comparison, operands: &'a [Expr], input: &Input<'a>) -> Result<Value<'a>, Fault> {
    let mut best = Value::Null;
    let mut source = &operands[0];
    for operand in operands {
        let value = operand.evaluate(input)?;
        // Rounding cannot make the result wrong by more than itself.
        let is_better = match value.is_number() && best.is_number() {
            true => value.total_cmp(&best).is_lt() == (how == Comparison::Less),
            false => {
                best.is_null()
                    || how.of(Side(operand, &value), Side(source, &best), &input.budget)? == Some(true)
            }
        };
        if is_better {
            best = value;
            source = operand;
        }
    }
    Ok(best)
}
