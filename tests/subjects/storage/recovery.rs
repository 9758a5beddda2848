//! Runs the programs of `tests/scenarios/faults` that damage, remove or copy the files of real nodes.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python"]
fn a_damaged_file_in_every_partition_of_one_node_loses_nothing() {
    Tool::faults("damage").args(["--partitions", "10"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn files_damaged_under_a_running_leader_are_repaired() {
    Tool::faults("damage").args(["--partitions", "10", "--when", "running"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn rm_and_cp_in_a_cluster_lose_only_what_no_node_has() {
    Tool::faults("damage").args(["--scope", "operator"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs root, python, xfs"]
fn rm_and_cp_on_a_single_node_after_a_power_cut_lose_nothing_silently() {
    Tool::faults("damage").args(["--scope", "operator", "--nodes", "1", "--when", "power-cut"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn remedies_keep_every_intact_record_of_a_cluster() {
    Tool::faults("damage").args(["--scope", "remedies"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn remedies_keep_every_intact_record_of_a_single_node() {
    Tool::faults("damage").args(["--scope", "remedies", "--nodes", "1"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn an_emptied_controller_does_not_vote_as_its_former_self() {
    Tool::faults("emptied_voter").succeeds();
}
