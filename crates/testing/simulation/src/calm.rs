//! Calm runs: few writes and few faults, over many days. Producers and committed offsets expire, compaction lags and retention times
//! pass, and backups grow old before they are restored.
//!
//! The days pass while all nodes are paused or down, because their heartbeats would take hours to simulate.

mod script;
mod truth;

use std::time::Duration;

use client::admin::groups;
use client::{ClientError, Cluster};
use model::ErrorCode;
use protocol::messages::produce::ProduceRequest;
use tracing::info;

use crate::alarms::{self, Cause};
use crate::clients::{Identity, PRODUCE_VERSION, new_batch, produce, produce_request, push};
use crate::disk::Disk;
use crate::faults::{STRIKE, Strikes, stop_all};
use crate::nodes::Node;
use crate::plan::{Plan, settings};
use crate::random::pause;
use crate::scenario::step;
use crate::twins::start_all;
use crate::workloads::new_identity;
use crate::world::{World, eventually};
use crate::{convergence, restore};
use script::{Absence, PRODUCERS, Step};
use truth::{COMPACTED, DAY_MS, EXPIRING, HOUR_MS, Truth, Written};

const STOP_TIME_MAX: Duration = Duration::from_secs(60);

/// An idempotent producer of one topic.
#[derive(Default)]
struct Producer {
    identity: Option<Identity>,
    sequence: i32,
    /// Its last request, and the offset that acknowledged it.
    last: Option<(ProduceRequest, i64)>,
    /// A restore may have lost its last batches.
    is_rewound: bool,
}

struct Player<'a> {
    world: &'a World,
    producers: [Producer; PRODUCERS],
    truth: Truth,
    /// The disk of each node, and what the cluster had at that time.
    backup: Option<(Vec<Disk>, Truth)>,
}

pub(crate) fn run(seed: u64, strikes: Strikes) {
    let (is_single, steps) = script::draw(seed);
    let world = World::new(Plan::of_calm_run(is_single));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mut player =
        Player { world: &world, producers: Default::default(), truth: Truth::default(), backup: None };
    runtime.block_on(Box::pin(async {
        step("the setup", player.prepare()).await;
        for (number, next) in
            strikes.numbers().filter_map(|number| Some((number, steps.get(number as usize)?)))
        {
            info!("{STRIKE}{number}: {next:?}");
            if let Step::Pass(hours, absence) = *next {
                player.pass(hours, absence).await;
                // The last run's time is stored once an hour.
                if hours >= 23 && !matches!(absence, Absence::Paused) {
                    player.outlast_doubt().await;
                }
            }
            step("a step", Box::pin(player.play(*next))).await;
            if matches!(next, Step::RestoreOne(_) | Step::RestoreAll) {
                player.outlast_doubt().await;
                step("the check of a restore", player.check()).await;
            }
        }
        step("the final check", player.check()).await;
    }));
}

