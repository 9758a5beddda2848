//! Topics whose unclean elections lose records. Their replicas must still end up identical, and a reader must learn of each loss.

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
use crate::clients::{PRODUCE_VERSION, fetch, number, produce, produce_request, push};
use crate::convergence::read_whole;
use crate::focus::Focus;
use crate::ledger::{Ledger, Policy, Seen};
use crate::plan::{Settings, settings};
use crate::random::{one_in, pause, pick, shuffled};
use crate::world::{World, eventually};

/// A reader that skips deleted records forgets its leader epochs, so no topic has both readers and deletions.
const READ: &str = "lossy.read";
const TRIMMED: &str = "lossy.trimmed";
const COMPACTED: &str = "lossy.compacted";
const PARTITIONS: i32 = 3;
const IDS_PER_KEY: u64 = 1_000;
const WRITES_PER_KEY: u64 = 4;

/// The offset and id of each record.
type Contents = Vec<(i64, u64)>;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let topics = if world.plan.focus == Focus::LossyElections {
        vec![READ, TRIMMED, COMPACTED]
    } else {
        vec![pick(&[READ, TRIMMED, COMPACTED])]
    };
    for topic in &topics {
        let mut configs = if *topic == COMPACTED { compaction() } else { Settings::new() };
        configs.extend(settings(&[
            ("min.insync.replicas", "1"),
            // A leader must get to compact what only it has, before its next crash.
            ("segment.ms", if *topic == COMPACTED { "200" } else { pick(&["3000", "604800000"]) }),
            (
                "unclean.leader.election.enable",
                if *topic == READ { "true" } else { pick(&["true", "false"]) },
            ),
            ("internal.segment.bytes", pick(&["9000", "1000000"])),
        ]));
        // Two replicas have more unclean elections, but it takes three to empty a log that belongs to neither history.
        world
            .create_topic_with_replicas(
                topic,
                PARTITIONS,
                Some(if *topic == TRIMMED { 3 } else { 2 }),
                configs,
            )
            .await;
    }
    Box::pin(async move {
        let all: Vec<_> =
            topics.iter().flat_map(|topic| (0..PARTITIONS).map(|index| (*topic, index))).collect();
        let read = all.iter().filter(|(topic, _)| *topic == READ);
        let mut readers: Vec<_> = read.map(|(_, partition)| View::new(&world, *partition)).collect();
        let follow = async |view: &mut View| {
            while world.is_active() {
                view.advance().await;
                // Meanwhile another leader may write past its position.
                pause(if one_in(5) { 2_000..=10_000 } else { 100..=900 }).await;
            }
        };
        let writers =
            join_all(all.iter().map(|(topic, partition)| Writer::new(&world, topic, *partition).run()));
        tokio::join!(writers, join_all(readers.iter_mut().map(follow)));
        Box::pin(async move {
            for (topic, partition) in all {
                eventually("identical replicas", async || agreed_contents(&world, topic, partition).await)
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
    id / IDS_PER_KEY
}

struct Writer<'a> {
    world: &'a World,
    topic: &'static str,
    partition: i32,
    /// The id of the last record that was sent.
    id: u64,
    acknowledged: u64,
    /// Each DeleteRecords, as the offset that it named and the last record that it can have deleted.
    deletions: Vec<(i64, u64)>,
}

impl<'a> Writer<'a> {
    fn new(world: &'a World, topic: &'static str, partition: i32) -> Self {
        Self { world, topic, partition, id: 0, acknowledged: 0, deletions: Vec::new() }
    }

    /// Writes, and makes an unclean election as soon as that fails.
    async fn run(mut self) {
        let deletes_records = self.topic == TRIMMED;
        let (client, partition) = (self.world.client(), [(self.topic.to_owned(), self.partition)]);
        while self.world.is_active() {
            let cluster = client.cluster();
            match self.append(&cluster).await {
                Ok(offset) if deletes_records && one_in(8) => self.delete(&cluster, offset).await,
                Ok(offset) if deletes_records && one_in(3) => drop(self.check_starts(&cluster, offset).await),
                Ok(_) => {}
                Err(error) => {
                    client.recover(&format!("a write to {}-{}", self.topic, self.partition), &error).await;
                    drop(partitions::elect(&client.cluster(), Some(&partition), true).await);
                }
            }
            pause(50..=400).await;
        }
    }

    /// Returns the offset of the batch's last record.
    async fn append(&mut self, cluster: &Cluster) -> Result<i64, ClientError> {
        let mut batch = BatchBuilder::new();
        // A deletion can then end within a batch.
        let count = if self.topic == TRIMMED { pick(&[1, 2, 4]) } else { 1 };
        for _ in 0..count {
            self.id = (self.id + 1).max(self.acknowledged / WRITES_PER_KEY * IDS_PER_KEY);
            push(&mut batch, self.id, key_of(self.id), false, 0);
        }
        let (id, partition) = (self.id, self.partition);
        let request =
            ProduceRequest { acks: pick(&[1, -1]), ..produce_request(self.topic, partition, batch.build()) };
        let leader = cluster.leader(self.topic, partition).await?;
        let offset = produce(cluster, leader, PRODUCE_VERSION, &request).await? + count - 1;
        debug!("{}-{partition} has record {id} at offset {offset}", self.topic);
        self.acknowledged += 1;
        self.world.other_writes.update(|count| count + 1);
        Ok(offset)
    }

    /// Deletes most records or all, and then rests.
    async fn delete(&mut self, cluster: &Cluster, last: i64) {
        pause(20..=50).await;
        let before = (last + 1 - pick(&[0, 0, 1, 3])).max(0);
        let result = topics::delete_records(cluster, &[(self.topic.to_owned(), self.partition, before)])
            .await
            .remove(0);
        info!("{TRIMMED}-{}: deleting before {before}: {result:?}", self.partition);
        // A request that has failed may yet arrive.
        self.deletions.push((before, if result.is_ok() { self.id } else { u64::MAX }));
        pause(0..=2_000).await;
    }

    /// Checks that only a deletion makes the log start offsets of caught-up replicas differ.
    async fn check_starts(&self, cluster: &Cluster, last: i64) -> Result<(), ClientError> {
        pause(20..=50).await;
        let (partition, topic) = ((self.topic, self.partition), cluster.topic(self.topic).await?);
        let start_of = async |replica| {
            let fetched = fetch(cluster, replica, partition, last).await?;
            let has_last = fetched.records.first().is_some_and(|seen| seen.id == self.id);
            has_last.then_some(fetched.log_start_offset).ok_or(ClientError::Invalid("it lags".to_owned()))
        };
        let replicas = shuffled(topic.partitions[self.partition as usize].replicas.clone());
        let mut starts =
            [(start_of(replicas[0]).await?, replicas[0]), (start_of(replicas[1]).await?, replicas[1])];
        starts.sort_unstable();
        let [(early, source), (late, replica)] = starts;
        let records = fetch(cluster, source, partition, early).await?.records;
        start_of(source).await?;
        for Seen { offset, id, .. } in records.into_iter().filter(|seen| seen.offset < late) {
            let is_deleted = self.deletions.iter().any(|(before, newest)| offset < *before && id <= *newest);
            assert!(
                is_deleted,
                "{partition:?} on broker {replica} has skipped record {id} at offset {offset}"
            );
        }
        Ok(())
    }
}

/// Returns the records from the highest log start offset on, if every replica has the same ones and no gap. With compaction, only
/// the last record of each key counts.
async fn agreed_contents(world: &World, name: &'static str, partition: i32) -> Result<Contents, String> {
    let policy = if name == COMPACTED { Policy::Compaction } else { Policy::RetentionBytes(0) };
    let (cluster, ledger) = (world.client().cluster(), Ledger::new(name, PARTITIONS, policy));
    let topic = cluster.topic(name).await.map_err(|error| error.to_string())?;
    let mut logs = Vec::new();
    for replica in &topic.partitions[partition as usize].replicas {
        let whole = read_whole(&cluster, *replica, &ledger, partition).await;
        logs.push(whole.map_err(|error| format!("{name}-{partition} on broker {replica}: {error}"))?);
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
                "{name}-{partition} has {own:?} on broker {}, and {first:?} on the first",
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
        reader.add(READ, partition, 0, None);
        Self { partition, cluster, reader, contents: Vec::new() }
    }

    async fn advance(&mut self) {
        match Box::pin(self.reader.next()).await {
            Ok(records) => {
                let id = |record: &client::Record| number(record.headers[0].1.as_deref().unwrap_or_default());
                self.contents.extend(records.iter().map(|record| (record.offset, id(record))));
            }
            Err(error) => {
                debug!("the reader of {READ}-{} failed: {error}", self.partition);
                self.cluster.forget_topic(READ);
                if error.code() == Some(ErrorCode::OffsetOutOfRange) {
                    self.contents.clear();
                    self.reader.add(READ, self.partition, 0, None);
                }
            }
        }
    }

    async fn check(&mut self, world: &World) -> Result<(), String> {
        self.advance().await;
        let log = agreed_contents(world, READ, self.partition).await?;
        if self.contents == log {
            Ok(())
        } else {
            Err(format!("it has read {:?} from {READ}-{}, which has {log:?}", self.contents, self.partition))
        }
    }
}
