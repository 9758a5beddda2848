//! Turns the clauses of a statement into a [`Plan`].
//!
//! The parser's structs are destructured without `..`, so that a clause which a new version adds cannot be ignored.

use model::clamp;
use sqlparser::ast;

use super::from;
use super::hoist::Hoisting;
use super::lower::{Lowering, Scope, refuse, sort_key, unsupported};
use super::syntax::shorten;
use super::tokens::Source;
use crate::expr::arrays::UNNESTED;
use crate::expr::{Expr, Op, Part, Path, Root};
use crate::plan::{Aggregate, AggregateKind, Check, Grouping, Plan, SortKey, unique_name};
use crate::{Bounds, Value};

const COLUMNS_MAX: usize = 256;
/// Size up to which an expression is its column's name. Printing a larger one could recurse too deeply.
const NAMED_NODES_MAX: usize = 32;

/// An item of the select list. `None` is `*`.
type Item<'a> = Option<&'a ast::Expr>;

pub(super) fn plan(source: Source, query: &ast::Query, now_ms: i64) -> Result<Plan, String> {
    let select = select_of(query)?;
    let mut lowering = from::lowering(select, now_ms)?;
    let (items, columns, mut row) = select_list(select, &mut lowering)?;
    let condition = select
        .selection
        .as_ref()
        .map(|expr| lowering.lower(expr, Scope { has_aliases: true, ..Scope::record("where") }));
    let condition = condition.transpose()?;
    let keys = group_keys(select, &items, &row, &mut lowering)?;
    let having = select.having.as_ref().map(|expr| lowering.lower(expr, Scope::RESULT)).transpose()?;
    let mut order = sort_keys(query, &items, &mut row, &mut lowering)?;
    let (offset, limit) = offset_and_limit(query, &mut lowering)?;

    let star = items.iter().position(Option::is_none);
    let is_distinct = select.distinct == Some(ast::Distinct::Distinct);
    let is_grouped = !keys.is_empty() || !lowering.aggregates.is_empty();
    refuse(&[(having.is_some() && !is_grouped, "having without group by or an aggregate")])?;
    refuse(&[(star.is_some() && is_grouped, "* with group by or an aggregate")])?;
    refuse(&[(lowering.unnested.is_some() && source.is_latest, "unnest with latest()")])?;
    refuse(&[(lowering.unnested.is_some() && star.is_some(), "* with unnest")])?;
    if is_distinct && row.len() > columns.len() {
        return Err("with distinct, order by can only use the selected columns".to_owned());
    }
    let tie_breakers = match is_grouped {
        false if order.is_empty() => Vec::new(),
        _ if is_distinct => row.clone(),
        true => keys.clone(),
        false => vec![Expr::Part(Part::Partition), Expr::Part(Part::Offset)],
    };
    // Among records with the same time, `order by _time desc` should start with the highest offset.
    let is_descending = !is_grouped && order.last().is_some_and(|key| key.is_descending);
    for expr in tie_breakers {
        let index = index_in(&mut row, expr);
        order.push(SortKey { index, is_descending, nulls_first: !is_descending, is_tie_breaker: true });
    }

    let (inputs, grouping) = if is_grouped {
        let of_group = |expr| of_group(expr, &keys, &lowering);
        let (having, outputs) = (having.map(of_group).transpose()?, row.into_iter().map(of_group));
        let outputs = outputs.collect::<Result<_, _>>()?;
        let (aggregates, mut inputs): (_, Vec<_>) = lowering.aggregates.into_iter().unzip();
        inputs.extend(keys);
        (inputs, Some(Grouping { aggregates, having, outputs, checks: Vec::new() }))
    } else {
        (row, None)
    };
    let (Source { topic, is_latest }, fields) = (source, lowering.fields);
    // With `latest()`, a record at any offset, time or partition can supersede one that matches.
    let bounds = condition.as_ref().filter(|_| !is_latest).map_or_default(Bounds::of);
    Ok(complete(Plan {
        bounds,
        shadowed: lowering.shadowed,
        checks: Vec::new(),
        topic,
        is_latest,
        fields,
        unnested: lowering.unnested,
        condition,
        inputs,
        grouping,
        columns,
        star,
        is_distinct,
        order,
        offset,
        limit,
    }))
}

