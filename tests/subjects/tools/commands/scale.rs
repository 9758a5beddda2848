//! The cost of commands at two cluster sizes: requests in CI, and also CPU and wall time on demand.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use testkit::RawBatch;
use tests::broker_process::{BrokerProcess, binary};
use tests::ports::free_ports;
use tests::tool::Tool;

use super::relay;

/// The commands, in the order in which they run. `TOPICS` and `GROUPS` stand for all names, and `--topic=TOPICS` for one option each.
/// The group `wide` has an offset in every topic. Those of `kafka-*.sh` get `--bootstrap-server`.
const COMMANDS: &[&str] = &[
    "topic list",
    "topic list -o name",
    "topic describe TOPICS",
    "group seek wide --to start --topic=TOPICS --yes",
    "group seek wide --by 0 --yes",
    "group list",
    "group describe GROUPS wide",
    "group lag",
    "consume --regex ^t",
    "consume --regex ^t --tail 1",
    "doctor",
    "debug bundle -f FILE",
    "cluster health",
    "cluster balance --dry-run",
    "cluster info",
    "broker list",
    "broker disks",
    "broker drain 2 --dry-run",
    "partition list",
    "partition moves",
    "partition balance --dry-run",
    "partition elect TOPICS",
    "feature list",
    "client-metrics list",
    "share list",
    "streams list",
    "txn list",
    "kafka-topics.sh --describe",
    "kafka-get-offsets.sh",
    "kafka-log-dirs.sh --describe",
    "kafka-configs.sh --describe --entity-type topics",
    "kafka-configs.sh --describe --entity-type groups",
    "kafka-consumer-groups.sh --describe --all-groups",
    "kafka-consumer-groups.sh --reset-offsets --group wide --all-topics --to-earliest --execute",
    "kafka-leader-election.sh --election-type preferred --all-topic-partitions",
];
/// Commands that run last, because they delete what the others read.
const DELETIONS: &[&str] =
    &["group delete GROUPS --yes", "topic delete TOPICS --yes", "topic undelete --list"];
const CONSOLE_PAGES: &[&str] =
    &["", "topics", "topics/t0", "topics/t0/groups", "groups", "groups/wide", "brokers", "log-dirs"];
/// The unit of the CPU times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

struct Cost {
    name: String,
    requests: usize,
    wall: Duration,
    client_cpu: Duration,
    broker_cpu: Duration,
}

/// A broker whose clients connect through a proxy that counts their requests.
struct Bench {
    broker: BrokerProcess,
    address: String,
    requests: Arc<AtomicUsize>,
    tools: tempfile::TempDir,
    topics: Vec<String>,
    groups: Vec<String>,
}

impl Bench {
    fn start(topics: usize, groups: usize, console: &str) -> Self {
        let target = SocketAddr::from(([127, 0, 0, 1], free_ports(1)));
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&requests);
        let address = relay::start(target, move |_| {
            counter.fetch_add(1, Ordering::SeqCst);
        });
        let broker = BrokerProcess::start(&[
            &format!("listeners=PLAINTEXT://{target}"),
            &format!("advertised.listeners=PLAINTEXT://{address}"),
            &format!("ottla.console.listener={console}"),
            "offsets.topic.num.partitions=2",
        ]);
        let tools = tempfile::tempdir().unwrap();
        Tool::new(binary()).arg("install-kafka-tools").arg(tools.path()).succeeds();
        let names = |prefix: &str, count| (0..count).map(|number| format!("{prefix}{number}")).collect();
        Self {
            broker,
            address: address.to_string(),
            requests,
            tools,
            topics: names("t", topics),
            groups: names("g", groups),
        }
    }

    /// Writes a record to each topic, and makes one group lag behind it.
    fn fill(&self) {
        let mut client = self.broker.client();
        let now = i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
        for (topic, group) in self.topics.iter().zip(self.groups.iter().cycle()) {
            client.produce(topic, 0, RawBatch::of(&["value"], now));
            client.commit_offset(group, topic, 0, 0);
        }
    }

    fn command(&self, line: &str) -> Cost {
        let words = line.split(' ').flat_map(|word| match word {
            "TOPICS" => self.topics.clone(),
            "GROUPS" => self.groups.clone(),
            "--topic=TOPICS" => self.topics.iter().map(|topic| format!("--topic={topic}")).collect(),
            "FILE" => vec![self.tools.path().join("file").display().to_string()],
            word => vec![word.to_owned()],
        });
        let words: Vec<String> = words.collect();
        let tool = match words[0].starts_with("kafka-") {
            true => Tool::new(self.tools.path().join(&words[0]))
                .args(&words[1..])
                .args(["--bootstrap-server", &self.address]),
            false => Tool::ottla(&self.address, &[]).args(&words),
        };
        self.measure(line, || {
            let finished = tool.run();
            let start = |text: &str| text.chars().take(2_000).collect::<String>();
            // The only broker could not be drained, so the drain names one that does not exist.
            let stderr = finished.stderr.replace("warning: broker 2 is not in the cluster", "");
            // The Kafka tools exit with 0 after some errors, and the commands after gaps in a report.
            let is_complete = !["Exception", "warning:"].iter().any(|word| stderr.contains(word))
                && !finished.stdout.contains("Could not check");
            assert!(
                finished.code == Some(0) && is_complete,
                "{line}: {}\n{}",
                start(&finished.stdout),
                start(&finished.stderr)
            );
        })
    }

    fn page(&self, page: &str) -> Cost {
        self.measure(&format!("console /{page}"), || {
            let mut stream = TcpStream::connect(self.broker.console_address().unwrap()).unwrap();
            write!(stream, "GET /api/{page} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                .unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).unwrap();
            assert!(response.starts_with("HTTP/1.1 200"), "{page}: {response}");
        })
    }

    #[allow(clippy::disallowed_methods, reason = "measures wall time")]
    fn measure(&self, name: &str, work: impl FnOnce()) -> Cost {
        let pid = self.broker.pid().to_string();
        // Fields 14 and 15 are a process's own times, and 16 and 17 those of its children that have ended.
        let read = || (self.requests.load(Ordering::SeqCst), cpu_time("self", 16), cpu_time(&pid, 14));
        let (before, started) = (read(), std::time::Instant::now());
        work();
        let (wall, after) = (started.elapsed(), read());
        Cost {
            name: name.to_owned(),
            requests: after.0 - before.0,
            wall,
            client_cpu: after.1 - before.1,
            broker_cpu: after.2 - before.2,
        }
    }
}

