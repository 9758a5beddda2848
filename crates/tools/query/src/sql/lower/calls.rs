//! Lowers functions, aggregates, casts and intervals.

use sqlparser::ast;

use super::zones::keeping_local;
use super::{Lowering, Scope, refuse, unsupported};
use crate::Value;
use crate::expr::calendar::{self, Interval};
use crate::expr::{Arithmetic, Expr, Function, Op, functions};
use crate::plan::{Aggregate, AggregateKind};
use crate::sql::syntax::shorten;
use crate::value::Number;

const AGGREGATES: [(&str, AggregateKind); 12] = [
    ("count", AggregateKind::Count),
    ("sum", AggregateKind::Sum),
    ("avg", AggregateKind::Avg),
    ("min", AggregateKind::Min),
    ("max", AggregateKind::Max),
    ("median", AggregateKind::Quantile { share: 0.5, is_continuous: true }),
    ("quantile_cont", AggregateKind::Quantile { share: 0.5, is_continuous: true }),
    ("quantile_disc", AggregateKind::Quantile { share: 0.5, is_continuous: false }),
    ("arg_min", AggregateKind::ArgMin),
    ("min_by", AggregateKind::ArgMin),
    ("arg_max", AggregateKind::ArgMax),
    ("max_by", AggregateKind::ArgMax),
];
/// The functions that are not in [`functions::NAMED`].
const SPECIAL: [&str; 13] = [
    "now",
    "coalesce",
    "ifnull",
    "iif",
    "date_trunc",
    "time_bucket",
    "date_part",
    "regexp_matches",
    "regexp_extract",
    "timezone",
    "unnest",
    "list_filter",
    "list_transform",
];

impl<'a> Lowering<'a> {
    pub(super) fn special(&mut self, expr: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        match expr {
            ast::Expr::Function(function) => self.function(function, scope),
            ast::Expr::Cast { kind: _, expr, data_type, format: None } => {
                let operand = self.lower(expr, scope)?;
                self.cast(operand, data_type)
            }
            ast::Expr::TypedString(ast::TypedString { data_type, value, uses_odbc_syntax: false }) => {
                let ast::Value::SingleQuotedString(text) = &value.value else {
                    return Err("expected a string in single quotes after the type".to_owned());
                };
                self.cast(Expr::Literal(Value::text(text)), data_type)
            }
            ast::Expr::Interval(interval) => {
                match interval_of(interval)? {
                    Interval { months: 0, ms } => Ok(int(ms)),
                    _ => Err("an interval of months or years can only follow + or -, or be a time bucket"
                        .to_owned()),
                }
            }
            ast::Expr::Extract { field, syntax: _, expr } => {
                let time = self.lower(expr, scope)?;
                self.date_part(&field.to_string(), time)
            }
            _ => Err(unsupported("a cast with a format")),
        }
    }

    fn function(&mut self, function: &'a ast::Function, scope: Scope) -> Result<Expr, String> {
        let name = shorten(&function.name.to_string()).to_ascii_lowercase();
        let (arguments, is_distinct) = arguments_of(function)?;
        let aggregate = AGGREGATES.into_iter().find(|(known, _)| *known == name);
        let name = match (aggregate, &arguments[..]) {
            (Some((_, AggregateKind::Min)), [_, _, ..]) => "least",
            (Some((_, AggregateKind::Max)), [_, _, ..]) => "greatest",
            (Some((name, kind)), _) => {
                let aggregate = Aggregate { kind, is_distinct };
                return self.aggregate(name, aggregate, &arguments, function.filter.as_deref(), scope);
            }
            _ => &name,
        };
        let arguments = arguments.into_iter().collect::<Option<Vec<_>>>();
        let is_known = Function::find(name).is_some() || SPECIAL.contains(&name);
        let has_star = || if is_known { unsupported(&format!("{name}(*)")) } else { unknown_function(name) };
        let arguments = arguments.ok_or_else(has_star)?;
        let call = self.scalar(name, &arguments, scope)?;
        refuse(&[(is_distinct || function.filter.is_some(), "distinct or filter outside an aggregate")])?;
        Ok(call)
    }

