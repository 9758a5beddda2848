//! The file `.last-run` of each log directory, from which retention continues after a restart.
//!
//! It has one line of three numbers: those of [`LastRun`], and the time of the last restore or -1. Losing it only loses a delay.

use model::Millis;

use super::LogManager;
use crate::checkpoint::{load_text, store_text};
use crate::retention_clock::LastRun;

pub(super) const LAST_RUN: &str = ".last-run";

impl LogManager {
    /// Returns the latest run that a directory has recorded, with the time at which the broker was last restored.
    #[must_use]
    pub fn load_last_run(&self) -> Option<(LastRun, Option<Millis>)> {
        let online = self.dirs.iter().filter(|dir| !dir.is_offline());
        let texts = online.filter_map(|dir| load_text(&*self.fs, &dir.path().join(LAST_RUN)).ok()?);
        texts.filter_map(|text| parse(&text)).max_by_key(|(run, _)| run.time)
    }

    /// Writes the file durably, in each directory that responds.
    pub fn store_last_run(&self, run: LastRun, restored_at: Option<Millis>) {
        let text = format!("{} {} {}\n", run.time.0, run.held_back_ms, restored_at.map_or(-1, |at| at.0));
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline() && dir.is_responsive()) {
            if let Err(error) = store_text(&*self.fs, &dir.path().join(LAST_RUN), &text) {
                // The checkpoints report a failing disk.
                tracing::debug!(%error, "failed to record the time of this run");
            }
        }
    }
}

fn parse(text: &str) -> Option<(LastRun, Option<Millis>)> {
    let numbers: Vec<i64> = text.split_whitespace().map(str::parse).collect::<Result<_, _>>().ok()?;
    let [time, held_back_ms, restored_at, ..] = numbers[..] else { return None };
    Some((LastRun { time: Millis(time), held_back_ms }, (restored_at >= 0).then_some(Millis(restored_at))))
}
