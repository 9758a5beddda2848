//! Searches, SQL and exports, and their terminal commands.

use std::io::{BufRead, BufReader, Read, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};

use serde_json::{Value, json};
use tests::broker_process::{BrokerProcess, binary};
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::tool::Tool;
use tests::wait;

use super::ON;
use super::http::Console;

const FIRST_MS: i64 = 1_750_000_000_000;

/// A response body without its chunked encoding. Reading fails if the server aborts the response.
pub(super) struct Chunked {
    stream: BufReader<TcpStream>,
    head: String,
    left: usize,
    has_ended: bool,
}

impl Chunked {
    pub(super) fn get(console: &Console, path: &str) -> Self {
        let mut stream = BufReader::new(console.send("GET", &format!("/api{path}"), &[], ""));
        let mut head = String::new();
        while stream.read_line(&mut head).unwrap() > 2 {}
        Self { stream, head, left: 0, has_ended: false }
    }

    fn is_ok(&self) -> bool {
        self.head.starts_with("HTTP/1.1 200")
    }

    pub(super) fn events(self) -> impl Iterator<Item = Value> {
        assert!(self.is_ok(), "{}", self.head);
        let event = |line: String| Some(serde_json::from_str(line.strip_prefix("data: ")?).unwrap());
        // A stream that only stays alive ends after a minute, so that a test fails instead of waiting for ever.
        let mut keep_alives = 0;
        let lines = BufReader::new(self).lines().map(Result::unwrap).take_while(move |line| {
            keep_alives += usize::from(line.starts_with(':'));
            keep_alives < 6
        });
        lines.filter_map(event)
    }
}

impl Read for Chunked {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        while self.left == 0 && !self.has_ended {
            let mut line = String::new();
            if self.stream.read_line(&mut line)? == 0 {
                return Err(std::io::ErrorKind::UnexpectedEof.into());
            }
            if let Ok(size) = usize::from_str_radix(line.trim(), 16) {
                (self.left, self.has_ended) = (size, size == 0);
            }
        }
        let read = (&mut self.stream).take(self.left as u64).read(buffer)?;
        self.left -= read;
        Ok(read)
    }
}

pub(super) fn encoded(parameters: &[(&str, &str)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(parameters).finish()
}

fn search(console: &Console, topic: &str, parameters: &[(&str, &str)]) -> Vec<Value> {
    Chunked::get(console, &format!("/topics/{topic}/search?{}", encoded(parameters))).events().collect()
}

/// Returns the file, and whether the response was complete.
pub(super) fn export(console: &Console, topic: &str, parameters: &[(&str, &str)]) -> (String, bool) {
    let mut response = Chunked::get(console, &format!("/topics/{topic}/export?{}", encoded(parameters)));
    assert!(response.is_ok() && response.head.contains("attachment"), "{}", response.head);
    let mut bytes = Vec::new();
    let is_complete = response.read_to_end(&mut bytes).is_ok();
    (String::from_utf8(bytes).unwrap(), is_complete)
}

/// Runs a page's terminal command, with JSON in place of wide output.
pub(super) fn run(command: &Value) -> String {
    let command = command.as_str().unwrap().replace("-o wide", "-o json");
    let script = format!("set -o pipefail; ottla() {{ \"$0\" \"$@\"; }}; {command}");
    Tool::new("bash").args(["-c", &script]).arg(binary()).stdout()
}

fn lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Returns the numbers that [`orders`] gave the records, in ascending order.
fn numbers<'a>(records: impl IntoIterator<Item = &'a Value>) -> Vec<i64> {
    let mut numbers: Vec<_> =
        records.into_iter().map(|record| record["timestamp"].as_i64().unwrap() - FIRST_MS).collect();
    numbers.sort_unstable();
    numbers
}

fn listed(events: &[Value]) -> Vec<i64> {
    numbers(events.iter().flat_map(|event| event["messages"].as_array().unwrap()))
}

pub(super) fn load(broker: &BrokerProcess, topic: &str, records: impl Iterator<Item = Value>) {
    let lines: Vec<String> = records.map(|record| record.to_string()).collect();
    broker.ottla(&["produce", topic, "--json", "-z", "zstd", "--yes"]).stdin(lines.join("\n")).succeeds();
}

