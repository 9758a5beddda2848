//! Jobs, failover and permissions, with real clients. The wide step `http` runs the last two for longer.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python"]
fn any_broker_delivers_and_acknowledges_jobs() {
    Tool::rest("jobs").succeeds();
}

#[test]
#[ignore = "tier 2: needs python, nginx"]
fn no_record_or_job_is_lost_when_a_broker_and_workers_are_killed() {
    Tool::rest("failover").arg("1").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn callers_have_the_permissions_of_their_kafka_clients() {
    Tool::rest("permissions").arg("9").succeeds();
}
