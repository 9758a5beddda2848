//! A worker that is not a member, as the HTTP API is. It forgets some receipts, and sends others late and repeatedly.

use std::collections::HashMap;
use std::ops::ControlFlow;

use client::share::Acknowledgement::{self, Accept, Reject, Release};
use client::share::visit_acquired;
use client::{ClientError, Cluster, Target};
use model::{ErrorCode, Offset};
use protocol::messages::share_acknowledge::ShareAcknowledgeRequest;
use protocol::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use protocol::receipts::Receipt;
use protocol::{UnknownTags, tags};
use tracing::debug;

use super::GROUP;
use super::progress::Progress;
use crate::clients::check;
use crate::ledger::Ledger;
use crate::random::{one_in, pause, pick};
use crate::world::World;

struct Caller<'a> {
    world: &'a World,
    ledger: &'a Ledger,
    progress: &'a Progress,
    deliveries: Vec<Delivery>,
    /// The index of each job's latest delivery.
    latest: HashMap<u64, usize>,
}

#[derive(Debug)]
struct Delivery {
    id: u64,
    receipt: Receipt,
    kind: Acknowledgement,
    was_sent: bool,
    is_confirmed: bool,
}

/// Never returns.
pub(super) async fn run(world: &World, ledger: &Ledger, progress: &Progress) {
    let client = world.client();
    let mut caller = Caller { world, ledger, progress, deliveries: Vec::new(), latest: HashMap::new() };
    loop {
        if let Err(error) = Box::pin(caller.work(&client.cluster())).await {
            client.recover("a caller's request", &error).await;
        }
    }
}

impl Caller<'_> {
    async fn work(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        let first = self.deliveries.len();
        self.receive(cluster).await?;
        let is_active = self.world.is_active();
        pause(if is_active { 50..=400 } else { 5..=40 }).await;
        // A forgotten job holds up its key or the window until its lock expires.
        let mut indexes: Vec<usize> =
            (first..self.deliveries.len()).filter(|_| !(is_active && one_in(100))).collect();
        indexes.extend(
            (first.saturating_sub(200)..first)
                .filter(|index| one_in(if self.deliveries[*index].is_confirmed { 200 } else { 10 })),
        );
        for index in indexes {
            self.acknowledge(cluster, index).await?;
        }
        Ok(())
    }

    async fn receive(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        let topic_id = cluster.topic(self.ledger.topic).await?.id;
        let partition = rand::random_range(0..self.ledger.partitions);
        let partitions = vec![FetchPartition { partition_index: partition, ..FetchPartition::default() }];
        let mut request = ShareFetchRequest {
            group_id: Some(GROUP.into()),
            max_records: pick(&[0, 1, 5]),
            max_wait_ms: pick(&[0, 500]),
            topics: vec![FetchTopic { topic_id, partitions, ..FetchTopic::default() }],
            ..ShareFetchRequest::default()
        };
        request.unknown_tags.mark(tags::STATELESS);
        let leader = Target::Broker(cluster.leader(self.ledger.topic, partition).await?);
        let response = cluster.send_at_most(leader, 2, &request).await?;
        check(response.error_code)?;
        for data in response.responses.iter().flat_map(|topic| &topic.partitions) {
            check(data.error_code)?;
            let acquired: i64 =
                data.acquired_records.iter().map(|it| it.last_offset + 1 - it.first_offset).sum();
            assert!(acquired <= request.max_records.into(), "{acquired} jobs for {request:?}");
            visit_acquired(&self.ledger.topic.into(), data, usize::MAX, |record| {
                let range =
                    data.acquired_records.iter().find(|range| range.last_offset >= record.offset).unwrap();
                let receipt = Receipt {
                    topic_id,
                    partition,
                    offset: Offset(record.offset),
                    delivery_count: range.delivery_count,
                    delivery: data.unknown_tags.read(tags::DELIVERY).unwrap(),
                };
                let id = self.progress.receive(self.ledger, &record);
                let kind = pick(&[Accept, Accept, Accept, Accept, Release, Reject]);
                self.latest.insert(id, self.deliveries.len());
                self.deliveries.push(Delivery { id, receipt, kind, was_sent: false, is_confirmed: false });
                ControlFlow::Continue(())
            })?;
        }
        Ok(())
    }

    async fn acknowledge(&mut self, cluster: &Cluster, index: usize) -> Result<(), ClientError> {
        let Delivery { id, receipt, kind, was_sent, is_confirmed } = self.deliveries[index];
        let latest = self.deliveries[self.latest[&id]].receipt.delivery;
        // Another load may be that of a former leader, whose delivery is not a later one.
        let is_stale = latest != receipt.delivery && latest.load_id == receipt.delivery.load_id;
        let leader = Target::Broker(cluster.leader(self.ledger.topic, receipt.partition).await?);
        let unknown_tags = UnknownTags::of(tags::RECEIPTS, &vec![(receipt, kind as u8)]);
        let request =
            ShareAcknowledgeRequest { group_id: Some(GROUP.into()), unknown_tags, ..Default::default() };
        self.progress.attempt(id, kind);
        self.deliveries[index].was_sent = true;
        let response = cluster.send_at_most(leader, 2, &request).await?;
        check(response.error_code)?;
        let code = response.unknown_tags.read(tags::RECEIPT_ERRORS).unwrap()[0];
        debug!("a caller was told {code} for {:?}", self.deliveries[index]);
        if code == ErrorCode::InvalidRecordState.code() {
            return Ok(());
        }
        check(code)?;
        assert!(was_sent || !is_stale, "job {id} was delivered again, and {receipt:?} was honoured");
        if !is_confirmed {
            self.deliveries[index].is_confirmed = true;
            self.progress.confirm(id, kind);
        }
        Ok(())
    }
}
