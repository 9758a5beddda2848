//! Live tail: streams new records as server-sent events.
//!
//! ```text
//! data: {"messages": […], "passed": 0, "topic_id": "…", "at": {"0": 12}, "behind": 0, "held_back": 0, "missing": […]}
//! ```
//! `at` has the positions that have changed. A tail that is given them and `topic_id` as parameters continues without a gap.
//! `missing` has what is unavailable at the moment and, marked `is_final`, the records that this tail will never show.
//!
//! Each tail has its own connections, and ends when its browser disconnects or its user's session ends.

mod newest;
mod partitions;

use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use futures_util::stream;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::answer::Failure;
use crate::compute;
use crate::events::{self, KEEP_ALIVE, KEEP_ALIVE_INTERVAL, event};
use crate::missing::Missing;
use crate::offsets::stable_ends;
use crate::parameters::Parameters;
use crate::reading::Filter;
use crate::reading::positions::{self, Positions};
use crate::topology::Topology;
use crate::user::User;
use newest::Newest;
use partitions::{Partitions, Selection, UNKNOWN, selected};

/// Interval between refreshes of partitions and leaders.
const METADATA_REFRESH_INTERVAL: Duration = Duration::from_secs(30);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);
/// Minimum interval between events that have no rows, but only new positions or counts.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

struct Tail {
    user: Weak<User>,
    partitions: Partitions,
    refresh_due: Instant,
    last_sent: Instant,
    /// The positions and the status that the browser has.
    sent_positions: Positions,
    sent_status: Value,
}

#[derive(Serialize)]
struct Event<'a> {
    messages: Option<Box<RawValue>>,
    passed: i64,
    at: Positions,
    #[serde(flatten)]
    status: &'a Value,
}

/// Returns the positions from which a tail shows every record that cannot be read yet.
pub(crate) async fn start_positions(
    user: &User,
    topology: &Topology,
    topic: &str,
    partition: Option<i32>,
    missing: &mut Missing,
) -> Positions {
    let mut positions: Positions =
        selected(topology, topic, partition).map(|index| (index, UNKNOWN)).collect();
    let ends = stable_ends(user, topology, topic, positions.keys().copied().collect(), missing).await;
    positions.extend(ends);
    positions
}

/// Starts a tail at the parameter `at`, or else at the current end of the topic.
pub(crate) async fn follow(user: &Arc<User>, topic: &str, query: &Parameters) -> Result<Response, Failure> {
    if query.get("sql").is_some() {
        return Err(Failure::bad("the live tail takes text or a filter; for SQL, use ottla sql --follow"));
    }
    let conditions = query.clone();
    let filter = compute::run(move || Filter::of(&conditions)).await??;
    let partition = query.number("partition")?;
    let topology = Topology::of(user, topic).await?;
    let mut missing = Missing::default();
    let positions = match positions::parse(query)? {
        Some(positions) => positions,
        None => start_positions(user, &topology, topic, partition, &mut missing).await,
    };
    let topic_id = query.get("topic_id").map(str::parse).transpose();
    let topic_id = topic_id.map_err(|_| Failure::bad("topic_id is not the id of a topic"))?;
    let selection = Selection { topic: topic.into(), partition, filter };
    let mut tail = Box::new(Tail {
        user: Arc::downgrade(user),
        partitions: Partitions::new(user, selection, topic_id.unwrap_or(topology.id(topic)), positions),
        refresh_due: Instant::now() + METADATA_REFRESH_INTERVAL,
        last_sent: Instant::now(),
        sent_positions: Positions::new(),
        sent_status: Value::Null,
    });
    tail.partitions.refresh(user, &mut missing).await?;
    let first = tail.event(Newest::default(), tail.status(missing));
    let events = stream::unfold((Some(first), tail), |(first, mut tail)| async move {
        let (event, tail) = match first {
            Some(first) => (Some(first), tail),
            None => compute::drive(Box::pin(async move { (tail.next().await, tail) })).await.ok()?,
        };
        Some((Ok::<_, std::convert::Infallible>(event?), (None, tail)))
    });
    Ok(events::respond(Body::from_stream(events)))
}

impl Tail {
    /// Waits for the next event. Returns `None` once the user's session has ended.
    async fn next(&mut self) -> Option<String> {
        loop {
            let user = self.current_user()?;
            let mut missing = Missing::default();
            if Instant::now() >= self.refresh_due {
                self.refresh_due = Instant::now() + METADATA_REFRESH_INTERVAL;
                if let Err(error) = self.partitions.refresh(&user, &mut missing).await {
                    missing.add(&*self.partitions.selection.topic, error);
                }
            }
            drop(user);
            let newest = self.partitions.read(&mut missing).await;
            // Without partitions there is no fetch to wait for, so pause to avoid spinning.
            if !missing.is_empty() || self.sent_positions.is_empty() {
                sleep(PAUSE_AFTER_FAILURE).await;
                // Leaders may have moved.
                self.refresh_due = Instant::now();
            }
            // The session may have ended in the meantime.
            self.current_user()?;
            let status = self.status(missing);
            let has_changed =
                status != self.sent_status || self.partitions.positions() != self.sent_positions;
            if !newest.is_empty() || has_changed && self.last_sent.elapsed() >= PROGRESS_INTERVAL {
                return Some(self.event(newest, status));
            }
            if self.last_sent.elapsed() > KEEP_ALIVE_INTERVAL {
                self.last_sent = Instant::now();
                return Some(KEEP_ALIVE.to_owned());
            }
        }
    }

    fn current_user(&self) -> Option<Arc<User>> {
        self.user.upgrade().filter(|user| user.check().is_ok())
    }

    fn status(&self, mut missing: Missing) -> Value {
        let filter = &self.partitions.selection.filter;
        filter.add_unknown_field(&mut missing);
        // The filter's count grows, so it is not added to the lasting list, which keeps only a first reason.
        let mut unreadable = Missing::default();
        filter.add_omitted(&mut unreadable);
        let omitted = unreadable.entries().chain(self.partitions.omitted.entries()).map(|mut gap| {
            gap["is_final"] = true.into();
            gap
        });
        json!({
            "topic_id": self.partitions.topic_id.to_string(),
            "behind": self.partitions.behind(),
            "held_back": self.partitions.held_back(),
            "missing": missing.entries().chain(omitted).collect::<Value>(),
        })
    }

    fn event(&mut self, newest: Newest, status: Value) -> String {
        let before = std::mem::replace(&mut self.sent_positions, self.partitions.positions());
        let mut at = self.sent_positions.clone();
        at.retain(|index, offset| before.get(index) != Some(offset));
        self.sent_status = status;
        self.last_sent = Instant::now();
        let passed = newest.passed;
        let messages = RawValue::from_string(newest.into_json()).ok();
        event(&Event { messages, passed, at, status: &self.sent_status })
    }
}
