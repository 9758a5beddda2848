//! Counts the fresh memory that a broker touches to validate compressed batches.

use model::Compression;
use testkit::{RawBatch, requests};
use tests::broken_batches::NOW;
use tests::cluster::Cluster;
use tests::subject::KEEPS_OLD_RECORDS;

/// Frames `plain` like the Java client, with a window of 2 MiB and no content size. Each block is a run of one byte.
fn zstd_stream(plain: &[u8]) -> Vec<u8> {
    let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, 0, 0x58];
    for run in plain.chunk_by(|one, other| one == other) {
        frame.extend(&((run.len() << 3) | 2).to_le_bytes()[..3]);
        frame.push(run[0]);
    }
    // An empty last block.
    frame.extend([1, 0, 0]);
    frame
}

/// Without reuse, each batch causes hundreds of faults.
#[test]
fn zstd_batches_touch_no_fresh_memory() {
    const BATCHES: u64 = 10;
    const FAULTS_MAX: u64 = 20;
    let cluster = Cluster::start(1, &[KEEPS_OLD_RECORDS, "ottla.memory.budget.bytes=268435456"]);
    cluster.create_topic(requests::topic("t", 1, 1));
    let faults = || -> u64 {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", cluster.pid(1))).unwrap();
        stat.rsplit_once(") ").unwrap().1.split(' ').nth(7).unwrap().parse().unwrap()
    };
    let (mut connection, value) = (cluster.connect(1), "x".repeat(100_000));
    // The larger batch is validated in the compute pool.
    for records in [8, 18] {
        let batch =
            RawBatch::of(&vec![&*value; records], NOW).compressed(Compression::Zstd as i16, zstd_stream);
        let request = requests::produce("t", 0, batch.encode());
        // Warming up and background work only add faults, so the best round counts.
        let mut counts = Vec::new();
        while counts.last().is_none_or(|count| *count > FAULTS_MAX) {
            assert!(counts.len() < 20, "page faults per batch of {records} records: {counts:?}");
            let before = faults();
            for _ in 0..BATCHES {
                connection.produce(&request).unwrap();
            }
            counts.push((faults() - before) / BATCHES);
        }
    }
}
