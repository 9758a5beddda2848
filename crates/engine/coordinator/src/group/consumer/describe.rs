//! ConsumerGroupDescribe, and ListGroups.

use std::cmp::Reverse;

use metadata::MetadataImage;
use model::Uuid;
use protocol::Str;
use protocol::messages::consumer_group_describe::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};

use super::group::HardState;
use super::member::Member;
use crate::group::GroupConfig;
use crate::group::assignor::{Assignor, Partitions};

const CLASSIC: i8 = 0;
const CONSUMER: i8 = 1;

impl HardState {
    pub(in crate::group) fn describe_group(
        &self,
        config: &GroupConfig,
        image: &MetadataImage,
    ) -> DescribedGroup {
        let assignor = self.assignor(config);
        let members = self.members().map(|(member_id, member)| {
            let target = self.target.of(member_id).map_or_default(|target| named(target, image));
            DescribedMember {
                member_id: Str::from(&**member_id),
                target_assignment: target,
                ..described(member, image)
            }
        });
        DescribedGroup {
            group_id: Str::from(&*self.group_id),
            group_state: Str::from_static(self.state().name()),
            group_epoch: self.epoch.epoch,
            assignment_epoch: self.target.epoch,
            assignor_name: Str::from_static(assignor.name()),
            members: members.collect(),
            ..DescribedGroup::default()
        }
    }

    /// Returns the configured assignor that most members request. The earlier one wins a tie.
    pub(super) fn assignor(&self, config: &GroupConfig) -> Assignor {
        let votes = |assignor: Assignor| {
            let requested = self.members().map(|(_, member)| member.info.server_assignor.as_deref());
            requested.filter(|name| *name == Some(assignor.name())).count()
        };
        let configured = config.consumer_assignors.iter().copied();
        configured.min_by_key(|assignor| Reverse(votes(*assignor))).unwrap_or(Assignor::Uniform)
    }
}

fn described(member: &Member, image: &MetadataImage) -> DescribedMember {
    let info = &member.info;
    let mut assigned = Partitions::new();
    // A member owns a partition until it has confirmed the revocation.
    for (topic_id, partition, _) in member.current.assigned.iter().chain(member.current.revoking.iter()) {
        assigned.entry(topic_id).or_default().insert(partition);
    }
    DescribedMember {
        instance_id: info.instance_id.as_deref().map(Str::from),
        rack_id: info.rack_id.as_deref().map(Str::from),
        member_epoch: member.current.epoch,
        client_id: Str::from(&*info.client_id),
        client_host: Str::from(&*info.client_host),
        subscribed_topic_names: info.subscription.topics.iter().map(|topic| Str::from(&**topic)).collect(),
        subscribed_topic_regex: Some(info.subscription.pattern.as_deref().map_or_default(Str::from)),
        assignment: named(&assigned, image),
        member_type: if member.is_classic() { CLASSIC } else { CONSUMER },
        ..DescribedMember::default()
    }
}

/// Adds topic names to an assignment. Deleted topics are omitted.
fn named(partitions: &Partitions, image: &MetadataImage) -> Assignment {
    let topic = |(topic_id, partitions): (&Uuid, &std::collections::BTreeSet<i32>)| {
        Some(TopicPartitions {
            topic_id: *topic_id,
            topic_name: Str::from(&*image.topic_by_id(*topic_id)?.name),
            partitions: partitions.iter().copied().collect(),
            ..TopicPartitions::default()
        })
    };
    Assignment { topic_partitions: partitions.iter().filter_map(topic).collect(), ..Assignment::default() }
}
