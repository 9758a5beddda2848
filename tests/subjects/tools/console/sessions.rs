//! A session ends with its credential, and has the permissions of its browser's address.

use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr};

use protocol::messages::api_versions::ApiVersionsRequest;
use serde_json::{Value, json};
use testkit::requests;
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::wait;

use super::ON;
use super::http::Console;

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const OTHER_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 77);

/// Starts a broker, and returns it with the console of `admin`.
pub(super) fn start(more: &[&str]) -> (BrokerProcess, Console) {
    let settings = [
        ON,
        AUTHORIZER,
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"admin-secret\" user_bob=\"bob-secret\";",
        "super.users=User:admin;User:operator",
    ];
    let broker = BrokerProcess::start(&[&settings, more].concat());
    let mut admin = Console::at(broker.console_address().expect("a console"));
    admin.log_in("admin", "admin-secret");
    admin.post("/topics", &json!({ "name": "orders" }));
    (broker, admin)
}

fn acl(principal: &str, host: &str, may: bool, operation: &str, (kind, name): (&str, &str)) -> Value {
    json!({ "principal": principal, "host": host, "may": may, "operation": operation, "kind": kind, "name": name })
}

fn is_audited(log: &str, parts: &[&str]) -> bool {
    log.lines().any(|line| line.contains("audit") && parts.iter().all(|part| line.contains(part)))
}

#[test]
fn session_and_its_live_tail_end_with_the_credential() {
    let (broker, admin) = start(&[]);
    let mut operator = Console::at(broker.console_address().unwrap());
    let password = |password: &str| json!({ "name": "operator", "password": password });
    for (path, body) in [("/users/operator/delete", json!({})), ("/passwords", password("changed"))] {
        admin.post("/users", &password("first"));
        wait::until("the password works", || operator.try_login("operator", "first").status == 200);
        operator.log_in("operator", "first");
        let tail = operator.send("GET", "/api/topics/orders/tail", &[], "");
        let mut events = BufReader::new(tail).lines().map(|line| line.expect("the tail ends"));
        assert!(events.any(|line| line.starts_with("data: ")), "it has begun");

        admin.post(path, &body);
        wait::until("the old password fails", || operator.try_login("operator", "first").status == 401);
        admin.post("/topics/orders/messages", &json!({ "value": "too late" }));
        assert!(!events.any(|line| line.contains("too late")), "{path}");
        assert_eq!(operator.refused("/users", &password("back again")).0, 401, "{path}");
    }
}

