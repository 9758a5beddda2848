//! Process statistics from `/proc/self`.

use std::fs;

use crate::{limits, memory, process};

/// Values read from `/proc`. A missing value is `None`.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProcessStat {
    pub cpu_seconds: Option<f64>,
    pub start_time_seconds: Option<f64>,
    pub threads: Option<f64>,
    pub virtual_bytes: Option<f64>,
    pub resident_bytes: Option<f64>,
    pub anonymous_bytes: Option<f64>,
    pub open_fds: Option<f64>,
    pub max_fds: Option<f64>,
    pub read_bytes: Option<f64>,
    pub written_bytes: Option<f64>,
    /// `rchar`, `wchar`, `syscr`, `syscw` and `cancelled_write_bytes`, as described in proc(5).
    pub io: [Option<f64>; 5],
    /// Available memory of the whole machine.
    pub available_bytes: Option<f64>,
    pub free_bytes: Option<f64>,
}

impl ProcessStat {
    #[must_use]
    #[allow(clippy::cast_precision_loss)]
    pub fn read() -> Self {
        let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
        // The name of the program, in parentheses, may contain anything.
        let fields: Vec<&str> =
            stat.rsplit_once(')').map_or("", |(_, rest)| rest).split_whitespace().collect();
        // Numbered as in proc(5), where the state after the name is field 3.
        let field = |number: usize| fields.get(number - 3)?.parse::<f64>().ok();
        let ticks = rustix::param::clock_ticks_per_second() as f64;
        let boot = value_in("/proc/stat", "btime");
        let io = |name| value_in("/proc/self/io", name);
        let memory = |name| value_in("/proc/meminfo", name).map(|kib| kib * 1024.0);
        let max_fds = limits::descriptors();
        Self {
            cpu_seconds: field(14).zip(field(15)).map(|(user, system)| (user + system) / ticks),
            start_time_seconds: boot.zip(field(22)).map(|(boot, since)| boot + since / ticks),
            threads: field(20),
            virtual_bytes: field(23),
            resident_bytes: field(24).map(|pages| pages * memory::page_size() as f64),
            anonymous_bytes: value_in("/proc/self/status", "RssAnon:").map(|kib| kib * 1024.0),
            open_fds: process::open_descriptors().ok().map(|count| count as f64),
            max_fds: max_fds.map(|max| max as f64),
            read_bytes: io("read_bytes:"),
            written_bytes: io("write_bytes:"),
            io: ["rchar:", "wchar:", "syscr:", "syscw:", "cancelled_write_bytes:"].map(io),
            available_bytes: memory("MemAvailable:"),
            free_bytes: memory("MemFree:"),
        }
    }
}

/// Returns the number that follows `name` at the start of a line.
fn value_in(path: &str, name: &str) -> Option<f64> {
    let text = fs::read_to_string(path).ok()?;
    let line = text.lines().find(|line| line.split_whitespace().next() == Some(name))?;
    line.split_whitespace().nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::ProcessStat;

    #[test]
    fn this_process_has_threads_memory_and_open_files() {
        let stat = ProcessStat::read();
        assert!(stat.threads.unwrap() >= 1.0 && stat.open_fds.unwrap() >= 3.0);
        assert!(stat.resident_bytes.unwrap() > 1e5 && stat.virtual_bytes >= stat.resident_bytes);
        assert!(stat.cpu_seconds.unwrap() < 1e5 && stat.start_time_seconds.unwrap() > 1.6e9);
        assert!(stat.io.iter().all(Option::is_some));
        assert!(stat.max_fds.is_none_or(|max| Some(max) >= stat.open_fds));
    }
}
