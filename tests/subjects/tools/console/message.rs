//! One message: its details, downloads and copies, and its view in a browser.

use std::io::Read as _;

use client::partitioning::Partitioner;
use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;

use super::http::Console;
use super::search::{export, load, orders, run};
use super::visit::Visit;
use super::{SCRIPT, start};

/// JSON that a parser would change.
const FRAGILE: &str = r#"{"b":12345678901234567890,"b":1.50,"2":[true,null,{}],"1":{"s":"\u00e9\"]"}}"#;

/// Creates `odd`, whose records test the limits of the list and the encodings.
fn load_odd(broker: &BrokerProcess, console: &Console) {
    console.post("/topics", &json!({ "name": "odd" }));
    let binary = |base64: &str| json!({ "base64": base64 });
    let headers: Vec<Value> = (0..40).map(|index| json!(["h", index.to_string()])).collect();
    let records = [
        json!({ "key": binary("/wA="), "value": binary("//79"), "headers": [["a", null], ["a", binary("/w==")], ["", ""]] }),
        json!({ "key": "=1+1", "value": FRAGILE, "headers": headers }),
        json!({ "key": "", "value": null }),
        json!({ "value": format!("{}{}", "[".repeat(50_000), "]".repeat(50_000)) }),
        json!({ "key": binary("AAAAKg=="), "value": binary("QDhAAAAAAAA=") }),
        json!({ "key": binary("Ej5FZ+ibEtOkVkJmFBdAAA=="), "value": SCRIPT }),
    ];
    load(broker, "odd", records.into_iter());
}

/// Returns what a copy must keep of each record.
fn contents(broker: &BrokerProcess, topic: &str) -> Vec<Value> {
    let content = |line| {
        let record: Value = serde_json::from_str(line).unwrap();
        json!([record["key"], record["value"], record["headers"]])
    };
    broker.ottla(&["consume", topic, "-o", "json"]).stdout().lines().map(content).collect()
}

#[test]
fn lists_mark_what_they_leave_out_and_downloads_are_exact() {
    let (broker, console) = start();
    load_odd(&broker, &console);
    let rows = &console.get("/topics/odd/messages?from=oldest")["messages"];
    let facts = |row: &Value| {
        json!([row["headers"].as_array().unwrap().len(), row["header_count"], row["is_truncated"]])
    };
    assert_eq!(facts(&rows[1]), json!([32, 40, true]));
    assert_eq!(facts(&console.get("/topics/odd/messages/0/1")), json!([40, 40, false]));
    assert_eq!(facts(&rows[3]), json!([0, 0, true]));
    assert_eq!(json!([rows[0]["key_bytes"], rows[0]["bytes"], rows[0]["codec"]]), json!([2, 8, "zstd"]));

    let mut response = Vec::new();
    console.send("GET", "/api/topics/odd/messages/0/0/value", &[], "").read_to_end(&mut response).unwrap();
    assert!(response.ends_with(b"\r\n\r\n\xff\xfe\xfd"));
    let script = console.ask("GET", "/api/topics/odd/messages/0/5/value", &[], "");
    for header in ["application/octet-stream", "attachment; filename=\"odd-0-5-value.bin\"", "nosniff"] {
        assert!(script.head.contains(header), "{script:?}");
    }
    let line = console.ask("GET", "/api/topics/odd/messages/0/1/record", &[], "").body;
    assert_eq!(line, run(&console.get("/topics/odd/messages/0/1")["command"]));
    for absent in ["0/2/value", "0/99/value", "7/0/value", "0/0/other"] {
        assert_eq!(
            console.ask("GET", &format!("/api/topics/odd/messages/{absent}"), &[], "").status,
            404,
            "{absent}"
        );
    }

    let (file, is_complete) = export(&console, "odd", &[]);
    broker.ottla(&["produce", "copy", "--json", "--create"]).stdin(file.clone()).succeeds();
    assert!(is_complete && file == broker.ottla(&["consume", "odd", "-o", "json"]).stdout());
    assert_eq!(contents(&broker, "copy"), contents(&broker, "odd"));
    let (csv, _) = export(&console, "odd", &[("format", "csv")]);
    assert!(
        csv.starts_with("partition,offset,time,key,value,headers\n0,0,") && csv.contains("Z,'=1+1,"),
        "{csv}"
    );

    broker.client().commit_offset("billing", "odd", 0, 4);
    let commits = console.get("/topics/__consumer_offsets/messages?filter=value.offset==4");
    assert!(commits["messages"][0]["key"]["decoded"]["text"].to_string().contains("billing"), "{commits}");
}

