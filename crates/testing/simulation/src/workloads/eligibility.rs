//! Watches that no partition comes to need an unclean election. Only the loss of a disk, or of a deleted topic's files, may cause that.

use std::rc::Rc;

use protocol::messages::describe_topic_partitions::DescribeTopicPartitionsRequest;

use super::{Workload, without_final_check};
use crate::alarms;
use crate::random::pause;
use crate::world::World;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    without_final_check(async move {
        let (client, request) = (world.client(), DescribeTopicPartitionsRequest::default());
        // A broker with several directories is not trusted after a crash until it has reported where a replica is.
        while world.is_active() && world.plan.log_dirs.len() == 1 {
            pause(200..=1_000).await;
            let topics = match client.cluster().send_any(&request).await {
                Ok(response) => response.topics,
                Err(error) => {
                    client.recover("DescribeTopicPartitions", &error).await;
                    continue;
                }
            };
            for topic in topics.iter().filter(|_| !world.has_lost_disk.get()) {
                let stranded = topic.partitions.iter().find(|partition| {
                    partition
                        .isr_nodes
                        .iter()
                        .chain(partition.eligible_leader_replicas.iter().flatten())
                        .next()
                        .is_none()
                });
                assert!(
                    stranded.is_none_or(|it| alarms::is_uncertain(
                        topic.name.as_deref().unwrap_or_default(),
                        it.partition_index
                    )),
                    "no replica of {:?} is known to be complete: {stranded:?}",
                    topic.name
                );
            }
        }
    })
}
