//! Gives internal topics the replicas and the `min.insync.replicas` that they could not have when they were created, because
//! there were too few brokers. Partitions that an operator has reassigned stay as they are.

use std::cell::LazyCell;

use balancer::{BrokerState, Partition};
use metadata::{ConfigResource, MetadataImage, MetadataRecord, PartitionImage, TopicImage};
use model::{BrokerId, clamp};

use super::alter_configs::{self, MIN_INSYNC_REPLICAS};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{PartitionChange, image_with};
use crate::placement::placer;

/// The configured replication of an internal topic.
#[derive(Clone, Copy, Debug)]
pub struct InternalTopic {
    pub name: &'static str,
    pub replication_factor: i16,
    /// `None` for a topic whose minimum was not limited to its replication factor at creation.
    pub min_insync_replicas: Option<usize>,
}

/// Starts to add the missing replicas, which also get their share of the preferred leaderships. Returns the number of partitions that get more.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    wanted: &[InternalTopic],
    random: fn() -> u128,
) -> Decision<usize> {
    let wanted =
        wanted.iter().filter_map(|it| Some((&**image.topic(it.name)?, clamp::limit(it.replication_factor))));
    add_replicas(image, rules, wanted, random)
}

/// Like [`decide`], for any topics with their replication factors.
pub(crate) fn add_replicas<'a>(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    wanted: impl Iterator<Item = (&'a TopicImage, usize)>,
    random: fn() -> u128,
) -> Decision<usize> {
    let mut records: Vec<MetadataRecord> = Vec::new();
    let mut placer = LazyCell::new(|| placer(image, random));
    let fit = image.brokers().filter(|broker| image.broker_state(broker.id) == BrokerState::Active).count();
    for (topic, factor) in wanted {
        let factor = factor.min(fit);
        let lacks = |partition: &PartitionImage| {
            !partition.is_moving() && !partition.is_placed_by_operator && partition.replicas.len() < factor
        };
        if !topic.partitions.iter().any(|partition| lacks(partition)) {
            continue;
        }
        let topic_rules = rules.topic_rules(image, &topic.name);
        placer.topic(&topic.replica_counts());
        for (index, partition) in (0i32..).zip(&topic.partitions).filter(|(_, partition)| lacks(partition)) {
            let replicas = placer
                .resize(&Partition { replicas: partition.replicas.clone(), ..Partition::default() }, factor);
            let adding = replicas.iter().copied().filter(|id| !partition.replicas.contains(id)).collect();
            let change = PartitionChange::of(image, topic_rules, (topic.id, index), partition);
            records.extend(change.replicas(replicas, adding, Vec::new()).build());
        }
    }
    let answer = records.len();
    Decision { records, answer }
}

/// Stops adding replicas on brokers that are leaving or unregistered. Such a broker may never catch up, and the unfinished move would
/// block both its decommission and the choice of another broker. Returns the number of changed partitions.
pub(crate) fn drop_leaving_additions(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    wanted: &[InternalTopic],
) -> Decision<usize> {
    drop_additions(image, rules, wanted, |id| image.is_leaving(id) || image.broker(id).is_none())
}

/// Stops adding replicas on the brokers for which `is_given_up` holds. Returns the number of changed partitions.
pub(crate) fn drop_additions(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    wanted: &[InternalTopic],
    is_given_up: impl Fn(BrokerId) -> bool,
) -> Decision<usize> {
    let mut records = Vec::new();
    for topic in wanted.iter().filter_map(|internal| image.topic(internal.name)) {
        // In a partition without a leader, a new replica may be the only one that has all records.
        for (index, partition) in (0..).zip(&topic.partitions).filter(|(_, it)| it.leader.is_some()) {
            let Some(replicas) = without_leaving_additions(partition, &is_given_up) else { continue };
            let adding = partition.adding.iter().copied().filter(|id| replicas.contains(id)).collect();
            let topic_rules = rules.topic_rules(image, &topic.name);
            let change = PartitionChange::of(image, topic_rules, (topic.id, index), partition);
            records.extend(change.replicas(replicas, adding, Vec::new()).build());
        }
    }
    let answer = records.len();
    // The other new replicas may be in sync already, which completes the move.
    records.extend(raise_min_isr(image, wanted, &records));
    Decision { records, answer }
}

/// Returns the replicas that remain when the controller stops adding those on leaving brokers to a partition of an internal topic, or
/// `None` if it is adding none there.
pub fn without_leaving_additions(
    partition: &PartitionImage,
    is_leaving: impl Fn(BrokerId) -> bool,
) -> Option<Vec<BrokerId>> {
    let is_dropped =
        |id: &BrokerId| partition.adding.contains(id) && !partition.isr.contains(id) && is_leaving(*id);
    let is_growing = !partition.is_placed_by_operator && partition.removing.is_empty();
    (is_growing && partition.adding.iter().any(is_dropped))
        .then(|| partition.replicas.iter().copied().filter(|id| !is_dropped(id)).collect())
}

/// Returns the records that raise `min.insync.replicas` of the topics whose last added replicas join the ISR with `changes`.
///
/// Raising it any earlier would block writes while the new replicas catch up. A value other than the previous replication factor
/// was set by an operator, and is kept.
pub(crate) fn raise_min_isr(
    image: &MetadataImage,
    wanted: &[InternalTopic],
    changes: &[MetadataRecord],
) -> Vec<MetadataRecord> {
    let raise = |internal: &InternalTopic| {
        let (configured, topic) = (internal.min_insync_replicas?, image.topic(internal.name)?);
        let resource = ConfigResource::topic(internal.name);
        let current: usize = image.configs(&resource)?.get(MIN_INSYNC_REPLICAS)?.parse().ok()?;
        let ends_move = |record: &MetadataRecord| matches!(record, MetadataRecord::PartitionChange(change) if change.topic_id == topic.id && change.adding_replicas.is_some());
        if current >= configured || !changes.iter().any(ends_move) || replication_factor(topic)? != current {
            return None;
        }
        let raised = replication_factor(image_with(image, changes).topic(internal.name)?)?.min(configured);
        (raised > current)
            .then(|| alter_configs::record(&resource, MIN_INSYNC_REPLICAS, Some(&raised.to_string())))
    };
    wanted.iter().filter_map(raise).collect()
}

/// Returns the smallest number of replicas of any partition that the cluster manages, without those still being added.
fn replication_factor(topic: &TopicImage) -> Option<usize> {
    let managed = topic.partitions.iter().filter(|partition| !partition.is_placed_by_operator);
    managed.map(|partition| partition.replication_factor()).min()
}
