//! Writing and reading transactional records, group offsets and transaction markers.
//!
//! Each version uses its own transactional IDs and topics, so that it does not affect the next.

use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use protocol::messages::produce::ProduceRequest;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use testkit::RawBatch;
use tests::broken_batches::NOW;

use super::create_topics::create;
use super::pair::Pair;
use super::produce::to;
use super::side::{Number, Side};
use super::transactions::{
    Producer, add, add_offsets, completed, describe, end, end_and_learn, initialise, load,
};

const ADD: i16 = 3;
const END: i16 = 4;
const OFFSET_FETCH: i16 = 7;
/// The first Produce version that adds partitions to the transaction implicitly.
const IMPLICIT_ADD: i16 = 12;
const TRANSACTIONAL: i16 = 0x10;

pub(super) fn cases(pair: &mut Pair) {
    load(pair);
    for version in 3..=13 {
        records(pair, version);
    }
    markers(pair);
    let group = FindCoordinatorRequest { key: "g".into(), ..FindCoordinatorRequest::default() };
    pair.settle("the group coordinator", 3, &group, |it| it.error_code == 0);
    let fetch = OffsetFetchRequest { group_id: "g".into(), topics: None, ..OffsetFetchRequest::default() };
    pair.settle("the group coordinator is loaded", OFFSET_FETCH, &fetch, |it| it.error_code == 0);
    for version in 0..=6 {
        offsets(pair, version);
    }
}

/// Creates a topic and waits until its partitions have leaders.
fn create_led(pair: &mut Pair, topic: &str) {
    create(pair, topic, 2);
    let partitions = (0..2).map(|partition_index| ListOffsetsPartition {
        partition_index,
        current_leader_epoch: -1,
        timestamp: -1,
        ..ListOffsetsPartition::default()
    });
    let topics = vec![ListOffsetsTopic {
        name: topic.into(),
        partitions: partitions.collect(),
        ..ListOffsetsTopic::default()
    }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() };
    pair.settle("a leader", 7, &request, |it| {
        it.topics.iter().flat_map(|topic| &topic.partitions).all(|partition| partition.error_code == 0)
    });
}

fn records(pair: &mut Pair, version: i16) {
    let topic = &*format!("written-{version}");
    create_led(pair, topic);
    let mut producer = initialise(pair, topic);
    let write = |pair: &mut Pair, what: &str, producer: &Producer, sequence| {
        pair.ask(what, version, |side| records_of(side, topic, producer, sequence));
    };
    write(pair, "of nobody", &Producer { transactional_id: "nobody".into(), ..producer.clone() }, 0);
    write(pair, "of another producer", &Producer { id: Number::fixed(99), ..producer.clone() }, 0);
    write(pair, "of a later epoch", &Producer { epoch: Number::fixed(7), ..producer.clone() }, 0);
    pair.ask("without a transactional id", version, |side| ProduceRequest {
        transactional_id: None,
        ..records_of(side, topic, &producer, 0)
    });
    if version < IMPLICIT_ADD {
        write(pair, "that was not added", &producer, 0);
        pair.ask("a partition", ADD, |side| add(side, &producer, &[(topic, &[0])]));
    }
    write(pair, "in a transaction", &producer, 0);
    write(pair, "again", &producer, 0);
    write(pair, "the next", &producer, 1);
    write(pair, "a gap", &producer, 7);
    pair.ask("outside of the transaction", version, |side| {
        let batch = RawBatch::of(&["x"], NOW).by(side.pick(producer.id), side.pick(producer.epoch), 2);
        to(side, topic, batch.encode())
    });
    describe(pair, "with records", &producer.transactional_id);
    read(pair, "while it is open", topic);
    let before = producer.clone();
    if version < IMPLICIT_ADD {
        pair.ask("the end", END, |side| end(side, &producer, false));
        completed(pair, &producer, false);
    } else {
        end_and_learn(pair, "the end", &mut producer, false);
    }
    read(pair, "when it is aborted", topic);
    write(pair, "after the end", &before, 2);
    write(pair, "of the transaction, again", &before, 1);
    // In later versions this write would start the next transaction.
    if version < IMPLICIT_ADD {
        write(pair, "when nothing was added", &producer, 0);
    }
    let fencing = initialise(pair, topic);
    write(pair, "of the fenced", &producer, 0);
    if version < IMPLICIT_ADD {
        pair.ask("a partition", ADD, |side| add(side, &fencing, &[(topic, &[0])]));
    }
    write(pair, "that does not begin at zero", &fencing, 3);
    write(pair, "of who fenced", &fencing, 0);
    pair.ask("the end", END, |side| end(side, &fencing, true));
    completed(pair, &fencing, true);
    read(pair, "when it is committed", topic);
}

