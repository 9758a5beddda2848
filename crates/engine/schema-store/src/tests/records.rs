//! The records that we write, and those of other registries.

use super::*;

fn key(subject: &str, version: i32) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#)
}

fn value(id: i32, text: &str) -> String {
    json!({"id": id, "schema": text, "unknown": {}}).to_string()
}

#[test]
fn records_have_confluents_bytes() {
    let mut registry = Registry::default();
    registry.register("a", &json!({"schema": "\"int\""}));
    registry.delete("/subjects/a/versions/1");
    registry.register(":.c:b", &json!({"schema": "{}", "schemaType": "JSON"}));
    registry.purge("/subjects/:.c:b");
    for scope in ["", "/a"] {
        registry.ok(&format!("PUT /config{scope}"), &json!({"compatibility": "FULL"}));
        registry.set_mode(scope, "READWRITE");
    }
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    let line = |(_, it): &(_, Record)| {
        format!("{} {}\n", text(&it.key), text(it.value.as_deref().unwrap_or(b"null")))
    };
    let expected = r#"{"keytype":"NOOP","magic":0,"ottla":"ids"} {"id":1}
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"subject":"a","version":1,"id":1,"schemaType":"AVRO","schema":"\"int\"","deleted":false}
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"subject":"a","version":1,"id":1,"schemaType":"AVRO","schema":"\"int\"","deleted":true}
{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} {"tenant":"default","context":".c"}
{"keytype":"NOOP","magic":0,"ottla":"ids","context":".c"} {"id":1}
{"keytype":"SCHEMA","subject":":.c:b","version":1,"magic":1} {"subject":":.c:b","version":1,"id":1,"schemaType":"JSON","schema":"{}","deleted":false}
{"keytype":"DELETE_SUBJECT","subject":":.c:b","magic":0} {"subject":":.c:b","version":1}
{"keytype":"SCHEMA","subject":":.c:b","version":1,"magic":1} null
{"keytype":"DELETE_SUBJECT","subject":":.c:b","magic":0} null
{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}
{"keytype":"MODE","magic":0} {"mode":"READWRITE"}
{"keytype":"CONFIG","subject":"a","magic":0} {"subject":"a","compatibilityLevel":"FULL"}
{"keytype":"MODE","subject":"a","magic":0} {"subject":"a","mode":"READWRITE"}
"#;
    assert_eq!(registry.log.iter().map(line).collect::<String>(), expected);
}

