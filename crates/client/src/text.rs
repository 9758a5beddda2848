//! Formats numbers, sizes, durations and shell words for messages.

pub use model::shell::quote as shell_quote;

/// Formats a number with thousands separators: `12,345`.
#[must_use]
pub fn count(number: u64) -> String {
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

/// Formats a size in binary units: `1.5 MiB`.
#[must_use]
pub fn size(bytes: u64) -> String {
    match units::SIZE.iter().rfind(|(_, size)| bytes >= *size) {
        Some((unit, size)) => format!("{:.1} {unit}", bytes as f64 / *size as f64),
        None => format!("{bytes} B"),
    }
}

/// Formats a count with a regular noun: `1 topic`, `2 topics`.
#[must_use]
pub fn plural(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Formats `1 record` or `1,200 records`.
#[must_use]
pub fn records(number: u64) -> String {
    format!("{} record{}", count(number), if number == 1 { "" } else { "s" })
}

/// Formats a duration in its two largest units: `45s`, `3m20s`, `2h5m`, `3d4h`.
#[must_use]
pub fn span(seconds: u64) -> String {
    let two = |big: u64, unit: &str, small: u64, small_unit: &str| match small {
        0 => format!("{big}{unit}"),
        small => format!("{big}{unit}{small}{small_unit}"),
    };
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3_600 => two(seconds / 60, "m", seconds % 60, "s"),
        3_600..86_400 => two(seconds / 3_600, "h", seconds / 60 % 60, "m"),
        _ => two(seconds / 86_400, "d", seconds / 3_600 % 24, "h"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_formatted_for_people() {
        assert_eq!([count(7), count(1_234), count(1_234_567)], ["7", "1,234", "1,234,567"]);
        assert_eq!([size(1_023), size(1_536), size(5 << 30)], ["1023 B", "1.5 KiB", "5.0 GiB"]);
        assert_eq!([plural(1, "topic"), plural(0, "topic")], ["1 topic", "0 topics"]);
        assert_eq!([span(59), span(200), span(7_500), span(273_600)], ["59s", "3m20s", "2h5m", "3d4h"]);
    }
}