    fn scalar(&mut self, name: &str, arguments: &[&'a ast::Expr], scope: Scope) -> Result<Expr, String> {
        let now = Expr::Literal(Value::time(self.now_ms));
        let op = match (name, arguments) {
            ("now" | "current_timestamp", []) => return Ok(now),
            ("current_date", []) => return self.date(now),
            ("coalesce", [_, ..]) | ("ifnull", [_, _]) => Op::Coalesce,
            ("iif", [_, _, _]) => Op::Case { has_operand: false },
            ("date_trunc" | "time_bucket" | "date_part", [first, time]) => {
                let time = self.lower(time, scope)?;
                return match (name, first, string_of(first)) {
                    ("time_bucket", ast::Expr::Interval(interval), _) => {
                        self.bucket(interval_of(interval)?, time)
                    }
                    ("time_bucket", _, Some(width)) => self.bucket(parse_interval(width)?, time),
                    ("date_trunc", _, Some(unit)) => {
                        let wrong =
                            || format!("{:?} is not a unit: expected {}", shorten(unit), calendar::UNITS);
                        self.bucket(Interval::unit(unit).ok_or_else(wrong)?, time)
                    }
                    ("date_part", _, Some(part)) => self.date_part(part, time),
                    _ => Err(format!("the first argument of {name}() must be a string in single quotes")),
                };
            }
            ("year" | "quarter" | "month" | "week" | "day" | "hour" | "minute" | "second", [time]) => {
                let time = self.lower(time, scope)?;
                return self.date_part(name, time);
            }
            ("timezone", [zone, time]) => return self.at_time_zone(time, zone, scope),
            ("unnest", [array]) => return self.unnest(array),
            ("list_filter" | "array_filter" | "list_transform" | "array_transform", _) => {
                return self.lambda_call(name, arguments, scope);
            }
            ("date", [time]) => {
                let time = self.lower(time, scope)?;
                return self.date(time);
            }
            ("regexp_matches", [text, pattern]) => return self.regex(text, pattern, "", scope),
            ("regexp_extract", [text, pattern, group @ ..]) if group.len() < 2 => {
                let pattern = self.pattern(pattern, "", scope)?;
                let group = match self.lower_all(group.iter().copied(), scope)?[..] {
                    [] => Some(0),
                    [Expr::Literal(Value::Int(group))] => {
                        usize::try_from(group).ok().filter(|group| *group < pattern.groups())
                    }
                    _ => None,
                };
                let wrong = || {
                    format!(
                        "the group of regexp_extract() must be a number from 0 to {}",
                        pattern.groups() - 1
                    )
                };
                let group = group.ok_or_else(wrong)?;
                return self.apply(Op::Capture(pattern, group), &[text], scope);
            }
            _ if SPECIAL.contains(&name) => return Err(wrong_arguments(name, arguments.len())),
            _ => {
                let operands = self.lower_all(arguments.iter().copied(), scope)?;
                return self.named(name, operands);
            }
        };
        let operands = self.lower_all(arguments.iter().copied(), scope)?;
        self.call(op, operands)
    }

    fn date(&self, time: Expr) -> Result<Expr, String> {
        keeping_local(time, |time| self.named("date", vec![time]))
    }

    fn named(&self, name: &str, operands: Vec<Expr>) -> Result<Expr, String> {
        let function = Function::find(name).ok_or_else(|| unknown_function(name))?;
        if !(function.arity.0..=function.arity.1).contains(&operands.len()) {
            return Err(wrong_arguments(name, operands.len()));
        }
        self.call(Op::Function(function), operands)
    }

    fn aggregate(
        &mut self,
        name: &str,
        mut aggregate: Aggregate,
        arguments: &[Option<&'a ast::Expr>],
        filter: Option<&'a ast::Expr>,
        scope: Scope,
    ) -> Result<Expr, String> {
        if let Some(clause) = scope.per_record {
            let hint = if clause == "where" { ": use having" } else { "" };
            return Err(format!("the aggregate {name}() is not allowed in {clause}{hint}"));
        }
        let scope = Scope::record("another aggregate");
        let mut wanted = Vec::new();
        let mut argument = match (aggregate.kind, arguments) {
            (AggregateKind::ArgMin | AggregateKind::ArgMax, _) => {
                let ([Some(result), Some(argument)], false) = (arguments, aggregate.is_distinct) else {
                    return Err(format!(
                        "{name}() takes the result and the value to compare, without distinct"
                    ));
                };
                wanted.push((
                    Aggregate { kind: AggregateKind::Argument, ..aggregate },
                    self.lower(result, scope)?,
                ));
                self.lower(argument, scope)?
            }
            (AggregateKind::Quantile { is_continuous, .. }, _) if name != "median" => {
                let wrong = || format!("{name}() takes an expression and a number from 0 to 1");
                let [Some(argument), Some(share)] = arguments else { return Err(wrong()) };
                let Expr::Literal(share) = self.lower(share, scope)? else { return Err(wrong()) };
                let share = share.to_number().map(Number::to_f64).filter(|share| (0.0..=1.0).contains(share));
                aggregate.kind = AggregateKind::Quantile { share: share.ok_or_else(wrong)?, is_continuous };
                self.lower(argument, scope)?
            }
            (_, [Some(argument)]) => self.lower(argument, scope)?,
            (AggregateKind::Count, [] | [None]) if !aggregate.is_distinct => int(1),
            _ => return Err(format!("{name}() takes one expression")),
        };
        if let Some(filter) = filter {
            // Aggregates skip null.
            argument =
                Expr::Call(Op::Case { has_operand: false }, vec![self.lower(filter, scope)?, argument]);
        }
        wanted.push((aggregate, argument));
        let count = wanted.len();
        let first = self.aggregates.windows(count).position(|known| known == wanted).unwrap_or_else(|| {
            self.aggregates.extend(wanted);
            self.aggregates.len() - count
        });
        Ok(Expr::Column(first + count - 1))
    }

    /// Takes the text, the pattern, and optionally the escape character.
    pub(super) fn like(&self, mut operands: Vec<Expr>, ignores_all_case: bool) -> Result<Expr, String> {
        let is_character =
            |it: &Expr| matches!(it, Expr::Literal(Value::Text(text)) if text.chars().count() == 1);
        if !operands.get(2).is_none_or(is_character) {
            return Err("escape needs one character in single quotes".to_owned());
        }
        if ignores_all_case {
            operands =
                operands.into_iter().map(|it| self.named("lower", vec![it])).collect::<Result<_, _>>()?;
        }
        self.call(Op::Function(&functions::LIKE), operands)
    }

    fn cast(&self, mut operand: Expr, data_type: &ast::DataType) -> Result<Expr, String> {
        use ast::DataType as Type;
        // Printing an array type could recurse too deeply.
        let is_plain = matches!(
            data_type,
            Type::Custom(..) | Type::Date | Type::Timestamp(..) | Type::Double(_) | Type::DoublePrecision
        );
        refuse(&[(!is_plain, "a cast to an array or an interval")])?;
        let name = shorten(&data_type.to_string()).to_ascii_lowercase();
        let function = match &*name {
            "int" | "integer" | "bigint" => &functions::TO_INTEGER,
            "real" | "float" | "double" | "double precision" => &functions::TO_REAL,
            "text" | "varchar" | "string" => &functions::TO_TEXT,
            "bool" | "boolean" => &functions::TO_BOOLEAN,
            "timestamp" | "timestamptz" | "date" => {
                self.parse_time_literal(&mut operand)?;
                if name == "date" {
                    return self.date(operand);
                }
                return keeping_local(operand, |time| {
                    self.call(Op::Function(&functions::TO_TIME), vec![time])
                });
            }
            _ => {
                return Err(format!(
                    "the type {name} is not supported: use integer, real, text, boolean, timestamp or date"
                ));
            }
        };
        self.call(Op::Function(function), vec![operand])
    }

    /// Adds the interval if `sign` is 1, and subtracts it if it is −1.
    pub(super) fn add_interval(
        &mut self,
        start: &'a ast::Expr,
        sign: i64,
        interval: &ast::Interval,
        scope: Scope,
    ) -> Result<Expr, String> {
        let Interval { months, ms } = interval_of(interval)?;
        let mut time = self.lower(start, scope)?;
        self.parse_time_literal(&mut time)?;
        keeping_local(time, |time| {
            let time = if months == 0 {
                self.before_interval(start, time)?
            } else {
                self.call(Op::Function(&functions::ADD_MONTHS), vec![time, int(months.saturating_mul(sign))])?
            };
            self.call(Op::Arithmetic(Arithmetic::Add), vec![time, int(ms.saturating_mul(sign))])
        })
    }

    fn bucket(&self, width: Interval, time: Expr) -> Result<Expr, String> {
        let (function, width) = match width {
            Interval { months: 0, ms: ms @ 1.. } => (&functions::BUCKET, ms),
            Interval { months: months @ 1.., ms: 0 } => (&functions::MONTH_BUCKET, months),
            _ => {
                return Err(
                    "a time bucket must be positive, and cannot mix months with shorter units".to_owned()
                );
            }
        };
        keeping_local(time, |time| self.call(Op::Function(function), vec![time, int(width)]))
    }

    fn date_part(&self, part: &str, time: Expr) -> Result<Expr, String> {
        let part = shorten(part).to_ascii_lowercase();
        if calendar::part(&part, 0).is_none() {
            return Err(format!("{part:?} is not a part of a time: expected {}", calendar::PARTS));
        }
        self.call(Op::Function(&functions::DATE_PART), vec![Expr::Literal(Value::text(part)), time])
    }
}

/// Returns the arguments, of which `None` is `*`, and whether they follow `distinct`.
fn arguments_of(function: &ast::Function) -> Result<(Vec<Option<&ast::Expr>>, bool), String> {
    #[rustfmt::skip]
    let ast::Function {
        name: _, filter: _, args, uses_odbc_syntax, parameters, within_group, null_treatment, over,
    } = function;
    refuse(&[
        (over.is_some() || null_treatment.is_some(), "a window function"),
        (!within_group.is_empty(), "within group"),
        (*uses_odbc_syntax || *parameters != ast::FunctionArguments::None, "this form of a function call"),
    ])?;
    let ast::FunctionArgumentList { duplicate_treatment, args, clauses } = match args {
        ast::FunctionArguments::None => return Ok((Vec::new(), false)),
        ast::FunctionArguments::Subquery(_) => return Err(unsupported("a subquery")),
        ast::FunctionArguments::List(list) => list,
    };
    refuse(&[(!clauses.is_empty(), "a clause such as order by among a function's arguments")])?;
    let arguments = args.iter().map(|argument| match argument {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Ok(Some(expr)),
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Wildcard) => Ok(None),
        _ => Err(unsupported("a named argument, or * with a qualifier or an option,")),
    });
    let is_distinct = *duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
    Ok((arguments.collect::<Result<_, _>>()?, is_distinct))
}

fn interval_of(interval: &ast::Interval) -> Result<Interval, String> {
    let ast::Interval { value, leading_field, leading_precision, last_field, fractional_seconds_precision } =
        interval;
    let has_precision = leading_precision.is_some() || fractional_seconds_precision.is_some();
    refuse(&[(has_precision || last_field.is_some(), "an interval with a precision or a range of units")])?;
    let count = match &**value {
        ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::Number(digits, _), .. }) => digits,
        other => string_of(other).unwrap_or_default(),
    };
    parse_interval(&leading_field.as_ref().map_or_else(|| count.to_owned(), |unit| format!("{count} {unit}")))
}

fn parse_interval(text: &str) -> Result<Interval, String> {
    let wrong =
        || format!("{:?} is not an interval: expected '5 minutes', '1 day 2 hours' or '90s'", shorten(text));
    Interval::parse(text).ok_or_else(wrong)
}

fn string_of(expr: &ast::Expr) -> Option<&str> {
    match expr {
        ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::SingleQuotedString(text), .. }) => {
            Some(text)
        }
        _ => None,
    }
}

fn int(number: i64) -> Expr {
    Expr::Literal(Value::Int(number))
}

fn wrong_arguments(name: &str, count: usize) -> String {
    format!("{name}() does not take {}", client::text::plural(count, "argument"))
}

fn unknown_function(name: &str) -> String {
    let named = functions::NAMED.iter().flat_map(|function| function.names).copied();
    let known = named.chain(SPECIAL).chain(AGGREGATES.map(|(name, _)| name));
    let nearest = known.map(|known| (strsim::damerau_levenshtein(name, known), known)).min();
    match nearest.filter(|(distance, _)| *distance <= name.len().div_ceil(4)) {
        Some((_, known)) => format!("the function {name}() is not supported: did you mean {known}()?"),
        None => unsupported(&format!("the function {name}()")),
    }
}
