//! Turns a group's snapshot into the sample that `diagnosis` judges. It reads nothing from a disk or another broker.

use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

use config::keys::{self, group_entity};
use coordinator::group::{GroupSnapshot, Owner};
use diagnosis::clients::truncate;
use diagnosis::progress::{ExpectedDelay, FAR_BEHIND_MS, GroupSample, Member, PartitionSample, TopicSample};
use diagnosis::timeline::Process;
use metadata::{ConfigResource, ConfigResourceKind, MetadataImage};
use model::TopicPartition;
use node::clock;
use node::topics::TRANSACTION_STATE;
use timebase::{Monotonic, Now};

use crate::Groups;
use crate::group_cluster::GroupSettings;
use crate::lag::{Survey, unassigned};

/// Samples groups as of one moment.
pub(crate) struct Sampler<'a> {
    groups: &'a Groups,
    survey: &'a Survey,
    image: Arc<MetadataImage>,
    now: Now,
    /// The offsets of the partitions that earlier groups have read, by topic and index.
    logs: HashMap<Arc<str>, HashMap<i32, Option<Range<i64>>>>,
}

impl<'a> Sampler<'a> {
    pub(crate) fn new(groups: &'a Groups, survey: &'a Survey) -> Self {
        Self { groups, survey, image: groups.node.image(), now: clock::read(), logs: HashMap::new() }
    }

    /// The survey must have [completed](Survey::complete) `group`.
    pub(crate) fn sample(&mut self, group: &GroupSnapshot) -> GroupSample {
        let id = &group.group_id;
        let loaded_ms = self.groups.coordinator.loaded_at(id).0;
        let membership = self.groups.progress.timelines.lock().membership(id, loaded_ms, self.now.wall.0);
        GroupSample {
            id: id.to_string(),
            time_ms: self.now.monotonic.ms_since(Monotonic::default()),
            is_share: group.group_type == "share",
            has_members: group.members > 0 || group.is_attended,
            members: group.owners.iter().map(member).collect(),
            membership,
            committed_ms_ago: group.committed_at.map(|time| self.now.wall.0.saturating_sub(time.0).max(0)),
            expected_delay: self.expected_delay(group),
            transaction_timeout_ms_max: self
                .groups
                .node
                .config
                .get_int(keys::TRANSACTION_MAX_TIMEOUT_MS)
                .into(),
            topics: positions(group, &self.image)
                .into_iter()
                .filter_map(|(name, partitions)| self.topic(group, name, partitions))
                .collect(),
        }
    }

    /// Returns the topics of the groups that were sampled.
    pub(super) fn into_topics(self) -> Vec<Arc<str>> {
        self.logs.into_keys().collect()
    }

    fn expected_delay(&self, group: &GroupSnapshot) -> ExpectedDelay {
        let resource = ConfigResource { kind: ConfigResourceKind::Group, name: Arc::clone(&group.group_id) };
        let Some(own) = self.image.configs(&resource) else { return ExpectedDelay::Unset };
        let node = &self.groups.node;
        let dynamic = &self.image.dynamic_broker_configs(node.node_id);
        let settings = GroupSettings { config: &node.config, dynamic, own };
        let declared =
            own.get(group_entity::OTTLA_GROUP_EXPECTED_DELAY_MS).and_then(|text| text.trim().parse().ok());
        match ExpectedDelay::from_setting(declared.unwrap_or(0)) {
            ExpectedDelay::Unset if group.group_type == "share" => match intended_wait_ms(&settings) {
                0 => ExpectedDelay::Unset,
                ms => ExpectedDelay::Ms(ms + FAR_BEHIND_MS),
            },
            declared => declared,
        }
    }

