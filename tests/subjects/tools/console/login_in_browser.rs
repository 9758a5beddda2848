//! Logging in with Chromium: over TLS, and again after the session has ended.

use serde_json::json;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::wait;

use super::http::Console;
use super::visit::Visit;
use super::{ON, sessions};

const MESSAGES: &str = "/topics/orders/messages";

#[test]
#[ignore = "tier 2: needs chromium, openssl"]
fn a_browser_logs_in_writes_and_follows_over_tls() {
    let certificates = Certificates::new();
    let broker = BrokerProcess::start(&[
        ON,
        "listeners=SASL_SSL://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"admin-secret\";",
        &format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker")),
        &format!("ssl.truststore.location={}", certificates.ca_cert()),
    ]);
    let mut console = Console::at(broker.console_address().expect("a console"));
    console.log_in("admin", "admin-secret");
    console.post("/topics", &json!({ "name": "orders" }));
    let mut visit = Visit::start(console.url().replace("http:", "https:"));
    visit.browser.trust_every_certificate();
    visit.go("/topics/orders/produce");
    visit.log_in("admin", "admin-secret");
    let cookies = visit.browser.cookies();
    assert!(cookies.len() == 1 && cookies[0]["secure"] == true, "{cookies:?}");
    visit.fill("#value", "first");
    visit.click("form button.main");
    visit.sees("#feedback", "at offset 0");
    visit.open(MESSAGES);
    visit.click("#live");
    console.post(MESSAGES, &json!({ "value": "second" }));
    visit.sees(".messages .new", "second");
    visit.click("#who button");
    visit.find("#login");
    assert_eq!(visit.count(".notice"), 0, "a logout needs no explanation");
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn an_expired_session_asks_for_a_login_and_keeps_the_form_for_the_same_user() {
    let (_broker, mut admin) = sessions::start(&["ottla.console.session.max.ms=10000"]);
    let mut visit = Visit::start(admin.url());
    let await_expiry = |visit: &mut Visit| {
        wait::until("the session expires", || {
            visit.browser.run("fetch('/api/session').then((it) => it.status)") == 401
        });
    };
    let draft = |visit: &mut Visit| {
        let field = visit.find("#value");
        visit.browser.run(&format!("{field}.value"))
    };
    visit.go("/topics/orders/produce");
    visit.log_in("admin", "admin-secret");
    visit.fill("#value", "draft");
    await_expiry(&mut visit);
    visit.click("form button.main");
    visit.sees(".notice", "Your session has ended");
    visit.check_layout("session-ended");
    admin.log_in("admin", "admin-secret");
    assert_eq!(admin.get(MESSAGES)["messages"], json!([]));
    visit.log_in("admin", "admin-secret");
    assert_eq!(draft(&mut visit), "draft");
    visit.sees("#feedback", "Nothing was changed");
    visit.click("#who button");
    visit.find("#login");

    // A live tail ends with its session, and the next user does not get the page.
    visit.go(MESSAGES);
    visit.log_in("admin", "admin-secret");
    visit.click("#live");
    visit.sees(".notice", "Your session has ended");
    visit.log_in("bob", "bob-secret");
    visit.sees(".notice", "not authorized");
    assert_eq!(visit.count("#live"), 0);
}
