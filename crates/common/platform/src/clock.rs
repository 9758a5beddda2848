//! The clocks that never step. The wall clock is `std::time::SystemTime`.

use rustix::time::{ClockId, clock_gettime};

/// Returns the milliseconds since boot, including time in suspend.
#[inline]
#[must_use]
pub fn since_boot_ms() -> i64 {
    read_ms(ClockId::Boottime)
}

/// Returns the milliseconds since an arbitrary point, excluding time in suspend.
#[inline]
#[must_use]
pub fn monotonic_ms() -> i64 {
    read_ms(ClockId::Monotonic)
}

#[inline]
fn read_ms(clock: ClockId) -> i64 {
    let now = clock_gettime(clock);
    now.tv_sec.saturating_mul(1000).saturating_add(now.tv_nsec / 1_000_000)
}

#[test]
fn the_time_since_boot_is_the_uptime() {
    let uptime = || {
        let text = std::fs::read_to_string("/proc/uptime").unwrap();
        let (seconds, hundredths) = text.split_once(' ').unwrap().0.split_once('.').unwrap();
        seconds.parse::<i64>().unwrap() * 1000 + hundredths.parse::<i64>().unwrap() * 10
    };
    let (before, now, after) = (uptime(), since_boot_ms(), uptime());
    assert!((before..after + 10).contains(&now), "{before} {now} {after}");
}