/// Adds the checks of the values, and moves expressions out of the loops over arrays.
fn complete(mut plan: Plan) -> Plan {
    let check = |index: usize, expr: &Expr, is_ordered: bool| {
        expr.is_untyped().then_some(Check { index, is_ordered, is_part: matches!(expr, Expr::Part(_)) })
    };
    let of_row = |index: usize| match plan.grouping.as_ref().map(|grouping| &grouping.outputs[index]) {
        Some(Expr::Column(input)) => &plan.inputs[*input],
        Some(output) => output,
        None => &plan.inputs[index],
    };
    let sorted = plan.order.iter().filter(|key| !key.is_tie_breaker).map(|key| (key.index, true));
    let distinct = (0..plan.columns.len()).filter(|_| plan.is_distinct).map(|index| (index, false));
    plan.checks = sorted
        .chain(distinct)
        .filter_map(|(index, is_ordered)| check(index, of_row(index), is_ordered))
        .collect();
    let mut hoisting = Hoisting::default();
    if let Some(grouping) = &mut plan.grouping {
        for (index, input) in plan.inputs.iter().enumerate() {
            let is_sort_key = |(offset, later): (usize, &Aggregate)| {
                matches!(&later.kind, AggregateKind::Join { order, .. } if (1..=order.len()).contains(&offset)
                    && !order[order.len() - offset].is_tie_breaker)
            };
            let is_ordered = match grouping.aggregates.get(index).map(|it| (&it.kind, it.is_distinct)) {
                Some((
                    AggregateKind::Min
                    | AggregateKind::Max
                    | AggregateKind::ArgMin
                    | AggregateKind::ArgMax
                    | AggregateKind::Quantile { .. },
                    _,
                )) => true,
                Some((AggregateKind::Argument, _))
                    if grouping.aggregates[index..].iter().enumerate().any(is_sort_key) =>
                {
                    true
                }
                None | Some((_, true)) => false,
                Some(_) => continue,
            };
            grouping.checks.extend(check(index, input, is_ordered));
        }
        grouping.having.iter_mut().chain(&mut grouping.outputs).for_each(|expr| hoisting.apply(expr, false));
    }
    let is_repeated = plan.unnested.is_some();
    plan.unnested.iter_mut().for_each(|array| hoisting.apply(array, false));
    plan.condition.iter_mut().chain(&mut plan.inputs).for_each(|expr| hoisting.apply(expr, is_repeated));
    plan
}

fn select_of(query: &ast::Query) -> Result<&ast::Select, String> {
    #[rustfmt::skip]
    let ast::Query {
        body, order_by: _, limit_clause: _, with, fetch, locks, for_clause, settings, format_clause, pipe_operators,
    } = query;
    let ast::SetExpr::Select(select) = &**body else { return Err(unsupported("combining queries")) };
    #[rustfmt::skip]
    let ast::Select {
        select_token: _, projection: _, from: _, selection: _, group_by: _, having: _, top_before_distinct: _,
        window_before_qualify: _, optimizer_hints, distinct, select_modifiers, top, exclude, into, lateral_views,
        prewhere, connect_by, cluster_by, distribute_by, sort_by, named_window, qualify, value_table_mode, flavor,
    } = &**select;
    refuse(&[
        (with.is_some(), "a with clause"),
        (fetch.is_some() || top.is_some(), "this form of limit"),
        (!locks.is_empty() || for_clause.is_some(), "a for clause"),
        (settings.is_some() || format_clause.is_some(), "a settings or format clause"),
        (!pipe_operators.is_empty() || *flavor != ast::SelectFlavor::Standard, "pipe syntax"),
        (!optimizer_hints.is_empty() || select_modifiers.is_some(), "a hint"),
        (matches!(distinct, Some(ast::Distinct::On(_))), "distinct on"),
        (exclude.is_some(), "exclude"),
        (into.is_some(), "into"),
        (!lateral_views.is_empty(), "a lateral view"),
        (prewhere.is_some(), "prewhere"),
        (!connect_by.is_empty(), "connect by"),
        (
            !(cluster_by.is_empty() && distribute_by.is_empty() && sort_by.is_empty()),
            "cluster, distribute or sort by",
        ),
        (!named_window.is_empty() || qualify.is_some(), "a window function"),
        (value_table_mode.is_some(), "select as"),
    ])?;
    Ok(select)
}

