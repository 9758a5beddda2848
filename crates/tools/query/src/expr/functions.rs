//! The scalar functions of SQL.

use std::cmp::Ordering;
use std::ops::Range;

use super::{Budget, arrays, calendar, containers, patterns, text};
use crate::time::MILLISECOND_NS;
use crate::value::from_json;
use crate::value::{Fixed, Number, hex};
use crate::{Value, json};

/// `None` is null because an argument is null or unsuitable. The latter is reported, unlike `Some(Value::Null)`.
type Output = Option<Value<'static>>;

#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) names: &'static [&'static str],
    /// The least and the greatest number of arguments. The parser checks them, so `run` may index.
    pub(crate) arity: (usize, usize),
    /// The arguments that are converted to times.
    pub(super) times: Range<usize>,
    pub(super) run: fn(&[Value<'_>], &Budget) -> Output,
}

impl Function {
    /// Returns whether the result is the argument that comparing them selects.
    pub(super) fn is_extreme(&self) -> bool {
        matches!(self.names, ["least" | "greatest"])
    }
}

impl PartialEq for Function {
    fn eq(&self, other: &Self) -> bool {
        self.names == other.names
    }
}

const fn function(
    names: &'static [&'static str],
    arity: (usize, usize),
    run: fn(&[Value<'_>], &Budget) -> Output,
) -> Function {
    Function { names, arity, times: 0..0, run }
}

/// Like [`function`], for one with a fixed number of arguments, of which some are times.
const fn of_times(
    names: &'static [&'static str],
    (arity, times): (usize, Range<usize>),
    run: fn(&[Value<'_>], &Budget) -> Output,
) -> Function {
    Function { names, arity: (arity, arity), times, run }
}

const MANY: usize = usize::MAX;

/// The functions that a statement calls by name.
pub(crate) static NAMED: &[Function] = &[
    function(&["abs"], (1, 1), |args, _| {
        Some(match args[0].to_number()? {
            Number::Int(number) if number != i64::MIN => Value::Int(number.abs()),
            Number::Decimal(number) => Number::Decimal(number.abs()).into(),
            number => Value::Float(number.to_f64().abs()),
        })
    }),
    function(&["round"], (1, 2), round),
    function(&["floor"], (1, 1), |args, _| to_whole(&args[0], f64::floor, |rest, _| -i128::from(rest < 0))),
    function(&["ceil", "ceiling"], (1, 1), |args, _| {
        to_whole(&args[0], f64::ceil, |rest, _| i128::from(rest > 0))
    }),
    function(&["sqrt"], (1, 1), |args, _| Some(Value::float(float(&args[0])?.sqrt()))),
    function(&["power", "pow"], (2, 2), |args, _| {
        Some(Value::float(float(&args[0])?.powf(float(&args[1])?)))
    }),
    function(&["ln"], (1, 1), |args, _| Some(Value::float(float(&args[0]).filter(|it| *it > 0.0)?.ln()))),
    function(&["log", "log10"], (1, 1), |args, _| {
        Some(Value::float(float(&args[0]).filter(|it| *it > 0.0)?.log10()))
    }),
    function(&["exp"], (1, 1), |args, _| Some(Value::float(float(&args[0])?.exp()))),
    function(&["sign"], (1, 1), |args, _| Some(Value::Int(float(&args[0])?.partial_cmp(&0.0)? as i64))),
    function(&["least"], (2, MANY), |args, _| extreme(args, Ordering::Less)),
    function(&["greatest"], (2, MANY), |args, _| extreme(args, Ordering::Greater)),
    function(&["nullif"], (2, 2), |args, _| {
        let is_equal = args[0].compare(&args[1]) == Some(Ordering::Equal);
        Some(if is_equal { Value::Null } else { args[0].clone().into_owned() })
    }),
    function(&["lower"], (1, 1), |args, _| Some(Value::text(args[0].to_text()?.to_lowercase()))),
    function(&["upper"], (1, 1), |args, _| Some(Value::text(args[0].to_text()?.to_uppercase()))),
    function(&["length", "len"], (1, 1), |args, _| match &args[0] {
        Value::Json(array) if array.starts_with('[') => array_length(&args[0]),
        Value::Bytes(bytes) => int(bytes.len()),
        other => int(other.to_text()?.chars().count()),
    }),
    function(&["substr", "substring"], (2, 3), substr),
    function(&["trim"], (1, 2), |args, budget| trim(args, Side::Both, budget)),
    function(&["ltrim"], (1, 2), |args, budget| trim(args, Side::Start, budget)),
    function(&["rtrim"], (1, 2), |args, budget| trim(args, Side::End, budget)),
    function(&["replace"], (3, 3), replace),
    function(&["instr", "strpos"], (2, 2), |args, _| {
        let text = args[0].to_text()?;
        int(text.find(&*args[1].to_text()?).map_or(0, |at| text[..at].chars().count() + 1))
    }),
    function(&["split_part"], (3, 3), |args, _| {
        let index = usize::try_from(args[2].to_number()?.to_i64()).ok()?.checked_sub(1)?;
        Some(Value::text(args[0].to_text()?.split(&*args[1].to_text()?).nth(index).unwrap_or_default()))
    }),
    function(&["concat"], (1, MANY), concat),
    function(&["concat_ws"], (2, MANY), text::concat_ws),
    function(&["starts_with", "prefix"], (2, 2), |args, _| {
        Some(Value::Bool(args[0].to_text()?.starts_with(&*args[1].to_text()?)))
    }),
    function(&["ends_with", "suffix"], (2, 2), |args, _| {
        Some(Value::Bool(args[0].to_text()?.ends_with(&*args[1].to_text()?)))
    }),
    function(&["left"], (2, 2), |args, _| text::left(args)),
    function(&["right"], (2, 2), |args, _| text::right(args)),
    function(&["lpad"], (3, 3), |args, budget| {
        text::padded(args, budget).map(|(text, fill)| Value::text(fill + &text))
    }),
    function(&["rpad"], (3, 3), |args, budget| {
        text::padded(args, budget).map(|(text, fill)| Value::text(text + &fill))
    }),
    function(&["hex"], (1, 1), |args, _| match &args[0] {
        Value::Bytes(bytes) => Some(Value::text(hex(bytes))),
        other => Some(Value::text(hex(other.to_text()?.as_bytes()))),
    }),
    function(&["typeof"], (1, 1), |args, _| Some(Value::text(type_name(&args[0])))),
    function(&["json"], (1, 1), |args, _| Some(from_json::parse(&args[0].to_text()?)?.into_owned())),
    function(&["json_valid"], (1, 1), |args, _| {
        Some(Value::Bool(json::checked(&args[0].to_text()?).is_some()))
    }),
    function(&["json_keys"], (1, 1), |args, _| {
        let mut names = Vec::new();
        let is_object = json::for_each_field(&args[0].to_text()?, |name, _| names.push(name.to_owned()));
        is_object.then(|| Value::Json(serde_json::Value::from(names).to_string().into()))
    }),
    function(&["json_array_length", "array_length"], (1, 1), |args, _| array_length(&args[0])),
    function(&["contains", "list_contains", "array_contains"], (2, 2), contains),
    function(&["list_sum"], (1, 1), |args, budget| arrays::sum(&args[0], budget)),
    function(&["list_min"], (1, 1), |args, budget| arrays::extreme(&args[0], budget, Ordering::Less)),
    function(&["list_max"], (1, 1), |args, budget| arrays::extreme(&args[0], budget, Ordering::Greater)),
    of_times(&["strftime"], (2, 0..1), |args, budget| {
        let format = args[1].to_text()?;
        budget.check_room(3 * format.len())?;
        calendar::format(args[0].to_time_ns()?, &format).map(Value::text)
    }),
    of_times(&["date_diff", "datediff"], (3, 1..3), |args, _| {
        calendar::boundaries(&args[0].to_text()?, args[1].to_time()?, args[2].to_time()?).map(Value::Int)
    }),
    of_times(&["date"], (1, 0..1), |args, _| calendar::start_of_its_day(args[0].to_time()?).map(Value::time)),
    of_times(&["epoch_ms"], (1, 0..1), |args, _| args[0].to_time().map(Value::Int)),
    function(&["to_timestamp"], (1, 1), |args, _| match float(&args[0]) {
        Some(seconds) if !args[0].is_time() => Some(Value::time((seconds * 1_000.0).round() as i64)),
        _ => args[0].to_time_ns().map(Value::time_ns),
    }),
];

// The functions behind operators and other syntax.

pub(crate) static JOIN: Function = function(&["||"], (2, 2), |args, budget| {
    concat(args, budget).filter(|_| !args.iter().any(Value::is_null))
});
pub(crate) static CONTAINS: Function = function(&["contains"], (2, 2), contains);
pub(crate) static LIKE: Function = function(&["like"], (2, 3), |args, budget| {
    let escape = args.get(2).and_then(|escape| escape.to_text()?.chars().next());
    patterns::like(&args[0].to_text()?, &args[1].to_text()?, escape, budget).map(Value::Bool)
});
pub(crate) static TO_INTEGER: Function =
    function(&["integer"], (1, 1), |args, _| Some(Value::Int(args[0].to_number()?.to_i64())));
pub(crate) static TO_REAL: Function =
    function(&["real"], (1, 1), |args, _| float(&args[0]).map(Value::Float));
pub(crate) static TO_TEXT: Function = function(&["text"], (1, 1), |args, _| match &args[0] {
    Value::Bytes(bytes) => Some(Value::text(String::from_utf8_lossy(bytes))),
    other => other.to_text().map(Value::text),
});
pub(crate) static TO_BOOLEAN: Function = function(&["boolean"], (1, 1), |args, _| match &args[0] {
    Value::Text(text) if text.eq_ignore_ascii_case("true") => Some(Value::Bool(true)),
    Value::Text(text) if text.eq_ignore_ascii_case("false") => Some(Value::Bool(false)),
    other => Some(Value::Bool(float(other)? != 0.0)),
});
pub(crate) static TO_TIME: Function =
    of_times(&["timestamp"], (1, 0..1), |args, _| args[0].to_time_ns().map(Value::time_ns));
/// Prepares an operand for the addition of milliseconds: a Unix time in another unit becomes a time.
pub(crate) static BEFORE_INTERVAL: Function = function(&["before_interval"], (1, 1), |args, _| {
    let other_unit =
        args[0].to_number().filter(|number| !args[0].is_time() && number.unix_unit_ns() != MILLISECOND_NS);
    Some(
        other_unit.map_or_else(|| args[0].clone().into_owned(), |number| Value::time_ns(number.to_unix_ns())),
    )
});
/// Shows a local time without the `Z` that would make it UTC.
pub(crate) static LOCAL: Function =
    function(&["local"], (1, 1), |args, _| Some(Value::text(args[0].to_text()?.trim_end_matches('Z'))));
pub(crate) static BUCKET: Function =
    of_times(&["bucket"], (2, 0..1), |args, _| shift(args, calendar::bucket));
pub(crate) static MONTH_BUCKET: Function =
    of_times(&["month_bucket"], (2, 0..1), |args, _| shift(args, calendar::month_bucket));
pub(crate) static ADD_MONTHS: Function = of_times(&["add_months"], (2, 0..1), |args, _| {
    let rest_ns = args[0].to_time_ns()?.rem_euclid(MILLISECOND_NS);
    Some(Value::time_ns(shift(args, calendar::add_months)?.to_time_ns()? + rest_ns))
});
pub(crate) static DATE_PART: Function = of_times(&["date_part"], (2, 1..2), |args, _| {
    calendar::part(&args[0].to_text()?, args[1].to_time()?).map(Value::Int)
});

impl Function {
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        NAMED.iter().find(|function| function.names.contains(&name))
    }

    pub(crate) fn returns_time(&self) -> bool {
        [&TO_TIME, &LOCAL, &BUCKET, &MONTH_BUCKET, &ADD_MONTHS].contains(&self)
            || matches!(self.names, ["date" | "to_timestamp"])
    }
}

fn float(value: &Value<'_>) -> Option<f64> {
    value.to_number().map(Number::to_f64)
}

fn int(number: usize) -> Output {
    number.try_into().ok().map(Value::Int)
}

fn array_length(array: &Value<'_>) -> Output {
    let mut count = 0;
    json::for_each_item(&array.to_text()?, |_| count += 1).then(|| int(count))?
}

fn shift(args: &[Value<'_>], apply: fn(i64, i64) -> Option<i64>) -> Output {
    apply(args[0].to_time()?, args[1].to_number()?.to_i64()).map(Value::time)
}

fn contains(args: &[Value<'_>], budget: &Budget) -> Output {
    containers::contains(&args[0], &args[1], budget).map(Value::Bool)
}

fn to_whole(value: &Value<'_>, round: fn(f64) -> f64, carry: fn(i128, i128) -> i128) -> Output {
    Some(match value.to_number()? {
        Number::Int(number) => Value::Int(number),
        Number::Float(number) => Value::Float(round(number)),
        Number::Decimal(number) => Number::Decimal(number.shorten(0, carry)).into(),
    })
}

/// Rounds half away from zero. Negative digits round to tens, hundreds and so on.
fn round(args: &[Value<'_>], _: &Budget) -> Output {
    /// Floats from here on have no fraction.
    const WHOLE: f64 = (1u64 << 52) as f64;
    let digits = args.get(1).map_or(Some(0.0), float)?.clamp(-30.0, 30.0).trunc();
    let carry = |rest: i128, unit: i128| if rest.abs() >= unit - rest.abs() { rest.signum() } else { 0 };
    match args[0].to_number()? {
        Number::Float(number) if digits < 0.0 => {
            let unit = 10f64.powi(-digits as i32);
            return Some(Value::Float((number / unit).round() * unit + 0.0));
        }
        number if digits < 0.0 => {
            let zeros = -digits as u32;
            let units = number.to_fixed()?.multiply(Fixed::new(1, zeros))?.shorten(0, carry);
            let rounded = units.multiply(Fixed::new(10_i128.pow(zeros), 0))?;
            return Some(from_json::number(&rounded.to_string()).into_owned());
        }
        Number::Decimal(number) => return Some(Number::Decimal(number.shorten(digits as u32, carry)).into()),
        Number::Int(_) | Number::Float(_) => {}
    }
    let (number, scale) = (float(&args[0])?, 10f64.powi(digits as i32));
    Some(Value::Float(if (number * scale).abs() < WHOLE { (number * scale).round() / scale } else { number }))
}

fn extreme(args: &[Value<'_>], wanted: Ordering) -> Output {
    // As in SQLite, a tie goes to the last argument of `min` and the first of `max`.
    let is_better = |order: Ordering| order == wanted || (order.is_eq() && wanted.is_lt());
    let order = |a: &Value<'_>, b: &Value<'_>| a.compare(b).unwrap_or_else(|| a.total_cmp(b));
    let best = args.iter().reduce(|best, next| if is_better(order(next, best)) { next } else { best })?;
    (!args.iter().any(Value::is_null)).then(|| best.clone().into_owned())
}

/// Counts characters from 1, or from the end if the start is negative. A negative length counts backward.
fn substr(args: &[Value<'_>], _: &Budget) -> Output {
    let text = args[0].to_text()?;
    let whole = |value: &Value<'_>| Some(i128::from(value.to_number()?.to_i64()));
    let (start, length) = (whole(&args[1])?, args.get(2).map_or(Some(i128::from(u64::MAX)), whole)?);
    let start = if start < 0 { text.chars().count() as i128 + start } else { start - 1 };
    let [from, to] = [start.min(start + length), start.max(start + length)]
        .map(|at| usize::try_from(at.max(0)).unwrap_or(usize::MAX));
    Some(Value::text(text.chars().skip(from).take(to - from).collect::<String>()))
}

#[derive(Clone, Copy)]
enum Side {
    Start,
    End,
    Both,
}

fn trim(args: &[Value<'_>], side: Side, budget: &Budget) -> Output {
    let (text, set) = (args[0].to_text()?, args.get(1).map_or(Some(" ".into()), Value::to_text)?);
    let is_trimmed = |c: char| budget.read(set.len()).is_some() && set.contains(c);
    Some(Value::text(match side {
        Side::Start => text.trim_start_matches(is_trimmed),
        Side::End => text.trim_end_matches(is_trimmed),
        Side::Both => text.trim_start_matches(is_trimmed).trim_end_matches(is_trimmed),
    }))
}

fn replace(args: &[Value<'_>], budget: &Budget) -> Output {
    let (text, from) = (args[0].to_text()?, args[1].to_text()?);
    if from.is_empty() {
        return Some(args[0].clone().into_owned());
    }
    let to = args[2].to_text()?;
    budget.check_room(text.matches(&*from).count().saturating_mul(to.len()))?;
    Some(Value::text(text.replace(&*from, &to)))
}

/// Skips nulls.
fn concat(args: &[Value<'_>], budget: &Budget) -> Output {
    budget.check_room(args.iter().map(|value| value.bytes().len()).sum())?;
    Some(Value::text(args.iter().filter_map(Value::to_text).collect::<String>()))
}

fn type_name(value: &Value<'_>) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Float(_) => "real",
        Value::Date(_) => "date",
        Value::Time(..) => "timestamp",
        Value::Text(_) => "text",
        Value::Json(json) if json.starts_with('{') => "object",
        Value::Json(_) => "array",
        Value::Decimal(digits) if digits.contains('.') => "decimal",
        Value::Int(_) | Value::Decimal(_) => "integer",
        Value::Bytes(_) => "blob",
    }
}
