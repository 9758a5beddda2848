use metadata::{MetadataRecord, StopPoint};
use model::Offset;
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
use protocol::records::metadata::topic_record::TopicRecord;

use super::*;
use crate::update::{Done, LeadChange, StepReport};

const TOPIC: Uuid = Uuid::from_u128(9 << 64);

/// One broker, and a topic `t` with two partitions.
struct Cluster(MetadataImage);

impl Cluster {
    fn new() -> Self {
        let partition = |partition_id| PartitionRecord {
            partition_id,
            topic_id: TOPIC,
            replicas: vec![1],
            isr: vec![1],
            leader: 1,
            leader_epoch: 0,
            directories: vec![Uuid::ZERO],
            ..Default::default()
        };
        let mut cluster = Self(MetadataImage::new("here"));
        cluster.apply(&[
            RegisterBrokerRecord { broker_id: 1, fenced: false, ..Default::default() }.into(),
            TopicRecord { name: "t".into(), topic_id: TOPIC, ..Default::default() }.into(),
            partition(0).into(),
            partition(1).into(),
            ProducerIdsRecord { next_producer_id: 3_000, ..Default::default() }.into(),
        ]);
        cluster
    }

    /// Returns a cluster in which `t` has become a topic of mirror `m`.
    fn with_topic(phase: MirrorPhase) -> Self {
        let mut cluster = Self::new();
        cluster.update(create(phase)).unwrap();
        cluster
    }

    fn apply(&mut self, records: &[MetadataRecord]) {
        self.0.apply(records, Offset(self.0.offset().0 + 1)).unwrap();
    }

    fn update(&mut self, change: Change) -> Result<(), ApiError> {
        let update = Update { mirror: "m".to_owned(), mirror_id: 7, dry_run: false, change };
        let mut edits = decide(&self.0, &update, Inputs { now: Millis(5), random: u64::MAX })?;
        for (topic_id, partition_id) in edits.new_leader_epochs {
            edits.records.push(
                PartitionChangeRecord { topic_id, partition_id, leader: 1, ..Default::default() }.into(),
            );
        }
        self.apply(&edits.records);
        Ok(())
    }

    fn lead(&mut self, change: LeadChange) {
        self.update(Change::Lead { broker: 1, change }).unwrap();
    }

    fn topics(&self) -> Vec<TopicRef> {
        vec![TopicRef::of("t", self.0.mirror_topic(TOPIC).unwrap())]
    }

    /// Returns the partition's step after the report.
    fn report(&mut self, partition: i32, leader_epoch: i32, done: Done) -> Option<MirrorStep> {
        let report = StepReport { topic: self.topics().remove(0), partition, leader_epoch, done };
        self.update(Change::Steps(vec![report])).unwrap();
        self.0.mirror_step(TOPIC, partition)
    }

    fn phase(&self) -> Option<MirrorPhase> {
        self.0.mirror_topic(TOPIC).map(|state| state.phase)
    }
}

fn create(phase: MirrorPhase) -> Change {
    let state = MirrorTopic { phase, source_name: "t".to_owned(), ..MirrorTopic::default() };
    let topics =
        vec![Existing { name: "t".to_owned(), id: TOPIC.to_string(), state, stops: BTreeMap::new() }];
    Change::Create { definition: Mirror::default(), connection: Connection::default(), topics }
}

fn mirroring() -> Cluster {
    let mut cluster = Cluster::with_topic(MirrorPhase::Aligning);
    for partition in 0..2 {
        cluster.report(partition, 0, Done::Aligned(None));
    }
    cluster
}

#[test]
fn first_mirror_moves_the_producer_ids_once() {
    let mut cluster = Cluster::with_topic(MirrorPhase::Aligning);
    let (before, topics) = (cluster.0.next_producer_id(), cluster.topics());
    let swap: ProducerIdSwap = cluster.0.mirror_value(MirrorKey::ProducerIds).unwrap();
    assert!(swap.count == 3_000 && before == swap.base + 3_000 && (1 << 40..1 << 53).contains(&before));
    cluster.update(create(MirrorPhase::Aligning)).unwrap();
    assert_eq!((cluster.0.next_producer_id(), cluster.topics()), (before, topics));
}

