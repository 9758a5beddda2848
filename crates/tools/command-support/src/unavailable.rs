//! Reports the partitions that a command cannot read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::Unavailable;

use crate::ui::{Failure, escape, print_stderr};

/// Number of partitions that one message names.
const NAMED_MAX: usize = 50;

/// Returns one failure for each topic and cause, which names the partitions and where reading stopped.
pub fn failures(unavailable: &[Unavailable]) -> Vec<Failure> {
    let mut by_cause: BTreeMap<(&str, String), Vec<&Unavailable>> = BTreeMap::new();
    for partition in unavailable {
        by_cause.entry((&partition.topic, partition.error.to_string())).or_default().push(partition);
    }
    let failure = |((_, cause), partitions): ((&str, String), Vec<&Unavailable>)| {
        let mut names: Vec<String> =
            partitions.iter().take(NAMED_MAX).map(|partition| name(partition)).collect();
        if partitions.len() > NAMED_MAX {
            names.push(format!("and {} more", partitions.len() - NAMED_MAX));
        }
        let message = format!("failed to read {}: {cause}", names.join(", "));
        let failure = Failure { message, ..partitions[0].error.clone().into() };
        match &*failure.code {
            "UNREACHABLE" | "LEADER_NOT_AVAILABLE" => {
                failure.with_hint("ottla doctor shows why a partition is offline")
            }
            _ => failure,
        }
    };
    by_cause.into_iter().map(failure).collect()
}

fn name(Unavailable { topic, partition, offset, .. }: &Unavailable) -> String {
    match offset {
        Some(offset) => format!("{topic}-{partition} from offset {offset}"),
        None => format!("{topic}-{partition}"),
    }
}

/// Remembers which partitions were reported, for a command that keeps running.
#[derive(Debug, Default)]
pub struct OutageLog(BTreeSet<(Arc<str>, i32)>);

impl OutageLog {
    /// Returns lines for the outages that have begun since the last call, and for those that have ended.
    pub fn changes(&mut self, mut unavailable: Vec<Unavailable>) -> [Vec<String>; 2] {
        let key = |partition: &Unavailable| (Arc::clone(&partition.topic), partition.partition);
        let before = std::mem::replace(&mut self.0, unavailable.iter().map(key).collect());
        unavailable.retain(|partition| !before.contains(&key(partition)));
        let began = failures(&unavailable).into_iter().map(|failure| format!("warning: {}", failure.message));
        let ended =
            before.difference(&self.0).map(|(topic, index)| format!("{topic}-{index} is available again"));
        [began.collect(), ended.collect()]
    }

    /// Prints a warning for each outage that has begun since the last call, and that may end.
    pub fn warn(&mut self, is_quiet: bool, unavailable: impl Iterator<Item = Unavailable>) {
        let [began, _] = self.changes(unavailable.filter(|partition| !partition.is_permanent).collect());
        if !is_quiet {
            began.iter().for_each(|line| print_stderr(&escape(line)));
        }
    }

    /// Forgets a topic that is no longer read.
    pub fn forget(&mut self, topic: &str) {
        self.0.retain(|(name, _)| **name != *topic);
    }
}
