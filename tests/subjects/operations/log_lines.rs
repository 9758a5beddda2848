//! Repeated client rejections are logged once, with the client's identity and a count.

use std::fs::File;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use tests::broker_process::binary;
use tests::ports::free_ports;
use tests::tool::signal;
use tests::wait::until;

const REFUSED: usize = 30;

/// Sends an invalid request and waits until the broker has closed the connection.
fn send_nonsense(address: SocketAddr) {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    // A frame of eight bytes for an API that does not exist.
    stream.write_all(&[0, 0, 0, 8, 0x7f, 0xff, 0, 0, 0, 0, 0, 1]).unwrap();
    drop(stream.read_to_end(&mut Vec::new()));
}

#[test]
fn burst_of_rejections_is_logged_once_and_then_counted() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("log");
    let address: SocketAddr = ([127, 0, 0, 1], free_ports(1)).into();
    let mut broker = Command::new(binary())
        .args(["serve", "--data-dir", &dir.path().join("data").display().to_string()])
        .args(["--override", &format!("listeners=PLAINTEXT://{address}")])
        .args(["--override", "ottla.metrics.listener=127.0.0.1:0"])
        .args(["--override", "ottla.registry.listener=127.0.0.1:0"])
        .stdin(Stdio::null())
        .stdout(File::create(&log).unwrap())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    until("the broker serves", || std::fs::read_to_string(&log).unwrap().contains("Kafka Server started"));
    (0..REFUSED).for_each(|_| send_nonsense(address));
    signal(&broker, "TERM");
    assert!(broker.wait().unwrap().success());
    let text = std::fs::read_to_string(&log).unwrap();
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let warnings: Vec<Value> = lines.filter(|line| line["level"] == "WARN").collect();
    let of = |target: &str| warnings.iter().filter(|line| line["target"] == target).collect::<Vec<_>>();
    let reported = of("network::connection");
    let counted: u64 = of("repeated").iter().map(|line| line["again"].as_u64().unwrap()).sum();
    assert!(!reported.is_empty() && reported.len() < REFUSED / 3, "{text}");
    assert_eq!(reported.len() as u64 + counted, REFUSED as u64, "{text}");
    assert!(reported.iter().all(|line| line["client"] == "127.0.0.1"), "{text}");
    assert!(reported[0]["reason"].as_str().unwrap().contains("unknown API key 32767"), "{text}");
}
