//! `ottla table`: the life of a table, and what it does when its topic's history changes. `tests/subjects/tables` checks the rows, with other readers.

mod restoring;

use serde_json::Value;
use testkit::requests;
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::disk::SmallDisk;
use tests::tiered::{self, Outage, RemoteStore, files_below};
use tests::tool::Tool;
use tests::wait::until;

/// A cluster, by its address.
struct Lake(String);

impl Lake {
    fn tool(&self, line: &str) -> Tool {
        Tool::ottla(&self.0, &[]).args(line.split(' '))
    }

    fn says(&self, line: &str) -> String {
        self.tool(line).stdout()
    }

    #[track_caller]
    fn refuses(&self, line: &str, reason: &str) {
        let finished = self.tool(line).fails();
        assert!(finished.stderr.contains(reason), "{finished}");
    }

    fn write(&self, topic: &str, records: usize) {
        self.tool(&format!("produce {topic}"))
            .stdin(format!("{{\"text\":\"{}\"}}\n", "x".repeat(40)).repeat(records))
            .succeeds();
    }

    fn report(&self, table: &str) -> Value {
        serde_json::from_str::<Value>(&self.says(&format!("table describe {table} -o json"))).unwrap()["items"][0].take()
    }

    /// Flushes the table, and returns its rows, invalid records and lost offsets.
    fn totals(&self, table: &str) -> [u64; 3] {
        self.says(&format!("table flush {table}"));
        let report = self.report(table);
        ["rows", "invalid_records", "lost_offsets"].map(|key| report[key].as_u64().unwrap())
    }
}

fn start(overrides: &[&str]) -> (BrokerProcess, Lake) {
    let broker = BrokerProcess::start(&[&["ottla.table.listener=127.0.0.1:0"], overrides].concat());
    let lake = Lake(broker.address().to_string());
    (broker, lake)
}

fn storage(store: &RemoteStore) -> String {
    store.setting().replace("ottla.remote.storage", "ottla.table.storage")
}

#[test]
fn a_table_is_enabled_survives_its_topic_and_is_dropped() {
    let (broker, lake) = start(&[]);
    lake.says("topic create web.clicks web-clicks -n 2");
    lake.write("web.clicks", 3);
    lake.refuses("table enable nothing", "does not exist");
    lake.refuses("table enable web.clicks partition.by=week(a)", "bucket(N, COLUMN)");
    assert!(lake.says("table enable web.clicks --dry-run").contains("converted 3 of the last 3 records"));
    assert!(!lake.says("table list").contains("clicks"));
    assert_eq!(
        lake.says("table enable web.clicks"),
        "table ottla.web_clicks: 1 column, 3 records to backfill\n"
    );
    lake.refuses("table enable web-clicks", "belongs to topic web.clicks");
    lake.refuses("config set topic:web.clicks ottla.table.mode=upsert", "has mode append");
    assert!(
        lake.says("table connect")
            .starts_with("ATTACH 'ottla' AS lake (TYPE iceberg, ENDPOINT 'http://127.0.0.1:")
    );

    lake.says("table disable web.clicks");
    lake.write("web.clicks", 2);
    lake.refuses("table flush ottla.web_clicks", "is disabled");
    let broker = broker.kill_and_restart();
    lake.says("config set topic:web.clicks ottla.table.mode=append");
    assert_eq!(lake.totals("web_clicks"), [5, 0, 0]);

    for line in ["topic trim web.clicks --before end", "topic delete web.clicks"] {
        lake.refuses(line, "keeps its rows");
    }
    lake.says("topic delete web.clicks --yes");
    assert_eq!(lake.report("web_clicks")["state"], "disabled");
    lake.says("topic create web.clicks -n 1 --set ottla.table.mode=append --set ottla.table.value=string");
    lake.write("web.clicks", 1);
    lake.refuses("table flush web_clicks", "deleted and created again");
    assert!(lake.tool("doctor").run().stdout.contains("Table web_clicks is stopped"));
    lake.refuses("table resume web_clicks", "--from earliest");
    assert_eq!(
        lake.says("table resume web_clicks --from earliest"),
        "resumed table ottla.web_clicks: 6 rows\n"
    );

    lake.says("table drop web_clicks --yes");
    assert!(files_below(&broker.data_dir().join("tables")).is_empty());
    assert_eq!(lake.says("consume web.clicks").lines().count(), 1);
}

