//! Lowers `at time zone`. As in DuckDB, it turns an instant into a local time, and a local time into an instant.
//!
//! A local time is a call of [`LOCAL`]. Functions of times see through that call, so that their results are local too.

use sqlparser::ast;

use super::{Lowering, Scope};
use crate::Value;
use crate::expr::functions::LOCAL;
use crate::expr::{Expr, Op, Zone};
use crate::sql::syntax::shorten;
use crate::time::lacks_offset;

/// Returns the time within a local one, or else the expression itself.
fn within_local(expr: Expr) -> Result<Expr, Expr> {
    match expr {
        Expr::Call(Op::Function(function), mut operands) if *function == LOCAL => Ok(operands.swap_remove(0)),
        other => Err(other),
    }
}

fn local(time: Expr) -> Expr {
    Expr::Call(Op::Function(&LOCAL), vec![time])
}

/// Applies a function of a time, whose result is local if the time is.
pub(super) fn keeping_local(
    time: Expr,
    apply: impl FnOnce(Expr) -> Result<Expr, String>,
) -> Result<Expr, String> {
    match within_local(time) {
        Ok(time) => apply(time).map(local),
        Err(time) => apply(time),
    }
}

impl<'a> Lowering<'a> {
    pub(super) fn at_time_zone(
        &mut self,
        mut time: &'a ast::Expr,
        zone: &'a ast::Expr,
        scope: Scope,
    ) -> Result<Expr, String> {
        let Expr::Literal(Value::Text(name)) = self.lower(zone, scope)? else {
            return Err("a time zone must be a string in single quotes".to_owned());
        };
        let zone = Zone::named(&name).ok_or_else(|| {
            format!("{:?} is not a time zone: expected a name such as Europe/Berlin", shorten(&name))
        })?;
        while let ast::Expr::Nested(inner) = time {
            time = inner;
        }
        let literal = match time {
            ast::Expr::Value(value) | ast::Expr::TypedString(ast::TypedString { value, .. }) => {
                Some(&value.value)
            }
            ast::Expr::Cast { data_type: ast::DataType::Timestamp(..) | ast::DataType::Date, .. } => {
                return Err(
                    "a cast to timestamp or date before `at time zone` is ambiguous: leave it out".to_owned()
                );
            }
            _ => None,
        };
        let is_local_literal =
            matches!(literal, Some(ast::Value::SingleQuotedString(text)) if lacks_offset(text.trim()));
        let mut time = self.lower(time, scope)?;
        self.parse_time_literal(&mut time)?;
        match within_local(time) {
            Err(instant) if !is_local_literal => self.call(Op::ToLocal(zone), vec![instant]).map(local),
            Ok(time) | Err(time) => self.call(Op::FromLocal(zone), vec![time]),
        }
    }
}
