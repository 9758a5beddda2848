//! Measures what the table of clients costs a request, and its memory under a flood of client ids: `cargo bench -p diagnosis`. Needs Linux.

#![allow(clippy::disallowed_methods, clippy::print_stdout, reason = "a benchmark reads the clock and prints")]

use std::hint::black_box;
use std::sync::Arc;
use std::time::Instant;

use diagnosis::clients::{ClientTable, Fetched, Identity, Occurrence, Reason, Resource};

const ROUNDS: u32 = 1_000_000;

fn main() {
    let table = Arc::new(ClientTable::default());
    let connect = |name: &str| table.connect(Identity::new([10, 0, 0, 1].into(), name, name));
    let topics: Vec<Arc<str>> = (0..20).map(|number| format!("{number:0<249}").into()).collect();
    let (connection, topic) = (connect("culprit"), Arc::from("orders"));
    time("produced batch", |_| connection.wrote(black_box(&topic), 100));
    table.limit_positions(1 << 20);
    time("fetched partition", |round| {
        let offset = i64::from(round / 50);
        let fetched = Fetched {
            partition: (round % 50).cast_signed(),
            offsets: offset..offset + 1,
            is_read_committed: false,
        };
        connection.read(black_box(&topic), 100, Some(&fetched));
    });

    let before = peak_kib();
    time("new client that fills its entry", |number| {
        let name = format!("{number:x<250}");
        let connection = connect(&name);
        connection.set_software(&name);
        for topic in &topics {
            connection.wrote(topic, 1);
            connection.note(Occurrence::new(Reason::InvalidRecord, Resource::Topic(topic), &name));
        }
    });
    println!("memory for {ROUNDS} such clients: {} KiB", peak_kib() - before);
}

fn time(what: &str, step: impl FnMut(u32)) {
    let started = Instant::now();
    (0..ROUNDS).for_each(step);
    println!("{what}: {:?}", started.elapsed() / ROUNDS);
}

#[expect(clippy::expect_used, reason = "a benchmark has no caller to report to")]
fn peak_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok())
        .expect("Linux reports the peak resident size")
}