#[test]
fn an_invalid_record_is_kept_skipped_or_stops_the_table() {
    let (_broker, lake) = start(&[]);
    for policy in ["keep", "skip", "stop"] {
        lake.says(&format!("topic create {policy} -n 1"));
        lake.says(&format!("table enable {policy} value=latest invalid={policy}"));
        lake.tool(&format!("produce {policy}")).stdin("1\n{\n3\n").succeeds();
    }
    assert_eq!((lake.totals("keep"), lake.totals("skip")), ([3, 1, 0], [2, 1, 0]));
    lake.refuses("table flush stop", "the record at offset 1 of partition 0 is invalid");
    assert_eq!(lake.report("stop")["rows"], 1);
    lake.says("table enable stop invalid=keep");
    lake.says("table resume stop");
    assert_eq!(lake.totals("stop"), [3, 1, 0]);
}

#[test]
fn retention_and_compaction_wait_through_an_outage_but_not_beyond_their_limit() {
    let store = RemoteStore::new();
    let often =
        ["log.retention.check.interval.ms=50", "log.initial.task.delay.ms=50", "log.cleaner.backoff.ms=50"];
    let (_broker, lake) = start(&[&often[..], &[&storage(&store)]].concat());
    let compacted = "cleanup.policy=compact --set min.cleanable.dirty.ratio=0 --set segment.ms=1";
    for (topic, policy, hold_ms) in [
        ("short", "retention.ms=1", 0),
        ("expired", "retention.ms=1", 600_000),
        ("compacted", compacted, 600_000),
        ("impatient", compacted, 0),
    ] {
        lake.says(&format!("topic create {topic} -n 1 --set {policy}"));
        lake.says(&format!("table enable {topic} value=bytes hold.ms={hold_ms}"));
    }
    let outage = Outage::begin(store.path());
    for topic in ["expired", "compacted", "short", "impatient"] {
        (0..3).for_each(|_| lake.tool(&format!("produce {topic} --key k --value v")).succeeds());
    }
    let count = |topic: &str| lake.tool(&format!("consume {topic}")).run().stdout.lines().count();
    until("what nothing holds is deleted", || count("short") == 0 && count("impatient") < 3);
    lake.refuses("table flush expired --wait 1s", "has not caught up");
    assert_eq!((count("expired"), count("compacted")), (3, 3));

    outage.end();
    assert_eq!(
        ["expired", "compacted", "short"].map(|table| lake.totals(table)),
        [[3, 0, 0], [3, 0, 0], [0, 0, 3]]
    );
    assert!(lake.says("table describe short").contains("offsets 0 to 2 of partition 0 were deleted"));
    assert!(lake.totals("impatient")[0] < 3);
    let was_compacted =
        |table: &str| lake.says(&format!("table describe {table}")).contains("was compacted after offset 0");
    until("the gap is reported", || was_compacted("impatient"));
    assert!(!was_compacted("compacted"));
    until("the records are released", || count("expired") == 0 && count("compacted") < 3);
}

#[test]
fn tiered_segments_are_backfilled_and_their_retention_waits() {
    let (remote, store) = (RemoteStore::new(), RemoteStore::new());
    let (broker, lake) = start(&remote.settings(&[&storage(&store)]));
    broker.connect().answer(&requests::create_topics([tiered::topic("t", 1, 1024)]), 7);
    (0..5).for_each(|_| lake.write("t", 12));
    until("the first records are only in remote storage", || {
        !broker.data_dir().join("t-0/00000000000000000000.log").exists()
    });
    let outage = Outage::begin(store.path());
    lake.says("config set topic:t ottla.table.mode=append ottla.table.value=string retention.ms=1 --yes");
    lake.refuses("table flush t --wait 1s", "has not caught up");
    outage.end();
    assert_eq!(lake.totals("t"), [60, 0, 0]);
    until("the records expire", || remote.files_of("t-").is_empty());
}

