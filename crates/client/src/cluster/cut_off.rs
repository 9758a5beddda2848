//! Avoids a broker that is cut off from the active controller. Its metadata is outdated, and it cannot forward requests.
//!
//! Ottla's brokers say so in a tagged field of ApiVersions and Metadata. While no controller is active they all do, and the
//! first broker's response stands.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use protocol::Str;
use tokio::time::{Instant, timeout};

use super::erased_request::PendingRequest;
use super::{CallOptions, Cluster, Lane, Node};
use crate::metadata::{Topics, is_cut_off};

/// Time in which another broker must respond.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after a search that found no better broker.
const SEARCH_BACKOFF: Duration = Duration::from_secs(5);

impl Cluster {
    /// Asks all other known brokers at once, and prefers the first of this cluster that is not cut off. Returns whether
    /// there is one.
    pub(super) async fn prefer_connected_broker(&self, cluster_id: Option<&Str>) -> bool {
        let mut others: Vec<Arc<Node>> = {
            let state = self.state.lock();
            if state.failed_search_at.is_some_and(|at| at.elapsed() < SEARCH_BACKOFF) {
                return false;
            }
            let is_other =
                |node: &&Arc<Node>| state.bootstrap.first().is_none_or(|it| !Arc::ptr_eq(it, node));
            state.bootstrap.iter().chain(state.brokers.values()).filter(is_other).cloned().collect()
        };
        others.sort_by_key(Arc::as_ptr);
        others.dedup_by(|a, b| Arc::ptr_eq(a, b));
        let mut probes = FuturesUnordered::new();
        for node in others {
            probes.push(self.if_connected(node, cluster_id));
        }
        let search = async {
            while let Some(probed) = probes.next().await {
                if probed.is_some() {
                    return probed;
                }
            }
            None
        };
        let Ok(Some(node)) = timeout(SEARCH_TIMEOUT, search).await else {
            self.state.lock().failed_search_at = Some(Instant::now());
            return false;
        };
        self.prefer(&node);
        true
    }

    async fn if_connected(&self, node: Arc<Node>, cluster_id: Option<&Str>) -> Option<Arc<Node>> {
        let request = Topics::None.request(false);
        let mut pending = PendingRequest::new(&request);
        let timeout = self.options.request_timeout;
        node.send(CallOptions { version_max: i16::MAX, lane: Lane::Quick, timeout }, &mut pending)
            .await
            .ok()?;
        let response = pending.response?;
        (!is_cut_off(&response.unknown_tags) && response.cluster_id.as_ref() == cluster_id).then_some(node)
    }
}
