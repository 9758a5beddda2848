//! Records the steps of a run, or compares them with the recording.
//!
//! A response depends on the requests before it, so a replay must send exactly the recorded requests, in order,
//! to a broker with the recorded settings.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;

use testkit::Outcome;
use tests::recorded::{Recording, digest};

use super::transcript::{self, Fields, Step};
use super::{differences, tree};

/// The only field of a request that got no response.
const OUTCOME: &str = "outcome";
/// Longer values are recorded as their start, length and digest.
const VALUE_LEN_MAX: usize = 300;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Mode {
    Record,
    Replay,
}

pub(super) struct Ledger {
    mode: Mode,
    /// First lines of each file, which name the broker's settings.
    header: String,
    /// Path of the current case file's recording.
    path: String,
    /// The steps so far when recording, or the remaining steps when replaying.
    steps: VecDeque<Step>,
    /// Number of responses compared.
    compared: usize,
    /// Each difference, with the API versions in which it occurs.
    differences: BTreeMap<String, Vec<i16>>,
}

impl Ledger {
    pub(super) fn new(mode: Mode, config: &[&str]) -> Self {
        let header = format!(
            "# Apache Kafka's responses; `transcript.rs` describes the format.\n# {}\n",
            config.join(" ")
        );
        let (path, steps) = Default::default();
        Self { mode, header, path, steps, compared: 0, differences: BTreeMap::new() }
    }

    /// Starts the case file `name`.
    pub(super) fn open(&mut self, name: &str) {
        self.path = format!("comparison/compare/recorded/{name}.txt");
        if self.mode == Mode::Replay {
            let text = self.recording().load();
            if !text.starts_with(&self.header) {
                self.outdated("the recording was made with other broker settings");
            }
            self.steps = transcript::parse(&text).into();
        }
    }

    /// Ends the current case file.
    pub(super) fn close(&mut self) {
        let steps = Vec::from(std::mem::take(&mut self.steps));
        if self.mode == Mode::Record {
            self.recording().store(&format!("{}{}", self.header, transcript::format(&steps)));
        } else if let Some(step) = steps.first() {
            self.outdated(&format!("no case sends the recorded request `{}`", step.request));
        }
    }

    /// Records `step`, or compares it with the next recorded step.
    pub(super) fn enter(&mut self, step: Step) {
        if self.mode == Mode::Record {
            return self.steps.push_back(step);
        }
        for (line, version) in unintended(self.expected(&step), &step) {
            self.differences.entry(line).or_default().push(version);
        }
        self.compared += step.responses.len();
        self.steps.pop_front();
    }

    /// Returns whether `step` would be the first difference. A run that has already failed does not wait.
    pub(super) fn is_worth_retrying(&self, step: &Step) -> bool {
        self.mode == Mode::Replay
            && self.differences.is_empty()
            && !unintended(self.expected(step), step).is_empty()
    }

    /// Fails the test if there are differences.
    pub(super) fn finish(&self) {
        println!("{} responses compared, {} differences", self.compared, self.differences.len());
        assert!(self.differences.is_empty(), "\n{}", self.report());
    }

    /// Fails the test at once. Also lists the differences so far, which may be the cause.
    pub(super) fn abort(&self, reason: &str) -> ! {
        panic!("\n{}{reason}", self.report())
    }

    fn expected(&self, step: &Step) -> &Step {
        match self.steps.front() {
            Some(recorded) if recorded.request == step.request => recorded,
            next => self.outdated(&format!(
                "no response is recorded for `{}`; the recording continues with `{}`",
                step.request,
                next.map_or("nothing", |step| &step.request)
            )),
        }
    }

    fn outdated(&self, reason: &str) -> ! {
        self.abort(&format!("{reason}\n{}", self.recording().remedy()))
    }

    fn report(&self) -> String {
        let line =
            |(line, versions): (&String, &Vec<i16>)| format!("{line} (v{})\n", transcript::ranges(versions));
        self.differences.iter().map(line).collect()
    }

    fn recording(&self) -> Recording<'_> {
        Recording { path: &self.path, test: "compare::" }
    }
}

/// Normalizes an outcome. Returns `None` if the request could not be encoded.
pub(super) fn fields<R: Debug>(outcome: &Outcome<R>) -> Option<Fields> {
    let failure = match outcome {
        Outcome::Answer(response) => {
            return Some(tree::flatten(response).into_iter().map(abridged).collect());
        }
        Outcome::NotSent => return None,
        Outcome::Closed => "closes the connection".to_owned(),
        Outcome::Silence => "does not respond".to_owned(),
        Outcome::Unreadable(error) => format!("sends an undecodable response: {error}"),
    };
    Some([(OUTCOME.to_owned(), failure)].into())
}

fn abridged((path, value): (String, String)) -> (String, String) {
    if value.len() <= VALUE_LEN_MAX {
        return (path, value);
    }
    let start: String = value.chars().take(60).collect();
    (path, format!("{start}… ({} bytes, #{})", value.len(), digest(value.as_bytes())))
}

/// Describes each difference that is not intentional, and returns it with its API version.
fn unintended(kafka: &Step, ottla: &Step) -> Vec<(String, i16)> {
    let (api, rest) = ottla.request.split_once(": ").expect("an API");
    let (what, _) = rest.rsplit_once(" #").expect("a digest");
    let not_sent: Fields = [(OUTCOME.to_owned(), "received no request".to_owned())].into();
    let versions: BTreeSet<i16> = kafka.responses.keys().chain(ottla.responses.keys()).copied().collect();
    let mut lines = Vec::new();
    for version in versions {
        let [theirs, ours] = [kafka, ottla].map(|step| step.responses.get(&version).unwrap_or(&not_sent));
        for (path, theirs, ours) in compare(theirs, ours) {
            if !differences::is_intentional(api, what, &path, (&theirs, &ours)) {
                lines.push((format!("{api}, {what}: {path}: Kafka {theirs}, Ottla {ours}"), version));
            }
        }
    }
    lines
}

/// Returns the path, Kafka's value and Ottla's value of every difference.
fn compare(kafka: &Fields, ottla: &Fields) -> Vec<(String, String, String)> {
    if kafka == ottla {
        return Vec::new();
    }
    if kafka.contains_key(OUTCOME) || ottla.contains_key(OUTCOME) {
        let kind =
            |fields: &Fields| fields.get(OUTCOME).cloned().unwrap_or_else(|| format!("responds {fields:?}"));
        return vec![(OUTCOME.to_owned(), kind(kafka), kind(ottla))];
    }
    let paths: BTreeSet<&String> = kafka.keys().chain(ottla.keys()).collect();
    let text = |fields: &Fields, path: &str| fields.get(path).map_or("nothing", String::as_str).to_owned();
    let differ = paths.into_iter().filter(|path| kafka.get(*path) != ottla.get(*path));
    differ.map(|path| (path.clone(), text(kafka, path), text(ottla, path))).collect()
}
