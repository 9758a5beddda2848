use std::sync::Arc;

use model::Offset;
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
use protocol::records::metadata::topic_record::TopicRecord;

use super::*;

const TOPIC: Uuid = Uuid([7; 16]);
const RULES: TopicRules = TopicRules {
    min_insync_replicas: metadata::MinIsr::Fixed(1),
    unclean_leader_election: false,
    file_delete_delay_ms: 0,
};

/// Three brokers that are up, and one partition on all of them that is led by the first.
fn image() -> MetadataImage {
    let mut image = MetadataImage::default();
    let register = |broker_id| RegisterBrokerRecord { broker_id, fenced: false, ..Default::default() }.into();
    let mut records: Vec<MetadataRecord> = (1..=3).map(register).collect();
    records.push(TopicRecord { name: "t".into(), topic_id: TOPIC, ..Default::default() }.into());
    let partition = PartitionRecord {
        partition_id: 0,
        leader_epoch: 0,
        partition_epoch: 0,
        topic_id: TOPIC,
        replicas: vec![1, 2, 3],
        isr: vec![1, 2, 3],
        leader: 1,
        directories: vec![Uuid::UNASSIGNED_DIR; 3],
        ..Default::default()
    };
    records.push(partition.into());
    image.apply(&records, Offset(0)).unwrap();
    image
}

fn partition(image: &MetadataImage) -> Arc<PartitionImage> {
    image.topic("t").unwrap().partitions[0].clone()
}

fn applied(
    image: &MetadataImage,
    change: impl FnOnce(PartitionChange<'_>) -> PartitionChange<'_>,
) -> Option<PartitionImage> {
    let before = partition(image);
    let record = change(PartitionChange::of(image, RULES, (TOPIC, 0), &before)).build()?;
    let after = image_with(image, &[record]);
    after.check();
    Some(PartitionImage::clone(&partition(&after)))
}

#[test]
fn unchanged_partition_writes_no_record() {
    let image = image();
    assert_eq!(applied(&image, |change| change), None);
    assert_eq!(applied(&image, |change| change.election(Election::Preferred)), None);
    assert_eq!(applied(&image, |change| change.leave_isr(BrokerId(9))), None);
}

#[test]
fn a_shrink_keeps_the_leader_and_its_epoch() {
    let after = applied(&image(), |change| change.leave_isr(BrokerId(2))).unwrap();
    assert_eq!(after.isr, [BrokerId(1), BrokerId(3)]);
    assert_eq!((after.leader, after.leader_epoch.0, after.partition_epoch), (Some(BrokerId(1)), 0, 1));
}

#[test]
fn removing_a_replica_bumps_the_leader_epoch() {
    let stay = vec![BrokerId(1), BrokerId(2)];
    let after = applied(&image(), |change| change.replicas(stay.clone(), Vec::new(), Vec::new())).unwrap();
    assert_eq!((after.replicas, after.isr), (stay.clone(), stay));
    assert_eq!((after.leader, after.leader_epoch.0), (Some(BrokerId(1)), 1));
    assert_eq!(after.directories.len(), 2);
}

#[test]
fn reassignment_does_not_complete_with_an_empty_isr() {
    let image = image();
    let started = applied(&image, |change| {
        change.isr(vec![BrokerId(1)]).replicas(
            vec![BrokerId(2), BrokerId(3), BrokerId(1)],
            Vec::new(),
            vec![BrokerId(1)],
        )
    });
    let started = started.unwrap();
    assert_eq!((started.isr, started.removing), (vec![BrokerId(1)], vec![BrokerId(1)]));
}

#[test]
fn recovered_leader_updates_the_recovery_state() {
    let emptied = PartitionChangeRecord {
        topic_id: TOPIC,
        partition_id: 0,
        leader: NO_LEADER,
        isr: Some(Vec::new()),
        ..PartitionChangeRecord::default()
    };
    let mut image = image_with(&image(), &[emptied.into()]);
    let unclean = applied(&image, |change| change.election(Election::Unclean(BrokerId(1))));
    let unclean = unclean.unwrap();
    assert_eq!(
        (unclean.isr, unclean.leader_recovery_state),
        (vec![BrokerId(1)], LeaderRecoveryState::Recovering)
    );
    let before = partition(&image);
    let change = PartitionChange::of(&image, RULES, (TOPIC, 0), &before).isr(Vec::new());
    let record = change.election(Election::Unclean(BrokerId(1))).build().unwrap();
    image = image_with(&image, &[record]);
    let recovered = applied(&image, |change| change.recovery(LeaderRecoveryState::Recovered)).unwrap();
    assert_eq!(recovered.leader_recovery_state, LeaderRecoveryState::Recovered);
}
