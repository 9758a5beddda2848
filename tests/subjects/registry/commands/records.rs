//! `ottla produce` and `consume` with schemas.

use serde_json::{Value, json};

use super::Fixture;

const VALUE: &str = r#"{"total":{"cents":5}}"#;

/// For each format: a file extension, the name of the reference, the referenced schema, and the schema.
const SCHEMAS: [(&str, &str, &str, &str); 3] = [
    (
        "avsc",
        "shop.Money",
        r#"{"type": "record", "name": "shop.Money", "fields": [{"name": "cents", "type": "int"}]}"#,
        r#"{"type": "record", "name": "shop.Order", "fields": [{"name": "total", "type": "Money"}]}"#,
    ),
    (
        "proto",
        "money.proto",
        r#"syntax = "proto3"; message Money { int32 cents = 1; }"#,
        r#"syntax = "proto3"; import "money.proto"; message Refund {} message Order { Money total = 1; }"#,
    ),
    (
        "json",
        "money.json",
        r#"{"type": "object", "properties": {"cents": {"type": "integer"}}}"#,
        r#"{"type": "object", "properties": {"total": {"$ref": "money.json"}}}"#,
    ),
];

#[test]
fn every_format_is_encoded_and_decoded_with_references_and_guid_headers() {
    let fixture = Fixture::new(&[]);
    let http = format!("--registry {}", fixture.registry.url());
    for (topic, name, money, order) in SCHEMAS {
        let (money, order) =
            (fixture.file(&format!("m.{topic}"), money), fixture.file(&format!("o.{topic}"), order));
        fixture.stdout(&format!("schema register {name} {money}"));
        let registered = fixture.json(&format!("schema register {topic}-value {order} -r {name}"));
        let guid = registered["items"][0]["guid"].as_str().unwrap_or_else(|| panic!("{registered}"));
        assert_eq!(fixture.stdout(&format!("schema diff {topic}-value {order}")), "");

        let message = if topic == "proto" { "--value-message Order" } else { "" };
        let produce = format!("produce {topic} --create {message} --value-schema");
        fixture.stdout(&format!("{produce} latest --value {VALUE}"));
        fixture.stdout(&format!("{produce} {guid} --value {VALUE} {http}"));
        fixture.expect(
            &format!("{produce} {topic}-value@1 --value {}", VALUE.replace('5', "\"x\"")),
            2,
            "value: ",
        );

        for options in ["", &http] {
            let read = fixture.stdout(&format!("consume {topic} --filter value.total.cents==5 {options}"));
            assert_eq!(read, format!("{VALUE}\n{VALUE}\n"), "{topic}");
        }
        let lines = fixture.stdout(&format!("consume {topic} -o json"));
        let decoded =
            lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["decoded"].take());
        assert_eq!(
            decoded.collect::<Vec<_>>(),
            vec![json!({ "value": { "total": { "cents": 5 } } }); 2],
            "{topic}"
        );
    }
    // Id 4, the path to the second message, and the payload. With a header, only the payload.
    assert_eq!(fixture.stdout("consume proto -f %v{hex},"), "000000000402020a020805,0a020805,");
}

#[test]
fn unasked_decoding_changes_neither_copies_nor_other_binary_data() {
    let fixture = Fixture::new(&[]);
    fixture.registry.register("orders-value", "\"long\"");
    fixture.stdout("produce orders --create --value-schema latest --value 8192");
    assert_eq!(fixture.stdout("consume orders"), "8192\n");
    for options in ["--raw", "-X schema.registry.url="] {
        assert_eq!(
            fixture.stdout(&format!("consume orders {options} --filter value==8192 --skip-unreadable")),
            ""
        );
    }
    fixture.expect("consume orders --decode -o json", 0, r#""value":"8192"}"#);

    // In another topic, the same eight bytes may be a number.
    let lines = fixture.stdout("consume orders -o json");
    fixture.tool("produce numbers --create --json").stdin(lines).succeeds();
    assert_eq!(fixture.stdout("consume numbers --raw -f %v{hex}"), "0000000001808001");
    assert_eq!(fixture.expect("consume numbers --filter value==8192", 1, "without --decode").stdout, "");
    assert_eq!(fixture.stdout("consume numbers --decode"), "8192\n");

    let others =
        "\0\0\0\0\0\0\0\x05\n\0\0\0\0\x63unknown id\n\0\0\0\0\x01not a long\n\x01not a GUID, but as long\n";
    fixture.tool("produce others --create --encoding binary").stdin(others).succeeds();
    let read = fixture.expect("consume others", 0, "schema id 99: pass -X schema.registry.url=");
    assert_eq!((&*read.stdout, read.stderr.lines().count()), (others, 2), "{read}");
}

#[test]
fn validating_topic_refuses_a_plain_record_and_the_flag_is_named() {
    let fixture = Fixture::new(&[]);
    fixture.registry.register("orders-value", "\"string\"");
    fixture
        .broker
        .ottla(&["topic", "create", "orders", "-c", "confluent.value.schema.validation=true"])
        .succeeds();
    fixture.expect("produce orders --value text", 1, "--value-schema latest");
    fixture.stdout("produce orders --value text --value-schema latest");
    assert_eq!(fixture.stdout("consume orders"), "\"text\"\n");
}

#[test]
fn copies_keep_union_branches_and_filter_by_the_types_of_the_schema() {
    let fixture = Fixture::new(&[]);
    let amount = json!({ "type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2 });
    let event =
        |name| json!({ "type": "record", "name": name, "fields": [{ "name": "amount", "type": amount }] });
    fixture.registry.register("events-value", &json!([event("Paid"), event("Refunded")]).to_string());
    let (paid, refunded) = (r#"{"Paid":{"amount":"99.00"}}"#, r#"{"Refunded":{"amount":"250.00"}}"#);
    let lines = format!("{paid}\n{refunded}\n");
    fixture.tool("produce events --create --value-schema latest").stdin(lines.clone()).succeeds();
    assert_eq!(fixture.stdout("consume events"), lines);
    fixture.stdout("topic copy events large --filter value.amount>100");
    assert_eq!(fixture.stdout("consume large --decode").trim(), refunded);
    fixture.expect("consume events --filter value.amuont>100", 1, "has the field \"value.amuont\"");
}

#[test]
fn protobuf_schema_of_kafka_connect_evolves_validates_and_decodes() {
    let fixture = Fixture::new(&[]);
    for column in ["", "int32 ID = 3; int32 id = 4;"] {
        let fields = format!("bool deleted = 1; string __deleted = 2; {column}");
        let text = format!(r#"syntax = "proto3"; package shop-db.2026_orders; message Value {{ {fields} }}"#);
        fixture.stdout(&format!("schema register orders-value {}", fixture.file("v.proto", text)));
    }
    fixture.stdout("topic create orders");
    fixture.stdout(
        "config set topic:orders confluent.value.schema.validation=true ottla.schema.validation.payload=true",
    );
    let value = r#"{"deleted":true,"__deleted":"no","ID":1,"id":2}"#;
    fixture.stdout(&format!("produce orders --value-schema latest --value {value}"));
    assert_eq!(fixture.stdout("consume orders"), format!("{value}\n"));
}