#[test]
fn acls_and_the_audit_log_use_the_address_of_the_browser() {
    let (broker, admin) = start(&["ottla.audit=log", "max.connections.per.ip.overrides=127.0.0.78:0"]);
    admin.post("/acls", &json!([acl("User:bob", "127.0.0.1", true, "everything", ("topic", "orders"))]));
    let (path, message) = ("/topics/orders/messages", json!({ "value": "1" }));
    let write = |console: &Console, header: &[(&str, &str)]| {
        let headers = [&[("x-ottla-console", "1")], header].concat();
        console.ask("POST", &format!("/api{path}"), &headers, &message.to_string()).status
    };
    let mut bob = Console::at(broker.console_address().unwrap());
    bob.log_in("bob", "bob-secret");
    wait::until("the ACL applies", || write(&bob, &[]) == 200);

    // This is what a proxy on the broker's machine sends if it is not configured as trusted.
    let login = json!({ "user": "bob", "password": "bob-secret" }).to_string();
    let proxied =
        bob.ask("POST", "/api/login", &[("x-ottla-console", "1"), ("x-forwarded-proto", "https")], &login);
    assert!(proxied.status == 403 && proxied.body.contains("ottla.console.trusted.proxies"), "{proxied:?}");

    bob.source = Some(OTHER_ADDRESS);
    assert_eq!(write(&bob, &[]), 401, "the session belongs to the first address");
    assert_eq!(bob.try_login("bob", "guess").status, 401);
    bob.log_in("bob", "bob-secret");
    assert_eq!(write(&bob, &[]), 403);
    assert_ne!(write(&bob, &[("x-forwarded-for", "127.0.0.1")]), 200);
    for event in [r#""rule":"the password is wrong""#, r#""resource_name":"orders""#] {
        let parts = [r#""host":"127.0.0.77""#, r#""allowed":false"#, event];
        wait::until(event, || is_audited(&broker.log().join("\n"), &parts));
    }

    bob.source = Some(Ipv4Addr::new(127, 0, 0, 78));
    assert_eq!(bob.try_login("admin", "admin-secret").status, 403);
}

#[test]
fn other_brokers_and_the_controller_use_the_address_that_a_trusted_proxy_reports() {
    const DENIED: &str = "192.0.2.7";
    let port = free_ports(1);
    let listener = format!("ottla.console.listener=127.0.0.{{id}}:{port}");
    let settings = [
        &listener,
        AUTHORIZER,
        "allow.everyone.if.no.acl.found=true",
        "ottla.audit=log",
        "ottla.console.trusted.proxies=127.0.0.1",
    ];
    let cluster = Cluster::start(2, &settings);
    let console = |id: u8| Console::at(SocketAddr::from((Ipv4Addr::new(127, 0, 0, id), port)));
    let post = |id, address: &str, path: &str, body: Value| {
        let headers = [("x-ottla-console", "1"), ("x-forwarded-for", address)];
        console(id).ask("POST", &format!("/api{path}"), &headers, &body.to_string()).status
    };
    cluster.client().create_topic(requests::assigned_topic("orders", &[&[1], &[2]]));
    let (orders, all) = (("topic", "orders"), ("cluster", "kafka-cluster"));
    let acls = json!([
        acl("User:*", "*", true, "everything", orders),
        acl("User:*", "*", true, "everything", all),
        acl("User:*", DENIED, false, "write", orders),
        acl("User:*", DENIED, false, "alter configs", all),
    ]);
    assert_eq!(post(1, "192.0.2.1", "/acls", acls), 200);
    let produce = |id, address: &str, partition: i32| {
        post(id, address, "/topics/orders/messages", json!({ "partition": partition, "value": "1" }))
    };
    let quota =
        json!({ "for": [{ "type": "user", "name": "a" }], "limits": { "producer_byte_rate": 1024.0 } });
    for id in [1, 2] {
        for partition in [0, 1] {
            wait::until("the ACLs apply", || produce(id, DENIED, partition) == 403);
            assert_eq!(produce(id, &format!("192.0.2.1, {DENIED}"), partition), 403);
            assert_eq!(produce(id, "192.0.2.1", partition), 200);
        }
        assert_eq!(post(id, DENIED, "/quotas", quota.clone()), 403);
        assert_eq!(post(id, "192.0.2.1", "/quotas", quota.clone()), 200);
        assert_eq!(console(id).refused("/quotas", &quota).0, 403, "the proxy did not report an address");
    }
    let change = [r#"host="192.0.2.1""#, r#"change="alter quotas of user=a"#];
    wait::until("the change is audited", || cluster.ids().any(|id| is_audited(&cluster.log(id), &change)));

    // A ticket that no console issued is not accepted, whichever broker it names.
    for issuer in [1_i32, 2, 9] {
        let mut request = ApiVersionsRequest::default();
        request.unknown_tags.push(20_000, [&issuer.to_be_bytes()[..], &[7; 16]].concat().into());
        assert!(cluster.connect(1).answer(&request, 3).unknown_tags.is_empty());
    }
}

#[test]
fn session_is_valid_on_every_broker_until_the_user_logs_out_on_any() {
    let port = free_ports(1);
    let settings = [
        &format!("ottla.console.listener=127.0.0.{{id}}:{port}"),
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name=PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"node\" password=\"node-secret\" user_node=\"node-secret\" user_bob=\"bob-secret\";",
        AUTHORIZER,
        "super.users=User:node;User:ANONYMOUS",
    ];
    let mut cluster = Cluster::start(2, &settings);
    let [mut first, mut second] =
        [1, 2].map(|id| Console::at(SocketAddr::from((Ipv4Addr::new(127, 0, 0, id), port))));
    let status = |console: &Console| console.ask("GET", "/api/topics", &[], "").status;
    for logs_out_on_owner in [true, false] {
        first.log_in("bob", "bob-secret");
        second.cookie.clone_from(&first.cookie);
        second.source = Some(OTHER_ADDRESS);
        assert_eq!(status(&second), 401, "the session belongs to the first address");
        second.source = None;
        wait::until("the brokers know each other", || status(&second) == 200);
        assert_eq!(second.get("/session")["user"], "bob");
        assert_eq!(second.refused("/topics", &json!({ "name": "orders" })).0, 403, "bob has no permissions");
        (if logs_out_on_owner { &first } else { &second }).post("/logout", &json!({}));
        assert_eq!([status(&first), status(&second)], [401, 401]);
    }
    first.log_in("bob", "bob-secret");
    second.cookie.clone_from(&first.cookie);
    assert_eq!(status(&second), 200);
    cluster.kill(1);
    wait::until("the user is asked to log in again", || status(&second) == 401);
}