    /// Returns `None` if the topic does not exist.
    fn topic(
        &mut self,
        group: &GroupSnapshot,
        name: &Arc<str>,
        partitions: BTreeMap<i32, PartitionSample>,
    ) -> Option<TopicSample> {
        let node = &*self.groups.node;
        let topic = self.image.topic(name)?;
        let config = node.replicas.topic(name)?.config();
        let deletes = config.cleanup_policy.delete;
        let logs = self.logs.entry(Arc::clone(name)).or_default();
        let existing = partitions.into_iter().filter(|(index, _)| topic.partition(*index).is_some());
        let partitions = existing.map(|(index, partition)| {
            let log = logs.entry(index).or_insert_with(|| {
                let id = TopicPartition { topic: Arc::clone(name), partition: index };
                self.survey.log(node, &self.image, &id).map(|log| log.start.0..log.end.0)
            });
            let starts = &self.survey.shares.starts;
            let share_start = (!starts.is_empty())
                .then(|| starts.get(&(Arc::clone(&group.group_id), Arc::clone(name), index)));
            PartitionSample {
                index,
                log: log.clone(),
                share_start: share_start.flatten().map(|start| start.0),
                ..partition
            }
        });
        Some(TopicSample {
            name: name.to_string(),
            id: BuildHasherDefault::<DefaultHasher>::new().hash_one(topic.id),
            is_subscribed: group.members == 0
                || group.is_attended
                || group.subscribed.as_ref().is_none_or(|topics| topics.contains(name)),
            retention_ms: Some(config.retention_ms).filter(|ms| deletes && *ms >= 0),
            retention_bytes: Some(config.retention_bytes).filter(|bytes| deletes && *bytes >= 0),
            may_have_gaps: config.cleanup_policy.compact || self.image.topic(TRANSACTION_STATE).is_some(),
            partitions: partitions.collect(),
        })
    }
}

/// Returns how long a share group's settings can make one record wait, for its first delivery and for all its retries.
fn intended_wait_ms(settings: &GroupSettings<'_>) -> i64 {
    /// About 35 years. Keeps sums from overflowing.
    const MS_MAX: i64 = 1 << 40;
    let first_ms = i64::from(settings.number(group_entity::OTTLA_SHARE_RETRY_DELAY_MS));
    let max_ms =
        Some(i64::from(settings.number(group_entity::OTTLA_SHARE_RETRY_DELAY_MAX_MS))).filter(|ms| *ms > 0);
    let retries = 0..(settings.number(group_entity::SHARE_DELIVERY_COUNT_LIMIT) - 1).min(30);
    let retries_ms: i64 = retries.map(|retry| (first_ms << retry).min(max_ms.unwrap_or(MS_MAX))).sum();
    settings.long(group_entity::OTTLA_SHARE_DELIVERY_DELAY_MS).min(MS_MAX) + retries_ms
}

/// Returns the partitions that have a committed offset or an owner, or are unassigned, by topic and index.
fn positions<'a>(
    group: &'a GroupSnapshot,
    image: &MetadataImage,
) -> BTreeMap<&'a Arc<str>, BTreeMap<i32, PartitionSample>> {
    let mut topics = BTreeMap::<_, BTreeMap<_, PartitionSample>>::new();
    for (topic, index, offset) in group.offsets.iter().filter(|(.., offset)| offset.0 >= 0) {
        topics.entry(topic).or_default().entry(*index).or_default().committed = Some(offset.0);
    }
    for (number, owner) in group.owners.iter().enumerate() {
        for (topic, index) in &owner.partitions {
            topics.entry(topic).or_default().entry(*index).or_default().owner = Some(number);
        }
    }
    for (topic, index) in unassigned(group, image) {
        topics.entry(topic).or_default().entry(index).or_default().is_unassigned = true;
    }
    topics
}

fn member(owner: &Owner) -> Member {
    let Process { client_id, address } = process(&owner.client_id, &owner.client_host);
    Member {
        client_id,
        address,
        partitions: owner.partitions.len(),
        poll_interval_ms: owner.rebalance_timeout_ms.into(),
        is_awaited: owner.is_awaited,
    }
}

/// `client_host` is in Kafka's format: `/127.0.0.1`.
pub(super) fn process(client_id: &str, client_host: &str) -> Process {
    let address = client_host.rsplit('/').next().and_then(|text| text.parse::<IpAddr>().ok());
    Process {
        client_id: truncate(client_id).to_owned(),
        address: address.map_or_default(|it| it.to_string()),
    }
}
