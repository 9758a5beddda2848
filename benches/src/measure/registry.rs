//! The schema registry: look-ups by id, and loading `_schemas` after a restart.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use serde_json::json;

use super::memory::settle;
use crate::admin::{self, Durability, Topic};
use crate::connection::{Connection, read_i16};
use crate::floor::Mode;
use crate::http::HttpConnection;
use crate::server::{FloorServer, OttlaServer, System, connect_within};
use crate::{batch, clock, frame, proc_stat};

const TOPIC: &str = "_schemas";
const CONNECTIONS: u64 = 16;
/// The number of different schemas that are looked up.
const LOOKUP_IDS: u64 = 1_000;
const VERSIONS_PER_SUBJECT: u64 = 10;
const RECORDS_PER_BATCH: usize = 500;

/// The cost of loading `_schemas`.
#[derive(Clone, Copy, Debug)]
pub struct LoadReport {
    /// From the start of the process until the response.
    pub duration: Duration,
    /// Anonymous memory beyond that of an empty broker.
    pub memory_bytes: u64,
    /// Total size of the schemas' texts.
    pub text_bytes: u64,
}

/// Returns the server's CPU time per look-up, in microseconds.
///
/// # Errors
/// When the server does not start, or a request fails.
pub fn schema_lookups(system: System, requests: u64) -> anyhow::Result<f64> {
    let measure = |address, pid| {
        look_up(address, requests / 16)?;
        let before = proc_stat::cpu_time(pid)?;
        let sent = look_up(address, requests)?;
        Ok(proc_stat::cpu_time(pid)?.saturating_sub(before).as_secs_f64() * 1e6 / sent as f64)
    };
    if system == System::Floor {
        let floor = FloorServer::start(Mode::Http)?;
        return measure(floor.address(), floor.pid());
    }
    let (server, registry) = OttlaServer::start_with_registry(system)?;
    fill(server.address(), LOOKUP_IDS)?;
    measure(registry, server.pid())
}

/// Restarts a broker whose `_schemas` has `versions` different schemas, and requests the last one.
///
/// # Errors
/// When the broker does not start, or does not have the schema.
pub fn schema_load(system: System, versions: u64) -> anyhow::Result<LoadReport> {
    let (mut server, registry) = OttlaServer::start_with_registry(system)?;
    let before = proc_stat::memory(server.pid())?.anonymous_kib;
    let text_bytes = fill(server.address(), versions)?;
    settle(server.pid())?;
    server.kill_and_restart()?;
    connect_within(registry, Duration::from_secs(60))?;
    let response = HttpConnection::open(registry)?.call("GET", &format!("/schemas/ids/{versions}"), "")?;
    let duration = clock::now() - server.started();
    ensure!(response.contains(&format!("Event{versions}")), "wrong schema: {response}");
    settle(server.pid())?;
    let memory_bytes = proc_stat::memory(server.pid())?.anonymous_kib.saturating_sub(before) << 10;
    Ok(LoadReport { duration, memory_bytes, text_bytes })
}

/// Sends about `requests` look-ups, and returns their exact number.
fn look_up(address: SocketAddr, requests: u64) -> anyhow::Result<u64> {
    let each = requests / CONNECTIONS;
    let client = move || {
        let mut connection = HttpConnection::open(address)?;
        (0..each).try_for_each(|request| {
            connection.call("GET", &format!("/schemas/ids/{}", 1 + request % LOOKUP_IDS), "").map(drop)
        })
    };
    let clients: Vec<_> = (0..CONNECTIONS).map(|_| std::thread::spawn(client)).collect();
    for client in clients {
        client.join().map_err(|_| anyhow!("a client panicked"))??;
    }
    Ok(each * CONNECTIONS)
}

/// Writes schemas with the ids 1 to `versions` to `_schemas`, as another registry would have. Returns the size of their texts.
fn fill(broker: SocketAddr, versions: u64) -> anyhow::Result<u64> {
    let configs = vec![("cleanup.policy", "compact".to_owned())];
    admin::create_topic(broker, &Topic { configs, ..Topic::new(TOPIC, 1, Durability::Flushed) })?;
    let mut text_bytes = 0;
    let record = |id| {
        let (subject, version) =
            (format!("topic-{}-value", id / VERSIONS_PER_SUBJECT), 1 + id % VERSIONS_PER_SUBJECT);
        let text = avro_schema(id);
        text_bytes += text.len() as u64;
        let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#);
        let value =
            json!({ "subject": subject, "version": version, "id": id, "schema": text, "deleted": false });
        (key, value.to_string())
    };
    let records: Vec<(String, String)> = (1..=versions).map(record).collect();
    let mut connection = Connection::open(broker)?;
    for records in records.chunks(RECORDS_PER_BATCH) {
        let records = records.iter().map(|(key, value)| (Some(key.as_bytes()), value.as_bytes()));
        connection.send(&frame::produce(TOPIC, -1, &batch::of(records, clock::unix_ms()).bytes)?.bytes)?;
        let code = read_i16(connection.receive()?, frame::produce_error_at(TOPIC)?);
        ensure!(code == 0, "failed to produce to {TOPIC}: error {code}");
    }
    Ok(text_bytes)
}

/// Returns a record schema of about 700 bytes.
fn avro_schema(id: u64) -> String {
    let field = |number| format!(r#"{{"name":"field_{number}","type":["null","string"],"default":null}}"#);
    let fields: Vec<String> = (0..11).map(field).collect();
    format!(r#"{{"type":"record","name":"Event{id}","namespace":"bench","fields":[{}]}}"#, fields.join(","))
}
