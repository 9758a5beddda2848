//! The registry in a cluster whose leaders fail.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::{Value, json};
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::proxy::{Link, UNIDENTIFIED};
use tests::wait;

use super::harness::{Registry, start_cluster};
use super::topic::{SCHEMAS, fixed};

const QUICK_FAILOVER: [&str; 2] = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=300"];
const SUBJECTS: [&str; 2] = ["a", "b"];
/// Registrations between two faults.
const STEP: usize = 15;

/// An acknowledged registration.
#[derive(Clone, Debug)]
struct Registered {
    subject: &'static str,
    version: i64,
    id: i64,
    schema: String,
}

#[derive(Default)]
struct Writers {
    acknowledged: Mutex<Vec<Registered>>,
    /// The writers pause at this number of registrations, which bounds the test's work.
    limit: AtomicUsize,
    next_size: AtomicUsize,
    is_done: AtomicBool,
}

/// Stops the writers when the test ends, even by a panic.
struct Stop<'a>(&'a Writers);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.is_done.store(true, Ordering::SeqCst);
    }
}

impl Writers {
    fn count(&self) -> usize {
        self.acknowledged.lock().unwrap().len()
    }

    fn run(&self, registry: &Registry) {
        while !self.is_done.load(Ordering::SeqCst) {
            if self.count() >= self.limit.load(Ordering::SeqCst) || self.register(registry).is_none() {
                std::thread::sleep(Duration::from_millis(20));
            }
        }
    }

    /// Registers a new schema, and reads it back from the same node. Returns `None` if the node is unavailable.
    fn register(&self, registry: &Registry) -> Option<()> {
        let size = self.next_size.fetch_add(1, Ordering::SeqCst) + 1;
        let (subject, schema) = (SUBJECTS[size % SUBJECTS.len()], fixed(size));
        let call = |method: &str, path: &str, body: &str| -> Option<Value> {
            registry.try_call(method, path, body).ok().filter(|it| it.status < 500).map(|it| it.ok())
        };
        let path = format!("/subjects/{subject}/versions");
        let answer = call("POST", &path, &json!({ "schema": schema }).to_string())?;
        let (version, id) = (answer["version"].as_i64().unwrap(), answer["id"].as_i64().unwrap());
        self.acknowledged.lock().unwrap().push(Registered { subject, version, id, schema });
        // A list cannot miss, so the node does not catch up for it.
        let versions = call("GET", &path, "")?;
        assert!(versions.as_array().unwrap().contains(&json!(version)), "{versions} lacks {version}");
        Some(())
    }

    fn advance(&self) {
        let limit = self.count() + STEP;
        self.limit.store(limit, Ordering::SeqCst);
        wait::until("registrations succeed", || self.count() >= limit);
    }
}

/// Waits until `replicas` replicas of `_schemas` are in sync according to node `by`, and returns the leader.
fn settled_leader(cluster: &Cluster, by: i32, replicas: usize) -> i32 {
    let mut leader = None;
    wait::until("the replicas are in sync", || {
        let partition = cluster.partitions(by, SCHEMAS).pop().filter(|it| it.isr_nodes.len() == replicas);
        leader = partition.map(|it| it.leader_id).filter(|id| *id > 0);
        leader.is_some()
    });
    leader.unwrap()
}

/// Returns the JSON of a GET, which is retried while the registry is unavailable.
fn get_when_available(registry: &Registry, path: &str) -> Value {
    let mut response = None;
    wait::until("the registry is available", || response.insert(registry.call("GET", path, "")).status < 500);
    response.unwrap().ok()
}

#[test]
fn killed_leaders_lose_no_version_and_assign_no_id_twice() {
    let (mut cluster, registries) = start_cluster(3, &QUICK_FAILOVER);
    let none = r#"{"compatibility":"NONE"}"#;
    wait::until("the level is set", || registries[0].call("PUT", "/config", none).status == 200);
    let writers = Writers::default();
    std::thread::scope(|scope| {
        let _stop = Stop(&writers);
        for registry in registries.iter().chain(&registries) {
            scope.spawn(|| writers.run(registry));
        }
        for _ in 0..2 {
            let leader = settled_leader(&cluster, 1, 3);
            let before = writers.count();
            writers.limit.store(usize::MAX, Ordering::SeqCst);
            wait::until("the writers are busy", || writers.count() >= before + STEP);
            cluster.kill(leader);
            writers.advance();
            cluster.restart(leader);
        }
        writers.advance();
    });

    let acknowledged = writers.acknowledged.into_inner().unwrap();
    for (size, registry) in (1_000_000..).zip(&registries) {
        // After its own change, a node has all earlier ones.
        let body = json!({ "schema": fixed(size) }).to_string();
        wait::until("it writes", || registry.call("POST", "/subjects/last/versions", &body).status == 200);
        let all = get_when_available(registry, "/schemas?limit=-1");
        let number = |version: &Value, name: &str| version[name].as_i64().unwrap();
        let all = all.as_array().unwrap();
        let ids: BTreeSet<i64> = all.iter().map(|it| number(it, "id")).collect();
        assert_eq!(ids.len(), all.len(), "every schema is different, and so is its id");
        let stored: BTreeMap<_, _> =
            all.iter().map(|it| ((it["subject"].as_str().unwrap(), number(it, "version")), it)).collect();
        for Registered { subject, version, id, schema } in &acknowledged {
            let found =
                stored.get(&(*subject, *version)).unwrap_or_else(|| panic!("{subject} {version} is lost"));
            assert_eq!((number(found, "id"), found["schema"].as_str()), (*id, Some(schema.as_str())));
        }
        for (subject, version) in stored.keys() {
            assert!(
                *version == 1 || stored.contains_key(&(*subject, version - 1)),
                "a gap before {subject} {version}"
            );
        }
    }
}

