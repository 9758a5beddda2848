//! ShareGroupDescribe, and ListGroups.

use std::collections::BTreeSet;

use metadata::MetadataImage;
use model::Uuid;
use protocol::Str;
use protocol::messages::share_group_describe::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};

use super::group::HardState;
use super::member::Member;
use crate::group::assignor::{Partitions, simple};

impl HardState {
    pub(in crate::group) fn describe_group(&self, image: &MetadataImage) -> DescribedGroup {
        let members = self.members().map(|(member_id, member)| DescribedMember {
            member_id: Str::from(&**member_id),
            ..described(member, image)
        });
        DescribedGroup {
            group_id: Str::from(&*self.group_id),
            group_state: Str::from_static(self.state()),
            group_epoch: self.epoch.epoch,
            assignment_epoch: self.target.epoch,
            assignor_name: Str::from_static(simple::NAME),
            members: members.collect(),
            ..DescribedGroup::default()
        }
    }
}

fn described(member: &Member, image: &MetadataImage) -> DescribedMember {
    let info = &member.info;
    DescribedMember {
        rack_id: info.rack_id.as_deref().map(Str::from),
        member_epoch: member.current.epoch,
        client_id: Str::from(&*info.client_id),
        client_host: Str::from(&*info.client_host),
        subscribed_topic_names: info.topics.iter().map(|topic| Str::from(&**topic)).collect(),
        assignment: named(&member.current.assigned, image),
        ..DescribedMember::default()
    }
}

/// Adds topic names to an assignment. Deleted topics are omitted.
fn named(partitions: &Partitions, image: &MetadataImage) -> Assignment {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| {
        Some(TopicPartitions {
            topic_id: *topic_id,
            topic_name: Str::from(&*image.topic_by_id(*topic_id)?.name),
            partitions: partitions.iter().copied().collect(),
            ..TopicPartitions::default()
        })
    };
    Assignment { topic_partitions: partitions.iter().filter_map(topic).collect(), ..Assignment::default() }
}
