//! Finds the broker for a request, and retries the request.

use std::collections::hash_map::Entry;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::time::Duration;

use model::ErrorCode;
use protocol::Request;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::MetadataResponse;
use protocol::messages::offset_fetch::OffsetFetchRequest;

use super::Client;
use crate::wait::DEADLINE;
use crate::wait::poll;
use crate::{Outcome, RawClient, requests};

/// Time after which a silent broker, such as a frozen one, is abandoned for another attempt.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const FIND_COORDINATOR_VERSION: i16 = 3;
const OFFSET_FETCH_VERSION: i16 = 7;

/// The key by which a coordinator is found.
#[derive(Clone, Copy, Debug)]
pub enum Coordinator<'a> {
    Group(&'a str),
    Transaction(&'a str),
}

/// The reason why an attempt must be repeated.
#[derive(Debug)]
pub(super) struct Retry(pub(super) String);

impl Client {
    /// Sends an idempotent request to a partition's leader, and returns the first response whose `error_code` is not retriable.
    pub fn call_leader<Q: Request>(
        &mut self,
        (topic, partition): (&str, i32),
        request: &Q,
        version: i16,
        error_code: impl Fn(&Q::Response) -> i16,
    ) -> Q::Response {
        self.retry(&format!("send {} to the leader of {topic}-{partition}", Q::NAME), |client| {
            let address = client.leader(topic, partition)?;
            let response = client.send(address, request, version)?;
            check(error_code(&response)).map(|_| response)
        })
    }

    /// Like [`Self::call_leader`], for a request to a coordinator.
    pub fn call_coordinator<Q: Request>(
        &mut self,
        coordinator: Coordinator<'_>,
        request: &Q,
        version: i16,
        error_code: impl Fn(&Q::Response) -> i16,
    ) -> Q::Response {
        self.retry(&format!("send {} to the coordinator of {coordinator:?}", Q::NAME), |client| {
            let address = client.coordinator(coordinator)?;
            let response = client.send(address, request, version)?;
            check(error_code(&response)).map(|_| response)
        })
    }

    /// Waits until a group's coordinator exists and has loaded its state, so that raw requests can follow.
    pub fn await_group_coordinator(&mut self, group: &str) {
        let request =
            OffsetFetchRequest { group_id: group.into(), topics: Some(Vec::new()), ..Default::default() };
        let response =
            self.call_coordinator(Coordinator::Group(group), &request, OFFSET_FETCH_VERSION, |it| {
                it.error_code
            });
        assert!(response.error_code == 0, "{response:?}");
    }

    #[expect(clippy::panic, reason = "fails the calling test")]
    pub(super) fn retry<T>(
        &mut self,
        action: &str,
        mut attempt: impl FnMut(&mut Self) -> Result<T, Retry>,
    ) -> T {
        let outcome = poll(DEADLINE, || {
            attempt(self).inspect_err(|_| {
                self.leaders.clear();
                self.bootstrap.rotate_left(1);
            })
        });
        outcome.unwrap_or_else(|Retry(cause)| {
            panic!("failed to {action} within {DEADLINE:?} (bootstrap {:?}): {cause}", self.bootstrap)
        })
    }

    pub(super) fn any_broker(&mut self) -> Result<SocketAddr, Retry> {
        let address = self.bootstrap[0];
        self.connection(address).map(|_| address)
    }

    /// Returns a broker's metadata, once that broker knows the topic.
    pub(super) fn metadata(&mut self, address: SocketAddr, topic: &str) -> Result<MetadataResponse, Retry> {
        let response = self.send(address, &requests::metadata(topic), requests::METADATA_VERSION)?;
        assert!(!check(response.topics[0].error_code)?.is_error(), "{response:?}");
        Ok(response)
    }

    fn leader(&mut self, topic: &str, index: i32) -> Result<SocketAddr, Retry> {
        let key = (topic.to_owned(), index);
        if let Some(address) = self.leaders.get(&key) {
            return Ok(*address);
        }
        let metadata = self.metadata(self.bootstrap[0], topic)?;
        let partition = metadata.topics[0].partitions.iter().find(|it| it.partition_index == index);
        let leader =
            partition.and_then(|it| metadata.brokers.iter().find(|node| node.node_id == it.leader_id));
        let leader = leader.ok_or_else(|| Retry(format!("no live leader: {partition:?}")))?;
        Ok(*self.leaders.entry(key).or_insert(resolve(&format!("{}:{}", leader.host, leader.port))))
    }

    fn coordinator(&mut self, coordinator: Coordinator<'_>) -> Result<SocketAddr, Retry> {
        let (key_type, key) = match coordinator {
            Coordinator::Group(id) => (0, id),
            Coordinator::Transaction(id) => (1, id),
        };
        let request = FindCoordinatorRequest { key: key.into(), key_type, ..Default::default() };
        let found = self.send(self.bootstrap[0], &request, FIND_COORDINATOR_VERSION)?;
        assert!(!check(found.error_code)?.is_error(), "{found:?}");
        Ok(resolve(&format!("{}:{}", found.host, found.port)))
    }

    #[expect(clippy::panic, reason = "fails the calling test")]
    pub(super) fn send<Q: Request>(
        &mut self,
        address: SocketAddr,
        request: &Q,
        version: i16,
    ) -> Result<Q::Response, Retry> {
        match self.connection(address)?.ask(request, version) {
            Outcome::Answer(response) => Ok(response),
            lost @ (Outcome::Closed | Outcome::Silence) => {
                self.connections.remove(&address);
                Err(Retry(format!("no response from {address}: {lost:?}")))
            }
            invalid => panic!("{} to {address}: {invalid:?}", Q::NAME),
        }
    }

    fn connection(&mut self, address: SocketAddr) -> Result<&mut RawClient, Retry> {
        match self.connections.entry(address) {
            Entry::Occupied(entry) => Ok(entry.into_mut()),
            Entry::Vacant(entry) => match RawClient::connect(address, "test", REQUEST_TIMEOUT) {
                Ok(connection) => Ok(entry.insert(connection)),
                Err(error) => Err(Retry(format!("failed to connect to {address}: {error}"))),
            },
        }
    }
}

/// Fails for an error that Kafka's clients retry, and returns any other code.
pub(super) fn check(code: i16) -> Result<ErrorCode, Retry> {
    match ErrorCode::from_code(code) {
        error @ (ErrorCode::ConcurrentTransactions
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::FencedLeaderEpoch
        | ErrorCode::KafkaStorageError
        | ErrorCode::LeaderNotAvailable
        | ErrorCode::NotController
        | ErrorCode::NotCoordinator
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::NotLeaderOrFollower
        | ErrorCode::OffsetNotAvailable
        | ErrorCode::RequestTimedOut
        | ErrorCode::UnknownLeaderEpoch
        | ErrorCode::UnknownTopicOrPartition) => Err(Retry(error.name().to_owned())),
        other => Ok(other),
    }
}

/// Resolves `HOST:PORT`. Prefers IPv4, on which test brokers listen.
#[expect(clippy::panic, reason = "fails the calling test")]
pub(super) fn resolve(address: &str) -> SocketAddr {
    let resolved = address.to_socket_addrs().ok().and_then(|all| all.min_by_key(SocketAddr::is_ipv6));
    resolved.unwrap_or_else(|| panic!("failed to resolve {address}"))
}