#[test]
fn replica_serves_ids_after_a_restart_without_a_leader() {
    let port = free_ports(1);
    let listener = format!("ottla.registry.listener=127.0.0.{{id}}:{port}");
    let mut cluster = Cluster::start_with_separate_roles(2, 1, &[&listener]);
    let [first, second] = [1, 2].map(|id| Registry::at(([127, 0, 0, id], port).into()));

    // A broker that joins later gets a replica.
    cluster.stop(2);
    wait::until("one broker is left", || cluster.live_brokers(1) == 1);
    assert_eq!(first.register("a", &fixed(1)), 1);
    assert_eq!(cluster.partitions(1, SCHEMAS)[0].replica_nodes, [1]);
    cluster.restart(2);
    assert_eq!(get_when_available(&second, "/subjects"), json!(["a"]));
    assert_eq!(settled_leader(&cluster, 1, 2), 1);

    // The fetch of this record tells the follower that the first one is committed.
    assert_eq!(second.register("b", &fixed(2)), 2);
    cluster.stop(2);
    assert_eq!(settled_leader(&cluster, 1, 1), 1);
    assert_eq!(first.register("c", &fixed(3)), 3);
    cluster.stop(1);
    cluster.restart(2);
    assert_eq!(get_when_available(&second, "/schemas/ids/1")["schema"], fixed(1));
    assert!(
        matches!(second.call("GET", "/schemas/ids/3", "").error().0, 50002 | 50004),
        "not 404: the id exists"
    );

    cluster.restart(1);
    assert_eq!(get_when_available(&second, "/schemas/ids/3")["schema"], fixed(3));
}

#[test]
fn deposed_leader_does_not_deny_a_schema_and_commands_avoid_it() {
    let port = free_ports(1);
    let listener = format!("ottla.registry.listener=127.0.0.{{id}}:{port}");
    let cluster = Cluster::start_subject(3, &[&[&*listener][..], &QUICK_FAILOVER].concat(), &[], |_, _| {});
    let registry = |id: i32| Registry::at(([127, 0, 0, u8::try_from(id).unwrap()], port).into());
    let register = |id, subject: &str, size| {
        let (path, body) =
            (format!("/subjects/{subject}/versions"), json!({ "schema": fixed(size) }).to_string());
        wait::until("the schema is registered", || registry(id).call("POST", &path, &body).status == 200);
    };
    register(1, "a", 1);
    let deposed = settled_leader(&cluster, 1, 3);
    let other = deposed % 3 + 1;
    assert_eq!(get_when_available(&registry(deposed), "/subjects"), json!(["a"]));
    let cut = Link { is_cut: true, ..Link::default() };
    for id in cluster.ids() {
        cluster.set_link(deposed, id, cut);
        cluster.set_link(id, deposed, cut);
    }
    cluster.set_link(UNIDENTIFIED, deposed, cut);
    wait::until("it is fenced", || cluster.live_brokers(other) == 2);
    register(other, "b", 2);

    std::thread::scope(|scope| {
        for path in ["/schemas/ids/2", "/subjects/b/versions/1"] {
            let registry = registry(deposed);
            scope.spawn(move || assert!(registry.call("GET", path, "").status >= 500, "{path} exists"));
        }
    });
    assert_eq!(registry(deposed).get("/schemas/ids/1")["schema"], fixed(1));

    wait::until("the majority is asked", || {
        let health = cluster.ottla_via(deposed, &["cluster", "health"]).run();
        health.stdout.contains(&format!("Broker {deposed} is down"))
            && !health.stdout.contains("no active controller")
    });
    cluster.ottla_via(deposed, &["cluster", "quorum"]).succeeds();
    cluster.ottla_via(deposed, &["topic", "create", "orders", "-r", "2"]).succeeds();
}
