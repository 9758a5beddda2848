//! Measures elapsed time and prints one table row per comparison.

use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

use crate::logs::Access;

const ROUNDS: usize = 5;

/// Microseconds per unit of work.
#[derive(Clone, Copy)]
pub(crate) struct Cost {
    elapsed: f64,
    /// CPU time of the measuring thread.
    cpu: f64,
}

/// Measures `work`, which returns how many units it did.
pub(crate) fn timed(work: impl FnOnce() -> u64) -> Cost {
    let cpu = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap();
    let (started, cpu_before) = (Instant::now(), cpu());
    let units = work() as f64;
    let per_unit = |time: Duration| time.as_secs_f64() * 1e6 / units;
    Cost { elapsed: per_unit(started.elapsed()), cpu: per_unit(cpu() - cpu_before) }
}

/// Calls `work` for each input, and returns the number of calls.
pub(crate) fn repeat<T>(inputs: impl Iterator<Item = i64>, mut work: impl FnMut(i64) -> T) -> u64 {
    inputs.fold(0, |calls, input| {
        std::hint::black_box(work(input));
        calls + 1
    })
}

/// Measures `work` on a thread that is marked as serving connections.
pub(crate) fn timed_serving(work: impl FnOnce() -> u64 + Send) -> Cost {
    let serve = || {
        storage::fs::serving::begin(|work| work());
        timed(work)
    };
    std::thread::scope(|scope| scope.spawn(serve).join().unwrap())
}

/// Prints the medians of both kinds of access, unless the command line filters `name` out.
pub(crate) fn compare(name: &str, mut measure: impl FnMut(Access) -> Cost) {
    if std::env::args().nth(1).is_some_and(|filter| !name.contains(&filter)) {
        return;
    }
    let rounds = [(); ROUNDS].map(|()| [Access::Read, Access::Map].map(&mut measure));
    let medians = |time: fn(Cost) -> f64| {
        [0, 1].map(|side| {
            let mut times = rounds.map(|round| time(round[side]));
            times.sort_by(f64::total_cmp);
            times[ROUNDS / 2]
        })
    };
    let ([read, map], [read_cpu, map_cpu]) = (medians(|cost| cost.elapsed), medians(|cost| cost.cpu));
    println!("| {name} | {read:.1} | {map:.1} | {:.2} | {:.2} |", map / read, map_cpu / read_cpu);
}
