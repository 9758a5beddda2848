//! Formats the figures in a plan's sentences.

pub(crate) use client::text::records;

/// Number of items that a plan names before it counts the rest.
pub(crate) const NAMED_MAX: usize = 5;

/// Formats milliseconds as `3d4h`, rounded up to a second.
pub(crate) fn span(ms: i64) -> String {
    client::text::span(ms.max(0).unsigned_abs().div_ceil(1000))
}

/// Joins the first few items, and counts the others: `a, b and 7 more`.
pub(crate) fn list<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    let mut items = items.into_iter();
    let named: Vec<String> = items.by_ref().take(NAMED_MAX).map(|item| item.to_string()).collect();
    match items.count() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

pub(crate) fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}
