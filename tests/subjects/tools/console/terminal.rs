//! "The same in a terminal": runs the command of each page with the real binary, and compares the result with the page.
//!
//! The commands of previews are run where their changes are tested, in `changes`, `moves` and `access`.

use serde_json::{Value, json};
use tests::broker_process::{BrokerProcess, binary};
use tests::tool::{Finished, Tool};

use super::changes::{fill, open_transaction};
use super::http::Console;
use super::{ON, SCRIPT, start};

const ADMIN: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=admin-secret\n";

/// Runs the command of a page or preview in a shell, with `typed` as input. It confirms every prompt, and logs in as the administrator
/// if the command asks for credentials.
pub(super) fn try_run(answer: &Value, typed: &str) -> Finished {
    let command = answer["command"].as_str().unwrap_or_else(|| panic!("no command: {answer}"));
    assert!(command.split(" && ").all(|part| part.starts_with("ottla ")), "{command}");
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("client.properties"), ADMIN).unwrap();
    let line = format!(
        r#"cd "$HOME"; ottla() {{ "$BINARY" "$@"; }}; {}"#,
        command.replace(" --brokers ", " --yes --brokers ")
    );
    let shell = Tool::new("sh").args(["-c", &line]).env("BINARY", binary().to_str().unwrap());
    shell.env("HOME", dir.path().to_str().unwrap()).env("XDG_CONFIG_HOME", "").stdin(typed).run()
}

/// Like [`try_run`] without input. Returns the output of a command that must succeed.
pub(super) fn run(answer: &Value) -> String {
    let finished = try_run(answer, "");
    assert_eq!(finished.code, Some(0), "{}: {finished}", answer["command"]);
    finished.stdout
}

#[test]
fn the_command_of_each_page_shows_what_the_page_shows() {
    let broker = BrokerProcess::start(&[
        ON,
        "ottla.registry.listener=127.0.0.1:0",
        "log.segment.delete.delay.ms=3600000",
    ]);
    let console = Console::at(broker.console_address().expect("a console"));
    for topic in ["orders", "-other", "gone"] {
        fill(&console, topic, 2, 4);
    }
    let mut client = broker.client();
    client.delete_topic("gone");
    client.commit_offset(SCRIPT, "orders", 0, 1);
    client.commit_offset(SCRIPT, "-other", 0, 1);
    broker.ottla(&["share", "seek", "jobs", "orders", "--to", "start", "--yes"]).succeeds();
    broker.ottla(&["produce", "orders", "--value", "1", "--txn", "finished"]).succeeds();
    let producer = open_transaction(&broker, &console, "orders", "unfinished");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("schema.avsc");
    for (subject, schema) in
        [("orders-value", r#""int""#), ("orders-value", r#""long""#), ("orders-eu-value", r#""int""#)]
    {
        std::fs::write(&file, schema).unwrap();
        broker.ottla(&["schema", "register", subject, file.to_str().unwrap()]).succeeds();
    }
    let address = broker.address().port().to_string();
    let log_dir = console.get("/log-dirs")["log_dirs"][0]["path"].as_str().unwrap().to_owned();
    let topic_id = console.get("/topics/orders")["id"].as_str().unwrap().to_owned();
    for (page, shown, absent) in [
        ("/topics", "-other", "gone"),
        ("/topics/orders", &*topic_id, "-other"),
        ("/topics/-other", "-other", "orders"),
        ("/topics/orders/manage", &*topic_id, "-other"),
        ("/topics/orders/groups", SCRIPT, "-other"),
        ("/topics/orders/configs", "retention.ms", "log.dirs"),
        ("/topics/orders/schemas", "orders-value", "orders-eu-value"),
        ("/deleted-topics", "gone", "orders"),
        ("/schemas", "orders-eu-value", "-other"),
        ("/schemas?search=EU", "orders-eu-value", "orders-value"),
        ("/schemas/orders-value", "-\"int\"\n+\"long\"", "orders-eu"),
        ("/schema-ids/1?subject=orders-value", "int", "long"),
        ("/groups", SCRIPT, "orders"),
        ("/groups", "jobs", "orders"),
        ("/groups/%3Cscript%3Edocument.title%3D'run'%3C%2Fscript%3E", "-other", "jobs"),
        ("/share-groups", "orders-1", SCRIPT),
        ("/transactions", "unfinished", "\nfinished"),
        ("/brokers", &*address, "orders"),
        ("/brokers/1", "log.retention.hours", "orders"),
        ("/log-dirs", &*log_dir, "jobs"),
        ("/quorum", "leader", "orders"),
    ] {
        let output = run(&console.get(page));
        assert!(output.contains(shown) && !output.contains(absent), "{page}: {output}");
    }
    tests::tool::end(producer);
    // The machine's disk may cause a finding, and with it exit code 1.
    assert!(try_run(&console.get("/"), "").stdout.contains("checked 1 broker"));
    assert_eq!(try_run(&console.get("/topics/-other/produce"), "typed\n").code, Some(0));
    assert_eq!(
        console.get("/topics/-other/messages?value=typed")["messages"].as_array().map(Vec::len),
        Some(1)
    );

    let created = console.post("/topics", &json!({ "name": "-new", "partitions": 3 }));
    client.delete_topic("-new");
    run(&created);
    assert_eq!(console.get("/topics/-new")["partitions"], 3);
}

#[test]
fn the_command_of_an_offset_reset_reaches_the_previewed_offsets() {
    let (broker, console) = start();
    // Partition 0 has three records, and partition 1 has two.
    fill(&console, "orders", 2, 5);
    let mut client = broker.client();
    for form in [
        json!({ "to": "earliest" }),
        json!({ "to": "latest", "topic": "orders", "partition": 1 }),
        json!({ "to": "shift", "value": -1, "topic": "orders" }),
        json!({ "to": "offset", "value": 2 }),
        json!({ "to": "offset", "value": 3, "topic": "orders", "partition": 0 }),
        json!({ "to": "time", "value": 1000 }),
    ] {
        (0..2).for_each(|partition| client.commit_offset("-g", "orders", partition, 1));
        let preview = console.post("/groups/-g/reset/preview", &form);
        run(&preview);
        let mut expected = [json!(1), json!(1)];
        for step in preview["steps"].as_array().unwrap() {
            expected[usize::from(step["partition"] == 1)] = step["to"].clone();
        }
        let positions = &console.get("/groups/-g")["positions"];
        assert_eq!([0, 1].map(|index| positions[index]["committed"].clone()), expected, "{preview}");
    }
    let beyond = console.post("/groups/-g/reset/preview", &json!({ "to": "offset", "value": 3 }));
    assert_eq!(beyond["obstacle"], "Offset 3 is beyond the end of orders-1, which is at 2.");
}