/// Returns the items, their names and their expressions.
#[expect(clippy::type_complexity, reason = "three parallel lists")]
fn select_list<'a>(
    select: &'a ast::Select,
    lowering: &mut Lowering<'a>,
) -> Result<(Vec<Item<'a>>, Vec<String>, Vec<Expr>), String> {
    if select.projection.len() > COLUMNS_MAX {
        return Err(format!("the statement selects more than {COLUMNS_MAX} columns"));
    }
    let (mut items, mut names, mut row) = (Vec::new(), Vec::new(), Vec::new());
    for item in &select.projection {
        let (item, alias) = item_of(item, lowering.table_alias)?;
        refuse(&[(item.is_none() && items.iter().any(Option::is_none), "a second *")])?;
        let nodes_before = lowering.nodes;
        let expr = item.map_or(Ok(Expr::Part(Part::Value)), |expr| lowering.lower(expr, Scope::SELECT))?;
        let name = match (item, alias) {
            (None, _) => "*".to_owned(),
            (Some(item), Some(alias)) => {
                lowering.add_alias(alias, item, &expr);
                alias.to_owned()
            }
            (Some(ast::Expr::Identifier(name)), _) => name.value.clone(),
            (Some(ast::Expr::CompoundIdentifier(names)), _) => {
                lowering.unqualified(names).iter().map(|name| &*name.value).collect::<Vec<_>>().join(".")
            }
            (Some(item), _) if lowering.nodes - nodes_before <= NAMED_NODES_MAX => shorten(&item.to_string()),
            _ => format!("column_{}", items.len() + 1),
        };
        names.push(unique_name(&name, &names));
        items.push(item);
        row.push(expr);
    }
    Ok((items, names, row))
}

/// Returns an item of the select list and its alias.
fn item_of<'a>(
    item: &'a ast::SelectItem,
    table: Option<&str>,
) -> Result<(Item<'a>, Option<&'a str>), String> {
    use ast::SelectItemQualifiedWildcardKind::ObjectName;
    let options = match item {
        ast::SelectItem::UnnamedExpr(expr) => return Ok((Some(expr), None)),
        ast::SelectItem::ExprWithAlias { expr, alias } => return Ok((Some(expr), Some(&alias.value))),
        ast::SelectItem::ExprWithAliases { .. } => return Err(unsupported("a list of aliases")),
        ast::SelectItem::Wildcard(options) => options,
        ast::SelectItem::QualifiedWildcard(ObjectName(name), options) if table == Some(&name.to_string()) => {
            options
        }
        ast::SelectItem::QualifiedWildcard(..) => return Err(unsupported("* after a field")),
    };
    refuse(&[(*options != ast::WildcardAdditionalOptions::default(), "an option after *")])?;
    Ok((None, None))
}

/// Returns the item that a term of `group by` or `order by` names by its position or its alias.
fn resolve<'a>(
    term: &'a ast::Expr,
    items: &[Item<'a>],
    lowering: &Lowering<'a>,
) -> Result<Option<&'a ast::Expr>, String> {
    match term {
        ast::Expr::Identifier(name) => Ok(lowering.alias(&name.value)),
        ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::Number(text, _), .. }) => {
            let before =
                text.parse().ok().filter(|position| *position > 0).and_then(|end: usize| items.get(..end));
            let before =
                before.ok_or_else(|| format!("there is no column {} in the select list", shorten(text)))?;
            refuse(&[(before.iter().any(Option::is_none), "a column number at or after *")])?;
            Ok(before.last().copied().flatten())
        }
        _ => Ok(None),
    }
}

fn lower_term<'a>(
    term: &'a ast::Expr,
    items: &[Item<'a>],
    scope: Scope,
    lowering: &mut Lowering<'a>,
) -> Result<Expr, String> {
    match resolve(term, items, lowering)? {
        Some(item) => lowering.lower(item, Scope { has_aliases: false, ..scope }),
        None => lowering.lower(term, scope),
    }
}

fn group_keys<'a>(
    select: &'a ast::Select,
    items: &[Item<'a>],
    row: &[Expr],
    lowering: &mut Lowering<'a>,
) -> Result<Vec<Expr>, String> {
    let (ast::GroupByExpr::Expressions(_, modifiers) | ast::GroupByExpr::All(modifiers)) = &select.group_by;
    refuse(&[(!modifiers.is_empty(), "rollup, cube or totals")])?;
    let ast::GroupByExpr::Expressions(terms, _) = &select.group_by else {
        let is_key = |expr: &&Expr| {
            !matches!(expr, Expr::Literal(_)) && !expr.any(&|it| matches!(it, Expr::Column(_)))
        };
        return Ok(row.iter().filter(is_key).cloned().collect());
    };
    let scope = Scope { has_aliases: true, ..Scope::record("group by") };
    let key = |term: &'a ast::Expr| match term {
        ast::Expr::Identifier(name) => {
            lowering.check_group_key(&name.value).and_then(|()| lowering.lower(term, scope))
        }
        _ => lower_term(term, items, scope, lowering),
    };
    terms.iter().map(key).collect()
}

