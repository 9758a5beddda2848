//! Requests that take a long time to compute.

use std::io::ErrorKind;

use protocol::header::decode_response;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::produce::ProduceRequest;
use testkit::requests::{LATEST, assigned_topic, topic};
use testkit::{RawBatch, RawClient, encode_request};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::{MIB, PRODUCE_VERSION, TOPIC, batch, produce};

fn zstd(batch: RawBatch) -> RawBatch {
    batch.compressed(4, |plain| zstd::bulk::compress(plain, 1).unwrap())
}

fn is_unanswered(client: &RawClient) -> bool {
    client.stream().set_nonblocking(true).unwrap();
    client.stream().peek(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

/// Each slow request is minutes of decompression, and there are more of them than the active controller's node has workers.
#[test]
fn slow_requests_do_not_block_clients_the_quorum_or_shutdown() {
    let mut cluster = Cluster::start(3, &[KEEPS_OLD_RECORDS]);
    let busy = cluster.active_controller();
    let other = cluster.ids().find(|id| *id != busy).unwrap();
    cluster.create_topic(assigned_topic(TOPIC, &[&[busy]]));
    let mut client = cluster.client();
    client.produce(TOPIC, 0, batch(1));

    let slow = produce(TOPIC, std::iter::repeat_n(zstd(batch(48 * MIB)).encode(), 5000));
    let frame = encode_request(&slow, PRODUCE_VERSION, 1, "slow").unwrap();
    let senders = (0..=std::thread::available_parallelism().unwrap().get().min(16)).map(|_| {
        let mut sender = cluster.connect(busy);
        sender.send(&frame).unwrap();
        sender
    });
    let senders: Vec<RawClient> = senders.collect();
    until("slow batches are being appended", || Reader::new(TOPIC).offset(&mut client, LATEST) > 1);

    assert_eq!(cluster.connect(busy).answer(&ApiVersionsRequest::default(), 0).error_code, 0);
    // This is forwarded to the busy node, committed by the quorum, and replicated to all three nodes.
    cluster.submit_topic(other, topic("replicated", 1, 3));
    client.produce("replicated", 0, batch(1));
    assert_eq!(cluster.live_brokers(other), 3);
    assert!(senders.iter().all(is_unanswered));

    cluster.stop(busy);
    assert!(!cluster.log(busy).contains("requests in flight"), "{}", cluster.log(busy));
}

#[test]
fn batches_keep_their_order_when_some_go_through_the_compute_pool() {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS, "message.max.bytes=4000000"]);
    let mut client = broker.connect();
    client.create_topic(TOPIC, 1);
    // Inline, decompressed in one step, in two steps, inline, and deferred for its size.
    let batches = [batch(10), zstd(batch(2 * MIB)), zstd(batch(9 * MIB)), zstd(batch(10)), batch(3 * MIB)];
    let frames = |acks, sequences: std::ops::Range<i32>| {
        let frames = sequences.zip(batches.iter().cycle()).map(|(sequence, batch)| {
            let request =
                ProduceRequest { acks, ..produce(TOPIC, [batch.clone().by(7, 0, sequence).encode()]) };
            encode_request(&request, PRODUCE_VERSION, sequence, "ordered").unwrap()
        });
        frames.collect::<Vec<_>>().concat()
    };
    client.send(&frames(-1, 0..10)).unwrap();
    for offset in 0..10 {
        let response =
            decode_response::<ProduceRequest>(client.receive().unwrap().unwrap(), PRODUCE_VERSION).unwrap();
        let partition = &response.responses[0].partition_responses[0];
        assert_eq!((partition.error_code, partition.base_offset), (0, offset));
    }

    // A producer with acks=0 may close its connection while its batches are still being validated.
    broker.connect().send(&frames(0, 10..14)).unwrap();
    until("unacknowledged batches are appended", || {
        Reader::new(TOPIC).offset(&mut broker.client(), LATEST) == 14
    });
}
