//! Transactions that end while one of their topics is deleted.

use model::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition, Uuid};

use super::world::{Answer, World, next_markers};
use crate::txn::{
    DeferredMarkers, InitProducerId, ListFilter, Markers, Producer, TransactionVersion, TxnConfig,
    TxnRequest, TxnResponse,
};

const PRODUCER: Producer = (ProducerId(1), ProducerEpoch(0));
const OLD: Uuid = Uuid([1; 16]);
const NEW: Uuid = Uuid([2; 16]);

impl World {
    fn response(&mut self, request: TxnRequest) -> TxnResponse {
        let ticket = self.ask(request);
        let Some(Answer::Given(response)) = self.answer(ticket) else { panic!("no response") };
        response
    }

    fn add_orders(&mut self) -> TxnResponse {
        self.response(TxnRequest::AddPartitions {
            transactional_id: "app".into(),
            producer: PRODUCER,
            partitions: vec![TopicPartition::new("orders", 0)],
            client_version: TransactionVersion::V0,
        })
    }

    /// Ends the transaction, and returns all markers that are due, in the order of their transactional ids.
    fn end_and_collect(&mut self, is_commit: bool) -> Vec<Markers> {
        let (transactional_id, client_version) = ("app".into(), TransactionVersion::V0);
        self.response(TxnRequest::EndTransaction {
            transactional_id,
            producer: PRODUCER,
            is_commit,
            client_version,
        });
        let TxnResponse::NextMarkers(markers) = self.response(next_markers()) else { panic!() };
        markers
    }
}

/// Aborts a transaction in `OLD`, and returns the request that defers its markers because that topic is deleted.
fn aborted() -> (World, TxnRequest) {
    let mut world = World::new(TxnConfig::default(), 1);
    let init =
        InitProducerId { transactional_id: "app".into(), timeout_ms: 1000, expected: None, only_abort: None };
    world.response(TxnRequest::InitProducerId(init));
    world.add_orders();
    let markers = world.end_and_collect(false).remove(0);
    let deferred = vec![DeferredMarkers { topic_id: OLD, partitions: markers.partitions }];
    (world, TxnRequest::MarkersDeferred(markers.id, deferred))
}

/// Returns a coordinator that has taken over after the markers were deferred.
fn after_deferred_abort() -> World {
    let (mut world, defer) = aborted();
    world.response(defer);
    world.restart();
    world
}

#[test]
fn deferred_markers_go_to_the_waiting_request_even_after_a_failed_write() {
    let (mut world, defer) = aborted();
    for failing in [Some(ErrorCode::KafkaStorageError), None] {
        let waiting = world.ask(next_markers());
        world.failing = failing;
        world.ask(defer.clone());
        match world.answer(waiting).unwrap() {
            Answer::Given(TxnResponse::NextMarkers(due)) => assert_eq!(due[0].deferred_for, Some(OLD)),
            other => assert_eq!(Some(other), failing.map(Answer::Failed)),
        }
    }
}

#[test]
fn a_restored_topic_gets_the_deferred_marker_before_the_next_transaction() {
    let mut world = after_deferred_abort();
    *world.cluster.topic_id.lock() = Some(OLD);
    assert_eq!(world.add_orders(), TxnResponse::AddPartitions(ErrorCode::ConcurrentTransactions));
    let TxnResponse::List(listed) = world.response(TxnRequest::List(ListFilter::default())) else { panic!() };
    assert_eq!(listed.len(), 1, "{listed:?}");

    let TxnResponse::NextMarkers(mut due) = world.response(next_markers()) else { panic!() };
    let markers = due.remove(0);
    assert_eq!((markers.producer, markers.is_commit, markers.deferred_for), (PRODUCER, false, Some(OLD)));
    world.response(TxnRequest::MarkersWritten(markers.id));
    assert_eq!(world.add_orders(), TxnResponse::AddPartitions(ErrorCode::None));
    assert_eq!(world.fresh().transactions.len(), 1);
}

#[test]
fn a_transaction_in_a_new_topic_of_the_same_name_leaves_the_old_one_alone() {
    let mut world = after_deferred_abort();
    *world.cluster.topic_id.lock() = Some(NEW);
    assert_eq!(world.add_orders(), TxnResponse::AddPartitions(ErrorCode::None));

    *world.cluster.topic_id.lock() = Some(OLD);
    let partitions = vec![TopicPartition::new("orders", 0)];
    let verify =
        TxnRequest::VerifyPartitions { transactional_id: "app".into(), producer: PRODUCER, partitions };
    assert_eq!(
        world.response(verify),
        TxnResponse::VerifyPartitions(vec![ErrorCode::ConcurrentTransactions])
    );
    let due = world.end_and_collect(true);
    let due: Vec<_> =
        due.iter().map(|it| (it.is_commit, it.deferred_for, it.skipped_topics.clone())).collect();
    assert_eq!(due, [(false, Some(OLD), vec![]), (true, None, vec![OLD])]);
}

#[test]
fn a_leader_may_append_only_to_the_topic_that_the_coordinator_knows_under_its_name() {
    const NEWER: Uuid = Uuid([3; 16]);
    let mut world = after_deferred_abort();
    *world.cluster.topic_id.lock() = Some(NEW);
    world.add_orders();
    let mut verify = |topic_id| {
        let partitions = vec![TopicPartition::new("orders", 0)];
        let request =
            TxnRequest::VerifyPartitions { transactional_id: "app".into(), producer: PRODUCER, partitions };
        let topics = vec![("orders".into(), topic_id)];
        world.response(TxnRequest::WithTopicIds {
            producer_id: PRODUCER.0,
            topics,
            request: Box::new(request),
        })
    };
    let retry = TxnResponse::AddPartitions(ErrorCode::ConcurrentTransactions);
    assert_eq!(verify(OLD), retry, "the restored topic awaits the deferred marker");
    assert_eq!(verify(NEWER), retry, "the markers would miss a topic that the coordinator does not know");
    assert_eq!(verify(NEW), TxnResponse::VerifyPartitions(vec![ErrorCode::None]));
}
