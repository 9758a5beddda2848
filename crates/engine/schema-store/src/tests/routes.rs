//! Routes, parameters and the shapes of responses.

use bytes::Bytes;

use super::*;
use crate::BODY_BYTES_MAX;

#[test]
fn server_information_and_associations_need_no_state() {
    let clusters = json!({"kafka-cluster": "cluster", "schema-registry-cluster": "schema-registry"});
    for (target, expected) in [
        ("/", json!({})),
        ("/schemas/types", json!(["JSON", "PROTOBUF", "AVRO"])),
        ("/v1/metadata/id", json!({"scope": {"path": [], "clusters": clusters}})),
        ("/v1/metadata/version", json!({"version": "1.2.3", "commitId": ""})),
        ("/v1/metadata/deployment", json!({"attributes": []})),
        ("/associations/resources/-/orders?resourceType=topic&associationType=value", json!([])),
        ("/contexts/.prod/associations/resources/-/orders", json!([])),
    ] {
        assert_eq!(Registry::default().get(target), expected);
        assert!(!Call::parse("GET", target, Bytes::new()).unwrap().needs_state());
    }
    assert!(Call::parse("GET", "/subjects", Bytes::new()).unwrap().needs_state());
}

#[test]
fn bad_requests_get_confluents_codes() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    for (code, request) in [
        (404, "GET /nothing"),
        (404, "GET /subjects/a/versions/1/other"),
        (405, "PUT /subjects/a/versions"),
        (405, "POST /config"),
        (400, "GET /subjects/%FF/versions"),
        (400, "GET /subjects?limit=many"),
        (422, "POST /subjects/a/versions"),
        (422, "PUT /config"),
        (40401, "GET /subjects/b/versions"),
        (40401, "GET /subjects/b/versions/latest"),
        (40401, "GET /subjects/b/versions/1/referencedby"),
        (40402, "GET /subjects/a/versions/2"),
        (40402, "GET /subjects/a/versions/2/referencedby"),
        (40403, "GET /schemas/ids/2"),
        (40403, "GET /schemas/ids/2/versions"),
        (40403, "GET /schemas/ids/x"),
        (40403, "GET /schemas/guids/x"),
        (40403, "GET /schemas/guids/00000000-0000-0000-0000-000000000000"),
        (42202, "GET /subjects/a/versions/0"),
        (42202, "GET /subjects/a/versions/-2"),
        (42202, "DELETE /subjects/a/versions/2147483648"),
        (42208, "GET /subjects//versions"),
    ] {
        registry.refuses(code, request);
    }
    for name in ["__GLOBAL", "__EMPTY", "a%0Ab", ":.__GLOBAL:a", ":*:a", ":.prod:", &"a".repeat(5000)] {
        let message = registry.fails(42208, &format!("POST /subjects/{name}/versions"), &schema(1));
        assert!(message.len() < 400 && !message.contains('\n'), "{message}");
    }
    registry.refuses(414, &format!("GET /subjects?{}", "a".repeat(40_000)));
}

