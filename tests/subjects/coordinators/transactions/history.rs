//! Checks the events printed by `Transactions.java` for these anomalies:
//!
//! - lost: a record of a committed transaction is missing at the end
//! - aborted: a record of an aborted transaction was read, during or after the run
//! - torn: only some of a transaction's records are present
//! - unseen: a record is present at the end but the concurrent reader missed it, or vice versa
//! - doubled: a record is present more than once
//! - carried: the third topic does not hold exactly the records of the first

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug)]
pub(crate) struct Topics {
    pub(crate) input: String,
    pub(crate) side: String,
    pub(crate) output: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TransactionOutcome {
    Open,
    Committed,
    Aborted,
    Unknown,
}

/// Where a record was read: topic, partition and offset.
type RecordLocation = (String, i32, i64);

#[derive(Debug)]
pub(crate) struct History {
    topics: Topics,
    /// The record count and outcome of each transaction, by name.
    transactions: BTreeMap<String, (usize, TransactionOutcome)>,
    seen: BTreeMap<RecordLocation, String>,
    last: BTreeMap<RecordLocation, String>,
    /// Offsets at which two different records were read.
    changed: Vec<String>,
    is_done: bool,
}

/// The result of the check. The lists hold anomalies and must be empty.
#[derive(Debug, Default)]
pub(crate) struct Anomalies {
    pub(crate) committed: usize,
    pub(crate) aborted: usize,
    pub(crate) unknown: usize,
    pub(crate) records: usize,
    lost: Vec<String>,
    aborted_read: Vec<String>,
    torn: Vec<String>,
    unseen: Vec<String>,
    doubled: Vec<String>,
    carried: Vec<String>,
    /// Abnormal terminations of the program.
    broken: Vec<String>,
}

impl Anomalies {
    pub(crate) fn is_clean(&self) -> bool {
        let flaws = [
            &self.lost,
            &self.aborted_read,
            &self.torn,
            &self.unseen,
            &self.doubled,
            &self.carried,
            &self.broken,
        ];
        flaws.into_iter().all(Vec::is_empty)
    }
}

impl History {
    pub(crate) fn new(topics: Topics) -> Self {
        let (transactions, seen, last) = Default::default();
        Self { topics, transactions, seen, last, changed: Vec::new(), is_done: false }
    }

    /// Records an event. Returns whether it ends a transaction.
    pub(crate) fn add(&mut self, line: &str) -> bool {
        let (event, rest) = line.split_once(' ').unwrap_or((line, ""));
        let fate = match event {
            "begin" => {
                let (name, records) = rest.split_once(' ').unwrap();
                self.transactions
                    .insert(name.to_owned(), (records.parse().unwrap(), TransactionOutcome::Open));
                return false;
            }
            "committed" => TransactionOutcome::Committed,
            "aborted" => TransactionOutcome::Aborted,
            "unknown" => TransactionOutcome::Unknown,
            "seen" | "last" => {
                self.read(event == "last", rest);
                return false;
            }
            "written" => return false,
            "done" => {
                self.is_done = true;
                return false;
            }
            _ => panic!("no event: {line}"),
        };
        self.transactions.get_mut(rest).unwrap().1 = fate;
        true
    }

    fn read(&mut self, is_last: bool, text: &str) {
        let parts: Vec<&str> = text.splitn(4, ' ').collect();
        let location = (parts[0].to_owned(), parts[1].parse().unwrap(), parts[2].parse().unwrap());
        let reads = if is_last { &mut self.last } else { &mut self.seen };
        if let Some(earlier) = reads.insert(location, parts[3].to_owned())
            && earlier != parts[3]
        {
            self.changed.push(format!("{text} was {earlier}"));
        }
    }

