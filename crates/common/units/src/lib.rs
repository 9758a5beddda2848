//! The units of durations and sizes. Parsers and formatters share them, so that a value that Ottla prints can be typed in again.

/// A unit's symbol, and its length in milliseconds or bytes.
pub type Unit = (&'static str, u64);

pub const SECOND_MS: u64 = 1_000;
pub const MINUTE_MS: u64 = 60 * SECOND_MS;
pub const HOUR_MS: u64 = 60 * MINUTE_MS;
pub const DAY_MS: u64 = 24 * HOUR_MS;
pub const WEEK_MS: u64 = 7 * DAY_MS;

/// The units in which durations are printed, in ascending order.
pub const TIME: &[Unit] = &[("ms", 1), ("s", SECOND_MS), ("m", MINUTE_MS), ("h", HOUR_MS), ("d", DAY_MS)];
const TIME_INPUT_ONLY: &[Unit] = &[("sec", SECOND_MS), ("min", MINUTE_MS), ("w", WEEK_MS)];

/// The units in which sizes are printed, in ascending order.
pub const SIZE: &[Unit] =
    &[("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("TiB", 1 << 40), ("PiB", 1 << 50)];

/// Returns the length of a unit such as `h` or `min`, in milliseconds.
#[must_use]
pub fn time_ms(symbol: &str) -> Option<u64> {
    TIME.iter().chain(TIME_INPUT_ONLY).find(|(known, _)| *known == symbol).map(|(_, ms)| *ms)
}

/// Returns the length of a unit in bytes, ignoring case. `KiB` and `Ki` are 1,024 bytes, and `KB` is 1,000.
#[must_use]
pub fn size_bytes(symbol: &str) -> Option<u64> {
    let symbol = symbol.to_ascii_uppercase();
    if symbol.is_empty() || symbol == "B" {
        return Some(1);
    }
    let (prefix, rest) = symbol.split_at_checked(1)?;
    let (power, (_, bytes)) = (1..).zip(SIZE).find(|(_, (known, _))| known.starts_with(prefix))?;
    match rest {
        "IB" | "I" => Some(*bytes),
        "B" => Some(1000u64.pow(power)),
        // A bare `G` is refused: it is decimal in Kubernetes and binary in Java.
        _ => None,
    }
}
