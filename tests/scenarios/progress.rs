//! Every kind of transfer makes progress with the default settings, at a bounded cost.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python"]
fn replicas_are_copied_once_and_within_their_throttles() {
    Tool::progress("replicas").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_distant_follower_has_several_responses_in_flight_and_none_counts_as_replicated() {
    Tool::progress("pipelined").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn backlogs_are_read_once_and_no_partition_starves() {
    Tool::progress("backlogs").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn tiered_backlogs_are_downloaded_once_and_no_partition_starves() {
    Tool::progress("tiered").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn backlogs_in_a_distant_bucket_are_downloaded_once_in_few_requests() {
    Tool::progress("tiered").arg("bucket").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_distant_source_is_copied_once_and_requests_share_round_trips() {
    Tool::progress("mirrors").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_distant_follower_copies_a_mirrored_topic_with_gaps_once() {
    Tool::progress("gaps").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn tables_in_a_distant_bucket_are_read_once_and_keep_committing() {
    Tool::progress("tables").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn doctor_reports_a_stalled_move() {
    Tool::progress("stalled_move").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn doctor_says_why_a_replica_is_out_of_sync() {
    Tool::progress("out_of_sync").succeeds();
}
