//! Java-compatible text formatting and parsing.

use std::collections::BTreeSet;

use regex::Regex;

use crate::throwable::Throwable;

/// Joins `items` with `separator`.
pub(crate) fn join<T: ToString>(items: impl IntoIterator<Item = T>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

/// Formats a value, or a dash for `None`.
pub(crate) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Compiles a topic filter: a regular expression or a comma-separated list, which must match the whole name.
pub(crate) fn topic_pattern(text: &str) -> Result<Regex, Throwable> {
    let pattern = text.trim().replace(',', "|").replace(' ', "");
    let pattern = pattern.trim_start_matches(['"', '\'']).trim_end_matches(['"', '\'']);
    whole(pattern)
        .map_err(|_| Throwable::new("java.lang.RuntimeException", format!("{pattern} is an invalid regex.")))
}

/// Compiles a pattern that must match the whole text.
pub(crate) fn whole(pattern: &str) -> Result<Regex, regex::Error> {
    Regex::new(&format!("^(?:{pattern})$"))
}

/// Parses an integer from a list. Fails with Java's `NumberFormatException`.
pub(crate) fn integer(text: &str) -> Result<i32, Throwable> {
    text.parse().map_err(|_| Throwable::number_format(text))
}

/// Returns the items that occur more than once.
pub(crate) fn duplicates<T: Ord + Clone>(items: &[T]) -> Vec<T> {
    let (mut seen, mut reported) = (BTreeSet::new(), BTreeSet::new());
    items.iter().filter(|item| !seen.insert(*item) && reported.insert(*item)).cloned().collect()
}

/// Formats a number like `Double.toString`.
pub(crate) fn double(value: f64) -> String {
    let magnitude = value.abs();
    if value == 0.0 || (1e-3..1e7).contains(&magnitude) || !value.is_finite() {
        return match format!("{value:?}").as_str() {
            "inf" => "Infinity".to_owned(),
            "-inf" => "-Infinity".to_owned(),
            text => text.to_owned(),
        };
    }
    let text = format!("{value:e}");
    let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let point = if digits.contains('.') { "" } else { ".0" };
    format!("{digits}{point}E{exponent}")
}

/// Parses `KEY=VALUE` pairs. A missing value is empty.
pub(crate) fn pairs<'a>(arguments: &[&'a str]) -> Vec<(&'a str, &'a str)> {
    arguments.iter().map(|argument| argument.split_once('=').unwrap_or((argument, ""))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_written_as_by_java() {
        let written = [1024.0, 0.5, 0.0, 2e10, 1.5e-5, f64::MAX, 1e7].map(double);
        assert_eq!(written, ["1024.0", "0.5", "0.0", "2.0E10", "1.5E-5", "1.7976931348623157E308", "1.0E7"]);
    }

    #[test]
    fn pattern_matches_the_whole_name() {
        let pattern = topic_pattern("'a.*, b'").unwrap();
        assert_eq!(
            ["a", "ab", "b", "bb", "cab"].map(|name| pattern.is_match(name)),
            [true, true, true, false, false]
        );
        assert_eq!(topic_pattern("[").unwrap_err().message(), "[ is an invalid regex.");
    }

    #[test]
    fn duplicates_are_named_once() {
        assert_eq!(duplicates(&[1, 2, 1, 1, 3, 3]), [1, 3]);
    }
}
