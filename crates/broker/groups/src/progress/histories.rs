//! The histories of this broker's groups, within a memory limit.
//!
//! Groups with members come first. The others may fill only a part of the limit, and are cut back in the next round if more is in use:
//!
//! | Group | Its detail is kept while the memory in use is below |
//! |---|---|
//! | Without members, but has committed recently: all partitions | a half |
//! | Never seen running: a summary | three quarters |
//! | With members: all partitions. Seen running: a summary | the limit |

use std::collections::HashMap;
use std::sync::Arc;

use diagnosis::progress::{Detail, Group, GroupHistory, GroupSample, Question};
use diagnosis::timeline::Jump;

#[derive(Debug)]
pub(super) struct Histories {
    groups: HashMap<Arc<str>, Entry>,
    bytes: usize,
    bytes_max: usize,
    /// The groups with members in this round that lack a full history.
    unfollowed: usize,
}

#[derive(Debug)]
struct Entry {
    history: Box<GroupHistory>,
    /// Whether this round has sampled the group.
    is_current: bool,
}

impl Histories {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { groups: HashMap::new(), bytes: 0, bytes_max, unfollowed: 0 }
    }

    pub(super) fn begin_round(&mut self) {
        self.unfollowed = 0;
    }

    /// Forgets the groups that the round has not sampled. Returns the memory in use, and the number of groups that are not followed.
    pub(super) fn end_round(&mut self) -> (usize, usize) {
        self.groups.retain(|_, entry| std::mem::take(&mut entry.is_current));
        self.groups.shrink_to(2 * self.groups.len());
        self.bytes = self.groups.values().map(|entry| entry.history.bytes()).sum();
        (self.bytes, self.unfollowed)
    }

    pub(super) fn questions(&self, sample: &GroupSample) -> Vec<Question> {
        self.with_history(sample, |history| history.questions(sample))
    }

    pub(super) fn report(&self, sample: &GroupSample) -> Group {
        self.with_history(sample, |history| history.report(sample))
    }

    pub(super) fn observe(&mut self, id: &Arc<str>, sample: &GroupSample) -> Vec<Jump> {
        let known = self.groups.remove(id).map(|entry| entry.history);
        self.bytes -= known.as_ref().map_or(0, |history| history.bytes());
        let mut history = known.unwrap_or_default();
        let detail = self.affordable_detail(&history, sample);
        self.unfollowed += usize::from(sample.has_members && detail != Some(Detail::All));
        let Some(detail) = detail else { return Vec::new() };
        let jumps = history.observe(sample, detail);
        self.bytes += history.bytes();
        self.groups.insert(Arc::clone(id), Entry { history, is_current: true });
        jumps
    }

    fn affordable_detail(&self, history: &GroupHistory, sample: &GroupSample) -> Option<Detail> {
        let fits = |detail, quarters: usize| {
            self.bytes + GroupHistory::bytes_for(sample, detail) <= self.bytes_max / 4 * quarters
        };
        let wanted = history.wanted_detail(sample)?;
        if wanted == Detail::All && fits(Detail::All, if sample.has_members { 4 } else { 2 }) {
            return Some(Detail::All);
        }
        // One partition says too little about a consumer that takes its partitions in turn.
        let is_useful = !sample.has_members && !history.is_running(sample);
        (is_useful && fits(Detail::Summary, if history.has_seen_consumer() { 4 } else { 3 }))
            .then_some(Detail::Summary)
    }

    fn with_history<T>(&self, sample: &GroupSample, read: impl FnOnce(&GroupHistory) -> T) -> T {
        match self.groups.get(&*sample.id) {
            Some(entry) => read(&entry.history),
            None => read(&GroupHistory::default()),
        }
    }
}

#[cfg(test)]
mod tests {
    use diagnosis::progress::{PartitionSample, TopicSample};

    use super::*;

    fn sample(id: &str, has_members: bool) -> GroupSample {
        let partition = |index| PartitionSample {
            index,
            log: Some(0..9),
            committed: Some(1),
            ..PartitionSample::default()
        };
        let topic = TopicSample {
            is_subscribed: true,
            partitions: (0..50).map(partition).collect(),
            ..TopicSample::default()
        };
        GroupSample {
            id: id.to_owned(),
            has_members,
            committed_ms_ago: Some(0),
            topics: vec![topic],
            ..GroupSample::default()
        }
    }

    #[test]
    fn leftover_groups_stay_within_the_limit_and_leave_room_for_running_ones() {
        let mut histories = Histories::new(1 << 20);
        let mut round = |running: usize| {
            histories.begin_round();
            for number in 0..3_000 + running {
                let id: Arc<str> = number.to_string().into();
                histories.observe(&id, &sample(&id, number >= 3_000));
                assert!(histories.bytes <= 1 << 20);
            }
            histories.end_round().1
        };
        assert_eq!([0, 5, 5].map(&mut round), [0; 3]);
        assert!(round(100) > 0, "groups that do not fit are counted");
    }
}
