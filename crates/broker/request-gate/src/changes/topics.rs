//! Describes changes to topics, their records and their replicas.

use node::context::RequestContext;
use protocol::Str;
use protocol::damaged_records::{DamagedRange, RANGES_MAX, state};
use protocol::messages::{
    alter_partition_reassignments::*, alter_replica_log_dirs::*, create_partitions::*, create_topics::*,
    delete_records::*, delete_topics::*, elect_leaders::*, write_txn_markers::*,
};
use protocol::stray_logs::LOGS_MAX;
use protocol::tags;
use security::acl::Operation;

use super::report::{Audited, Outcome, Outcomes, Report, Target, Text};

/// Replicas that are shown of a requested assignment, which may be invalid.
const REPLICAS_MAX: usize = 100;

impl Audited for CreateTopicsRequest {
    fn is_change(&self, _: &RequestContext) -> bool {
        !self.validate_only && !self.unknown_tags.has(tags::DELETED_TOPICS)
    }

    fn describe(&self, response: &CreateTopicsResponse, report: &mut Report<'_>) {
        let outcomes = Outcomes::new(0, response.topics.iter().map(|topic| (&topic.name, topic.error_code)));
        let count = |count: i32| if count < 0 { "default".to_owned() } else { count.to_string() };
        for topic in &self.topics {
            let (target, outcome) =
                (Target::topic(Operation::Create, &topic.name), outcomes.get(&&topic.name));
            let heading = if topic.unknown_tags.has(tags::UNDELETE) {
                "restore deleted topic".to_owned()
            } else if topic.assignments.is_empty() {
                let (partitions, factor) =
                    (count(topic.num_partitions), count(topic.replication_factor.into()));
                format!("create topic with partitions={partitions} replication.factor={factor}")
            } else {
                format!("create topic with partitions={} and assigned replicas", topic.assignments.len())
            };
            if topic.configs.is_empty() {
                report.add(target, outcome, heading);
            } else {
                let keys =
                    topic.configs.iter().map(|config| (outcome, format!("set {}", Text(&config.name))));
                report.add_list(&target, &heading, keys);
            }
        }
    }
}

impl Audited for DeleteTopicsRequest {
    fn describe(&self, response: &DeleteTopicsResponse, report: &mut Report<'_>) {
        let image = report.image;
        let name_of = |name: &Option<Str>, id| {
            let known = || image.topic_by_id(id).map(|topic| Str::from(&*topic.name));
            name.clone().or_else(known).unwrap_or_else(|| id.to_string().into())
        };
        let mut add = |name: Str, error_code| {
            report.add(Target::topic(Operation::Delete, &name), Outcome::of(error_code), "delete topic");
        };
        for topic in &response.responses {
            add(name_of(&topic.name, topic.topic_id), topic.error_code);
        }
        if response.responses.is_empty() {
            let by_id = self.topics.iter().map(|topic| name_of(&topic.name, topic.topic_id));
            let unknown = model::ErrorCode::UnknownServerError.code();
            self.topic_names.iter().cloned().chain(by_id).for_each(|name| add(name, unknown));
        }
    }
}

impl Audited for CreatePartitionsRequest {
    fn is_change(&self, _: &RequestContext) -> bool {
        !self.validate_only
    }

    fn describe(&self, response: &CreatePartitionsResponse, report: &mut Report<'_>) {
        let outcomes = Outcomes::new(0, response.results.iter().map(|topic| (&topic.name, topic.error_code)));
        for topic in &self.topics {
            let target = Target::topic(Operation::Alter, &topic.name);
            report.add(
                target,
                outcomes.get(&&topic.name),
                format_args!("increase partitions to {}", topic.count),
            );
        }
    }
}

impl Audited for DeleteRecordsRequest {
    fn describe(&self, response: &DeleteRecordsResponse, report: &mut Report<'_>) {
        let results = response.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|result| ((&topic.name, result.partition_index), result.error_code))
        });
        let outcomes = Outcomes::new(0, results);
        for topic in &self.topics {
            let partitions =
                topic.partitions.iter().map(|DeleteRecordsPartition { partition_index, offset, .. }| {
                    let end = if *offset == -1 {
                        "the high watermark".to_owned()
                    } else {
                        format!("offset {offset}")
                    };
                    (
                        outcomes.get(&(&topic.name, *partition_index)),
                        format!("partition {partition_index} before {end}"),
                    )
                });
            report.add_list(&Target::topic(Operation::Delete, &topic.name), "delete records", partitions);
        }
    }
}

