//! Random writes to a few share partitions, with restarts and log pruning, compared with a model that tracks
//! each record individually.

use std::collections::BTreeMap;

use model::Offset;

use super::{World, batch, initialize, read, write};
use crate::share::{DeliveryState, ShareResponse, StateBatch};
use crate::test_rng::TestRng;

#[derive(Default)]
struct Model {
    start: i64,
    records: BTreeMap<i64, (i16, DeliveryState)>,
}

impl Model {
    fn write(&mut self, start: i64, batches: &[StateBatch]) {
        self.start = self.start.max(start);
        for batch in batches {
            for offset in batch.first_offset.0..=batch.last_offset.0 {
                let known = self.records.entry(offset).or_insert((batch.delivery_count, batch.state));
                *known = (*known).max((batch.delivery_count, batch.state));
            }
        }
        self.records.retain(|offset, _| *offset >= self.start);
    }
}

#[test]
fn written_state_is_never_lost() {
    for seed in 1..40 {
        let mut rng = TestRng(seed);
        let mut world = World::new(rng.below(6));
        let mut models: Vec<Model> = (0..4).map(|_| Model::default()).collect();
        for partition in 0..4 {
            world.ask(initialize(partition, 0, 0));
        }
        for _ in 0..300 {
            let partition: i32 = rng.below(4);
            let model = &mut models[usize::try_from(partition).unwrap()];
            let states = [DeliveryState::Available, DeliveryState::Acknowledged, DeliveryState::Archived];
            let batches: Vec<StateBatch> = (0..rng.below(4))
                .map(|_| {
                    let first = model.start + rng.below(20);
                    let state = states[rng.below(states.len())];
                    batch(first, first + rng.below(8), state, 1 + rng.below(4))
                })
                .collect();
            let start = (model.start + rng.below(4) - 1).max(0);
            model.write(start, &batches);
            world.ask(write(partition, start, batches));
            match rng.below(20) {
                0 => world.restart(),
                1 => world.prune(),
                2 => world.pass(200_000),
                _ => {}
            }
        }
        for (partition, model) in (0..).zip(&models) {
            let ShareResponse::Read(Ok(state)) = world.ask(read(partition, 0)) else { panic!("seed {seed}") };
            assert_eq!(state.start_offset, Some(Offset(model.start)), "seed {seed}");
            let records = state.batches.iter().flat_map(|batch| {
                (batch.first_offset.0..=batch.last_offset.0)
                    .map(|offset| (offset, (batch.delivery_count, batch.state)))
            });
            assert!(records.eq(model.records.iter().map(|(offset, known)| (*offset, *known))), "seed {seed}");
        }
    }
}
