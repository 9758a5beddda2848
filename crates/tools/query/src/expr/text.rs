//! Text functions with DuckDB's names and meanings. Lengths count characters.

use super::Budget;
use crate::Value;

/// Joins all but the first argument with it, and skips nulls.
pub(super) fn concat_ws(args: &[Value<'_>], budget: &Budget) -> Option<Value<'static>> {
    let separator = args[0].to_text()?;
    budget.check_room(args.iter().map(|value| value.bytes().len() + separator.len()).sum())?;
    Some(Value::text(args[1..].iter().filter_map(Value::to_text).collect::<Vec<_>>().join(&*separator)))
}

pub(super) fn left(args: &[Value<'_>]) -> Option<Value<'static>> {
    let text = args[0].to_text()?;
    Some(Value::text(text.chars().take(kept(&text, &args[1])?).collect::<String>()))
}

pub(super) fn right(args: &[Value<'_>]) -> Option<Value<'static>> {
    let text = args[0].to_text()?;
    let skipped = text.chars().count() - kept(&text, &args[1])?;
    Some(Value::text(text.chars().skip(skipped).collect::<String>()))
}

/// Returns how many characters to keep. A negative count is the number to drop.
fn kept(text: &str, count: &Value<'_>) -> Option<usize> {
    let (length, count) = (text.chars().count(), count.to_number()?.to_i64());
    let size = usize::try_from(count.unsigned_abs()).map_or(length, |size| size.min(length));
    Some(if count < 0 { length - size } else { size })
}

/// Returns the text, cut to the length, and the filling that it lacks.
pub(super) fn padded(args: &[Value<'_>], budget: &Budget) -> Option<(String, String)> {
    let length = usize::try_from(args[1].to_number()?.to_i64().max(0)).ok()?;
    budget.check_room(length.saturating_mul(char::MAX.len_utf8()))?;
    let text: String = args[0].to_text()?.chars().take(length).collect();
    let fill = args[2].to_text()?.chars().cycle().take(length - text.chars().count()).collect();
    Some((text, fill))
}
