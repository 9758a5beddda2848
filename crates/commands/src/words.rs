//! Words for times, spans, sizes, partitions and places in a log.

mod place;
mod resource;
mod time;

pub(crate) use place::{Place, end_of, starts_of};
pub(crate) use resource::{parse_assignment, parse_partitions};
pub(crate) use time::{iso, parse_span, parse_time, span};

/// `12,345`.
pub(crate) fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `1.5 MiB`.
pub(crate) fn size(bytes: u64) -> String {
    const UNITS: [&str; 5] = ["KiB", "MiB", "GiB", "TiB", "PiB"];
    if bytes < 1024 {
        return format!("{bytes} B");
    }
    let mut value = bytes as f64 / 1024.0;
    let mut unit = 0;
    while value >= 1024.0 && unit + 1 < UNITS.len() {
        value /= 1024.0;
        unit += 1;
    }
    format!("{value:.1} {}", UNITS[unit])
}

/// `1 topic`, `2 topics`.
pub(crate) fn plural(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

#[test]
fn numbers_are_written_for_people() {
    assert_eq!([count(7), count(1_234), count(1_234_567)], ["7", "1,234", "1,234,567"]);
    assert_eq!([size(1_023), size(1_536), size(5 << 30)], ["1023 B", "1.5 KiB", "5.0 GiB"]);
    assert_eq!([plural(1, "topic"), plural(0, "topic")], ["1 topic", "0 topics"]);
}
