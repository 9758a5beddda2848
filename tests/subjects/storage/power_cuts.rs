//! Runs the programs of `tests/scenarios/faults` that cut the power of real file systems, with and without `io_uring`.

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

#[test]
#[ignore = "tier 2: needs root, python, fuse"]
fn a_power_cut_under_fuse_overlayfs_loses_nothing_acknowledged() {
    Tool::faults("fuse_power_cut").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn with_io_uring_disabled_a_node_survives_a_seccomp_filter_that_kills() {
    Tool::faults("without_io_uring").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn an_empty_read_with_nowait_is_not_the_end_of_a_segment() {
    Tool::faults("old_kernel").succeeds();
}