/// Returns the sum of two adjacent fields of `/proc/PID/stat`.
fn cpu_time(pid: &str, field: usize) -> Duration {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let fields = stat.rsplit_once(") ").unwrap().1.split(' ').skip(field - 3).take(2);
    TICK * fields.map(|ticks| ticks.parse::<u32>().unwrap()).sum::<u32>()
}

fn costs(topics: usize, groups: usize, pages: &[&str]) -> Vec<Cost> {
    let bench = Bench::start(topics, groups, if pages.is_empty() { "none" } else { "127.0.0.1:0" });
    let mut costs = vec![bench.command("topic create TOPICS -n 1")];
    if !pages.is_empty() {
        // The first request for an offset or size opens each log.
        costs.push(Cost { name: "topic list, logs not yet open".to_owned(), ..bench.command("topic list") });
    }
    bench.fill();
    costs.extend(COMMANDS.iter().map(|line| bench.command(line)));
    costs.extend(pages.iter().map(|page| bench.page(page)));
    costs.extend(DELETIONS.iter().map(|line| bench.command(line)));
    costs
}

#[test]
fn commands_send_no_request_per_topic_or_group() {
    // The margin covers retries, and is far below the 22 additional groups.
    const MARGIN: usize = 8;
    for (small, large) in costs(2, 2, &[]).iter().zip(costs(24, 24, &[])) {
        assert!(
            large.requests <= small.requests + MARGIN,
            "{}: {} requests, then {}",
            small.name,
            small.requests,
            large.requests
        );
    }
}

#[test]
#[ignore = "on demand: 10,000 topics need 20,000 file descriptors and some minutes"]
fn cost_is_linear_up_to_ten_thousand_topics() {
    const FACTOR: u32 = 4;
    let topics = std::env::var("OTTLA_SCALE_TOPICS").map_or(10_000, |text| text.parse().unwrap());
    let few = topics / FACTOR as usize;
    let (small, large) = (costs(few, few / 10, CONSOLE_PAGES), costs(topics, topics / 10, CONSOLE_PAGES));
    println!("{few} and {topics} topics, a tenth as many groups; times in ms");
    println!("{:>13} {:>13} {:>13} {:>13}", "requests", "wall", "client CPU", "broker CPU");
    let mut superlinear = Vec::new();
    for (small, large) in small.iter().zip(&large) {
        let times = [
            (small.wall, large.wall),
            (small.client_cpu, large.client_cpu),
            (small.broker_cpu, large.broker_cpu),
        ];
        let columns = times.map(|(small, large)| format!("{:6} {:6}", small.as_millis(), large.as_millis()));
        println!("{:6} {:6} {}  {}", small.requests, large.requests, columns.join(" "), small.name);
        // Quadratic growth would be 16-fold. Short times are mostly noise.
        let is_superlinear =
            |(small, large): &(Duration, Duration)| *large > Duration::from_secs(1).max(*small * FACTOR * 2);
        superlinear.extend(times[1..].iter().any(is_superlinear).then_some(&small.name));
    }
    assert!(superlinear.is_empty(), "CPU time grows faster than the cluster: {superlinear:?}");
}
