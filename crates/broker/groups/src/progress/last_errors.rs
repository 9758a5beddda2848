//! Adds to each departure the error that its client got just before. Any broker may have sent that error, so all are asked.

use diagnosis::clients::{Trouble, truncate};
use diagnosis::timeline::{Process, Timelines};
use futures_util::future::join_all;
use node::{Node, clock};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::inspection::{Inspector, QUERIES_MAX, parse_queries};
use crate::lag::wait_for;

/// The Diagnostics section between brokers. Each name is a `Query` in JSON, and the body lists a [`Trouble`] or null for each.
pub const LAST_ERRORS_SECTION: &str = "last-errors";

#[derive(Debug, Serialize, Deserialize)]
struct Query {
    group: String,
    consumer: Process,
    left_s_ago: u32,
}

/// Completes the departures since the last call. Blocks.
pub(super) fn add(node: &Node, inspector: &Inspector, timelines: &Mutex<Timelines>) {
    let departures = timelines.lock().take_departures(QUERIES_MAX);
    if departures.is_empty() {
        return;
    }
    let now_ms = clock::now().0;
    let queries = departures.iter().map(|(group, time_ms, consumer)| Query {
        group: truncate(group).to_owned(),
        consumer: consumer.clone(),
        left_s_ago: u32::try_from((now_ms - time_ms) / 1_000).unwrap_or(0),
    });
    let queries: Vec<Query> = queries.collect();
    let errors = Mutex::new(look_up(node, &queries));
    let image = node.image();
    let others =
        image.brokers().filter(|broker| !broker.fenced && broker.id != node.node_id).map(async |broker| {
            let answers: Option<Vec<Option<Trouble>>> =
                inspector.ask(node, broker.id, LAST_ERRORS_SECTION, &queries).await;
            for (known, answer) in errors.lock().iter_mut().zip(answers.unwrap_or_default()) {
                *known = known.take().into_iter().chain(answer).min_by_key(Trouble::last_error_order);
            }
        });
    let others: Vec<_> = others.collect();
    if !others.is_empty() {
        wait_for(node, join_all(others));
    }
    let errors = std::mem::take(&mut *errors.lock());
    let mut timelines = timelines.lock();
    for ((group, time_ms, consumer), error) in departures.iter().zip(errors) {
        if let Some(error) = error {
            timelines.add_last_error(group, *time_ms, consumer, &error);
        }
    }
}

/// Returns the body of [`LAST_ERRORS_SECTION`].
///
/// # Errors
/// A name is not a query.
pub fn last_errors(node: &Node, names: &[protocol::Str]) -> serde_json::Result<Vec<u8>> {
    serde_json::to_vec(&look_up(node, &parse_queries(names)?))
}

fn look_up(node: &Node, queries: &[Query]) -> Vec<Option<Trouble>> {
    let error = |Query { group, consumer, left_s_ago }: &Query| {
        node.metrics.clients.last_error(
            consumer.address.parse().ok()?,
            &consumer.client_id,
            group,
            *left_s_ago,
        )
    };
    queries.iter().map(error).collect()
}
