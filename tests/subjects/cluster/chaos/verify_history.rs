//! Checks the logs after the faults have ended.

use std::collections::BTreeMap;

use protocol::Records;
use testkit::requests;
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

use super::RECOVERY_TIMEOUT;

const FETCH_BYTES: i32 = 4 << 20;

/// Returns all batches of a replica and their end offset.
fn content(cluster: &Cluster, from: i32, topic: &str) -> (Vec<u8>, i64) {
    let (mut bytes, mut offset) = (Vec::new(), 0);
    loop {
        let answer = cluster.connect(from).fetch(&requests::fetch(topic, 0, offset, FETCH_BYTES));
        assert_eq!(answer.error_code, 0);
        let Records::Bytes(batches) = answer.records else { panic!("records") };
        let mut whole = 0;
        for batch in model::batch::Batches::new(&batches) {
            let Ok((header, batch)) = batch else { break };
            offset = header.next_offset().0;
            whole += batch.len();
        }
        if whole == 0 {
            return (bytes, offset);
        }
        bytes.extend_from_slice(&batches[..whole]);
    }
}

/// Checks that all replicas are identical and hold every acknowledged record at its acknowledged offset,
/// without duplicates or reordering. Returns the number of records.
pub(super) fn verify_history(cluster: &Cluster, topic: &str, acknowledged: &BTreeMap<usize, usize>) -> usize {
    let mut replicas = BTreeMap::new();
    wait::within(RECOVERY_TIMEOUT, "all replicas know that all is committed", || {
        replicas = cluster.ids().map(|id| (id, content(cluster, id, topic))).collect();
        let first = &replicas[&1];
        replicas.values().all(|replica| replica.1 == first.1)
    });
    let (first, end) = &replicas[&1];
    assert!(replicas.values().all(|replica| replica.0 == *first), "{topic}: replicas differ");
    let count = end.to_string();
    let read = ["-C", "-q", "-c", &count, "-t", topic, "-p", "0", "-o", "beginning", "-X", "check.crcs=true"];
    let output = Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(read).stdout();
    let numbers: Vec<usize> =
        output.lines().map(|line| line.split(':').next().unwrap().parse().unwrap()).collect();
    assert_eq!(numbers.len(), usize::try_from(*end).unwrap());
    assert!(numbers.is_sorted_by(|one, next| one < next), "{topic}: a record twice or out of order");
    let lost: Vec<_> =
        acknowledged.iter().filter(|(offset, number)| numbers.get(**offset) != Some(number)).collect();
    assert!(
        lost.is_empty(),
        "{topic}: {} of {} acknowledged records lost: {lost:?}",
        lost.len(),
        acknowledged.len()
    );
    numbers.len()
}
