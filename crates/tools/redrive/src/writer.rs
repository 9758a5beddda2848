//! Writes jobs to their topics again, in transactions with the position. A new writer of a group fences the previous one.

use std::sync::Arc;
use std::time::Duration;

use client::admin::groups::GroupOffset;
use client::producer::NewRecord;
use client::{ClientError, Cluster, Producer, ProducerOptions};
use model::ErrorCode;
use plans::{Operation, Permission, Refusal};

use crate::progress::helper_name;

/// The transaction of a killed run blocks the topic's `read_committed` readers for this long, unless another run starts.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Writer {
    producer: Producer,
    /// The helper group. `None` if the user may not use transactions.
    helper: Option<String>,
}

/// The result of [`Writer::write`].
pub(crate) struct Written {
    /// Whether each job was written.
    pub(crate) jobs: Vec<bool>,
    pub(crate) result: Result<(), ClientError>,
}

/// Returns the missing permission if the user may not write in transactions.
pub(crate) async fn transaction_refusal(cluster: &Cluster, group: &str) -> Option<Refusal> {
    let name = helper_name(group);
    match Permission::TransactionalId(Operation::Write, &name).refusal(cluster).await {
        None => Permission::Group(Operation::Read, &name).refusal(cluster).await,
        refusal => refusal,
    }
}

impl Writer {
    /// Fences other writers, and aborts the transaction that one has left open.
    pub(crate) async fn start(cluster: &Arc<Cluster>, group: &str) -> Result<Self, ClientError> {
        let helper = transaction_refusal(cluster, group).await.is_none().then(|| helper_name(group));
        let options = ProducerOptions {
            transactional_id: helper.clone(),
            transaction_timeout: TRANSACTION_TIMEOUT,
            ..ProducerOptions::default()
        };
        let writer = Self { producer: Producer::new(Arc::clone(cluster), options), helper };
        writer.fence().await?;
        Ok(writer)
    }

    /// Fences the writers that have started since an aborted transaction.
    pub(crate) async fn fence(&self) -> Result<(), ClientError> {
        self.producer.init().await
    }

    pub(crate) fn is_transactional(&self) -> bool {
        self.helper.is_some()
    }

    /// Writes `jobs` and commits `offsets`. With transactions, that happens for all or for none.
    pub(crate) async fn write(&self, jobs: Vec<NewRecord>, offsets: &[GroupOffset]) -> Written {
        let mut deliveries = Vec::new();
        let mut result = Ok(());
        for job in jobs {
            match self.producer.send(job).await {
                Ok(delivery) => deliveries.push(delivery),
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        self.producer.flush().await;
        let mut jobs = Vec::new();
        for delivery in deliveries {
            let delivered = delivery.wait().await.map(drop);
            jobs.push(delivered.is_ok());
            result = result.and(delivered);
        }
        if let Some(helper) = &self.helper {
            result = self.end(helper, offsets, result).await.map_err(explain);
            if result.is_err() {
                jobs.clear();
            }
        }
        Written { jobs, result }
    }

    async fn end(
        &self,
        helper: &str,
        offsets: &[GroupOffset],
        mut result: Result<(), ClientError>,
    ) -> Result<(), ClientError> {
        if result.is_ok() {
            result = self.producer.add_offsets(helper, offsets).await;
        }
        if result.is_ok() {
            return self.producer.commit_transaction().await;
        }
        self.producer.abort_transaction().await.and(result)
    }
}

fn explain(error: ClientError) -> ClientError {
    match error.code() {
        Some(code @ (ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)) => {
            let message = "another redrive of the group has taken over, or the transaction has timed out; no job was written twice";
            ClientError::Refused {
                code,
                message: Some(message.to_owned()),
                what: "the remaining letters".to_owned(),
            }
        }
        _ => error,
    }
}