#[test]
fn a_cluster_needs_storage_and_a_truncated_topic_stops_its_table() {
    let store = RemoteStore::new();
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &["ottla.table.listener=none"]);
    let configs = [("unclean.leader.election.enable", "true"), ("min.insync.replicas", "1")];
    cluster.create_topic(requests::with_configs(requests::assigned_topic("t", &[&[1, 2]]), &configs));
    let lake = Lake(cluster.address(3).to_string());
    lake.refuses("table enable t", "set ottla.table.storage");
    cluster.set_override(&storage(&store));
    lake.write("t", 1);
    for broker in [3, 1, 2] {
        cluster.stop(broker);
        cluster.restart(broker);
        cluster.await_caught_up(broker);
    }
    lake.says("table enable t mode=append");
    cluster.stop(2);
    lake.write("t", 2);
    assert_eq!(lake.totals("t"), [3, 0, 0]);
    cluster.stop(1);
    cluster.restart(2);
    until("broker 2 leads", || cluster.partitions(3, "t")[0].leader_id == 2);
    lake.write("t", 4);
    lake.refuses("table flush t", "has lost records before offset 3");
    lake.says("table resume t --from latest");
    lake.write("t", 1);
    assert_eq!(lake.totals("t"), [4, 0, 0]);
}

#[test]
#[ignore = "tier 2: needs root"]
fn a_table_leaves_the_rest_of_a_disk_to_the_topics() {
    let dir = tempfile::tempdir().unwrap();
    let disk = SmallDisk::mount(dir.path()).expect("mounting a small disk needs root");
    // So that the few pages that stay free are under a tenth, and still enough for the table.
    std::fs::write(dir.path().join("other"), vec![1; 1 << 20]).unwrap();
    let (_broker, lake) = start(&[&format!("ottla.table.storage=file://{}", dir.path().display())]);
    lake.says("topic create t -n 1");
    lake.says("table enable t value=string");
    disk.fill();
    let before = files_below(dir.path()).len();
    lake.write("t", 1);
    lake.refuses("table flush t --wait 100ms", "has not caught up");
    until("doctor reports it", || lake.tool("doctor").run().stdout.contains("tables leave the last"));
    assert_eq!(files_below(dir.path()).len(), before);
    disk.free();
    assert_eq!(lake.totals("t"), [1, 0, 0]);
}

#[test]
fn enabling_picks_the_format_of_the_records() {
    let (_broker, lake) = start(&[]);
    for (topic, records, format) in [("text", "hello\n", "string"), ("objects", "{\"a\":1}\n{\n[]\n", "json")]
    {
        lake.tool(&format!("produce {topic} --create")).stdin(records).succeeds();
        let finished = lake.tool(&format!("table enable {topic}")).run();
        assert!(finished.stderr.contains(&format!("ottla.table.value is {format}")), "{finished}");
    }
    assert_eq!((lake.totals("text"), lake.totals("objects")), ([1, 0, 0], [3, 1, 0]));
}

#[test]
fn enabling_says_why_records_are_taken_for_text() {
    let (_broker, lake) = start(&[]);
    lake.says("topic create lines");
    lake.tool("produce lines").stdin("not JSON\n".repeat(3)).succeeds();
    let enabled = lake.tool("table enable lines").run();
    assert!(enabled.to_string().contains("Otherwise 3 of the last 3 could not be converted; "), "{enabled}");
}

#[test]
fn upserts_refuse_more_partitions_and_another_key_and_outgrow_their_memory() {
    let (broker, lake) = start(&["ottla.table.memory.bytes=1048576"]);
    lake.says("topic create t -n 1");
    lake.says("table enable t mode=upsert value=string");
    lake.refuses("topic alter t -n 1", "upsert table");
    let keyed =
        |keys: std::ops::Range<i32>| keys.map(|key| format!("{key}:v\n")).collect::<Vec<_>>().concat();
    lake.tool("produce t -K :").stdin(keyed(0..10) + &keyed(5..12)).succeeds();
    lake.says("produce t --key 3 --tombstone");
    assert_eq!(lake.totals("t"), [11, 0, 0]);
    lake.tool("produce t -K :").stdin(keyed(0..15_000)).succeeds();
    assert_eq!(lake.totals("t"), [15_000, 0, 0]);
    lake.says("table disable t");
    lake.refuses("table enable t key=string", "would duplicate them");
    let _broker = broker.kill_and_restart();
    lake.says("table enable t");
    lake.tool("produce t -K :").stdin(keyed(10_000..20_000)).succeeds();
    assert_eq!(lake.totals("t"), [20_000, 0, 0]);
}

