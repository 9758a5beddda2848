//! Keeps a request from failing or stalling because one broker restarts or freezes.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use model::BrokerId;
use protocol::ApiKey;
use tokio::time::{sleep, timeout};

use super::erased_request::{Api, ErasedRequest};
use super::node::Node;
use super::{CallOptions, Cluster, Target};
use crate::{ClientError, Topics};

/// Time after which a broker that has not responded may be frozen.
const SILENCE: Duration = Duration::from_secs(1);

impl Api {
    /// Returns whether a request changes nothing and waits for nothing, so that it can be abandoned and repeated.
    fn is_read(self) -> bool {
        let others =
            [ApiKey::Metadata, ApiKey::FindCoordinator, ApiKey::OffsetFetch, ApiKey::OffsetForLeaderEpoch];
        self.name.starts_with("List")
            || self.name.contains("Describe")
            || others.iter().any(|key| key.code() == self.key)
    }
}

impl Cluster {
    /// Routes a request, and repeats a read whose connection breaks: once, or for as long as this client waits for brokers.
    pub(super) async fn ask_with_retries(
        &self,
        target: Target<'_>,
        call_options: CallOptions,
        request: &mut dyn ErasedRequest,
    ) -> Result<(), ClientError> {
        let (mut wait, mut is_first) = (self.begin_wait(), true);
        loop {
            match self.ask_who_is_right(target, call_options, request).await {
                Err(error @ ClientError::Disconnected { .. })
                    if request.api().is_read()
                        && (std::mem::take(&mut is_first) && error.is_broker_absent()
                            || wait.retries(&error).await) => {}
                answered => return answered,
            }
        }
    }

    /// Sends a request to a broker. A read is abandoned once another node reports that broker as fenced.
    pub(super) async fn send_while_listed(
        &self,
        (id, node): (BrokerId, &Node),
        call_options: CallOptions,
        request: &mut dyn ErasedRequest,
    ) -> Result<(), ClientError> {
        let is_read = request.api().is_read();
        let unlisted = async {
            if !is_read {
                return pending().await;
            }
            loop {
                sleep(2 * SILENCE).await;
                if Box::pin(self.metadata(Topics::None)).await.is_ok() && !self.has_broker(id) {
                    return self.unlisted(id);
                }
            }
        };
        tokio::select! {
            biased;
            answered = node.send(call_options, request) => answered,
            error = unlisted => Err(error),
        }
    }
}

/// Takes the first of `candidates` that answers ApiVersions, and those that fail meanwhile, whose errors go to `errors`. The next
/// candidate is tried as soon as one fails or stays silent.
pub(super) async fn take_responsive(
    candidates: &mut Vec<Arc<Node>>,
    errors: &mut Vec<ClientError>,
) -> Option<Arc<Node>> {
    let (mut untried, mut attempts) = (candidates.clone().into_iter(), FuturesUnordered::new());
    loop {
        if let Some(node) = untried.next() {
            attempts
                .push(async move { (node.versions().await.err().filter(ClientError::is_of_network), node) });
        }
        let Ok(ended) = timeout(SILENCE, attempts.next()).await else { continue };
        let (error, node) = ended?;
        candidates.retain(|other| !Arc::ptr_eq(other, &node));
        match error {
            Some(error) => errors.push(error),
            None => return Some(node),
        }
    }
}
