//! Describes changes to groups and their offsets.

use protocol::messages::{
    alter_share_group_offsets::*, delete_groups::*, delete_share_group_offsets::*, offset_delete::*,
};
use security::acl::Operation;

use super::report::{Audited, Outcomes, Report, Target, Text};

impl Audited for DeleteGroupsRequest {
    fn describe(&self, response: &DeleteGroupsResponse, report: &mut Report<'_>) {
        let outcomes =
            Outcomes::new(0, response.results.iter().map(|group| (&group.group_id, group.error_code)));
        for group in &self.groups_names {
            report.add(Target::group(Operation::Delete, group), outcomes.get(&group), "delete group");
        }
    }
}

impl Audited for OffsetDeleteRequest {
    fn describe(&self, response: &OffsetDeleteResponse, report: &mut Report<'_>) {
        let results = response.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|result| ((&topic.name, result.partition_index), result.error_code))
        });
        let outcomes = Outcomes::new(response.error_code, results);
        for topic in &self.topics {
            let indexes = topic.partitions.iter().map(|partition| partition.partition_index);
            let partitions =
                indexes.map(|index| (outcomes.get(&(&topic.name, index)), format!("partition {index}")));
            let heading = format!("delete offsets of topic {}", Text(&topic.name));
            report.add_list(&Target::group(Operation::Delete, &self.group_id), &heading, partitions);
        }
    }
}

impl Audited for AlterShareGroupOffsetsRequest {
    fn describe(&self, response: &AlterShareGroupOffsetsResponse, report: &mut Report<'_>) {
        let results = response.responses.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|result| ((&topic.topic_name, result.partition_index), result.error_code))
        });
        let outcomes = Outcomes::new(response.error_code, results);
        for topic in &self.topics {
            let partitions = topic.partitions.iter().map(|partition| {
                let (index, offset) = (partition.partition_index, partition.start_offset);
                (outcomes.get(&(&topic.topic_name, index)), format!("partition {index} to offset {offset}"))
            });
            let heading = format!("reset offsets of topic {}", Text(&topic.topic_name));
            report.add_list(&Target::group(Operation::Read, &self.group_id), &heading, partitions);
        }
    }
}

impl Audited for DeleteShareGroupOffsetsRequest {
    fn describe(&self, response: &DeleteShareGroupOffsetsResponse, report: &mut Report<'_>) {
        let results = response.responses.iter().map(|topic| (&topic.topic_name, topic.error_code));
        let outcomes = Outcomes::new(response.error_code, results);
        for topic in &self.topics {
            report.add(
                Target::group(Operation::Delete, &self.group_id),
                outcomes.get(&&topic.topic_name),
                format_args!("delete offsets of topic {}", Text(&topic.topic_name)),
            );
        }
    }
}