#[test]
fn a_table_needs_the_permissions_of_its_topic() {
    let users = "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
                 user_admin=\"admin\" user_eve=\"eve\";";
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let (_broker, lake) = start(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        authorizer,
        "super.users=User:admin",
        users,
    ]);
    let dir = tempfile::tempdir().unwrap();
    let [admin, eve] = ["admin", "eve"].map(|user| {
        let file = dir.path().join(user);
        std::fs::write(&file, format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username={user}\nsasl.password={user}\n")).unwrap();
        move |line: &str| format!("{line} --config {}", file.display())
    });
    let allow = |operation: &str| {
        lake.says(&admin(&format!(
            "acl create --principal User:eve --operation {operation} --resource topic:t"
        )))
    };
    lake.says(&admin("topic create t -n 1"));
    lake.says(&admin("table enable t value=string"));
    let connection: Value = serde_json::from_str(&lake.says(&admin("table connect -o json"))).unwrap();
    let catalog = connection["items"][0]["url"].as_str().unwrap().trim_start_matches("http://").to_owned();
    let load = |authorization: &str| {
        use std::io::{Read as _, Write as _};
        let (mut socket, mut response) = (std::net::TcpStream::connect(&catalog).unwrap(), String::new());
        write!(socket, "GET /v1/namespaces/ottla/tables/t HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{authorization}\r\n").unwrap();
        socket.read_to_string(&mut response).unwrap();
        response[9..12].to_owned()
    };
    let as_eve = "Authorization: Basic ZXZlOmV2ZQ==\r\n";
    assert_eq!([load(""), load(as_eve), lake.says(&eve("table list -o name"))], ["401", "404", ""]);
    allow("Describe");
    assert_eq!([load(as_eve), lake.says(&eve("table list -o name"))], ["403", "t\n"]);
    allow("AlterConfigs");
    for option in ["--yes", "--dry-run"] {
        lake.refuses(&eve(&format!("table drop t {option}")), "Delete permission on topic t");
    }
    assert!(lake.says(&eve("table describe t")).contains("running"));
    assert!(lake.says(&eve("table connect --for spark")).contains("rest.auth.basic.username=USER"));
    lake.says(&eve("table disable t"));
    lake.refuses(&eve("config set topic:t ottla.table.mode=append"), "needs Read");
    lake.refuses(&eve("table enable t --dry-run"), "TOPIC_AUTHORIZATION_FAILED");
    lake.refuses(&eve("table drop t --yes"), "Delete permission on topic t");
    lake.refuses(&eve("table flush t --dry-run"), "table t is disabled");
    allow("Read");
    lake.says(&eve("table enable t"));
    assert_eq!(load(as_eve), "200");
}

#[test]
fn the_catalog_waits_for_a_busy_port_and_the_doctor_says_so() {
    let holder = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = holder.local_addr().unwrap();
    let (_broker, lake) = start(&[&format!("ottla.table.listener={address}")]);
    lake.says("topic create orders -n 1");
    lake.says("table enable orders value=string");
    let finding =
        format!("failed to open its catalog listener: ottla.table.listener: cannot listen on {address}");
    let is_reported = || lake.tool("doctor -o json").run().stdout.contains(&finding);
    until("the doctor reports the port", is_reported);
    drop(holder);
    until("the catalog has its URL", || {
        lake.tool("table connect -o json").run().stdout.contains(&format!("http://{address}"))
    });
    assert!(!is_reported());
    std::net::TcpStream::connect(address).unwrap();
}
