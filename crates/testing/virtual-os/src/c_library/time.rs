//! Clocks and sleeping.

use std::ffi::c_int;
use std::time::Duration;

use libc::{clockid_t, timespec};

use crate::scheduler::Caller;
use crate::state::State;

/// The monotonic time at the start. Programs subtract from it, and so does a clock that is behind.
const UPTIME_MS: i64 = 10_000_000_000;
/// The wall-clock time at the start: 15 January 2027.
const WALL_CLOCK_MS: i64 = 1_800_000_000_000;

replace! {
    fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int, |caller| if true => {
        let state = caller.enter();
        let start = match clock {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => {
                with_skew(caller, &state, WALL_CLOCK_MS + state.wall_clock_offset_ms)
            }
            _ => with_skew(caller, &state, UPTIME_MS),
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

/// Returns a time as the caller's machine shows it.
fn with_skew(caller: Caller, state: &State, time_ms: i64) -> Duration {
    Duration::from_millis((time_ms + state.machines[state.machine_of(caller.thread)].skew_ms).unsigned_abs())
}

/// Converts a duration, or a time of the caller's monotonic clock, to a time of the simulation.
pub(super) fn deadline(caller: Caller, state: &State, time: &timespec, is_absolute: bool) -> Duration {
    let time = Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32);
    if is_absolute {
        time.saturating_sub(with_skew(caller, state, UPTIME_MS))
    } else {
        state.now.saturating_add(time)
    }
}

fn sleep(caller: Caller, time: &timespec, is_absolute: bool) {
    let state = caller.enter();
    let until = deadline(caller, &state, time, is_absolute);
    drop(caller.block(state, Some(until)));
}
