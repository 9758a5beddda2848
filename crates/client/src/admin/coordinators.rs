//! Sends requests about many groups or transactional IDs to their coordinators, in batches.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use futures_util::future::join_all;
use model::{BrokerId, ErrorCode};
use protocol::{Request, Str};

use super::Wait;
use crate::{ClientError, Cluster, CoordinatorKind, Target};

/// Keys in one request. The number is low because a group's entry in the response can have thousands of partitions.
const KEYS_PER_REQUEST: usize = 100;

/// A key's coordinator and its entry in the response. The entry may have an error code.
pub(super) type Found<E> = Result<(BrokerId, E), ClientError>;

/// An API that takes a list of groups or transactional IDs, and has an entry for each in its response.
pub(super) struct AtCoordinators<Q: Request, E> {
    pub(super) kind: CoordinatorKind,
    pub(super) version_max: i16,
    pub(super) request: fn(Vec<Str>) -> Q,
    pub(super) entries: fn(Q::Response) -> Vec<E>,
    /// Returns an entry's key and error code.
    pub(super) status: fn(&E) -> (Str, i16),
}

impl<Q: Request, E: Clone> AtCoordinators<Q, E> {
    /// Returns one result per key, in input order. Retries the keys whose coordinator has moved or is loading.
    pub(super) async fn ask(&self, cluster: &Cluster, keys: &[&str], wait: Wait) -> Vec<Found<E>> {
        let mut backoff = wait.backoff(cluster);
        let mut pending: Vec<&str> = keys.iter().copied().collect::<BTreeSet<_>>().into_iter().collect();
        let mut results: HashMap<&str, Found<E>> = HashMap::new();
        loop {
            let mut by_coordinator: BTreeMap<BrokerId, Vec<&str>> = BTreeMap::new();
            let coordinators = cluster.find_coordinators(self.kind, &pending).await;
            let mut retried = Vec::new();
            for (key, coordinator) in pending.into_iter().zip(coordinators) {
                match coordinator {
                    Ok(coordinator) => by_coordinator.entry(coordinator).or_default().push(key),
                    Err(error) => {
                        retried.extend(error.code().is_some_and(has_moved).then_some(key));
                        results.insert(key, Err(error));
                    }
                }
            }
            let mut asked = Vec::new();
            for (coordinator, keys) in &by_coordinator {
                asked.push(self.ask_one(cluster, *coordinator, keys, wait));
            }
            let responses = join_all(asked).await;
            for ((coordinator, keys), results_of_keys) in by_coordinator.into_iter().zip(responses) {
                for (key, found) in keys.into_iter().zip(results_of_keys) {
                    let is_retried = match &found {
                        Ok((_, entry)) => has_moved(ErrorCode::from_code((self.status)(entry).1)),
                        Err(ClientError::Unreachable { .. }) => {
                            wait == Wait::ForFailover || !cluster.has_broker(coordinator)
                        }
                        Err(_) => false,
                    };
                    if is_retried || found.as_ref().is_err_and(ClientError::is_of_network) {
                        cluster.forget(Target::Coordinator(self.kind, key));
                    }
                    retried.extend(is_retried.then_some(key));
                    results.insert(key, found);
                }
            }
            pending = retried;
            if pending.is_empty() || !backoff.allows_retry() {
                return keys
                    .iter()
                    .map(|key| results.get(key).cloned().unwrap_or_else(|| missing(key)))
                    .collect();
            }
            backoff.pause().await;
        }
    }

    /// Returns one result per key. After a request has failed, the remaining keys get its error.
    async fn ask_one(
        &self,
        cluster: &Cluster,
        coordinator: BrokerId,
        keys: &[&str],
        wait: Wait,
    ) -> Vec<Found<E>> {
        let mut results = Vec::with_capacity(keys.len());
        for batch in keys.chunks(KEYS_PER_REQUEST) {
            let request = (self.request)(batch.iter().map(|key| Str::from(*key)).collect());
            let response = match wait.send(cluster, coordinator, self.version_max, &request).await {
                Ok(response) => response,
                Err(error) => {
                    results.resize(keys.len(), Err(error));
                    break;
                }
            };
            let entries = (self.entries)(response).into_iter();
            let mut entries: HashMap<Str, E> =
                entries.map(|entry| ((self.status)(&entry).0, entry)).collect();
            for key in batch {
                let entry = entries.remove(&Str::from(*key));
                results.push(entry.map_or_else(|| missing(key), |entry| Ok((coordinator, entry))));
            }
        }
        results
    }
}

fn has_moved(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress | ErrorCode::CoordinatorNotAvailable
    )
}

fn missing<E>(key: &str) -> Found<E> {
    Err(ClientError::Invalid(format!("no response for {key}")))
}