#[test]
fn bad_bodies_are_refused() {
    let mut registry = Registry::default();
    let deep = format!(r#"{{"schema":{}{}}}"#, "[".repeat(100_000), "]".repeat(100_000));
    let rules = format!(r#"{{"ruleSet":{{"domainRules":[{}{{}}]}}}}"#, "{},".repeat(10_000));
    let large = json!({"schema": " ".repeat(1_000_000) + "\"int\""}).to_string();
    let large_metadata = with(schema(1), &json!({"metadata": {"properties": {"a": "x".repeat(1_100_000)}}}));
    for (code, body, part) in [
        (400, "[]", "JSON object"),
        (400, r#"{"schema":"#, "not valid JSON"),
        (400, r#"{"schema":{"type":"int"}}"#, "'schema' must be a string"),
        (400, r#"{"schema":"\"int\"","id":1.5}"#, "'id' must be an integer"),
        (400, &deep, "must be a string"),
        (400, &rules, "more than 10000"),
        (42201, "{}", "empty"),
        (42201, r#"{"schema":"nonsense"}"#, "Invalid schema: failed to parse it as AVRO"),
        (42201, r#"{"schema":"\"int\"","schemaType":"XML"}"#, "'XML'"),
        (42201, r#"{"schema":"\"int\"","references":[{"name":"a"}]}"#, "a subject and a version"),
        (42202, r#"{"schema":"\"int\"","version":-2}"#, "-2"),
        (42209, &large, "1000005 bytes"),
        (42209, &large_metadata.to_string(), "the record"),
        (42209, &" ".repeat(BODY_BYTES_MAX + 1), "the body"),
    ] {
        let message =
            message_of(code, &registry.send_as(&AllowAll, "POST /subjects/a/versions", body.as_bytes()));
        assert!(message.contains(part), "{message}");
    }
    assert!(registry.log.is_empty());
}

#[test]
fn each_route_returns_its_members_of_a_version() {
    let mut registry = Registry::default();
    let body = json!({"schema": "{\"type\": \"null\"}", "metadata": null, "ruleSet": null, "references": null, "x": [1]});
    let guid = "9b41ef67-651c-1848-8a8b-08bb67c75699";
    let common = json!({"guid": guid, "schemaType": "AVRO", "schema": "\"null\""});
    let registered = with(common.clone(), &json!({"id": 1, "version": 1}));
    assert_eq!(registry.ok("POST /subjects/a%2Fb/versions?normalize=False", &body), registered);
    assert_eq!(registry.ok("POST /subjects/a%2Fb/versions", &body), registered);

    let by_guid = with(common, &json!({"ts": 1, "deleted": false}));
    let by_id = with(by_guid.clone(), &json!({"subject": "a/b", "version": 1}));
    let whole = with(by_id.clone(), &json!({"id": 1}));
    assert_eq!(registry.get(&format!("/schemas/guids/{guid}")), by_guid);
    assert_eq!(registry.get("/schemas/ids/1?subject=&unknown=1&format=other"), by_id);
    assert_eq!(
        registry.get("/schemas/ids/1?fetchMaxId=True&subject=wrong"),
        with(by_id, &json!({"maxId": 1}))
    );
    for version in ["1", "latest", "-1"] {
        assert_eq!(registry.get(&format!("/subjects/a%2Fb/versions/{version}")), whole);
    }
    assert_eq!(registry.ok("POST /subjects/a%2Fb", &with(body, &json!({"id": 9, "version": 9}))), whole);
    assert_eq!(registry.get("/schemas/"), json!([whole]));
    assert_eq!(registry.get("/schemas/ids/1/schema"), json!("null"));
    assert_eq!(registry.get("/subjects/a%2Fb/versions/1/schema"), json!("null"));
    assert_eq!(registry.get(&format!("/schemas/guids/{guid}/ids")), json!([{"context": ".", "id": 1}]));
}

#[test]
fn lists_are_filtered_and_paged() {
    let mut registry = Registry::default();
    for (subject, number) in [("ab", 1), ("ab", 2), ("ab", 3), ("ac", 1), ("b", 1), (":.prod:ad", 1)] {
        registry.register(subject, &schema(number));
    }
    registry.delete("/subjects/ab/versions/2");
    registry.delete("/subjects/ac");
    for (target, expected) in [
        ("/subjects", json!(["ab", "b", ":.prod:ad"])),
        ("/subjects?deleted=TRUE&offset=1&limit=2", json!(["ac", "b"])),
        ("/subjects?deletedOnly=true&limit=-1", json!(["ac"])),
        ("/subjects?offset=1&limit=0", json!(["b", ":.prod:ad"])),
        ("/subjects?subjectPrefix=a", json!(["ab"])),
        ("/subjects?subjectPrefix=%3A*%3Aa", json!(["ab", ":.prod:ad"])),
        ("/subjects?subjectPrefix=:.prod:", json!([":.prod:ad"])),
        ("/subjects/ab/versions", json!([1, 3])),
        ("/subjects/ab/versions?deleted=true&offset=1", json!([2, 3])),
        ("/subjects/ab/versions?deletedOnly=true", json!([2])),
        ("/subjects/ab/versions?deletedAsNegative=true", json!([1, -2, 3])),
        ("/schemas/ids/1/subjects", json!(["ab", "b"])),
        ("/schemas/ids/1/subjects?deleted=true&limit=2", json!(["ab", "ac"])),
        ("/schemas/ids/1/versions?offset=1", json!([{"subject": "b", "version": 1}])),
        ("/contexts", json!([".", ".prod"])),
        ("/contexts?contextPrefix=.p", json!([".prod"])),
    ] {
        assert_eq!(registry.get(target), expected, "{target}");
    }
    for (query, expected) in [
        ("", "ab1 ab3 b1"),
        ("latestOnly=true", "ab3 b1"),
        ("deleted=true&subjectPrefix=a&offset=1", "ab2 ab3 ac1"),
        ("subjectPrefix=:*:&latestOnly=true", "ab3 b1 :.prod:ad1"),
    ] {
        let list = registry.get(&format!("/schemas?{query}"));
        let name = |it: &Value| format!("{}{}", it["subject"].as_str().unwrap(), it["version"]);
        assert_eq!(list.as_array().unwrap().iter().map(name).collect::<Vec<_>>().join(" "), expected);
    }
}

#[test]
fn contexts_have_their_own_ids_and_can_be_chosen_by_the_path() {
    let mut registry = Registry::default();
    assert_eq!(registry.register(":.:a", &schema(1)), (1, 1));
    assert_eq!(registry.register(":.prod:a", &schema(2)), (1, 1));
    assert_eq!(registry.ok("POST /contexts/prod/subjects/b/versions", &schema(1))["id"], 2);
    assert_eq!(registry.register(":.prod:c", &schema(2)), (1, 1));
    for (target, subject) in [
        ("/schemas/ids/1", "a"),
        ("/schemas/ids/1?subject=a", "a"),
        ("/schemas/ids/1?subject=:.prod:", ":.prod:a"),
        ("/schemas/ids/2?subject=b", ":.prod:b"),
        ("/schemas/ids/1?subject=c", ":.prod:c"),
        ("/schemas/ids/1?subject=:.:c", "a"),
        ("/schemas/ids/1?subject=b", "a"),
        ("/contexts/.prod/schemas/ids/1", ":.prod:a"),
        ("/contexts/:.prod:/subjects/a/versions/1", ":.prod:a"),
        ("/contexts/.prod/subjects/:.:a/versions/1", "a"),
    ] {
        assert_eq!(registry.get(target)["subject"], subject, "{target}");
    }
    for query in ["", "subject=a", "subject=:.:b"] {
        registry.refuses(40403, &format!("GET /schemas/ids/2?{query}"));
    }
    assert_eq!(registry.get("/contexts/.prod/subjects"), json!([":.prod:a", ":.prod:b", ":.prod:c"]));
    let guid = registry.get("/schemas/ids/1")["guid"].as_str().unwrap().to_owned();
    let ids = json!([{"context": ".", "id": 1}, {"context": ".prod", "id": 2}]);
    assert_eq!(registry.get(&format!("/schemas/guids/{guid}/ids")), ids);
}

#[test]
fn only_what_a_newer_state_could_change_is_a_miss() {
    let mut registry = Registry::default();
    for request in ["GET /schemas/ids/1", "GET /subjects/a/versions", "GET /config/a", "POST /subjects/a"] {
        assert!(registry.send(request, &schema(1)).is_miss(), "{request}");
    }
    let check = "POST /compatibility/subjects/a/versions/latest?verbose=true";
    assert!(registry.send(check, &schema(1)).is_miss());
    registry.register("a", &schema(1));
    assert!(!registry.send(check, &schema(1)).is_miss());
    assert!(registry.send(check, &referrer("R", &[("B", "b", 1)])).is_miss());
    for request in ["GET /nothing", "GET /schemas/ids/x", "GET /subjects"] {
        assert!(!registry.send(request, &Value::Null).is_miss(), "{request}");
    }
}

#[test]
fn serving_threads_get_only_small_lookups_without_parsing() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    let long = "x".repeat(70_000);
    registry.register("b", &json!({"schema": json!({"type": "int", "x": long}).to_string()}));
    registry.register("c", &with(schema(1), &json!({"metadata": {"sensitive": [long]}})));
    registry.register("d", &with(schema(1), &json!({"metadata": {"sensitive": ["x"]}})));
    registry.register(":.prod:e", &schema(1));
    let is_cheap = |target| {
        try_read(&registry.state, &Call::parse("GET", target, Bytes::new()).unwrap(), &context(&AllowAll))
            .is_some()
    };
    assert!(!is_cheap("/schemas/ids/1?subject=e") && is_cheap("/schemas/ids/4?subject=e"));
    assert!(!is_cheap("/schemas/ids/3") && is_cheap("/schemas/ids/4"));
    assert!(is_cheap("/schemas/ids/1?subject=a") && is_cheap("/schemas/ids/9") && is_cheap("/"));
    assert!(
        !is_cheap("/schemas/ids/1?format=resolved") && !is_cheap("/schemas/ids/2") && !is_cheap("/subjects")
    );
}

#[test]
fn nothing_changes_while_another_server_owns_the_topic() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    let context = Context { read_only: true, ..context(&AllowAll) };
    let register = |number| {
        let call = Call::parse("POST", "/subjects/a/versions", schema(number).to_string().into()).unwrap();
        decide(&registry.state, &call, &context)
    };
    assert!(register(1).response.is_success());
    assert!(message_of(42205, &register(2).response).contains("another schema registry"));
    assert!(register(2).records.is_empty());
}

#[test]
fn messages_begin_with_confluents_phrases() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    let (none, string) = (Value::Null, json!({"schema": r#""string""#}));
    for (code, request, body, start) in [
        (40401, "GET /subjects/b/versions", &none, "Subject 'b' not found"),
        (40401, "DELETE /config/b", &none, "Subject 'b' not found"),
        (40402, "GET /subjects/a/versions/2", &none, "Version 2 not found"),
        (40403, "GET /schemas/ids/9", &none, "Schema 9 not found"),
        (40403, "POST /subjects/a", &string, "Schema not found"),
        (
            40901,
            "POST /subjects/a/versions",
            &string,
            "Schema being registered is incompatible with an earlier schema",
        ),
        (42201, "POST /subjects/a", &json!({"schema": "{"}), "Invalid schema"),
        (42201, "POST /subjects/b/versions", &referrer("B", &[("C", "c", 1)]), "Invalid schema"),
        (42202, "GET /subjects/a/versions/x", &none, "The specified version 'x' is not a valid version id"),
        (42203, "PUT /config", &json!({"compatibility": "x"}), "Invalid compatibility level"),
    ] {
        let message = registry.fails(code, request, body);
        assert!(message.starts_with(start), "{request}: {message}");
    }
}

#[test]
fn a_numbered_version_is_found_in_another_context_if_the_default_one_lacks_the_subject() {
    let mut registry = Registry::default();
    registry.register(":.prod:a", &schema(1));
    registry.register(":.prod:a", &schema(2));
    let response = registry.send("GET /subjects/a/versions/2?deleted=true", &Value::Null);
    assert!(body_of(&response)["subject"] == ":.prod:a" && response.is_miss());
    for path in [
        "/subjects/a/versions/3",
        "/subjects/a/versions/latest",
        "/subjects/:.:a/versions/1",
        "/contexts/:.:/subjects/a/versions/1",
    ] {
        registry.refuses(40401, &format!("GET {path}"));
    }
    registry.fails(40401, "POST /subjects/a", &schema(1));
    registry.register("a", &schema(3));
    registry.refuses(40402, "GET /subjects/a/versions/2");
}

#[test]
fn a_converter_finds_the_version_of_a_schema_in_another_context_and_a_producer_does_not() {
    let mut registry = Registry::default();
    let order = referrer("Order", &[("Line", "line", 1)]);
    registry.register(":.east:t", &schema(1));
    registry.register(":.west:line", &referrer("Line", &[]));
    registry.register(":.west:t", &order);
    let look_up = "POST /subjects/t?normalize=false&deleted=true";
    let response = registry.send(look_up, &order);
    assert!(body_of(&response)["subject"] == ":.west:t" && response.is_miss());
    for request in [
        "POST /subjects/t",
        "POST /subjects/:.:t?deleted=true",
        "POST /contexts/.north/subjects/t?deleted=true",
    ] {
        registry.fails(40401, request, &order);
    }
    // The default context wins only if it has the schema.
    registry.register("t", &schema(2));
    assert_eq!(registry.ok(look_up, &schema(1))["subject"], ":.east:t");
    registry.fails(40403, look_up, &schema(3));
    registry.register("t", &schema(1));
    assert_eq!(registry.ok(look_up, &schema(1))["subject"], "t");
}

#[test]
fn a_look_up_does_not_parse_a_large_schema_for_any_number_of_contexts() {
    let mut registry = Registry::default();
    (0..100).for_each(|context| _ = registry.register(&format!(":.c{context}:t"), &schema(1)));
    let look_up = "POST /subjects/t?deleted=true";
    registry.fails(40401, look_up, &schema(2));
    let large = json!({ "schema": record_text(&"R".repeat(900_000), "") });
    registry.fails(42201, look_up, &large);
}
