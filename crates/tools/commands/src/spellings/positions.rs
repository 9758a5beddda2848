//! The values of `-o` and `--offset` in kcat, rpk and Kafka's console consumer.

use crate::words::Position;

/// Returns our options for a position or for rpk's `START:END`, or `None` if `text` is neither.
pub(super) fn options(text: &str) -> Option<Vec<String>> {
    if let Some(ms) = text.strip_prefix("e@") {
        return Some(vec![format!("--to={}", valid(format!("@{ms}"))?)]);
    }
    if let Some(ms) = text.strip_prefix("s@") {
        return Some(vec![format!("--from={}", valid(format!("@{ms}"))?)]);
    }
    let (is_time, text) = text.strip_prefix('@').map_or((false, text), |time| (true, time));
    match position(text, is_time).as_deref() {
        // Reading from the end means waiting for new records.
        Some("end" | "latest") => return Some(vec!["--from=end".to_owned(), "--follow".to_owned()]),
        Some(start) => return Some(vec![format!("--from={start}")]),
        None => {}
    }
    // A time has up to three colons itself.
    text.match_indices(':').take(4).find_map(|(at, _)| {
        let (start, end) = (&text[..at], &text[at + 1..]);
        // To rpk, an end such as `-1h` is relative to the start.
        let end = position(end, is_time).filter(|end| start.is_empty() || !end.starts_with('-'))?;
        let start = if start.is_empty() { "start".to_owned() } else { position(start, is_time)? };
        Some(vec![format!("--from={start}"), format!("--to={end}")])
    })
}

fn position(text: &str, is_time: bool) -> Option<String> {
    let is_number = text.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit());
    valid(match text {
        "oldest" => "start".to_owned(),
        "newest" => "end".to_owned(),
        // rpk tells seconds from milliseconds by the number of digits.
        _ if is_time && is_number && text.len() <= 10 => format!("@{text}000"),
        _ if is_time && is_number => format!("@{text}"),
        _ => text.to_owned(),
    })
    .filter(|_| !text.is_empty())
}

fn valid(position: String) -> Option<String> {
    Position::parse(&position).is_ok().then_some(position)
}
