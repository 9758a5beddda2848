//! The clients of one purpose, by address.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::BrokerId;
use parking_lot::Mutex;
use transport::peer::{ExpectedNode, PeerClient, PeerOptions, PeerSecurity};

/// Clients of brokers for one purpose; each is made when it is asked for first. One whose broker has moved to another
/// address is replaced.
#[derive(Debug)]
pub struct PeerPool {
    listener_name: String,
    client_id: String,
    request_timeout: Duration,
    security: PeerSecurity,
    clients: Mutex<HashMap<BrokerId, Arc<PeerClient>>>,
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
            clients: Mutex::default(),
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
