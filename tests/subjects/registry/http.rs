//! The registry's HTTP listener: its address, the protocol, and its limits.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use serde_json::json;
use tests::broker_process::binary;
use tests::tool::Tool;
use tests::wait;

use super::harness::{CONTENT_TYPE, Response, start};

const BODY_BYTES_MAX: usize = 4 << 20;
const REGISTER: &str = "/subjects/orders-value/versions";

#[test]
fn an_unusable_address_fails_the_start() {
    let dir = tempfile::tempdir().unwrap();
    let refusal = |address: &str| {
        let registry = format!("ottla.registry.listener={address}");
        let settings = [
            "listeners=PLAINTEXT://127.0.0.1:0",
            "ottla.metrics.listener=",
            "ottla.console.listener=none",
            &registry,
        ];
        let serve = Tool::new(binary()).args(["serve", "--data-dir"]).arg(dir.path());
        serve.args(settings.into_iter().flat_map(|setting| ["--override", setting])).fails().stderr
    };
    let holder = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = holder.local_addr().unwrap().to_string();
    for (address, words) in
        [(&*taken, "in use"), ("0.0.0.0:0", "without authentication"), ("8081", "not host:port")]
    {
        let error = refusal(address);
        assert!(error.contains("ottla.registry.listener") && error.contains(words), "{error}");
    }
}

#[test]
fn one_connection_serves_all_methods_and_errors() {
    let (mut broker, registry) = start(&[]);
    let mut connection = registry.connect().unwrap();
    let mut call = |method: &str, path: &str, body: &str| {
        connection.get_mut().write_all(registry.request(method, path, body).as_bytes()).unwrap();
        Response::read(&mut connection, method).unwrap()
    };
    // Larger than the pieces in which bodies are read and written.
    let schema =
        json!({ "type": "record", "name": "A", "doc": "x".repeat(100_000), "fields": [] }).to_string();
    assert_eq!(call("POST", REGISTER, &json!({ "schema": schema }).to_string()).ok()["id"], 1);
    let found = call("GET", "/schemas/ids/1", "");
    assert_eq!(found.ok()["schema"].as_str().map(str::len), Some(schema.len()));
    assert_eq!(found.header("content-type"), Some(CONTENT_TYPE));
    assert_eq!(found.header("x-content-type-options"), Some("nosniff"));

    let head = call("HEAD", "/schemas/ids/1", "");
    assert_eq!((head.status, head.header("content-length")), (200, found.header("content-length")));
    let options = call("OPTIONS", "/subjects", "");
    assert!(options.status == 204 && options.header("allow").unwrap().contains("DELETE"), "{options:?}");
    assert_eq!(call("GET", "/nowhere", "").error().0, 404);
    assert_eq!(call("PATCH", "/subjects", "").error().0, 405);
    assert_eq!(call("GET", "/subjects", "").ok(), json!(["orders-value"]));

    broker.stop();
    assert_eq!(connection.read(&mut [0]).unwrap(), 0);
    assert!(!broker.log().iter().any(|line| line.contains("requests in flight")), "{:?}", broker.log());
}

#[test]
fn media_types_are_checked_and_negotiated() {
    let (_broker, registry) = start(&[]);
    let register = |media_type| {
        registry.with_header("content-type", media_type).call("POST", REGISTER, r#"{"schema":"\"int\""}"#)
    };
    for form in ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data; boundary=a"] {
        let (code, message) = register(form).error();
        assert!(code == 415 && message.contains(form) && message.contains(CONTENT_TYPE), "{message}");
    }
    assert_eq!(registry.get("/subjects"), json!([]));
    for accepted in
        ["application/json; charset=UTF-8", "application/vnd.schemaregistry+json", "application/octet-stream"]
    {
        assert_eq!(register(accepted).ok()["id"], 1);
    }
    for (accept, expected) in [("application/json", "application/json"), ("text/html", CONTENT_TYPE)] {
        let response = registry.with_header("accept", accept).call("GET", "/schemas/ids/1/schema", "");
        assert_eq!(response.header("content-type"), Some(expected));
    }
}

#[test]
fn web_pages_cannot_use_the_registry() {
    let (_broker, registry) = start(&["ottla.registry.allowed.hosts=schemas.example"]);
    let page = registry.with_header("origin", "http://other.example");
    for (method, path, body) in [("POST", REGISTER, r#"{"schema":"\"int\""}"#), ("OPTIONS", REGISTER, "")] {
        let response = page.call(method, path, body);
        assert_eq!((response.error().0, response.header("access-control-allow-origin")), (403, None));
    }
    let (code, message) =
        registry.with_header("host", "rebound.example:8081").call("GET", "/subjects", "").error();
    assert!(code == 421 && message.contains("ottla.registry.allowed.hosts"), "{message}");
    assert_eq!(registry.with_header("host", "schemas.example:8081").get("/subjects"), json!([]));
}

#[test]
fn a_large_body_is_refused_before_it_is_read() {
    let (_broker, registry) = start(&[]);
    let claimed = registry.with_header("content-length", "99999999999");
    assert_eq!(claimed.call("POST", REGISTER, "{").error().0, 413);
    // A client that sends everything before it reads gets the response too.
    let body = " ".repeat(BODY_BYTES_MAX + 1);
    assert_eq!(registry.call("POST", REGISTER, &body).error().0, 413);

    let mut connection = registry.connect().unwrap();
    let head = registry.with_header("transfer-encoding", "chunked").request("POST", REGISTER, "");
    connection.get_mut().write_all(format!("{head}{:x}\r\n{body}", body.len()).as_bytes()).unwrap();
    assert_eq!(Response::read(&mut connection, "POST").unwrap().error().0, 413);
}

#[test]
fn the_connection_limits_of_the_broker_apply() {
    let (_broker, registry) = start(&["max.connections.per.ip.overrides=127.0.0.1:1"]);
    let mut first = registry.connect().unwrap();
    first.get_mut().write_all(registry.request("GET", "/", "").as_bytes()).unwrap();
    assert_eq!(Response::read(&mut first, "GET").unwrap().status, 200);
    assert!(registry.try_call("GET", "/", "").is_err());
    drop(first);
    wait::until("the slot is free", || registry.try_call("GET", "/", "").is_ok());
}
