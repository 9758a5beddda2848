//! Lowers `+` and `-`, whose operands may be durations.
//!
//! A duration is a number of milliseconds, and from 12 to 115 days it has the ten digits of Unix seconds. Only the statement's syntax
//! tells the two apart. Evaluation may take a number that is subtracted from a time for a Unix time, so a duration is negated and added.

use std::ops::Range;

use sqlparser::ast::{self, BinaryOperator as Binary};

use super::zones::keeping_local;
use super::{Lowering, Scope};
use crate::Value;
use crate::expr::{Arithmetic, Expr, Op, functions};
use crate::time::SECONDS_START;

/// The constants that are milliseconds, as in `now() - 30 * 86400000`, although they could be Unix times.
const CONSTANT_MS: Range<u64> = SECONDS_START..1_000 * SECONDS_START;

impl<'a> Lowering<'a> {
    pub(super) fn add_or_subtract(
        &mut self,
        how: Arithmetic,
        left: &'a ast::Expr,
        right: &'a ast::Expr,
        scope: Scope,
    ) -> Result<Expr, String> {
        // Lowering limits the depth of the operands, so it precedes the recursive checks.
        let first = self.lower(left, scope)?;
        let second = self.lower(right, scope)?;
        if is_interval(right) {
            keeping_local(first, |time| self.add_duration(how, self.before_interval(left, time)?, second))
        } else if is_constant_ms(&second) {
            self.add_duration(how, first, second)
        } else {
            self.call(Op::Arithmetic(how), vec![first, second])
        }
    }

    fn add_duration(&self, how: Arithmetic, start: Expr, duration: Expr) -> Result<Expr, String> {
        let signed = self.call(Op::Arithmetic(how), vec![Expr::Literal(Value::Int(0)), duration])?;
        self.call(Op::Arithmetic(Arithmetic::Add), vec![start, signed])
    }

    /// Converts the operand before an interval to a time if it is a Unix time, unless its `source` is a duration.
    pub(super) fn before_interval(&self, source: &ast::Expr, operand: Expr) -> Result<Expr, String> {
        if is_duration(source) {
            Ok(operand)
        } else {
            self.call(Op::Function(&functions::BEFORE_INTERVAL), vec![operand])
        }
    }
}

fn is_constant_ms(expr: &Expr) -> bool {
    let Expr::Literal(value) = expr else { return false };
    let number = value.to_number().filter(|_| !value.is_time());
    number.is_some_and(|number| CONSTANT_MS.contains(&number.to_i64().unsigned_abs()))
}

/// Returns whether an expression is an interval, or a multiple, a fraction or a sum of intervals.
fn is_interval(expr: &ast::Expr) -> bool {
    match expr {
        ast::Expr::Interval(_) => true,
        ast::Expr::Nested(inner) | ast::Expr::UnaryOp { expr: inner, .. } => is_interval(inner),
        ast::Expr::BinaryOp { left, op, right } => match op {
            Binary::Multiply => is_interval(left) || is_interval(right),
            Binary::Divide => is_interval(left) && !is_interval(right),
            Binary::Plus | Binary::Minus => is_interval(right) && is_interval(left),
            _ => false,
        },
        _ => false,
    }
}

/// Returns whether an expression is an interval, or may be the difference of two times.
fn is_duration(expr: &ast::Expr) -> bool {
    match expr {
        ast::Expr::Nested(inner) => is_duration(inner),
        ast::Expr::BinaryOp { left, op: Binary::Plus | Binary::Minus, right } if is_interval(right) => {
            is_duration(left)
        }
        ast::Expr::BinaryOp { op: Binary::Minus, right, .. } => {
            !matches!(**right, ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::Number(..), .. }))
        }
        _ => is_interval(expr),
    }
}
