//! Lowers `unnest`, lambdas, and comparisons with `any` and `all`.

use sqlparser::ast;

use super::{Lowering, Scope, comparison, unsupported};
use crate::expr::arrays::UNNESTED;
use crate::expr::{Expr, Op, Step};

impl<'a> Lowering<'a> {
    /// Makes the array's elements the rows, and returns the element.
    pub(in crate::sql) fn unnest(&mut self, array: &'a ast::Expr) -> Result<Expr, String> {
        let array = self.lower(array, Scope::record("unnest"))?;
        let is_nested = !self.parameters.is_empty() || array.any(&|it| *it == Expr::Element(UNNESTED));
        if is_nested || *self.unnested.get_or_insert_with(|| array.clone()) != array {
            return Err(unsupported("unnest of a second array, or within a lambda,"));
        }
        Ok(Expr::Element(UNNESTED))
    }

    /// Lowers `list_filter` or `list_transform`.
    pub(super) fn lambda_call(
        &mut self,
        name: &str,
        arguments: &[&'a ast::Expr],
        scope: Scope,
    ) -> Result<Expr, String> {
        let wrong = || {
            format!("{name}() takes an array and a lambda with one parameter, such as lambda x: x.price > 10")
        };
        let [array, ast::Expr::Lambda(lambda)] = arguments else { return Err(wrong()) };
        let [parameter] = &lambda.params[..] else { return Err(wrong()) };
        let array = self.lower(array, scope)?;
        self.parameters.push(&parameter.name.value);
        let level = self.parameters.len();
        let body = self.lower(&lambda.body, Scope::record("a lambda"))?;
        self.parameters.pop();
        self.call(
            if name.ends_with("filter") { Op::Filter(level) } else { Op::Transform(level) },
            vec![array, body],
        )
    }

    pub(super) fn quantified(&mut self, expr: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        let (ast::Expr::AnyOp { left, compare_op, right, .. } | ast::Expr::AllOp { left, compare_op, right }) =
            expr
        else {
            return Err(unsupported("this kind of expression"));
        };
        let how =
            comparison(compare_op).ok_or_else(|| unsupported(&format!("{compare_op} with any or all")))?;
        self.apply(
            Op::Quantified { how, needs_all: matches!(expr, ast::Expr::AllOp { .. }) },
            &[left, right],
            scope,
        )
    }

    /// Resolves a path that starts with the name of an element. Returns the steps that remain to be taken.
    pub(super) fn element<'s>(&self, steps: &'s [Step]) -> Option<(Expr, &'s [Step])> {
        let [Step::Field(name), rest @ ..] = steps else { return None };
        if let Some(position) = self.parameters.iter().rposition(|parameter| parameter == name) {
            return Some((Expr::Element(position + 1), rest));
        }
        let (table, element) = self.unnest_names?;
        match rest {
            _ if name == element => Some((Expr::Element(UNNESTED), rest)),
            [Step::Field(second), rest @ ..] if name == table && second == element => {
                Some((Expr::Element(UNNESTED), rest))
            }
            _ => None,
        }
    }
}