#[test]
fn resend_copies_the_previewed_record_exactly() {
    let (broker, console) = start();
    load_odd(&broker, &console);
    console.post("/topics", &json!({ "name": "copy" }));
    let path = |offset| format!("/topics/odd/messages/0/{offset}/resend");
    let preview = |offset| console.post(&format!("{}/preview", path(offset)), &json!({ "topic": "copy" }));
    let request =
        |plan: &Value| json!({ "topic": "copy", "partition": plan["partition"], "source": plan["source"] });
    for offset in 0..3 {
        assert_eq!(console.post(&path(offset), &request(&preview(offset)))["offset"], offset);
    }
    let plan = preview(0);
    run(&plan["command"]);
    let originals = contents(&broker, "odd");
    assert_eq!(contents(&broker, "copy"), [&originals[..3], &originals[..1]].concat());

    assert_eq!(console.refused(&path(0), &json!({ "topic": "nowhere" })).0, 404);
    assert_eq!(console.refused(&path(0), &json!({ "topic": "copy", "partition": 1 })).0, 409);
    broker.client().delete_topic("odd");
    console.post("/topics", &json!({ "name": "odd" }));
    let draft = json!({ "key": "a\tb", "value": "it's\n", "headers": [["h", null]] });
    run(&console.post("/topics/odd/messages", &draft)["command"]);
    assert_eq!(contents(&broker, "odd"), vec![json!([draft["key"], draft["value"], draft["headers"]]); 2]);
    for path in [path(0), format!("{}/preview", path(0))] {
        assert!(console.refused(&path, &request(&plan)).1.contains("has another record now"));
    }
}

