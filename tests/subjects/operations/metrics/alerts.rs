//! Proves the alerts that need a real disk, descriptors, certificates or credentials. The simulation's drills prove the others.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use testkit::alerts::{self, OF_REAL_PROCESSES, Replay};
use tests::broker_process::{BrokerProcess, binary};
use tests::certificates::Certificates;
use tests::disk::SmallDisk;
use tests::ports::free_ports;
use tests::tool::Tool;
use tests::wait::until;

use super::http::{get, get_with};
use super::names::{ADMIN, start_secured};
use super::samples::Samples;

const EXPIRY: &str = "ottla_certificate_expiry_timestamp_seconds";

#[test]
#[ignore = "tier 2: needs root, openssl, prometheus"]
#[expect(clippy::disallowed_methods, reason = "certificates are valid in real time")]
fn alerts_about_the_machine_fire_and_clear() {
    let [disk_alert, files_alert, certificate_alert, ..] = OF_REAL_PROCESSES;
    let dir = tempfile::tempdir().unwrap();
    let disk = SmallDisk::mount(&dir.path().join("data")).unwrap();
    let certificates = Certificates::new();
    // It is valid for two days.
    let keystore = format!("ssl.keystore.location={}", certificates.issue("node", "/CN=node"));
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:{}", free_ports(1));
    let broker =
        BrokerProcess::start_on(&dir.path().join("data"), &[&keystore, &listeners, "ssl.keystore.type=PEM"]);
    let scrape = || get(broker.metrics_address().unwrap(), "/metrics").body;
    let value = |name| Samples::parse(&scrape()).sum(name, &[]);
    let rules = Tool::new(binary()).args(["generate", "alerts"]).stdout();
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let mut replay = Replay::new(&rules, now_s.try_into().unwrap());
    let mut expect = |hours, firing: &[&str]| {
        // The other alerts would judge this machine's load.
        let text =
            scrape().lines().filter(|line| !line.contains("idle_percent")).collect::<Vec<_>>().join("\n");
        replay.add(&[("node".to_owned(), Some(text))]);
        replay.hold(Duration::from_hours(hours));
        replay.expect_firing(firing);
    };
    expect(2, &[]);

    let limit_files = |count: f64| {
        Tool::new("prlimit")
            .arg(format!("--pid={}", broker.pid()))
            .arg(format!("--nofile={count}:"))
            .succeeds();
    };
    let limit = value("process_max_fds");
    let connections: Vec<_> = (0..200).map(|_| broker.connect()).collect();
    until("the connections are accepted", || value("process_open_fds") > 200.0);
    limit_files(value("process_open_fds") + 20.0);
    expect(1, &[files_alert]);
    limit_files(limit);
    drop(connections);

    std::fs::write(dir.path().join("data/ballast"), vec![1; 50 << 20]).unwrap();
    disk.fill();
    let is_full = |text: &str| Samples::parse(text).sum("ottla_log_dir_refuses_records", &[]) > 0.0;
    until("the broker has noticed", || is_full(&scrape()) || value("ottla_log_dir_free_bytes") < 5e6);
    let alerts =
        if is_full(&scrape()) { vec![disk_alert, "KafkaDiskRefusesRecords"] } else { vec![disk_alert] };
    expect(1, &alerts);
    disk.free();
    until("there is room", || !is_full(&scrape()));
    expect(36, &[]);

    expect(6, &[certificate_alert]);
    let old_expiry = value(EXPIRY);
    certificates
        .openssl("x509 -req -days 45 -in node.csr -CA ca.pem -CAkey ca.key -extfile names -out node.crt");
    let read = |name| std::fs::read_to_string(certificates.path(name)).unwrap();
    std::fs::write(certificates.path("new"), read("node.key") + &read("node.crt")).unwrap();
    std::fs::rename(certificates.path("new"), certificates.path("node.pem")).unwrap();
    until("the certificate is reloaded", || value(EXPIRY) > old_expiry);
    expect(2, &[]);
    alerts::run(dir.path(), &rules, &replay.to_test()).unwrap_or_else(|error| panic!("{error}"));
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn a_scrape_without_names_raises_an_alert_until_it_has_credentials() {
    let [.., alert] = OF_REAL_PROCESSES;
    let broker = start_secured("SASL_PLAINTEXT", &[]);
    let http = broker.metrics_address().unwrap();
    let rules = Tool::new(binary()).args(["generate", "alerts"]).stdout();
    let mut replay = Replay::new(&rules, 0);
    let admin = get_with(http, "/metrics", ADMIN);
    for (scrape, firing) in [(get(http, "/metrics"), &[alert][..]), (admin, &[])] {
        // The other alerts would judge this machine's load and disk.
        let is_of_machine = |line: &str| line.contains("idle_percent") || line.contains("log_dir_free_bytes");
        let text = scrape.body.lines().filter(|line| !is_of_machine(line)).collect::<Vec<_>>().join("\n");
        replay.add(&[("node".to_owned(), Some(text))]);
        replay.hold(Duration::from_mins(6));
        replay.expect_firing(firing);
    }
    let dir = tempfile::tempdir().unwrap();
    alerts::run(dir.path(), &rules, &replay.to_test()).unwrap_or_else(|error| panic!("{error}"));
}
