//! Lowers columns and the paths into them.

use sqlparser::ast;

use super::{DEPTH_MAX, Lowering, Scope, unsupported};
use crate::Value;
use crate::expr::{Expr, Op, Part, Step};

impl<'a> Lowering<'a> {
    /// Lowers a column, or any expression that is followed by `.name`, `['name']` or `[index]`.
    pub(super) fn path(&mut self, expr: &'a ast::Expr, scope: Scope) -> Result<Expr, String> {
        let (root, chain) = match expr {
            ast::Expr::CompoundFieldAccess { root, access_chain } => (&**root, &access_chain[..]),
            _ => (expr, &[][..]),
        };
        let names = match root {
            ast::Expr::Identifier(name) => std::slice::from_ref(name),
            ast::Expr::CompoundIdentifier(names) => names,
            _ => &[],
        };
        let mut steps: Vec<Step> = names.iter().map(|name| Step::Field(name.value.clone())).collect();
        for access in chain {
            steps.push(self.step(access, scope)?);
        }
        if steps.len() > DEPTH_MAX {
            return Err(format!("a path has more than {DEPTH_MAX} parts"));
        }
        let (root, rest) = match &steps[..] {
            _ if names.is_empty() => (self.lower(root, scope)?, &steps[..]),
            [Step::Field(table), Step::Field(name), rest @ ..] if self.table_alias == Some(table) => {
                (self.column(name, Scope { has_aliases: false, ..scope })?, rest)
            }
            [_, rest @ ..] => (self.column(&names[0].value, scope)?, rest),
            [] => return Err(unsupported("an empty name")),
        };
        let (root, rest) = match (root, rest) {
            (Expr::Part(Part::Value), [Step::Field(name), rest @ ..]) => {
                (Expr::Field(self.fields.add(name)), rest)
            }
            (Expr::Part(Part::Headers), [Step::Field(name), rest @ ..]) => {
                (Expr::Part(Part::Header(name.clone())), rest)
            }
            other => other,
        };
        if rest.is_empty() { Ok(root) } else { self.call(Op::Path(rest.to_vec()), vec![root]) }
    }

    fn step(&mut self, access: &'a ast::AccessExpr, scope: Scope) -> Result<Step, String> {
        let index = match access {
            ast::AccessExpr::Dot(ast::Expr::Identifier(name)) => return Ok(Step::Field(name.value.clone())),
            ast::AccessExpr::Dot(_) => return Err("expected a field name after the dot".to_owned()),
            ast::AccessExpr::Subscript(ast::Subscript::Slice { .. }) => return Err(unsupported("a slice")),
            ast::AccessExpr::Subscript(ast::Subscript::Index { index }) => self.lower(index, scope)?,
        };
        match index {
            Expr::Literal(Value::Text(name)) => Ok(Step::Field(name.into_owned())),
            Expr::Literal(Value::Int(index @ 0..)) => {
                Ok(Step::Index(usize::try_from(index).unwrap_or(usize::MAX)))
            }
            _ => Err("expected a number from 0, or a name in single quotes, between [ and ]".to_owned()),
        }
    }

    fn column(&mut self, name: &str, scope: Scope) -> Result<Expr, String> {
        let alias =
            self.aliases.iter().find(|alias| scope.has_aliases && alias.name == name && !alias.hides_field);
        if let Some(expr) = alias.map(|alias| alias.expr) {
            return self.lower(expr, Scope { has_aliases: false, ..scope });
        }
        let part = Part::COLUMNS.into_iter().find(|part| part.column().eq_ignore_ascii_case(name));
        Ok(part.map_or_else(|| Expr::Field(self.fields.add(name)), Expr::Part))
    }
}
