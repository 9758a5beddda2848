//! Metadata, and the paths that are not served.

use serde_json::json;
use testkit::requests::{topic, with_configs};

use super::harness::{JSON, assert_refused, start};

#[test]
fn topics_partitions_and_brokers_are_described_as_by_confluents_proxy() {
    let (broker, api) = start(&[]);
    broker.client().create_topic(with_configs(topic("t", 2, 1), &[("retention.ms", "123456789")]));
    broker.client().commit_offset("g", "t", 0, 0);
    api.post("/records/t?partition=1", JSON, "1").ok();
    let id = &api.get("/brokers")["brokers"][0];
    let partition = |index| json!({ "partition": index, "leader": id, "replicas": [{ "broker": id, "leader": true, "in_sync": true }] });
    assert_eq!(api.get("/topics"), json!(["t"]));
    assert_eq!(api.get("/topics/t")["configs"]["retention.ms"], "123456789");
    assert_eq!(api.get("/topics/t")["partitions"], json!([partition(0), partition(1)]));
    assert_eq!(api.get("/topics/t/partitions"), json!([partition(0), partition(1)]));
    assert_eq!(api.get("/topics/t/partitions/1"), partition(1));
    assert_eq!(api.get("/topics/t/partitions/1/offsets"), json!({ "beginning_offset": 0, "end_offset": 1 }));
    assert_eq!(api.call("GET", "/topics/t/partitions/2/offsets", "").error().0, 40402);
    assert_eq!(api.call("GET", "/topics/none", "").error().0, 40401);
    assert_eq!(api.get("/topics"), json!(["t"]), "describing creates no topic");
    let cluster = &api.get("/kafka/v3/clusters")["data"][0];
    assert_eq!(api.get(cluster["metadata"]["self"].as_str().unwrap()), *cluster);
}

#[test]
fn other_paths_name_the_alternative() {
    let (_broker, api) = start(&[]);
    assert_refused(&api.post("/consumers/g", JSON, "{}"), 501, "/queues/");
    assert_refused(&api.post("/v3/clusters/c/topics", JSON, "{}"), 501, "ottla commands");
    assert_refused(&api.call("GET", "/nothing", ""), 404, "/openapi.json");
    assert_eq!(api.call("DELETE", "/topics/t", "").header("allow"), Some("POST, GET"));
    assert!(api.get("/openapi.json")["paths"]["/records/{topic}"]["post"].is_object());
}
