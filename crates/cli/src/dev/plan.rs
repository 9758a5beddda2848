//! The layout of a development cluster: its nodes, their ports and their settings.
//!
//! Ports are chosen when the directory is created and saved in its `dev.json`, because the nodes address each
//! other by port.

use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};

use config::{Config, Sources, keys};
use logging::output::complain;
use platform::port_holder;
use serde::{Deserialize, Serialize};

use crate::storage::format::format;
use crate::storage::format_options::FormatOptions;

const FILE: &str = "dev.json";
const PORT_DEFAULT: u16 = 9092;
const CONTROLLER_PORT_OFFSET: u16 = 100;
const METRICS_PORT_OFFSET: u16 = 200;
const REGISTRY_PORT_OFFSET: u16 = 300;
const REGISTRY_PORT_DEFAULT: u16 = 8081;
const REST_PORT_OFFSET: u16 = 400;
const REST_PORT_DEFAULT: u16 = 8082;
/// Below the ports that the system assigns. Another socket could get one of those while its node is not running.
const FREE_PORTS: std::ops::Range<u16> = 10_000..20_000;
const FREE_PORT_ATTEMPTS: usize = 100;

/// The cluster stored in one directory.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) dir: PathBuf,
    pub(super) nodes: Vec<Node>,
    overrides: Vec<String>,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) id: u16,
    ports: Ports,
    /// The port of the HTTP API in this run.
    rest_port: u16,
    pub(super) dir: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Ports {
    kafka: u16,
    controller: u16,
    metrics: u16,
    /// 0 in the file of a release without a schema registry.
    #[serde(default)]
    registry: u16,
}

impl Node {
    pub(super) fn address(&self) -> String {
        format!("localhost:{}", self.ports.kafka)
    }

    pub(super) fn metrics_url(&self) -> String {
        format!("http://localhost:{}/metrics", self.ports.metrics)
    }
}

impl Plan {
    /// Loads or chooses the ports, and formats all nodes with the same cluster ID.
    pub(super) fn make(
        count: u16,
        port: Option<u16>,
        dir: &Path,
        overrides: &[String],
    ) -> Result<Self, String> {
        let ports = load_or_choose_ports(count, port, dir)?;
        let nodes = (1u16..).zip(ports).map(|(id, ports)| {
            let dir = dir.join(format!("node-{id}"));
            Node { id, ports, rest_port: 0, dir }
        });
        let mut plan = Self { dir: dir.to_owned(), nodes: nodes.collect(), overrides: overrides.to_vec() };
        plan.check_ports()?;
        if count > 1 && !plan.has_table_storage() {
            let url = create_table_storage(&dir.join("tables"))?;
            plan.overrides.push(format!("{}={url}", keys::OTTLA_TABLE_STORAGE));
        }
        plan.place_http_listeners()
            .map_err(|error| format!("failed to find a port for an HTTP listener: {error}"))?;
        plan.format_directories()?;
        Ok(plan)
    }

    /// Returns the bootstrap list of all brokers.
    pub(super) fn bootstrap(&self) -> String {
        self.nodes.iter().map(Node::address).collect::<Vec<_>>().join(",")
    }

    /// Returns the command-line arguments for a node's process.
    pub(super) fn arguments(&self, node: &Node) -> Vec<String> {
        let mut arguments = vec!["serve".to_owned(), "--stop-with-stdin".to_owned()];
        arguments.extend(["--data-dir".to_owned(), node.dir.to_string_lossy().into_owned()]);
        for pair in self.settings(node) {
            arguments.extend(["--override".to_owned(), pair]);
        }
        arguments
    }