#[test]
fn truncation_has_an_epoch_of_its_own_and_only_the_current_leader_reports() {
    let mut cluster = Cluster::with_topic(MirrorPhase::Aligning);
    let truncate = Some(MirrorStep::Truncate { offset: 8, leader_epoch: 1 });
    assert_eq!(cluster.report(0, 0, Done::Aligned(Some(8))), truncate);
    assert_eq!(cluster.report(0, 0, Done::Truncated { is_empty: false }), truncate, "the epoch is over");
    assert_eq!(cluster.report(0, 1, Done::Aligned(Some(2))), truncate, "the step is over");
    assert_eq!(cluster.report(0, 1, Done::Truncated { is_empty: false }), None);
    assert_eq!(cluster.0.topic("t").unwrap().partitions[0].leader_epoch.0, 2);
    assert_eq!(cluster.phase(), Some(MirrorPhase::Aligning));
    cluster.report(1, 0, Done::Aligned(None));
    assert_eq!(cluster.phase(), Some(MirrorPhase::Mirroring));
}

#[test]
fn topic_is_writable_once_every_partition_has_aborted_its_transactions() {
    let (mut cluster, stop) =
        (mirroring(), StopPoint { offset: 4, open_transactions: 1, ..StopPoint::default() });
    assert_eq!(cluster.report(0, 0, Done::Ended(stop)), None, "it is not stopping");
    assert!(cluster.update(Change::Delete).is_err());
    cluster.update(Change::Failover { topics: cluster.topics() }).unwrap();
    cluster.report(0, 0, Done::Ended(stop));
    // The markers must not move the offset at which the copy ended.
    assert_eq!(
        cluster.report(0, 0, Done::Ended(StopPoint { offset: 5, ..stop })),
        Some(MirrorStep::Abort(stop))
    );
    cluster.report(1, 0, Done::Ended(StopPoint::default()));
    assert!(cluster.0.read_only_topic("t").is_some() && cluster.0.mirror("m").unwrap().is_ended);
    cluster.report(0, 0, Done::Aborted);
    assert_eq!(cluster.phase(), Some(MirrorPhase::Stopped { is_planned: false, since_ms: 5 }));

    cluster.update(Change::Delete).unwrap();
    let stored = cluster.0.configs(&Mirror::resource()).unwrap();
    let kinds: Vec<_> = stored.iter().filter_map(|(key, _)| key.split('/').next()).collect();
    assert_eq!(
        kinds,
        ["producer-ids", "step", "step", "topic"],
        "a failback needs the stops, and no secret stays"
    );
    let (definition, connection) = (Mirror::default(), Connection::default());
    cluster.update(Change::Create { definition, connection, topics: Vec::new() }).unwrap();
    assert!(cluster.0.topics_of_mirror("m").next().is_none());
}

#[test]
fn an_excluded_topic_stays_paused_until_it_is_selected_again() {
    let mut cluster = mirroring();
    let mut exclude = |pattern: &str| {
        let settings = [("topics.exclude".to_owned(), pattern.to_owned())].into();
        cluster.update(Change::Set { settings, connection: None }).unwrap();
        cluster.update(Change::Pause { is_paused: false, topics: None }).unwrap();
        (cluster.0.mirror_topic(TOPIC).unwrap().is_paused, cluster.0.mirror("m").unwrap().is_ended)
    };
    assert_eq!(
        ["other", "t", "t,other", ""].map(&mut exclude),
        [(false, false), (true, false), (true, false), (false, false)]
    );
}

