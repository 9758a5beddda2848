//! Reads a process's CPU time and memory from `/proc/PID`.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use anyhow::Context as _;

/// Resident memory. File pages are those of the program itself and of mapped files; the page cache does not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Memory {
    pub total_kib: u64,
    pub anonymous_kib: u64,
    pub file_kib: u64,
    pub threads: u64,
}

/// Returns the user plus system time of all the process's threads, including exited ones. The resolution is
/// one tick (10 ms).
///
/// # Errors
/// When the process is gone.
pub fn cpu_time(pid: u32) -> anyhow::Result<Duration> {
    let path = format!("/proc/{pid}/stat");
    let stat = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    let ticks = parse_cpu_ticks(&stat).with_context(|| format!("failed to parse {path}"))?;
    Ok(ticks_to_duration(ticks, rustix::param::clock_ticks_per_second()))
}

/// Returns the page faults of the process that needed no disk, such as for memory that it touches for the first time.
///
/// # Errors
/// When the process is gone.
pub fn minor_faults(pid: u32) -> anyhow::Result<u64> {
    let path = format!("/proc/{pid}/stat");
    let stat = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    stat_field(&stat, 10).with_context(|| format!("failed to parse {path}"))
}

/// # Errors
/// When the process is gone.
pub fn memory(pid: u32) -> anyhow::Result<Memory> {
    let path = format!("/proc/{pid}/status");
    let status = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    parse_memory(&status).with_context(|| format!("failed to parse {path}"))
}

/// The counters of one thread since its start.
#[derive(Clone, Debug)]
pub struct Thread {
    pub name: String,
    /// Voluntary context switches.
    pub sleeps: u64,
    pub cpu: Duration,
}

/// Returns the running threads of a process by their IDs.
///
/// # Errors
/// When the process is gone.
pub fn threads(pid: u32) -> anyhow::Result<BTreeMap<u32, Thread>> {
    let read = |task: fs::DirEntry| {
        let file = |name| fs::read_to_string(task.path().join(name)).ok();
        let (status, schedstat) = (file("status")?, file("schedstat").unwrap_or_default());
        let field = |name| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        let cpu_ns = schedstat.split(' ').next().and_then(|field| field.parse().ok());
        let thread = Thread {
            name: field("Name:")?.to_owned(),
            sleeps: field("voluntary_ctxt_switches:")?.parse().ok()?,
            cpu: Duration::from_nanos(cpu_ns.unwrap_or(0)),
        };
        Some((task.file_name().to_str()?.parse().ok()?, thread))
    };
    let path = format!("/proc/{pid}/task");
    // A thread may exit while the directory is read.
    Ok(fs::read_dir(&path).with_context(|| format!("reading {path}"))?.flatten().filter_map(read).collect())
}

/// Bytes that the process has read and written with system calls so far, sockets included.
///
/// # Errors
/// When the process is gone.
pub fn read_and_written(pid: u32) -> anyhow::Result<u64> {
    let path = format!("/proc/{pid}/io");
    let io = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    let field = |name: &str| io.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok());
    let (read, written) =
        field("rchar:").zip(field("wchar:")).with_context(|| format!("failed to parse {path}"))?;
    Ok(read + written)
}

/// Returns the bytes written to the block device of the temporary directory, or `None` if it has none.
#[must_use]
pub fn disk_bytes_written() -> Option<u64> {
    let device = rustix::fs::stat(std::env::temp_dir()).ok()?.st_dev;
    let path = format!("/sys/dev/block/{}:{}/stat", rustix::fs::major(device), rustix::fs::minor(device));
    let sectors: u64 = fs::read_to_string(path).ok()?.split_ascii_whitespace().nth(6)?.parse().ok()?;
    Some(sectors * 512)
}

/// Bytes that the process has caused to be written to the disk.
///
/// # Errors
/// When the process is gone.
pub fn bytes_written(pid: u32) -> anyhow::Result<u64> {
    let path = format!("/proc/{pid}/io");
    let io = fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    let written = io.lines().find_map(|line| line.strip_prefix("write_bytes:")?.trim().parse().ok());
    written.with_context(|| format!("failed to parse {path}"))
}

/// CPU time since boot in ticks, summed over all cores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CpuTimes {
    total: u64,
    /// Steal time: the cores had work, but the hypervisor ran other guests.
    stolen: u64,
}

