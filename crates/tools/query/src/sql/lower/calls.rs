//! Lowers calls of functions.

use sqlparser::ast;

use super::{Call, Lowering, Scope, aggregates, refuse, unsupported};
use crate::Value;
use crate::expr::{Comparison, Expr, Function, Op, Type, calendar, extraction, formats, functions};
use crate::sql::syntax::shorten;

/// The functions that are not in [`functions::NAMED`].
const SPECIAL: [&str; 15] = [
    "now",
    "coalesce",
    "ifnull",
    "iif",
    "nullif",
    "least",
    "greatest",
    "date",
    "regexp_replace",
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
            ast::Expr::Extract { field, syntax: _, expr } => {
                let operands = vec![Expr::Literal(Value::text(field.to_string())), self.lower(expr, scope)?];
                self.named("date_part", operands)
            }
            _ => self.typed(expr, scope),
        }
    }

    fn function(&mut self, function: &'a ast::Function, scope: Scope) -> Result<Expr, String> {
        let name = shorten(&function.name.to_string()).to_ascii_lowercase();
        let call = call_of(function)?;
        if aggregates::NAMES.contains(&&*name) {
            return self.aggregate(&name, &call, scope);
        }
        let name = &*name;
        let arguments = call.arguments.iter().copied().collect::<Option<Vec<_>>>();
        let is_known = Function::find(name).is_some() || SPECIAL.contains(&name);
        let has_star = || if is_known { unsupported(&format!("{name}(*)")) } else { unknown_function(name) };
        let arguments = arguments.ok_or_else(has_star)?;
        let lowered = self.scalar(name, &arguments, scope)?;
        let has_clause = call.is_distinct || call.filter.is_some() || !call.order.is_empty();
        refuse(&[(has_clause, "distinct, filter or order by outside an aggregate")])?;
        Ok(lowered)
    }

    fn scalar(&mut self, name: &str, arguments: &[&'a ast::Expr], scope: Scope) -> Result<Expr, String> {
        let now = Expr::Literal(Value::at_ms(self.now_ms));
        let op = match (name, arguments) {
            ("now" | "current_timestamp", []) => return Ok(now),
            ("current_date", []) => return self.convert(now, Type::Date),
            ("coalesce", [_, ..]) | ("ifnull", [_, _]) => Op::Coalesce,
            ("iif", [_, _, _]) => Op::Case { has_operand: false },
            ("nullif", [_, _]) => Op::NullIf,
            ("least", [_, ..]) => Op::Extreme(Comparison::Less),
            ("greatest", [_, ..]) => Op::Extreme(Comparison::Greater),
            ("time_bucket", [width, time]) => {
                let width = self.lower(width, scope)?;
                let operands = vec![self.convert(width, Type::Interval)?, self.lower(time, scope)?];
                return self.named(name, operands);
            }
            ("year" | "quarter" | "month" | "week" | "day" | "hour" | "minute" | "second", [time]) => {
                let operands = vec![Expr::Literal(Value::text(name)), self.lower(time, scope)?];
                return self.named("date_part", operands);
            }
            ("timezone", [zone, time]) => return self.at_time_zone(time, zone, scope),
            ("unnest", [array]) => return self.unnest(array),
            ("list_filter" | "array_filter" | "list_transform" | "array_transform", _) => {
                return self.lambda_call(name, arguments, scope);
            }
            ("date", [time]) => {
                let time = self.lower(time, scope)?;
                return self.convert(time, Type::Date);
            }
            ("regexp_matches" | "regexp_extract" | "regexp_replace", [text, pattern, more @ ..]) => {
                return self.regex_call(name, [text, pattern], more, scope);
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

    pub(super) fn named(&self, name: &str, operands: Vec<Expr>) -> Result<Expr, String> {
        let function = Function::find(name).ok_or_else(|| unknown_function(name))?;
        if !(function.arity.0..=function.arity.1).contains(&operands.len()) {
            return Err(wrong_arguments(name, operands.len()));
        }
        check_constants(function.names[0], &operands)?;
        self.call(Op::Function(function), operands)
    }
}

/// Checks formats, units and paths before any record is read.
fn check_constants(name: &str, operands: &[Expr]) -> Result<(), String> {
    let constant = |index: usize| match operands.get(index) {
        Some(Expr::Literal(value)) if !value.is_null() => Some(value),
        _ => None,
    };
    match (name, constant(0), constant(1)) {
        ("strftime", _, Some(format)) => formats::translate(&format.varchar(), formats::WRITTEN).map(drop),
        ("strptime", _, Some(format)) => formats::translate(&format.varchar(), formats::READ).map(drop),
        ("date_diff" | "date_trunc", Some(unit), _) => calendar::unit(&unit.varchar()).map(drop),
        ("date_part", Some(part), _) => calendar::part(&part.varchar(), &Value::at_ms(0)).map(drop),
        ("time_bucket", Some(Value::Interval(width)), _) => {
            calendar::bucket(**width, values::Instant::default()).map(drop)
        }
        (_, _, Some(path)) if name.starts_with("json_") => extraction::steps(path).map(drop),
        _ => Ok(()),
    }
}

fn call_of(function: &ast::Function) -> Result<Call<'_>, String> {
    #[rustfmt::skip]
    let ast::Function {
        name: _, filter, args, uses_odbc_syntax, parameters, within_group, null_treatment, over,
    } = function;
    refuse(&[
        (over.is_some() || null_treatment.is_some(), "a window function"),
        (!within_group.is_empty(), "within group"),
        (*uses_odbc_syntax || *parameters != ast::FunctionArguments::None, "this form of a function call"),
    ])?;
    let filter = filter.as_deref();
    let ast::FunctionArgumentList { duplicate_treatment, args, clauses } = match args {
        ast::FunctionArguments::None => {
            return Ok(Call { arguments: Vec::new(), is_distinct: false, order: &[], filter });
        }
        ast::FunctionArguments::Subquery(_) => return Err(unsupported("a subquery")),
        ast::FunctionArguments::List(list) => list,
    };
    let order = match &clauses[..] {
        [] => &[][..],
        [ast::FunctionArgumentClause::OrderBy(terms)] => terms,
        _ => return Err(unsupported("this clause among a function's arguments")),
    };
    let arguments = args.iter().map(|argument| match argument {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Ok(Some(expr)),
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Wildcard) => Ok(None),
        _ => Err(unsupported("a named argument, or * with a qualifier or an option,")),
    });
    let is_distinct = *duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
    Ok(Call { arguments: arguments.collect::<Result<_, _>>()?, is_distinct, order, filter })
}

pub(super) fn wrong_arguments(name: &str, count: usize) -> String {
    format!("{name}() does not take {}", client::text::plural(count, "argument"))
}

fn unknown_function(name: &str) -> String {
    let named = functions::NAMED.iter().flat_map(|function| function.names).copied();
    let known = named.chain(SPECIAL).chain(aggregates::NAMES);
    let nearest = known.map(|known| (strsim::damerau_levenshtein(name, known), known)).min();
    match nearest.filter(|(distance, _)| *distance <= name.len().div_ceil(4)) {
        Some((_, known)) => format!("the function {name}() is not supported: did you mean {known}()?"),
        None => unsupported(&format!("the function {name}()")),
    }
}
