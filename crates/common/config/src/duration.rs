//! Parses ISO 8601 durations (`PnDTnHnMn.nS`) like Java's `Duration.parse`.

/// Returns the duration in milliseconds, or `None` if it is invalid or negative.
#[must_use]
pub fn parse_duration_ms(text: &str) -> Option<i64> {
    sum_of_parts_ms(text).filter(|ms| *ms >= 0)
}

/// Returns the duration in milliseconds, or `None` if it is invalid. The whole and each part may have a sign.
#[must_use]
pub fn parse_signed_duration_ms(text: &str) -> Option<i64> {
    match text.strip_prefix('-') {
        Some(rest) => sum_of_parts_ms(rest)?.checked_neg(),
        None => sum_of_parts_ms(text.strip_prefix('+').unwrap_or(text)),
    }
}

fn sum_of_parts_ms(text: &str) -> Option<i64> {
    const SECOND_MS: i64 = 1_000;
    const MINUTE_MS: i64 = 60 * SECOND_MS;
    const HOUR_MS: i64 = 60 * MINUTE_MS;
    let text = text.to_ascii_uppercase();
    let (mut days, mut time) = match text.strip_prefix('P')?.split_once('T') {
        Some((_, "")) => return None,
        Some((days, time)) => (days, time),
        None => (text.strip_prefix('P')?, ""),
    };
    if days.is_empty() && time.is_empty() {
        return None;
    }
    let mut sum_ms = take(&mut days, 'D')?.checked_mul(24 * HOUR_MS)?;
    sum_ms = sum_ms.checked_add(take(&mut time, 'H')?.checked_mul(HOUR_MS)?)?;
    sum_ms = sum_ms.checked_add(take(&mut time, 'M')?.checked_mul(MINUTE_MS)?)?;
    if let Some(seconds) = time.strip_suffix('S') {
        let (whole, fraction) = seconds.split_once(['.', ',']).unwrap_or((seconds, ""));
        let is_fraction = fraction.len() <= 9 && fraction.bytes().all(|digit| digit.is_ascii_digit());
        let ms: i64 = format!("{fraction:0<3}").get(..3).filter(|_| is_fraction)?.parse().ok()?;
        let ms = if whole.starts_with('-') { -ms } else { ms };
        sum_ms = sum_ms.checked_add(whole.parse::<i64>().ok()?.checked_mul(SECOND_MS)?.checked_add(ms)?)?;
        time = "";
    }
    (days.is_empty() && time.is_empty()).then_some(sum_ms)
}

/// Consumes a leading number with the suffix `unit`. Returns 0 if the unit is absent.
fn take(text: &mut &str, unit: char) -> Option<i64> {
    let Some((number, rest)) = text.split_once(unit) else { return Some(0) };
    *text = rest;
    number.parse().ok()
}

#[test]
fn durations_are_read_as_java_reads_them() {
    let read = [
        ("PT0S", 0),
        ("PT20.345S", 20_345),
        ("PT15M", 900_000),
        ("PT10H", 36_000_000),
        ("P2D", 172_800_000),
        ("p2dt3h4m", 183_840_000),
        ("PT-6H+3M8H", -1),
        ("PT1,5S", 1_500),
        ("P1DT-1H", 82_800_000),
        ("-PT1S", -1),
        ("PT-1S", -1),
        ("P", -1),
        ("P1DT", -1),
        ("P1H", -1),
        ("PT1M1H", -1),
        ("PT1", -1),
        ("PT1.2.3S", -1),
        ("P99999999999999D", -1),
    ];
    for (text, expected) in read {
        assert_eq!(parse_duration_ms(text).unwrap_or(-1), expected, "{text}");
    }
}
