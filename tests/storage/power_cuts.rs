//! Runs `tests/faults/power_cuts.py`, which cuts the power of real file systems under load.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs root, python, xfs"]
fn power_cuts_on_ext4_and_xfs_lose_nothing_acknowledged() {
    // With this seed, one cut comes under load and one after a rolling restart.
    Tool::faults("power_cuts").args(["--cuts", "2", "--seed", "7"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs root, python, xfs"]
fn power_cuts_lose_nothing_that_io_uring_has_written() {
    let output = Tool::faults("power_cuts").args(["--cuts", "1", "--seed", "7", "--log-dirs", "1"]).stdout();
    let is_available = ::storage::fs::WriteQueue::new().is_ok();
    assert_eq!(!output.contains("io_uring wrote 0 frames"), is_available, "{output}");
}
