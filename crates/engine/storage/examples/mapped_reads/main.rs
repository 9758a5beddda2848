//! Measures each read path with positioned reads and with maps, in alternating rounds of one run.
//!
//! `cargo run --release -p storage --example mapped_reads [FILTER]`. The files go to `TMPDIR`, which should be on a disk.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, reason = "a benchmark")]

mod alternatives;
mod logs;
mod timing;

use std::hint::black_box;
use std::ops::ControlFlow;

use model::Offset;
use storage::fs::Viewed;
use storage::{Log, LogSlice};

use logs::{Access, Sample};
use timing::{compare, repeat, timed, timed_serving};

const FETCH_BYTES: usize = 1 << 20;
const LOOKUPS: i64 = 20_000;

fn main() {
    println!("| path | read, µs | map, µs | map / read | the same, CPU |\n|---|---|---|---|---|");
    let large = Sample::new(16, 1000, 256 << 20);
    let small = Sample::new(1, 130, 32 << 20);
    for (sample, batches) in [(&large, "16 KiB batches"), (&small, "200 B batches")] {
        lookups(sample, batches);
        scans(sample, batches);
        compare(&format!("recovery, per MiB, {batches}"), |access| {
            timed(|| sample.recover(access).size_bytes() >> 20)
        });
    }
    compare("recovery, per MiB, not cached", |access| {
        large.evict();
        timed(|| large.recover(access).size_bytes() >> 20)
    });
    compare("TLS fetch (without the cipher), per MiB, not cached", |access| {
        let log = large.open(access);
        large.evict();
        timed_serving(|| each_fetch(&log, copy_as_tls_does))
    });
    large.load();
    for (name, records) in [("1 KiB", 1), ("16 KiB", 16)] {
        compare(&format!("append and TLS fetch at the tail, {name}"), |access| tail(access, records));
    }
    compare("compaction, per MiB", logs::compact);
    compare("aborted transactions of a fetch", logs::find_aborted);
    alternatives::send(&large.open(Access::Map));
    alternatives::append();
}

fn lookups(sample: &Sample, batches: &str) {
    for (name, share) in [("last 8 MiB", sample.bytes / (8 << 20)), ("whole log", 1)] {
        let span = sample.records / share as i64;
        let offsets = || (0..LOOKUPS).map(|index| sample.records - 1 - index * 104_729 % span);
        compare(&format!("offset lookup, random in {name}, {batches}"), |access| {
            let log = sample.open(access);
            timed_serving(|| repeat(offsets(), |from| fetch(&log, from, 64 << 10)))
        });
        compare(&format!("time lookup, random in {name}, {batches}"), |access| {
            let mut log = sample.open(access);
            let find = |time| log.offset_for_timestamp(time, log.log_end_offset()).unwrap().unwrap();
            timed(|| repeat(offsets(), find))
        });
    }
}

fn scans(sample: &Sample, batches: &str) {
    let scan = |name: &str, is_serving: bool, use_slice: &(dyn Fn(&LogSlice) + Sync)| {
        compare(&format!("{name}, per MiB, {batches}"), |access| {
            let log = sample.open(access);
            let work = || each_fetch(&log, use_slice);
            if is_serving { timed_serving(work) } else { timed(work) }
        });
    };
    scan("plain fetch (bounds only)", true, &|_| ());
    scan("share fetch (all headers)", true, &|slice| {
        slice.visit_headers(|_, _| ControlFlow::Continue(())).unwrap();
    });
    scan("TLS fetch (without the cipher)", true, &copy_as_tls_does);
    scan("coordinator load or upload (copy)", false, &|slice| {
        let mut bytes = Vec::new();
        slice.read_to(&mut bytes).unwrap();
        black_box(bytes);
    });
}

fn tail(access: Access, records: i64) -> timing::Cost {
    let sample = Sample::new(records, 1000, 1);
    let mut log = sample.open(access);
    let batch = logs::batch(0, records, 1000);
    timed_serving(|| {
        for _ in 0..4000 {
            let from = log.log_end_offset();
            logs::append(&mut log, &batch);
            copy_as_tls_does(&fetch(&log, from.0, FETCH_BYTES).0);
        }
        4000
    })
}

fn fetch(log: &Log, from: i64, max_bytes: usize) -> (LogSlice, Offset) {
    let read = log.read(Offset(from), log.log_end_offset(), max_bytes, true).unwrap();
    (read.slice.unwrap(), read.next_offset)
}

/// Fetches the whole log, 1 MiB at a time. Returns its size in MiB.
fn each_fetch(log: &Log, mut use_slice: impl FnMut(&LogSlice)) -> u64 {
    let mut from = Offset(0);
    while from < log.log_end_offset() {
        let (slice, next) = fetch(log, from.0, FETCH_BYTES);
        use_slice(&slice);
        from = next;
    }
    log.size_bytes() >> 20
}

/// Follows `send_slice_encrypted` in `network`. rustls copies the plaintext into records of 16 KiB and encrypts them in place.
fn copy_as_tls_does(slice: &LogSlice) {
    let mut to_records = |bytes: &[u8]| bytes.chunks(16 << 10).for_each(|it| drop(black_box(it.to_vec())));
    let mut sent = 0;
    while sent < slice.len() {
        if slice.part(sent..sent + (64 << 10)).view(&mut to_records) == Viewed::Valid {
            sent += 64 << 10;
        } else {
            let mut bytes = Vec::new();
            slice.part(sent..sent + (128 << 10)).read_unmapped_to(&mut bytes).unwrap();
            to_records(&bytes);
            sent += bytes.len();
        }
    }
}
