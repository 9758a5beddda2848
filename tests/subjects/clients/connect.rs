//! Kafka Connect in distributed mode, and MirrorMaker 2, which is a Connect cluster of its own.

use std::path::Path;
use std::process::Child;

use tests::ports::free_ports;
use tests::subject::{Subject, unique};
use tests::tool::{Tool, java_tmpdir};
use tests::wait::until;

#[test]
#[ignore = "tier 2: needs java, python"]
fn connect_copies_a_file_through_a_topic() {
    let subject = Subject::start_with(&["group.initial.rebalance.delay.ms=0"]);
    let directory = tempfile::tempdir().unwrap();
    let rest = format!("http://127.0.0.1:{}", free_ports(1));
    let cluster = unique("connect");
    let internal: String = ["config", "offset", "status"]
        .map(|name| format!("{name}.storage.topic={cluster}-{name}\n{name}.storage.replication.factor=1\n"))
        .concat();
    let settings = format!(
        "bootstrap.servers={}\ngroup.id={cluster}\n{internal}listeners={rest}\noffset.flush.interval.ms=500\n\
         scheduled.rebalance.max.delay.ms=1000\n\
         key.converter=org.apache.kafka.connect.json.JsonConverter\nvalue.converter=org.apache.kafka.connect.json.JsonConverter\n",
        subject.bootstrap(),
    );
    let _worker = Process::start("connect-distributed", &settings, directory.path());
    let topic = unique("file");
    let directory = directory.path().to_str().unwrap();
    assert_eq!(Tool::python("connect.py").args([&rest, &topic, directory]).stdout(), "sink source\n");

    let groups = Tool::kafka("kafka-consumer-groups")
        .args(["--bootstrap-server", &subject.bootstrap(), "--list"])
        .stdout();
    assert!(groups.lines().any(|group| group == "connect-sink"), "{groups}");
    for name in ["config", "offset", "status"] {
        let describe = [
            "--bootstrap-server",
            &subject.bootstrap(),
            "--describe",
            "--topic",
            &format!("{cluster}-{name}"),
        ];
        let described = Tool::kafka("kafka-topics").args(describe).stdout();
        assert!(described.contains("cleanup.policy=compact"), "{described}");
    }
}

/// Offsets and records share a transaction (KIP-618), so a worker killed with SIGKILL neither duplicates nor
/// loses a line.
#[test]
#[ignore = "tier 2: needs curl, java, kcat"]
fn connect_delivers_each_line_once_when_its_worker_is_killed() {
    let mut subject =
        Subject::start_with(&["group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000"]);
    let directory = tempfile::tempdir().unwrap();
    let rest = format!("http://127.0.0.1:{}", free_ports(1));
    let cluster = unique("connect-once");
    let internal: String = ["config", "offset", "status"]
        .map(|name| format!("{name}.storage.topic={cluster}-{name}\n{name}.storage.replication.factor=1\n"))
        .concat();
    let settings = format!(
        "bootstrap.servers={}\ngroup.id={cluster}\n{internal}listeners={rest}\noffset.flush.interval.ms=200\n\
         exactly.once.source.support=enabled\nscheduled.rebalance.max.delay.ms=1000\nsession.timeout.ms=2000\n\
         heartbeat.interval.ms=500\nkey.converter=org.apache.kafka.connect.storage.StringConverter\n\
         value.converter=org.apache.kafka.connect.storage.StringConverter\n",
        subject.bootstrap(),
    );
    let (topic, file) = (unique("once"), directory.path().join("lines"));
    let lines = |numbers: std::ops::Range<u32>| -> String {
        numbers.map(|number| format!("line {number}\n")).collect()
    };
    std::fs::write(&file, lines(0..500)).unwrap();
    // Append a few lines at a time, so that they span several transactions.
    let append = |numbers: std::ops::Range<u32>| {
        let mut source = std::fs::OpenOptions::new().append(true).open(&file).unwrap();
        for from in numbers.step_by(50) {
            std::io::Write::write_all(&mut source, lines(from..from + 50).as_bytes()).unwrap();
            std::thread::sleep(std::time::Duration::from_millis(40));
        }
    };
    let connector = format!(
        r#"{{"name":"once","config":{{"connector.class":"org.apache.kafka.connect.file.FileStreamSourceConnector","file":"{}","topic":"{topic}","exactly.once.support":"required"}}}}"#,
        file.display(),
    );
    let mut worker = Process::start("connect-distributed", &settings, directory.path());
    // The worker responds once it has joined its cluster.
    let create = || {
        let post =
            ["-s", "-o", "/dev/null", "-w", "%{http_code}", "-H", "Content-Type: application/json", "-d"];
        Tool::new("curl").args(post).arg(&connector).arg(format!("{rest}/connectors")).run().stdout == "201"
    };
    until("the connector is made", create);
    for round in 1..4u32 {
        let committed = || committed(&subject.bootstrap(), &topic).len();
        // The kill may come before or after the round's last lines. Both must work.
        until("some lines", || committed() > 500 * (round as usize - 1));
        append(500 * round..500 * round + 250);
        drop(worker);
        if round == 2 {
            subject.kill();
            subject = subject.restart();
        }
        append(500 * round + 250..500 * (round + 1));
        worker = Process::start("connect-distributed", &settings, directory.path());
    }
    until("all lines", || committed(&subject.bootstrap(), &topic).len() >= 2_000);
    drop(worker);
    let expected: Vec<String> = lines(0..2_000).lines().map(str::to_owned).collect();
    assert_eq!(committed(&subject.bootstrap(), &topic), expected);
}

