//! Restrictions that no ACL lifts.

use std::net::TcpListener;

use model::ErrorCode;
use protocol::messages::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::quorum::QuorumRequest;
use testkit::encode_request;

use super::fixture::Producer;
use super::secured::SECURITY;
use crate::client::{Client, errors, values};
use crate::node::Node;

#[test]
fn a_producer_cannot_add_an_internal_topic_to_its_transaction() {
    let node = Node::start();
    let mut client = node.client();
    client.create_topic("t", 1);
    client.find_group_coordinator();
    let producer = Producer::init(&mut client, "txn");
    let topic = |name: &str| new!(AddPartitionsToTxnTopic { name: name.into(), partitions: vec![0] });
    for internal in ["__consumer_offsets", "__transaction_state", "__share_group_state"] {
        let request = new!(AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: producer.name.into(),
            v3_and_below_producer_id: producer.id,
            v3_and_below_producer_epoch: producer.epoch,
            v3_and_below_topics: vec![topic(internal), topic("t")],
        });
        let expected = [ErrorCode::TopicAuthorizationFailed, ErrorCode::OperationNotAttempted];
        assert_eq!(errors(&client.send_in(&request, 3)), expected, "{internal}");
    }
}

/// Records of an open transaction stand in for unreplicated ones: the same isolation hides both.
#[test]
fn every_negative_replica_id_fetches_as_a_consumer() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let producer = Producer::init(&mut client, "txn");
    client.ok(&producer.produce(&topic));
    for (replica_id, version) in [-1, -2, -3, i32::MIN].into_iter().flat_map(|id| [(id, 14), (id, 15)]) {
        let mut request = FetchRequest { isolation_level: 1, ..topic.fetch(0) };
        match version {
            14 => request.replica_id = replica_id,
            _ => request.replica_state.replica_id = replica_id,
        }
        let partition = client.send_in(&request, version).responses.remove(0).partitions.remove(0);
        assert_eq!((partition.error_code, values(&partition.records)), (0, Vec::new()), "{replica_id}");
    }
}

#[test]
fn a_controller_serves_only_super_users_until_it_has_loaded_its_acls() {
    // The other voters never respond, so the controller never receives the metadata.
    let silent = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let voters = (1..).zip(&silent).map(|(id, socket)| format!("{id}@{}", socket.local_addr().unwrap()));
    let settings = [
        ("process.roles", "controller"),
        ("listeners", "CONTROLLER://127.0.0.1:0"),
        ("controller.quorum.voters", &*voters.collect::<Vec<_>>().join(",").leak()),
        ("allow.everyone.if.no.acl.found", "true"),
    ];
    let node = Node::start_with(&[&SECURITY[..], &settings].concat());
    let connect = |user| Client::connect_as(node.address(), user);

    let describe_acls = encode_request(&DescribeAclsRequest::all(), 3, 0, "handlers").unwrap();
    let quorum_request = encode_request(&QuorumRequest::default(), 0, 0, "handlers").unwrap();
    for frame in [describe_acls, quorum_request] {
        let is_served = |user| {
            let mut client = connect(user).raw;
            client.send(&frame).unwrap();
            client.receive().is_ok_and(|response| response.is_some())
        };
        assert_eq!((is_served("user"), is_served("admin")), (false, true), "{frame:?}");
    }
}
