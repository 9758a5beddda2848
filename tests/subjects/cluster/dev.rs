//! `ottla dev`: a cluster in one terminal.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use testkit::requests::{topic, with_configs};
use testkit::{Client, RawBatch};
use tests::broker_process::binary;
use tests::reader::Reader;
use tests::tool::{Tool, signal};

use crate::subjects::registry::harness::Registry;

/// Starts `ottla dev` and returns the process and the line that reports all nodes ready.
fn dev(dir: &Path) -> (Child, Value) {
    let mut child = Command::new(binary())
        .args(["dev", "-n", "3", "--port", "0", "--data-dir"])
        .arg(dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let ready = serde_json::from_str(&line);
    (child, ready.unwrap_or_else(|error| panic!("{error}: {line}")))
}

/// Makes the cluster use ports that no other test can take while it is stopped.
fn save_reserved_ports(dir: &Path) {
    let node = |_| {
        let port = tests::ports::free_ports(4);
        serde_json::json!({ "kafka": port, "controller": port + 1, "metrics": port + 2, "registry": port + 3 })
    };
    std::fs::write(dir.join("dev.json"), (0..3).map(node).collect::<Value>().to_string()).unwrap();
}

fn bootstrap(ready: &Value) -> String {
    ready["bootstrap"].as_str().unwrap().to_owned()
}

/// Returns a client for each URL in the printed list.
fn registries(ready: &Value) -> Vec<Registry> {
    let urls = ready["registry"].as_str().unwrap().split(',');
    urls.map(|url| Registry::at(url.replace("http://localhost", "127.0.0.1").parse().unwrap())).collect()
}

/// Returns the address of the broker that serves the console at `address`, if any does.
fn console_broker(address: &str) -> Option<String> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.write_all(b"GET /api/session HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").ok()?;
    let response = std::io::read_to_string(stream).ok()?;
    let session: Value = serde_json::from_str(response.split_once("\r\n\r\n")?.1).ok()?;
    session["broker"].as_str().map(str::to_owned)
}

#[test]
fn three_brokers_restart_with_all_acknowledged_records() {
    // The URL of the table storage must escape this name.
    let dir = tempfile::Builder::new().prefix("dev #1 ").tempdir().unwrap();
    save_reserved_ports(dir.path());
    let (mut child, ready) = dev(dir.path());
    assert_eq!(ready["nodes"].as_array().map(Vec::len), Some(3), "{ready}");
    let bootstrap = bootstrap(&ready);
    assert_eq!(bootstrap.split(',').count(), 3);
    let mut client = Client::new(&bootstrap);
    client.create_topic(with_configs(topic("orders", 3, -1), &[("retention.ms", "-1")]));
    let values: Vec<String> = (0..100).map(|number| number.to_string()).collect();
    for partition in 0..3 {
        client.produce(
            "orders",
            partition,
            RawBatch::of(&values.iter().map(String::as_str).collect::<Vec<_>>(), 0),
        );
    }

    Tool::ottla(&bootstrap, &["table", "enable", "orders", "value=string", "commit.ms=100"]).succeeds();
    tests::wait::until("the table has every record", || {
        Tool::ottla(&bootstrap, &["table", "list"]).stdout().contains(" 300 ")
    });
    assert!(dir.path().join("tables").read_dir().unwrap().next().is_some());

    let id = registries(&ready)[0].register("orders-value", r#""int""#);

    // Killing the parent leaves no broker behind, and the next run restarts the same cluster.
    signal(&child, "KILL");
    child.wait().unwrap();
    let (mut child, ready) = {
        tests::wait::until("the brokers end with their parent", || {
            let mut pids =
                ready["nodes"].as_array().unwrap().iter().map(|node| node["pid"].as_u64().unwrap());
            pids.all(|pid| !Path::new(&format!("/proc/{pid}")).exists())
        });
        dev(dir.path())
    };
    assert_eq!(self::bootstrap(&ready), bootstrap, "the ports are kept");
    for partition in 0..3 {
        assert_eq!(Reader::new("orders").partition(partition).values(&mut client), values);
    }
    assert_eq!(registries(&ready).len(), 3);
    for registry in registries(&ready) {
        let is_served = || registry.call("GET", &format!("/schemas/ids/{id}"), "").status == 200;
        tests::wait::until("every node serves the schema", is_served);
    }

    let console = ready["console"].as_str().unwrap().replace("http://localhost", "127.0.0.1");
    assert_eq!(console_broker(&console).as_deref(), ready["nodes"][0]["kafka"].as_str());
    let first = ready["nodes"][0]["pid"].to_string();
    assert!(Command::new("sh").args(["-c", "kill -KILL $0", &first]).status().unwrap().success());
    tests::wait::until("node 2 serves the console at the same address", || {
        console_broker(&console).as_deref() == ready["nodes"][1]["kafka"].as_str()
    });
    signal(&child, "TERM");
    assert!(child.wait().unwrap().success());
}
