//! The share group state that share coordinators persist.
//!
//! `SUBJECT=kafka` runs the same tests against Apache Kafka.

mod client;
mod dead_letters;
mod unsent;

use model::{ErrorCode, Uuid};
use testkit::requests::{EARLIEST, topic};
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::subject::{Subject, unique};
use tests::wait::until;

use client::{Batch, StateClient};

const STATE_TOPIC: &str = "__share_group_state";
const ACKNOWLEDGED: i8 = 2;
const AVAILABLE: i8 = 0;

#[test]
fn state_batch_merging_matches_kafka_oracle() {
    tests::kafka_tables::compare(
        "ShareStateBatches.java",
        "../crates/engine/coordinator/testdata/share/batches.tsv",
    );
}

#[test]
fn records_with_failed_jobs_match_kafka_oracle() {
    tests::kafka_tables::compare(
        "ShareStateRecords.java",
        "../crates/engine/coordinator/testdata/share/records.tsv",
    );
}

#[test]
fn share_group_state_survives_kills_and_is_pruned() {
    let subject = Subject::start_with(&[
        "share.coordinator.state.topic.num.partitions=2",
        "share.coordinator.snapshot.update.records.per.snapshot=3",
        "share.coordinator.state.topic.prune.interval.ms=100",
    ]);
    // A deleted topic keeps its state while it can be undeleted, by default for a minute.
    let topic = subject.create_topic("shared", 1, &["file.delete.delay.ms=1"]);
    let connect =
        |subject: &Subject| StateClient::connect(subject.bootstrap().parse().unwrap(), "g:1", &topic);
    let mut client = connect(&subject);
    rejects_invalid_keys(&mut client);
    until("a coordinator", || client.coordinator(0).is_ok());

    let uninitialized = "Write operation on uninitialized share partition not allowed.";
    until("the coordinator is loaded", || {
        client.write(0, (0, 0), 0, &[]) == Err((ErrorCode::InvalidRequest, uninitialized.to_owned()))
    });
    assert_eq!(client.initialize(0, 1, 5), Ok(()));
    assert_eq!(client.read(0, 2), Ok((1, 5, vec![])));
    let batches: [Batch; 2] = [(5, 9, ACKNOWLEDGED, 1), (10, 10, AVAILABLE, 2)];
    assert_eq!(client.write(0, (1, 2), 5, &batches), Ok(()));
    refuses_old_epochs_and_missing_partitions(&mut client);
    for offset in 11..20 {
        assert_eq!(client.write(0, (1, 2), 5, &[(offset, offset, ACKNOWLEDGED, 1)]), Ok(()));
    }
    assert_eq!(client.read(0, 2), Ok((1, 5, [&batches[..], &[(11, 19, ACKNOWLEDGED, 1)]].concat())));
    let log_start =
        |partition| Reader::new(STATE_TOPIC).partition(partition).offset(&mut subject.client(), EARLIEST);
    until("updates before the newest snapshot are deleted", || log_start(0) + log_start(1) > 0);

    let mut subject = subject;
    subject.kill();
    let subject = subject.restart();
    let mut client = connect(&subject);
    until("a coordinator that is loaded", || client.summary(0).is_ok());
    assert_eq!(client.summary(0), Ok((1, 2, 5, 0)));
    assert_eq!(client.read(0, 2), Ok((1, 5, [&batches[..], &[(11, 19, ACKNOWLEDGED, 1)]].concat())));
    assert_eq!(client.delete(0), Ok(()));
    assert_eq!(client.summary(0), Ok((0, 0, -1, -1)));

    // Deleting the topic deletes its state.
    assert_eq!(client.initialize(0, 1, 5), Ok(()));
    subject.client().delete_topic(&topic);
    let message = "Read operation on uninitialized share partition not allowed.".to_owned();
    until("the state is gone", || client.read(0, 2) == Err((ErrorCode::InvalidRequest, message.clone())));
}

fn rejects_invalid_keys(client: &mut StateClient) {
    let id = Uuid::from_u128(7);
    for key in ["g", "g:1", &format!("g:{id}:x"), &format!(" :{id}:1"), &format!("g:{id}")] {
        assert_eq!(client.find(key), Err(ErrorCode::InvalidRequest), "{key}");
    }
}

fn refuses_old_epochs_and_missing_partitions(client: &mut StateClient) {
    let leader_epoch = "The leader epoch in the request is older than the epoch on the broker.";
    let state_epoch = "The coordinator rejected the request because the state epoch did not match.";
    let missing = "This server does not host this topic-partition.";
    let error = |code, message: &str| Err((code, message.to_owned()));
    assert_eq!(client.write(0, (1, 1), 5, &[]), error(ErrorCode::FencedLeaderEpoch, leader_epoch));
    assert_eq!(client.write(0, (0, 2), 5, &[]), error(ErrorCode::FencedStateEpoch, state_epoch));
    assert_eq!(client.initialize(0, 0, 5), error(ErrorCode::FencedStateEpoch, state_epoch));
    assert_eq!(client.initialize(1, 1, 5), error(ErrorCode::UnknownTopicOrPartition, missing));
}

#[test]
fn share_coordinator_fails_over_with_its_state() {
    let name = unique("moving");
    let mut cluster = Cluster::start(3, &["share.coordinator.state.topic.num.partitions=1"]);
    cluster.create_topic(topic(&name, 1, 3));
    let connect = |cluster: &Cluster, id| StateClient::connect(cluster.address(id), "g", &name);
    until("a coordinator", || connect(&cluster, 1).coordinator(0).is_ok());
    let first = connect(&cluster, 1).coordinator(0).unwrap();
    let mut client = connect(&cluster, first);
    until("it is loaded", || client.initialize(0, 1, 0).is_ok());
    assert_eq!(client.read(0, 1), Ok((1, 0, vec![])));
    let other = cluster.ids().find(|id| *id != first).unwrap();
    let message = "Unable to read share group state: This is not the correct coordinator.".to_owned();
    assert_eq!(connect(&cluster, other).read(0, 1), Err((ErrorCode::NotCoordinator, message)));
    for offset in 0..20 {
        assert_eq!(client.write(0, (1, 1), 0, &[(offset, offset, ACKNOWLEDGED, 1)]), Ok(()));
    }
    cluster.kill(first);
    let second = || connect(&cluster, other).coordinator(0).ok().filter(|id| *id != first);
    until("another coordinator", || second().is_some());
    let mut client = connect(&cluster, second().unwrap());
    until("it has loaded", || client.summary(0).is_ok());
    assert_eq!(client.read(0, 2), Ok((1, 0, vec![(0, 19, ACKNOWLEDGED, 1)])));
}
