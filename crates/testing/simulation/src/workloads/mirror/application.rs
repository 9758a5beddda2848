//! An application whose instances come and go in both clusters, whatever their roles are. It skips no record, and never stays in both.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::{groups, shares};
use client::share::Acknowledgement;
use client::{ClientError, Cluster, ShareConsumer};
use tracing::{debug, info};

use super::{Clusters, Contents, PARTITIONS, TOPIC, operator};
use crate::clients::{connect, fetch, number};
use crate::random::{millis, one_in, pause, pick};
use crate::workloads::ownership::protocols::{Member, Protocol};
use crate::world::eventually;

const GROUP: &str = "mirrored-application";

pub(super) struct Application {
    /// `None` stands for a share group.
    protocol: Option<Protocol>,
    received: RefCell<BTreeSet<u64>>,
}

impl Application {
    pub(super) async fn prepare(clusters: &Clusters) -> Self {
        let protocol =
            pick(&[Some(Protocol::Consumer), Some(Protocol::Streams), Some(Protocol::Classic), None]);
        info!(?protocol, "the mirrored application's protocol");
        let changes = [("share.auto.offset.reset", "earliest"), ("share.delivery.count.limit", "10")];
        let changes = changes.map(|(key, value)| (key.to_owned(), Change::Set, Some(value.to_owned())));
        let changes = [(Resource::new(ResourceKind::Group, GROUP), changes.to_vec())];
        for side in [0, 1] {
            clusters
                .client(side)
                .retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1)
                .await;
        }
        Self { protocol, received: RefCell::default() }
    }

    /// Leaves gaps, in which the group can move and the clusters can switch over.
    pub(super) async fn run(&self, clusters: &Clusters, side: usize) {
        while clusters.world.is_active() {
            let (cluster, rounds) = (connect(&clusters.brokers[side], millis(3_000..=8_000)), pick(&[3, 10]));
            let is_over = || !clusters.world.is_active() || one_in(rounds);
            let result = match self.protocol {
                Some(protocol) => Box::pin(self.consume(&cluster, member(clusters, protocol), is_over)).await,
                None => Box::pin(self.consume_shared(cluster, is_over)).await,
            };
            debug!("an instance in cluster {side} ends: {result:?}");
            pause(200..=pick(&[1_000, 8_000])).await;
        }
    }

    async fn consume(
        &self,
        cluster: &Cluster,
        mut member: Member,
        is_over: impl Fn() -> bool,
    ) -> Result<(), ClientError> {
        while !is_over() {
            member.heartbeat(cluster).await?;
            let committed = groups::offsets(cluster, GROUP).await?;
            for index in member.assigned.iter().copied().filter(|index| *index < PARTITIONS) {
                let start = [Wanted::new(TOPIC, index, OffsetSpec::Earliest)];
                let start = offsets::list(cluster, &start, false).await?.remove(0).1?.offset;
                let from =
                    groups::find_offset(&committed, TOPIC, index).map_or(start, |it| it.offset.max(start));
                let fetched =
                    fetch(cluster, cluster.leader(TOPIC, index).await?, (TOPIC, index), from).await?;
                self.received
                    .borrow_mut()
                    .extend(fetched.records.iter().filter(|it| it.is_visible).map(|it| it.id));
                let next = [(TOPIC.to_owned(), index, fetched.offsets.end)];
                groups::commit_as(cluster, GROUP, &member.committer(), &next).await?.remove(0).1?;
            }
            pause(100..=600).await;
        }
        member.leave(cluster).await
    }

    async fn consume_shared(
        &self,
        cluster: Arc<Cluster>,
        is_over: impl Fn() -> bool,
    ) -> Result<(), ClientError> {
        let mut member = ShareConsumer::join(cluster, GROUP, vec![TOPIC.to_owned()]);
        while !is_over() {
            // A member that is held back waits in here.
            let Ok(records) = tokio::time::timeout(millis(5_000..=5_000), member.next(100)).await else {
                break;
            };
            for record in records? {
                self.received.borrow_mut().insert(number(record.headers[0].1.as_deref().unwrap_or_default()));
                member.acknowledge(&record.topic, record.partition, record.offset, Acknowledgement::Accept);
            }
            member.commit().await?;
            pause(100..=600).await;
        }
        member.close().await
    }

    /// Checks that the application has received every record before its offsets, in either cluster.
    pub(super) async fn check_nothing_skipped(&self, clusters: &Clusters, contents: &Contents) {
        for side in [0, 1] {
            for (index, offset) in
                clusters.client(side).retry(async |cluster| self.offsets(cluster).await).await
            {
                let passed =
                    contents.range((index, 0)..(index, offset)).filter(|(_, (_, is_visible))| *is_visible);
                for (place, (id, _)) in passed {
                    assert!(
                        self.received.borrow().contains(id),
                        "the application has offset {offset} in cluster {side}, and has skipped record {id} at {place:?}"
                    );
                }
            }
        }
    }

    async fn offsets(&self, cluster: &Cluster) -> Result<Vec<(i32, i64)>, ClientError> {
        if self.protocol.is_some() {
            return Ok(groups::offsets(cluster, GROUP)
                .await?
                .iter()
                .map(|it| (it.partition, it.offset))
                .collect());
        }
        let topics = match shares::offsets(cluster, GROUP).await {
            Err(error) if error.code() == Some(model::ErrorCode::GroupIdNotFound) => Vec::new(),
            topics => topics?,
        };
        let partitions = topics.iter().flat_map(|topic| &topic.partitions);
        Ok(partitions.map(|it| (it.partition_index, it.start_offset.max(0))).collect())
    }

    /// Starts an instance in the target and then one in the source, which must prevail and prevent a switchover.
    pub(super) async fn check_one_cluster(&self, clusters: &Clusters, source: usize) {
        let Some(protocol) = self.protocol else { return };
        let [there, here] =
            [source, 1 - source].map(|side| connect(&clusters.brokers[side], millis(10_000..=10_000)));
        let [mut original, mut moved] = [(); 2].map(|()| member(clusters, protocol));
        let stay = async |member: &mut Member, cluster: &Cluster| {
            let result = member.heartbeat(cluster).await.map_err(|error| error.to_string());
            result.inspect_err(|_| *member = self::member(clusters, protocol))
        };
        eventually("a member in the target", async || stay(&mut moved, &here).await).await;
        // A member that is held back waits for its response, during which the other one's session must not expire.
        let has_joined = Cell::new(false);
        let keep_original = async {
            loop {
                if stay(&mut original, &there).await.is_ok() {
                    let start = [(TOPIC.to_owned(), 0, 0)];
                    let committed = groups::commit_as(&there, GROUP, &original.committer(), &start).await;
                    has_joined.set(committed.is_ok_and(|results| results[0].1.is_ok()));
                }
                pause(500..=1_000).await;
            }
        };
        let check = async {
            let mut refusals = 0;
            let is_kept_out = async || {
                let result = stay(&mut moved, &here).await;
                refusals = if has_joined.get() && result.is_err() { refusals + 1 } else { 0 };
                if refusals > 2 { Ok(()) } else { Err(format!("the target says {result:?}")) }
            };
            eventually("the group in one cluster", is_kept_out).await;
            let is_refused = async || match operator::rehearse_switchover(clusters, 1 - source).await {
                Err(error) if error.to_string().contains("both clusters") => Ok(()),
                other => Err(format!("the dry run says {other:?}")),
            };
            eventually("a refused switchover", is_refused).await;
        };
        tokio::select! {
            () = Box::pin(keep_original) => {}
            () = Box::pin(check) => {}
        }
        drop(original.leave(&there).await);
    }
}

fn member(clusters: &Clusters, protocol: Protocol) -> Member {
    Member::new(protocol, clusters.world.new_id(), None).consuming(GROUP, TOPIC)
}
