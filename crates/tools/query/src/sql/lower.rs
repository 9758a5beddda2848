//! Turns the parser's expressions into ours, and computes those that are constant.

mod aggregates;
mod arrays;
mod calls;
mod casts;
mod paths;
mod patterns;

use sqlparser::ast::{self, BinaryOperator as Binary, UnaryOperator as Unary};
use values::Decimal;

use super::syntax::shorten;
pub(super) use super::tokens::unsupported;
use crate::Value;
use crate::expr::{
    Arithmetic, Budget, Cast, Comparison, Expr, Input, Op, Part, Paths, Patterns, Type, functions,
};
use crate::plan::{Aggregate, AggregateKind, SortKey};
use crate::value::{from_json, relative_time, time_literal};

/// Limit on the depth of an expression, in which `a + b + c` has three levels and `a or b or c` two.
const DEPTH_MAX: usize = 100;
/// Limit on the operators, functions and columns of a statement, with its aliases expanded.
const OPERATIONS_MAX: usize = 2_000;
const LITERAL_BYTES_MAX: usize = 2 << 20;
const ARROW: &str = "the operator -> is not supported: write a.b, a['b'] or a->>'b'";

/// The names that an expression may use.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scope {
    pub(super) has_aliases: bool,
    /// The name of the enclosing clause, if it must not have aggregates.
    pub(super) per_record: Option<&'static str>,
}

impl Scope {
    pub(super) const SELECT: Self = Self { has_aliases: false, per_record: None };
    /// The scope of `having` and `order by`.
    pub(super) const RESULT: Self = Self { has_aliases: true, per_record: None };

    pub(super) fn record(clause: &'static str) -> Self {
        Self { has_aliases: false, per_record: Some(clause) }
    }
}

struct Alias<'a> {
    name: &'a str,
    expr: &'a ast::Expr,
    /// Whether it is computed from the field of the same name, as in `lower(city) as city`. Within a larger
    /// expression, the name then means the field.
    hides_field: bool,
    has_aggregate: bool,
}

#[derive(Default)]
pub(super) struct Lowering<'a> {
    pub(super) now_ms: i64,
    pub(super) table_alias: Option<&'a str>,
    pub(super) fields: Paths,
    /// See [`Plan::shadowed`](crate::plan::Plan::shadowed).
    pub(super) shadowed: Vec<usize>,
    /// The aggregates and their arguments. [`Expr::Column`] refers to them.
    pub(super) aggregates: Vec<(Aggregate, Expr)>,
    /// Number of the parser's nodes visited.
    pub(super) nodes: usize,
    /// The array whose elements are the rows.
    pub(super) unnested: Option<Expr>,
    /// The names of the elements of the enclosing lambdas, from the outermost.
    parameters: Vec<&'a str>,
    /// The names that `from` gives to the result of `unnest`, and to its element.
    pub(super) unnest_names: Option<(&'a str, &'a str)>,
    aliases: Vec<Alias<'a>>,
    patterns: Patterns,
    pattern_bytes: usize,
    /// Shared by all constant expressions.
    budget: Budget,
    depth: usize,
    operations: usize,
    literal_bytes: usize,
}

/// Fails with the name of the first feature that is used.
pub(super) fn refuse(features: &[(bool, &str)]) -> Result<(), String> {
    features.iter().find(|(is_used, _)| *is_used).map_or(Ok(()), |(_, name)| Err(unsupported(name)))
}

/// The parts of a call that are supported.
struct Call<'a> {
    /// `None` is `*`.
    arguments: Vec<Option<&'a ast::Expr>>,
    is_distinct: bool,
    order: &'a [ast::OrderByExpr],
    filter: Option<&'a ast::Expr>,
}

impl<'a> Lowering<'a> {
    pub(super) fn new(now_ms: i64, table_alias: Option<&'a str>) -> Self {
        Self { now_ms, table_alias, ..Self::default() }
    }

    pub(super) fn add_alias(&mut self, name: &'a str, expr: &'a ast::Expr, lowered: &Expr) {
        let hides_field =
            lowered.any(&|it| matches!(it, Expr::Field(index) if self.fields.0[*index].starts_with(name)));
        let has_aggregate = lowered.any(&|it| matches!(it, Expr::Column(_)));
        self.aliases.push(Alias { name, expr, hides_field, has_aggregate });
    }

