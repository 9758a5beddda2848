//! The events for committed offsets that jump.

use model::{Millis, Offset};

use crate::group::{GroupEventKind, OffsetJump, Rebalances};

#[test]
fn only_jumps_in_one_direction_are_counted_together() {
    let rebalances = Rebalances::default();
    for (partition, to) in (0..).zip([0, 0, 900, 900, 900, 0]) {
        let jump =
            OffsetJump { topic: "orders".into(), partition, from: Offset(500), to: Offset(to), count: 1 };
        rebalances.note_jump(&"billing".into(), Millis(0), jump);
    }
    let jumps = rebalances.take_events().events.into_iter().map(|event| match event.kind {
        GroupEventKind::OffsetJumped(jump) => (jump.to.0, jump.count),
        other => panic!("{other:?}"),
    });
    assert_eq!(jumps.collect::<Vec<_>>(), [(0, 2), (900, 3), (0, 1)]);
}
