use super::*;
use crate::share_partition::{ArchiveCause, DeadLetter};

fn load(batches: &[StateBatch]) -> (Reader, Vec<Effect>) {
    let config = SharePartitionConfig { is_dead_lettering: true, ..SharePartitionConfig::default() };
    let (partition, effects) = SharePartition::load(config, Offset(10), batches);
    partition.check();
    (Reader { partition, now: Instant::now() }, effects)
}

#[test]
fn new_leader_redelivers_unacknowledged_records() {
    let (mut reader, effects) =
        load(&[state(15, 19, DeliveryState::Acknowledged, 1), state(20, 24, DeliveryState::Available, 2)]);
    assert_eq!(effects, []);
    assert_eq!(reader.offsets(), (10, 25));
    // 10 to 14 were acquired when the leader changed, or never read.
    assert_eq!(reader.acquire("a", 100, &[(0, 19), (20, 29)]), [(10, 14, 1), (20, 24, 3), (25, 29, 1)]);
}

#[test]
fn new_leader_skips_completed_records() {
    let (reader, _) = load(&[state(10, 19, DeliveryState::Acknowledged, 1)]);
    assert_eq!(reader.offsets(), (20, 20));
}

#[test]
fn advancing_log_start_drops_acquired_records() {
    let (mut reader, _) = load(&[]);
    reader.acquire("a", 10, &[(10, 19)]);
    reader.partition.log_start_moved(Offset(15));
    reader.partition.check();
    assert_eq!(reader.offsets(), (15, 20));
    assert_eq!(
        reader.acknowledge("a", &[ack(10, 19, AcknowledgeType::Accept)]),
        Ok(vec![state(15, 19, DeliveryState::Acknowledged, 1)])
    );
    reader.partition.log_start_moved(Offset(50));
    reader.partition.check();
    assert_eq!(reader.offsets(), (50, 50));
}

#[test]
fn rejected_record_completes_once_dead_lettered() {
    let (mut reader, _) = load(&[]);
    reader.acquire("a", 10, &[(10, 19)]);
    let acks = [ack(10, 11, AcknowledgeType::Reject), ack(12, 19, AcknowledgeType::Accept)];
    let effects = reader.partition.acknowledge(reader.now, "a", &acks).unwrap();
    let (written, effects) = reader.write(effects);
    assert_eq!(written[0], state(10, 11, DeliveryState::Archiving, 1));
    assert_eq!(reader.offsets(), (10, 20));
    let [Effect::DeadLetter(dead_letter)] = effects[..] else { panic!("{effects:?}") };
    let expected = DeadLetter {
        first_offset: Offset(10),
        last_offset: Offset(11),
        delivery_count: 1,
        cause: ArchiveCause::Rejected,
    };
    assert_eq!(dead_letter, expected);
    // A new leader sends them there again.
    assert_eq!(load(&written).1, [Effect::DeadLetter(dead_letter)]);
    let effects = reader.partition.dead_lettered(&dead_letter, Offset(dead_letter.last_offset.0 + 1));
    assert_eq!(reader.write(effects).0, [state(10, 11, DeliveryState::Archived, 1)]);
    assert_eq!(reader.offsets(), (20, 20));
}

#[test]
fn a_record_that_was_delivered_too_often_goes_to_the_dead_letter_queue() {
    let (mut reader, _) = load(&[state(10, 10, DeliveryState::Available, 4)]);
    assert_eq!(reader.acquire("a", 10, &[(10, 19)]), [(10, 10, 5)]);
    let effects = reader.pass(LOCK_MS);
    let (written, effects) = reader.write(effects);
    assert_eq!(written, [state(10, 10, DeliveryState::Archiving, 5)]);
    assert!(matches!(
        effects[..],
        [Effect::DeadLetter(DeadLetter { cause: ArchiveCause::DeliveryCountExceeded, .. })]
    ));
}

#[test]
fn a_new_leader_infers_the_cause_of_a_dead_letter_from_its_delivery_count() {
    for (count, expected) in [(4, ArchiveCause::Rejected), (5, ArchiveCause::DeliveryCountExceeded)] {
        let (mut reader, effects) = load(&[state(10, 10, DeliveryState::Archiving, count)]);
        assert!(
            matches!(effects[..], [Effect::DeadLetter(letter)] if letter.cause == expected),
            "{effects:?}"
        );
        assert_eq!(reader.acquire("a", 10, &[(10, 11)]), [(11, 11, 1)]);
    }
}
