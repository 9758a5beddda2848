//! Follows the progress of this broker's groups, so that `diagnosis` can judge them.
//!
//! A *round* samples every group, once a minute and when a tool asks. Only the histories and the order of the groups are kept; a report
//! is built when it is requested. All that is kept fits the budget's share for diagnosis (`memory.rs`).

mod events;
mod histories;
mod inspection;
mod last_errors;
mod memory;
mod pages;
mod samples;
mod topic_events;
mod unread;

use std::sync::Arc;

use chart_history::{FINE_STEP_MS, LAG_STEP_MS};
use diagnosis::progress::{Group, GroupSample, Question, Rank};
use diagnosis::timeline::{Event, Kind, Timelines};
use metadata::{MetadataDelta, MetadataImage};
use network::file_work;
use node::slot_timer::SlotTimer;
use node::{Node, clock};
use parking_lot::Mutex;
use supervisor::Task;
use timebase::Monotonic;

use crate::Groups;
use crate::lag::{Survey, Turns};
use histories::Histories;
use inspection::Inspector;
pub use inspection::{INSPECTION_SECTION, inspect};
pub use last_errors::{LAST_ERRORS_SECTION, last_errors};
pub(crate) use memory::{Memory, Part};
pub use pages::PageRequest;
pub(crate) use samples::Sampler;
use topic_events::TopicEvents;

/// A request reuses the last round for this many times its duration, which bounds the share of a core that requests can use.
const REUSE_FACTOR: i64 = 20;
/// The timeline of a group that does not exist is kept this long after its last event, because the group may be newer than the round.
const TIMELINE_GRACE_MS: i64 = 60_000;

#[derive(Debug)]
pub(crate) struct Progress {
    timer: SlotTimer,
    /// Paces the rounds while the charts are empty, so that a broker that has just started has a first point soon.
    first_timer: SlotTimer,
    /// Held during a round, which may wait for a disk or another broker. The other locks are held briefly, and one at a time.
    rounds: Mutex<Rounds>,
    histories: Mutex<Histories>,
    timelines: Mutex<Timelines>,
    topic_events: Mutex<TopicEvents>,
    latest: Mutex<Arc<Round>>,
    inspector: Inspector,
    pub(crate) memory: Memory,
}

#[derive(Debug, Default)]
struct Rounds {
    turns: Turns,
    reused_until: Monotonic,
}

/// What a round leaves for the reports.
#[derive(Debug, Default)]
struct Round {
    survey: Survey,
    /// The groups that are worth listing, the worst first.
    ranking: Vec<(Rank, Arc<str>)>,
    /// The number of groups with members that have no full history.
    unfollowed: usize,
    /// The topics in which a group has an offset or an assignment.
    read_topics: Vec<Arc<str>>,
}

impl Progress {
    pub(crate) fn new(node: &Node) -> Self {
        let memory = Memory::new(node.connections.budget());
        node.metrics.clients.limit_positions(memory.bytes_max(Part::FetchPositions));
        Self {
            timer: SlotTimer::new(LAG_STEP_MS, clock::now()),
            first_timer: SlotTimer::new(FINE_STEP_MS, clock::now()),
            rounds: Mutex::default(),
            histories: Mutex::new(Histories::new(memory.bytes_max(Part::Histories))),
            timelines: Mutex::new(Timelines::new(memory.bytes_max(Part::Timelines))),
            topic_events: Mutex::new(TopicEvents::new(memory.bytes_max(Part::TopicChanges))),
            latest: Mutex::default(),
            inspector: Inspector::new(node),
            memory,
        }
    }

    pub(crate) fn load(&self, image: &Arc<MetadataImage>) {
        self.topic_events.lock().load(image);
    }

