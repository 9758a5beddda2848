//! Reports and clean-up when `ottla produce`, `topic copy` and `bench` end early.

use std::fs;
use std::io::Write as _;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, ChildStdin, Command, Stdio};

use model::ErrorCode;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use serde_json::{Value, json};
use tests::broker_process::binary;
use tests::tool::{Finished, Tool, signal};
use tests::wait;

use super::Fixture;

fn envelope(finished: &Finished) -> Value {
    serde_json::from_str(&finished.stdout).unwrap_or_else(|error| panic!("{error}: {finished}"))
}

fn sorted_numbers(fixture: &Fixture, topic: &str) -> Vec<u64> {
    let mut numbers: Vec<u64> =
        fixture.stdout_of(&["consume", topic]).lines().map(|line| line.parse().unwrap()).collect();
    numbers.sort_unstable();
    numbers
}

/// Starts a load, and waits until its first record is in the topic. Its stdin stays open.
fn start_load(fixture: &Fixture, tool: Tool, value: &str) -> (Child, ChildStdin) {
    let mut load = tool.args(["-o", "json"]).spawn_with_input();
    let mut input = load.stdin.take().unwrap();
    writeln!(input, "{value}").unwrap();
    wait::until("the record is written", || {
        fixture.stdout_of(&["consume", "t", "--uncommitted"]).contains(value)
    });
    (load, input)
}

fn finish(load: Child) -> Finished {
    load.wait_with_output().unwrap().into()
}

#[test]
fn failed_load_reports_its_count_and_line_in_every_format() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "1"]);
    fixture.stdout_of(&["config", "set", "topic:t", "max.message.bytes=1000"]);
    // The small records together exceed the limit too.
    let lines = format!("{}{}\nlast\n", "small\n".repeat(300), "x".repeat(2_000));
    for (options, expected) in [
        (&["-o", "json"][..], r#""failed_line":301,"failed_record":301,"records":300,"skip":"300""#),
        (&["-o", "yaml"], "\"records\": 300"),
        (&["-o", "csv"], "\n300,t,0,,301,301,300,\n"),
        (&["-o", "name"], "300\n"),
        (&[], "300 records written to t\n"),
        (&["-q"], ""),
    ] {
        let failed = fixture.tool(&["produce", "t"]).args(options).stdin(lines.clone()).fails();
        assert!(failed.stdout.contains(expected), "{failed}");
        assert!(failed.stderr.contains("line 301") && failed.stderr.contains("--skip 300"), "{failed}");
        assert!(failed.to_string().contains("300 records written"), "{failed}");
    }
    fixture.tool(&["produce", "t", "--skip", "301"]).stdin(lines).succeeds();
    assert_eq!(fixture.stdout_of(&["consume", "t"]), "small\n".repeat(1_800) + "last\n");
    let refused = fixture.tool(&["produce", "t", "--skip", "5"]).stdin("1\n").fails();
    assert!(refused.stderr.contains("the input has only 1 record"), "{refused}");
}

#[test]
fn load_that_one_partition_rejects_resumes_without_duplicates() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "3"]);
    fixture.stdout_of(&["config", "set", "topic:t", "message.timestamp.after.max.ms=3600000"]);
    let lines = |bad_time: &str| {
        let line = |number: u64| {
            let time = (number == 700).then_some(bad_time);
            format!("{}\n", json!({ "key": number.to_string(), "value": number, "timestamp": time }))
        };
        (1..=2_000).map(line).collect::<String>()
    };
    let load = || fixture.tool(&["produce", "t", "--json", "-o", "json"]);
    let report = envelope(&load().stdin(lines("2200-01-01")).fails());
    let item = &report["items"][0];
    assert_eq!((&item["failed_line"], &item["unknown"]), (&json!(700), &json!(0)), "{report}");
    assert_eq!(item["records"], sorted_numbers(&fixture, "t").len(), "{report}");
    let fixed = lines("").replace("\"timestamp\":\"\"", "\"timestamp\":null") + "\n";
    load().args(["--skip", item["skip"].as_str().unwrap()]).stdin(fixed).succeeds();
    assert_eq!(sorted_numbers(&fixture, "t"), (1..=2_000).collect::<Vec<u64>>());
}

#[test]
fn several_files_are_one_load() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "1"]);
    let [first, second] =
        [("a.csv", "id,n\r\n007,1\r\n"), ("b.csv", "n;id\n2;8\nx;9\n")].map(|(name, text)| {
            let path = fixture.home.path().join(name);
            fs::write(&path, text).unwrap();
            path.to_str().unwrap().to_owned()
        });
    let load =
        ["produce", "t", "--csv", "--key-column", "id", "--types", "n=integer", "-f", &first, "-f", &second];
    let checked = fixture.fails(&[&load[..], &["--dry-run"]].concat(), 2);
    assert!(
        checked.stderr.contains("b.csv, line 3: column \"n\"") && !checked.stderr.contains("--skip"),
        "{checked}"
    );
    fixture.fails(&["produce", "t", "--whole-file", &first, "missing"], 2);
    assert_eq!(fixture.fails(&load, 2).stdout, "2 records written to t\n");
    fixture.stdout_of(&["produce", "t", "--whole-file", &first, &second]);
    assert_eq!(
        fixture.stdout_of(&["consume", "t", "-f", "%k=%s|"]),
        "007={\"id\":\"007\",\"n\":1}|8={\"n\":2,\"id\":\"8\"}|=id,n\r\n007,1\r\n|=n;id\n2;8\nx;9\n|"
    );
}

