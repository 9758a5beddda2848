//! Every decided transaction reaches a task that writes its markers.

use model::TopicPartition;

use super::world::{Answer, World, next_markers};
use crate::txn::{InitProducerId, TransactionVersion, TxnConfig, TxnRequest, TxnResponse};

fn commit(world: &mut World, id: &'static str) {
    let init =
        InitProducerId { transactional_id: id.into(), timeout_ms: 1000, expected: None, only_abort: None };
    let ticket = world.ask(TxnRequest::InitProducerId(init));
    let Some(Answer::Given(TxnResponse::InitProducerId(Ok(producer)))) = world.answer(ticket) else {
        panic!()
    };
    let (partitions, client_version) = (vec![TopicPartition::new("orders", 0)], TransactionVersion::V0);
    world.ask(TxnRequest::AddPartitions {
        transactional_id: id.into(),
        producer,
        partitions,
        client_version,
    });
    world.ask(TxnRequest::EndTransaction {
        transactional_id: id.into(),
        producer,
        is_commit: true,
        client_version,
    });
}

/// Returns the transactional ids in a response, or `None` if the request waits.
fn ids(answer: Option<Answer>) -> Option<Vec<String>> {
    let Answer::Given(TxnResponse::NextMarkers(all)) = answer? else { panic!("no markers") };
    Some(all.iter().map(|markers| String::from(&*markers.id.transactional_id)).collect())
}

fn collect(world: &mut World, request: TxnRequest) -> Option<Vec<String>> {
    let ticket = world.ask(request);
    ids(world.answer(ticket))
}

#[test]
fn the_markers_of_a_failed_request_are_handed_out_again() {
    let mut world = World::new(TxnConfig::default(), 1);
    commit(&mut world, "received");
    assert_eq!(collect(&mut world, next_markers()).unwrap(), ["received"]);
    let waiting = world.ask(next_markers());
    commit(&mut world, "lost");
    assert_eq!(ids(world.answer(waiting)).unwrap(), ["lost"]);
    for _ in 0..2 {
        let retry = TxnRequest::NextMarkers { collector: 0, is_retry: true };
        assert_eq!(collect(&mut world, retry).unwrap(), ["lost"]);
    }
    assert_eq!(collect(&mut world, next_markers()), None);
}

#[test]
fn a_task_of_an_earlier_load_does_not_replace_the_collector() {
    let mut world = World::new(TxnConfig::default(), 1);
    let waiting = world.ask(next_markers());
    let other = TxnRequest::NextMarkers { collector: 1, is_retry: true };
    assert_eq!(collect(&mut world, other), Some(Vec::new()));
    commit(&mut world, "app");
    assert_eq!(ids(world.answer(waiting)).unwrap(), ["app"]);
}
