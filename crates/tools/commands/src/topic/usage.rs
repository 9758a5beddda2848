//! The offsets and sizes of partitions, for `topic list` and `topic describe`.

use std::collections::HashMap;

use client::admin::log_dirs::{self, ReplicaSizes};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{Partition, Topic};
use model::BrokerId;
use protocol::Str;
use serde_json::{Value, json};

use crate::common::Session;
use crate::report::{wait, warn_of_gaps};

/// Offsets and sizes of some topics. A value is `None` if a broker is down or refuses the request.
#[derive(Debug, Default)]
pub(super) struct Usage {
    /// By topic, partition and [`OffsetSpec::code`].
    offsets: HashMap<(Str, i32, i64), i64>,
    sizes: ReplicaSizes,
}

impl Usage {
    /// Reads offsets and sizes, with a few requests per broker. Also reads the first local offset of the topics that `is_tiered`.
    pub(super) async fn read(
        session: &Session,
        topics: &[Topic],
        is_tiered: impl Fn(&Topic) -> bool,
    ) -> Self {
        let cluster = &session.cluster;
        cluster.cache_topics(topics);
        let mut wanted = Vec::new();
        for topic in topics {
            let local = is_tiered(topic).then_some(OffsetSpec::EarliestLocal);
            // The start is read first, so that it is never beyond the end.
            for spec in [OffsetSpec::Earliest, OffsetSpec::Latest].into_iter().chain(local) {
                wanted.extend(
                    topic.partitions.iter().map(|partition| Wanted::new(&topic.name, partition.index, spec)),
                );
            }
        }
        let (listed, sizes) = tokio::join!(
            offsets::list_with(cluster, &wanted, wait(session)),
            log_dirs::replica_sizes(cluster, topics, wait(session))
        );
        warn_of_gaps(session, "offsets", listed.iter().filter_map(|listed| listed.as_ref().err()));
        warn_of_gaps(session, "sizes", &sizes.errors);
        let offsets = wanted.into_iter().zip(listed).filter_map(|(wanted, listed)| {
            Some(((Str::from(wanted.topic), wanted.partition, wanted.spec.code()), listed.ok()?.offset))
        });
        Self { offsets: offsets.collect(), sizes }
    }

    pub(super) fn offset(&self, topic: &Topic, partition: &Partition, spec: OffsetSpec) -> Option<i64> {
        self.offsets.get(&(topic.name.clone(), partition.index, spec.code())).copied()
    }

    /// Adds `records`, `bytes` and `disk_bytes` of `partitions` to `item`. A sum is null unless all its parts are known.
    pub(super) fn add_to(&self, item: &mut Value, topic: &Topic, partitions: &[Partition]) {
        let total = |of: fn(&Self, &Topic, &Partition) -> Option<u64>| {
            partitions
                .iter()
                .try_fold(0u64, |sum, partition| Some(sum.saturating_add(of(self, topic, partition)?)))
        };
        item["records"] = json!(total(Self::records));
        item["bytes"] = json!(total(Self::bytes));
        item["disk_bytes"] = json!(total(Self::disk_bytes));
    }

    fn records(&self, topic: &Topic, partition: &Partition) -> Option<u64> {
        let start = self.offset(topic, partition, OffsetSpec::Earliest)?;
        let end = self.offset(topic, partition, OffsetSpec::Latest)?;
        Some(end.saturating_sub(start).max(0).unsigned_abs())
    }

    /// Returns the size of the leader's replica or, if that is unknown, of the largest in-sync one.
    fn bytes(&self, topic: &Topic, partition: &Partition) -> Option<u64> {
        let size = |broker: &BrokerId| self.size(topic, partition, *broker);
        partition.leader.as_ref().and_then(size).or_else(|| partition.isr.iter().filter_map(size).max())
    }

    fn disk_bytes(&self, topic: &Topic, partition: &Partition) -> Option<u64> {
        let mut sizes = partition.replicas.iter().map(|broker| self.size(topic, partition, *broker));
        sizes.try_fold(0u64, |sum, size| Some(sum.saturating_add(size?)))
    }

    fn size(&self, topic: &Topic, partition: &Partition, broker: BrokerId) -> Option<u64> {
        self.sizes.bytes.get(&(topic.name.clone(), partition.index, broker)).copied()
    }
}

#[test]
fn a_total_is_unknown_if_one_of_its_parts_is() {
    use model::{ErrorCode, LeaderEpoch, Uuid};
    let brokers = vec![BrokerId(1), BrokerId(2)];
    let partition = |index| Partition {
        index,
        error: ErrorCode::None,
        leader: Some(BrokerId(1)),
        leader_epoch: LeaderEpoch(0),
        replicas: brokers.clone(),
        isr: brokers.clone(),
        offline: Vec::new(),
    };
    let partitions = vec![partition(0), partition(1)];
    let topic =
        Topic { name: "t".into(), id: Uuid::ZERO, is_internal: false, error: ErrorCode::None, partitions };
    let mut usage = Usage::default();
    usage.offsets.extend([
        (("t".into(), 0, OffsetSpec::Earliest.code()), 3),
        (("t".into(), 0, OffsetSpec::Latest.code()), 10),
    ]);
    for (index, broker, bytes) in [(0, 1, 100), (0, 2, 120), (1, 2, 7)] {
        usage.sizes.bytes.insert(("t".into(), index, BrokerId(broker)), bytes);
    }
    let totals = |partitions| {
        let mut item = json!({});
        usage.add_to(&mut item, &topic, partitions);
        item
    };
    assert_eq!(totals(&topic.partitions[..1]), json!({ "records": 7, "bytes": 100, "disk_bytes": 220 }));
    assert_eq!(totals(&topic.partitions[..]), json!({ "records": null, "bytes": 107, "disk_bytes": null }));
}
