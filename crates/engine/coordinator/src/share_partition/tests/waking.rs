//! The events that wake waiting fetches.

use super::*;

/// Returns a reader in which member `a` holds offsets 0 to 2, which have different keys.
fn holding(config: SharePartitionConfig) -> Reader {
    let (mut reader, mut log) = (reader(config), batches(&[(0, 2)]));
    log[0].keys = Some(vec![(Offset(0), Some(7)), (Offset(1), Some(8)), (Offset(2), Some(9))]);
    let options = AcquireOptions { mode: AcquireMode::RecordLimit, records_max: 3, batch_size: 500 };
    assert_eq!(reader.acquire_with("a", options, &log), [(0, 2, 1)]);
    reader
}

fn effects_of(reader: &mut Reader, offset: i64, kind: AcknowledgeType) -> Vec<Effect> {
    let effects = reader.partition.acknowledge(reader.now, "a", &[ack(offset, offset, kind)]).unwrap();
    reader.write(effects).1
}

#[test]
fn an_acknowledgement_wakes_if_it_frees_a_record_a_lock_or_a_key() {
    let mut reader = holding(SharePartitionConfig::default());
    assert_eq!(effects_of(&mut reader, 2, AcknowledgeType::Accept), []);
    assert_eq!(effects_of(&mut reader, 1, AcknowledgeType::Release), [Effect::Wake]);
    assert_eq!(effects_of(&mut reader, 0, AcknowledgeType::Accept), [Effect::Wake]);
    let mut ordered = holding(SharePartitionConfig { is_ordered_by_key: true, ..Default::default() });
    assert_eq!(effects_of(&mut ordered, 2, AcknowledgeType::Accept), [Effect::Wake]);
}

#[test]
fn an_expired_last_attempt_wakes_if_it_frees_a_lock_or_a_key() {
    for is_ordered_by_key in [false, true] {
        let mut reader = holding(SharePartitionConfig {
            delivery_count_limit: 1,
            is_ordered_by_key,
            ..Default::default()
        });
        reader.pass(100);
        assert_eq!(effects_of(&mut reader, 0, AcknowledgeType::Renew), []);
        assert_eq!(reader.pass(LOCK_MS - 100).contains(&Effect::Wake), is_ordered_by_key);
        assert_eq!(reader.partition.next_deadline(), Some(reader.now + Duration::from_millis(100)));
        assert!(reader.pass(100).contains(&Effect::Wake));
        assert_eq!((reader.offsets(), reader.partition.next_deadline()), ((3, 3), None));
    }
}

#[test]
fn a_copied_dead_letter_wakes_if_it_frees_a_lock() {
    let mut reader = holding(SharePartitionConfig { is_dead_lettering: true, ..Default::default() });
    for (offset, wakes) in [(1, false), (0, true)] {
        let effects = effects_of(&mut reader, offset, AcknowledgeType::Reject);
        let [Effect::DeadLetter(letter)] = effects[..] else { panic!("{effects:?}") };
        assert_eq!(
            reader.partition.dead_lettered(&letter, Offset(offset + 1)).contains(&Effect::Wake),
            wakes
        );
    }
}
