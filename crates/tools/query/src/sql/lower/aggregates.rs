//! Lowers the calls of aggregates.

use super::{Call, Lowering, Scope, refuse, sort_key};
use crate::Value;
use crate::expr::{Expr, Op, Part, Type};
use crate::plan::{Aggregate, AggregateKind, SortKey};

pub(super) const NAMES: [&str; 16] = [
    "count",
    "count_if",
    "sum",
    "avg",
    "stddev",
    "stddev_samp",
    "min",
    "max",
    "median",
    "quantile_cont",
    "quantile_disc",
    "arg_min",
    "min_by",
    "arg_max",
    "max_by",
    "string_agg",
];

impl<'a> Lowering<'a> {
    pub(super) fn aggregate(&mut self, name: &str, call: &Call<'a>, scope: Scope) -> Result<Expr, String> {
        if let Some(clause) = scope.per_record {
            let hint = if clause == "where" { ": use having" } else { "" };
            return Err(format!("the aggregate {name}() is not allowed in {clause}{hint}"));
        }
        refuse(&[(
            !call.order.is_empty() && name != "string_agg",
            "order by in another aggregate than string_agg()",
        )])?;
        let scope = Scope::record("another aggregate");
        let mut arguments = match call.arguments.iter().copied().collect::<Option<Vec<_>>>() {
            Some(arguments) if !arguments.is_empty() => self.lower_all(arguments, scope)?,
            _ if name == "count" && call.arguments.len() <= 1 && !call.is_distinct => {
                vec![Expr::Literal(Value::Int(1))]
            }
            _ => Vec::new(),
        };
        let kind = self.kind(name, &mut arguments, call, scope)?;
        let Some(mut argument) = arguments.pop() else { return Err(usage(name)) };
        if let Some(filter) = call.filter {
            // Aggregates skip null.
            for expr in arguments.iter_mut().chain([&mut argument]) {
                // Lowered for each, so that every copy counts towards the statement's size.
                let condition = self.lower(filter, scope)?;
                *expr = Expr::Call(Op::Case { has_operand: false }, vec![condition, expr.clone()]);
            }
        }
        let supply = |expr| (Aggregate { kind: AggregateKind::Argument, is_distinct: false }, expr);
        let mut wanted: Vec<_> = arguments.into_iter().map(supply).collect();
        wanted.push((Aggregate { kind, is_distinct: call.is_distinct }, argument));
        let count = wanted.len();
        let first = self.aggregates.windows(count).position(|known| known == wanted).unwrap_or_else(|| {
            self.aggregates.extend(wanted);
            self.aggregates.len() - count
        });
        Ok(Expr::Column(first + count - 1))
    }

    /// Leaves the values in `arguments` that each record supplies, with the aggregated one last.
    fn kind(
        &mut self,
        name: &str,
        arguments: &mut Vec<Expr>,
        call: &Call<'a>,
        scope: Scope,
    ) -> Result<AggregateKind, String> {
        Ok(match (name, &arguments[..]) {
            ("count", [_]) => AggregateKind::Count,
            ("sum", [_]) => AggregateKind::Sum,
            ("count_if", [condition]) => {
                arguments[0] = self.convert(condition.clone(), Type::Boolean)?;
                AggregateKind::Sum
            }
            ("avg", [_]) => AggregateKind::Avg,
            ("stddev" | "stddev_samp", [_]) => AggregateKind::Stddev,
            ("min", [_]) => AggregateKind::Min,
            ("max", [_]) => AggregateKind::Max,
            ("median", [_]) => AggregateKind::Quantile { share: 0.5, is_continuous: true },
            ("quantile_cont" | "quantile_disc", [_, Expr::Literal(share)])
                if let Ok(share @ 0.0..=1.0) = share.float() =>
            {
                arguments.pop();
                AggregateKind::Quantile { share, is_continuous: name == "quantile_cont" }
            }
            ("arg_min" | "min_by", [_, _]) if !call.is_distinct => AggregateKind::ArgMin,
            ("arg_max" | "max_by", [_, _]) if !call.is_distinct => AggregateKind::ArgMax,
            ("string_agg", [value] | [value, Expr::Literal(Value::Text(_))]) => {
                let separator = if let [_, Expr::Literal(text)] = &arguments[..] {
                    text.varchar().into()
                } else {
                    ",".into()
                };
                let text = self.convert(value.clone(), Type::Text)?;
                let order;
                (*arguments, order) = self.join_order(&text, call, scope)?;
                arguments.push(text);
                AggregateKind::Join { separator, order }
            }
            _ => return Err(usage(name)),
        })
    }

    /// Returns the sort keys of `string_agg`. The last ones make the result independent of the order in which partitions are read.
    fn join_order(
        &mut self,
        text: &Expr,
        call: &Call<'a>,
        scope: Scope,
    ) -> Result<(Vec<Expr>, Vec<SortKey>), String> {
        let mut keys = self.lower_all(call.order.iter().map(|term| &term.expr), scope)?;
        let mut order = call
            .order
            .iter()
            .zip(0..)
            .map(|(term, index)| sort_key(term, index))
            .collect::<Result<Vec<_>, _>>()?;
        let tie_breakers = match call.is_distinct {
            true => vec![text.clone()],
            false => vec![Expr::Part(Part::Partition), Expr::Part(Part::Offset)],
        };
        for key in tie_breakers {
            order.push(SortKey {
                index: keys.len(),
                is_descending: false,
                nulls_first: true,
                is_tie_breaker: true,
            });
            keys.push(key);
        }
        Ok((keys, order))
    }
}

fn usage(name: &str) -> String {
    let expected = match name {
        "min" | "max" => "one expression: least() and greatest() take several",
        "quantile_cont" | "quantile_disc" => "an expression and a number from 0 to 1",
        "arg_min" | "min_by" | "arg_max" | "max_by" => {
            "the result and the value to compare, without distinct"
        }
        "string_agg" => "an expression, and a separator in single quotes",
        _ => "one expression",
    };
    format!("{name}() takes {expected}")
}
