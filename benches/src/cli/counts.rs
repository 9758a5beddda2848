//! Counts Ottla's system calls, sleeps, allocations and page faults per produce request. Unlike times, these counts depend
//! little on the machine's other load.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::Args;

use crate::admin;
use crate::c_program::ALLOCATION_COUNTER;
use crate::measure::{self, GeneratorReport};
use crate::proc_stat;
use crate::server::{ClusterServers, ClusterSetup, System, VolumeLimits, end_after, end_on_interrupt};

/// The default loads, each with a title and the generator's options.
const LOADS: [(&str, &str); 2] = [
    ("A lone 1 KiB record and a consumer", "-B 0 -f 1 -C 1 -r 100 -d 6"),
    ("Pipelined 16 KiB batches, 200 partitions", "-p 200 -c 4 -N 20000"),
];
const LIMIT: Duration = Duration::from_secs(1_800);
/// The kernel's io_uring workers are named `iou-wrk-TID`, after the thread that they serve.
const IO_URING_WORKERS: &str = "iou-wrk-*";
/// The thread for metadata and heartbeats, whose work depends on time and not on requests.
const CONTROL_THREAD: &str = "control";

#[derive(Debug, Args)]
pub(super) struct Counts {
    /// Cluster sizes to measure: 1, 3 or both
    #[arg(long, value_delimiter = ',', default_value = "1,3")]
    nodes: Vec<usize>,
    /// ottla or baseline
    #[arg(long, default_value = "ottla")]
    system: System,
    /// Options of the load generator, such as '-p 1000 -C 1 -S -B 0 -r 100', instead of the default loads; repeatable
    #[arg(long, allow_hyphen_values = true, value_name = "OPTIONS")]
    load: Vec<String>,
    /// A broker setting; repeatable
    #[arg(long = "override", value_name = "KEY=VALUE")]
    overrides: Vec<String>,
    /// Give each node a modelled cloud volume, whose counters no other program disturbs
    #[arg(long, value_name = "MS,MB_PER_S,WRITES_PER_S[,xfs]")]
    volume: Option<VolumeLimits>,
    /// Run each load for half a second, to check that everything runs
    #[arg(long)]
    smoke: bool,
}

/// The work of one node's threads of one name.
#[derive(Debug, Default)]
struct Work {
    sleeps: u64,
    cpu: Duration,
    /// Counts by the system call's number.
    calls: BTreeMap<u32, u64>,
}

/// Work by process ID and thread name.
type WorkByThread = BTreeMap<(u32, String), Work>;

struct Measurement {
    report: GeneratorReport,
    threads: WorkByThread,
    /// The number of allocations and their bytes, by node.
    allocations: Vec<[u64; 2]>,
    /// The minor page faults of all nodes.
    page_faults: u64,
}

impl Counts {
    pub(super) fn run(self) -> anyhow::Result<()> {
        ensure!(
            matches!(self.system, System::Ottla | System::Baseline),
            "--system must be ottla or baseline"
        );
        ensure!(self.nodes.iter().all(|nodes| matches!(nodes, 1 | 3)), "--nodes must be 1, 3 or 1,3");
        end_on_interrupt()?;
        end_after(LIMIT);
        let call_names = system_call_names()?;
        let loads = match &self.load[..] {
            [] => LOADS.to_vec(),
            loads => loads.iter().map(|load| ("Load", load.as_str())).collect(),
        };
        for &nodes in &self.nodes {
            let mut setup = ClusterSetup::quiet(self.system, nodes);
            setup.config.extend(self.overrides.iter().cloned());
            setup.volume = self.volume;
            setup.allocation_counter = Some(ALLOCATION_COUNTER.path()?.clone());
            let cluster = ClusterServers::start_with(self.system, setup)?;
            for (number, (title, load)) in loads.iter().enumerate() {
                let options = if self.smoke { format!("{load} -d 0.5") } else { (*load).to_owned() };
                let measurement = measure(&cluster, &format!("counts-{number}"), &options)?;
                println!("{title} (`{options}`), {nodes} node(s); per produce request:\n");
                measurement.print(&cluster.pids(), &call_names)?;
            }
        }
        Ok(())
    }
}

