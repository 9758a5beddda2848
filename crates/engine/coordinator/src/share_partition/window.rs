//! The window of in-flight offsets, stored as runs.

use std::collections::BTreeMap;
use std::ops::Range;

use super::run::{Run, State};

/// Contiguous runs from the start to the end offset. Offsets are plain numbers here.
#[derive(Debug)]
pub(super) struct Window {
    start: i64,
    end: i64,
    /// Keyed by first offset. A run ends where the next one begins.
    runs: BTreeMap<i64, Run>,
}

impl Window {
    pub(super) fn new(start: i64) -> Self {
        Self { start, end: start, runs: BTreeMap::new() }
    }

    pub(super) fn start(&self) -> i64 {
        self.start
    }

    pub(super) fn end(&self) -> i64 {
        self.end
    }

    pub(super) fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// Returns each run with its first offset.
    pub(super) fn runs(&self) -> impl Iterator<Item = (i64, &Run)> {
        self.runs.iter().map(|(first, run)| (*first, run))
    }

    /// Returns the runs that overlap `range`, clipped to it.
    pub(super) fn within(&self, range: Range<i64>) -> impl Iterator<Item = (Range<i64>, &Run)> {
        let begin = self.runs.range(..=range.start).next_back().map_or(range.start, |(first, _)| *first);
        let mut runs = self.runs.range(begin..range.end.max(begin)).peekable();
        std::iter::from_fn(move || {
            let (first, run) = runs.next()?;
            let end = runs.peek().map_or_else(|| self.end_of(*first), |(next, _)| **next);
            Some(((*first).max(range.start)..end.min(range.end), run))
        })
        .filter(|(range, _)| !range.is_empty())
    }

    /// Returns the range of the run that begins at `first`.
    pub(super) fn run_at(&self, first: i64) -> Option<Range<i64>> {
        self.runs.contains_key(&first).then(|| first..self.end_of(first))
    }

    /// Returns the range of the finished run that contains `offset`.
    pub(super) fn done_around(&self, offset: i64) -> Option<Range<i64>> {
        let (first, run) = self.runs.range(..=offset).next_back()?;
        (run.state == State::Done && offset < self.end).then(|| *first..self.end_of(*first))
    }

    pub(super) fn unfinished(&self) -> i64 {
        let unfinished = self.within(self.start..self.end).filter(|(_, run)| run.state != State::Done);
        unfinished.map(|(range, _)| range.end - range.start).sum()
    }

    fn end_of(&self, first: i64) -> i64 {
        self.runs.range(first + 1..).next().map_or(self.end, |(next, _)| *next)
    }

    /// Extends the window to `end`, filling the new offsets with `run`.
    pub(super) fn extend(&mut self, end: i64, run: Run) {
        if end <= self.end {
            return;
        }
        let is_like_the_last = self.runs.last_key_value().is_some_and(|(_, last)| *last == run);
        if !is_like_the_last {
            self.runs.insert(self.end, run);
        }
        self.end = end;
    }

    /// Applies `change` to each run within `range`, then merges equal neighbours.
    pub(super) fn change(&mut self, range: Range<i64>, mut change: impl FnMut(Range<i64>, &mut Run)) {
        let range = range.start.max(self.start)..range.end.min(self.end);
        if range.is_empty() {
            return;
        }
        self.split_at(range.start);
        self.split_at(range.end);
        let firsts: Vec<i64> = self.runs.range(range.clone()).map(|(first, _)| *first).collect();
        let ends = firsts.iter().skip(1).copied().chain([range.end]);
        for (first, end) in firsts.iter().copied().zip(ends) {
            if let Some(run) = self.runs.get_mut(&first) {
                change(first..end, run);
            }
        }
        for first in firsts.into_iter().chain([range.end]) {
            let mut until_here = self.runs.range(..=first).rev();
            if let (Some((at, run)), Some((_, before))) = (until_here.next(), until_here.next())
                && *at == first
                && run == before
            {
                self.runs.remove(&first);
            }
        }
    }

    /// Ensures that a run begins at `offset`, unless that is the end.
    fn split_at(&mut self, offset: i64) {
        if offset < self.end
            && let Some((first, run)) = self.runs.range(..=offset).next_back()
            && *first < offset
        {
            let run = run.clone();
            self.runs.insert(offset, run);
        }
    }

    /// Drops all state before `offset`. If that is past the end, the window becomes empty at `offset`.
    pub(super) fn drop_before(&mut self, offset: i64) {
        if offset <= self.start {
            return;
        }
        self.split_at(offset);
        self.runs = self.runs.split_off(&offset);
        self.start = offset;
        self.end = self.end.max(offset);
    }

    /// Moves the start back to `offset`. The offsets that this adds are finished.
    pub(super) fn rewind(&mut self, offset: i64) {
        if offset < self.start {
            if self.runs.first_key_value().is_some_and(|(_, run)| *run == Run::DONE) {
                self.runs.pop_first();
            }
            self.runs.insert(offset, Run::DONE);
            self.start = offset;
        }
    }

    /// Moves the start past completed records.
    pub(super) fn advance(&mut self) {
        let first_open = self.runs.iter().find(|(_, run)| run.state != State::Done);
        let start = first_open.map_or(self.end, |(first, _)| *first);
        self.drop_before(start);
    }

    /// Drops trailing runs down to `from` that were never delivered and whose keys are unknown. They are read again later.
    pub(super) fn forget_new(&mut self, from: i64) {
        while let Some((first, run)) = self.runs.last_key_value()
            && *run == Run::NEW
            && self.end > from
        {
            let first = *first;
            if first < from {
                self.end = from;
                return;
            }
            self.runs.remove(&first);
            self.end = first;
        }
    }

    /// Returns the number of records that are complete, or will be once pending writes succeed.
    pub(super) fn complete(&self) -> i64 {
        let complete = self.within(self.start..self.end).filter(|(_, run)| run.is_complete());
        complete.map(|(range, _)| range.end - range.start).sum()
    }

    pub(super) fn check(&self) {
        assert!(self.start <= self.end, "{self:?}");
        assert_eq!(self.runs.is_empty(), self.start == self.end, "{self:?}");
        assert!(self.runs.first_key_value().is_none_or(|(first, _)| *first == self.start), "{self:?}");
        assert!(self.runs.last_key_value().is_none_or(|(first, _)| *first < self.end), "{self:?}");
        assert!(self.runs.values().next().is_none_or(|run| run.state != State::Done), "{self:?}");
        assert!(self.runs.values().zip(self.runs.values().skip(1)).all(|(a, b)| a != b), "{self:?}");
    }
}
