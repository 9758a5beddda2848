//! Reads a boolean setting.

/// Returns whether a setting's value is `true`. Kafka stores a boolean as it was typed, and ignores case and blanks.
#[must_use]
pub fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}
