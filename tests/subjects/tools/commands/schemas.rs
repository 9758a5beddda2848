//! Records written with schemas from a minimal schema registry that the test runs.

use std::io::{Read, Write};
use std::net::TcpListener;

use super::Fixture;

const ORDER: &str = r#"{\"type\": \"record\", \"name\": \"Order\", \"fields\": [{\"name\": \"id\", \"type\": \"int\"}, {\"name\": \"note\", \"type\": [\"null\", \"string\"], \"default\": null}]}"#;

/// Starts a registry that runs until the test ends, and returns its URL.
fn registry() -> String {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", server.local_addr().unwrap());
    std::thread::spawn(move || {
        while let Ok((mut client, _)) = server.accept() {
            let mut request = [0; 1024];
            let read = client.read(&mut request).unwrap_or(0);
            let request = String::from_utf8_lossy(&request[..read]).into_owned();
            let (status, body) = match request.split(' ').nth(1) {
                Some("/subjects/orders-value/versions/latest") => (
                    "200 OK",
                    format!(r#"{{"subject": "orders-value", "version": 3, "id": 7, "schema": "{ORDER}"}}"#),
                ),
                Some("/schemas/ids/7") => ("200 OK", format!(r#"{{"schema": "{ORDER}"}}"#)),
                Some("/schemas/guids/6f9619ff-8b86-d011-b42d-00cf4fc964ff") => {
                    ("200 OK", format!(r#"{{"schemaType": "AVRO", "schema": "{ORDER}"}}"#))
                }
                Some("/schemas/ids/6") => (
                    "200 OK",
                    r#"{"schemaType": "PROTOBUF", "schema": "message Order { optional int32 id = 1; }"}"#
                        .to_owned(),
                ),
                Some("/schemas/ids/5") => ("200 OK", r#"{"schemaType": "XML", "schema": "<a/>"}"#.to_owned()),
                Some("/schemas/ids/8") => ("200 OK", r#"{"schemaType": "JSON", "schema": "{}"}"#.to_owned()),
                _ => ("404 Not Found", r#"{"error_code": 40403, "message": "Schema not found"}"#.to_owned()),
            };
            drop(write!(client, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{body}"));
        }
    });
    url
}

#[test]
fn records_are_written_with_a_schema_and_read_as_json_again() {
    let fixture = Fixture::new(&[]);
    let url = format!("schema.registry.url={}", registry());
    fixture.stdout_of(&["topic", "create", "orders"]);
    let lines = "{\"id\": 1}\n{\"id\": 2, \"note\": \"two\"}\n";
    let produce = ["produce", "orders", "--value-schema", "latest", "-X", &url];
    fixture.tool(&produce).stdin(lines).succeeds();
    fixture.stdout_of(&["produce", "orders", "--value", "{\"id\": 3}", "--value-schema", "8", "-X", &url]);
    fixture.stdout_of(&["produce", "orders", "--value", "plain"]);
    let consume = ["consume", "orders", "-X", &url];
    let all = fixture.stdout_of(&consume);
    assert_eq!(all, "{\"id\":1,\"note\":null}\n{\"id\":2,\"note\":\"two\"}\n{\"id\": 3}\nplain\n");
    let filter = [&consume[..], &["--filter", "value.note == \"two\"", "-f", "%v"]].concat();
    // The last record has no fields.
    fixture.fails(&filter, 1);
    let two = fixture.tool(&filter).arg("--skip-unreadable").stdout();
    assert_eq!(two, "{\"id\":2,\"note\":\"two\"}");
    assert_eq!(fixture.stdout_of(&["consume", "orders", "-n", "1", "-f", "%v{hex}"]), "00000000070200");

    // Without a registry setting, the command suggests one.
    let bare = fixture.tool(&["consume", "orders"]).run();
    assert!(bare.stderr.contains("schema id 7: pass -X schema.registry.url="), "{bare}");
    let wrong = fixture.tool(&produce).stdin("{\"id\": \"one\"}\n").fails();
    assert!(wrong.stderr.contains("value: id: \"one\" is not a valid int"), "{wrong}");
    let unknown = fixture.fails(&["produce", "orders", "--value", "1", "--value-schema", "9", "-X", &url], 1);
    assert!(unknown.stderr.contains("/schemas/ids/9: Schema not found"), "{unknown}");
}

/// Matches Confluent's serializers with `header_schema_id_serializer`.
#[test]
fn the_schema_may_be_named_by_a_header() {
    let fixture = Fixture::new(&[]);
    let url = format!("schema.registry.url={}", registry());
    fixture.stdout_of(&["topic", "create", "orders"]);
    let guid = "6f9619ff-8b86-d011-b42d-00cf4fc964ff";
    fixture.stdout_of(&["produce", "orders", "--value", "{\"id\": 1}", "--value-schema", guid, "-X", &url]);
    assert_eq!(fixture.stdout_of(&["consume", "orders", "-f", "%v{hex}"]), "0200", "the value has no id");
    let read = fixture.stdout_of(&["consume", "orders", "-o", "json"]);
    let read: serde_json::Value = serde_json::from_str(&read).unwrap();
    // The byte 1, followed by the GUID.
    let header = serde_json::json!(["__value_schema_id", { "base64": "AW+WGf+LhtARtC0Az0/JZP8=" }]);
    assert_eq!(read["headers"], serde_json::json!([header]));
    let bare = fixture.tool(&["consume", "orders"]).run();
    assert!(bare.stderr.contains(&format!("schema id {guid}: pass -X schema.registry.url=")), "{bare}");
    let consume = ["consume", "orders", "-X", &url];
    assert_eq!(fixture.stdout_of(&[&consume[..], &["-f", "%h%v"]].concat()), "{\"id\":1,\"note\":null}");
}

#[test]
fn protobuf_is_decoded_and_an_unknown_type_is_explained() {
    let fixture = Fixture::new(&[]);
    let url = format!("schema.registry.url={}", registry());
    fixture.stdout_of(&["topic", "create", "orders"]);
    let line = r#"{"key": {"base64": "AAAAAAUB"}, "value": {"base64": "AAAAAAYACAE="}}"#;
    fixture.tool(&["produce", "orders", "--json"]).stdin(line).succeeds();
    let read = fixture.tool(&["consume", "orders", "-X", &url, "-f", "%k{hex} %v"]).run();
    assert_eq!(read.stdout, "000000000501 {\"id\":1}");
    assert!(read.stderr.contains("schema 5 are printed undecoded: unknown schema type XML"), "{read}");
    // An invalid URL may be meant for another program, so it is no error.
    let raw =
        fixture.tool(&["consume", "orders", "-X", "schema.registry.url=mock://a", "-f", "%v{hex}"]).run();
    assert!(raw.stdout == "0000000006000801" && raw.stderr.contains("expected http://"), "{raw}");
}

#[test]
fn a_proxy_is_used_for_a_remote_registry_but_not_for_loopback() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "orders"]);
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let proxy_url = format!("http://{}", proxy.local_addr().unwrap());
    let first_request = std::thread::spawn(move || {
        let (mut client, _) = proxy.accept().unwrap();
        let mut request = [0; 1024];
        let read = client.read(&mut request).unwrap();
        write!(client, "HTTP/1.1 200 OK\r\n\r\n{{\"schema\": \"{ORDER}\"}}").unwrap();
        String::from_utf8_lossy(&request[..read]).into_owned()
    });
    for url in [&*registry(), "http://registry.invalid"] {
        let url = format!("schema.registry.url={url}");
        let produce =
            fixture.tool(&["produce", "orders", "--value", "{\"id\": 1}", "--value-schema", "7", "-X", &url]);
        produce.env("HTTP_PROXY", &proxy_url).env("NO_PROXY", "").env("no_proxy", "").succeeds();
    }
    let request = first_request.join().unwrap();
    assert!(request.starts_with("GET http://registry.invalid/schemas/ids/7 HTTP/1.1\r\n"), "{request}");
}