    pub(super) fn alias(&self, name: &str) -> Option<&'a ast::Expr> {
        self.aliases.iter().find(|alias| alias.name == name).map(|alias| alias.expr)
    }

    /// Strips the topic's alias from a dotted name.
    pub(super) fn unqualified<'n>(&self, names: &'n [ast::Ident]) -> &'n [ast::Ident] {
        match names {
            [first, rest @ ..] if self.table_alias == Some(&first.value) && !rest.is_empty() => rest,
            _ => names,
        }
    }

    pub(super) fn lower(&mut self, expr: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        (self.depth, self.nodes) = (self.depth + 1, self.nodes + 1);
        if self.depth > DEPTH_MAX {
            return Err(format!("an expression is more than {DEPTH_MAX} levels deep"));
        }
        let lowered = self.lower_node(expr, scope)?;
        self.depth -= 1;
        match &lowered {
            Expr::Literal(value) => self.literal_bytes += size_of::<Expr>() + value.bytes().len(),
            _ => self.operations += 1,
        }
        if self.operations > OPERATIONS_MAX || self.literal_bytes > LITERAL_BYTES_MAX {
            return Err("the statement is too large: replace a long chain of or with in (…)".to_owned());
        }
        Ok(lowered)
    }

    pub(super) fn lower_all(
        &mut self,
        exprs: impl IntoIterator<Item = &'a ast::Expr>,
        scope: Scope,
    ) -> Result<Vec<Expr>, String> {
        exprs.into_iter().map(|expr| self.lower(expr, scope)).collect()
    }

    fn apply(&mut self, op: Op, operands: &[&'a ast::Expr], scope: Scope) -> Result<Expr, String> {
        let operands = self.lower_all(operands.iter().copied(), scope)?;
        self.call(op, operands)
    }

    fn lower_node(&mut self, expr: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        use ast::Expr as E;
        let (lowered, is_negated) = match expr {
            E::Nested(inner) | E::UnaryOp { op: Unary::Plus, expr: inner } => {
                (self.lower(inner, scope), false)
            }
            E::Value(value) => (literal(&value.value), false),
            E::Identifier(_) | E::CompoundIdentifier(_) | E::CompoundFieldAccess { .. } => {
                (self.path(expr, scope), false)
            }
            E::UnaryOp { op: Unary::Not, expr } => (self.lower(expr, scope), true),
            E::UnaryOp { op: Unary::Minus, expr } => (self.minus(expr, scope), false),
            E::BinaryOp { op: op @ (Binary::And | Binary::Or), .. } => (self.chain(expr, op, scope), false),
            E::BinaryOp { left, op, right } => (self.binary(left, op, right, scope), false),
            E::IsNull(operand) | E::IsNotNull(operand) => {
                let operands = vec![self.lower(operand, scope)?, Expr::Literal(Value::Null)];
                (self.call(Op::Same, operands), matches!(expr, E::IsNotNull(_)))
            }
            E::IsNotDistinctFrom(a, b) => (self.apply(Op::Same, &[a, b], scope), false),
            E::IsDistinctFrom(a, b) => (self.apply(Op::Same, &[a, b], scope), true),
            E::IsTrue(operand) => (self.apply(Op::Is(true), &[operand], scope), false),
            E::IsNotTrue(operand) => (self.apply(Op::Is(true), &[operand], scope), true),
            E::IsFalse(operand) => (self.apply(Op::Is(false), &[operand], scope), false),
            E::IsNotFalse(operand) => (self.apply(Op::Is(false), &[operand], scope), true),
            E::Between { expr, negated, low, high } => {
                (self.apply(Op::Between, &[expr, low, high], scope), *negated)
            }
            E::In { expr, target: ast::InTarget::List(list), negated, global: false } => {
                let operands = self.lower_all(std::iter::once(&**expr).chain(list), scope)?;
                let is_sorted = operands[1..].iter().all(|item| matches!(item, Expr::Literal(_)));
                (self.call(Op::In { is_sorted }, operands), *negated)
            }
            E::Like { negated, any: false, expr: text, pattern, escape_char }
            | E::ILike { negated, any: false, expr: text, pattern, escape_char } => {
                let operands = [text, pattern].into_iter().chain(escape_char).map(|operand| &**operand);
                let operands = self.lower_all(operands, scope)?;
                (self.like(operands, matches!(expr, E::ILike { .. })), *negated)
            }
            E::RLike { negated, expr, pattern, regexp: _ } => {
                (self.regex(expr, pattern, "", scope), *negated)
            }
            E::Case { operand, conditions, else_result, case_token: _, end_token: _ } => {
                let branches = conditions.iter().flat_map(|when| [&when.condition, &when.result]);
                let operands = operand.as_deref().into_iter().chain(branches).chain(else_result.as_deref());
                let operands = self.lower_all(operands, scope)?;
                (self.call(Op::Case { has_operand: operand.is_some() }, operands), false)
            }
            E::Cast { .. } | E::TypedString(_) | E::Interval(_) | E::Extract { .. } | E::Function(_) => {
                (self.special(expr, scope), false)
            }
            E::UnaryOp { op, .. } => return Err(unsupported(&format!("the operator {op}"))),
            E::Tuple(_) => return Err(unsupported("a row value such as (a, b)")),
            E::Array(_) => return Err(unsupported("an array literal")),
            E::JsonAccess { .. } => return Err(unsupported("a path with a colon")),
            E::Subquery(_) | E::Exists { .. } | E::In { .. } => return Err(unsupported("a subquery")),
            E::AnyOp { .. } | E::AllOp { .. } => (self.quantified(expr, scope), false),
            E::AtTimeZone { timestamp, time_zone } => (self.at_time_zone(timestamp, time_zone, scope), false),
            E::Lambda(_) => return Err(ARROW.to_owned()),
            _ => return Err(unsupported("this kind of expression")),
        };
        if is_negated { self.call(Op::Not, vec![lowered?]) } else { lowered }
    }

    /// Builds a call, and replaces it with its result if its operands are literals.
    pub(super) fn call(&self, op: Op, mut operands: Vec<Expr>) -> Result<Expr, String> {
        let is_comparison = matches!(op, Op::Compare(_) | Op::Same | Op::Between | Op::In { .. });
        if is_comparison && operands.iter().any(|operand| self.is_time(operand)) {
            operands.iter_mut().try_for_each(|operand| self.parse_time_literal(operand))?;
        }
        if op == Op::Between || matches!(op, Op::Compare(how) if !how.is_equality()) {
            for operand in &mut operands {
                if let Expr::Literal(Value::Text(text)) = operand
                    && let Some(time) = relative_time(text, self.now_ms)
                {
                    *operand = Expr::Literal(time);
                }
            }
        }
        if is_comparison {
            refuse_old_type_names(&operands)?;
        }
        if op == (Op::In { is_sorted: true }) {
            operands[1..].sort_by(|a, b| match (a, b) {
                (Expr::Literal(a), Expr::Literal(b)) => a.total_cmp(b),
                _ => std::cmp::Ordering::Equal,
            });
        }
        let is_constant = operands.iter().all(|operand| matches!(operand, Expr::Literal(_)));
        let call = Expr::Call(op, operands);
        if !is_constant {
            return Ok(call);
        }
        let input = Input::of_columns(&[], self.budget.clone());
        let value = call.evaluate(&input).map(Value::into_owned);
        self.budget.update(&input.budget);
        if input.budget.is_exhausted() {
            return Err(Budget::EXHAUSTED.to_owned());
        }
        value.map(Expr::Literal).map_err(|fault| fault.to_string())
    }

    fn is_time(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Part(Part::Time) | Expr::Literal(Value::Time(..) | Value::Local(_)) => true,
            Expr::Call(Op::Function(function), _) => function.returns_time(),
            Expr::Call(Op::AtZone(_) | Op::Cast(Cast { to: Type::Timestamp | Type::Instant, .. }), _) => true,
            Expr::Column(index) => {
                let (aggregate, argument) = &self.aggregates[*index];
                matches!(aggregate.kind, AggregateKind::Min | AggregateKind::Max) && self.is_time(argument)
            }
            _ => false,
        }
    }

    /// Replaces a string literal with the time that it spells, such as `5m ago`.
    pub(super) fn parse_time_literal(&self, expr: &mut Expr) -> Result<(), String> {
        if let Expr::Literal(Value::Text(text)) = expr {
            *expr = Expr::Literal(time_literal(&shorten(text), self.now_ms)?);
        }
        Ok(())
    }

    fn minus(&mut self, operand: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        // The least integer has no positive counterpart.
        if let ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::Number(digits, false), .. }) = operand
            && digits.bytes().any(|digit| digit != b'0')
        {
            return number(&format!("-{digits}"));
        }
        let operands = vec![Expr::Literal(Value::Int(-1)), self.lower(operand, scope)?];
        self.call(Op::Arithmetic(Arithmetic::Multiply), operands)
    }

    /// Flattens a chain of `and` or of `or`, which the parser nests to the left.
    fn chain(&mut self, mut expr: &'a ast::Expr, op: &Binary, scope: Scope) -> Result<Expr, String> {
        let mut operands = Vec::new();
        while let ast::Expr::BinaryOp { left, op: next, right } = expr
            && next == op
        {
            operands.push(&**right);
            expr = left;
        }
        operands.push(expr);
        operands.reverse();
        self.apply(if *op == Binary::And { Op::And } else { Op::Or }, &operands, scope)
    }

    fn binary(
        &mut self,
        a: &'a ast::Expr,
        op: &Binary,
        b: &'a ast::Expr,
        scope: Scope,
    ) -> Result<Expr, String> {
        let op = match op {
            Binary::PGRegexMatch => return self.regex(a, b, "", scope),
            Binary::PGRegexIMatch => return self.regex(a, b, "(?i)", scope),
            Binary::PGRegexNotMatch => {
                let matches = self.regex(a, b, "", scope)?;
                return self.call(Op::Not, vec![matches]);
            }
            _ if let Some(how) = comparison(op) => Op::Compare(how),
            Binary::Plus => Op::Arithmetic(Arithmetic::Add),
            Binary::Minus => Op::Arithmetic(Arithmetic::Subtract),
            Binary::Custom(name) if name == "//" => Op::Arithmetic(Arithmetic::DivideWhole),
            Binary::Multiply => Op::Arithmetic(Arithmetic::Multiply),
            Binary::Divide => Op::Arithmetic(Arithmetic::Divide),
            Binary::Modulo => Op::Arithmetic(Arithmetic::Remainder),
            Binary::StringConcat => Op::Function(&functions::JOIN),
            Binary::LongArrow => {
                let operands = self.lower_all([a, b], scope)?;
                return self.named("json_extract_string", operands);
            }
            Binary::Arrow => return Err(ARROW.to_owned()),
            _ => return Err(unsupported(&format!("the operator {op}"))),
        };
        self.apply(op, &[a, b], scope)
    }
}

