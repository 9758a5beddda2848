use super::*;

#[test]
fn record_is_redelivered_when_its_lock_expires() {
    let mut reader = reader(SharePartitionConfig::default());
    reader.acquire("a", 10, &[(0, 9)]);
    assert_eq!(reader.partition.next_deadline(), Some(reader.now + Duration::from_millis(LOCK_MS)));
    assert_eq!(reader.pass(LOCK_MS - 1), []);
    assert_eq!(reader.acquire("b", 10, &[(0, 9)]), []);
    let effects = reader.pass(1);
    assert_eq!(effects.last(), Some(&Effect::Wake));
    assert_eq!(reader.write(effects).0, [state(0, 9, DeliveryState::Available, 1)]);
    assert_eq!(reader.acquire("b", 10, &[(0, 9)]), [(0, 9, 2)]);
    assert_eq!(
        reader.acknowledge("a", &[ack(0, 9, AcknowledgeType::Accept)]),
        Err(ErrorCode::InvalidRecordState)
    );
}

#[test]
fn a_member_that_renews_keeps_its_records() {
    let mut reader = reader(SharePartitionConfig::default());
    reader.acquire("a", 10, &[(0, 9)]);
    reader.pass(LOCK_MS / 2);
    assert_eq!(reader.acknowledge("a", &[ack(0, 4, AcknowledgeType::Renew)]), Ok(Vec::new()), "not written");
    let effects = reader.pass(LOCK_MS / 2);
    assert_eq!(reader.write(effects).0, [state(5, 9, DeliveryState::Available, 1)]);
    assert!(reader.acknowledge("a", &[ack(0, 4, AcknowledgeType::Accept)]).is_ok());
    assert_eq!(reader.offsets(), (5, 10));
}

#[test]
fn a_record_that_was_delivered_too_often_is_archived() {
    let config = SharePartitionConfig { delivery_count_limit: 2, ..SharePartitionConfig::default() };
    let mut reader = reader(config);
    assert_eq!(reader.acquire("a", 10, &[(0, 9)]), [(0, 9, 1)]);
    let effects = reader.pass(LOCK_MS);
    reader.write(effects);
    assert_eq!(reader.acquire("a", 10, &[(0, 9)]), [(0, 9, 2)]);
    let effects = reader.pass(LOCK_MS);
    assert_eq!(reader.write(effects).0, [state(0, 9, DeliveryState::Archived, 2)]);
    assert_eq!(reader.offsets(), (10, 10));
}

#[test]
fn leaving_member_releases_its_records() {
    let mut reader = reader(SharePartitionConfig::default());
    reader.acquire("a", 10, &[(0, 9), (10, 19)]);
    reader.acquire("b", 10, &[(0, 9), (10, 19)]);
    let effects = reader.partition.release(reader.now, "a");
    assert_eq!(reader.write(effects).0, [state(0, 9, DeliveryState::Available, 1)]);
    assert_eq!(reader.partition.release(reader.now, "a"), []);
    assert_eq!(reader.acquire("c", 100, &[(0, 9), (10, 19)]), [(0, 9, 2)]);
}