#[test]
fn writes_follow_the_topic_s_keys_and_spare_protected_topics() {
    let (broker, console) = start();
    let keys: String = (0..24).map(|number| format!("c{number}:v\n")).collect();
    let write = |topic, partitioner| {
        broker
            .ottla(&["produce", topic, "-K", ":", "--partitioner", partitioner])
            .stdin(keys.clone())
            .succeeds();
    };
    broker.ottla(&["topic", "create", "python", "mixed", "-n", "6"]).succeeds();
    write("python", "crc32");
    write("mixed", "crc32");
    write("mixed", "murmur2");
    for key in ["c1", "c2", "c3", "c4"] {
        let written = console.post("/topics/python/messages", &json!({ "key": key, "value": null }));
        assert_eq!(written["partition"], Partitioner::Crc32.partition(key.as_bytes(), 6));
    }
    let (status, error) = console.refused("/topics/mixed/messages", &json!({ "key": "c1", "value": "v" }));
    assert!(status == 409 && error.contains("no known partitioner"), "{error}");

    let listed = console.get("/topics/mixed/messages/0/0");
    let preview = "/topics/mixed/messages/0/0/resend/preview";
    let plan = console.post(preview, &json!({ "topic": "python", "source": listed["digest"] }));
    let key = plan["message"]["key"]["text"].as_str().unwrap();
    assert_eq!(plan["partition"], Partitioner::Crc32.partition(key.as_bytes(), 6));
    for topic in ["_schemas", "__consumer_offsets"] {
        let draft = json!({ "key": "k", "value": "v", "raw": true });
        assert_eq!(console.refused(&format!("/topics/{topic}/messages"), &draft).0, 403);
        assert_eq!(console.refused(preview, &json!({ "topic": topic })).0, 403);
    }
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn messages_are_searched_inspected_exported_and_resent_in_a_browser() {
    let (broker, console) = orders(1200);
    load_odd(&broker, &console);
    let mut visit = Visit::start(console.url());
    // Simulate a page without TLS. Downloads are recorded instead of saved.
    visit.browser.add_init_script(
        "delete Navigator.prototype.clipboard;
         document.execCommand = () => {
           const clipboardData = new DataTransfer();
           document.querySelector('.offscreen').dispatchEvent(new ClipboardEvent('copy', { clipboardData }));
           return window.copied = clipboardData.getData('text/plain');
         };
         URL.createObjectURL = (blob) => { window.saved = blob; return '#'; };
         addEventListener('click', (event) => event.target.download && event.preventDefault());",
    );
    search_and_export(&mut visit, &console);
    inspect(&mut visit);
    visit.open("/topics/odd/messages/0/0");
    visit.click(".resend");
    visit.sees("dialog", "a value of 3 bytes and 3 headers");
    visit.sees("dialog", "Value: ");
    visit.check_layout("resend");
    assert_eq!(contents(&broker, "odd").len(), 6, "a preview writes nothing");
    visit.click("dialog .main");
    visit.sees("dialog", "at offset 6");
    assert_eq!(visit.browser.console_errors(), Vec::<String>::new());
}

fn search_and_export(visit: &mut Visit, console: &Console) {
    visit.open("/topics/orders/messages");
    visit.choose("#language", "filter");
    visit.browser.type_into("#query", "value.status == 'Refund'");
    visit.click(".finder .main");
    visit.sees(".progress", "12 matches. Scanned all 1,200 messages");
    visit.sees(".messages li", "k1100");
    visit.click("#export-jsonl");
    visit.sees(".export", "The export is complete");
    let (file, _) = export(console, "orders", &[("text", "refund")]);
    assert_eq!(visit.browser.run("saved.text()"), file);
    visit.click(".messages summary");
    visit.check_layout("search");

    visit.open("/topics/orders/messages?text=paid");
    visit.sees(".progress", "1,188 matches. The newest 1,000 are listed");
    visit.open("/topics/orders/messages?filter=value.n+%3D+1");
    visit.sees(".notice", "invalid filter");
    visit.open("/topics/orders/messages?sql=select+status,count(*),max(_time)+from+orders+group+by+1");
    visit.sees(".result", "1188");
    visit.check_layout("sql");

    visit.open("/topics/orders/messages?text=later");
    visit.sees("main", "No message matches");
    visit.click("#live");
    visit.sees(".live", "Waiting for messages");
    console.post("/topics/orders/messages", &json!({ "value": "later" }));
    visit.sees(".messages", "later");
    assert!(!visit.browser.text().contains("No message matches"));

    // A search that never ends.
    visit
        .browser
        .run("window.fetch = (_, { signal }) => new Promise((_, reject) => { signal.onabort = reject; }); 0");
    visit.click("#export-csv");
    visit.click(".export .stop");
    visit.sees(".export", "The export is incomplete");
}

fn inspect(visit: &mut Visit) {
    visit.open("/topics/odd/messages?from=oldest");
    for words in ["integer 42", "float 24.25", "uuid 123e4567-e89b-12d3-a456-426614174000", "hex ff fe fd"] {
        visit.sees(".messages", words);
    }
    visit.click(".messages li:nth-child(2) summary");
    visit.sees(".message .headers", "39");
    let tree = "[...document.querySelectorAll('.json .more')].forEach((more) => more.remove());
                document.querySelector('.json').textContent.replaceAll(': ', ':')";
    assert_eq!(visit.browser.run(tree), FRAGILE);
    visit.check_layout("message-list");
    visit.click(".part-value .heading button");
    visit.sees(".part-value", "Copied");
    assert_eq!(visit.browser.run("copied"), FRAGILE);
    visit.click(".json .fold");
    visit.browser.wait_for("!document.querySelector('.json').innerText.includes('1.50')");
    for (encoding, words) in
        [("base64", "PTErMQ=="), ("int", "1026632497"), ("utf16le", "\u{313d}"), ("uuid", "needs 16 bytes")]
    {
        visit.choose(".part-key select", encoding);
        visit.sees(".part-key", words);
    }
    visit.choose(".encodings select", "hex");
    visit.sees(".messages", "hex 00 00 00 2a");

    visit.open("/topics/odd/messages/0/3");
    visit.click(".fold[aria-expanded=false]");
    assert_eq!(visit.browser.run("document.querySelectorAll('.fold').length < 50"), true);
}
