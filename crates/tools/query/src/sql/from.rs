//! Checks the `from` clause: a topic, and optionally `unnest` of one of its fields.

use sqlparser::ast;

use super::lower::{Lowering, refuse, unsupported};

struct Factor<'a> {
    name: &'a ast::ObjectName,
    alias: Option<&'a ast::TableAlias>,
    arguments: Option<&'a [ast::FunctionArg]>,
}

/// Returns a lowering that knows the clause's names.
pub(super) fn lowering(select: &ast::Select, now_ms: i64) -> Result<Lowering<'_>, String> {
    let (topic, unnest) = match &select.from[..] {
        [topic] => (factor(topic)?, None),
        [topic, unnest] => (factor(topic)?, Some(factor(unnest)?)),
        _ => return Err(unsupported("a join")),
    };
    refuse(&[
        (topic.arguments.is_some(), "a table function other than latest()"),
        (topic.alias.is_some_and(|alias| !alias.columns.is_empty()), "a column list after an alias"),
    ])?;
    let mut lowering = Lowering::new(now_ms, topic.alias.map(|alias| &*alias.name.value));
    let Some(unnest) = unnest else { return Ok(lowering) };
    refuse(&[(!unnest.name.to_string().eq_ignore_ascii_case("unnest"), "a join")])?;
    let wrong = || {
        "expected unnest with one array and one name, as in: from orders, unnest(items) as t(item)".to_owned()
    };
    let Some([ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(array))]) = unnest.arguments else {
        return Err(wrong());
    };
    let alias = unnest.alias.filter(|alias| alias.columns.len() <= 1).ok_or_else(wrong)?;
    let element = alias.columns.first().map_or(&alias.name, |column| &column.name);
    lowering.unnest(array)?;
    lowering.unnest_names = Some((&alias.name.value, &element.value));
    Ok(lowering)
}

fn factor(ast::TableWithJoins { relation, joins }: &ast::TableWithJoins) -> Result<Factor<'_>, String> {
    #[rustfmt::skip]
    let ast::TableFactor::Table {
        name, alias, args, with_hints, version, with_ordinality, partitions, json_path, sample, index_directives,
        inheritance,
    } = relation else {
        return Err(unsupported("a subquery"));
    };
    refuse(&[
        (!joins.is_empty(), "a join"),
        (name.0.len() > 1 || json_path.is_some(), "a qualified topic name"),
        (
            *with_ordinality || args.as_ref().is_some_and(|it| it.settings.is_some()),
            "a table function other than latest()",
        ),
        (!with_hints.is_empty() || !index_directives.is_empty() || inheritance.is_some(), "a table hint"),
        (version.is_some(), "a table version"),
        (!partitions.is_empty(), "a partition clause"),
        (sample.is_some(), "tablesample"),
        (alias.as_ref().is_some_and(|it| it.at.is_some()), "a column list after an alias"),
    ])?;
    Ok(Factor { name, alias: alias.as_ref(), arguments: args.as_ref().map(|it| &it.args[..]) })
}