/// Returns the records that a `read_committed` consumer sees.
fn committed(bootstrap: &str, topic: &str) -> Vec<String> {
    let read = ["-b", bootstrap, "-C", "-q", "-u", "-e", "-t", topic, "-o", "beginning"];
    let read = Tool::new("kcat").args(read).args(["-X", "isolation.level=read_committed"]).run();
    read.stdout.lines().map(str::to_owned).collect()
}

/// Committed offsets are mirrored too, so that groups can resume in the target.
#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn mirror_maker_replicates_topics_and_groups() {
    let (source, target) = (Subject::start(), Subject::start());
    let topic = source.create_topic("mirrored", 2, &["retention.ms=7654321"]);
    let directory = tempfile::tempdir().unwrap();
    let factors: String = [
        "replication.factor",
        "config.storage.replication.factor",
        "offset.storage.replication.factor",
        "status.storage.replication.factor",
        "checkpoints.topic.replication.factor",
        "heartbeats.topic.replication.factor",
        "offset-syncs.topic.replication.factor",
    ]
    .map(|key| format!("{key}=1\n"))
    .concat();
    let settings = format!(
        "clusters=one,two\none.bootstrap.servers={}\ntwo.bootstrap.servers={}\none->two.enabled=true\n\
         one->two.topics={topic}\ntwo->one.enabled=false\nrefresh.topics.interval.seconds=1\n\
         sync.topic.configs.interval.seconds=1\ndedicated.mode.enable.internal.rest=false\nemit.heartbeats.enabled=false\n\
         one->two.sync.group.offsets.enabled=true\nsync.group.offsets.interval.seconds=1\n\
         emit.checkpoints.interval.seconds=1\nrefresh.groups.interval.seconds=1\noffset.lag.max=0\n{factors}",
        source.bootstrap(),
        target.bootstrap(),
    );
    produce(&source, &topic, 0..100);
    let _mirror = Process::start("connect-mirror-maker", &settings, directory.path());
    produce(&source, &topic, 100..200);

    let mirrored = format!("one.{topic}");
    // Wait for the mirror to create the topic: an early consumer would auto-create it with the wrong
    // settings.
    let target_address = target.bootstrap();
    let list = || Tool::new("kcat").args(["-b", &target_address, "-L"]).stdout();
    let announced = format!("\"{mirrored}\" with 2 partitions");
    until("the mirror creates the topic", || list().contains(&announced));
    let mut read = 0;
    for partition in ["0", "1"] {
        let arguments = [
            "-b",
            &target_address,
            "-C",
            "-q",
            "-t",
            &mirrored,
            "-p",
            partition,
            "-o",
            "beginning",
            "-c",
            "100",
        ];
        read += Tool::new("kcat").args(arguments).stdout().lines().count();
    }
    assert_eq!(read, 200);
    let describe = ["--bootstrap-server", &target_address, "--describe", "--topic", &mirrored];
    let described = || Tool::kafka("kafka-topics").args(describe).stdout();
    until("the mirror carries the configuration", || described().contains("retention.ms=7654321"));

    let admin = |subject: &Subject, args: &[&str]| {
        Tool::python("admin.py").arg(subject.bootstrap()).args(args).stdout()
    };
    admin(&source, &["commit", "readers", &topic, "100"]);
    until("the group can go on there", || admin(&target, &["committed", "readers", &mirrored]) == "0 100\n");
    // MirrorMaker's internal state topics.
    for (subject, internal) in
        [(&target, "one.checkpoints.internal"), (&source, "mm2-offset-syncs.two.internal")]
    {
        let describe = ["--bootstrap-server", &subject.bootstrap(), "--describe", "--topic", internal];
        let described = Tool::kafka("kafka-topics").args(describe).stdout();
        assert!(described.contains("cleanup.policy=compact"), "{described}");
    }
}

/// Produces half of the numbers to each partition.
fn produce(subject: &Subject, topic: &str, numbers: std::ops::Range<u32>) {
    let lines: Vec<String> = numbers.map(|number| format!("{number}\n")).collect();
    for (partition, half) in lines.chunks(lines.len() / 2).enumerate() {
        let (bootstrap, partition) = (subject.bootstrap(), partition.to_string());
        let arguments = ["-b", &bootstrap, "-P", "-q", "-t", topic, "-p", &partition];
        Tool::new("kcat").args(arguments).stdin(half.concat()).succeeds();
    }
}

/// An Apache Kafka program that runs until the test ends.
struct Process {
    child: Child,
}

impl Process {
    fn start(name: &str, settings: &str, directory: &Path) -> Self {
        let file = directory.join(format!("{name}.properties"));
        std::fs::write(&file, settings).unwrap();
        let log = std::fs::File::create(directory.join(format!("{name}.log"))).unwrap();
        let program = Tool::kafka_member(name).env("KAFKA_OPTS", &java_tmpdir(directory));
        Self { child: program.arg(file).spawn_logging(log) }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process has no state worth keeping, so kill it.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
