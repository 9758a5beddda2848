//! Shows which rare branches the seeds reach. Nearly every such branch logs an event, so the log statements serve as marks.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use crate::history::MARK;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
const LAYERS: [&str; 2] = ["crates/engine", "crates/broker"];

/// For each log statement that was reached, the number of seeds that did so.
#[derive(Default)]
pub(crate) struct Marks(BTreeMap<String, u32>);

impl Marks {
    pub(crate) fn add(&mut self, history: &str) {
        for (location, _) in history.lines().filter_map(|line| line.strip_prefix(MARK)?.split_once(' ')) {
            *self.0.entry(location.to_owned()).or_default() += 1;
        }
    }

    /// Lists every log statement of the engine and the broker with its count, those that no seed has reached first.
    pub(crate) fn report(&self) -> (String, String) {
        let mut statements = Vec::new();
        LAYERS.iter().for_each(|layer| find_statements(layer, &mut statements));
        let mut counted: Vec<_> =
            statements.iter().map(|at| (self.0.get(at).copied().unwrap_or(0), at)).collect();
        counted.sort();
        let mut table = String::new();
        counted.iter().for_each(|(count, at)| writeln!(table, "{count:6} {at}").unwrap());
        let reached = counted.iter().filter(|(count, _)| *count > 0).count();
        (format!("{reached} of {} log statements were reached", counted.len()), table)
    }
}

fn find_statements(path: &str, found: &mut Vec<String>) {
    let full = Path::new(ROOT).join(path);
    if let Ok(entries) = std::fs::read_dir(&full) {
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names
            .filter(|name| !name.contains("test"))
            .for_each(|name| find_statements(&format!("{path}/{name}"), found));
    } else if full.extension().is_some_and(|extension| extension == "rs") {
        let logs =
            |line: &str| ["error!(", "warn!(", "info!(", "debug!("].iter().any(|call| line.contains(call));
        let text = std::fs::read_to_string(full).unwrap();
        found.extend(
            (1..).zip(text.lines()).filter(|(_, line)| logs(line)).map(|(line, _)| format!("{path}:{line}")),
        );
    }
}
