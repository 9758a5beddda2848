//! Broker addresses as advertised to the clients of a listener.

use std::collections::BTreeSet;

use metadata::{BrokerImage, MetadataImage, PartitionImage};
use model::BrokerId;
use protocol::Str;

use crate::context::RequestContext;

/// A broker's address on one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    pub node_id: i32,
    pub host: Str,
    pub port: i32,
    pub rack: Option<Str>,
}

/// Returns a broker's address, or `None` if it lacks that listener.
pub fn address(node: &BrokerImage, listener_name: &str) -> Option<Address> {
    let endpoint = node.endpoint(listener_name)?;
    Some(Address {
        node_id: node.id.0,
        host: (&*endpoint.host).into(),
        port: i32::from(endpoint.port),
        rack: node.rack.as_deref().map(Str::from),
    })
}

/// Returns the addresses of the unfenced brokers that have the listener.
pub fn alive(image: &MetadataImage, listener_name: &str) -> Vec<Address> {
    image
        .brokers()
        .filter(|broker| !broker.fenced)
        .filter_map(|broker| address(broker, listener_name))
        .collect()
}

/// Returns the distinct addresses of the leaders that a response names (KIP-951). Negative ids are ignored.
pub fn leader_addresses(context: &RequestContext, ids: impl Iterator<Item = i32>) -> Vec<Address> {
    let ids: BTreeSet<i32> = ids.filter(|id| *id >= 0).collect();
    if ids.is_empty() {
        return Vec::new();
    }
    let image = context.node.image();
    ids.into_iter().filter_map(|id| of(&image, BrokerId(id), &context.listener_name)).collect()
}

/// Returns the replicas whose broker is down or whose log directory has failed.
pub fn offline_replicas(
    image: &MetadataImage,
    partition: &PartitionImage,
    is_gone: impl Fn(&BrokerId) -> bool,
) -> Vec<i32> {
    let is_in_failed_dir = |id: &BrokerId| {
        let directory = partition.directory(*id);
        let broker = image.broker(*id);
        broker.zip(directory).is_some_and(|(broker, directory)| !broker.has_online(directory))
    };
    let offline = partition.replicas.iter().filter(|id| is_gone(id) || is_in_failed_dir(id));
    offline.map(|id| id.0).collect()
}

/// Returns a broker's address, if it is unfenced.
pub fn of(image: &MetadataImage, id: BrokerId, listener_name: &str) -> Option<Address> {
    image.broker(id).filter(|broker| !broker.fenced).and_then(|broker| address(broker, listener_name))
}

/// Returns whether [`of`] has an address, without building it.
pub fn is_reachable(image: &MetadataImage, id: BrokerId, listener_name: &str) -> bool {
    image.broker(id).is_some_and(|broker| !broker.fenced && broker.endpoint(listener_name).is_some())
}