    /// Returns a node's settings. The user's overrides come last and so take precedence.
    fn settings(&self, node: &Node) -> Vec<String> {
        let Ports { kafka, controller, metrics, registry } = node.ports;
        let mut settings = vec![
            format!("node.id={}", node.id),
            format!("advertised.listeners=PLAINTEXT://localhost:{kafka}"),
            format!("ottla.metrics.listener=localhost:{metrics}"),
            format!("ottla.registry.listener=localhost:{registry}"),
            format!("ottla.rest.listener=localhost:{}", node.rest_port),
            "ottla.console.listener=127.0.0.1:0".to_owned(),
        ];
        if self.nodes.len() == 1 {
            settings.push(format!("listeners=PLAINTEXT://localhost:{kafka}"));
        } else {
            let voter = |node: &Node| format!("{}@localhost:{}", node.id, node.ports.controller);
            let voters: Vec<String> = self.nodes.iter().map(voter).collect();
            settings.extend([
                "process.roles=broker,controller".to_owned(),
                format!("controller.quorum.voters={}", voters.join(",")),
                "controller.listener.names=CONTROLLER".to_owned(),
                format!("listeners=PLAINTEXT://localhost:{kafka},CONTROLLER://localhost:{controller}"),
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".to_owned(),
                format!("default.replication.factor={}", self.nodes.len().min(3)),
            ]);
        }
        if self.nodes.len() >= 3 {
            settings.push("min.insync.replicas=2".to_owned());
        }
        settings.extend(self.overrides.iter().cloned());
        settings
    }

    /// Returns whether the user has set this key.
    pub(super) fn is_overridden(&self, key: &str) -> bool {
        self.overrides.iter().any(|pair| pair.split('=').next().map(str::trim) == Some(key))
    }

    /// Returns whether the user has chosen a store for tables, by an override or in the environment that the nodes inherit.
    fn has_table_storage(&self) -> bool {
        let sources = Sources {
            file: std::env::var_os("OTTLA_CONFIG").map(PathBuf::from),
            environment: crate::environment(),
            overrides: self.overrides.clone(),
            ..Sources::default()
        };
        Config::load_values(&sources).is_ok_and(|config| config.is_set(keys::OTTLA_TABLE_STORAGE))
    }

