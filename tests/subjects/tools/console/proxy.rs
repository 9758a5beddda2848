//! The console behind nginx, configured as in `docs/console.md`.

use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::process::Child;
use std::time::Duration;

use serde_json::json;
use tempfile::TempDir;
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;
use tests::certificates::Certificates;
use tests::ports::free_ports;
use tests::tool::{Tool, end};
use tests::wait;

use super::ON;
use super::browser::DRAWN;
use super::http::Console;

const LOGINS: [&str; 3] = [
    "listeners=SASL_PLAINTEXT://127.0.0.1:0",
    "sasl.enabled.mechanisms=PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
     org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"admin-secret\";",
];

/// An nginx that proxies to the console on a TLS port and a plaintext port.
struct Proxy {
    encrypted: SocketAddr,
    plain: SocketAddr,
    process: Option<Child>,
    _dir: TempDir,
    _certificates: Certificates,
}

impl Proxy {
    fn before(console: SocketAddr) -> Self {
        let page = include_str!("../../../../docs/console.md");
        let lines = page.split("```nginx\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
        let lines = lines.replace("127.0.0.1:9645", &console.to_string());
        assert!(lines.contains(&console.to_string()), "{lines}");
        let (dir, certificates) = (tempfile::tempdir().unwrap(), Certificates::new());
        let pem = certificates.issue("proxy", "/CN=localhost");
        let first = free_ports(2);
        let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let (encrypted, plain) = (address(first), address(first + 1));
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary.map(|kind| format!("{kind}_temp_path {kind};\n")).concat();
        let settings = format!(
            "daemon off;\nmaster_process off;\npid nginx.pid;\nevents {{}}\nhttp {{\naccess_log off;\n{temporary}\
             server {{\nlisten {encrypted} ssl;\nssl_certificate {pem};\nssl_certificate_key {pem};\n{lines}}}\n\
             server {{\nlisten {plain};\n{lines}}}\n}}\n"
        );
        let file = dir.path().join("nginx.conf");
        std::fs::write(&file, settings).unwrap();
        let program = Tool::new("nginx").args(["-e", "stderr", "-p"]).arg(dir.path()).arg("-c").arg(file);
        let process = Some(program.spawn());
        wait::until("nginx listens", || TcpStream::connect(plain).is_ok());
        Self { encrypted, plain, process, _dir: dir, _certificates: certificates }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.process.take().into_iter().for_each(end);
    }
}

#[test]
#[ignore = "tier 2: needs chromium, nginx, openssl"]
fn users_log_in_read_and_write_through_a_tls_proxy() {
    let mut broker = BrokerProcess::start(&[&[ON][..], &LOGINS].concat());
    let address = broker.console_address().expect("a console");
    let mut console = Console::at(address);
    console.log_in("admin", "admin-secret");
    console.post("/topics", &json!({ "name": "orders" }));
    let proxy = Proxy::before(address);

    let mut browser = Browser::start();
    browser.trust_every_certificate();
    browser.open(&format!("https://localhost:{}/topics/orders/messages", proxy.encrypted.port()));
    browser.wait_for("document.querySelector('input[type=password]')");
    browser.type_into("input[name=user]", "admin");
    browser.type_into("input[type=password]", "admin-secret");
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for(DRAWN);
    let cookies = browser.cookies();
    assert!(cookies.len() == 1 && cookies[0]["secure"] == true, "{cookies:?}");

    browser.wait_for("document.querySelector('#live')");
    browser.run("document.querySelector('#live').click()");
    browser.wait_for("document.querySelector('.live').textContent.includes('Waiting for messages')");
    console.post("/topics/orders/messages", &json!({ "key": "first" }));
    browser.wait_for("document.querySelector('.messages li.new')?.textContent.includes('first')");

    browser.open(&format!("https://localhost:{}/topics/orders/produce", proxy.encrypted.port()));
    browser.wait_for("document.querySelector('#value')");
    browser.type_into("#value", "second");
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for("document.querySelector('#feedback').textContent.includes('at offset 1')");

    // The proxy's own error page does not say whether the broker has received the request.
    broker.kill();
    browser.type_into("#value", "third");
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for(
        "/may have been written.*status 502/s.test(document.querySelector('#feedback').textContent)",
    );
}

/// Without TLS, browsers send only the origin and not whether the request is same-site.
#[test]
#[ignore = "tier 2: needs nginx, openssl"]
fn plain_http_proxy_works_with_any_host_name() {
    let broker = BrokerProcess::start(&[ON]);
    let proxy = Proxy::before(broker.console_address().expect("a console"));
    let console = Console::at(proxy.plain);
    let called = ("host", "console.example:8080");
    let write = |origin: &str, path: &str, body: &str| {
        let headers = [called, ("origin", origin), ("x-ottla-console", "1")];
        console.ask("POST", path, &headers, body).status
    };
    assert_eq!(write("http://console.example:8080", "/api/topics", "{\"name\": \"orders\"}"), 200);
    assert_eq!(write("http://other.example", "/api/topics", "{\"name\": \"others\"}"), 403);

    let mut tail = TcpStream::connect(proxy.plain).unwrap();
    tail.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    write!(tail, "GET /api/topics/orders/tail HTTP/1.1\r\nHost: {}\r\n\r\n", called.1).unwrap();
    let mut events = BufReader::new(tail).lines().map(|line| line.expect("the tail goes on"));
    assert!(events.any(|line| line.starts_with("data: ")), "it has begun");
    // Each character takes six bytes in JSON, which exceeds a proxy's default body limit.
    let message = json!({ "key": "first", "value": "\u{1}".repeat(300_000) }).to_string();
    assert_eq!(write("http://console.example:8080", "/api/topics/orders/messages", &message), 200);
    assert!(events.any(|line| line.starts_with("data: ") && line.contains("first")), "it comes at once");
}