fn records_of(side: &Side, topic: &str, producer: &Producer, sequence: i32) -> ProduceRequest {
    let batch = RawBatch::of(&["x"], NOW).by(side.pick(producer.id), side.pick(producer.epoch), sequence);
    let batch = RawBatch { attributes: TRANSACTIONAL, ..batch };
    let transactional_id = Some(producer.transactional_id.as_str().into());
    ProduceRequest { transactional_id, ..to(side, topic, batch.encode()) }
}

/// Reads a topic's first partition at both isolation levels.
fn read(pair: &mut Pair, what: &str, topic: &str) {
    for isolation_level in [0, 1] {
        let what = format!("isolation {isolation_level}, {what}");
        for timestamp in [-1, -2, NOW] {
            let partition =
                ListOffsetsPartition { current_leader_epoch: -1, timestamp, ..Default::default() };
            let topics = vec![ListOffsetsTopic {
                name: topic.into(),
                partitions: vec![partition],
                ..Default::default()
            }];
            pair.ask(&format!("{timestamp}, {what}"), 7, |_| ListOffsetsRequest {
                replica_id: -1,
                isolation_level,
                topics: topics.clone(),
                ..ListOffsetsRequest::default()
            });
        }
        for fetch_offset in [0, 1, 3] {
            let partition = FetchPartition {
                current_leader_epoch: -1,
                fetch_offset,
                last_fetched_epoch: -1,
                log_start_offset: -1,
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            };
            let topics =
                vec![FetchTopic { topic: topic.into(), partitions: vec![partition], ..Default::default() }];
            pair.ask(&format!("from {fetch_offset}, {what}"), 12, |_| FetchRequest {
                replica_id: -1,
                max_bytes: 1 << 20,
                isolation_level,
                session_epoch: -1,
                topics: topics.clone(),
                ..FetchRequest::default()
            });
        }
    }
    let topics =
        vec![TopicRequest { name: topic.into(), partition_indexes: vec![0, 1, 7], ..Default::default() }];
    pair.ask(what, 0, |_| DescribeProducersRequest { topics: topics.clone(), ..Default::default() });
}

fn markers(pair: &mut Pair) {
    const TOPIC: &str = "marked";
    create_led(pair, TOPIC);
    pair.ask_all("none", |_, _| WriteTxnMarkersRequest::default());
    let marker = |producer_id, producer_epoch, coordinator_epoch| WritableTxnMarker {
        producer_id,
        producer_epoch,
        transaction_result: false,
        topics: marked(&[(TOPIC, &[0])]),
        coordinator_epoch,
        ..WritableTxnMarker::default()
    };
    let ask = |pair: &mut Pair, what: &str, markers: &[WritableTxnMarker]| {
        pair.ask_all(what, |_, _| WriteTxnMarkersRequest { markers: markers.to_vec(), ..Default::default() });
    };
    ask(pair, "of a producer that wrote nothing", &[marker(1_000, 5, 3)]);
    ask(pair, "of an older epoch", &[marker(1_000, 4, 3)]);
    ask(pair, "of an older coordinator", &[marker(1_000, 5, 2)]);
    ask(pair, "of a newer epoch", &[marker(1_000, 6, 3)]);
    ask(
        pair,
        "no partitions",
        &[WritableTxnMarker { topics: marked(&[(TOPIC, &[])]), ..marker(1_000, 6, 3) }],
    );
    let topics = marked(&[(TOPIC, &[1, 7]), ("missing", &[0])]);
    ask(pair, "missing partitions", &[WritableTxnMarker { topics, ..marker(1_000, 6, 3) }]);
    ask(
        pair,
        "two",
        &[marker(1_001, 0, 0), WritableTxnMarker { transaction_result: true, ..marker(1_002, 0, 0) }],
    );
    for transaction_version in [0, 1, 2, 3, -1] {
        let what = format!("of transaction version {transaction_version}");
        ask(pair, &what, &[WritableTxnMarker { transaction_version, ..marker(1_003, 1, 0) }]);
    }
    read(pair, "with markers alone", TOPIC);
}

fn marked(topics: &[(&str, &[i32])]) -> Vec<WritableTxnMarkerTopic> {
    let topic = |(name, partitions): &(&str, &[i32])| WritableTxnMarkerTopic {
        name: (*name).into(),
        partition_indexes: partitions.to_vec(),
        ..WritableTxnMarkerTopic::default()
    };
    topics.iter().map(topic).collect()
}

