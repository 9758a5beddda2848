//! The scalar functions of SQL.

use values::time::MILLISECOND_NS;
use values::{Instant, Rounding, Time, json};

use super::cast::whole_of;
use super::text::{self, Ends};
use super::{Budget, Comparison, Output, arrays, calendar, containers, extraction, formats, patterns};
use crate::Value;
use crate::value::{Number, from_json};

#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) names: &'static [&'static str],
    /// The least and the greatest number of arguments. The parser checks them, so `run` may index.
    pub(crate) arity: (usize, usize),
    run: fn(&[Value<'_>], &Budget) -> Output,
}

impl Function {
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        NAMED.iter().find(|function| function.names.contains(&name))
    }

    pub(super) fn call(&self, args: &[Value<'_>], budget: &Budget) -> Output {
        let is_null = args.iter().any(Value::is_null)
            && match self.names {
                ["concat" | "typeof"] => false,
                ["concat_ws"] => args[0].is_null(),
                // An empty array contains nothing, whatever the null stands for.
                ["contains", _, ..] if matches!(&args[0], Value::Json(text) if text.starts_with('[') && text[1..].trim() == "]") =>
                {
                    return Ok(Value::Bool(false));
                }
                _ => true,
            };
        if is_null { Ok(Value::Null) } else { (self.run)(args, budget) }
    }

    pub(super) fn joins_text(&self) -> bool {
        matches!(self.names, ["concat" | "concat_ws" | "||"])
    }

    pub(super) fn returns_json(&self) -> bool {
        matches!(self.names, ["json" | "json_extract"])
    }

    pub(crate) fn returns_time(&self) -> bool {
        matches!(self.names, ["date_trunc" | "time_bucket" | "to_timestamp" | "strptime"])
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
    Function { names, arity, run }
}

const MANY: usize = usize::MAX;

/// The functions that a statement calls by name.
pub(crate) static NAMED: &[Function] = &[
    function(&["abs"], (1, 1), |args, _| {
        let number = args[0].number()?;
        Ok(number
            .to_decimal()
            .map_or_else(|| Value::Float(number.to_f64().abs()), |exact| number.result(exact.abs())))
    }),
    function(&["round"], (1, 2), round),
    function(&["floor"], (1, 1), |args, _| to_whole(&args[0], f64::floor, Rounding::Floor)),
    function(&["ceil", "ceiling"], (1, 1), |args, _| to_whole(&args[0], f64::ceil, Rounding::Ceiling)),
    function(&["sqrt"], (1, 1), |args, _| Ok(Value::Float(args[0].float()?.sqrt()))),
    function(&["power", "pow"], (2, 2), |args, _| Ok(Value::Float(args[0].float()?.powf(args[1].float()?)))),
    function(&["ln"], (1, 1), |args, _| Ok(Value::Float(args[0].float()?.ln()))),
    function(&["log", "log10"], (1, 1), |args, _| Ok(Value::Float(args[0].float()?.log10()))),
    function(&["exp"], (1, 1), |args, _| Ok(Value::Float(args[0].float()?.exp()))),
    function(&["sign"], (1, 1), |args, _| {
        Ok(Value::Int(args[0].float()?.partial_cmp(&0.0).map_or(0, |order| order as i64)))
    }),
    function(&["lower"], (1, 1), |args, _| Ok(Value::text(text::lower(&args[0].varchar())))),
    function(&["upper"], (1, 1), |args, _| Ok(Value::text(text::upper(&args[0].varchar())))),
    function(&["length", "len"], (1, 1), |args, budget| match &args[0] {
        Value::Json(array) if array.starts_with('[') => extraction::array_length(args, budget),
        Value::Bytes(bytes) => Ok(int(bytes.len())),
        other => Ok(int(other.varchar().chars().count())),
    }),
    function(&["substr", "substring"], (2, 3), text::substr),
    function(&["trim"], (1, 2), |args, budget| Ok(text::trim(args, Ends::Both, budget))),
    function(&["ltrim"], (1, 2), |args, budget| Ok(text::trim(args, Ends::Start, budget))),
    function(&["rtrim"], (1, 2), |args, budget| Ok(text::trim(args, Ends::End, budget))),
    function(&["replace"], (3, 3), text::replace),
    function(&["instr", "strpos"], (2, 2), |args, _| {
        let text = args[0].varchar();
        Ok(int(text.find(&*args[1].varchar()).map_or(0, |at| text[..at].chars().count() + 1)))
    }),
    function(&["split_part"], (3, 3), text::split_part),
    function(&["concat"], (1, MANY), |args, budget| text::join("", args, budget)),
    function(&["concat_ws"], (2, MANY), |args, budget| text::join(&args[0].varchar(), &args[1..], budget)),
    function(&["starts_with", "prefix"], (2, 2), |args, _| {
        Ok(Value::Bool(args[0].varchar().starts_with(&*args[1].varchar())))
    }),
    function(&["ends_with", "suffix"], (2, 2), |args, _| {
        Ok(Value::Bool(args[0].varchar().ends_with(&*args[1].varchar())))
    }),
    function(&["left"], (2, 2), text::left),
    function(&["right"], (2, 2), text::right),
    function(&["lpad"], (3, 3), |args, budget| {
        text::padded(args, budget).map(|(text, fill)| Value::text(fill + &text))
    }),
    function(&["rpad"], (3, 3), |args, budget| {
        text::padded(args, budget).map(|(text, fill)| Value::text(text + &fill))
    }),
    function(&["hex"], (1, 1), |args, _| match &args[0] {
        number if number.is_number() => Ok(Value::text(format!("{:X}", number.whole()?))),
        Value::Bytes(bytes) => Ok(Value::text(hex::encode_upper(bytes))),
        other => Ok(Value::text(hex::encode_upper(other.varchar().as_bytes()))),
    }),
    function(&["typeof"], (1, 1), |args, _| Ok(Value::text(type_name(&args[0])))),
    function(&["json"], (1, 1), |args, _| {
        Ok(from_json::value_of(extraction::source(&args[0])?.trim()).into_owned())
    }),
    function(&["json_valid"], (1, 1), |args, _| Ok(Value::Bool(json::checked(&args[0].varchar()).is_some()))),
    function(&["json_extract"], (2, 2), extraction::as_json),
    function(&["json_extract_string"], (2, 2), extraction::as_text),
    function(&["json_keys"], (1, 2), extraction::keys),
    function(&["json_array_length"], (1, 2), extraction::array_length),
    function(&["array_length"], (1, 1), |args, budget| Ok(int(arrays::elements(&args[0], budget)?.count()))),
    function(&["contains", "list_contains", "array_contains"], (2, 2), contains),
    function(&["list_sum"], (1, 1), |args, budget| arrays::sum(&args[0], budget)),
    function(&["list_min"], (1, 1), |args, budget| arrays::extreme(&args[0], budget, Comparison::Less)),
    function(&["list_max"], (1, 1), |args, budget| arrays::extreme(&args[0], budget, Comparison::Greater)),
    function(&["strftime"], (2, 2), |args, budget| {
        let format = args[1].varchar();
        budget.check_room(5 * format.len())?;
        formats::write(args[0].instant()?, &format).map(Value::text)
    }),
    function(&["strptime"], (2, 2), |args, _| formats::read(&args[0], &args[1].varchar())),
    function(&["date_diff", "datediff"], (3, 3), |args, _| {
        calendar::boundaries(calendar::unit(&args[0].varchar())?, args[1].instant()?, args[2].instant()?)
            .map(Value::Int)
    }),
    function(&["date_part"], (2, 2), |args, _| calendar::part(&args[0].varchar(), &args[1])),
    function(&["date_trunc"], (2, 2), |args, _| {
        let time = args[1].time()?;
        Ok(calendar::like(time, calendar::bucket(calendar::unit(&args[0].varchar())?, time.instant())?))
    }),
    function(&["time_bucket"], (2, 2), |args, _| {
        let Value::Interval(width) = &args[0] else {
            return Err(format!("{} is not an interval", args[0].shown()));
        };
        let time = args[1].time()?;
        let start = calendar::bucket(**width, time.instant())?;
        Ok(match (time, start.date()) {
            (Time::Date(_), Some(date)) => Value::Date(date),
            _ => calendar::like(time, start),
        })
    }),
    function(&["epoch_ms"], (1, 1), |args, _| {
        let ns = match &args[0] {
            number if number.is_number() => return Ok(Value::Local(Instant::from_ms(number.whole()?))),
            Value::Interval(interval) => interval.length_ns(),
            // DuckDB rounds half away from zero.
            time => time.instant().map(|it| it.ns() + it.ns().signum() * i128::from(MILLISECOND_NS / 2))?,
        };
        i64::try_from(ns / i128::from(MILLISECOND_NS)).map(Value::Int).map_err(|_| out_of_range(&args[0]))
    }),
    function(&["to_timestamp"], (1, 1), |args, _| {
        let us = whole_of((args[0].float()? * 1e6).round_ties_even()).and_then(|us| i64::try_from(us).ok());
        let us = us.ok_or_else(|| out_of_range(&args[0]))?;
        Ok(Value::at(Instant::from_us(us)))
    }),
];

// The functions behind operators.

pub(crate) static JOIN: Function = function(&["||"], (2, 2), |args, budget| text::join("", args, budget));
pub(crate) static CONTAINS: Function = function(&["contains"], (2, 2), contains);
pub(crate) static LIKE: Function = function(&["like"], (2, 3), |args, budget| {
    let escape = args.get(2).and_then(|escape| escape.varchar().chars().next());
    Ok(patterns::like(&args[0].varchar(), &args[1].varchar(), escape, budget).into())
});

fn int(number: usize) -> Value<'static> {
    Value::Int(number as i64)
}

fn out_of_range(value: &Value<'_>) -> String {
    format!("{} is out of range", value.shown())
}

fn contains(args: &[Value<'_>], budget: &Budget) -> Output {
    let wrong = || format!("{} is neither text, an array nor an object", args[0].shown());
    containers::contains(&args[0], &args[1], budget).map(Value::Bool).ok_or_else(wrong)
}

fn to_whole(value: &Value<'_>, of_float: fn(f64) -> f64, rounding: Rounding) -> Output {
    let number = value.number()?;
    match number.to_decimal() {
        Some(exact) => {
            exact.round(0, rounding).map(|it| number.result(it)).ok_or_else(|| out_of_range(value))
        }
        None => Ok(Value::Float(of_float(number.to_f64()))),
    }
}

/// Rounds half away from zero. Negative digits round to tens, hundreds and so on.
fn round(args: &[Value<'_>], _: &Budget) -> Output {
    let digits = args.get(1).map_or(Ok(0), Value::whole)?.clamp(-400, 400) as i32;
    let number = match args[0].number()? {
        Number::Float(number) => number,
        exact => {
            let rounded = exact.to_decimal().and_then(|exact| exact.round(digits, Rounding::Nearest));
            return rounded.map(|it| exact.result(it)).ok_or_else(|| out_of_range(&args[0]));
        }
    };
    let unit = 10_f64.powf(digits.abs().into());
    let rounded = if digits < 0 { (number / unit).round() * unit } else { (number * unit).round() / unit };
    Ok(Value::Float(match rounded.is_finite() {
        true => rounded,
        false if digits < 0 && number.is_finite() => 0.0,
        false => number,
    }))
}

fn type_name(value: &Value<'_>) -> &'static str {
    match value {
        Value::Null => "NULL",
        Value::Bool(_) => "BOOLEAN",
        Value::Int(_) => "BIGINT",
        Value::Float(_) => "DOUBLE",
        Value::Decimal(digits) if digits.contains('.') || digits.parse::<i64>().is_ok() => "DECIMAL",
        Value::Decimal(_) => "HUGEINT",
        Value::Date(_) => "DATE",
        Value::Time(..) => "TIMESTAMP WITH TIME ZONE",
        Value::Local(_) => "TIMESTAMP",
        Value::Interval(_) => "INTERVAL",
        Value::Text(_) => "VARCHAR",
        Value::Json(json) if json.starts_with('{') => "STRUCT",
        Value::Json(json) if json.starts_with('[') => "LIST",
        Value::Json(_) => "JSON",
        Value::Bytes(_) => "BLOB",
    }
}
