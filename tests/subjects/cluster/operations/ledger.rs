//! Producers that run throughout the test, and the records that were acknowledged to them.

use std::collections::HashMap;
use std::io::{BufRead, BufReader};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Child;
use std::sync::{Arc, Mutex};

use tests::tool::Tool;
use tests::wait;

/// One topic per preferred leader, so that every node leads a partition.
pub(super) const TOPICS: [&str; 3] = ["ledger-1", "ledger-2", "ledger-3"];

pub(super) struct Ledger {
    producers: Vec<Producer>,
    bootstrap: String,
}

struct Producer {
    topic: &'static str,
    child: Child,
    /// Offset and sequence number of each acknowledged record.
    acknowledged: Arc<Mutex<Vec<(u64, u64)>>>,
}

impl Ledger {
    pub(super) fn open(bootstrap: &str) -> Self {
        let producers = TOPICS.iter().map(|topic| Producer::start(bootstrap, topic)).collect();
        Self { producers, bootstrap: bootstrap.to_owned() }
    }

    /// Waits until every producer has had `records` more acknowledgements.
    pub(super) fn await_progress(&self, records: usize) {
        let count = |producer: &Producer| producer.acknowledged.lock().unwrap().len();
        let before: Vec<usize> = self.producers.iter().map(count).collect();
        for (producer, before) in self.producers.iter().zip(before) {
            let wait = || wait::until("progress", || count(producer) >= before + records);
            if catch_unwind(AssertUnwindSafe(wait)).is_err() {
                panic!("the producer of {} has stalled\n{}", producer.topic, self.diagnose(producer.topic));
            }
        }
    }

    /// Tries a new client, to tell a fault of the cluster from one of the stalled client.
    fn diagnose(&self, topic: &str) -> String {
        let kcat = || Tool::new("kcat").args(["-b", &self.bootstrap, "-t", topic]);
        let metadata = kcat().arg("-L").run();
        let produced = kcat().args(["-P", "-X", "message.timeout.ms=10000"]).stdin("probe\n").run();
        format!("{metadata}\n{produced}")
    }

    /// Checks that every acknowledged record is at its offset, once and in order. Returns their number.
    pub(super) fn verify(&self, bootstrap: &str) -> usize {
        self.producers.iter().map(|producer| producer.verify(bootstrap)).sum()
    }
}

impl Producer {
    fn start(bootstrap: &str, topic: &'static str) -> Self {
        let tool = Tool::python_member("ledger.py").args([bootstrap, topic]).env("LEDGER_PAUSE_MS", "25");
        let mut child = tool.spawn_with_input();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let acknowledged: Arc<Mutex<Vec<(u64, u64)>>> = Arc::default();
        let shared = Arc::clone(&acknowledged);
        std::thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                shared.lock().unwrap().push(offset_and_number(&line));
            }
        });
        Self { topic, child, acknowledged }
    }

    fn verify(&self, bootstrap: &str) -> usize {
        let acknowledged = self.acknowledged.lock().unwrap().clone();
        let read = [
            "-C",
            "-q",
            "-e",
            "-t",
            self.topic,
            "-o",
            "beginning",
            "-f",
            "%o %s\\n",
            "-X",
            "check.crcs=true",
        ];
        let output =
            Tool::new("kcat").args(["-b", bootstrap, "-X", "fetch.wait.max.ms=10"]).args(read).stdout();
        let log: Vec<(u64, u64)> = output.lines().map(offset_and_number).collect();
        assert!(
            log.is_sorted_by(|one, next| one.1 < next.1),
            "{}: a duplicate or a reordered record",
            self.topic
        );
        let log: HashMap<u64, u64> = log.into_iter().collect();
        let lost: Vec<_> =
            acknowledged.iter().filter(|(offset, number)| log.get(offset) != Some(number)).collect();
        assert!(
            lost.is_empty(),
            "{}: {} acknowledged records lost, first {:?}",
            self.topic,
            lost.len(),
            lost[0]
        );
        acknowledged.len()
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Parses the first two numbers of `OFFSET NUMBER[:…]`.
fn offset_and_number(line: &str) -> (u64, u64) {
    let mut numbers = line.split([' ', ':']).map(|number| number.parse().unwrap());
    (numbers.next().unwrap(), numbers.next().unwrap())
}
