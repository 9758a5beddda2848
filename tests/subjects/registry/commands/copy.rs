//! `ottla topic copy` and `ottla import` between clusters whose registries have different ids.

use serde_json::json;

use super::Fixture;

fn row(fields: &[&str]) -> String {
    let fields: Vec<_> = fields.iter().map(|name| json!({ "name": name, "type": "int" })).collect();
    json!({ "type": "record", "name": "Row", "fields": fields }).to_string()
}

/// Returns two clusters in which id 1 has the same fields in another order. The first has a record with it.
fn source_and_target() -> (Fixture, Fixture) {
    let source = Fixture::new(&[]);
    let target = Fixture::new(&[]);
    source.registry.register("orders-value", &row(&["quantity", "price"]));
    target.registry.register("refunds-value", &row(&["price", "quantity"]));
    source.stdout("topic create orders -n 1");
    source.tool("produce orders --value-schema latest").stdin(r#"{"quantity": 2, "price": 50}"#).succeeds();
    (source, target)
}

fn sorted(text: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines
}

#[test]
fn a_copy_carries_versions_references_and_ids_in_headers() {
    let (source, target) = source_and_target();
    let post = |subject: &str, body: serde_json::Value| {
        source.registry.call("POST", &format!("/subjects/{subject}/versions"), &body.to_string()).ok()
    };
    // The reference is version 1 in the source, and becomes version 2 in the target, which changes the GUID.
    let money = |doc| json!({ "type": "record", "name": "Money", "fields": [{ "name": "cents", "type": "int", "default": doc }] });
    post("money", json!({ "schema": money(0).to_string() }));
    for default in [1, 0] {
        target.registry.register("money", &money(default).to_string());
    }
    source.stdout("schema config orders-value --compatibility NONE");
    let priced = json!({ "type": "record", "name": "Row", "fields": [{ "name": "total", "type": "Money" }] });
    let references = json!([{ "name": "Money", "subject": "money", "version": 1 }]);
    let guid =
        post("orders-value", json!({ "schema": priced.to_string(), "references": references }))["guid"]
            .clone();
    for schema in ["latest", guid.as_str().unwrap()] {
        source
            .tool(&format!("produce orders --value-schema {schema}"))
            .stdin(r#"{"total": {"cents": 7}}"#)
            .succeeds();
    }
    let copy = format!("topic copy orders sales --to-brokers {}", target.broker.address());
    source.expect(&format!("{copy} --dry-run"), 0, "registers the subject sales-value");
    assert_eq!(target.registry.get("/subjects"), json!(["money", "refunds-value"]));
    source.stdout(&copy);
    let read = target.stdout("consume sales --decode");
    assert_eq!(read, source.stdout("consume orders --decode"));
    assert_eq!(read.matches(r#"{"total":{"cents":7}}"#).count(), 2, "{read}");
    assert_eq!(target.registry.get("/subjects/sales-value/versions/2")["references"][0]["version"], 2);
    assert_eq!(target.registry.call("GET", "/config/sales-value", "").error().0, 40408);

    target.registry.register("clash-value", &row(&["other"]));
    let clash = copy.replace("sales", "clash");
    for line in [format!("{clash} --dry-run"), format!("{clash} --yes")] {
        source.expect(&line, 3, "incompatible with the target's subject clash-value");
    }
    assert!(!target.stdout("topic list").contains("clash"));
}

#[test]
fn keys_with_new_ids_go_where_the_targets_producers_put_them() {
    let (source, target) = source_and_target();
    let lines: String = (0..30).map(|key| format!("{key}:v\n")).collect();
    source.registry.register("keyed-key", r#""int""#);
    source.stdout("topic create keyed -n 4");
    source.tool("produce keyed -K : --key-schema latest --partitioner crc32").stdin(lines.clone()).succeeds();
    target.registry.register("spacer", r#""string""#);
    source.stdout(&format!("topic copy keyed keyed --to-brokers {}", target.broker.address()));
    target.stdout("topic create expected -n 4");
    let id = target.registry.register("expected-key", r#""int""#);
    assert_eq!(id, 3);
    target.tool("produce expected -K : --key-schema latest --partitioner crc32").stdin(lines).succeeds();
    let placement = |topic| target.stdout(&format!("consume {topic} -f %k@%p\\n"));
    assert_eq!(sorted(&placement("keyed")), sorted(&placement("expected")));
}

#[test]
fn unknown_schemas_need_confirmation_and_other_binary_data_is_unchanged() {
    let (source, target) = source_and_target();
    let copy = |topic: &str| format!("topic copy {topic} {topic} --to-brokers {}", target.broker.address());
    let write = |topic: &str, base64: &str| {
        let line = json!({ "value": { "base64": base64 } }).to_string();
        source.tool(&format!("produce {topic} --json --create")).stdin(line).succeeds();
    };
    // A 64-bit time, and a record with id 77.
    write("times", "AAABi8/laAA=");
    write("foreign", "AAAAAE0CBA==");
    source.stdout(&copy("times"));
    assert_eq!(target.stdout("consume times -f %v{base64}"), source.stdout("consume times -f %v{base64}"));
    source.expect(&copy("foreign"), 2, "seem to have schema id 77");

    let bare = tests::broker_process::BrokerProcess::start(&["ottla.registry.listener=none"]);
    source.expect(
        &format!("topic copy orders orders --yes --to-brokers {}", bare.address()),
        1,
        "failed to carry",
    );
}

#[test]
fn an_import_refuses_a_topic_whose_ids_mean_something_else() {
    let (source, target) = source_and_target();
    source.tool("produce plain --create").stdin("text").succeeds();
    let import = format!("import --from {}", source.broker.address());
    for line in [format!("{import} --dry-run"), format!("{import} --yes")] {
        target.expect(&line, 1, "topic orders has schema id 1, which stands for another schema");
    }
    assert_eq!(target.stdout("consume plain"), "text\n");
    assert!(!target.stdout("topic list").contains("orders"));

    let empty = Fixture::new(&[]);
    empty.expect(&format!("{import} orders"), 1, "which the target's registry lacks");
    empty.stdout(&import);
    empty.stdout(&format!("{import} orders"));
    assert_eq!(empty.stdout("consume orders"), source.stdout("consume orders"));
}