/// Creates `orders`, whose record `n` is in partition `n % 3`.
pub(super) fn orders(count: i64) -> (BrokerProcess, Console) {
    let broker = BrokerProcess::start(&[ON, KEEPS_OLD_RECORDS]);
    let console = Console::at(broker.console_address().expect("a console"));
    console.post("/topics", &json!({ "name": "orders", "partitions": 3 }));
    let order = |n: i64| {
        let value = format!(r#"{{"status": "{}", "n": {n}}}"#, if n % 100 == 0 { "Refund" } else { "paid" });
        let headers = [["trace", &format!("t{n}")]];
        json!({ "partition": n % 3, "timestamp": FIRST_MS + n, "key": format!("k{n}"), "value": value, "headers": headers })
    };
    load(&broker, "orders", (0..count).map(order));
    (broker, console)
}

#[test]
fn search_export_and_terminal_command_find_the_same_records() {
    let (_broker, console) = orders(1200);
    let (time, until) = ((FIRST_MS + 1100).to_string(), (FIRST_MS + 2).to_string());
    let refunds: Vec<i64> = (0..12).map(|n| n * 100).collect();
    let cases: [(&[_], &[i64]); 8] = [
        (&[("text", r#"refund", "N"#)], &refunds),
        (&[("text", r#"/^k7$|\"n\": 8\}/"#)], &[7, 8]),
        (&[("filter", "value.n > 1197 or key == 'k0'")], &[0, 1198, 1199]),
        (&[("filter", "value.status == \"Refund\""), ("partition", "1")], &[100, 400, 700, 1000]),
        (&[("value", "refund"), ("from", "time"), ("time", &time)], &[1100]),
        (&[("key", "/00$/"), ("from", "offset"), ("offset", "333")], &[1000, 1100]),
        (&[("header", "trace=/^t.$/"), ("field", "status=PAID"), ("until", &until)], &[1, 2]),
        (&[("text", "it's absent")], &[]),
    ];
    for (parameters, expected) in cases {
        let events = search(&console, "orders", parameters);
        let last = events.last().unwrap();
        assert_eq!(
            (&last["state"], &last["matched"]),
            (&json!("finished"), &json!(expected.len())),
            "{last}"
        );
        assert_eq!(last["offsets_done"], last["offsets_total"]);
        assert_eq!(listed(&events), expected, "{parameters:?}");
        assert_eq!(numbers(&lines(&export(&console, "orders", parameters).0)), expected, "{parameters:?}");
        let plan = console.get(&format!("/topics/orders/search/plan?{}", encoded(parameters)));
        assert_eq!(numbers(&lines(&run(&plan["command"]))), expected, "{plan}");
    }
    for page in ["limit=4", "text=refund&limit=2", "partition=2&from=offset&offset=5&limit=2"] {
        let page = console.get(&format!("/topics/orders/messages?{page}"));
        assert_eq!(
            numbers(&lines(&run(&page["command"]))),
            numbers(page["messages"].as_array().unwrap()),
            "{page}"
        );
    }

    let newest = search(&console, "orders", &[("text", "paid"), ("limit", "3")]);
    assert!(listed(&newest).ends_with(&[1197, 1198, 1199]) && newest.last().unwrap()["matched"] == 1188);
    let oldest = search(&console, "orders", &[("text", "paid"), ("limit", "3"), ("from", "oldest")]);
    assert!(listed(&oldest).starts_with(&[1, 2, 3]));
    let seek = search(&console, "orders", &[("filter", "partition == 0 and offset >= 398")]);
    assert_eq!(seek.last().unwrap()["scanned"], 2);

    for (parameters, words) in [
        ("filter=value.n+%3D+1", "invalid filter"),
        ("text=/(/", "regular expression"),
        ("sql=selec", "invalid SQL"),
        ("sql=select+1+from+other", "the query reads other"),
        ("sql=select+1+from+orders&partition=1", "cannot be combined"),
    ] {
        let refused = console.ask("GET", &format!("/api/topics/orders/search?{parameters}"), &[], "");
        assert!(refused.status == 400 && refused.body.contains(words), "{refused:?}");
        assert_eq!(
            console.get(&format!("/topics/orders/search/plan?{parameters}"))["problem"],
            refused.json()["error"]
        );
    }
}

#[test]
fn sql_gives_the_result_of_its_terminal_command() {
    let (broker, console) = orders(300);
    let sql = [("sql", "select status, count(*) as n from orders group by 1 order by 2")];
    let last = search(&console, "orders", &sql).pop().unwrap();
    assert_eq!(last["table"]["columns"], json!(["status", "n"]), "{last}");
    assert_eq!(
        last["table"]["rows"][0]["cells"],
        json!([{ "text": "Refund" }, { "text": "3", "is_number": true }])
    );
    let plan = console.get(&format!("/topics/orders/search/plan?{}", encoded(&sql)));
    let printed = run(&format!("{} -o csv", plan["command"].as_str().unwrap()).into());
    assert_eq!(printed, "status,n\nRefund,3\npaid,297\n");
    assert_eq!(export(&console, "orders", &[sql[0], ("format", "csv")]), (printed, true));
    assert_eq!(lines(&export(&console, "orders", &sql).0)[1], json!({ "status": "paid", "n": 297 }));

    let whole = [("sql", "select * from orders where n = 4")];
    let events = search(&console, "orders", &whole);
    let row = &events.iter().rfind(|event| event["table"].is_object()).unwrap()["table"]["rows"][0];
    assert_eq!((&row["partition"], &row["offset"]), (&json!(1), &json!(1)));
    let stored = broker.ottla(&["consume", "orders", "-o", "json", "--filter", "value.n == 4"]).stdout();
    assert_eq!(export(&console, "orders", &whole), (stored, true));
    let (csv, _) = export(&console, "orders", &[whole[0], ("format", "csv")]);
    assert!(csv.contains("status,n") && csv.contains("paid,4"), "{csv}");

    let late = |n| json!({ "value": if n < 1000 { json!({ "n": n }) } else { json!({ "late": n }) } });
    console.post("/topics", &json!({ "name": "mixed" }));
    load(&broker, "mixed", (0..=1000).map(late));
    let (csv, _) = export(&console, "mixed", &[("sql", "select * from mixed"), ("format", "csv")]);
    assert!(csv.starts_with("n,_other\n0,\n") && csv.ends_with(",\"{\"\"late\"\":1000}\"\n"), "{csv}");

    let failing = [("sql", "select sum(status) from orders")];
    assert_eq!(search(&console, "orders", &failing).pop().unwrap()["state"], "failed");
    let (file, is_complete) = export(&console, "orders", &failing);
    assert!(!is_complete && file.starts_with(r#"{"error":"the export is incomplete"#), "{file}");
}

#[test]
fn live_tail_takes_the_same_filter() {
    let (_broker, console) = orders(1);
    let path = format!("/topics/orders/tail?{}", encoded(&[("filter", "value.n > 5"), ("text", "yes")]));
    let mut events = Chunked::get(&console, &path).events();
    events.next();
    for value in [r#"{"n":5,"a":"yes"}"#, r#"{"n":6}"#, r#"{"n":7,"a":"yes"}"#] {
        console.post("/topics/orders/messages", &json!({ "partition": 0, "value": value }));
    }
    assert_eq!(events.find(|event| event["messages"] != json!([])).unwrap()["messages"][0]["offset"], 3);
}

#[test]
fn text_is_found_although_json_escapes_it() {
    let (broker, console) = orders(0);
    let values = [
        r#"{"name": "J\u00fcrgen M\u00fcller"}"#,
        r#"{"name": "Jürgen Müller"}"#,
        r#"{"name": "J\u00f6rg"}"#,
    ];
    load(&broker, "orders", values.into_iter().map(|value| json!({ "value": value })));
    for condition in [("text", "jürgen müller "), ("value", "JÜRGEN"), ("text", "/J.rgen/")] {
        assert_eq!(search(&console, "orders", &[condition]).pop().unwrap()["matched"], 2, "{condition:?}");
    }
    let plan = console.get(&format!("/topics/orders/search/plan?{}", encoded(&[("text", "Jürgen Müller")])));
    assert_eq!(lines(&run(&plan["command"])).len(), 2, "{plan}");
}

#[test]
fn search_says_what_an_open_transaction_holds_back() {
    let (broker, console) = orders(1);
    let mut producer = broker.ottla(&["produce", "orders", "--txn", "load"]).spawn_with_input();
    writeln!(producer.stdin.as_mut().unwrap(), "uncommitted").unwrap();
    let last = || search(&console, "orders", &[]).pop().unwrap();
    wait::until("the transaction is open", || last()["offsets_uncommitted"] == 1);
    assert_eq!(last()["matched"], 1);
    let (text, is_complete) =
        export(&console, "orders", &[("sql", "select count(*) from orders"), ("format", "csv")]);
    assert!(!is_complete && text.contains("hidden by an open transaction"), "{text}");
    assert!(producer.wait().unwrap().success());
    wait::until("the transaction is committed", || last()["matched"] == 2);
}

#[test]
fn searches_are_limited_and_end_with_their_connection_or_session() {
    let (_broker, mut console) = super::sessions::start(&["ottla.memory.budget.bytes=1073741824"]);
    // Each control character takes seven bytes in an event, so the export exceeds what the sockets can buffer.
    for _ in 0..12 {
        console.post("/topics/orders/messages", &json!({ "value": "\u{1}".repeat(150_000) }));
    }
    let begin = |console: &Console| Chunked::get(console, "/topics/orders/search?format=jsonl");
    let mut stalled: Vec<Chunked> = (0..4).map(|_| begin(&console)).collect();
    assert!(stalled.iter().all(Chunked::is_ok));
    let refused = console.ask("GET", "/api/topics/orders/export", &[], "");
    assert!(refused.status == 503 && refused.body.contains("already running"), "{refused:?}");
    assert!(Chunked::get(&console, "/topics/orders/search?text=x").is_ok(), "exports do not block searches");
    // The refusal took a second, in which the exports released their batches. They continue where they stopped.
    let exported: String =
        stalled.pop().unwrap().events().map(|event| event["data"].as_str().unwrap().to_owned()).collect();
    let offsets =
        exported.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["offset"].as_i64().unwrap());
    assert!(offsets.eq(0..12));
    stalled.truncate(1);
    wait::until("a slot is free", || Chunked::get(&console, "/topics/orders/export?text=x").is_ok());

    console.post("/logout", &json!({}));
    let last = stalled.remove(0).events().last().unwrap();
    assert!(
        last["state"] == "failed" && last["error"].to_string().contains("session has ended"),
        "{}",
        last["state"]
    );
    console.log_in("bob", "bob-secret");
    assert_eq!(console.ask("GET", "/api/topics/orders/export", &[], "").status, 403);
}

#[test]
fn offline_partition_is_named_and_does_not_hide_the_others() {
    let port = free_ports(1);
    let mut cluster = Cluster::start(3, &[&format!("ottla.console.listener=127.0.0.{{id}}:{port}")]);
    let console = Console::at(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    cluster.ottla(&["topic", "create", "orders", "--partitions", "3", "--replicas", "1"]).succeeds();
    let records = (0..3).map(|partition| json!({ "partition": partition, "value": "x" }).to_string());
    cluster.ottla(&["produce", "orders", "--json"]).stdin(records.collect::<Vec<_>>().join("\n")).succeeds();
    cluster.stop(3);
    wait::until("one partition is offline", || console.get("/topics")["topics"][0]["offline"] == 1);
    let last = search(&console, "orders", &[("text", "x")]).pop().unwrap();
    assert!(last["matched"] == 2 && last["missing"][0]["why"] == "the partition has no leader", "{last}");
    let (file, is_complete) = export(&console, "orders", &[("format", "csv")]);
    let partition = last["missing"][0]["what"].as_str().unwrap();
    let trailer = format!("error: the export is incomplete: {partition}: the partition has no leader\n");
    assert!(!is_complete && file.lines().count() == 4 && file.ends_with(&trailer), "{file}");
}
