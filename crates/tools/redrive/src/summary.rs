//! The numbers of a redrive, and the sentences that report them.

use std::collections::BTreeMap;

use client::ClientError;
use client::text::count;

use crate::LetterBounds;

#[derive(Debug, Default)]
pub struct Summary {
    /// By topic, the jobs that become available again in place.
    pub in_place: BTreeMap<String, u64>,
    /// By topic, the jobs that are written again from their letters.
    pub written: BTreeMap<String, u64>,
    /// The jobs that the filter does not match.
    pub unmatched: u64,
    /// After a redrive, the failed jobs that still wait in their topics.
    pub left: u64,
    /// After a preview, the letters that it has read, if any is to be written again.
    pub letters: Option<LetterBounds>,
    /// The reason why a preview has skipped the letters.
    pub letters_error: Option<ClientError>,
    /// Whether `in_place` includes finished jobs.
    pub(crate) is_approximate: bool,
    /// The letters that have no copy of their job.
    pub(crate) without_copy: u64,
    /// The letters from a topic that the group does not read.
    pub(crate) without_topic: u64,
    /// The deleted jobs for which no letter was found.
    pub(crate) without_letter: u64,
    /// The jobs that compaction has removed.
    pub(crate) compacted: u64,
}

impl Summary {
    /// Returns the number of jobs that are sent back either way, by topic.
    #[must_use]
    pub fn jobs(&self) -> BTreeMap<&str, u64> {
        let mut jobs = BTreeMap::new();
        for (topic, count) in self.in_place.iter().chain(&self.written) {
            *jobs.entry(topic.as_str()).or_default() += count;
        }
        jobs
    }

    /// Returns a sentence that says why no job is sent back, unless some are.
    #[must_use]
    pub fn reason_for_none(&self) -> Option<String> {
        if !self.jobs().is_empty() {
            return None;
        }
        Some(match self.unmatched {
            0 if self.warnings().is_empty() && self.letters_error.is_none() => {
                "The group has no failed jobs.".to_owned()
            }
            0 => "No failed job can be sent back.".to_owned(),
            unmatched => format!(
                "The filter selects no job to send back. Failed jobs that do not match it: {}.",
                count(unmatched)
            ),
        })
    }

    /// Returns a sentence for each kind of job that cannot be sent back.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let reasons = [
            (self.without_letter, "no dead letter, after the topic has deleted them"),
            (
                self.without_copy,
                "no copy in the dead letter. That needs the group's errors.deadletterqueue.copy.record.enable=true",
            ),
            (self.compacted, "a newer record of their key, for which compaction has removed them"),
            (self.without_topic, "a topic that the group does not read"),
        ];
        let left = reasons.into_iter().filter(|(jobs, _)| *jobs > 0);
        left.map(|(jobs, reason)| format!("Jobs that cannot be sent back: {} with {reason}.", count(jobs)))
            .collect()
    }

    /// Discards the numbers of an incomplete scan of the letters.
    pub(crate) fn skip_letters(&mut self, error: ClientError) {
        self.written.clear();
        self.without_letter = 0;
        self.letters_error = Some(error);
    }
}