fn offsets(pair: &mut Pair, version: i16) {
    const IMPLICIT_ADD_OF_GROUP: i16 = 5;
    let name = &*format!("offsets-{version}");
    create_led(pair, name);
    let mut producer = initialise(pair, name);
    let commit =
        |pair: &mut Pair, what: &str, change: &dyn Fn(&mut TxnOffsetCommitRequest), producer: &Producer| {
            pair.ask(what, version, |side| {
                let mut request = offsets_of(side, name, producer);
                change(&mut request);
                request
            });
        };
    let as_it_is = |_: &mut TxnOffsetCommitRequest| {};
    commit(pair, "of nobody", &|it| it.transactional_id = "nobody".into(), &producer);
    commit(pair, "of another producer", &as_it_is, &Producer { id: Number::fixed(99), ..producer.clone() });
    if version < IMPLICIT_ADD_OF_GROUP {
        commit(pair, "of a group that was not added", &as_it_is, &producer);
        pair.ask("the group", ADD, |side| add_offsets(side, &producer, name));
    }
    commit(pair, "in a transaction", &as_it_is, &producer);
    commit(pair, "again", &as_it_is, &producer);
    commit(pair, "of an empty group", &|it| it.group_id = "".into(), &producer);
    commit(pair, "of no topics", &|it| it.topics.clear(), &producer);
    commit(pair, "of a missing topic", &|it| it.topics[0] = missing(), &producer);
    commit(pair, "of a missing partition", &|it| it.topics[0].partitions[0].partition_index = 7, &producer);
    commit(
        pair,
        "with long metadata",
        &|it| it.topics[0].partitions[0].committed_metadata = Some("m".repeat(5_000).as_str().into()),
        &producer,
    );
    if version >= 3 {
        commit(pair, "of a generation", &|it| it.generation_id_or_member_epoch = 3, &producer);
        commit(pair, "of a member", &|it| it.member_id = "somebody".into(), &producer);
        commit(pair, "of an instance", &|it| it.group_instance_id = Some("i".into()), &producer);
    }
    committed(pair, "while it is open", name);
    let before = producer.clone();
    if version < IMPLICIT_ADD_OF_GROUP {
        pair.ask("the end", END, |side| end(side, &producer, true));
        completed(pair, &producer, true);
    } else {
        end_and_learn(pair, "the end", &mut producer, true);
    }
    committed(pair, "when it is committed", name);
    commit(pair, "after the end", &|it| it.topics[0].partitions[0].committed_offset = 77, &before);
    if version < IMPLICIT_ADD_OF_GROUP {
        pair.ask("the group", ADD, |side| add_offsets(side, &producer, name));
    }
    commit(pair, "to be aborted", &|it| it.topics[0].partitions[0].committed_offset = 99, &producer);
    committed(pair, "while another one is open", name);
    if version < IMPLICIT_ADD_OF_GROUP {
        pair.ask("the end", END, |side| end(side, &producer, false));
        completed(pair, &producer, false);
    } else {
        end_and_learn(pair, "the end", &mut producer, false);
    }
    committed(pair, "when it is aborted", name);
}

/// Builds an offset commit for the group and the topic that are both called `name`.
fn offsets_of(side: &Side, name: &str, producer: &Producer) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition { committed_offset: 5, ..Default::default() };
    TxnOffsetCommitRequest {
        transactional_id: producer.transactional_id.as_str().into(),
        group_id: name.into(),
        producer_id: side.pick(producer.id),
        producer_epoch: side.pick(producer.epoch),
        topics: vec![TxnOffsetCommitRequestTopic {
            name: name.into(),
            topic_id: side.topic_id(name),
            partitions: vec![partition],
            ..TxnOffsetCommitRequestTopic::default()
        }],
        ..TxnOffsetCommitRequest::default()
    }
}

fn missing() -> TxnOffsetCommitRequestTopic {
    TxnOffsetCommitRequestTopic {
        name: "missing".into(),
        topic_id: model::Uuid::from_u128(1 << 70),
        partitions: vec![TxnOffsetCommitRequestPartition::default()],
        ..TxnOffsetCommitRequestTopic::default()
    }
}

fn committed(pair: &mut Pair, what: &str, name: &str) {
    for require_stable in [false, true] {
        pair.ask(&format!("stable {require_stable}, {what}"), OFFSET_FETCH, |_| OffsetFetchRequest {
            group_id: name.into(),
            topics: Some(vec![OffsetFetchRequestTopic {
                name: name.into(),
                partition_indexes: vec![0, 1],
                ..OffsetFetchRequestTopic::default()
            }]),
            require_stable,
            ..OffsetFetchRequest::default()
        });
    }
}
