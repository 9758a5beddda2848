//! Fans a request out to several brokers.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use futures_util::future::join_all;
use model::BrokerId;
use protocol::Request;
use tokio::time::Instant;

use crate::error::is_leader_change;
use crate::{ClientError, Cluster, Topics};

const PAUSE: Duration = Duration::from_millis(50);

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
pub(super) fn by_topic<'a, T>(entries: impl IntoIterator<Item = (&'a str, T)>) -> BTreeMap<&'a str, Vec<T>> {
    let mut topics: BTreeMap<&str, Vec<T>> = BTreeMap::new();
    for (topic, entry) in entries {
        topics.entry(topic).or_default().push(entry);
    }
    topics
}

/// An operation that is sent to partition leaders. Defines how to build its request and read its response.
pub(super) trait AtLeaders {
    type Item;
    type Request: Request;
    type Answer;

    fn partition(item: &Self::Item) -> (&str, i32);
    fn request(&self, items: &[&Self::Item]) -> Self::Request;
    /// Extracts the item's result. Returns `None` if the response does not mention it.
    fn answer(
        response: &<Self::Request as Request>::Response,
        item: &Self::Item,
    ) -> Option<Result<Self::Answer, ClientError>>;

    /// Returns whether the item is safe to retry. A leader may have applied it before losing leadership, and
    /// report only the loss.
    fn may_repeat(_: &Self::Item) -> bool {
        true
    }

    /// Returns one result per item, in input order. Retries with fresh metadata if a leader has changed or is
    /// not ready yet.
    async fn ask(&self, cluster: &Cluster, items: &[Self::Item]) -> Vec<Result<Self::Answer, ClientError>> {
        let deadline = Instant::now() + cluster.options().request_timeout;
        let mut answers: Vec<Option<_>> = items.iter().map(|_| None).collect();
        loop {
            let mut by_leader: BTreeMap<BrokerId, Vec<usize>> = BTreeMap::new();
            // A broker rejects a request that names a partition twice.
            let mut named = HashSet::new();
            let mut is_next =
                |at: &usize| answers[*at].is_none() && named.insert(Self::partition(&items[*at]));
            let next: Vec<usize> = (0..items.len()).filter(&mut is_next).collect();
            for at in next {
                let (topic, partition) = Self::partition(&items[at]);
                match cluster.leader(topic, partition).await {
                    Ok(leader) => by_leader.entry(leader).or_default().push(at),
                    Err(error) => answers[at] = Some(Err(error)),
                }
            }
            if by_leader.is_empty() {
                return answers.into_iter().flatten().collect();
            }
            let asked = by_leader.into_iter().map(|(leader, which)| async move {
                let picked: Vec<&Self::Item> = which.iter().map(|at| &items[*at]).collect();
                (cluster.send_to(leader, &self.request(&picked)).await, which)
            });
            let mut is_early = false;
            for (response, which) in join_all(asked).await {
                for at in which {
                    let (topic, partition) = Self::partition(&items[at]);
                    let missing =
                        || Err(ClientError::Invalid(format!("no response for {topic}-{partition}")));
                    let answer = match &response {
                        Ok(response) => Self::answer(response, &items[at]).unwrap_or_else(missing),
                        Err(error) => Err(error.clone()),
                    };
                    let is_elsewhere =
                        answer.as_ref().err().and_then(ClientError::code).is_some_and(is_leader_change);
                    if is_elsewhere && Self::may_repeat(&items[at]) && Instant::now() < deadline {
                        cluster.forget_topic(topic);
                        is_early = true;
                    } else {
                        answers[at] = Some(answer);
                    }
                }
            }
            if is_early {
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}
