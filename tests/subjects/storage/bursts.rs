//! Writes that outrun healthy disks. The simulation has such runs in tier 1.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs root, python, fuse"]
fn a_burst_with_acks_1_loses_nothing_and_raises_no_alarm() {
    Tool::faults("burst").arg("producer").succeeds();
}

#[test]
#[ignore = "tier 2: needs root, python, fuse"]
fn a_burst_with_kafkas_durability_does_not_make_the_disk_seem_hung() {
    Tool::faults("burst").arg("kafka-durability").succeeds();
}

#[test]
#[ignore = "tier 2: needs root, python, fuse"]
fn a_mirrors_backfill_raises_no_alarm() {
    Tool::faults("burst").arg("mirror").succeeds();
}

#[test]
#[ignore = "tier 2: needs root, python, fuse"]
fn planned_handovers_during_a_burst_lose_nothing() {
    Tool::faults("burst").arg("handovers").succeeds();
}
