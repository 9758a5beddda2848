//! Waits until this broker has applied everything that was committed before a call began.
//!
//! The end of the log is requested in rounds. A caller waits for the first round that starts after it arrived, so any
//! number of callers need at most two requests to the leader.

use std::sync::Arc;
use std::time::Duration;

use model::{Offset, TopicPartition, Uuid};
use node::Node;
use node::topics::SCHEMAS;
use parking_lot::Mutex;
use supervisor::spawn_restarting;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::follower::{Follower, View};
use crate::leadership::Leadership;

/// Timeout of a request to the leader.
const ROUND_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause after a failed round.
const BACKOFF: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(crate) struct CatchUp {
    node: Arc<Node>,
    follower: Arc<Follower>,
    leadership: Arc<Leadership>,
    rounds: Mutex<Rounds>,
    /// The number and result of the last successful round.
    finished: watch::Sender<(u64, End)>,
    /// The latest end of the topic that this broker has reached. `None` if it has since failed to apply its own change in time.
    reached: Mutex<Option<(Uuid, Offset)>>,
}

#[derive(Debug, Default)]
struct Rounds {
    started: u64,
    /// The round that the latest caller waits for, and the latest deadline of any caller. Set while a task runs rounds.
    wanted: Option<(u64, Instant)>,
}

#[derive(Clone, Copy, Debug)]
enum End {
    NoTopic,
    At(Uuid, Offset),
}

impl CatchUp {
    pub(crate) fn new(node: &Arc<Node>, follower: &Arc<Follower>, leadership: &Arc<Leadership>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            follower: Arc::clone(follower),
            leadership: Arc::clone(leadership),
            rounds: Mutex::default(),
            finished: watch::Sender::new((0, End::NoTopic)),
            reached: Mutex::default(),
        })
    }

    /// Returns whether a view is as recent as following the leader makes it. One that was loaded from a replica, or
    /// from a leader that was just elected, may be much older.
    pub(crate) fn is_recent(&self, view: &View) -> bool {
        let reached = *self.reached.lock();
        let has_reached = reached.is_some_and(|(topic_id, end)| view.topic_id == topic_id && view.end >= end);
        view.topic_id.is_zero() || (has_reached && !self.follower.is_stalled())
    }

    /// Returns a view with everything that is committed now, or `None` if there is none by the deadline.
    pub(crate) async fn view(self: &Arc<Self>, deadline: Instant) -> Option<View> {
        self.follower.demand();
        match self.end(deadline).await? {
            End::NoTopic => self.follower.view(),
            End::At(topic_id, end) => {
                let view = self
                    .follower
                    .wait_for(deadline, |view| view.topic_id == topic_id && view.end >= end)
                    .await?;
                *self.reached.lock() = Some((topic_id, view.end));
                Some(view)
            }
        }
    }

    /// Waits until a committed change is applied here. If it is not by the deadline, later reads catch up first.
    pub(crate) async fn include(&self, (topic_id, end): (Uuid, Offset), deadline: Instant) {
        let view =
            self.follower.wait_for(deadline, |view| view.topic_id == topic_id && view.end >= end).await;
        *self.reached.lock() = view.map(|view| (view.topic_id, view.end));
    }

    async fn end(self: &Arc<Self>, deadline: Instant) -> Option<End> {
        let (round, is_running) = {
            let mut rounds = self.rounds.lock();
            let (round, until) =
                (rounds.started + 1, rounds.wanted.map_or(deadline, |(_, until)| until.max(deadline)));
            (round, rounds.wanted.replace((round, until)).is_some())
        };
        if !is_running {
            spawn_restarting("registry-catch-up", Arc::clone(self), Self::run_rounds);
        }
        let mut finished = self.finished.subscribe();
        let end =
            async { finished.wait_for(|(finished, _)| *finished >= round).await.ok().map(|result| result.1) };
        self.node.shutdown.run_until_cancelled(timeout_at(deadline, end)).await?.ok()?
    }

    async fn run_rounds(self: Arc<Self>) {
        while let Some(round) = self.next_round() {
            match self.request_end().await {
                Some(end) => self.finished.send_modify(|finished| *finished = (round, end)),
                None => sleep(BACKOFF).await,
            }
        }
    }

    /// Starts a round, unless no caller is waiting.
    fn next_round(&self) -> Option<u64> {
        let finished = self.finished.borrow().0;
        let mut rounds = self.rounds.lock();
        rounds.wanted = rounds.wanted.filter(|(round, until)| *round > finished && Instant::now() < *until);
        rounds.wanted?;
        rounds.started += 1;
        Some(rounds.started)
    }

    async fn request_end(&self) -> Option<End> {
        // Another broker may have just created the topic, or become its leader.
        if !self.leadership.confirm().await {
            return None;
        }
        let Some(topic_id) = self.node.image().topic(SCHEMAS).map(|topic| topic.id) else {
            return Some(End::NoTopic);
        };
        let ends = self.node.end_offsets.stable(vec![TopicPartition::new(SCHEMAS, 0)]);
        let end = timeout(ROUND_TIMEOUT, ends).await.ok()?.into_values().next()?.ok()?;
        Some(End::At(topic_id, end))
    }
}