fn measure(cluster: &ClusterServers, topic: &str, options: &str) -> anyhow::Result<Measurement> {
    // The first run creates the topic and opens its logs, which must not be counted.
    let options = format!("{options} -t {topic} -w 0");
    measure::run_generator(measure::generator(cluster, &format!("{options} -d 1"))?)?;
    let (pids, trace) = (cluster.pids(), cluster.dir().join("perf.data"));
    let command = traced(&measure::generator(cluster, &options)?, &pids, &trace);
    let threads_before = pids.iter().map(|pid| proc_stat::threads(*pid)).collect::<Result<Vec<_>, _>>()?;
    let allocated_before = allocations(cluster)?;
    let count_faults = || pids.iter().map(|pid| proc_stat::minor_faults(*pid)).sum::<anyhow::Result<u64>>();
    let faults_before = count_faults()?;
    let report =
        measure::run_generator(command).context("failed to trace the load; it needs perf and root")?;
    let page_faults = count_faults()? - faults_before;
    let allocated = allocations(cluster)?.into_iter().zip(allocated_before);
    let allocations = allocated.map(|(now, before)| [now[0] - before[0], now[1] - before[1]]).collect();
    let mut threads = WorkByThread::new();
    for (pid, before) in pids.iter().zip(threads_before) {
        for (id, thread) in proc_stat::threads(*pid)? {
            let (sleeps, cpu) = before.get(&id).map_or_default(|before| (before.sleeps, before.cpu));
            let work = threads.entry((*pid, thread_group(&thread.name))).or_default();
            work.sleeps += thread.sleeps.saturating_sub(sleeps);
            work.cpu += thread.cpu.saturating_sub(cpu);
        }
    }
    let script = ["script", "--show-lost-events", "-F", "comm,pid,trace", "-i"];
    count_calls(&output_of(Command::new("perf").args(script).arg(&trace))?, &mut threads)?;
    admin::delete_topic(cluster.address(1), topic)?;
    // The next load must not count the removal of this topic's files.
    std::thread::sleep(Duration::from_millis(1500));
    Ok(Measurement { report, threads, allocations, page_faults })
}

/// Returns a command that records the system calls of `pids` while `load` runs.
fn traced(load: &Command, pids: &[u32], trace: &Path) -> Command {
    let pids: Vec<String> = pids.iter().map(u32::to_string).collect();
    // perf mounts tracefs and leaves it mounted, so it gets a mount namespace of its own.
    let mut command = Command::new("unshare");
    command.args(["--mount", "perf", "record", "--quiet", "--no-buildid", "--no-bpf-event"]);
    command.args(["-e", "raw_syscalls:sys_enter", "-m", "8M", "-p", &pids.join(","), "-o"]).arg(trace);
    command.arg("--").arg(load.get_program()).args(load.get_args());
    command
}

/// Adds the output of `perf script`, whose lines read `THREAD NAME  PID NR CALL (ARGUMENTS)`.
fn count_calls(script: &str, threads: &mut WorkByThread) -> anyhow::Result<()> {
    for line in script.lines() {
        ensure!(!line.contains("PERF_RECORD_LOST"), "perf lost events; choose a lighter load");
        let parse = || {
            let (thread, call) = line.split_once(" NR ")?;
            let (name, pid) = thread.trim().rsplit_once(' ')?;
            Some((name.trim(), pid.parse().ok()?, call.split(' ').next()?.parse().ok()?))
        };
        let (name, pid, call) = parse().with_context(|| format!("failed to parse perf's line: {line}"))?;
        *threads.entry((pid, thread_group(name))).or_default().calls.entry(call).or_default() += 1;
    }
    Ok(())
}

fn thread_group(name: &str) -> String {
    if name.starts_with("iou-wrk-") { IO_URING_WORKERS } else { name }.to_owned()
}

/// Reads the counters of `benches/count-allocations.c`.
fn allocations(cluster: &ClusterServers) -> anyhow::Result<Vec<[u64; 2]>> {
    let read = |pid: u32| {
        let bytes = std::fs::read(cluster.dir().join(pid.to_string()))
            .context("failed to count allocations; the broker must be linked dynamically with glibc")?;
        let (count, size) = bytes.split_at_checked(8).context("the allocation counters are truncated")?;
        Ok([u64::from_ne_bytes(count.try_into()?), u64::from_ne_bytes(size.try_into()?)])
    };
    cluster.pids().into_iter().map(read).collect()
}

/// Returns the names by number, which differ between architectures, from the C library's headers.
fn system_call_names() -> anyhow::Result<BTreeMap<u32, String>> {
    let macros = output_of(Command::new("cc").args(["-E", "-dM", "-include", "sys/syscall.h", "-xc", "-"]))?;
    let parse = |line: &str| {
        let (name, number) = line.strip_prefix("#define __NR_")?.split_once(' ')?;
        Some((number.parse().ok()?, name.to_owned()))
    };
    Ok(macros.lines().filter_map(parse).collect())
}

