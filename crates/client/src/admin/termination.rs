//! Aborts a transaction through its coordinator: in all partitions at once, and with its producer fenced.

use std::time::Duration;

use model::ErrorCode;
use protocol::messages::describe_transactions::TransactionState;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::tags;
use tokio::time::Instant;

use super::transactions;
use crate::{ClientError, Cluster, CoordinatorKind};

/// The states of a transaction that has begun and is not complete.
pub const IN_PROGRESS: [&str; 3] = ["Ongoing", "PrepareCommit", "PrepareAbort"];
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Identifies one transaction among the successive ones of a transactional id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenTransaction {
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// Start time, in milliseconds since the epoch.
    pub started_ms: i64,
}

/// The result of [`terminate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Termination {
    Aborted,
    /// The transaction had already ended, and nothing was sent.
    AlreadyEnded,
    /// The transaction ended while the request was under way, and its producer may have committed it.
    Raced,
}

impl OpenTransaction {
    /// Returns `None` if no transaction is open, or its commit or abort has begun.
    #[must_use]
    pub fn of(state: &TransactionState) -> Option<Self> {
        (state.transaction_state == *"Ongoing").then_some(Self {
            producer_id: state.producer_id,
            producer_epoch: state.producer_epoch,
            started_ms: state.transaction_start_time_ms,
        })
    }
}

/// Describes one transactional id.
///
/// # Errors
/// The id is unknown, or its coordinator refuses or does not respond.
pub async fn describe(cluster: &Cluster, id: &str) -> Result<TransactionState, ClientError> {
    let answer = transactions::describe(cluster, &[id]).await.pop();
    answer.ok_or_else(|| ClientError::Invalid(format!("no response for {id}")))?.1
}

/// Aborts `open` if it is still the open transaction of `id`, and waits until the markers are written. This needs the Write permission
/// on the transactional id.
///
/// Ottla's coordinator checks that atomically. Kafka's cannot, and aborts the producer's next transaction if that begins just
/// before the request arrives.
///
/// # Errors
/// The coordinator refuses, or does not complete the abort within the request timeout.
pub async fn terminate(
    cluster: &Cluster,
    id: &str,
    open: OpenTransaction,
) -> Result<Termination, ClientError> {
    let deadline = Instant::now() + cluster.options().request_timeout;
    let mut is_sent = false;
    loop {
        let state = describe(cluster, id).await?;
        if OpenTransaction::of(&state) == Some(open) {
            is_sent |= fence(cluster, id, &state).await?;
        } else {
            // Unlike a producer, this does not repeat the request until it succeeds, which would fence the producer's successor.
            match &*state.transaction_state {
                _ if !is_sent => return Ok(Termination::AlreadyEnded),
                "CompleteAbort" => return Ok(Termination::Aborted),
                "PrepareAbort" | "PrepareEpochFence" => {}
                _ => return Ok(Termination::Raced),
            }
        }
        if Instant::now() > deadline {
            return Err(ClientError::Refused {
                code: ErrorCode::RequestTimedOut,
                message: Some(
                    "the abort has not completed yet; one of its partitions may be offline".to_owned(),
                ),
                what: format!("transaction {id}"),
            });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns false if the coordinator has changed nothing, because the transaction in `state` has ended.
async fn fence(cluster: &Cluster, id: &str, state: &TransactionState) -> Result<bool, ClientError> {
    let mut request = InitProducerIdRequest {
        transactional_id: Some(id.into()),
        transaction_timeout_ms: state.transaction_timeout_ms,
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        ..InitProducerIdRequest::default()
    };
    request.unknown_tags.set(tags::TRANSACTION_START, &model::Millis(state.transaction_start_time_ms));
    let response = cluster.send_to_coordinator(CoordinatorKind::Transaction, id, &request).await?;
    match ErrorCode::from_code(response.error_code) {
        // The first means that the abort has begun, and the second that another producer has taken over.
        ErrorCode::ConcurrentTransactions | ErrorCode::ProducerFenced => Ok(true),
        ErrorCode::InvalidTxnState => Ok(false),
        _ => ClientError::check(response.error_code, None, || format!("transaction {id}")).map(|()| true),
    }
}
