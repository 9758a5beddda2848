//! Fans a request out to several brokers.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use futures_util::future::join_all;
use model::{BrokerId, ErrorCode};
use protocol::Request;

use super::Wait;
use crate::error::is_leader_change;
use crate::{ClientError, Cluster, Topics};

/// Partitions that one request names. A broker limits the memory of a decoded request, to 512 KiB at the least.
pub(super) const PARTITIONS_PER_REQUEST: usize = 2_000;
/// Changes in one request to the controller, which refuses more than 10,000, or 8 MiB of metadata records.
pub(super) const CHANGES_PER_REQUEST: usize = 1_000;

/// Sends the same request to every broker.
///
/// # Errors
/// The list of brokers cannot be fetched.
pub async fn on_all_brokers<Q: Request>(
    cluster: &Cluster,
    request: &Q,
) -> Result<Vec<(BrokerId, Result<Q::Response, ClientError>)>, ClientError> {
    let brokers = cluster.metadata(Topics::None).await?.brokers;
    let asked = brokers.iter().map(|broker| async { (broker.id, cluster.send_to(broker.id, request).await) });
    Ok(join_all(asked).await)
}

/// Groups the entries of a request by their topic.
pub(crate) fn by_topic<'a, T>(entries: impl IntoIterator<Item = (&'a str, T)>) -> BTreeMap<&'a str, Vec<T>> {
    let mut topics: BTreeMap<&str, Vec<T>> = BTreeMap::new();
    for (topic, entry) in entries {
        topics.entry(topic).or_default().push(entry);
    }
    topics
}

/// The entries of a response by topic and partition.
pub(crate) type Entries<'a, T> = HashMap<(&'a str, i32), &'a T>;

/// An operation that is sent to partition leaders. Defines how to build its request and read its response.
pub(crate) trait AtLeaders {
    type Item;
    type Request: Request;
    /// The part of the response that is about one partition.
    type Entry;
    type Answer;

    fn partition(item: &Self::Item) -> (&str, i32);
    fn request(&self, items: &[&Self::Item]) -> Self::Request;
    /// Indexes the response to the request for `items`.
    fn entries<'a>(
        response: &'a <Self::Request as Request>::Response,
        items: &[&'a Self::Item],
    ) -> Entries<'a, Self::Entry>;
    fn answer(entry: &Self::Entry, item: &Self::Item) -> Result<Self::Answer, ClientError>;

    /// Returns the result for an item that the response leaves out, unless that is an error.
    fn omitted(_: &<Self::Request as Request>::Response, _: &Self::Item) -> Option<Self::Answer> {
        None
    }

    /// Returns whether the item is safe to retry. A leader may have applied it before losing leadership, and
    /// report only the loss.
    fn may_repeat(_: &Self::Item) -> bool {
        true
    }

    /// Returns one result per item, in input order. Retries with fresh metadata if a leader has changed or is
    /// not ready yet.
    async fn ask(&self, cluster: &Cluster, items: &[Self::Item]) -> Vec<Result<Self::Answer, ClientError>> {
        self.ask_with(cluster, items, Wait::ForFailover).await
    }

    async fn ask_with(
        &self,
        cluster: &Cluster,
        items: &[Self::Item],
        wait: Wait,
    ) -> Vec<Result<Self::Answer, ClientError>> {
        let mut backoff = wait.backoff(cluster);
        let mut answers: Vec<Option<_>> = items.iter().map(|_| None).collect();
        // Brokers that let a request time out, which is not waited for twice.
        let mut silent: HashMap<BrokerId, ClientError> = HashMap::new();
        // Leaders that could not be reached. The cached metadata may be outdated, so their items are retried once.
        let mut unreachable: HashSet<BrokerId> = HashSet::new();
        loop {
            // A broker rejects a request that names a partition twice.
            let mut named = HashSet::new();
            let next: Vec<usize> = (0..items.len())
                .filter(|at| answers[*at].is_none() && named.insert(Self::partition(&items[*at])))
                .collect();
            if next.is_empty() {
                return answers.into_iter().flatten().collect();
            }
            let partitions: Vec<(&str, i32)> = next.iter().map(|at| Self::partition(&items[*at])).collect();
            let leaders = leaders(cluster, &partitions).await;
            let mut by_leader: BTreeMap<BrokerId, Vec<usize>> = BTreeMap::new();
            let (mut outdated, mut is_retried) = (BTreeSet::new(), false);
            for (at, leader) in next.into_iter().zip(leaders) {
                match leader {
                    Ok(leader) if silent.contains_key(&leader) => {
                        answers[at] = silent.get(&leader).cloned().map(Err);
                    }
                    Ok(leader) => by_leader.entry(leader).or_default().push(at),
                    Err(error)
                        if error.code() == Some(ErrorCode::LeaderNotAvailable)
                            && wait == Wait::ForFailover
                            && backoff.allows_retry() =>
                    {
                        outdated.insert(Self::partition(&items[at]).0);
                        is_retried = true;
                    }
                    Err(error) => answers[at] = Some(Err(error)),
                }
            }
            let mut asked = Vec::new();
            for (leader, which) in &by_leader {
                let picked: Vec<&Self::Item> = which.iter().map(|at| &items[*at]).collect();
                asked.push(self.ask_leader(cluster, *leader, picked, wait));
            }
            let responses = join_all(asked).await;
            for ((leader, which), response) in by_leader.into_iter().zip(responses) {
                let is_first_failure = response.iter().any(is_unsent) && unreachable.insert(leader);
                for (at, answer) in which.into_iter().zip(response) {
                    let error = answer.as_ref().err();
                    let is_elsewhere = error.and_then(ClientError::code).is_some_and(is_leader_change);
                    if is_elsewhere || error.is_some_and(|error| error.code().is_none()) {
                        outdated.insert(Self::partition(&items[at]).0);
                    }
                    if let Some(error @ ClientError::TimedOut { .. }) = error {
                        silent.entry(leader).or_insert_with(|| error.clone());
                    }
                    let may_retry = (is_elsewhere && Self::may_repeat(&items[at]))
                        || (is_first_failure && is_unsent(&answer));
                    if may_retry && backoff.allows_retry() {
                        is_retried = true;
                    } else {
                        answers[at] = Some(answer);
                    }
                }
            }
            for topic in outdated {
                cluster.forget_topic(topic);
            }
            if is_retried {
                backoff.pause().await;
            }
        }
    }

