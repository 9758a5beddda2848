//! The data of the charts: throughput, latency and disk use of the cluster, a broker or a topic.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::StatusCode;
use chart_history::{Chart, DAY_MS, HOUR_MS, Report, Source, TOPICS_MAX};
use model::BrokerId;
use protocol::diagnostics::DiagnosticsRequest;
use serde_json::json;

use super::brokers::described;
use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::parameters::Parameters;
use crate::recorded::reports;
use crate::topology::Topology;
use crate::user::User;

const RANGES: [(&str, i64); 4] =
    [("15m", HOUR_MS / 4), ("1h", HOUR_MS), ("6h", 6 * HOUR_MS), ("24h", DAY_MS)];

/// The brokers and the topic that a chart covers.
struct Scope<'a> {
    topic: Option<&'a str>,
    /// The brokers to ask.
    alive: Vec<BrokerId>,
    /// The brokers without which the chart is incomplete.
    needed: BTreeSet<BrokerId>,
}

/// Returns the history of one broker, or else of the whole cluster.
pub(crate) async fn brokers(user: &User, only: Option<i32>, query: &Parameters) -> Result<Page, Failure> {
    let range_ms = range_ms(query)?;
    let mut registered = described(user).await?.brokers;
    registered.retain(|broker| only.is_none_or(|only| broker.broker_id == only));
    if let Some(id) = only.filter(|_| registered.is_empty()) {
        return Err(Failure::new(StatusCode::NOT_FOUND, format!("there is no broker {id}")));
    }
    let alive = registered.iter().filter(|broker| !broker.is_fenced).map(|broker| BrokerId(broker.broker_id));
    let needed = registered.iter().map(|broker| BrokerId(broker.broker_id)).collect();
    let scope = Scope { topic: None, alive: alive.collect(), needed };
    page(user, scope, range_ms).await
}

/// Returns a topic's history. Asks all brokers, because those without a replica may have had one earlier.
pub(crate) async fn topic(user: &User, name: &str, query: &Parameters) -> Result<Page, Failure> {
    let range_ms = range_ms(query)?;
    let topology = Topology::of(user, name).await?;
    let partitions = topology.topics.values().flat_map(|topic| topic.partitions.values());
    let needed = partitions.flat_map(|partition| &partition.replicas).map(|id| BrokerId(*id)).collect();
    page(user, Scope { topic: Some(name), alive: topology.brokers, needed }, range_ms).await
}

async fn page(user: &User, scope: Scope<'_>, range_ms: i64) -> Result<Page, Failure> {
    let names = scope.topic.into_iter().map(Into::into).collect();
    let request = DiagnosticsRequest {
        section: chart_history::SECTION.into(),
        names,
        range_ms,
        ..DiagnosticsRequest::default()
    };
    let mut answers: BTreeMap<BrokerId, Result<Report, String>> =
        scope.needed.iter().map(|broker| (*broker, Err("it is down".to_owned()))).collect();
    answers.extend(reports::<Report>(user, &scope.alive, &request).await);
    let now = user.now();
    let (mut sources, mut missing) = (Vec::new(), Missing::default());
    for (broker, report) in answers {
        let is_needed = scope.needed.contains(&broker);
        if is_needed && let Err(why) = &report {
            missing.add(format!("broker {}", broker.0), why);
        }
        sources.push(Source { broker: broker.0, is_needed, report: report.ok() });
    }
    let mut body = compute::run(move || json!(Chart::merge(&sources, range_ms, now))).await?;
    body["topics_max"] = TOPICS_MAX.into();
    Ok(Page::new(body, "", missing))
}

fn range_ms(query: &Parameters) -> Result<i64, Failure> {
    let name = query.get("range").unwrap_or("1h");
    let found = RANGES.iter().find(|(known, _)| *known == name).map(|(_, range_ms)| *range_ms);
    found.ok_or_else(|| Failure::bad(format!("range: \"{name:.40}\" is not one of 15m, 1h, 6h and 24h")))
}
