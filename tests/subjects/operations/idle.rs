//! An idle broker does not wake the CPU.

use std::fs;
use std::time::Duration;

use tests::broker_process::BrokerProcess;

/// Returns the total number of voluntary context switches of a process's threads.
fn voluntary_context_switches(pid: u32) -> u64 {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    // Skip threads that exit in the meantime.
    let statuses = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("status")).ok());
    let voluntary_context_switches = statuses.filter_map(|status| {
        let line = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"))?;
        line.trim().parse::<u64>().ok()
    });
    voluntary_context_switches.sum()
}

#[test]
fn an_idle_broker_wakes_up_a_few_times_a_second() {
    let broker = BrokerProcess::start(&[]);
    let in_three_seconds = || {
        let before = voluntary_context_switches(broker.pid());
        std::thread::sleep(Duration::from_secs(3));
        voluntary_context_switches(broker.pid()).saturating_sub(before)
    };
    // Work that follows the start may fall into a sample, so one quiet sample suffices.
    let mut counts =
        std::iter::repeat_with(in_three_seconds).take(3).inspect(|count| println!("{count} wake-ups"));
    assert!(counts.any(|count| count < 90));
}