    /// Returns one result per item. After a request has failed, the remaining items get its error.
    async fn ask_leader(
        &self,
        cluster: &Cluster,
        leader: BrokerId,
        items: Vec<&Self::Item>,
        wait: Wait,
    ) -> Vec<Result<Self::Answer, ClientError>> {
        let mut answers = Vec::with_capacity(items.len());
        for batch in items.chunks(PARTITIONS_PER_REQUEST) {
            let response = match wait.send(cluster, leader, i16::MAX, &self.request(batch)).await {
                Ok(response) => response,
                Err(error) => {
                    answers.resize_with(items.len(), || Err(error.clone()));
                    break;
                }
            };
            let entries = Self::entries(&response, batch);
            for item in batch {
                let (topic, partition) = Self::partition(item);
                answers.push(match entries.get(&(topic, partition)) {
                    Some(entry) => Self::answer(entry, item),
                    None => Self::omitted(&response, item)
                        .ok_or_else(|| ClientError::Invalid(format!("no response for {topic}-{partition}"))),
                });
            }
        }
        answers
    }
}

fn is_unsent<T>(answer: &Result<T, ClientError>) -> bool {
    matches!(answer, Err(ClientError::Unreachable { .. }))
}

/// Returns the current leader of each partition. Topics that are not cached are fetched together.
async fn leaders(cluster: &Cluster, partitions: &[(&str, i32)]) -> Vec<Result<BrokerId, ClientError>> {
    let topics: Vec<&str> = partitions.iter().map(|(topic, _)| *topic).collect();
    let errors = cluster.load_topics(&topics).await;
    let mut leaders = Vec::with_capacity(partitions.len());
    for (topic, partition) in partitions {
        leaders.push(match errors.get(*topic) {
            Some(error) => Err(error.clone()),
            None => cluster.current_leader(topic, *partition).await,
        });
    }
    leaders
}

type Keyed<K, T> = Vec<(K, Result<T, ClientError>)>;

/// Adds the results of one of an operation's requests to `answers`. If a later request fails as a whole, its `keys` get the error, so
/// that the changes of the earlier ones are still reported.
pub(super) fn add_batch<K, T>(
    answers: &mut Keyed<K, T>,
    batch: Result<Keyed<K, T>, ClientError>,
    keys: impl Iterator<Item = K>,
) -> Result<(), ClientError> {
    match batch {
        Ok(batch) => answers.extend(batch),
        Err(error) if answers.is_empty() => return Err(error),
        Err(error) => answers.extend(keys.map(|key| (key, Err(error.clone())))),
    }
    Ok(())
}

#[test]
fn a_failed_request_does_not_hide_earlier_changes() {
    let error = ClientError::Invalid("lost".to_owned());
    let mut answers = Vec::new();
    assert_eq!(add_batch(&mut answers, Err(error.clone()), ["a"].into_iter()), Err(error.clone()));
    add_batch(&mut answers, Ok(vec![("a", Ok(()))]), ["a"].into_iter()).unwrap();
    add_batch(&mut answers, Err(error.clone()), ["b"].into_iter()).unwrap();
    assert_eq!(answers, [("a", Ok(())), ("b", Err(error))]);
}
