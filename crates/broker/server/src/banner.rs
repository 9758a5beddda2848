//! The startup banner, printed once the node accepts connections: a few lines on a terminal, otherwise one
//! JSON line.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;

use logging::output;
use serde::Serialize;

/// Address that the `ottla` commands connect to by default.
const DEFAULT_ADDRESS: &str = "localhost:9092";

/// Contents of the startup banner.
#[derive(Clone, Debug)]
pub(crate) struct ReadyInfo {
    /// Bound `host:port` addresses, starting with the first client listener.
    pub addresses: Vec<String>,
    /// Advertised `host:port` addresses, in the same order.
    pub advertised: Vec<String>,
    /// URL of the metrics endpoint, if enabled.
    pub metrics: Option<String>,
    /// URL of the console, if enabled.
    pub console: Option<String>,
    /// URLs of the services' HTTP endpoints by name; `None` if disabled.
    pub endpoints: BTreeMap<&'static str, Option<String>>,
    pub data_dir: PathBuf,
    pub cluster_id: String,
    pub node_id: i32,
    /// False for a controller-only node.
    pub is_broker: bool,
    /// Such as `fsync on`.
    pub durability: String,
    pub started_in_ms: u64,
}

#[derive(Serialize)]
struct ReadyLine<'a> {
    kafka: &'a str,
    addresses: &'a [String],
    advertised: &'a [String],
    metrics: Option<&'a str>,
    console: Option<&'a str>,
    #[serde(flatten)]
    endpoints: &'a BTreeMap<&'static str, Option<String>>,
    node_id: i32,
    cluster_id: &'a str,
    data_dir: String,
    durability: &'a str,
    version: &'a str,
    started_in_ms: u64,
    pid: u32,
}

/// Announces on stdout that the broker accepts connections.
pub(crate) fn announce_ready(info: &ReadyInfo) {
    if !output::is_terminal() {
        // Tools that start Apache Kafka's image wait for these exact log lines.
        if info.is_broker {
            tracing::info!("The broker has been unfenced. Transitioning from RECOVERY to RUNNING.");
        }
        tracing::info!("[KafkaServer id={}] started", info.node_id);
        tracing::info!("Kafka Server started");
    }
    let text = if output::is_terminal() { banner(info) } else { json_line(info) };
    drop(output::stdout().write_all(text.as_bytes()));
}

pub(crate) fn json_line(info: &ReadyInfo) -> String {
    let line = ReadyLine {
        kafka: info.addresses.first().map_or("", String::as_str),
        addresses: &info.addresses,
        advertised: &info.advertised,
        metrics: info.metrics.as_deref(),
        console: info.console.as_deref(),
        endpoints: &info.endpoints,
        node_id: info.node_id,
        cluster_id: &info.cluster_id,
        data_dir: info.data_dir.to_string_lossy().into_owned(),
        durability: &info.durability,
        version: env!("CARGO_PKG_VERSION"),
        started_in_ms: info.started_in_ms,
        pid: std::process::id(),
    };
    serde_json::to_string(&line).unwrap_or_default() + "\n"
}

fn banner(info: &ReadyInfo) -> String {
    let mut text = format!(
        "ottla {}  node {} · cluster {} · data {} · {}\n",
        env!("CARGO_PKG_VERSION"),
        info.node_id,
        info.cluster_id,
        info.data_dir.display(),
        info.durability
    );
    for (index, address) in info.addresses.iter().enumerate() {
        let advertised = info.advertised.get(index).unwrap_or(address);
        text.push_str(&format!("  kafka      {address:<23} (advertised as {advertised})\n"));
    }
    if let Some(url) = &info.metrics {
        text.push_str(&format!("  metrics    {url}\n"));
    }
    if let Some(url) = &info.console {
        text.push_str(&format!("  console    {url}\n"));
    }
    for (name, url) in info.endpoints.iter().filter_map(|(name, url)| Some((name, url.as_ref()?))) {
        text.push_str(&format!("  {name:<10} {url}\n"));
    }
    text.push_str(&format!(
        "  ready in {} ms                      Ctrl-C to stop, data is kept\n",
        info.started_in_ms
    ));
    let bootstrap = info.advertised.first().or(info.addresses.first()).map_or("", String::as_str);
    let bootstrap = model::shell::quote(bootstrap);
    let brokers =
        if bootstrap == DEFAULT_ADDRESS { String::new() } else { format!(" --brokers {bootstrap}") };
    text.push_str(&format!(
        "\nTry:  ottla topic create orders{brokers}\n      \
         echo hello | ottla produce orders{brokers}\n      \
         ottla consume orders --from start{brokers}\n      \
         kafka-topics.sh --bootstrap-server {bootstrap} --describe\n"
    ));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info() -> ReadyInfo {
        ReadyInfo {
            addresses: vec!["127.0.0.1:9092".to_owned()],
            advertised: vec!["localhost:9092".to_owned()],
            metrics: Some("http://127.0.0.1:9644/metrics".to_owned()),
            console: Some("http://localhost:9645".to_owned()),
            endpoints: [("registry", Some("http://localhost:8081".to_owned())), ("other", None)].into(),
            data_dir: PathBuf::from("./ottla-data"),
            cluster_id: "7Qx".to_owned(),
            node_id: 1,
            is_broker: true,
            durability: "fsync on".to_owned(),
            started_in_ms: 41,
        }
    }

    #[test]
    fn ready_line_is_a_single_json_line() {
        let line = json_line(&info());
        let value: serde_json::Value = serde_json::from_str(line.trim_end()).unwrap();
        assert_eq!(value["kafka"], "127.0.0.1:9092");
        assert_eq!(value["metrics"], "http://127.0.0.1:9644/metrics");
        assert_eq!(value["registry"], "http://localhost:8081");
        assert_eq!(value.get("other"), Some(&serde_json::Value::Null));
        assert_eq!(line.matches('\n').count(), 1);
    }

    #[test]
    fn banner_shows_addresses_and_suggested_commands() {
        let text = banner(&info());
        assert!(text.contains("kafka      127.0.0.1:9092"), "{text}");
        assert!(text.contains("metrics    http://127.0.0.1:9644/metrics"), "{text}");
        assert!(text.contains("console    http://localhost:9645"), "{text}");
        assert!(text.contains("registry   http://localhost:8081") && !text.contains("other"), "{text}");
        assert!(text.contains("--bootstrap-server localhost:9092"), "{text}");
    }
}
