//! Concurrent requests to many brokers. A broker that is down causes only a short wait and is reported as
//! missing, so a page still shows the other brokers' data.

use std::fmt::Display;
use std::time::Duration;

use client::{Cluster, Topics};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::Request;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::user::User;

/// How long a page waits for one broker.
pub(crate) const BROKER_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of gaps that are listed individually.
const GAPS_MAX: usize = 20;

/// The data that a page could not get, with the reasons.
#[derive(Debug, Default)]
pub(crate) struct Missing {
    gaps: Vec<(String, String)>,
    more: usize,
}

impl Missing {
    /// Records a gap. Only the first reason for each `what` is kept.
    pub(crate) fn add(&mut self, what: impl Into<String>, why: impl Display) {
        let what = what.into();
        if self.has(&what) {
            return;
        }
        if self.gaps.len() == GAPS_MAX {
            self.more += 1;
        } else {
            self.gaps.push((what, why.to_string()));
        }
    }

    pub(crate) fn has_broker(&self, broker: BrokerId) -> bool {
        self.has(&name(broker))
    }

    fn has(&self, what: &str) -> bool {
        self.gaps.iter().any(|(known, _)| known == what)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.gaps.is_empty()
    }

    pub(crate) fn to_json(&self) -> Value {
        let gap = |(what, why): &(String, String)| json!({ "what": what, "why": why });
        let more = (self.more > 0).then(|| json!({ "what": format!("{} more", self.more), "why": "" }));
        self.gaps.iter().map(gap).chain(more).collect()
    }
}

fn name(broker: BrokerId) -> String {
    format!("broker {}", broker.0)
}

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_data_is_deduplicated_and_capped() {
        let mut missing = Missing::default();
        for _ in 0..2 {
            missing.add("broker 2", "gone");
        }
        assert_eq!(missing.to_json(), json!([{ "what": "broker 2", "why": "gone" }]));
        for partition in 0..30 {
            missing.add(format!("orders-{partition}"), "no leader");
        }
        let told = missing.to_json();
        assert_eq!(told.as_array().unwrap().len(), GAPS_MAX + 1);
        assert_eq!(told[GAPS_MAX]["what"], "11 more");
    }
}
