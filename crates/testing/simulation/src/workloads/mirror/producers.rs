//! Producers that stay with one cluster, whatever its role is.

use client::{ClientError, Cluster, CoordinatorKind, Target};
use futures_util::future::join_all;
use model::ErrorCode;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::ProduceRequest;
use tracing::debug;

use super::{Clusters, PARTITIONS, Place, TOPIC};
use crate::clients::{PRODUCE_VERSION, check, latest_leader, new_batch, produce, produce_request, push};
use crate::random::{one_in, pause, pick};
use crate::workloads::records::new_identity;

const TRANSACTIONAL_ID: &str = "mirrored";
const COORDINATOR: Target<'_> = Target::Coordinator(CoordinatorKind::Transaction, TRANSACTIONAL_ID);

pub(super) async fn run(clusters: &Clusters, side: usize) {
    let transactions = async {
        let client = clusters.client(side);
        while clusters.world.is_active() {
            await_turn(clusters, side).await;
            if let Err(error) = transact(clusters, &client.cluster()).await {
                client.recover("a mirrored transaction", &error).await;
            }
            pause(200..=1_500).await;
        }
    };
    tokio::join!(transactions, join_all((0..PARTITIONS).map(|partition| write(clusters, side, partition))));
}

async fn await_turn(clusters: &Clusters, side: usize) {
    while clusters.quiet_side.get() == Some(side) {
        pause(200..=200).await;
    }
}

/// Runs `work` while a transaction is open that does not time out, and then aborts that.
pub(super) async fn in_open_transaction(clusters: &Clusters, side: usize, work: impl Future) {
    let client = clusters.client(side);
    let begin = async |cluster: &Cluster| {
        write_in_transaction(clusters, cluster, init(cluster, 900_000).await?, 0).await
    };
    client.retry(begin).await;
    work.await;
    client.retry(async |cluster| init(cluster, 5_000).await).await;
}

async fn send(
    cluster: &Cluster,
    partition: i32,
    leader_epoch: &mut i32,
    request: &ProduceRequest,
) -> Result<i64, ClientError> {
    produce(
        cluster,
        latest_leader(cluster, (TOPIC, partition), leader_epoch).await?,
        PRODUCE_VERSION,
        request,
    )
    .await
}

/// Retries each batch, also through a promotion, until it is acknowledged or refused for good.
async fn write(clusters: &Clusters, side: usize, partition: i32) {
    let (world, client) = (&clusters.world, clusters.client(side));
    while world.is_active() {
        let identity = new_identity(&client).await;
        let (mut sequence, mut leader_epoch) = (0, 0);
        'producer: loop {
            await_turn(clusters, side).await;
            let (id, mut batch) = (world.new_id(), new_batch(identity, sequence));
            push(&mut batch, id, id, false, 0);
            while clusters.is_compacted && one_in(2) {
                let other = world.new_id();
                clusters.replaceable.borrow_mut().insert(other);
                push(&mut batch, other, u64::MAX, false, 0);
            }
            let (count, request) = (batch.records_count(), produce_request(TOPIC, partition, batch.build()));
            let offset = loop {
                match send(&client.cluster(), partition, &mut leader_epoch, &request).await {
                    Ok(offset) => break offset,
                    Err(_) if !world.is_active() => return,
                    Err(error) if error.code() == Some(ErrorCode::PolicyViolation) => break 'producer,
                    Err(error) if error.code() == Some(ErrorCode::OutOfOrderSequenceNumber) => {
                        assert!(
                            clusters.may_fail_over.get() || clusters.trimmed[partition as usize].get() > 0,
                            "{TOPIC}-{partition} refuses the next batch of {identity:?}: {error}"
                        );
                        break 'producer;
                    }
                    Err(error) => client.recover("a mirrored write", &error).await,
                }
            };
            debug!(
                "cluster {side} has record {id} of {identity:?} at offset {offset} of {TOPIC}-{partition}"
            );
            clusters.acknowledged.borrow_mut().insert(id, (partition, offset));
            sequence += count;
            pause(50..=500).await;
            if !world.is_active() {
                return;
            }
        }
        pause(200..=1_000).await;
    }
}

/// Aborts the open transaction, and returns the producer's id and epoch.
async fn init(cluster: &Cluster, transaction_timeout_ms: i32) -> Result<(i64, i16), ClientError> {
    let init = InitProducerIdRequest {
        transactional_id: Some(TRANSACTIONAL_ID.into()),
        transaction_timeout_ms,
        ..Default::default()
    };
    let response = cluster.send(COORDINATOR, &init).await?;
    check(response.error_code).map(|()| (response.producer_id, response.producer_epoch))
}

async fn write_in_transaction(
    clusters: &Clusters,
    cluster: &Cluster,
    identity: (i64, i16),
    partition: i32,
) -> Result<(u64, Place), ClientError> {
    let (id, mut batch) = (clusters.world.new_id(), new_batch(identity, 0).transactional());
    push(&mut batch, id, id, false, 0);
    clusters.uncommitted.borrow_mut().insert(id);
    let request = ProduceRequest {
        transactional_id: Some(TRANSACTIONAL_ID.into()),
        ..produce_request(TOPIC, partition, batch.build())
    };
    Ok((id, (partition, send(cluster, partition, &mut 0, &request).await?)))
}

async fn transact(clusters: &Clusters, cluster: &Cluster) -> Result<(), ClientError> {
    let ((producer_id, producer_epoch), mut written) =
        (init(cluster, pick(&[5_000, 20_000])).await?, Vec::new());
    for partition in 0..PARTITIONS {
        written
            .push(write_in_transaction(clusters, cluster, (producer_id, producer_epoch), partition).await?);
        pause(0..=pick(&[100, 100, 1_500, 1_500, 8_000])).await;
    }
    let committed = !one_in(4);
    if committed {
        clusters.uncommitted.borrow_mut().retain(|id| written.iter().all(|(own, _)| own != id));
    }
    let end = EndTxnRequest {
        transactional_id: TRANSACTIONAL_ID.into(),
        producer_id,
        producer_epoch,
        committed,
        ..Default::default()
    };
    check(cluster.send(COORDINATOR, &end).await?.error_code)?;
    debug!(committed, "the transaction of producer {producer_id} with {written:?} has ended");
    clusters.acknowledged.borrow_mut().extend(written.into_iter().filter(|_| committed));
    Ok(())
}
