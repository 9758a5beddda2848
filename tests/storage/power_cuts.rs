//! Runs `tests/faults/power_cuts.py`, which cuts the power of real file systems under load.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs root, python, xfs"]
fn power_cuts_on_ext4_and_xfs_lose_nothing_acknowledged() {
    // With this seed, one cut comes under load and one after a rolling restart.
    Tool::faults("power_cuts").args(["--cuts", "2", "--seed", "7"]).succeeds();
}
