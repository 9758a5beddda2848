//! Copies of crashed disks, in which a torn write can look like damage.
//!
//! For example, a log rolls at 224. The power cut keeps a batch of the new segment, but loses the unacknowledged offsets 213 to 223. The
//! node's own recovery would end the log at 213. A copy cannot know that 224 was never acknowledged, so it keeps that batch, and reports
//! the hole. If no replica can fill it, an operator must skip it. The ledger shows that this loses no acknowledged record.

use std::collections::BTreeSet;
use std::path::Path;

use client::ClientError;
use client::admin::private::read_tag;
use model::BrokerId;
use protocol::damaged_records::{DamagedRanges, state};
use protocol::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::{Bytes, tags};
use tracing::info;

use crate::alarms::{self, Cause};
use crate::disk::{Disk, log_of_segment};
use crate::nodes::Node;
use crate::recovery::recover;
use crate::world::{World, eventually};

/// Replaces a stopped node's disk with a copy. Returns the topics of which the copy keeps records after a torn write.
pub(super) fn replace_disk(world: &World, node: &Node) -> BTreeSet<String> {
    let paths = node.disk.borrow().paths();
    let logs: BTreeSet<&Path> = paths.iter().filter_map(|path| log_of_segment(path)).collect();
    let [own, copied] = [Disk::after_kill, Disk::copy].map(|view| recover(node, logs.iter().copied(), view));
    let mut topics = BTreeSet::new();
    for (dir, end) in &own {
        if let (Ok(end), Ok(end_of_copy)) = (end, &copied[dir])
            && end < end_of_copy
        {
            let log = dir.file_name().unwrap().to_str().unwrap();
            info!(
                "the copy of node {} keeps {log} up to {end_of_copy}, after a torn write at {end}",
                node.id
            );
            alarms::expect(node.machine, Cause::Torn(log.to_owned(), end.0..end_of_copy.0));
            let (topic, partition) = log.rsplit_once('-').unwrap();
            if let Some(ledger) = world.ledgers.borrow().get(topic) {
                ledger.expect_torn_write(partition.parse().unwrap());
            }
            topics.insert(topic.to_owned());
        }
    }
    alarms::expect(node.machine, Cause::Copied);
    node.disk.replace_with(|disk| disk.copy());
    topics
}

/// Does what `ottla partition skip-damaged` does, until the broker has no damage in the topic.
pub(crate) async fn skip_damaged(world: &World, broker: BrokerId, topic: &str) {
    let skip = async || {
        let cluster = world.client().cluster();
        let mut request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..Default::default() };
        request.unknown_tags.set(tags::DAMAGED_TOPIC, &Bytes::copy_from_slice(topic.as_bytes()));
        let response = cluster.send_to(broker, &request).await?;
        let damaged = read_tag(&response.unknown_tags, tags::DAMAGED_RANGES)?.unwrap_or_default().ranges;
        if damaged.is_empty() {
            return Ok(());
        }
        let ranges = damaged.iter().filter(|it| it.state == state::NO_COPY).cloned().collect();
        let mut request = AlterReplicaLogDirsRequest::default();
        request.unknown_tags.set(tags::SKIP_DAMAGED, &DamagedRanges { ranges, ..Default::default() });
        cluster.send_to(broker, &request).await?;
        Err(ClientError::Invalid(format!("broker {broker} had {damaged:?}")))
    };
    eventually("the end of a copy's damage", async || skip().await.map_err(|error| error.to_string())).await;
}
