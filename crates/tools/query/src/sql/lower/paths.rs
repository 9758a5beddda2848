//! Lowers columns and the paths into them.

use model::clamp;
use sqlparser::ast;

use super::{DEPTH_MAX, Lowering, Scope, unsupported};
use crate::Value;
use crate::expr::{Expr, Op, Part, Path, Root, Step};
use crate::plan::ambiguous_alias;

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
            _ if let Some(element) = self.element(&steps) => element,
            [Step::Field(table), Step::Field(name), ..] if self.table_alias == Some(table) => {
                self.column(name, &steps[1..], Scope { has_aliases: false, ..scope })?
            }
            [_, ..] => self.column(&names[0].value, &steps, scope)?,
            [] => return Err(unsupported("an empty name")),
        };
        match Expr::path(root, rest, &mut self.fields) {
            Expr::Call(op @ Op::Path(..), operands) => self.call(op, operands),
            path => Ok(path),
        }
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
            Expr::Literal(Value::Int(index @ 0..)) => Ok(Step::Index(clamp::limit(index))),
            _ => Err("expected a number from 0, or a name in single quotes, between [ and ]".to_owned()),
        }
    }

    /// Returns whether the statement has used the name as a field.
    fn is_field(&self, name: &str) -> bool {
        self.fields
            .0
            .iter()
            .enumerate()
            .any(|(index, path)| path.starts_with(name) && !self.shadowed.contains(&index))
    }

    /// Refuses `select lower(city) as city … group by city`, in which DuckDB would group by the field.
    pub(in crate::sql) fn check_group_key(&self, name: &str) -> Result<(), String> {
        let is_computed = |alias: &&super::Alias<'_>| {
            alias.name == name
                && !alias.has_aggregate
                && !matches!(alias.expr, ast::Expr::Identifier(it) if it.value == name)
        };
        match self.aliases.iter().find(is_computed) {
            Some(_) if self.is_field(name) => Err(ambiguous_alias(name)),
            _ => Ok(()),
        }
    }

    /// Resolves `name`, which is the first of `steps`. Returns the steps that remain to be taken.
    fn column<'s>(
        &mut self,
        name: &str,
        steps: &'s [Step],
        scope: Scope,
    ) -> Result<(Expr, &'s [Step]), String> {
        let alias =
            self.aliases.iter().find(|alias| scope.has_aliases && alias.name == name && !alias.hides_field);
        // Before the select list, DuckDB prefers a field to an alias. Only the records show whether there is one.
        let is_early = scope.per_record.is_some();
        if let Some(expr) = alias
            .filter(|alias| !is_early || !(alias.has_aggregate || self.is_field(name)))
            .map(|alias| alias.expr)
        {
            if is_early {
                let index =
                    self.fields.add(Path { root: Root::Value, steps: vec![Step::Field(name.to_owned())] });
                self.shadowed.push(index);
            }
            return Ok((self.lower(expr, Scope { has_aliases: false, ..scope })?, &steps[1..]));
        }
        let part = Part::COLUMNS.into_iter().find(|part| part.column().eq_ignore_ascii_case(name));
        Ok(part.map_or((Expr::Part(Part::Value), steps), |part| (Expr::Part(part), &steps[1..])))
    }
}
