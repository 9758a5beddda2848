//! `ottla sql`. The crate `query` tests the language itself.

use std::io::{BufRead as _, BufReader};

use serde_json::{Value, json};
use testkit::RawBatch;
use tests::tool::signal;

use super::Fixture;

const ORDERS: &str = r#"a:{"status": "open", "amount": 0.1}
b:{"status": "open", "amount": 0.2}
c:{"status": "=cmd", "amount": -3}
a:{"status": "paid", "amount": 40}
"#;

#[test]
fn a_query_is_answered_in_every_format() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders-eu.v1", "3", ORDERS);
    let text = "select status, count(*), sum(amount) as total from orders-eu.v1 \
                where _time > now() - interval '1 hour' group by 1";
    let table = "status  count(*)  total\n=cmd           1     -3\nopen           2    0.3\npaid           1     40\n";
    assert_eq!(fixture.stdout_of(&["sql", text]), table);
    assert_eq!(fixture.tool(&["sql", "-", "-o", "name"]).stdin(text).stdout(), "=cmd\nopen\npaid\n");
    assert!(
        fixture.stdout_of(&["sql", text, "-o", "csv"]).starts_with("status,count(*),total\n'=cmd,1,-3\n")
    );

    fixture.stdout_of(&["produce", "orders-eu.v1", "-k", "c", "--tombstone"]);
    let items = json!([{ "_key": "a", "status": "paid", "amount": 40 }, { "_key": "b", "status": "open", "amount": 0.2 }]);
    let expected = json!({ "command": "sql", "items": items, "errors": [], "ok": true });
    assert_eq!(fixture.json(&["sql", "select _key, * from latest(orders-eu.v1)"]), (expected, Some(0)));

    let typo = fixture.tool(&["sql", "select count(*) from orders-eu.v1 where Status = 'open'"]).run();
    assert!(
        typo.code == Some(1) && typo.stdout.is_empty() && typo.stderr.contains("did you mean \"status\""),
        "{typo}"
    );
    for (args, code, exit) in [
        (&["select * from a join b"][..], "USAGE", 2),
        (&["select * from missing"], "UNKNOWN_TOPIC_OR_PARTITION", 1),
        (&[text, "--max-memory", "100"], "MEMORY_LIMIT", 1),
    ] {
        let (envelope, found) = fixture.json(&[&["sql"], args].concat());
        assert_eq!((&envelope["errors"][0]["code"], found), (&json!(code), Some(exit)), "{envelope}");
    }
}

#[test]
fn seeks_read_less_and_change_no_result() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "t", "-n", "2", "-c", "retention.ms=-1"]);
    let mut client = fixture.broker.client();
    for partition in 0..2 {
        // Each partition has 50 records, and their timestamps go back twice.
        for time in [1_000, 2_000, 5_000, 1_500, 4_000] {
            client.produce("t", partition, RawBatch::of(&["{}"; 10], time));
        }
    }
    let run = |condition: &str| {
        let text = format!("select _partition, _offset from t where {condition} order by 1, 2");
        let finished = fixture.tool(&["sql", &text, "-o", "csv", "--stats"]).run();
        assert_eq!(finished.code, Some(0), "{finished}");
        let read: usize = finished.stderr.split(' ').nth(1).unwrap().parse().unwrap();
        (finished.stdout, read)
    };
    for (condition, rows, read) in [
        ("_time >= 4005", 30, 60),
        ("_time between 1005 and 1600", 30, 90),
        ("_time < 2000", 40, 100),
        ("_time > 9000", 0, 0),
        ("_partition = 1 and _offset between 13 and 26", 14, 14),
        ("_partition > 0 and _offset >= 45 and _time > 1999", 5, 5),
        ("_offset > 1000", 0, 0),
    ] {
        let (result, records) = run(condition);
        assert_eq!((result.lines().count() - 1, records), (rows, read), "{condition}");
        assert_eq!(run(&format!("not not ({condition})")), (result, 100), "{condition}");
    }
}

