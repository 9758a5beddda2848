//! Runs the fault tests of `tests/scenarios/faults`, which use real clients and the real kernel.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs root, java, netns, python"]
fn random_network_faults_and_kills_break_no_guarantee() {
    Tool::faults("network").args(["--random", "25"]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_record_with_the_sequence_of_an_aborted_one_is_not_lost() {
    let output = Tool::faults("reused_sequence").stdout();
    assert!(
        output.contains("aborted: UNKNOWN_PRODUCER_ID"),
        "librdkafka did not reuse the sequence:\n{output}"
    );
}

#[test]
#[ignore = "tier 2: needs root, java, netns, python"]
fn a_cluster_with_host_names_survives_the_everyday_faults_of_a_network() {
    Tool::faults("host_names").succeeds();
}

#[test]
#[ignore = "tier 2: needs root, netns, python"]
fn pre_stop_hooks_notice_that_a_pods_name_is_gone() {
    Tool::faults("pre_stop").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn consumers_do_not_wait_after_an_election_below_the_minimum_isr() {
    Tool::faults("election_below_min_isr").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn waiting_requests_leave_the_smallest_budget_to_others() {
    Tool::faults("waiting_requests").succeeds();
}

#[test]
#[ignore = "tier 2: needs openssl, python"]
fn a_bucket_with_a_private_ca_is_reached_with_credentials_that_bypass_the_proxy() {
    Tool::faults("bucket_access").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_mixed_life_fits_into_256_mib() {
    Tool::faults("mixed_life").succeeds();
}
