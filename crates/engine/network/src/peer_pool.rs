//! The clients of one purpose, by address.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use metadata::MetadataImage;
use model::BrokerId;
use parking_lot::Mutex;
use transport::peer::{ExpectedNode, PeerClient, PeerOptions, PeerSecurity};

type Clients = Mutex<HashMap<BrokerId, Arc<PeerClient>>>;

/// The pools of one node.
#[derive(Debug, Default)]
pub struct PeerPools(Mutex<Vec<Weak<Clients>>>);

impl PeerPools {
    pub fn register(&self, pool: &PeerPool) {
        let mut pools = self.0.lock();
        pools.retain(|clients| clients.strong_count() > 0);
        pools.push(Arc::downgrade(&pool.clients));
    }

    /// Fails all requests in flight to a broker that has been fenced, so that their callers turn to the new leaders and coordinators.
    /// The host of a hung process still acknowledges packets, so only their long timeouts would end them otherwise.
    pub fn disconnect(&self, id: BrokerId) {
        for clients in self.0.lock().iter().filter_map(Weak::upgrade) {
            if let Some(client) = clients.lock().get(&id) {
                client.disconnect("the broker was fenced");
            }
        }
    }
}

/// Clients of brokers for one purpose; each is made when it is asked for first. One whose broker has moved to another
/// address is replaced.
#[derive(Debug)]
pub struct PeerPool {
    listener_name: String,
    client_id: String,
    request_timeout: Duration,
    security: PeerSecurity,
    clients: Arc<Clients>,
}

impl PeerPool {
    /// `listener_name`: the listener of the brokers to connect to, `inter.broker.listener.name`.
    #[must_use]
    pub fn new(
        listener_name: &str,
        client_id: &str,
        request_timeout: Duration,
        security: PeerSecurity,
    ) -> Self {
        Self {
            listener_name: listener_name.to_owned(),
            client_id: client_id.to_owned(),
            request_timeout,
            security,
            clients: Arc::default(),
        }
    }

    /// The client of a broker; `None` for one that is not registered, or has no such listener.
    #[must_use]
    pub fn broker(&self, image: &MetadataImage, id: BrokerId) -> Option<Arc<PeerClient>> {
        let broker = image.broker(id)?;
        let endpoint = broker
            .endpoints
            .iter()
            .find(|endpoint| endpoint.listener_name.eq_ignore_ascii_case(&self.listener_name))?;
        let mut clients = self.clients.lock();
        let known = clients.get(&id).filter(|client| {
            let options = client.options();
            options.host == *endpoint.host && options.port == endpoint.port
        });
        if let Some(known) = known {
            return Some(Arc::clone(known));
        }
        let options = PeerOptions {
            expected: Some(ExpectedNode::new(image.cluster_id(), id)),
            request_timeout: self.request_timeout,
            security: self.security.clone(),
            ..PeerOptions::new(&endpoint.host, endpoint.port, &self.client_id)
        };
        let client = Arc::new(PeerClient::new(options));
        clients.insert(id, Arc::clone(&client));
        Some(client)
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::heartbeat::HeartbeatRequest;
    use tokio::net::TcpListener;
    use transport::peer::PeerError;

    use super::*;

    #[tokio::test]
    async fn disconnecting_a_broker_fails_the_requests_in_flight() {
        let hung = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let options = PeerOptions::new("127.0.0.1", hung.local_addr().unwrap().port(), "test");
        let client = Arc::new(PeerClient::new(options));
        let (pools, pool) =
            (PeerPools::default(), PeerPool::new("", "", Duration::ZERO, PeerSecurity::default()));
        pools.register(&pool);
        pool.clients.lock().insert(BrokerId(2), Arc::clone(&client));
        let fence = async {
            let (stream, _) = hung.accept().await.unwrap();
            stream.peek(&mut [0]).await.unwrap();
            pools.disconnect(BrokerId(2));
            stream
        };
        let request = HeartbeatRequest::default();
        let (sent, _stream) = tokio::join!(client.send(4, &request), fence);
        assert!(matches!(sent, Err(PeerError::Disconnected { .. })), "{sent:?}");
    }
}
