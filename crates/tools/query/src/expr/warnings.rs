//! Counts what could not be read or compared, so that no result is incomplete without a warning.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use client::text::plural;
use model::clamp;

use super::{Input, Path, Paths};

/// The text of each [`Warning`](super::Warning), before and after the number of records.
const TEXTS: [(&str, &str); 8] = [
    ("the fields of", "were read as null, because the data is not JSON and was not decoded"),
    ("NaN in", "was read as null"),
    ("values in", "could not be compared, because their types differ"),
    ("values in", "were read as null, because an operator, function or aggregate cannot use them"),
    ("text in", "looks like numbers but was ordered as text: compare it with a number, or cast it in SQL"),
    (
        "times in",
        "are numbers, or were compared with one, whose unit is ambiguous: write ISO 8601 text, or to_timestamp(SECONDS) in SQL",
    ),
    (
        "a division in",
        "dropped a fraction, because / of whole numbers and % are whole: write a * 1.0 / b to keep it",
    ),
    ("times in", "have no UTC offset, so `at time zone` has read them as UTC"),
];

/// The warnings on all records of a search, which may read several partitions at once.
#[derive(Debug)]
pub(crate) struct WarningCounts {
    /// For each [`Warning`](super::Warning), the number of records, and the position of the first.
    counts: [(AtomicU64, OnceLock<String>); TEXTS.len()],
    /// Whether a record has had the path with this index.
    seen: Vec<AtomicBool>,
    has_records: AtomicBool,
}

impl WarningCounts {
    pub(crate) fn new(paths: &Paths) -> Self {
        let seen = paths.0.iter().map(|_| AtomicBool::default()).collect();
        Self { counts: Default::default(), seen, has_records: AtomicBool::default() }
    }

    /// Adds the warnings on an input that has been evaluated.
    pub(crate) fn add(&self, input: &Input<'_>) {
        if let Some(record) = input.record() {
            self.has_records.store(true, Relaxed);
            for (index, seen) in self.seen.iter().enumerate() {
                if !seen.load(Relaxed) && input.has_field(index) {
                    seen.store(true, Relaxed);
                }
            }
            for (warning, (count, first)) in self.counts.iter().enumerate() {
                if input.warnings() & (1 << warning) != 0 {
                    count.fetch_add(1, Relaxed);
                    first.get_or_init(|| format!("{}-{}@{}", record.topic, record.partition, record.offset));
                }
            }
        }
    }

    /// `describe` returns the quoted name of a path that no record has had, and a hint.
    pub(crate) fn warnings(&self, paths: &Paths, describe: impl Fn(&Path) -> String) -> Vec<String> {
        let unseen = paths
            .0
            .iter()
            .zip(&self.seen)
            .filter(|(_, seen)| self.has_records.load(Relaxed) && !seen.load(Relaxed));
        let unseen =
            unseen.map(|(path, _)| format!("no record that was read has the field {}", describe(path)));
        let counted = self.counts.iter().zip(TEXTS).filter_map(|((count, first), (before, after))| {
            let records = plural(clamp::size(count.load(Relaxed)), "record");
            Some(format!("{before} {records} (first: {}) {after}", first.get()?))
        });
        unseen.chain(counted).collect()
    }
}

/// Returns the texts of the warnings on the groups of a result, given as by [`Input::warnings`].
pub(crate) fn of_groups(warnings: u8) -> impl Iterator<Item = String> {
    let raised = TEXTS.into_iter().enumerate().filter(move |(warning, _)| warnings & (1 << warning) != 0);
    raised.map(|(_, (before, after))| format!("{before} some groups {after}"))
}