    pub(crate) fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.topic_events.lock().apply(image, delta);
    }

    /// Takes in the latest events, and starts a round on a blocking thread if one is due and the last one has finished.
    pub(crate) fn tick(&self, groups: &Arc<Groups>) {
        events::record(groups, &self.timelines);
        let now = clock::now();
        let is_first_due = self.first_timer.is_due(now) && groups.lag_history.is_empty();
        if self.timer.is_due(now) || is_first_due {
            let groups = Arc::clone(groups);
            drop(file_work::begin(Task::restarted("lag-sampler"), move || {
                let progress = &groups.progress;
                if let Some(mut rounds) = progress.rounds.try_lock() {
                    let round = progress.run_round(&groups, &mut rounds);
                    progress
                        .memory
                        .set(Part::ChartTimestamps, groups.lag_history.record(&groups, &round.survey));
                }
            }));
        }
    }

    /// Runs a round, unless the last one is recent or another is running. May block.
    fn refresh(&self, groups: &Groups) {
        events::record(groups, &self.timelines);
        if let Some(mut rounds) = self.rounds.try_lock().filter(|it| clock::monotonic() >= it.reused_until) {
            self.run_round(groups, &mut rounds);
        }
    }

    /// Returns the states of a group's partitions as of the last round, without its timeline.
    pub(crate) fn report(&self, sample: &GroupSample) -> Group {
        self.histories.lock().report(sample)
    }

    fn run_round(&self, groups: &Groups, rounds: &mut Rounds) -> Arc<Round> {
        let started = clock::monotonic();
        last_errors::add(&groups.node, &self.inspector, &self.timelines);
        let survey = Survey::take(groups);
        let mut sampler = Sampler::new(groups, &survey);
        let mut ranking = Vec::new();
        let mut observe = |id: Arc<str>, sample: &GroupSample| {
            ranking.extend(self.observe(&id, sample).map(|rank| (rank, id)));
        };
        let mut waiting: Vec<(Arc<str>, GroupSample, Vec<Question>)> = Vec::new();
        rounds.turns.advance();
        self.histories.lock().begin_round();
        groups.coordinator.visit_groups(|group| {
            if group.is_dormant {
                return;
            }
            let id = Arc::clone(&group.group_id);
            let sample = sampler.sample(&survey.complete(group));
            let mut questions = self.histories.lock().questions(&sample);
            questions.retain(|_| rounds.turns.take());
            if questions.is_empty() { observe(id, &sample) } else { waiting.push((id, sample, questions)) }
        });
        self.inspector.answer(
            &groups.node,
            waiting.iter_mut().map(|(_, sample, questions)| (sample, &**questions)).collect(),
        );
        waiting.into_iter().for_each(|(id, sample, _)| observe(id, &sample));
        ranking.sort_unstable();
        ranking.truncate(self.memory.bytes_max(Part::Ranking) / size_of::<(Rank, Arc<str>)>());
        ranking.shrink_to_fit();
        self.memory.set(Part::Ranking, size_of_val(&*ranking));
        let read_topics = sampler.into_topics();
        let round = Arc::new(Round { survey, ranking, unfollowed: self.end_round(groups), read_topics });
        *self.latest.lock() = Arc::clone(&round);
        rounds.reused_until = started.plus_ms(REUSE_FACTOR * clock::monotonic().ms_since(started));
        round
    }

    /// Adds a sample to its group's history, and returns the group's rank.
    fn observe(&self, id: &Arc<str>, sample: &GroupSample) -> Option<Rank> {
        // Tests replay these lines through the rules.
        tracing::trace!(sample = serde_json::to_string(sample).ok(), "sampled a group");
        let jumps = self.histories.lock().observe(id, sample);
        let mut timelines = self.timelines.lock();
        for jump in jumps {
            timelines.add(id, Event { time_ms: clock::now().0, kind: Kind::Jumped(jump) });
        }
        timelines.confirm(id);
        drop(timelines);
        self.report(sample).rank()
    }

    /// Forgets the groups that are gone, and accounts for the memory. Returns the number of groups that are not followed.
    fn end_round(&self, groups: &Groups) -> usize {
        let (bytes, unfollowed) = self.histories.lock().end_round();
        self.memory.set(Part::Histories, bytes);
        self.timelines.lock().end_round(clock::now().0 - TIMELINE_GRACE_MS);
        self.memory.set(Part::Timelines, self.timelines.lock().bytes());
        self.memory.set(Part::TopicChanges, self.topic_events.lock().changes.bytes());
        self.memory.set(Part::FetchPositions, groups.node.metrics.clients.position_bytes());
        unfollowed
    }
}