#[test]
fn failover_during_a_failback_marks_the_logs_that_were_never_aligned() {
    let (mut cluster, stop) = (Cluster::with_topic(MirrorPhase::Aligning), StopPoint::default());
    cluster.report(0, 0, Done::Aligned(None));
    cluster.update(Change::Failover { topics: cluster.topics() }).unwrap();
    for (partition, is_unaligned) in [(0, false), (1, true)] {
        let stopped = Some(MirrorStep::Stopped(StopPoint { is_unaligned, ..stop }));
        assert_eq!(cluster.report(partition, 0, Done::Ended(stop)), stopped);
    }
}

#[test]
fn an_unaligned_stop_remembers_where_the_logs_parted() {
    let at = |offset| StopPoint { offset, stable_offset: offset, ..StopPoint::default() };
    let (mut cluster, mut failback) = (Cluster::new(), create(MirrorPhase::Aligning));
    let Change::Create { topics, .. } = &mut failback else { unreachable!() };
    topics[0].stops.insert(0, at(30));
    cluster.update(failback).unwrap();
    cluster.update(Change::Failover { topics: cluster.topics() }).unwrap();
    let stopped = StopPoint { is_unaligned: true, stable_offset: 30, ..at(32) };
    assert_eq!(cluster.report(0, 0, Done::Ended(at(32))), Some(MirrorStep::Stopped(stopped)));
}

#[test]
fn a_mirror_adopts_objects_once_for_each_time_that_the_source_was_a_copy() {
    let mut cluster = mirroring();
    let mut return_after = |source_generation| {
        cluster.update(Change::Failover { topics: cluster.topics() }).unwrap();
        (0..2).for_each(|partition| _ = cluster.report(partition, 0, Done::Ended(StopPoint::default())));
        let mut change = create(MirrorPhase::Aligning);
        let Change::Create { topics, .. } = &mut change else { unreachable!() };
        topics[0].state.source_generation = source_generation;
        cluster.update(change).unwrap();
        let mirror = Mirror::clone(cluster.0.mirror("m").unwrap());
        cluster.lead(LeadChange::Adopted);
        mirror.is_failback && !mirror.has_adopted
    };
    assert_eq!([0, 7, 7, 9].map(&mut return_after), [false, true, false, true]);
}

#[test]
fn promotion_stops_a_topic_only_while_it_drains() {
    let (mut cluster, promotion) = (
        mirroring(),
        Promotion { id: 3, timeout_ms: 1, is_reverse: false, is_draining: false, is_whole: false },
    );
    cluster.update(Change::Promote { promotion, topics: cluster.topics() }).unwrap();
    assert!(
        cluster
            .update(Change::Promote { promotion: Promotion { id: 4, ..promotion }, topics: cluster.topics() })
            .is_err()
    );
    cluster.lead(LeadChange::Stop { promotion: 3 });
    assert_eq!(cluster.phase(), Some(MirrorPhase::Promoting(promotion)));
    cluster.lead(LeadChange::Drain { promotion: 3, is_draining: true });
    assert!(cluster.update(Change::Lead { broker: 2, change: LeadChange::Stop { promotion: 3 } }).is_err());
    cluster.update(Change::CancelPromotion { id: 3, reason: "late".to_owned() }).unwrap();
    cluster.lead(LeadChange::Stop { promotion: 3 });
    assert_eq!(cluster.phase(), Some(MirrorPhase::Mirroring));
}

#[test]
fn fence_is_lifted_only_for_its_own_promotion() {
    let mut cluster = Cluster::with_topic(MirrorPhase::Fenced { promotion: 3 });
    cluster.lead(LeadChange::Unfence(vec![(cluster.topics().remove(0), 2)]));
    assert_eq!(cluster.phase(), Some(MirrorPhase::Fenced { promotion: 3 }));
    cluster.lead(LeadChange::Unfence(vec![(cluster.topics().remove(0), 3)]));
    let Change::Create { topics, .. } = create(MirrorPhase::Aligning) else { unreachable!() };
    cluster.lead(LeadChange::Reverse(topics));
    assert_eq!(cluster.phase(), None);
}