fn output_of(command: &mut Command) -> anyhow::Result<String> {
    let output = command.stdin(Stdio::null()).output();
    let output = output.with_context(|| format!("failed to run {command:?}"))?;
    ensure!(
        output.status.success(),
        "failed to run {command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

impl Measurement {
    fn print(&self, pids: &[u32], call_names: &BTreeMap<u32, String>) -> anyhow::Result<()> {
        let requests = *self.report.get("requests").filter(|n| **n > 0.0).context("no request completed")?;
        let each = |count: u64| count as f64 / requests;
        let line = |node: &str, label: &str, includes: &dyn Fn(u32, &str) -> bool| {
            let sum = self.sum(includes);
            let mut calls: Vec<_> = sum.calls.iter().filter(|(_, count)| each(**count) >= 0.005).collect();
            calls.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
            let name = |call: &u32| call_names.get(call).cloned().unwrap_or_else(|| format!("#{call}"));
            let calls: Vec<_> =
                calls.iter().map(|(call, n)| format!("{} {:.2}", name(call), each(**n))).collect();
            println!(
                "| {node} | {label} | {:.2} | {:.2} | {:.1} | {} |",
                each(sum.calls.values().sum()),
                each(sum.sleeps),
                sum.cpu.as_secs_f64() * 1e6 / requests,
                calls.join(", ")
            );
        };
        println!("| node | threads | system calls | sleeps | CPU while traced, µs | calls |");
        println!("| --- | --- | --: | --: | --: | --- |");
        for (node, pid) in (1..).zip(pids) {
            for ((_, name), work) in self.threads.iter().filter(|((own, _), _)| own == pid) {
                if each(work.sleeps + work.calls.values().sum::<u64>()) >= 0.005 {
                    line(&format!("{node}"), name, &|own, other| own == *pid && other == name);
                }
            }
        }
        line("all", "**the broker's own**", &|_, name| name != IO_URING_WORKERS);
        line("all", "— without `control`", &|_, name| name != IO_URING_WORKERS && name != CONTROL_THREAD);
        line("all", "**io_uring's kernel workers**", &|_, name| name == IO_URING_WORKERS);
        let total = |field: usize| each(self.allocations.iter().map(|node| node[field]).sum());
        let by_node: Vec<_> = self.allocations.iter().map(|node| format!("{:.1}", each(node[0]))).collect();
        println!(
            "\n**Allocations:** {:.1}, of {:.0} bytes; by node: {}.",
            total(0),
            total(1),
            by_node.join(", ")
        );
        println!("Page faults: {:.2}.", each(self.page_faults));
        let disk = ["disk_writes_per_request", "disk_flushes_per_request", "disk_bytes_per_byte"];
        if let [Some(writes), Some(flushes), Some(bytes)] = disk.map(|key| self.report.get(key)) {
            println!("Disk: {writes:.2} writes, {flushes:.2} cache flushes, {bytes:.1} bytes per byte.");
        }
        println!("Requests: {requests}.\n");
        Ok(())
    }

    /// Sums the work of the threads whose process ID and name `includes` accepts.
    fn sum(&self, includes: &dyn Fn(u32, &str) -> bool) -> Work {
        let mut sum = Work::default();
        for (_, work) in self.threads.iter().filter(|((pid, name), _)| includes(*pid, name)) {
            sum.sleeps += work.sleeps;
            sum.cpu += work.cpu;
            for (call, count) in &work.calls {
                *sum.calls.entry(*call).or_default() += count;
            }
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_counted_by_process_and_thread_name() {
        let script =
            "     a thread    41 NR 202 (0, 81)\n     a thread    41 NR 202 (0, 80)\n control 42 NR 1 (3)\n";
        let mut threads = WorkByThread::new();
        count_calls(script, &mut threads).unwrap();
        assert_eq!(threads[&(41, "a thread".to_owned())].calls, BTreeMap::from([(202, 2)]));
        assert_eq!(threads[&(42, "control".to_owned())].calls, BTreeMap::from([(1, 1)]));
        assert!(count_calls(" control 42 PERF_RECORD_LOST lost 7\n", &mut threads).is_err());
    }

    #[test]
    fn io_uring_workers_share_one_name() {
        assert_eq!(
            ["iou-wrk-7", "iou-wrk-812", "flush"].map(thread_group),
            ["iou-wrk-*", "iou-wrk-*", "flush"]
        );
    }
}
