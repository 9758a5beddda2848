//! The steps of `Steps.java` that Ottla's own tools need: records, committed offsets, members.

use std::collections::BTreeMap;
use std::process::Child;
use std::time::Duration;

use model::BatchBuilder;
use protocol::messages::produce::ProduceResponse;
use testkit::Client;
use testkit::requests::{self, PRODUCE_VERSION};
use tests::tool::signal;

use super::{Answer, run_tool, start_tool};

/// Timestamp of the first record, increased by 1 ms per record. It is far in the past because recent times
/// are normalized away.
const FIRST_TIMESTAMP: i64 = 1_000_000_000_000;
/// Number of polls for a member's assignment.
const POLLS: usize = 200;

#[derive(Default)]
pub(super) struct Steps {
    records: i64,
    members: BTreeMap<String, Child>,
}

fn answer(problem: Option<String>) -> Answer {
    let code = i64::from(problem.is_some());
    Answer { code, out: String::new(), err: problem.unwrap_or_default() }
}

impl Steps {
    pub(super) fn run(&mut self, step: &str, arguments: &[String]) -> Answer {
        let (bootstrap, rest) = arguments.split_first().expect("the address of a broker");
        match step {
            "produce" => self.produce(bootstrap, rest),
            "commit" => commit(bootstrap, rest),
            "join" => return answer(self.join(bootstrap, rest)),
            "leave" => self.leave(&rest[0]),
            "reset" => {
                self.records = 0;
                let members: Vec<String> = self.members.keys().cloned().collect();
                members.iter().for_each(|group| self.leave(group));
            }
            other => return answer(Some(format!("only Java has the step {other}"))),
        }
        answer(None)
    }

    /// TOPIC[:PARTITION] [KEY=]VALUE...: a batch for each record.
    fn produce(&mut self, bootstrap: &str, arguments: &[String]) {
        let (topic, index) = arguments[0].split_once(':').unwrap_or((&arguments[0], "0"));
        let index = index.parse().expect("a partition");
        let mut client = Client::new(bootstrap);
        for record in &arguments[1..] {
            let (key, value) = match record.split_once('=') {
                Some((key, value)) => (Some(key.as_bytes()), value),
                None => (None, record.as_str()),
            };
            let mut batch = BatchBuilder::new();
            batch.push(FIRST_TIMESTAMP + self.records, key, Some(value.as_bytes()), &[]);
            self.records += 1;
            // Without a producer ID, as in `Steps.java`. A duplicate would show in the output.
            let request = requests::produce(topic, index, batch.build());
            let error_code =
                |response: &ProduceResponse| response.responses[0].partition_responses[0].error_code;
            let response = client.call_leader((topic, index), &request, PRODUCE_VERSION, error_code);
            assert_eq!(error_code(&response), 0, "{record}");
        }
    }

    /// GROUP TOPIC [KEY=VALUE of the consumer]...: waits until the member has partitions.
    fn join(&mut self, bootstrap: &str, arguments: &[String]) -> Option<String> {
        let [group, topic, properties @ ..] = arguments else { panic!("a group and a topic") };
        let words = |line: &str| -> Vec<String> { line.split(' ').map(ToOwned::to_owned).collect() };
        let mut call = words(&format!(
            "kafka-console-consumer --bootstrap-server {bootstrap} --group {group} --topic {topic} \
             --command-property enable.auto.commit=false --from-beginning"
        ));
        let given = properties.iter().map(String::as_str);
        let own = if properties.iter().any(|one| one.starts_with("client.id=")) {
            None
        } else {
            Some("client.id=member")
        };
        for property in given.chain(own) {
            call.extend(["--command-property".to_owned(), property.to_owned()]);
        }
        self.members.insert(group.clone(), start_tool(&call));
        let look = words(&format!(
            "kafka-consumer-groups --bootstrap-server {bootstrap} --describe --group {group}"
        ));
        let mut seen = String::new();
        for _ in 0..POLLS {
            seen = run_tool(10_000, &look, "").out;
            // The seventh column is the partition's consumer.
            let reader = |line: &str| line.split_whitespace().nth(6).map(ToOwned::to_owned);
            let of_group = seen.lines().filter(|line| line.starts_with(&**group));
            if of_group.filter_map(reader).any(|reader| reader != "-") {
                return None;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Some(format!("no partitions were assigned: {seen}"))
    }

    fn leave(&mut self, group: &str) {
        if let Some(mut member) = self.members.remove(group) {
            signal(&member, "TERM");
            drop(member.wait());
        }
    }
}

/// GROUP TOPIC:PARTITION:OFFSET...
fn commit(bootstrap: &str, arguments: &[String]) {
    let mut client = Client::new(bootstrap);
    for position in &arguments[1..] {
        let parts: Vec<&str> = position.split(':').collect();
        client.commit_offset(
            &arguments[0],
            parts[0],
            parts[1].parse().expect("a partition"),
            parts[2].parse().expect("an offset"),
        );
    }
}