#[test]
fn foreign_keys_are_read_and_get_their_own_tombstones() {
    let mut registry = Registry::default();
    registry
        .produce(r#"{"subject": "a", "version": 1, "magic": 0, "keytype": "SCHEMA"}"#, &value(7, "\"int\""));
    registry.produce(r#"{"subject":null,"magic":0,"keytype":"CONFIG"}"#, r#"{"compatibilityLevel":"FULL"}"#);
    registry.produce(r#"{"keytype":"NOOP","magic":0}"#, "");
    registry.produce(r#"{"keytype":"ASSOC","magic":0}"#, "anything");
    registry.produce(&key("b", 4), r#"{"id":8,"schema":"\"long\"","deleted":true}"#);
    registry.produce(r#"{"keytype":"MODE","subject":"b","magic":0}"#, r#"{"mode":"FORWARD"}"#);
    assert_eq!(registry.state.malformed(), []);
    assert_eq!(registry.get("/subjects/b/versions?deletedAsNegative=true"), json!([-4]));
    assert_eq!(registry.get("/mode/b"), json!({"mode": "FORWARD"}));
    assert_eq!(registry.delete("/config"), json!({"compatibilityLevel": "FULL"}));
    registry.purge("/subjects/a/versions/1");
    let mut restarted = registry.compacted();
    restarted.refuses(40403, "GET /schemas/ids/7");
    assert_eq!(restarted.get("/config"), json!({"compatibilityLevel": "BACKWARD"}));
}

#[test]
fn adopted_texts_are_served_unchanged_even_if_unparsable() {
    let mut registry = Registry::default();
    let spaced = r#"{ "type" : "int" }"#;
    registry.produce(&key("a", 1), &value(1, spaced));
    registry.produce(&key("b", 1), &value(2, "nonsense"));
    registry.produce(&key("c", 1), r#"{"id":3,"schemaType":"XML","schema":"<a/>"}"#);
    assert_eq!(registry.ok("POST /subjects/a/versions", &json!({"schema": "\"int\""}))["schema"], spaced);
    assert_eq!(
        registry.ok("POST /subjects/a/versions", &json!({"metadata": {"sensitive": ["x"]}}))["schema"],
        spaced
    );
    assert_eq!(registry.get("/schemas/ids/2?format=resolved")["schema"], "nonsense");
    assert_eq!(registry.register("b", &json!({"schema": "nonsense"})), (2, 1));
    assert!(
        registry
            .fails(40901, "POST /subjects/b/versions", &schema(1))
            .contains("version 1, which cannot be parsed")
    );
    registry.delete("/subjects/c/versions/1");
    assert_eq!(registry.compacted().get("/schemas/ids/3")["schemaType"], "XML");
}

#[test]
fn malformed_records_are_reported_and_their_ids_are_not_reused() {
    let mut registry = Registry::default();
    registry.produce(&key("a", 1), r#"{"subject":"a","id": 41,"schema":"{\"id\":99"#);
    registry.produce("garbage", r#"{"subject":":.c:a","id":7}"#);
    registry.produce(&key("a", 0), &value(1, "\"int\""));
    registry.produce(&key("a", 2), r#"{"id":2}"#);
    registry.produce(r#"{"keytype":"CONFIG","magic":0}"#, r#"{"compatibilityLevel":"SIDEWAYS"}"#);
    assert_eq!(registry.state.malformed().iter().map(|it| it.offset).collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
    assert_eq!(registry.state.malformed()[3].reason, "it has no valid schema");
    // A tombstone ends the report.
    registry.state.apply(5, 0, Some(b"garbage"), None);
    assert!(registry.state.malformed().iter().all(|it| it.offset != 1));
    (0..201).for_each(|offset| registry.state.apply(offset, 0, None, None));
    assert_eq!((registry.state.counts().malformed_records, registry.state.malformed().len()), (205, 100));
    assert_eq!(registry.register("a", &schema(1)), (42, 1));
    assert_eq!(registry.register(":.c:a", &schema(1)), (8, 1));
}

#[test]
fn adopted_ids_outlast_compaction() {
    let mut registry = Registry::default();
    registry.produce(&key("a", 1), &value(50, "\"int\""));
    registry.purge("/subjects/a");
    assert_eq!(registry.state.repairs(), []);
    assert_eq!(registry.compacted().register("a", &schema(1)), (51, 1));

    registry.produce(&key("b", 1), &value(60, "\"int\""));
    assert!(!registry.state.needs_repair());
    registry.produce(&key("b", 1), "");
    assert!(registry.state.needs_repair());
    registry.repair();
    let emptied = registry.state.emptied();
    assert!(emptied.needs_repair() && emptied.repairs()[0].value.as_deref() == Some(&br#"{"id":60}"#[..]));
    assert_eq!(registry.compacted().register("a", &schema(1)), (61, 1));
}

#[test]
fn the_first_of_two_schemas_with_one_id_wins_even_after_it_is_rewritten() {
    let mut registry = Registry::default();
    registry.produce(&key("z", 1), &value(1, "\"int\""));
    registry.produce(&key("a", 1), &value(1, "\"long\""));
    assert_eq!(registry.get("/subjects/a/versions/1/schema"), "long");
    assert_eq!(registry.register("b", &json!({"schema": "\"long\""})), (2, 1));
    registry.fails(40403, "POST /subjects/a", &json!({"schema": "\"long\""}));
    assert_eq!(registry.register("a", &json!({"schema": "\"long\""})), (2, 2));
    registry.produce(&key("spaced", 1), &value(1, " \"int\""));
    assert_eq!(registry.register("spaced", &json!({"schema": "\"int\""})), (1, 1));
    registry.delete("/subjects/z/versions/1");
    assert_eq!(registry.get("/schemas/ids/1/schema"), "int");
    assert_eq!(registry.compacted().get("/schemas/ids/1/schema"), "int");
}

#[test]
fn subject_records_affect_only_earlier_versions_and_cleared_ones_stay_away() {
    let mut registry = Registry::default();
    let delete = r#"{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}"#;
    for version in [2, 3, 4] {
        registry.produce(&key("a", version), &value(version, "\"int\""));
    }
    registry.produce(delete, r#"{"subject":"a","version":3}"#);
    registry.produce(&key("a", 1), &value(1, "\"int\""));
    assert_eq!(registry.get("/subjects/a/versions?deletedAsNegative=true"), json!([1, -2, -3, 4]));
    registry.produce(r#"{"keytype":"CLEAR_SUBJECT","subject":"a","magic":0}"#, r#"{"subject":"a"}"#);
    registry.delete("/subjects/a");
    assert_eq!(registry.get("/subjects/a/versions?deleted=true"), json!([1, 4]));
    assert_eq!(registry.compacted().get("/subjects/a/versions?deleted=true"), json!([1, 4]));
}

#[test]
fn redpandas_lost_writes_are_void_in_the_original_and_in_copies() {
    // The writes at the offsets 11 and 12 expected 10 and 11.
    let writes = [(0, 0, "a"), (10, 10, "b"), (11, 10, "lost"), (12, 11, "lost-too"), (13, 13, "c")];
    let (original, dense, shifted) = (writes.map(|it| it.0), [0, 1, 2, 3, 4], [0, 20, 22, 24, 26]);
    for offsets in [original, dense, shifted] {
        let mut registry = Registry::default();
        for (offset, (id, seq, subject)) in offsets.into_iter().zip(writes) {
            registry.end_offset = offset;
            let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1, "seq": seq, "node": 0});
            registry.produce(&key.to_string(), &value(id as i32 + 1, "\"int\""));
        }
        assert_eq!(registry.get("/subjects"), json!(["a", "b", "c"]));
        let tombstones = registry.state.repairs().iter().filter(|it| it.value.is_none()).count();
        assert_eq!(tombstones, if offsets == original { 2 } else { 0 }, "only proven ones are deleted");
        registry.purge("/subjects/c");
        assert_eq!(registry.compacted().get("/subjects?deleted=true"), json!(["a", "b"]));
    }
}

#[test]
fn a_void_write_stays_void_after_the_write_that_won_is_deleted() {
    let mut registry = Registry::default();
    // The write at offset 2 is repeated at 4, and the one at 3 never is.
    for (seq, subject) in [(0, "a"), (1, "winner"), (1, "repeated"), (2, "lost"), (4, "repeated")] {
        let key =
            json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1, "seq": seq, "node": 0});
        registry.produce(&key.to_string(), &value(seq + 1, "\"int\""));
    }
    let before_tombstones = registry.log.len();
    registry.repair();
    registry.purge("/subjects/winner");
    let mut only_tombstones_left = Registry::default();
    for (offset, record) in registry.log.iter().filter(|it| ![1, 2, 3].contains(&it.0)) {
        only_tombstones_left.end_offset = *offset;
        only_tombstones_left.append(record.clone());
    }
    for mut registry in
        [registry.compacted(), registry.restarted(before_tombstones), only_tombstones_left, registry]
    {
        assert_eq!(registry.get("/subjects?deleted=true"), json!(["a", "repeated"]));
    }
}

#[test]
fn a_malformed_value_does_not_replace_a_valid_one_through_compaction() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    registry.register(":.c:b", &schema(1));
    registry.delete("/subjects/:.c:b");
    registry.ok("PUT /config/a", &json!({"compatibility": "FULL"}));
    registry.set_mode("/a", "READONLY");
    for (_, record) in registry.log.clone() {
        registry.append(Record { key: record.key, value: Some("garbage".into()) });
    }
    registry.repair();
    for mut registry in [registry.compacted(), registry] {
        assert_eq!(registry.get("/subjects"), json!(["a"]));
        assert_eq!(registry.get("/subjects?deletedOnly=true"), json!([":.c:b"]));
        assert_eq!(registry.get("/config/a")["compatibilityLevel"], "FULL");
        assert_eq!(registry.get("/mode/a")["mode"], "READONLY");
    }
}

#[test]
fn a_repair_leaves_a_duplicate_id_with_its_first_schema() {
    let mut registry = Registry::default();
    registry.produce(&key("a", 1), &value(1, "\"int\""));
    registry.produce(&key("b", 1), &value(1, "\"long\""));
    registry.produce(&key("a", 1), "garbage");
    registry.repair();
    assert_eq!(registry.compacted().get("/schemas/ids/1")["schema"], "\"int\"");
}