impl Audited for AlterPartitionReassignmentsRequest {
    fn describe(&self, response: &AlterPartitionReassignmentsResponse, report: &mut Report<'_>) {
        let results = response.responses.iter().flat_map(|topic| {
            topic.partitions.iter().map(|result| ((&topic.name, result.partition_index), result.error_code))
        });
        let outcomes = Outcomes::new(response.error_code, results);
        for topic in &self.topics {
            let partitions = topic.partitions.iter().map(|partition| {
                let index = partition.partition_index;
                let change = match &partition.replicas {
                    Some(replicas) => {
                        format!("partition {index} to {:?}", &replicas[..replicas.len().min(REPLICAS_MAX)])
                    }
                    None => format!("partition {index} cancelled"),
                };
                (outcomes.get(&(&topic.name, index)), change)
            });
            let heading = format!("reassign topic {}", Text(&topic.name));
            report.add_list(&Target::cluster(Operation::Alter), &heading, partitions);
        }
    }
}

impl Audited for AlterReplicaLogDirsRequest {
    fn describe(&self, response: &AlterReplicaLogDirsResponse, report: &mut Report<'_>) {
        let results = response.results.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|result| ((&topic.topic_name, result.partition_index), result.error_code))
        });
        let outcomes = Outcomes::new(0, results);
        for dir in &self.dirs {
            let path = Text(&dir.path).to_string();
            for topic in dir.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
                let partitions = topic.partitions.iter();
                let partitions = partitions
                    .map(|index| (outcomes.get(&(&topic.name, *index)), format!("partition {index}")));
                let heading = format!("move replicas of topic {} to {path}", Text(&topic.name));
                report.add_list(&Target::cluster(Operation::Alter), &heading, partitions);
            }
        }
        // Without a response, any of the requested changes may have been made.
        let fields = if report.has_response { &response.unknown_tags } else { &self.unknown_tags };
        for log in fields.read(tags::DELETE_STRAYS).iter().flat_map(|named| &named.logs).take(LOGS_MAX) {
            let outcome = if log.obstacle.is_empty() { Outcome::Applied } else { Outcome::Unchanged };
            report.add(
                Target::cluster(Operation::Alter),
                outcome,
                format_args!("delete stray log {}", Text(&log.path)),
            );
        }
        let named = fields.read(tags::SKIP_DAMAGED);
        for range in named.iter().flat_map(|named| &named.ranges).take(RANGES_MAX) {
            let DamagedRange { topic, partition, first_offset, last_offset, .. } = range;
            report.add(
                Target::cluster(Operation::Alter),
                if range.state == state::SKIPPED { Outcome::Applied } else { Outcome::Unchanged },
                format_args!(
                    "skip damaged records of topic {}: partition {partition}, offsets {first_offset} to {last_offset}",
                    Text(topic)
                ),
            );
        }
    }
}

impl Audited for ElectLeadersRequest {
    fn describe(&self, response: &ElectLeadersResponse, report: &mut Report<'_>) {
        let target = Target::cluster(Operation::Alter);
        let kind = if self.election_type == 0 { "preferred" } else { "unclean" };
        let heading = |topic: &str| format!("elect {kind} leaders of topic {}", Text(topic));
        for topic in &response.replica_election_results {
            let results = topic.partition_result.iter();
            let partitions = results
                .map(|result| (Outcome::of(result.error_code), format!("partition {}", result.partition_id)));
            report.add_list(&target, &heading(&topic.topic), partitions);
        }
        if !response.replica_election_results.is_empty() {
            return;
        }
        // Without results or an error, no partition needed an election.
        let outcome =
            if response.error_code == 0 { Outcome::Unchanged } else { Outcome::of(response.error_code) };
        let Some(topics) = &self.topic_partitions else {
            report.add(target, outcome, format_args!("elect {kind} leaders of all topics"));
            return;
        };
        for topic in topics {
            let partitions = topic.partitions.iter().map(|index| (outcome, format!("partition {index}")));
            report.add_list(&target, &heading(&topic.topic), partitions);
        }
    }
}

impl Audited for WriteTxnMarkersRequest {
    /// Coordinators end every transaction with this request; an administrator aborts a hanging one. Nodes
    /// use the inter-broker listener, have ClusterAction, and do not report client software as the tools do.
    fn is_change(&self, context: &RequestContext) -> bool {
        context.origin.software.get().is_some()
            || !context.node.is_inter_broker_listener(&context.listener_name)
            || !context.may_on_cluster(Operation::ClusterAction)
    }

    fn describe(&self, response: &WriteTxnMarkersResponse, report: &mut Report<'_>) {
        let results = response.markers.iter().flat_map(|marker| {
            marker.topics.iter().flat_map(move |topic| {
                let key = move |index| (marker.producer_id, &topic.name, index);
                topic.partitions.iter().map(move |result| (key(result.partition_index), result.error_code))
            })
        });
        let outcomes = Outcomes::new(0, results);
        for marker in &self.markers {
            let (verb, producer) =
                (if marker.transaction_result { "commit" } else { "abort" }, marker.producer_id);
            for topic in &marker.topics {
                let partitions = topic.partition_indexes.iter().map(|index| {
                    (outcomes.get(&(producer, &topic.name, *index)), format!("partition {index}"))
                });
                let heading =
                    format!("{verb} transaction of producer {producer} in topic {}", Text(&topic.name));
                report.add_list(&Target::cluster(Operation::Alter), &heading, partitions);
            }
        }
    }
}
