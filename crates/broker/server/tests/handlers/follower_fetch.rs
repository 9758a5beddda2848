//! The reports and further fetches that a follower sends while its fetch waits.

use model::ErrorCode;
use protocol::messages::fetch::FetchRequest;
use protocol::tags;
use testkit::{RawClient, encode_request, requests};

use crate::node::Node;

const VERSION: i16 = 12;

#[test]
fn a_report_ends_the_wait_and_the_session_continues() {
    let node = Node::start();
    node.client().create_topic("t", 1);
    let mut follower = RawClient::open(node.address());
    let mut opening = FetchRequest { replica_id: 7, session_epoch: 0, ..requests::fetch("t", 0, 0, 1) };
    opening.unknown_tags.mark(tags::DURABLE_ENDS);
    let opened = follower.answer(&opening, VERSION);
    assert!(opened.unknown_tags.has(tags::END_WAIT));

    let next =
        FetchRequest { session_id: opened.session_id, session_epoch: 2, topics: Vec::new(), ..opening };
    let waiting = FetchRequest { session_epoch: 1, max_wait_ms: i32::MAX, ..next.clone() };
    let mut report = waiting.clone();
    report.unknown_tags.mark(tags::END_WAIT);
    for request in [waiting, report] {
        follower.send(&encode_request(&request, VERSION, 0, "handlers").unwrap()).unwrap();
    }
    assert!(follower.receive().unwrap().is_some());
    let response = follower.answer(&next, VERSION);
    assert_eq!((response.error_code, response.session_id), (0, opened.session_id));
}

#[test]
fn a_pipelined_fetch_needs_the_latest_fetch_of_a_followers_session() {
    let node = Node::start();
    node.client().create_topic("t", 1);
    let mut follower = RawClient::open(node.address());
    let mut fetch =
        FetchRequest { replica_id: 7, session_epoch: 0, max_wait_ms: 0, ..requests::fetch("t", 0, 0, 1) };
    fetch.unknown_tags.mark(tags::DURABLE_ENDS);
    (fetch.session_id, fetch.session_epoch) = (follower.answer(&fetch, VERSION).session_id, 1);
    follower.answer(&fetch, VERSION);
    fetch.unknown_tags.mark(tags::PIPELINED);
    for (request, error) in [
        (FetchRequest { replica_id: -1, ..fetch.clone() }, ErrorCode::ClusterAuthorizationFailed),
        (FetchRequest { session_id: 0, ..fetch.clone() }, ErrorCode::FetchSessionIdNotFound),
        (FetchRequest { session_epoch: 2, ..fetch.clone() }, ErrorCode::InvalidFetchSessionEpoch),
    ] {
        assert_eq!(follower.answer(&request, VERSION).error_code, error.code());
    }
    // Broker 7 has no replica. That error ends the pipeline, so no fetch waits.
    fetch.max_wait_ms = i32::MAX;
    for topics in [1, 0] {
        let response = follower.answer(&fetch, VERSION);
        assert_eq!((response.error_code, response.responses.len()), (0, topics));
        assert!(!response.unknown_tags.has(tags::MAY_PIPELINE));
    }
}
