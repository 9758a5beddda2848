//! Random histories, with compaction and restarts.

use std::collections::HashMap;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

const SUBJECTS: [&str; 5] = ["a", "b", "c", ":.x:a", ":.x:b"];

/// Returns everything that clients can observe.
fn contents(registry: &mut Registry) -> Vec<Response> {
    let mut targets = vec!["/schemas?deleted=true&subjectPrefix=:*:".to_owned(), "/contexts".to_owned()];
    for scope in SUBJECTS.into_iter().chain(["", ":.x:"]) {
        targets.extend([format!("/config/{scope}"), format!("/mode/{scope}")]);
        targets.push(format!("/subjects/{scope}/versions/latest/referencedby"));
    }
    for id in 1..12 {
        targets.extend(
            ["", ":.x:"].map(|context| format!("/schemas/ids/{id}?fetchMaxId=true&subject={context}")),
        );
    }
    targets.iter().map(|target| registry.send(&format!("GET {target}"), &Value::Null)).collect()
}

fn random_change(random: &mut StdRng, subject: &str) -> (String, Value) {
    let version = random.random_range(1..5);
    let permanent = random.random_bool(0.6);
    let scope = [subject, subject, "", ":.x:"][random.random_range(0..4)];
    let mut body = schema(random.random_range(0..6));
    if random.random_bool(0.15) {
        body["references"] = json!([{"name": "Other", "subject": "other", "version": 1}]);
    }
    match random.random_range(0..20) {
        0..8 => (format!("POST /subjects/{subject}/versions"), body),
        8..12 => (format!("DELETE /subjects/{subject}/versions/{version}?permanent={permanent}"), body),
        12..16 => (format!("DELETE /subjects/{subject}?permanent={permanent}"), body),
        16 => (
            format!("PUT /config/{scope}"),
            json!({"compatibility": if permanent { "FULL" } else { "NONE" }}),
        ),
        17 => (format!("PUT /mode/{scope}"), json!({"mode": if permanent { "READWRITE" } else { "IMPORT" }})),
        18 => (format!("DELETE /config/{scope}"), body),
        _ => (format!("DELETE /mode/{scope}?recursive=true"), body),
    }
}

/// Rewrites the keys of a log as Karapace spells them, and drops the records that only Ottla writes.
fn as_foreign(registry: &Registry) -> Registry {
    let mut foreign = Registry::default();
    for (_, record) in &registry.log {
        let key: Value = serde_json::from_slice(&record.key).unwrap();
        if key["keytype"] != "NOOP" {
            foreign.append(Record { key: key.to_string().into(), value: record.value.clone() });
        }
    }
    foreign.repair();
    foreign
}

#[test]
fn compaction_and_replay_preserve_the_state_and_ids_stay_unique() {
    let mut registered = 0;
    for seed in 0..12 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut registry = Registry::default();
        registry.register("other", &referrer("Other", &[]));
        let mut guids = HashMap::new();
        for step in 0..200 {
            let subject = SUBJECTS[random.random_range(0..SUBJECTS.len())];
            let (request, body) = random_change(&mut random, subject);
            let before =
                registry.send(&format!("GET /subjects/{subject}/versions?deleted=true"), &Value::Null);
            let end_offset = registry.end_offset;
            let response = registry.send(&request, &body);
            assert!(response.status < 500, "seed {seed}: {request}");
            if request.starts_with("POST") && registry.end_offset > end_offset {
                let new = body_of(&response);
                let highest = body_of(&before).as_array().and_then(|it| it.last()?.as_i64()).unwrap_or(0);
                assert_eq!(new["version"], highest + 1, "seed {seed}");
                let id = (subject.starts_with(':'), new["id"].as_i64().unwrap());
                assert_eq!(
                    *guids.entry(id).or_insert_with(|| new["guid"].clone()),
                    new["guid"],
                    "seed {seed}"
                );
                registered += 1;
            }
            if step == 39 && seed % 2 == 0 {
                registry = as_foreign(&registry);
            } else if step > 39 && step % 20 == 0 {
                let mut restarted = registry.restarted(random.random_range(0..registry.log.len() * 2));
                assert_eq!(contents(&mut restarted), contents(&mut registry), "seed {seed}, step {step}");
                assert_eq!(restarted.state.counts(), registry.state.counts(), "seed {seed}, step {step}");
                registry = restarted;
            }
        }
    }
    assert!(registered > 300, "the histories exercise too little: {registered}");
}
