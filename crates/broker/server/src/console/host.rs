//! Gives the console memory from this broker's budget, and the sessions of other brokers.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use console::{Host, OwnerUnavailable, SessionAction};
use futures_util::future::BoxFuture;
use model::BrokerId;
use network::memory::{Account, Kind};
use network::peer::{PeerPool, is_refused};
use node::Node;
use protocol::diagnostics::{DiagnosticsRequest, VERSION};

use crate::diagnostics::SESSION_SECTION;

const SESSION_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct BrokerHost {
    node: Arc<Node>,
    account: Arc<Account>,
    brokers: PeerPool,
}

impl BrokerHost {
    pub(super) fn new(node: &Arc<Node>) -> Self {
        Self {
            node: Arc::clone(node),
            account: Account::new(node.connections.budget()),
            brokers: node.live.broker_pool("console-sessions", SESSION_TIMEOUT),
        }
    }
}

impl Host for BrokerHost {
    fn id(&self) -> BrokerId {
        self.node.node_id
    }

    /// Half of the handlers' share. The other half fits any Kafka request, including those that the console sends.
    fn memory_bytes_max(&self) -> usize {
        self.account.budget().reservation_bytes_max(Kind::Handlers)
    }

    fn reserve(&self, bytes: usize) -> Option<Box<dyn fmt::Debug + Send + Sync>> {
        let mut reservation = self.account.reservation(Kind::Handlers);
        if reservation.try_add(bytes) { Some(Box::new(reservation)) } else { None }
    }

    fn borrow_session<'a>(
        &'a self,
        owner: BrokerId,
        id: &'a str,
        action: SessionAction,
    ) -> BoxFuture<'a, Result<Option<Vec<u8>>, OwnerUnavailable>> {
        Box::pin(async move {
            let Some(client) = self.brokers.broker(&self.node.image(), owner) else { return Ok(None) };
            let request = DiagnosticsRequest {
                section: SESSION_SECTION.into(),
                names: vec![action.name().into(), id.into()],
                ..DiagnosticsRequest::default()
            };
            match tokio::time::timeout(SESSION_TIMEOUT, client.send(VERSION, &request)).await {
                Ok(Ok(response)) => return Ok((!response.body.is_empty()).then(|| response.body.to_vec())),
                Ok(Err(error)) => tracing::debug!(%error, "failed to confirm a console session"),
                Err(_) => {}
            }
            // Without a controller quorum, a broker that has stopped is not fenced.
            let is_down = self.node.image().broker(owner).is_none_or(|broker| broker.fenced)
                || is_refused(&client.options().host, client.options().port).await;
            if is_down { Ok(None) } else { Err(OwnerUnavailable) }
        })
    }
}
