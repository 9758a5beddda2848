//! If the brokers require authentication, the console does too, and it applies their authorization.

use serde_json::json;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::tool::Tool;
use tests::wait;

use super::ON;
use super::http::Console;

#[test]
#[ignore = "tier 2: needs curl, openssl"]
fn login_uses_tls_on_a_tls_listener() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let truststore = format!("ssl.truststore.location={}", certificates.ca_cert());
    let users = "listener.name.sasl_ssl.plain.sasl.jaas.config=\
                 org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"admin-secret\";";
    let listener = "listeners=SASL_SSL://127.0.0.1:0";
    let broker =
        BrokerProcess::start(&[ON, listener, "sasl.enabled.mechanisms=PLAIN", users, &keystore, &truststore]);
    let console = Console::at(broker.console_address().expect("a console"));
    console.post("/login", &json!({ "user": "admin", "password": "admin-secret" }));
    let wrong = json!({ "user": "admin", "password": "guess" }).to_string();
    assert_eq!(console.ask("POST", "/api/login", &[("x-ottla-console", "1")], &wrong).status, 401);

    // The same port also accepts TLS.
    let url = console.url().replace("http:", "https:");
    let curl = |path: &str, args: &[&str], body: String| {
        let tool = Tool::new("curl").args([
            "--silent",
            "--show-error",
            "--fail",
            "--include",
            "--noproxy",
            "*",
            "--cacert",
        ]);
        let tool = tool.arg(certificates.ca_cert()).args(["-H", "X-Ottla-Console: 1"]).args(args);
        let tool = if body.is_empty() { tool } else { tool.args(["--data-binary", "@-"]) };
        tool.arg(format!("{url}{path}")).stdin(body).stdout()
    };
    let answer = curl("/api/login", &[], json!({ "user": "admin", "password": "admin-secret" }).to_string());
    let cookie = answer.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect("a cookie");
    assert!(cookie.contains("; Secure"), "{cookie}");
    let cookie = ["-H", &format!("Cookie: {}", cookie.split(';').next().unwrap())];
    curl("/api/topics", &cookie, json!({ "name": "orders" }).to_string());
    // Larger than a single TLS or socket write.
    let value = "0123456789".repeat(90_000);
    curl("/api/topics/orders/messages", &cookie, json!({ "value": value }).to_string());
    assert!(curl("/api/topics/orders/messages/0/0", &cookie, String::new()).contains(&value));
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn login_works_after_a_change_of_ca() {
    let (old, new) = (Certificates::new(), Certificates::new());
    let (keystore, truststore) = (old.issue("broker", "/CN=broker"), old.ca_cert());
    let broker = BrokerProcess::start(&[
        ON,
        "listeners=SASL_SSL://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"admin-secret\";",
        &format!("ssl.keystore.location={keystore}"),
        &format!("ssl.truststore.location={truststore}"),
    ]);
    let console = Console::at(broker.console_address().expect("a console"));
    let status = || console.try_login("admin", "admin-secret").status;
    assert_eq!(status(), 200);
    std::fs::rename(new.issue("broker", "/CN=broker"), keystore).unwrap();
    wait::until("the listener presents the new certificate", || status() == 502);
    std::fs::rename(new.ca_cert(), truststore).unwrap();
    wait::until("the console trusts the new CA", || status() == 200);
}

#[test]
fn users_log_in_and_get_their_broker_permissions() {
    let users = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                 org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"admin-secret\" \
                 user_bob=\"bob-secret\";";
    let broker = BrokerProcess::start(&[
        ON,
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        users,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let mut console = Console::at(broker.console_address().expect("a console"));
    let write = [("x-ottla-console", "1")];
    let log_in = |console: &Console, user: &str, password: &str| {
        let body = json!({ "user": user, "password": password }).to_string();
        console.ask("POST", "/api/login", &write, &body)
    };
    assert_eq!(console.ask("GET", "/api/topics", &[], "").status, 401);
    let wrong = log_in(&console, "admin", "guess");
    assert!(wrong.status == 401 && wrong.body.contains("invalid user name or password"), "{wrong:?}");

    let cookie_of = |console: &Console, user: &str, password: &str| {
        let answer = log_in(console, user, password);
        let cookie = answer.head.lines().find_map(|line| line.strip_prefix("set-cookie: "));
        let cookie = cookie.unwrap_or_else(|| panic!("no cookie: {answer:?}")).to_owned();
        assert!(cookie.contains("; HttpOnly; SameSite=Strict"), "{cookie}");
        cookie.split(';').next().map(ToOwned::to_owned)
    };
    console.cookie = cookie_of(&console, "admin", "admin-secret");
    assert_eq!(console.get("/session")["user"], "admin");
    console.post("/topics", &json!({ "name": "orders" }));
    assert_eq!(console.get("/acls")["is_on"], true);
    let of_admin = console.cookie.clone();

    console.cookie = cookie_of(&console, "bob", "bob-secret");
    assert_eq!(console.get("/topics")["topics"], json!([]), "bob may see none");
    let refused = console.ask("GET", "/api/topics/orders", &[], "");
    assert!(refused.status == 403 && refused.body.contains("not authorized"), "{refused:?}");
    assert_eq!(
        console.ask("POST", "/api/topics", &write, &json!({ "name": "mine" }).to_string()).status,
        403
    );

    console.cookie = of_admin;
    console.post("/logout", &json!({}));
    assert_eq!(
        console.ask("GET", "/api/topics", &[], "").status,
        401,
        "the session is over, not only its cookie"
    );
}