impl Player<'_> {
    async fn prepare(&self) {
        start_all(self.world).await;
        let days = |count: i64| (count * DAY_MS).to_string();
        let hourly = ("segment.ms", &*HOUR_MS.to_string());
        let expiring = [("retention.ms", &*days(truth::RETENTION_DAYS)), hourly];
        self.world.create_topic(EXPIRING, 1, settings(&expiring)).await;
        let compacted = [
            ("cleanup.policy", "compact"),
            ("min.compaction.lag.ms", &*days(truth::MIN_LAG_DAYS)),
            ("max.compaction.lag.ms", &*days(truth::MAX_LAG_DAYS)),
            hourly,
        ];
        self.world.create_topic(COMPACTED, 1, settings(&compacted)).await;
    }

    async fn play(&mut self, next: Step) {
        match next {
            Step::Write { producer, key } => self.write(producer, key).await,
            Step::NewProducer(producer) => self.producers[producer] = Producer::default(),
            Step::Commit(group) => self.commit(group).await,
            Step::Pass(..) => self.check().await,
            Step::CrashAndRetry(producer) => self.crash_and_retry(producer).await,
            Step::BackUp => {
                let disks = self.world.nodes.iter().map(|node| node.disk.borrow().copy());
                self.backup = Some((disks.collect(), self.truth.clone()));
            }
            Step::RestoreOne(index) if self.world.nodes.len() > 1 => self.restore_one(index).await,
            Step::RestoreOne(_) | Step::RestoreAll => self.restore_all().await,
        }
    }

    async fn pass(&self, hours: u64, absence: Absence) {
        let nodes: Vec<&Node> = self.world.nodes.iter().collect();
        match absence {
            Absence::Paused => nodes.iter().for_each(|node| node.pause()),
            Absence::Stopped => stop_all(&nodes, STOP_TIME_MAX).await,
            Absence::PoweredOff => nodes.iter().for_each(|node| node.cut_power()),
        }
        tokio::time::sleep(Duration::from_hours(hours)).await;
        nodes.iter().for_each(|node| node.resume());
        start_all(self.world).await;
    }

    /// Lets the hour pass for which retention disregards a start that is more than a day after the last run.
    async fn outlast_doubt(&self) {
        self.pass(1, Absence::Paused).await;
    }

    /// Gives the background work time to do too much, and then waits until it has done enough.
    async fn check(&self) {
        pause(5_000..=5_000).await;
        eventually("the expiry", async || self.truth.check(self.world).await).await;
    }

    /// Even producers write to one topic, and odd ones to the other.
    async fn write(&mut self, index: usize, key: u64) {
        let topic = [EXPIRING, COMPACTED][index % 2];
        let client = self.world.client();
        let id = self.world.new_id();
        loop {
            let producer = &mut self.producers[index];
            let identity = match producer.identity {
                Some(identity) => identity,
                None => *producer.identity.insert(new_identity(&client).await),
            };
            let mut batch = new_batch(identity, producer.sequence);
            let time = push(&mut batch, id, key, false, 0).timestamp;
            let request = produce_request(topic, 0, batch.build());
            let Some(offset) = send(self.world, &request).await else {
                assert!(producer.is_rewound, "the next batch of producer {identity:?} is out of order");
                *producer = Producer::default();
                continue;
            };
            *producer = Producer {
                identity: Some(identity),
                sequence: producer.sequence + 1,
                last: Some((request, offset)),
                is_rewound: false,
            };
            return self.truth.add(topic, Written { offset, id, key, time, producer_id: identity.0 });
        }
    }

    async fn crash_and_retry(&mut self, index: usize) {
        self.write(index, 0).await;
        self.world.nodes.iter().for_each(Node::cut_power);
        start_all(self.world).await;
        let (request, offset) = self.producers[index].last.as_ref().unwrap();
        assert_eq!(send(self.world, request).await, Some(*offset), "the verdict on a retry");
    }

    async fn commit(&mut self, group: usize) {
        // At the end of the log, where the offset stays, or just before it, where it expires with the last record.
        let offset = (self.truth.end(EXPIRING) - self.world.new_id() as i64 % 2).max(0);
        let offsets = [(EXPIRING.to_owned(), 0, offset)];
        let name = truth::group_name(group);
        self.world
            .client()
            .retry(async |cluster| groups::commit(cluster, &name, &offsets).await?.remove(0).1)
            .await;
        self.truth.commit(group, offset);
    }

    async fn restore_one(&self, index: usize) {
        let Some((disks, _)) = &self.backup else { return };
        let node = &self.world.nodes[index];
        alarms::expect(node.machine, Cause::Lost);
        node.cut_power();
        node.disk.replace(disks[index].copy());
        node.start();
        // Until it has registered, the others take it for its former self.
        pause(10_000..=10_000).await;
        convergence::cluster(self.world).await;
    }

    async fn restore_all(&mut self) {
        let Some((disks, truth)) = &self.backup else { return };
        for (node, disk) in self.world.nodes.iter().zip(disks) {
            alarms::expect(node.machine, Cause::Copied);
            node.cut_power();
            node.disk.replace(disk.copy());
            node.start();
        }
        self.truth = truth.clone();
        self.producers.iter_mut().for_each(|producer| producer.is_rewound = true);
        let is_settled = async || {
            convergence::elect_missing_leaders(self.world).await?;
            pause(2_000..=2_000).await;
            convergence::elect_missing_leaders(self.world).await
        };
        eventually("unclean elections", is_settled).await;
        restore::confirm(self.world).await;
        start_all(self.world).await;
    }
}

/// Returns the batch's offset, or `None` if it is out of order.
async fn send(world: &World, request: &ProduceRequest) -> Option<i64> {
    let topic = &*request.topic_data[0].name;
    let attempt = async |cluster: &Cluster| -> Result<Option<i64>, ClientError> {
        match produce(cluster, cluster.leader(topic, 0).await?, PRODUCE_VERSION, request).await {
            Err(error) if error.code() == Some(ErrorCode::OutOfOrderSequenceNumber) => Ok(None),
            result => result.map(Some),
        }
    };
    world.client().retry(attempt).await
}
