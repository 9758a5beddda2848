//! Text functions with DuckDB's meanings. Lengths count characters.

use super::Budget;
use super::Output;
use crate::Value;

/// Converts each character to one character, whatever its neighbours.
pub(super) fn lower(text: &str) -> String {
    text.chars().map(|c| c.to_lowercase().next().unwrap_or(c)).collect()
}

pub(super) fn upper(text: &str) -> String {
    let convert = |c: char| match c.to_uppercase() {
        _ if c == 'ß' => 'ẞ',
        mut upper if upper.len() == 1 => upper.next().unwrap_or(c),
        _ => c,
    };
    text.chars().map(convert).collect()
}

/// Counts characters from 1, or from the end if the start is negative. A negative length counts backward.
pub(super) fn substr(args: &[Value<'_>], _: &Budget) -> Output {
    let text = args[0].varchar();
    let start = i128::from(args[1].whole()?);
    let length = args.get(2).map(Value::whole).transpose()?.map_or(u64::MAX.into(), i128::from);
    let start = if start < 0 { text.chars().count() as i128 + start } else { start - 1 };
    let [from, to] = [start.min(start + length), start.max(start + length)]
        .map(|at| usize::try_from(at.max(0)).unwrap_or(usize::MAX));
    Ok(Value::text(text.chars().skip(from).take(to - from).collect::<String>()))
}

#[derive(Clone, Copy)]
pub(super) enum Ends {
    Start,
    End,
    Both,
}

pub(super) fn trim(args: &[Value<'_>], ends: Ends, budget: &Budget) -> Value<'static> {
    let text = args[0].varchar();
    let set = args.get(1).map(Value::varchar);
    let is_trimmed = |c: char| match &set {
        Some(set) => budget.read(set.len()).is_some() && set.contains(c),
        // Unicode's space separators.
        None => c.is_whitespace() && !c.is_control() && !matches!(c, '\u{2028}' | '\u{2029}'),
    };
    Value::text(match ends {
        Ends::Start => text.trim_start_matches(is_trimmed),
        Ends::End => text.trim_end_matches(is_trimmed),
        Ends::Both => text.trim_matches(is_trimmed),
    })
}

pub(super) fn replace(args: &[Value<'_>], budget: &Budget) -> Output {
    let [text, from, to] = [0, 1, 2].map(|index| args[index].varchar());
    if from.is_empty() {
        return Ok(Value::text(text));
    }
    budget.check_room(text.matches(&*from).count().saturating_mul(to.len()))?;
    Ok(Value::text(text.replace(&*from, &to)))
}

/// Counts parts from 1, or from the end if the position is negative. An empty separator splits into characters.
pub(super) fn split_part(args: &[Value<'_>], _: &Budget) -> Output {
    let [text, separator] = [0, 1].map(|index| args[index].varchar());
    let parts = || text.split(&*separator).filter(|part| !(separator.is_empty() && part.is_empty()));
    let index = match i128::from(args[2].whole()?) {
        position @ ..0 => parts().count() as i128 + position,
        position => position - 1,
    };
    Ok(Value::text(usize::try_from(index).ok().and_then(|index| parts().nth(index)).unwrap_or_default()))
}

/// Skips nulls.
pub(super) fn join(separator: &str, args: &[Value<'_>], budget: &Budget) -> Output {
    budget.check_room(args.iter().map(|value| value.bytes().len() + separator.len()).sum())?;
    let texts: Vec<_> = args.iter().filter(|it| !it.is_null()).map(Value::varchar).collect();
    Ok(Value::text(texts.join(separator)))
}

pub(super) fn left(args: &[Value<'_>], _: &Budget) -> Output {
    let text = args[0].varchar();
    Ok(Value::text(text.chars().take(kept(&text, args[1].whole()?)).collect::<String>()))
}

pub(super) fn right(args: &[Value<'_>], _: &Budget) -> Output {
    let text = args[0].varchar();
    let skipped = text.chars().count() - kept(&text, args[1].whole()?);
    Ok(Value::text(text.chars().skip(skipped).collect::<String>()))
}

/// Returns how many characters to keep. A negative count is the number to drop.
fn kept(text: &str, count: i64) -> usize {
    let length = text.chars().count();
    let size = usize::try_from(count.unsigned_abs()).map_or(length, |size| size.min(length));
    if count < 0 { length - size } else { size }
}

/// Returns the text, cut to the length, and the filling that it lacks.
pub(super) fn padded(args: &[Value<'_>], budget: &Budget) -> Result<(String, String), String> {
    let length = model::clamp::limit(args[1].whole()?.max(0));
    budget.check_room(length.saturating_mul(char::MAX.len_utf8()))?;
    let text: String = args[0].varchar().chars().take(length).collect();
    let lacking = length - text.chars().count();
    if lacking > 0 && args[2].varchar().is_empty() {
        return Err("the padding of lpad() or rpad() is empty".to_owned());
    }
    let fill = args[2].varchar().chars().cycle().take(lacking).collect();
    Ok((text, fill))
}
