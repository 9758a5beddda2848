//! Clocks and sleeping.

use std::ffi::c_int;
use std::time::Duration;

use libc::{clockid_t, timespec};

use crate::scheduler::Caller;

/// The monotonic time at the start. Programs subtract from it.
const UPTIME: Duration = Duration::from_secs(1_000_000);
/// The wall-clock time at the start: 15 January 2027.
const WALL_CLOCK_MS: i64 = 1_800_000_000_000;

replace! {
    fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int, |caller| if true => {
        let state = caller.enter();
        let start = match clock {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => {
                Duration::from_millis((WALL_CLOCK_MS + state.wall_clock_offset_ms).unsigned_abs())
            }
            _ => UPTIME,
        };
        let now = start + state.now;
        *time = timespec { tv_sec: now.as_secs().cast_signed(), tv_nsec: now.subsec_nanos().into() };
        Ok(0)
    };
    fn nanosleep(time: *const timespec, left: *mut timespec) -> c_int, |caller| if true => {
        sleep(caller, &*time, false);
        Ok(0)
    };
    fn clock_nanosleep(clock: clockid_t, flags: c_int, time: *const timespec, left: *mut timespec) -> c_int, |caller| if true => {
        sleep(caller, &*time, flags == libc::TIMER_ABSTIME);
        Ok(0)
    };
}

/// Converts a duration, or a time of the monotonic clock, to a time of the simulation.
pub(super) fn deadline(now: Duration, time: &timespec, is_absolute: bool) -> Duration {
    let time = Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32);
    if is_absolute { time.saturating_sub(UPTIME) } else { now.saturating_add(time) }
}

fn sleep(caller: Caller, time: &timespec, is_absolute: bool) {
    let state = caller.enter();
    let until = deadline(state.now, time, is_absolute);
    drop(caller.block(state, Some(until)));
}