/// Refuses a comparison of `typeof` with a name in lower case, which could never be true.
fn refuse_old_type_names(operands: &[Expr]) -> Result<(), String> {
    let is_typeof =
        |it: &Expr| matches!(it, Expr::Call(Op::Function(function), _) if function.names == ["typeof"]);
    let is_lower =
        |it: &Expr| matches!(it, Expr::Literal(Value::Text(name)) if name.contains(char::is_lowercase));
    if operands.iter().any(is_typeof) && operands.iter().any(is_lower) {
        return Err(
            "typeof() gives names such as 'BIGINT', 'DOUBLE', 'VARCHAR', 'BOOLEAN', 'LIST' and 'STRUCT'"
                .to_owned(),
        );
    }
    Ok(())
}

fn comparison(op: &Binary) -> Option<Comparison> {
    Some(match op {
        Binary::Eq => Comparison::Equal,
        Binary::NotEq => Comparison::NotEqual,
        Binary::Lt => Comparison::Less,
        Binary::LtEq => Comparison::LessOrEqual,
        Binary::Gt => Comparison::Greater,
        Binary::GtEq => Comparison::GreaterOrEqual,
        _ => return None,
    })
}

fn literal(value: &ast::Value) -> Result<Expr, String> {
    Ok(Expr::Literal(match value {
        ast::Value::Null => Value::Null,
        ast::Value::Boolean(value) => Value::Bool(*value),
        ast::Value::SingleQuotedString(text) => Value::text(text),
        ast::Value::Number(digits, false) => return number(digits),
        _ => return Err(unsupported(&format!("the literal {}", shorten(&value.to_string())))),
    }))
}

/// As in DuckDB, a literal is exact unless it has an exponent.
fn number(digits: &str) -> Result<Expr, String> {
    if let Some(exact) =
        Decimal::parse(digits).filter(|_| digits.contains('.') && !digits.contains(['e', 'E']))
    {
        return Ok(Expr::Literal(exact.into()));
    }
    match from_json::number(digits) {
        Value::Null => Err(format!("{} is not a number", shorten(digits))),
        number => Ok(Expr::Literal(number.into_owned())),
    }
}

pub(super) fn sort_key(term: &ast::OrderByExpr, index: usize) -> Result<SortKey, String> {
    let ast::OrderByExpr { expr: _, options: ast::OrderByOptions { sort, nulls_first }, with_fill } = term;
    refuse(&[
        (with_fill.is_some(), "with fill"),
        (matches!(sort, Some(ast::OrderBySort::Using(_))), "order by with using"),
    ])?;
    let is_descending = matches!(sort, Some(ast::OrderBySort::Desc));
    Ok(SortKey {
        index,
        is_descending,
        nulls_first: nulls_first.unwrap_or(!is_descending),
        is_tie_breaker: false,
    })
}
