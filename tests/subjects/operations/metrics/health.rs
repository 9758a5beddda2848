//! Health checks over HTTP and with `ottla health`.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use tests::broker_process::{BrokerProcess, binary};
use tests::tool::Tool;

use super::http::get;

#[test]
fn running_broker_is_live_and_ready_and_lists_its_endpoints() {
    let broker = BrokerProcess::start(&[]);
    let http = broker.metrics_address().unwrap();
    let live = get(http, "/livez");
    assert_eq!((live.status, live.body.as_str()), (200, "ok\n"));
    let ready = get(http, "/readyz");
    assert_eq!((ready.status, ready.body.as_str()), (200, "{\"ready\":true,\"reasons\":[]}\n"));
    assert!(ready.head.contains("content-type: application/json"), "{}", ready.head);
    let index = get(http, "/").body;
    assert!(["/metrics", "/livez", "/readyz"].into_iter().all(|path| index.contains(path)), "{index}");
    assert_eq!(get(http, "/nothing").status, 404);
}

#[test]
fn ottla_health_exits_0_when_healthy_and_1_without_a_broker() {
    let mut broker = BrokerProcess::start(&[]);
    let kafka = broker.address().to_string();
    let http = broker.metrics_address().unwrap().to_string();
    let health = |args: &[&str]| Tool::new(binary()).arg("health").args(args).run();
    let configured = format!("ottla.metrics.listener={http}");
    let calls: [&[&str]; 4] = [
        &["--bootstrap", &kafka],
        &["--url", &format!("http://{http}")],
        &["--url", &format!("http://{http}/livez")],
        &["--override", &configured],
    ];
    for args in calls {
        let well = health(args);
        assert_eq!(well.code, Some(0), "{args:?}: {well}");
        assert_eq!(well.stdout.lines().count(), 1, "{well}");
    }
    assert_eq!(health(&["--caught-up", "--override", &configured]).code, Some(0));
    let misdirected = health(&["--caught-up", "--url", &format!("http://{http}/livez")]);
    assert!(
        misdirected.code == Some(1) && misdirected.stdout.contains("remove it from the URL"),
        "{misdirected}"
    );
    assert_eq!(health(&["--caught-up", "--bootstrap", &kafka]).code, Some(2));
    broker.stop();
    let stopped = health(&["--safe-to-stop", "--wait", "1h", "--url", &http]);
    assert!(stopped.code == Some(1) && stopped.stdout.starts_with("not safe to stop: "), "{stopped}");
    for args in calls {
        let gone = health(args);
        assert_eq!(gone.code, Some(1), "{args:?}: {gone}");
        assert!(gone.stdout.starts_with("not healthy: "), "{gone}");
    }
}

#[test]
fn health_of_a_stopped_node_is_not_that_of_another_node_on_its_port() {
    let (running, mut stopped) = (BrokerProcess::start(&[]), BrokerProcess::start(&[]));
    stopped.stop();
    let http = format!("ottla.metrics.listener={}", running.metrics_address().unwrap());
    let kafka = format!("listeners=PLAINTEXT://{}", running.address());
    for listeners in [[&*http, &kafka], ["ottla.metrics.listener=", &kafka]] {
        let health = |node: &BrokerProcess| {
            let tool = Tool::new(binary()).args(["health", "-o", listeners[0], "-o", listeners[1]]);
            tool.arg("--data-dir").arg(node.data_dir())
        };
        health(&running).succeeds();
        let refused = health(&stopped).fails();
        assert!(refused.stdout.contains("another node listens at this address"), "{refused}");
    }
}

#[test]
fn health_uses_the_kafka_protocol_when_the_metrics_listener_is_off() {
    let broker = BrokerProcess::start(&["ottla.metrics.listener="]);
    assert_eq!(broker.metrics_address(), None);
    let listener = format!("listeners=PLAINTEXT://{}", broker.address());
    let args = ["health", "--override", "ottla.metrics.listener=", "--override", &listener];
    assert!(Tool::new(binary()).args(args).stdout().contains("speaks Kafka"));
    let refused = Tool::new(binary()).args(args).arg("--caught-up").fails();
    assert!(refused.stdout.contains("needs the HTTP listener"), "{refused}");
}

#[test]
fn metrics_port_in_use_fails_startup_only_if_configured_explicitly() {
    let holder = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = holder.local_addr().unwrap().to_string();
    let dir = tempfile::tempdir().unwrap();
    let asked = format!("ottla.metrics.listener={address}");
    let refused = Tool::new(binary())
        .args([
            "serve",
            "--override",
            "listeners=PLAINTEXT://127.0.0.1:0",
            "--override",
            &asked,
            "--data-dir",
        ])
        .arg(dir.path())
        .fails();
    for word in ["ottla.metrics.listener", &address, "in use"] {
        assert!(refused.stderr.contains(word), "{refused}");
    }
    // Only Linux reports the owner of a port.
    assert!(cfg!(feature = "portable") || refused.stderr.contains("pid"), "{refused}");
    // The broker starts although the default port is taken, by this test or by another process.
    // Another run of this test would release the port at any moment, so wait for it. A developer's own broker keeps it.
    let _holder = (0..200).find_map(|_| {
        let pause = |_: &_| std::thread::sleep(std::time::Duration::from_millis(50));
        TcpListener::bind("127.0.0.1:9644").inspect_err(pause).ok()
    });
    let mut broker = Command::new(binary())
        .args(["serve", "--override", "listeners=PLAINTEXT://127.0.0.1:0", "--data-dir"])
        .arg(dir.path())
        .args(["--override", "ottla.registry.listener=none"])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let lines = BufReader::new(broker.stdout.take().unwrap()).lines().map_while(Result::ok);
    let (mut warned, mut ready) = (false, None);
    for line in lines {
        warned |= line.contains("metrics disabled: cannot listen on localhost:9644")
            && line.contains("ottla.metrics.listener");
        if line.contains("\"kafka\"") {
            ready = Some(line);
            break;
        }
    }
    broker.kill().unwrap();
    broker.wait().unwrap();
    assert!(warned && ready.is_some_and(|line| line.contains("\"metrics\":null")), "warned: {warned}");
}