#[test]
fn records_with_a_schema_have_columns_and_uncommitted_ones_do_not_count() {
    let fixture = Fixture::new(&["ottla.registry.listener=127.0.0.1:0"]);
    let schema = fixture.home.path().join("order.avsc");
    std::fs::write(&schema, r#"{"type": "record", "name": "O", "fields": [{"name": "n", "type": "int"}]}"#)
        .unwrap();
    fixture.stdout_of(&["topic", "create", "t"]);
    fixture.stdout_of(&["schema", "register", "t-value", schema.to_str().unwrap()]);
    let produce =
        |more: &[&str]| fixture.tool(&[&["produce", "t", "--value-schema", "latest"], more].concat());
    produce(&[]).stdin("{\"n\": 1}\n{\"n\": 2}\n").succeeds();
    // The open transaction of a running load.
    let mut load = produce(&["--txn", "load"]).spawn_with_input();
    std::io::Write::write_all(load.stdin.as_mut().unwrap(), b"{\"n\": 40}\n").unwrap();
    let sum =
        |more: &[&str]| fixture.stdout_of(&[&["sql", "select sum(n) from t", "-o", "name"], more].concat());
    tests::wait::until("the uncommitted record is written", || sum(&["--uncommitted"]) == "43\n");
    assert_eq!(
        (&*sum(&["--committed"]), &*sum(&["--committed", "--raw", "--skip-unreadable"])),
        ("3\n", "-\n")
    );
    let (envelope, code) = fixture.json(&["sql", "select sum(n) as n from t"]);
    assert_eq!(
        (&envelope["items"], &envelope["errors"][0]["code"], code),
        (&json!([{ "n": 3 }]), &json!("OPEN_TRANSACTION"), Some(1))
    );
    let read = fixture.tool(&["consume", "t", "-q"]).run();
    assert!(
        read.code == Some(1) && read.stdout.lines().count() == 2 && read.stderr.contains("open transaction"),
        "{read}"
    );
    // These are complete without the hidden records.
    fixture.stdout_of(&["sql", "select n from t limit 1"]);
    fixture.stdout_of(&["consume", "t", "-n", "1"]);
    tests::tool::end(load);
}

#[test]
fn a_result_without_unreadable_records_is_incomplete_unless_they_are_skipped() {
    let fixture = Fixture::new(&[]);
    fixture.fill("t", "1", "a:{\"n\": 1}\nb:oops\n");
    for command in [
        &["sql", "select sum(n) from t"][..],
        &["sql", "select n from t", "-o", "csv"],
        &["consume", "t", "--filter", "value.n == 1"],
        &["topic", "copy", "t", "copy", "--filter", "value.n == 1"],
    ] {
        let partial = fixture.tool(command).args(["-q"]).run();
        assert!(
            partial.code == Some(1) && partial.stderr.contains("left out 1 record, first t-0@1"),
            "{partial}"
        );
        fixture.tool(command).args(["--skip-unreadable"]).succeeds();
    }
    let (envelope, _) = fixture.json(&["sql", "select sum(n) from t"]);
    assert_eq!(
        (&envelope["ok"], &envelope["errors"][0]["code"]),
        (&json!(false), &json!("UNREADABLE_RECORDS"))
    );
    let typo = fixture.tool(&["consume", "t", "--filter", "value.N == 1", "--skip-unreadable"]).run();
    assert!(typo.code == Some(1) && typo.stderr.contains("did you mean \"n\""), "{typo}");
}

#[test]
fn follow_prints_new_rows_and_refreshes_aggregates() {
    let fixture = Fixture::new(&[]);
    fixture.fill("t", "2", "a:{\"n\": 1}\nb:{\"n\": 2}\n");
    let follow = |text| {
        let mut child = fixture.tool(&["sql", text, "--follow", "-o", "json"]).spawn();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        (child, lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap()))
    };
    let (mut streaming, mut rows) = follow("select n from t where n > 1 limit 2");
    let (mut summing, mut sums) = follow("select sum(n) as n from latest(t)");
    assert_eq!(rows.next(), Some(json!({ "n": 2 })));
    assert!(sums.any(|envelope| envelope["items"] == json!([{ "n": 3 }])));
    fixture.stdout_of(&["produce", "t", "-k", "a", "--value", "{\"n\": 10}"]);
    assert_eq!(rows.collect::<Vec<_>>(), [json!({ "n": 10 })]);
    assert!(sums.any(|envelope| envelope["items"] == json!([{ "n": 12 }])));
    fixture.stdout_of(&["topic", "add-partitions", "t", "--by", "1", "--yes"]);
    fixture.stdout_of(&["produce", "t", "--partition", "2", "-k", "c", "--value", "{\"n\": 100}"]);
    assert!(sums.any(|envelope| envelope["items"] == json!([{ "n": 112 }])));
    signal(&summing, "TERM");
    assert!(streaming.wait().unwrap().success() && summing.wait().unwrap().success());
}

#[test]
fn a_query_needs_the_permission_to_read() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let fixture = Fixture::new(&[authorizer, "allow.everyone.if.no.acl.found=true"]);
    fixture.fill("t", "2", ORDERS);
    let rule = ["--principal", "User:*", "--operation", "Describe", "--resource", "topic:t"];
    fixture.stdout_of(&[&["acl", "create"], &rule[..]].concat());
    tests::wait::until("the query is refused without a result", || {
        let (envelope, code) = fixture.json(&["sql", "select count(*) from t"]);
        envelope["errors"][0]["code"] == "TOPIC_AUTHORIZATION_FAILED"
            && envelope["items"] == json!([])
            && code == Some(1)
    });
}

#[test]
fn records_without_a_schema_id_are_decoded_with_a_format() {
    let fixture = Fixture::new(&["ottla.registry.listener=127.0.0.1:0"]);
    fixture.stdout_of(&["topic", "create", "counts", "-n", "1"]);
    let schema = r#"{"type": "record", "name": "Count", "fields": [{"name": "total", "type": "long"}]}"#;
    fixture.tool(&["schema", "register", "shared", "-", "--type", "avro"]).stdin(schema).succeeds();
    // The keys are 10, -9, 10 and a damaged one, and the totals 1, 2, 4 and 8.
    let records =
        [("AAAAAAAAAAo=", "Ag=="), ("//////////c=", "BA=="), ("AAAAAAAAAAo=", "CA=="), ("b2Rk", "EA==")];
    let lines = records.map(|(key, value)| {
        format!("{}\n", json!({ "key": { "base64": key }, "value": { "base64": value } }))
    });
    fixture.tool(&["produce", "counts", "--json"]).stdin(lines.concat()).succeeds();

    let formats = ["--key-format", "long", "--value-format", "subject:shared"];
    let sums = fixture
        .tool(&["sql", "select _key, sum(total) as n from counts group by 1", "-o", "csv"])
        .args(formats)
        .run();
    assert_eq!(sums.stdout, "_key,n\n-9,2\n10,5\nodd,8\n");
    assert!(sums.stderr.contains("counts-0@3") && sums.stderr.contains("3 bytes instead of 8"), "{sums}");
    assert_eq!(
        fixture
            .tool(&["consume", "counts", "--filter", "key < 0", "--skip-unreadable"])
            .args(formats)
            .stdout(),
        "{\"total\":2}\n"
    );
    let missing = fixture.tool(&["consume", "counts", "--value-format", "subject:other"]).run();
    assert!(missing.code == Some(2) && missing.stderr.contains("subject other"), "{missing}");
}
