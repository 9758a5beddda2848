//! Finds and caches the coordinators of groups, transactions and share partitions.

use std::collections::HashMap;

use futures_util::future::join_all;
use model::{BrokerId, ErrorCode};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use tokio::time::Instant;

use super::{BACKOFF, Cluster, CoordinatorKind, PIPELINED_MAX};
use crate::ClientError;

const KEYS_PER_REQUEST: usize = 2_000;

type Found = Result<BrokerId, ClientError>;

impl Cluster {
    /// Returns the coordinator of a group, transactional ID or share partition.
    ///
    /// # Errors
    /// No coordinator is found within the request timeout.
    pub async fn coordinator(&self, kind: CoordinatorKind, key: &str) -> Result<BrokerId, ClientError> {
        let deadline = Instant::now() + self.options.request_timeout;
        let mut backoff = BACKOFF;
        loop {
            match self.find_coordinators(kind, &[key]).await.pop().unwrap_or_else(|| missing(key)) {
                Err(error)
                    if error.code() == Some(ErrorCode::CoordinatorNotAvailable)
                        && Instant::now() < deadline => {}
                found => return found,
            }
            tokio::time::sleep_until(deadline.min(Instant::now() + backoff.next_pause())).await;
        }
    }

    /// Returns the coordinator of each key, in input order, from the cache if possible. Does not wait for one to be elected.
    pub(crate) async fn find_coordinators(&self, kind: CoordinatorKind, keys: &[&str]) -> Vec<Found> {
        let mut found: HashMap<&str, Found> = HashMap::new();
        let mut unknown = Vec::new();
        for key in keys {
            let cached = self.state.lock().coordinators.get(&(kind, (*key).to_owned())).copied();
            match cached {
                Some(id) => drop(found.insert(*key, Ok(id))),
                None => unknown.push(*key),
            }
        }
        for batch in unknown.chunks(KEYS_PER_REQUEST) {
            let requested = self.request_coordinators(kind, batch).await;
            for (key, coordinator) in batch.iter().zip(requested) {
                if let Ok(id) = &coordinator {
                    let mut state = self.state.lock();
                    state.seen_brokers.insert(*id);
                    state.coordinators.insert((kind, (*key).to_owned()), *id);
                }
                found.insert(*key, coordinator);
            }
        }
        keys.iter().map(|key| found.get(key).cloned().unwrap_or_else(|| missing(key))).collect()
    }

    async fn request_coordinators(&self, kind: CoordinatorKind, keys: &[&str]) -> Vec<Found> {
        let key_type = kind as i8;
        let coordinator_keys = keys.iter().map(|key| (*key).into()).collect();
        let several =
            FindCoordinatorRequest { key_type, coordinator_keys, ..FindCoordinatorRequest::default() };
        match self.send_any(&several).await {
            Ok(response) => {
                let entries: HashMap<&str, _> =
                    response.coordinators.iter().map(|it| (&*it.key, it)).collect();
                let found = keys.iter().map(|key| match entries.get(key) {
                    Some(it) => checked(key, it.error_code, it.error_message.as_deref(), it.node_id),
                    None => missing(key),
                });
                return found.collect();
            }
            // Before Kafka 3.0.
            Err(ClientError::UnsupportedVersion { .. }) => {}
            Err(error) => return vec![Err(error); keys.len()],
        }
        let mut found = Vec::with_capacity(keys.len());
        for keys in keys.chunks(PIPELINED_MAX) {
            found.extend(join_all(keys.iter().map(|key| self.request_coordinator(key_type, key))).await);
        }
        found
    }

    async fn request_coordinator(&self, key_type: i8, key: &str) -> Found {
        let request =
            FindCoordinatorRequest { key: key.into(), key_type, ..FindCoordinatorRequest::default() };
        let response = self.send_any(&request).await?;
        checked(key, response.error_code, response.error_message.as_deref(), response.node_id)
    }
}

fn checked(key: &str, code: i16, message: Option<&str>, node_id: i32) -> Found {
    ClientError::check(code, message, || format!("the coordinator of {key}")).map(|()| BrokerId(node_id))
}

fn missing(key: &str) -> Found {
    Err(ClientError::Invalid(format!("no response for {key}")))
}