    pub(crate) fn verify_history(&self) -> Anomalies {
        let mut found = Anomalies { records: self.last.len(), ..Anomalies::default() };
        if !self.is_done {
            found.broken.push("it did not come to its end".to_owned());
        }
        found.broken.extend(self.changed.iter().cloned());
        let Topics { input, side, output } = &self.topics;
        let places = self.values_of_last(&mut found);
        for (name, (records, fate)) in &self.transactions {
            let values: Vec<String> = (0..*records).map(|number| format!("{name} {number}")).collect();
            let there = |topic: &String| values.iter().filter(|value| places[topic].contains(*value)).count();
            let there = there(input) + there(side);
            match fate {
                TransactionOutcome::Committed => {
                    found.committed += 1;
                    if there == 0 {
                        found.lost.push(name.clone());
                    }
                }
                TransactionOutcome::Aborted => {
                    found.aborted += 1;
                    let was_read = |value: &&String| {
                        self.seen.values().chain(self.last.values()).any(|read| read == *value)
                    };
                    found.aborted_read.extend(values.iter().filter(was_read).cloned());
                }
                TransactionOutcome::Unknown => found.unknown += 1,
                TransactionOutcome::Open => found.broken.push(format!("{name} has not ended")),
            }
            if there != 0 && there != 2 * records {
                found.torn.push(format!("{name}: {there} of {}", 2 * records));
            }
        }
        found.unseen.extend(difference(&self.last, &self.seen, "not seen on the way"));
        found.unseen.extend(difference(&self.seen, &self.last, "seen on the way and gone"));
        let carried = places[input].symmetric_difference(&places[output]);
        found.carried.extend(carried.map(|value| (*value).clone()));
        found
    }

    /// The values of each topic at the end.
    fn values_of_last<'a>(&'a self, found: &mut Anomalies) -> BTreeMap<String, BTreeSet<&'a String>> {
        let Topics { input, side, output } = &self.topics;
        let names = [input, side, output];
        let mut places: BTreeMap<String, BTreeSet<&String>> =
            names.map(|topic| (topic.clone(), BTreeSet::new())).into();
        for ((topic, _, _), value) in &self.last {
            if !places.get_mut(topic).unwrap().insert(value) {
                found.doubled.push(format!("{topic} {value}"));
            }
        }
        places
    }
}

fn difference(
    a: &BTreeMap<RecordLocation, String>,
    b: &BTreeMap<RecordLocation, String>,
    what: &str,
) -> Vec<String> {
    let only = a.iter().filter(|(location, value)| b.get(*location) != Some(*value));
    only.map(|(location, value)| format!("{location:?} {value}: {what}")).collect()
}

/// Checks a history of one committed and one aborted transaction, after `change` has introduced an anomaly.
fn found_in(change: impl Fn(&mut Vec<String>)) -> Anomalies {
    let topics = Topics { input: "in".into(), side: "side".into(), output: "out".into() };
    let mut lines: Vec<String> =
        ["begin 0.0 2", "committed 0.0", "begin 0.1 1", "aborted 0.1"].map(str::to_owned).into();
    for event in ["seen", "last"] {
        for topic in ["in", "side", "out"] {
            lines.extend((0..2).map(|number| format!("{event} {topic} 0 {number} 0.0 {number}")));
        }
    }
    lines.push("done".to_owned());
    change(&mut lines);
    let mut history = History::new(topics);
    for line in &lines {
        history.add(line);
    }
    history.verify_history()
}

fn without(parts: &[&str]) -> Anomalies {
    found_in(|lines| lines.retain(|line| !parts.iter().any(|part| line.contains(part))))
}

#[test]
fn history_checker_detects_every_anomaly() {
    assert!(found_in(|_| {}).is_clean());
    assert_eq!(without(&[" in 0", "side 0", "out 0"]).lost, ["0.0"]);
    assert_eq!(without(&["side 0 1"]).torn, ["0.0: 3 of 4"]);
    assert_eq!(without(&["seen in 0 1"]).unseen.len(), 1);
    assert_eq!(without(&["last out 0 1"]).carried, ["0.0 1"]);
    assert!(!without(&["done"]).is_clean());
    let doubled =
        found_in(|lines| lines.extend(["seen out 0 2 0.0 1", "last out 0 2 0.0 1"].map(str::to_owned)));
    assert_eq!(doubled.doubled, ["out 0.0 1"]);
    let aborted = found_in(|lines| lines.push("seen in 0 7 0.1 0".to_owned()));
    assert_eq!(aborted.aborted_read, ["0.1 0"]);
    assert!(!aborted.unseen.is_empty(), "it is not there at the end");
}
