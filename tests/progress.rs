//! Every kind of transfer makes progress with the default settings, at a bounded cost.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python"]
fn replicas_are_copied_once_and_within_their_throttles() {
    Tool::progress("replicas").succeeds();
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
fn doctor_reports_a_stalled_move() {
    Tool::progress("stalled_move").succeeds();
}