#[test]
fn signal_ends_a_load_with_a_report_and_aborts_its_transaction() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "1"]);
    for (name, number) in [("INT", 2), ("TERM", 15), ("HUP", 1)] {
        let (load, _input) = start_load(&fixture, fixture.tool(&["produce", "t", "--txn", name]), name);
        signal(&load, name);
        let output = load.wait_with_output().unwrap();
        // A shell stops its script only if the command dies of the signal.
        let (died_of, finished) = (output.status.signal(), Finished::from(output));
        let item = &envelope(&finished)["items"][0];
        assert_eq!((died_of, &item["records"]), (Some(number), &json!(0)), "{finished}");
        assert_eq!(item["transaction"], "aborted", "{finished}");
    }
    let (load, _input) = start_load(&fixture, fixture.tool(&["produce", "t"]), "plain");
    signal(&load, "TERM");
    let item = &envelope(&finish(load))["items"][0];
    assert_eq!((&item["records"], &item["skip"]), (&json!(1), &json!("1")), "{item}");
    wait::until("no transaction is open", || {
        fixture.stdout_of(&["consume", "t", "--committed"]) == "plain\n"
    });

    // Not a `Tool`, whose wrapper kills the program five seconds after any signal.
    let mut load = Command::new("sh")
        .args(["-c", "trap '' HUP INT; exec \"$@\"", "sh"])
        .arg(binary())
        .args(["produce", "t", "-q", "-b", &fixture.address()])
        .env("HOME", "/nonexistent")
        .env("XDG_CONFIG_HOME", "")
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = load.stdin.take().unwrap();
    writeln!(input, "nohup").unwrap();
    wait::until("the load has started", || fixture.stdout_of(&["consume", "t"]).contains("nohup"));
    signal(&load, "HUP");
    signal(&load, "INT");
    writeln!(input, "survived").unwrap();
    wait::until("the load continues", || fixture.stdout_of(&["consume", "t"]).contains("survived"));
    drop(input);
    assert_eq!(finish(load).code, Some(0));
}

#[test]
fn transaction_gets_the_longest_timeout_and_reports_when_it_is_over() {
    let fixture = Fixture::new(&["transaction.max.timeout.ms=7200000"]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "1"]);
    fixture.tool(&["produce", "t", "--txn", "long"]).stdin("kept\n").succeeds();
    assert_eq!(fixture.json(&["txn", "describe", "long"]).0["items"][0]["timeout_ms"], 7_200_000);
    let refused = fixture.fails(&["produce", "t", "--txn", "long", "--txn-timeout", "3h"], 1);
    assert!(refused.stderr.contains("transaction.max.timeout.ms"), "{refused}");

    let mut load = fixture
        .tool(&["produce", "t", "--txn", "slow", "--txn-timeout", "200ms", "-o", "json"])
        .spawn_with_input();
    let mut input = load.stdin.take().unwrap();
    writeln!(input, "lost").unwrap();
    let report = envelope(&finish(load));
    assert_eq!(
        (&report["items"][0]["records"], &report["items"][0]["transaction"]),
        (&json!(0), &json!("aborted"))
    );
    assert!(report["errors"].to_string().contains("TRANSACTION_TIMED_OUT"), "{report}");

    let failed = fixture.tool(&["produce", "t", "--txn", "bad", "-K", ":"]).stdin("k:lost\nno key\n").fails();
    assert!(failed.stderr.contains("line 2") && failed.stderr.contains("nothing was committed"), "{failed}");
    fixture.stdout_of(&["produce", "t", "--value", "after"]);
    wait::until("no transaction is open", || {
        fixture.stdout_of(&["consume", "t", "--committed"]) == "kept\nafter\n"
    });
}

