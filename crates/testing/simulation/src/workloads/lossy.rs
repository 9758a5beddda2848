//! A topic whose unclean elections lose records. Its replicas must still end up identical, and a reader must learn of each loss.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use client::admin::{partitions, topics};
use client::{ClientError, Cluster, Reader, ReaderOptions};
use futures_util::future::join_all;
use model::{BatchBuilder, ErrorCode};
use protocol::messages::produce::ProduceRequest;
use tracing::{debug, info};

use super::records::compaction;
use super::{FinalCheck, Workload};
use crate::alarms::LOSSY_TOPIC as TOPIC;
use crate::clients::{PRODUCE_VERSION, number, produce, produce_request, push};
use crate::convergence::read_whole;
use crate::ledger::{Ledger, Policy};
use crate::plan::{Settings, settings};
use crate::random::{one_in, pause, pick};
use crate::world::{World, eventually};

const PARTITIONS: i32 = 3;
/// With more, a majority of the controllers is rarely up while only an outdated replica is.
const REPLICAS: i16 = 2;

/// The offset and id of each record.
type Contents = Vec<(i64, u64)>;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let policy = pick(&[Policy::Retention, Policy::Retention, Policy::Compaction]);
    let mut configs = if policy == Policy::Compaction { compaction() } else { Settings::new() };
    configs.extend(settings(&[
        ("min.insync.replicas", "1"),
        ("unclean.leader.election.enable", pick(&["true", "false"])),
        ("internal.segment.bytes", pick(&["9000", "1000000"])),
    ]));
    world.create_topic_with_replicas(TOPIC, PARTITIONS, Some(REPLICAS), configs).await;
    Box::pin(async move {
        // A reader that skips deleted records forgets its leader epochs, so the first partition has only deletions.
        let is_whole = policy != Policy::Compaction;
        let mut readers: Vec<_> =
            (1..PARTITIONS).filter(|_| is_whole).map(|partition| View::new(&world, partition)).collect();
        let follow = async |view: &mut View| {
            while world.is_active() {
                view.advance().await;
                // Meanwhile another leader may write past its position.
                pause(if one_in(8) { 3_000..=15_000 } else { 100..=900 }).await;
            }
        };
        let writers =
            join_all((0..PARTITIONS).map(|partition| write(&world, partition, is_whole && partition == 0)));
        tokio::join!(writers, join_all(readers.iter_mut().map(follow)));
        Box::pin(async move {
            for partition in 0..PARTITIONS {
                eventually("identical replicas", async || agreed_contents(&world, partition, policy).await)
                    .await;
            }
            for mut view in readers {
                eventually("a reader that agrees with the log", async || view.check(&world).await).await;
            }
        }) as FinalCheck
    })
}

/// Keys soon fall out of use, so that no later record hides a difference between the replicas.
fn key_of(id: u64) -> u64 {
    id / 128 * 2 + id % 2
}

/// Writes, and makes an unclean election as soon as that fails.
async fn write(world: &World, partition: i32, deletes_records: bool) {
    let client = world.client();
    while world.is_active() {
        let cluster = client.cluster();
        if let Err(error) = append(world, &cluster, partition, deletes_records && one_in(5)).await {
            client.recover(&format!("a write to {TOPIC}-{partition}"), &error).await;
            drop(partitions::elect(&client.cluster(), Some(&[(TOPIC.to_owned(), partition)]), true).await);
        }
        pause(50..=300).await;
    }
}

async fn append(
    world: &World,
    cluster: &Cluster,
    partition: i32,
    deletes_records: bool,
) -> Result<(), ClientError> {
    let (id, mut batch) = (world.new_id(), BatchBuilder::new());
    push(&mut batch, id, key_of(id), false, 0);
    let request = ProduceRequest { acks: pick(&[1, -1]), ..produce_request(TOPIC, partition, batch.build()) };
    let offset = produce(cluster, cluster.leader(TOPIC, partition).await?, PRODUCE_VERSION, &request).await?;
    debug!("{TOPIC}-{partition} has record {id} at offset {offset}");
    if deletes_records {
        let before = (offset - pick(&[0, 3])).max(0);
        let result =
            topics::delete_records(cluster, &[(TOPIC.to_owned(), partition, before)]).await.remove(0);
        info!("{TOPIC}-{partition}: deleting before {before}: {result:?}");
    }
    Ok(())
}

/// Returns the records from the highest log start offset on, if every replica has the same ones and no gap. With compaction, only
/// the last record of each key counts.
async fn agreed_contents(world: &World, partition: i32, policy: Policy) -> Result<Contents, String> {
    let (cluster, ledger) = (world.client().cluster(), Ledger::new(TOPIC, PARTITIONS, policy));
    let topic = cluster.topic(TOPIC).await.map_err(|error| error.to_string())?;
    let mut logs = Vec::new();
    for replica in &topic.partitions[partition as usize].replicas {
        let whole = read_whole(&cluster, *replica, &ledger, partition).await;
        logs.push(whole.map_err(|error| format!("{TOPIC}-{partition} on broker {replica}: {error}"))?);
    }
    let start = logs.iter().map(|log| log.log_start_offset).max().unwrap();
    let mut agreed = None;
    for log in logs {
        let records = log.records.iter().filter(|seen| seen.offset >= start);
        let mut own: Contents = records.map(|seen| (seen.offset, seen.id)).collect();
        let has_gap = !own.iter().map(|(offset, _)| *offset).eq(start..log.high_watermark);
        if policy == Policy::Compaction {
            let last: BTreeMap<_, _> = own.iter().map(|record| (key_of(record.1), *record)).collect();
            own = last.into_values().collect();
        }
        let first = agreed.get_or_insert_with(|| own.clone());
        if own != *first || has_gap && policy != Policy::Compaction {
            return Err(format!(
                "{TOPIC}-{partition} has {own:?} on broker {}, and {first:?} on the first",
                log.source
            ));
        }
    }
    Ok(agreed.unwrap())
}

/// A reader, and what it has read since it was last told of a loss.
struct View {
    partition: i32,
    cluster: Arc<Cluster>,
    reader: Reader,
    contents: Contents,
}

impl View {
    fn new(world: &World, partition: i32) -> Self {
        let cluster = world.client().cluster();
        let mut reader = Reader::new(Arc::clone(&cluster), ReaderOptions::default());
        reader.add(TOPIC, partition, 0, None);
        Self { partition, cluster, reader, contents: Vec::new() }
    }

    async fn advance(&mut self) {
        match Box::pin(self.reader.next()).await {
            Ok(records) => {
                let id = |record: &client::Record| number(record.headers[0].1.as_deref().unwrap_or_default());
                self.contents.extend(records.iter().map(|record| (record.offset, id(record))));
            }
            Err(error) => {
                debug!("the reader of {TOPIC}-{} failed: {error}", self.partition);
                self.cluster.forget_topic(TOPIC);
                if error.code() == Some(ErrorCode::OffsetOutOfRange) {
                    self.contents.clear();
                    self.reader.add(TOPIC, self.partition, 0, None);
                }
            }
        }
    }

    async fn check(&mut self, world: &World) -> Result<(), String> {
        self.advance().await;
        let log = agreed_contents(world, self.partition, Policy::Retention).await?;
        if self.contents == log {
            Ok(())
        } else {
            Err(format!("it has read {:?} from {TOPIC}-{}, which has {log:?}", self.contents, self.partition))
        }
    }
}
