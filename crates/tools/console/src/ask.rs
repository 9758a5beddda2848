//! Concurrent requests to many brokers. A broker that is down causes only a short wait and is reported as
//! missing, so a page still shows the other brokers' data.

use std::time::Duration;

use client::{Cluster, Topics};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::Request;
use tokio::time::timeout;

use crate::missing::{Missing, name};
use crate::user::User;

/// How long a page waits for one broker.
pub(crate) const BROKER_TIMEOUT: Duration = Duration::from_secs(3);

/// Sends each request to its broker and returns the responses that arrive in time. Skips brokers that are
/// already missing, so a broker that is down costs a page [`BROKER_TIMEOUT`] only once.
pub(crate) async fn each<Q: Request>(
    user: &User,
    requests: Vec<(BrokerId, Q)>,
    missing: &mut Missing,
) -> Vec<(BrokerId, Q::Response)> {
    each_on(&user.cluster, requests, name, missing).await
}

/// Like [`each`], with other connections. `gap` names the data that is missing if a broker does not respond.
pub(crate) async fn each_on<Q: Request>(
    cluster: &Cluster,
    requests: Vec<(BrokerId, Q)>,
    gap: fn(BrokerId) -> String,
    missing: &mut Missing,
) -> Vec<(BrokerId, Q::Response)> {
    let awaited = requests.iter().filter(|(broker, _)| !missing.has_broker(*broker));
    let requested: Vec<_> = awaited
        .map(|(broker, request)| async move {
            let answered = timeout(BROKER_TIMEOUT, cluster.send_to(*broker, request)).await;
            (*broker, answered)
        })
        .collect();
    let (count, mut answers) = (requested.len(), Vec::with_capacity(requests.len()));
    for (broker, answered) in join_all(requested).await {
        let name = gap(broker);
        match answered {
            Ok(Ok(response)) => answers.push((broker, response)),
            Ok(Err(error)) => missing.add(name, error),
            Err(_) => missing.add(name, format!("no response within {} s", BROKER_TIMEOUT.as_secs())),
        }
    }
    if answers.len() < count {
        // Refresh metadata, so that the next request finds a broker that restarted at another address.
        drop(timeout(BROKER_TIMEOUT, cluster.metadata(Topics::None)).await);
    }
    answers
}

/// Sends the same request to all `brokers`.
pub(crate) async fn all<Q: Request + Clone>(
    user: &User,
    brokers: &[BrokerId],
    request: &Q,
    missing: &mut Missing,
) -> Vec<(BrokerId, Q::Response)> {
    each(user, brokers.iter().map(|broker| (*broker, request.clone())).collect(), missing).await
}