/// Returns the keys of `order by`, and appends those to `row` that it lacks.
fn sort_keys<'a>(
    query: &'a ast::Query,
    items: &[Item<'a>],
    row: &mut Vec<Expr>,
    lowering: &mut Lowering<'a>,
) -> Result<Vec<SortKey>, String> {
    let Some(ast::OrderBy { kind, interpolate }) = &query.order_by else { return Ok(Vec::new()) };
    let ast::OrderByKind::Expressions(terms) = kind else { return Err(unsupported("order by all")) };
    let mut keys = Vec::new();
    refuse(&[(interpolate.is_some(), "with fill")])?;
    for term in terms {
        let index = index_in(row, lower_term(&term.expr, items, Scope::RESULT, lowering)?);
        keys.push(sort_key(term, index)?);
    }
    Ok(keys)
}

fn index_in(row: &mut Vec<Expr>, expr: Expr) -> usize {
    row.iter().position(|known| *known == expr).unwrap_or_else(|| {
        row.push(expr);
        row.len() - 1
    })
}

fn offset_and_limit<'a>(
    query: &'a ast::Query,
    lowering: &mut Lowering<'a>,
) -> Result<(usize, usize), String> {
    let (offset, limit) = match &query.limit_clause {
        None => (None, None),
        Some(ast::LimitClause::LimitOffset { limit, offset, limit_by }) => {
            refuse(&[(!limit_by.is_empty(), "limit by")])?;
            (offset.as_ref().map(|offset| &offset.value), limit.as_ref())
        }
        Some(ast::LimitClause::OffsetCommaLimit { offset, limit }) => (Some(offset), Some(limit)),
    };
    let mut count = |expr, clause| match lowering.lower(expr, Scope::record(clause))? {
        Expr::Literal(Value::Int(count @ 0..)) => Ok(clamp::limit(count)),
        _ => Err(format!("{clause} needs a whole number that is not negative")),
    };
    Ok((
        offset.map_or(Ok(0), |it| count(it, "offset"))?,
        limit.map_or(Ok(usize::MAX), |it| count(it, "limit"))?,
    ))
}

/// Rewrites an expression so that it reads only a group's aggregates and keys.
fn of_group(expr: Expr, keys: &[Expr], lowering: &Lowering<'_>) -> Result<Expr, String> {
    let key = keys.iter().position(|key| *key == expr);
    let name = match (expr, key) {
        (expr @ (Expr::Literal(_) | Expr::Column(_)), _) => return Ok(expr),
        (_, Some(index)) => return Ok(Expr::Column(lowering.aggregates.len() + index)),
        (Expr::Call(op, operands), _) => {
            let operands = operands.into_iter().map(|operand| of_group(operand, keys, lowering));
            return Ok(Expr::Call(op, operands.collect::<Result<_, _>>()?));
        }
        (Expr::Field(index), _) => {
            let Path { root, steps } = &lowering.fields.0[index];
            let within = keys.iter().enumerate().find_map(|(at, key)| match key {
                Expr::Part(Part::Key) if *root == Root::Key => Some((at, &steps[..])),
                Expr::Field(key) if lowering.fields.0[*key].root == *root => {
                    Some((at, steps.strip_prefix(&lowering.fields.0[*key].steps[..])?))
                }
                _ => None,
            });
            if let Some((at, rest)) = within {
                return Ok(Expr::Call(
                    Op::Path(rest.to_vec(), None),
                    vec![Expr::Column(lowering.aggregates.len() + at)],
                ));
            }
            shorten(&lowering.fields.0[index].to_string())
        }
        (Expr::Element(UNNESTED), _) => "the element of unnest".to_owned(),
        (expr @ Expr::Element(_), _) => return Ok(expr),
        (Expr::Part(part), _) => part.column().to_owned(),
    };
    Err(format!("{name} must be in group by, or within an aggregate such as max({name})"))
}