impl CpuTimes {
    /// # Errors
    /// There is no `/proc/stat`.
    pub fn now() -> anyhow::Result<Self> {
        let path = "/proc/stat";
        let stat = fs::read_to_string(path).with_context(|| format!("reading {path}"))?;
        Self::parse(&stat).with_context(|| format!("failed to parse {path}"))
    }

    /// Parses the first line: user, nice, system, idle, iowait, irq, softirq, steal. Later fields are
    /// included in the first two.
    fn parse(stat: &str) -> Option<Self> {
        let ticks = stat.lines().next()?.strip_prefix("cpu ")?.split_ascii_whitespace().take(8);
        let ticks: Vec<u64> = ticks.map(str::parse).collect::<Result<_, _>>().ok()?;
        Some(Self { total: ticks.iter().sum(), stolen: *ticks.get(7)? })
    }

    /// Returns the steal time since `before`, in percent.
    #[must_use]
    pub fn stolen_percent_since(self, before: Self) -> f64 {
        let (stolen, total) =
            (self.stolen.saturating_sub(before.stolen), self.total.saturating_sub(before.total));
        100.0 * stolen as f64 / total.max(1) as f64
    }
}

/// Returns whether the process exists and is not a zombie.
#[must_use]
pub fn is_running(pid: u32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    parse_state(&stat).is_some_and(|state| state != "Z" && state != "X")
}

fn parse_state(stat: &str) -> Option<&str> {
    stat.rsplit_once(')')?.1.split_ascii_whitespace().next()
}

/// Returns a numeric field, counted from 1. The second is the program's name in parentheses and may hold anything, so count from its end.
fn stat_field(stat: &str, number: usize) -> Option<u64> {
    let (_, rest) = stat.rsplit_once(')')?;
    rest.split_ascii_whitespace().nth(number - 3)?.parse().ok()
}

fn parse_cpu_ticks(stat: &str) -> Option<u64> {
    let user = stat_field(stat, 14)?;
    let system = stat_field(stat, 15)?;
    user.checked_add(system)
}

fn ticks_to_duration(ticks: u64, ticks_per_second: u64) -> Duration {
    Duration::from_millis(ticks.saturating_mul(1000) / ticks_per_second.max(1))
}

fn parse_memory(status: &str) -> Option<Memory> {
    let field = |name: &str| -> Option<u64> {
        let line = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?;
        line.split_ascii_whitespace().next()?.parse().ok()
    };
    Some(Memory {
        total_kib: field("VmRSS")?,
        anonymous_kib: field("RssAnon")?,
        file_kib: field("RssFile")?,
        threads: field("Threads")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_is_parsed_after_a_name_with_parentheses_and_spaces() {
        let stat = "42 (a) b (c) S 1 42 42 0 -1 4194304 100 0 0 0 250 75 9 9 20 0 3 0 1000 1 1 1";
        assert_eq!(parse_cpu_ticks(stat), Some(325));
        assert_eq!(ticks_to_duration(325, 100), Duration::from_millis(3250));
        assert_eq!(parse_cpu_ticks("42 (a"), None);
        assert_eq!(parse_state(stat), Some("S"));
    }

    #[test]
    fn memory_is_read_by_name() {
        let status = "Name:\tx\nVmRSS:\t    5000 kB\nRssAnon:\t 3000 kB\nRssFile:\t 2000 kB\nThreads:\t7\n";
        let expected = Memory { total_kib: 5000, anonymous_kib: 3000, file_kib: 2000, threads: 7 };
        assert_eq!(parse_memory(status), Some(expected));
        assert_eq!(parse_memory("VmRSS: x kB"), None);
    }

    #[test]
    fn steal_time_is_a_share_of_total_cpu_time() {
        let at = |stat| CpuTimes::parse(stat).unwrap();
        let before = at("cpu  10 0 10 80 0 0 0 0 0 0\ncpu0 1");
        let after = at("cpu  60 0 60 170 0 5 5 10 50 0\ncpu0 1");
        assert!((after.stolen_percent_since(before) - 4.76).abs() < 0.01);
        assert!(before.stolen_percent_since(before).abs() < f64::EPSILON);
        assert_eq!(CpuTimes::parse("cpu 1 2 3"), None);
        CpuTimes::now().unwrap();
    }

    #[test]
    fn this_process_has_used_memory() {
        let own = memory(std::process::id()).unwrap();
        assert!(own.total_kib > 0);
        cpu_time(std::process::id()).unwrap();
        assert!(threads(std::process::id()).unwrap().contains_key(&std::process::id()));
        assert!(is_running(std::process::id()));
        assert!(!is_running(0), "no process has this id");
    }
}
