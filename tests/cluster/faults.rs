//! Runs the fault tests of `tests/faults`, which use real clients and the real kernel.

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
