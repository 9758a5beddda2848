//! Process statistics from `/proc/self`.

use std::fs;

use crate::system::stat::ProcessStat;

#[allow(clippy::cast_precision_loss)]
pub(super) fn read() -> ProcessStat {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The name of the program, in parentheses, may contain anything.
    let fields: Vec<&str> = stat.rsplit_once(')').map_or("", |(_, rest)| rest).split_whitespace().collect();
    // Numbered as in proc(5), where the state after the name is field 3.
    let field = |number: usize| fields.get(number - 3)?.parse::<f64>().ok();
    let ticks = rustix::param::clock_ticks_per_second() as f64;
    let boot = value_in("/proc/stat", "btime");
    let io = |name| value_in("/proc/self/io", name);
    let memory = |name| value_in("/proc/meminfo", name).map(|kib| kib * 1024.0);
    ProcessStat {
        cpu_seconds: field(14).zip(field(15)).map(|(user, system)| (user + system) / ticks),
        start_time_seconds: boot.zip(field(22)).map(|(boot, since)| boot + since / ticks),
        threads: field(20),
        virtual_bytes: field(23),
        resident_bytes: field(24).map(|pages| pages * rustix::param::page_size() as f64),
        anonymous_bytes: value_in("/proc/self/status", "RssAnon:").map(|kib| kib * 1024.0),
        read_bytes: io("read_bytes:"),
        written_bytes: io("write_bytes:"),
        io: ["rchar:", "wchar:", "syscr:", "syscw:", "cancelled_write_bytes:"].map(io),
        available_bytes: memory("MemAvailable:"),
        free_bytes: memory("MemFree:"),
        ..ProcessStat::default()
    }
}

/// Returns the number that follows `name` at the start of a line.
fn value_in(path: &str, name: &str) -> Option<f64> {
    let text = fs::read_to_string(path).ok()?;
    let line = text.lines().find(|line| line.split_whitespace().next() == Some(name))?;
    line.split_whitespace().nth(1)?.parse().ok()
}

#[test]
fn this_process_has_threads_memory_and_a_start_time() {
    let stat = read();
    assert!(stat.threads.unwrap() >= 1.0);
    assert!(stat.resident_bytes.unwrap() > 1e5 && stat.virtual_bytes >= stat.resident_bytes);
    assert!(stat.start_time_seconds.unwrap() > 1.6e9);
    assert!(stat.io.iter().all(Option::is_some));
}
