//! Asks the brokers of a partition about a group that looks wrong there: what is unread, and what its consumer has fetched.

use std::collections::BTreeMap;

use config::keys;
use diagnosis::progress::{GroupSample, Inspection, Question};
use diagnosis::timeline::Process;
use futures_util::future::join_all;
use model::{BrokerId, LeaderEpoch};
use network::peer::PeerPool;
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::diagnostics::{DiagnosticsRequest, VERSION};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::unread;
use crate::lag::{local_replica, wait_for};

/// The Diagnostics section between brokers. Each name is a `Query` in JSON, and the body lists an [`Inspection`] for each.
pub const INSPECTION_SECTION: &str = "inspections";

/// A round asks no more, so further queries are ignored.
pub(super) const QUERIES_MAX: usize = 1_000;
/// The batches whose headers one request scans have about this size together, and at most [`PARTITION_BYTES_MAX`] in one partition.
const SCANNED_BYTES_MAX: usize = 64 << 20;
const PARTITION_BYTES_MAX: usize = 4 << 20;
/// No further scan starts after this time, so that the response arrives within the coordinator's timeout.
const SCAN_MS_MAX: i64 = 500;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Query {
    topic: String,
    partition: i32,
    count_from: Option<i64>,
    consumer: Option<Process>,
}

/// Connections to the other brokers.
#[derive(Debug)]
pub(super) struct Inspector(PeerPool);

impl Inspector {
    pub(super) fn new(node: &Node) -> Self {
        Self(node.live.broker_pool("diagnosis", node.config.get_duration(keys::REQUEST_TIMEOUT_MS)))
    }

    /// Adds the answers to the samples. A question that no broker answers in time leaves its partition without an inspection. Blocks.
    pub(super) fn answer(&self, node: &Node, mut asked: Vec<(&mut GroupSample, &[Question])>) {
        let image = node.image();
        // The queries for each broker, with the indexes of their samples.
        let mut by_broker = BTreeMap::<BrokerId, (Vec<(usize, &Question)>, Vec<Query>)>::new();
        for (index, (sample, questions)) in asked.iter().enumerate() {
            for question in *questions {
                let topic = &sample.topics[question.topic];
                let partition = topic.partitions[question.partition].index;
                let Some(placed) = image.topic(&topic.name).and_then(|it| it.partition(partition)) else {
                    continue;
                };
                // The consumer may fetch from a follower, or may have fetched from an earlier leader.
                let is_asked = |id: &&BrokerId| {
                    placed.leader == Some(**id) || (question.consumer.is_some() && placed.isr.contains(id))
                };
                for id in placed.replicas.iter().filter(is_asked) {
                    let count_from = question.count_from.filter(|_| placed.leader == Some(*id));
                    let (places, queries) = by_broker.entry(*id).or_default();
                    places.push((index, question));
                    queries.push(Query {
                        topic: topic.name.clone(),
                        partition,
                        count_from,
                        consumer: question.consumer.clone(),
                    });
                }
            }
        }
        let answers = Mutex::new(BTreeMap::new());
        if let Some((_, queries)) = by_broker.get(&node.node_id) {
            answers.lock().insert(node.node_id, inspect_all(node, queries));
        }
        let remote =
            by_broker.iter().filter(|(id, _)| **id != node.node_id).map(async |(id, (_, queries))| {
                let inspections = self.ask(node, *id, INSPECTION_SECTION, queries).await.unwrap_or_default();
                answers.lock().insert(*id, inspections);
            });
        let remote: Vec<_> = remote.collect();
        if !remote.is_empty() {
            wait_for(node, join_all(remote));
        }
        for (id, inspections) in std::mem::take(&mut *answers.lock()) {
            for ((index, question), inspection) in by_broker[&id].0.iter().zip(&inspections) {
                let partition = &mut asked[*index].0.topics[question.topic].partitions[question.partition];
                partition.inspection.get_or_insert_default().merge(inspection);
            }
        }
        // Without the leader's answer, the other replicas' would pass for a consumer that fetches nothing.
        for (sample, questions) in asked {
            for question in questions {
                sample.topics[question.topic].partitions[question.partition]
                    .inspection
                    .take_if(|it| it.stable_end.is_none());
            }
        }
    }

    /// Returns an answer for each query, or `None` if the broker fails or lacks the section.
    pub(super) async fn ask<A: DeserializeOwned>(
        &self,
        node: &Node,
        broker: BrokerId,
        section: &str,
        queries: &[impl Serialize],
    ) -> Option<Vec<A>> {
        let names =
            queries.iter().filter_map(|query| serde_json::to_string(query).ok()).map(Into::into).collect();
        let request = DiagnosticsRequest { section: section.into(), names, ..DiagnosticsRequest::default() };
        let response = self.0.broker(&node.image(), broker)?.send(VERSION, &request).await.ok()?;
        serde_json::from_slice(&response.body).ok()
    }
}

/// Returns the body of [`INSPECTION_SECTION`]. Blocks on the disk.
///
/// # Errors
/// A name is not a query.
pub fn inspect(node: &Node, names: &[protocol::Str]) -> serde_json::Result<Vec<u8>> {
    serde_json::to_vec(&inspect_all(node, &parse_queries(names)?))
}

pub(super) fn parse_queries<Q: DeserializeOwned>(names: &[protocol::Str]) -> serde_json::Result<Vec<Q>> {
    names.iter().take(QUERIES_MAX).map(|name| serde_json::from_str(name)).collect()
}

fn inspect_all(node: &Node, queries: &[Query]) -> Vec<Inspection> {
    let image = node.image();
    let started = clock::monotonic();
    let scans = queries.iter().filter(|query| query.count_from.is_some()).count();
    let bytes_max = (SCANNED_BYTES_MAX / scans.max(1)).min(PARTITION_BYTES_MAX);
    // A lookup may open a log, which must not happen while the logs are being closed.
    let queries = queries.iter().take_while(|_| !node.shutdown.is_cancelled());
    let inspections = queries.map(|Query { topic, partition, count_from, consumer }| {
        let fetches = consumer.as_ref().and_then(|it| {
            node.metrics.clients.fetches(it.address.parse().ok()?, &it.client_id, topic, *partition)
        });
        let replica = local_replica(node, &image, topic, *partition);
        // Only the leader has the offsets.
        let Some((replica, offsets)) =
            replica.as_ref().and_then(|it| Some((it, it.offsets(LeaderEpoch::NONE, clock::now()).ok()?)))
        else {
            return Inspection { fetches: fetches.filter(|it| it.end.is_some()), ..Inspection::default() };
        };
        let count_from = count_from.filter(|_| clock::monotonic().ms_since(started) <= SCAN_MS_MAX);
        Inspection {
            stable_end: Some(offsets.last_stable_offset.0),
            unread: count_from.and_then(|from| unread::count(replica, from, &offsets, bytes_max)),
            fetches,
        }
    });
    inspections.collect()
}
