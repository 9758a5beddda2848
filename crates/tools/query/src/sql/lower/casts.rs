//! Lowers casts, typed literals, intervals and `at time zone`.

use sqlparser::ast;
use values::Time;
use values::decimal::DIGITS_MAX;

use super::{Lowering, Scope, refuse, unsupported};
use crate::Value;
use crate::expr::{Cast, Expr, Op, Type, Zone};
use crate::sql::syntax::shorten;

impl<'a> Lowering<'a> {
    pub(super) fn typed(&mut self, expr: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        match expr {
            ast::Expr::Cast { kind, expr, data_type, format: None } => {
                let operand = self.lower(expr, scope)?;
                match kind {
                    ast::CastKind::TryCast => {
                        self.call(Op::Cast(Cast { to: type_of(data_type)?, is_try: true }), vec![operand])
                    }
                    _ => self.convert(operand, type_of(data_type)?),
                }
            }
            ast::Expr::TypedString(ast::TypedString { data_type, value, uses_odbc_syntax: false }) => {
                let ast::Value::SingleQuotedString(text) = &value.value else {
                    return Err("expected a string in single quotes after the type".to_owned());
                };
                self.convert(Expr::Literal(Value::text(text)), type_of(data_type)?)
            }
            ast::Expr::Interval(interval) => {
                self.convert(Expr::Literal(Value::text(text_of(interval)?)), Type::Interval)
            }
            _ => Err(unsupported("a cast with a format")),
        }
    }

    pub(super) fn convert(&self, mut operand: Expr, to: Type) -> Result<Expr, String> {
        if matches!(to, Type::Date | Type::Timestamp | Type::Instant) {
            if let Expr::Literal(Value::Text(text)) = &operand
                && to != Type::Instant
                && matches!(Time::parse(text), Ok(Time::Zoned { offset_seconds, .. }) if offset_seconds != 0)
            {
                return Err(format!(
                    "a timestamp or date has no UTC offset: write timestamptz '{}'",
                    shorten(text)
                ));
            }
            self.parse_time_literal(&mut operand)?;
        }
        self.call(Op::Cast(Cast { to, is_try: false }), vec![operand])
    }

    pub(super) fn at_time_zone(
        &mut self,
        time: &'a ast::Expr,
        zone: &'a ast::Expr,
        scope: Scope,
    ) -> Result<Expr, String> {
        let Expr::Literal(Value::Text(name)) = self.lower(zone, scope)? else {
            return Err("a time zone must be a string in single quotes".to_owned());
        };
        let zone = Zone::named(&name).ok_or_else(|| {
            format!("{:?} is not a time zone: expected a name such as Europe/Berlin", shorten(&name))
        })?;
        let mut time = self.lower(time, scope)?;
        self.parse_time_literal(&mut time)?;
        self.call(Op::AtZone(zone), vec![time])
    }
}

fn type_of(data_type: &ast::DataType) -> Result<Type, String> {
    use ast::DataType as Data;
    // Printing an array type could recurse too deeply.
    let is_plain = matches!(
        data_type,
        Data::Custom(..) | Data::Date | Data::Timestamp(..) | Data::Double(_) | Data::DoublePrecision
    );
    refuse(&[(!is_plain, "a cast to an array")])?;
    let name = shorten(&data_type.to_string()).to_ascii_lowercase();
    Ok(match &*name {
        "int" | "integer" | "bigint" => Type::Integer,
        "double" | "double precision" => Type::Double,
        "real" | "float" => return Err(format!("the type {name} has only 7 digits: write double")),
        "text" | "varchar" | "string" => Type::Text,
        "bool" | "boolean" => Type::Boolean,
        "date" => Type::Date,
        "timestamp" => Type::Timestamp,
        "timestamptz" => Type::Instant,
        "interval" => Type::Interval,
        _ if let Some(size) = name.strip_prefix("decimal").or_else(|| name.strip_prefix("numeric")) => decimal(size)
            .ok_or_else(|| format!("the type {name} is not supported: expected one such as decimal(18, 2), with up to {DIGITS_MAX} digits"))?,
        _ => {
            return Err(format!(
                "the type {name} is not supported: use bigint, double, decimal(18, 2), text, boolean, date, timestamp, timestamptz or interval"
            ));
        }
    })
}

/// Parses `(18, 2)`, `(18)` or nothing.
fn decimal(size: &str) -> Option<Type> {
    let size = if size.is_empty() { "18,3" } else { size.strip_prefix('(')?.strip_suffix(')')? };
    let (precision, scale) = size.split_once(',').unwrap_or((size, "0"));
    let precision = precision.trim().parse().ok().filter(|precision| (1..=DIGITS_MAX).contains(precision))?;
    let scale = scale.trim().parse().ok().filter(|scale| *scale <= precision)?;
    Some(Type::Decimal { precision, scale })
}

fn text_of(interval: &ast::Interval) -> Result<String, String> {
    let ast::Interval { value, leading_field, leading_precision, last_field, fractional_seconds_precision } =
        interval;
    let has_precision = leading_precision.is_some() || fractional_seconds_precision.is_some();
    refuse(&[(has_precision || last_field.is_some(), "an interval with a precision or a range of units")])?;
    let ast::Expr::Value(ast::ValueWithSpan {
        value: ast::Value::Number(count, _) | ast::Value::SingleQuotedString(count),
        ..
    }) = &**value
    else {
        return Err("an interval takes a constant: write x * interval '1 day'".to_owned());
    };
    match leading_field {
        // DuckDB would drop the fraction.
        Some(unit) if count.contains('.') => Err(format!("write interval '{} {unit}'", shorten(count))),
        Some(unit) => Ok(format!("{count} {unit}")),
        None => Ok(count.clone()),
    }
}
