//! Soft and permanent deletion.

use super::*;

#[test]
fn a_version_is_hidden_first_and_removed_second() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    registry.register("a", &schema(2));
    registry.refuses(40401, "DELETE /subjects/b/versions/1");
    registry.refuses(40402, "DELETE /subjects/a/versions/3");
    registry.refuses(40407, "DELETE /subjects/a/versions/2?permanent=true");
    assert_eq!(registry.delete("/subjects/a/versions/latest"), 2);
    registry.refuses(40406, "DELETE /subjects/a/versions/2");
    registry.refuses(40402, "GET /subjects/a/versions/2");
    registry.fails(40403, "POST /subjects/a", &schema(2));
    assert_eq!(registry.ok("POST /subjects/a?deleted=true", &schema(2))["deleted"], true);
    assert_eq!(registry.get("/subjects/a/versions/2?deleted=true")["deleted"], true);
    assert_eq!(registry.get("/subjects/a/versions/latest?deleted=true")["version"], 1);
    assert_eq!(registry.get("/schemas/ids/2")["deleted"], true);
    let counts = registry.state.counts();
    assert_eq!((counts.subjects, counts.versions, counts.deleted_versions, counts.schemas), (1, 1, 1, 2));
    assert_eq!(registry.delete("/subjects/a/versions/latest?permanent=true"), 2);
    registry.refuses(40403, "GET /schemas/ids/2");
}

#[test]
fn a_subject_takes_its_settings_with_it_and_starts_again_at_one() {
    for target in ["/subjects/a", "/subjects/a/versions/1"] {
        let mut registry = Registry::default();
        registry.register("a", &schema(1));
        registry.ok("PUT /config/a", &json!({"compatibility": "FULL"}));
        registry.set_mode("/a", "READWRITE");
        registry.refuses(40405, "DELETE /subjects/a?permanent=true");
        registry.delete(target);
        registry.refuses(40404, "DELETE /subjects/a");
        registry.refuses(40401, "GET /subjects/a/versions");
        registry.get("/config/a");
        registry.delete(&format!("{target}?permanent=true"));
        registry.refuses(40401, "DELETE /subjects/a");
        registry.refuses(40408, "GET /config/a");
        registry.refuses(40409, "GET /mode/a");
        assert_eq!(registry.state.counts(), crate::Counts::default());
        assert_eq!(registry.register("a", &schema(1)), (2, 1));
    }
}

#[test]
fn registering_a_soft_deleted_schema_replaces_its_version_unless_it_is_referenced() {
    let mut registry = Registry::default();
    let target = referrer("A", &[]);
    registry.register("a", &target);
    assert_eq!(registry.delete("/subjects/a"), json!([1]));
    assert_eq!(registry.register("a", &target), (1, 2));
    assert_eq!(registry.get("/subjects/a/versions?deleted=true"), json!([2]));
    registry.delete("/subjects/a");
    registry.register("b", &referrer("B", &[("A", "a", 2)]));
    assert_eq!(registry.register("a", &target), (1, 3));
    assert_eq!(registry.get("/subjects/a/versions?deleted=true"), json!([2, 3]));
}

#[test]
fn an_id_is_not_reused_after_deletion_compaction_and_a_restart() {
    for subject in ["a", ":.prod:a"] {
        let mut registry = Registry::default();
        registry.register(subject, &schema(1));
        registry.purge(&format!("/subjects/{subject}"));
        registry.send("DELETE /contexts/.prod", &Value::Null);
        assert_eq!(registry.compacted().register(subject, &schema(2)), (2, 1));
    }
}

#[test]
fn only_an_empty_context_is_deleted() {
    let mut registry = Registry::default();
    registry.register(":.prod:a", &schema(1));
    registry.delete("/subjects/:.prod:a");
    registry.refuses(42211, "DELETE /contexts/.prod");
    registry.delete("/subjects/:.prod:a?permanent=true");
    assert_eq!(registry.get("/contexts"), json!([".", ".prod"]));
    assert_eq!(registry.send("DELETE /contexts/.prod", &Value::Null).status, 204);
    assert_eq!(registry.get("/contexts"), json!(["."]));
}

#[test]
fn an_id_names_a_live_version_and_otherwise_the_newest() {
    let mut registry = Registry::default();
    let named = |registry: &mut Registry, query: &str| {
        let found = registry.get(&format!("/schemas/ids/1{query}"));
        json!([found["subject"], found["version"], found["deleted"]])
    };
    // A soft-deleted version outlasts a new registration of its schema only if something refers to it.
    for number in [1, 2] {
        registry.register("a", &schema(1));
        registry.register("user", &referrer("User", &[("R", "a", number)]));
        registry.delete("/subjects/user");
        registry.delete("/subjects/a");
    }
    assert_eq!(named(&mut registry, ""), json!(["a", 2, true]));
    registry.register("b", &schema(1));
    assert_eq!(named(&mut registry, ""), json!(["b", 1, false]));
    assert_eq!(named(&mut registry, "?subject=a"), json!(["a", 2, true]));
    let guid = registry.get("/schemas/ids/1")["guid"].as_str().unwrap().to_owned();
    assert_eq!(registry.get(&format!("/schemas/guids/{guid}"))["deleted"], false);

    assert_eq!(registry.register("a", &schema(1)), (1, 3));
    for mut registry in [registry.compacted(), registry] {
        for query in ["", "?subject=a"] {
            assert_eq!(named(&mut registry, query), json!(["a", 3, false]));
        }
        let all = [("a", 1), ("a", 2), ("a", 3), ("b", 1)];
        let all = all.map(|(subject, version)| json!({"subject": subject, "version": version}));
        assert_eq!(registry.get("/schemas/ids/1/versions?deleted=true"), json!(all));
    }
}