    fn check_ports(&self) -> Result<(), String> {
        for node in &self.nodes {
            let Ports { kafka, controller, metrics, .. } = node.ports;
            for port in [kafka, controller, metrics] {
                if TcpListener::bind(("localhost", port)).is_err() {
                    let holder =
                        port_holder::find(port).map_or(String::new(), |holder| format!(" by {holder}"));
                    return Err(format!(
                        "port {port} is in use{holder}; choose other ports with --port and another --data-dir"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Moves each registry and HTTP API whose port is in use to a free one, for this run only. Flink, other registries and
    /// proxies use 8081 and 8082 too, and that must not keep the cluster from starting.
    fn place_http_listeners(&mut self) -> std::io::Result<()> {
        let has_own_registry = self.is_overridden(keys::OTTLA_REGISTRY_LISTENER);
        let has_own_rest = self.is_overridden(keys::OTTLA_REST_LISTENER);
        let has_override_with =
            |port: u16| self.overrides.iter().any(|pair| pair.ends_with(&format!(":{port}")));
        let rest_ports = self.nodes.iter().map(|node| rest_port(node.ports.kafka));
        let rest_ports: Vec<u16> =
            rest_ports.map(|port| if has_override_with(port) { 0 } else { port }).collect();
        // Keep the ports bound until the last is chosen, so that no free port is one that a node needs.
        let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        let others =
            self.nodes.iter().flat_map(|node| [node.ports.kafka, node.ports.controller, node.ports.metrics]);
        let mut held: Vec<TcpListener> = others.flat_map(bind).collect();
        let mut place = |id: u16, served: &str, wanted: u16| -> std::io::Result<u16> {
            let listener = bind(wanted).or_else(|_| bind(0))?;
            let port = listener.local_addr()?.port();
            if wanted != 0 && port != wanted {
                complain(&format!(
                    "warning: port {wanted} is in use; node {id} serves the {served} on port {port}"
                ));
            }
            held.push(listener);
            Ok(port)
        };
        for Node { id, ports, .. } in self.nodes.iter_mut().filter(|_| !has_own_registry) {
            let wanted = if ports.registry == 0 { registry_port(ports.kafka) } else { ports.registry };
            ports.registry = place(*id, "schema registry", wanted)?;
        }
        for (node, wanted) in self.nodes.iter_mut().zip(rest_ports).filter(|_| !has_own_rest) {
            node.rest_port = place(node.id, "HTTP API", wanted)?;
        }
        Ok(())
    }

    /// Formats new nodes with the cluster ID of the existing ones.
    fn format_directories(&self) -> Result<(), String> {
        let mut cluster_id = None;
        for node in &self.nodes {
            let sources = Sources {
                overrides: self.settings(node),
                data_dir: Some(node.dir.clone()),
                ..Sources::default()
            };
            let config = Config::load(&sources).map_err(|errors| errors.to_string())?;
            let format_options = FormatOptions {
                cluster_id: cluster_id.clone(),
                ignore_formatted: true,
                ..FormatOptions::default()
            };
            format(&config, &format_options)?;
            let path = node.dir.join(storage::meta_properties::META_PROPERTIES);
            let fs = storage::fs::RealFs::default();
            let known = storage::meta_properties::MetaProperties::load(&fs, &path);
            cluster_id = known.map_err(|error| error.to_string())?.map(|known| known.cluster_id);
        }
        Ok(())
    }
}

/// Creates the directory in which all nodes keep tables, and returns its URL.
fn create_table_storage(dir: &Path) -> Result<String, String> {
    let created = storage::fs::access::create_dir_all(dir)
        .and_then(|()| storage::fs::access::restrict_root(dir, |_| true))
        .and_then(|_| dir.canonicalize());
    let dir = created.map_err(|error| format!("failed to create {}: {error}", dir.display()))?;
    let url =
        url::Url::from_file_path(&dir).map_err(|()| format!("{} is not an absolute path", dir.display()))?;
    Ok(url.into())
}

/// Returns the ports that are saved in the directory, after choosing and saving them if it is new.
fn load_or_choose_ports(count: u16, port: Option<u16>, dir: &Path) -> Result<Vec<Ports>, String> {
    let failed = |error: std::io::Error| format!("{}: {error}", dir.display());
    std::fs::create_dir_all(dir).map_err(failed)?;
    let path = dir.join(FILE);
    let ports: Vec<Ports> = match config::read_text(&path) {
        Ok(text) => serde_json::from_str(&text).map_err(|error| format!("{}: {error}", path.display()))?,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            let ports = choose_ports(count, port.unwrap_or(PORT_DEFAULT)).map_err(failed)?;
            let text = serde_json::to_string(&ports).unwrap_or_default();
            std::fs::write(&path, text).map_err(failed)?;
            ports
        }
        Err(error) => return Err(failed(error)),
    };
    check_saved_ports(&ports, count, port, dir)?;
    Ok(ports)
}

/// Checks that the requested node count and port match those saved in the directory.
fn check_saved_ports(ports: &[Ports], count: u16, port: Option<u16>, dir: &Path) -> Result<(), String> {
    let first = ports.first().map_or(0, |ports| ports.kafka);
    if ports.len() != usize::from(count) {
        return Err(format!(
            "{} holds a cluster of {} nodes; pass -n {}, or use another --data-dir",
            dir.display(),
            ports.len(),
            ports.len()
        ));
    }
    match port.filter(|port| *port != 0 && *port != first) {
        Some(port) => Err(format!(
            "{} holds a cluster whose first port is {first}, not {port}; use another --data-dir",
            dir.display()
        )),
        None => Ok(()),
    }
}

/// Only the default broker gets the registry's usual port. The next two belong to the HTTP API and Kafka Connect.
fn registry_port(kafka: u16) -> u16 {
    if kafka == PORT_DEFAULT { REGISTRY_PORT_DEFAULT } else { kafka.saturating_add(REGISTRY_PORT_OFFSET) }
}

fn rest_port(kafka: u16) -> u16 {
    if kafka == PORT_DEFAULT { REST_PORT_DEFAULT } else { kafka.saturating_add(REST_PORT_OFFSET) }
}

fn choose_ports(count: u16, first: u16) -> std::io::Result<Vec<Ports>> {
    if first != 0 {
        let of = |index: u16| {
            let kafka = first.saturating_add(index);
            let controller = kafka.saturating_add(CONTROLLER_PORT_OFFSET);
            Ports {
                kafka,
                controller,
                metrics: kafka.saturating_add(METRICS_PORT_OFFSET),
                registry: registry_port(kafka),
            }
        };
        return Ok((0..count).map(of).collect());
    }
    // Keep all listeners open until the last port is chosen, so that the ports are distinct.
    let mut held = Vec::new();
    let mut free = || -> std::io::Result<u16> {
        let random = |_| TcpListener::bind((Ipv4Addr::LOCALHOST, rand::random_range(FREE_PORTS))).ok();
        let listener =
            (0..FREE_PORT_ATTEMPTS).find_map(random).map_or_else(|| TcpListener::bind("localhost:0"), Ok)?;
        let port = listener.local_addr()?.port();
        held.push(listener);
        Ok(port)
    };
    (0..count)
        .map(|_| Ok(Ports { kafka: free()?, controller: free()?, metrics: free()?, registry: free()? }))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_consecutive_and_saved_in_the_directory() {
        let dir = tempfile::tempdir().unwrap();
        let ports = choose_ports(3, 9092).unwrap();
        assert_eq!(ports[2], Ports { kafka: 9094, controller: 9194, metrics: 9294, registry: 9394 });
        assert_eq!(ports[0].registry, 8081);
        let load = |count, port| load_or_choose_ports(count, port, dir.path());
        assert_eq!(load(1, Some(0)).unwrap(), load(1, None).unwrap());
        assert!(load(2, None).unwrap_err().contains("holds a cluster of 1 nodes"));
        assert!(load(1, Some(1)).unwrap_err().contains("first port"));
    }

    #[test]
    fn a_kafka_port_that_is_in_use_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let taken = TcpListener::bind("localhost:0").unwrap();
        let port = taken.local_addr().unwrap().port();
        let error = Plan::make(1, Some(port), dir.path(), &[]).unwrap_err();
        assert!(error.starts_with(&format!("port {port} is in use")), "{error}");
    }

    #[test]
    fn a_registry_whose_port_is_in_use_moves() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = taken.local_addr().unwrap().port();
        // An older file has no registry port.
        let older = format!(r#"{{"kafka":{},"controller":0,"metrics":0}}"#, port - REGISTRY_PORT_OFFSET);
        let node =
            Node { id: 1, ports: serde_json::from_str(&older).unwrap(), rest_port: 0, dir: "/d".into() };
        let mut plan = Plan { dir: "/d".into(), nodes: vec![node], overrides: Vec::new() };
        plan.place_http_listeners().unwrap();
        assert!(![0, port].contains(&plan.nodes[0].ports.registry));
    }

    #[test]
    fn nodes_list_all_voters_and_user_overrides_win() {
        let ports = choose_ports(3, 9092).unwrap();
        let nodes = (1u16..).zip(ports).map(|(id, ports)| Node { id, ports, rest_port: 0, dir: "/d".into() });
        let plan = Plan { dir: "/d".into(), nodes: nodes.collect(), overrides: vec!["a=b".to_owned()] };
        assert_eq!(plan.bootstrap(), "localhost:9092,localhost:9093,localhost:9094");
        let arguments = plan.arguments(&plan.nodes[1]);
        let voters = "controller.quorum.voters=1@localhost:9192,2@localhost:9193,3@localhost:9194";
        for expected in ["node.id=2", "default.replication.factor=3", "min.insync.replicas=2", voters] {
            assert!(arguments.iter().any(|argument| argument == expected), "{expected}: {arguments:?}");
        }
        assert_eq!(arguments.last().map(String::as_str), Some("a=b"));
    }
}