#[test]
fn transaction_finds_an_unreadable_timeout_limit_and_reports_an_unanswered_commit() {
    let mut fixture = Fixture::new(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
        "transaction.max.timeout.ms=600000",
        "transaction.state.log.num.partitions=1",
    ]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "1"]);
    let acl = ["acl", "create", "--principal", "User:ANONYMOUS", "--resource", "cluster", "--operation"];
    fixture.stdout_of(&[&acl[..], &["All"]].concat());
    fixture.stdout_of(&[&acl[..], &["DescribeConfigs", "--deny"]].concat());
    wait::until("the limit is unreadable, and a timeout below it is found", || {
        fixture.stdout_of(&["produce", "t", "--txn", "first", "--value", "kept"]);
        fixture.json(&["txn", "describe", "first"]).0["items"][0]["timeout_ms"] == 506_250
    });

    let load = fixture.tool(&["produce", "t", "--txn", "second", "--timeout", "5s"]);
    let (load, input) = start_load(&fixture, load, "doubtful");
    assert_eq!(fixture.json(&["txn", "describe", "second"]).0["items"][0]["state"], "Ongoing");
    fixture.broker.kill();
    drop(input);
    let finished = finish(load);
    let item = &envelope(&finished)["items"][0];
    assert_eq!((finished.code, &item["transaction"]), (Some(1), &json!("unknown")), "{finished}");
    assert_eq!((&item["records"], &item["unknown"]), (&json!(0), &json!(1)), "{finished}");
}

#[test]
fn failed_copy_and_benchmark_report_what_they_wrote() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "from", "to", "-n", "2"]);
    // Only the brokers can tell that this key's schema id is not registered, so the copy fails midway.
    let key = json!({ "base64": "AAAAAE0C" });
    let line = |number: u64| json!({ "key": (number == 7).then_some(&key), "value": number, "partition": number % 2 });
    let lines: String = (1..=20).map(|number| format!("{}\n", line(number))).collect();
    fixture.tool(&["produce", "from", "--json"]).stdin(lines).succeeds();
    // A compacted topic rejects records without a key.
    fixture.stdout_of(&["config", "set", "topic:to", "cleanup.policy=compact"]);
    let (report, code) = fixture.json(&["bench", "produce", "to", "--time", "1m", "--rate", "100"]);
    assert_eq!((code, &report["errors"][0]["code"]), (Some(1), &json!("INVALID_RECORD")), "{report}");
    fixture.stdout_of(&[
        "config",
        "set",
        "topic:to",
        "cleanup.policy=delete",
        "confluent.key.schema.validation=true",
    ]);
    let (report, code) = fixture.json(&["topic", "copy", "from", "to"]);
    let item = &report["items"][0];
    assert_eq!((code, &item["duplicates_max"]), (Some(1), &json!(0)), "{report}");
    assert_eq!(item["records"], sorted_numbers(&fixture, "to").len(), "{report}");
    fixture.stdout_of(&["config", "set", "topic:to", "confluent.key.schema.validation=false"]);
    let beyond = fixture.fails(&["topic", "copy", "from", "to", "--resume", "0:0-1000"], 2);
    assert!(beyond.stderr.contains("from-0 ends at offset"), "{beyond}");
    fixture.stdout_of(&["topic", "copy", "from", "to", "--resume", item["resume"].as_str().unwrap()]);
    assert_eq!(sorted_numbers(&fixture, "to"), (1..=20).collect::<Vec<u64>>());
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn json_of_kcat_is_loaded_exactly() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "from", "to", "-n", "1"]);
    let lines = r#"{"key":"ü","value":{"base64":"AAH/gH8KIg=="},"headers":[["a","1"],["b",null]]} {"key":"x","value":null} {"value":""}"#;
    fixture.tool(&["produce", "from", "--json"]).stdin(lines).succeeds();
    let export =
        Tool::new("kcat").args(["-b", &fixture.address(), "-C", "-t", "from", "-e", "-q", "-J"]).spawn();
    fixture.tool(&["produce", "to", "--json"]).stdin(export.wait_with_output().unwrap().stdout).succeeds();
    let read = |topic| fixture.stdout_of(&["consume", topic, "-o", "json"]);
    assert_eq!(read("to"), read("from").replace("\"from\"", "\"to\""));
}

#[test]
fn termination_of_an_earlier_transaction_spares_the_open_one() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t"]);
    let mut producer = fixture.tool(&["produce", "t", "--txn", "loader"]).spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    writeln!(input, "kept").unwrap();
    wait::until("the transaction is open", || {
        fixture.stdout_of(&["consume", "t", "--uncommitted"]) == "kept\n"
    });
    let shown = fixture.json(&["txn", "describe", "loader"]).0["items"][0].take();
    // What `txn terminate` sends for a transaction of the same producer and epoch that started long ago.
    let mut request = InitProducerIdRequest {
        transactional_id: Some("loader".into()),
        transaction_timeout_ms: 60_000,
        producer_id: shown["producer_id"].as_i64().unwrap(),
        producer_epoch: shown["epoch"].as_i64().unwrap().try_into().unwrap(),
        ..InitProducerIdRequest::default()
    };
    request.unknown_tags.push(20_000, 1_i64.to_be_bytes().to_vec().into());
    assert_eq!(fixture.broker.connect().answer(&request, 4).error_code, ErrorCode::InvalidTxnState.code());
    drop(input);
    assert!(producer.wait().unwrap().success());
    assert_eq!(fixture.stdout_of(&["consume", "t", "--committed"]), "kept\n");
}
