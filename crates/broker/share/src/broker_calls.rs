//! The calls between brokers that Kafka's share state APIs lack. They use the private Queues API.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use model::{ApiError, BrokerId, Uuid};
use node::json_calls::{self, decode, encode};
use protocol::queues::{QueuesRequest, operation};
use protocol::{FeatureLevel, JsonRequest as _};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Share;

pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a seek or a deletion waits for the brokers. One that misses the call notices the change by itself.
const RESET_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Call {
    /// To a share coordinator: returns the reports of these shards.
    Survey { shards: Vec<i32> },
    /// To a group's coordinator: it has workers that are not members. Returns whether `topics` have their states.
    Attend { group_id: String, topics: Vec<String> },
    /// To every broker: a group's states of these topics were replaced or deleted.
    Reset { group_id: String, topic_ids: Vec<u128>, is_deleted: bool },
}

impl Share {
    /// Calls a broker, which may be this one.
    ///
    /// # Errors
    /// The broker's refusal, or it did not respond.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        broker: BrokerId,
        call: Call,
    ) -> Result<T, ApiError> {
        if broker == self.node.node_id {
            return decode(&self.serve_call(call).await?);
        }
        let request = QueuesRequest::new(operation::NODE, encode(&call)?);
        Box::pin(json_calls::to_broker(&self.peers, &self.node.image(), broker, &request)).await
    }

    pub(crate) fn serve_call(&self, call: Call) -> BoxFuture<'_, Result<Bytes, ApiError>> {
        Box::pin(async move {
            match call {
                Call::Survey { shards } => encode(&self.report_failed_jobs(&shards).await?),
                Call::Attend { group_id, topics } => {
                    encode(&self.record_attendance(&group_id, &topics).await?)
                }
                Call::Reset { group_id, topic_ids, is_deleted } => {
                    let topic_ids = topic_ids.into_iter().map(Uuid::from_u128).collect();
                    self.partitions.reset(&group_id, &topic_ids);
                    self.partitions.survey.forget(&group_id);
                    if is_deleted && self.partitions.accounts.forget(&group_id, &topic_ids) {
                        self.dead_letters.forget(&group_id);
                    }
                    encode(&())
                }
            }
        })
    }

    /// Has every broker drop what it knows about a group's earlier states of `topic_ids`.
    pub(crate) async fn reset_everywhere(&self, group_id: &str, topic_ids: BTreeSet<Uuid>, is_deleted: bool) {
        let topic_ids = topic_ids.into_iter().map(|id| id.as_u128()).collect();
        let call = Call::Reset { group_id: group_id.to_owned(), topic_ids, is_deleted };
        let image = self.node.image();
        let brokers =
            image.brokers().filter(|broker| !broker.fenced && broker.has_level(FeatureLevel::QUEUES));
        let calls: Vec<_> = brokers.map(|broker| self.call::<()>(broker.id, call.clone())).collect();
        drop(tokio::time::timeout(RESET_TIMEOUT, join_all(calls)).await);
    }
}
