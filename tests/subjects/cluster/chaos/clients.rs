//! The clients that run during the faults, and the acknowledgements they receive.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use tests::cluster::Cluster;
use tests::tool::{Tool, end};
use tests::wait;

use super::RECOVERY_TIMEOUT;
use crate::subjects::coordinators::transactions::history::{Anomalies, History, Topics};

/// A producer and its acknowledged records, as a map from offset to record number.
pub(super) struct Ledger {
    child: Child,
    acknowledged: JoinHandle<BTreeMap<usize, usize>>,
}

impl Ledger {
    /// `producer` is called with BOOTSTRAP and TOPIC.
    pub(super) fn open(producer: Tool, bootstrap: &str, topic: &str) -> Self {
        let mut child = producer.args([bootstrap, topic]).spawn_with_input();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let acknowledged = thread::spawn(move || {
            let mut acknowledged_offsets = BTreeMap::new();
            for line in lines.map_while(Result::ok) {
                let (offset, number) = line.split_once(' ').unwrap();
                let before = acknowledged_offsets.insert(offset.parse().unwrap(), number.parse().unwrap());
                assert_eq!(before, None, "two records at offset {offset}");
            }
            acknowledged_offsets
        });
        Self { child, acknowledged }
    }

    pub(super) fn close(mut self) -> BTreeMap<usize, usize> {
        drop(self.child.stdin.take());
        let status = self.child.wait().unwrap();
        assert!(status.success(), "{status}");
        self.acknowledged.join().unwrap()
    }
}

/// Members of a group that read one topic, and the offsets that any of them has processed.
pub(super) struct Readers {
    topic: &'static str,
    members: Vec<Child>,
    read: Arc<Mutex<BTreeSet<i64>>>,
}

impl Readers {
    pub(super) fn open(bootstrap: &str, topic: &'static str) -> Self {
        let read: Arc<Mutex<BTreeSet<i64>>> = Arc::default();
        let member = |_| {
            let tool = Tool::python_member("confluent_member.py");
            let mut child = tool.args(["range", bootstrap, "readers", topic]).spawn_with_input();
            let lines = BufReader::new(child.stdout.take().unwrap()).lines();
            let read = Arc::clone(&read);
            thread::spawn(move || {
                for line in lines.map_while(Result::ok) {
                    if let Some(offset) = line.strip_prefix("read 0 ") {
                        read.lock().unwrap().insert(offset.parse().unwrap());
                    }
                }
            });
            child
        };
        Self { topic, members: (0..2).map(member).collect(), read }
    }

    /// Checks that the group reads every record up to `end_offset` and commits that offset.
    pub(super) fn close(self, cluster: &Cluster, end_offset: usize) {
        let wanted = i64::try_from(end_offset).unwrap();
        wait::within(RECOVERY_TIMEOUT, "the group has read everything", || {
            (0..wanted).all(|offset| self.read.lock().unwrap().contains(&offset))
        });
        self.members.into_iter().for_each(end);
        let describe = ["--bootstrap-server", &cluster.bootstrap(), "--describe", "--group", "readers"];
        let described = Tool::kafka("kafka-consumer-groups").args(describe).stdout();
        let line = described.lines().find(|line| line.contains(self.topic)).unwrap();
        let committed = line.split_whitespace().nth(3).unwrap();
        assert_eq!(committed, wanted.to_string(), "{described}");
    }
}

/// Transactional producers, and a group that copies their committed records to another topic.
pub(super) struct Transactions {
    child: Child,
    history: JoinHandle<History>,
}

impl Transactions {
    pub(super) fn open(bootstrap: &str, [input, side, output]: [&str; 3]) -> Self {
        let tool = Tool::java_member("Transactions.java").args([bootstrap, input, side, output, "2", "0"]);
        let mut child = tool.spawn_with_input();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let topics = Topics { input: input.to_owned(), side: side.to_owned(), output: output.to_owned() };
        let history = thread::spawn(move || {
            let mut history = History::new(topics);
            for line in lines.map_while(Result::ok) {
                history.add(&line);
            }
            history
        });
        Self { child, history }
    }

    pub(super) fn close(mut self) -> Anomalies {
        drop(self.child.stdin.take());
        let status = self.child.wait().unwrap();
        assert!(status.success(), "{status}");
        self.history.join().unwrap().verify_history()
    }
}
