//! The state in which a twin ends. It is logged as lines of the history, which the test's process compares.

use std::collections::BTreeSet;
use std::path::Path;

use client::admin::groups;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{ClientError, Cluster};
use model::{BATCH_HEADER_LEN, Batches, Records};
use storage::fs::{Fs as _, Open, read_exact_at};
use tracing::info;

use super::script::{GROUP, TOPICS};
use crate::clients::{fetch, metrics};
use crate::nodes::Node;
use crate::world::World;

const PREFIX: &str = "outcome: ";
pub(crate) const LEFT_OVER: &str = "has left over";
const LEFTOVERS: [&str; 6] = [".deleted", ".cleaned", ".swap", "-delete", "-stray", "-future"];
const METRICS: [&str; 4] = [
    "kafka_consumergroup_lag{",
    "kafka_consumergroup_current_offset{",
    "kafka_topic_partition_current_offset{",
    "kafka_topic_partition_oldest_offset{",
];

pub(crate) fn lines(history: &str) -> BTreeSet<&str> {
    history.lines().filter_map(|line| Some(line.split_once(PREFIX)?.1)).collect()
}

/// Logs the disks, then the metrics, and last what clients read, since each may open logs.
pub(super) async fn report(world: &World) {
    world.nodes.iter().for_each(report_disk);
    let client = world.client();
    for broker in &world.plan.brokers {
        let text = client.retry(async |cluster| metrics(cluster, *broker).await).await;
        let is_compared =
            |line: &&str| METRICS.iter().any(|name| line.starts_with(name)) && !line.contains("\"__");
        text.lines().filter(is_compared).for_each(|line| info!("{PREFIX}{line}"));
    }
    for committed in client.retry(async |cluster| groups::offsets(cluster, GROUP).await).await {
        info!("{PREFIX}{GROUP} has offset {} in {}", committed.offset, committed.topic);
    }
    for topic in TOPICS {
        let segments =
            world.store.keys().into_iter().filter(|key| key.contains(topic) && key.ends_with(".log"));
        // A new leader may upload a segment again, so their number can differ.
        info!("{PREFIX}{topic} has remote segments: {}", segments.count() > 0);
        client.retry(async |cluster| report_records(cluster, topic).await).await;
    }
}

fn report_disk(node: &Node) {
    let paths = node.disk.borrow().paths();
    for path in paths {
        let name = path.to_string_lossy();
        if LEFTOVERS.iter().any(|suffix| name.ends_with(suffix)) {
            info!("{PREFIX}node {} {LEFT_OVER} {name}", node.id);
        } else if let Some(topic) =
            TOPICS.iter().find(|topic| name.contains(**topic) && name.ends_with(".log"))
        {
            offsets_in(node, &path)
                .iter()
                .for_each(|offset| info!("{PREFIX}node {} stores offset {offset} of {topic}", node.id));
        }
    }
}

fn offsets_in(node: &Node, segment: &Path) -> Vec<i64> {
    let file = node.disk.borrow().fs.open(segment, Open::Read).unwrap();
    let mut bytes = vec![0; file.len().unwrap() as usize];
    read_exact_at(&*file, &mut bytes, 0).unwrap();
    let offsets = Batches::new(&bytes).map_while(Result::ok).flat_map(|(header, batch)| {
        let records = Records::new(&batch[BATCH_HEADER_LEN..], header.records_count);
        records.map(move |record| header.base_offset.0 + i64::from(record.unwrap().offset_delta))
    });
    offsets.collect()
}

async fn report_records(cluster: &Cluster, topic: &str) -> Result<(), ClientError> {
    let bound = async |spec| offsets::list(cluster, &[Wanted::new(topic, 0, spec)], false).await?.remove(0).1;
    let mut unread = bound(OffsetSpec::Earliest).await?.offset..bound(OffsetSpec::Latest).await?.offset;
    info!("{PREFIX}{topic} has the offsets {unread:?}");
    while !unread.is_empty() {
        let fetched = fetch(cluster, cluster.leader(topic, 0).await?, (topic, 0), unread.start).await?;
        fetched
            .records
            .iter()
            .for_each(|it| info!("{PREFIX}{topic} has record {} at offset {}", it.id, it.offset));
        unread.start = fetched.offsets.end;
    }
    Ok(())
}
