//! Drills prove the alerts. Each causes faults in a cluster that is scraped meanwhile, and then removes them. `promtool` must see the
//! alerts fire and clear, and no others.

mod applications;
mod cluster;
mod disks;
mod duties;
mod queues;
mod routine;
mod services;

use std::cell::RefCell;
use std::time::Duration;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::topics::{self, NewTopic};
use findings::{Check, Finding};
use futures_util::FutureExt as _;
use futures_util::future::{LocalBoxFuture, join_all};
use health::Snapshot;
use model::BatchBuilder;
use testkit::alerts::{INTERVAL, Replay};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tracing::info;

use crate::clients::{PRODUCE_VERSION, produce, produce_request, push};
use crate::faults::stop_all;
use crate::nodes::Node;
use crate::plan::{METRICS_PORT, Plan, host, settings};
use crate::scenario::step;
use crate::twins::start_all;
use crate::world::World;

/// Begins the line of the history with the test for `promtool`.
pub(crate) const TEST: &str = "promtool: ";
/// Begins a line with the name of an alert that must have fired.
pub(crate) const PROVEN: &str = "proven: ";
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(10);

/// The last id of the brokers, which begin at 1, and the ids of the controllers.
type Layout = (i32, &'static [i32]);
type Script = for<'a> fn(&'a Drill) -> LocalBoxFuture<'a, ()>;

const SINGLE: Layout = (1, &[1]);
const PAIR: Layout = (2, &[3]);
const THREE: Layout = (3, &[1, 2, 3]);

macro_rules! drills {
    ($($layout:ident: $module:ident::$script:ident,)*) => {
        &[$((stringify!($script), $layout, |drill| $module::$script(drill).boxed_local())),*]
    };
}

/// The longest first.
pub(crate) const ALL: &[(&str, Layout, Script)] = drills![
    THREE: routine::routine_operations,
    THREE: cluster::lost_nodes,
    PAIR: cluster::unstable_replicas,
    PAIR: cluster::unfinished_administration,
    SINGLE: applications::groups,
    SINGLE: applications::refused_clients,
    SINGLE: duties::hanging_transaction,
    SINGLE: duties::stopped_cleanup,
    SINGLE: duties::refusing_bucket,
    SINGLE: duties::neglected_bucket,
    SINGLE: services::mirror,
    SINGLE: services::tables,
    SINGLE: services::registry,
    SINGLE: queues::dead_letters,
    SINGLE: queues::failing_jobs,
    SINGLE: queues::backlogs,
    SINGLE: disks::failing_disks,
    SINGLE: disks::incomplete_backup,
    SINGLE: disks::troubled_process,
    SINGLE: disks::rotting_segment,
];

pub(crate) struct Drill {
    world: World,
    replay: RefCell<Replay>,
}

pub(crate) fn run(index: usize) {
    crate::alarms::mute();
    storage::log::set_deep_checks(false);
    let (_, (brokers, controllers), script) = ALL[index];
    let world = World::new(Plan::of_drill(brokers, controllers));
    let replay = RefCell::new(Replay::new(&findings::alert_rules(), client::now_ms() / 1_000));
    let drill = Drill { world, replay };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        tokio::select! {
            () = script(&drill) => {}
            () = drill.scrape_forever() => {}
        }
    });
    info!("{TEST}{}", drill.replay.borrow().to_test());
}

impl Drill {
    async fn scrape_forever(&self) {
        let mut ticks = tokio::time::interval(INTERVAL);
        loop {
            ticks.tick().await;
            let scrape = async |node: &Node| {
                (host(node.id), timeout(SCRAPE_TIMEOUT, scrape(node.id)).await.ok().and_then(Result::ok))
            };
            let scrapes = join_all(self.world.nodes.iter().map(scrape)).await;
            self.replay.borrow_mut().add(&scrapes);
        }
    }

    /// Starts the cluster with further settings.
    async fn start(&self, more: &[(&str, &str)]) {
        // The scraper has no credentials, and the nodes have an authorizer.
        let more = [&[("ottla.metrics.access", "open")], more].concat();
        self.world.nodes.iter().for_each(|node| node.settings.borrow_mut().extend(settings(&more)));
        start_all(&self.world).await;
    }

    async fn stop(&self, id: i32) {
        stop_all(&[self.world.node(id)], Duration::from_mins(1)).await;
    }

    async fn restart(&self, id: i32) {
        self.stop(id).await;
        start_all(&self.world).await;
    }

