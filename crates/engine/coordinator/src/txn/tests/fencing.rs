//! Producers that claim a transactional id which is not theirs.

use model::{ErrorCode, ProducerEpoch, ProducerId};

use super::world::{Answer, World};
use crate::txn::{InitProducerId, Producer, TxnConfig, TxnRequest, TxnResponse};

fn init(world: &mut World, expected: Option<Producer>) -> Result<Producer, ErrorCode> {
    let request =
        InitProducerId { transactional_id: "app".into(), timeout_ms: 1000, expected, only_abort: None };
    let ticket = world.ask(TxnRequest::InitProducerId(request));
    let Some(Answer::Given(TxnResponse::InitProducerId(result))) = world.answer(ticket) else {
        panic!("no response")
    };
    result
}

#[test]
fn the_right_epoch_of_another_producer_id_does_not_fence_the_owner() {
    let mut world = World::new(TxnConfig::default(), 1);
    let (id, epoch) = init(&mut world, None).unwrap();
    assert_eq!(init(&mut world, Some((ProducerId(id.0 + 1), epoch))), Err(ErrorCode::ProducerFenced));
    assert_eq!(init(&mut world, Some((id, epoch))), Ok((id, ProducerEpoch(epoch.0 + 1))));
}