    /// Waits. Exactly these alerts must have fired since the last expectation, apart from the `side_effects`.
    async fn fire(&self, minutes: u64, alerts: &[&Check], side_effects: &[&Check]) {
        info!("{:?} must fire within {minutes} minutes", names(alerts));
        sleep(Duration::from_mins(minutes)).await;
        self.replay.borrow_mut().expect_fired(&names(alerts), &names(side_effects));
        alerts.iter().for_each(|alert| info!("{PROVEN}{}", alert.name));
    }

    /// Waits. No alert may have fired since the last expectation.
    async fn stay_quiet(&self, minutes: u64) {
        self.fire(minutes, &[], &[]).await;
    }

    /// Waits. Exactly these alerts must then be firing.
    async fn keep_firing(&self, minutes: u64, alerts: &[&Check]) {
        sleep(Duration::from_mins(minutes)).await;
        self.replay.borrow_mut().expect_firing(&names(alerts));
    }

    /// Waits. No alert may then be firing.
    async fn clear(&self, minutes: u64) {
        info!("all alerts must clear within {minutes} minutes");
        self.keep_firing(minutes, &[]).await;
    }

    /// Runs the quick health checks.
    async fn findings(&self) -> Vec<Finding> {
        let cluster = self.world.client().cluster();
        let snapshot = Box::pin(Snapshot::collect(&cluster, &cluster, SCRAPE_TIMEOUT)).await.unwrap();
        health::evaluate(&snapshot)
    }

    /// Checks that the quick health checks have this finding, with this text.
    async fn expect_finding(&self, check: &Check, text: &str) {
        let findings = self.findings().await;
        let found = findings.iter().find(|it| it.check == check.name && it.message.contains(text));
        info!(
            "{}",
            found.unwrap_or_else(|| panic!("no {} with {text:?} in {findings:?}", check.name)).message
        );
    }

    /// Creates a topic with one partition on these brokers.
    async fn create(&self, name: &str, replicas: &[i32], configs: &[(&str, &str)]) {
        let topic = [NewTopic {
            name: name.to_owned(),
            partitions: None,
            replicas: None,
            assignments: vec![replicas.to_vec()],
            configs: settings(configs).into_iter().collect(),
        }];
        topics::create(&self.world.client().cluster(), &topic, false).await.unwrap().remove(0).1.unwrap();
    }

    async fn delete(&self, name: &str) {
        topics::delete(&self.world.client().cluster(), &[name]).await.unwrap().remove(0).1.unwrap();
    }

    async fn set(&self, kind: ResourceKind, name: &str, configs: &[(&str, &str)]) {
        let changes = settings(configs).into_iter().map(|(key, value)| (key, Change::Set, Some(value)));
        let changes = [(Resource::new(kind, name), changes.collect())];
        let client = self.world.client();
        step(
            "a change of settings",
            client.retry(async |it| configs::alter(it, &changes, false).await.remove(0).1),
        )
        .await;
    }

    /// Appends batches of one record to the first partition, and returns the last offset.
    async fn write(&self, topic: &str, batches: u64) -> i64 {
        let mut offset = -1;
        for key in 0..batches {
            let mut batch = BatchBuilder::new();
            push(&mut batch, self.world.new_id(), key % 3, false, 0);
            offset = self.send(topic, batch).await;
        }
        offset
    }

    async fn send(&self, topic: &str, batch: BatchBuilder) -> i64 {
        let request = produce_request(topic, 0, batch.build());
        let client = self.world.client();
        let send = async |it: &client::Cluster| {
            produce(it, it.leader(topic, 0).await?, PRODUCE_VERSION, &request).await
        };
        step("a write", client.retry(send)).await
    }

    /// Writes a batch to each topic at this interval. Never returns.
    async fn keep_writing(&self, topics: &[&str], seconds: u64) {
        loop {
            for topic in topics {
                self.write(topic, 1).await;
            }
            sleep(Duration::from_secs(seconds)).await;
        }
    }
}

fn names(checks: &[&Check]) -> Vec<&'static str> {
    checks.iter().map(|check| check.name).collect()
}

/// Runs `script` while `background` runs.
async fn beside(background: impl Future<Output = ()>, script: impl Future<Output = ()>) {
    tokio::select! {
        () = Box::pin(background) => panic!("the background work has ended"),
        () = Box::pin(script) => {}
    }
}

async fn scrape(node: i32) -> std::io::Result<String> {
    let mut stream = TcpStream::connect((host(node), METRICS_PORT)).await?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    let (head, body) = response.split_once("\r\n\r\n").ok_or(std::io::ErrorKind::UnexpectedEof)?;
    if head.contains(" 200 ") { Ok(body.to_owned()) } else { Err(std::io::Error::other(head.to_owned())) }
}
