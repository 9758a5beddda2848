//! A metadata quorum and brokers as child processes, each on free loopback ports and in its own directory.
//!
//! The nodes run Ottla, except with [`Cluster::start_apache`], and with [`Cluster::start_subject`] if `SUBJECT=kafka` is set.

mod apache;
mod maintenance;
mod metadata;
mod probes;

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tempfile::TempDir;
use testkit::wait::DEADLINE;
use testkit::{Client, RawClient};

use crate::broker_process::binary;
use crate::certificates::Certificates;
use crate::ports::free_ports;
use crate::proxy::{Link, Proxy};
use crate::tool::{Tool, signal};
use crate::wait;

/// A cluster of nodes that are numbered from 1. All are killed when it is dropped.
#[derive(Debug)]
pub struct Cluster {
    dir: TempDir,
    nodes: Vec<Node>,
    overrides: Vec<String>,
    /// Whether the voters come from the quorum's log rather than the configuration.
    is_dynamic: bool,
    is_apache: bool,
    /// Environment variables for every node. `{id}` is replaced with the node ID.
    environment: Vec<(String, String)>,
    /// The JSON line that each node printed when it was last ready.
    ready_lines: Arc<Mutex<HashMap<i32, String>>>,
}

#[derive(Debug)]
struct Node {
    id: i32,
    /// `process.roles`
    roles: &'static str,
    broker: SocketAddr,
    controller: SocketAddr,
    /// The proxies through which other nodes reach this one, if any.
    proxies: Option<Proxies>,
    child: Option<Child>,
}

/// Proxies in front of a node's inter-node listeners.
#[derive(Debug)]
struct Proxies {
    /// The inter-broker listener.
    internal: SocketAddr,
    internal_proxy: Proxy,
    controller_proxy: Proxy,
}

impl Cluster {
    /// Starts `count` combined broker and controller nodes and waits until all are ready. `overrides` are
    /// `key=value` pairs in which `{id}` is replaced with the node ID.
    ///
    /// # Panics
    /// When a node does not come up. The message includes its log.
    #[must_use]
    pub fn start(count: usize, overrides: &[&str]) -> Self {
        Self::start_as(&vec![COMBINED; count], overrides)
    }

    /// Like [`Self::start`], but runs Apache Kafka.
    ///
    /// # Panics
    /// As [`Self::start`].
    #[must_use]
    pub fn start_apache(count: usize, overrides: &[&str]) -> Self {
        let mut cluster = Self::prepared(&vec![COMBINED; count], overrides);
        cluster.is_apache = true;
        cluster.started()
    }

    /// Starts separate brokers and controllers. The brokers get the lower IDs.
    ///
    /// # Panics
    /// As [`Self::start`].
    #[must_use]
    pub fn start_with_separate_roles(brokers: usize, controllers: usize, overrides: &[&str]) -> Self {
        Self::start_as(&[vec![BROKER; brokers], vec![CONTROLLER; controllers]].concat(), overrides)
    }

    /// Like [`Self::start`], but runs the program that `SUBJECT` names, with links between the nodes that
    /// [`Self::set_link`] can cut. `environment` is set on every node, with `{id}` replaced by the node ID.
    /// `prepare` is called with each node's data directory before the start.
    ///
    /// # Panics
    /// As [`Self::start`].
    #[must_use]
    pub fn start_subject(
        count: usize,
        overrides: &[&str],
        environment: &[(&str, &str)],
        mut prepare: impl FnMut(i32, &Path),
    ) -> Self {
        let mut cluster = Self::prepared(&vec![COMBINED; count], overrides);
        cluster.is_apache = std::env::var("SUBJECT").is_ok_and(|subject| subject == "kafka");
        cluster.environment =
            environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        for id in cluster.ids() {
            prepare(id, &cluster.data_dir(id));
        }
        for (node, internal) in cluster.nodes.iter_mut().zip(free_addresses(count)) {
            let (internal_proxy, controller_proxy) = (Proxy::start(internal), Proxy::start(node.controller));
            node.proxies = Some(Proxies { internal, internal_proxy, controller_proxy });
        }
        cluster.started()
    }

    /// Sets the behaviour of the links from one node to another. Has no effect on a cluster without proxies.
    pub fn set_link(&self, from: i32, to: i32, link: Link) {
        if let Some(proxies) = &self.node(to).proxies {
            proxies.internal_proxy.set(from, link);
            proxies.controller_proxy.set(from, link);
        }
    }

    /// Like [`Self::set_link`], but leaves the link to the controller listener as it is.
    pub fn set_replication_link(&self, from: i32, to: i32, link: Link) {
        if let Some(proxies) = &self.node(to).proxies {
            proxies.internal_proxy.set(from, link);
        }
    }

    /// Sends new connections that are meant for node `id` to node `to`, as a stale DNS entry would. Needs a cluster with links.
    ///
    /// # Panics
    /// When there is no such node.
    pub fn redirect(&self, id: i32, to: i32) {
        if let (Some(proxies), Some(target)) = (&self.node(id).proxies, &self.node(to).proxies) {
            proxies.internal_proxy.set_target(target.internal);
            proxies.controller_proxy.set_target(self.node(to).controller);
        }
    }

    /// Undoes every [`Self::set_link`].
    pub fn restore_links(&self) {
        for proxies in self.nodes.iter().filter_map(|node| node.proxies.as_ref()) {
            proxies.internal_proxy.restore();
            proxies.controller_proxy.restore();
        }
    }

    /// Like [`Self::start_subject`], but the nodes use TLS and the brokers also authenticate with SASL.
    /// Clients can do the same at [`Self::internal`].
    ///
    /// # Panics
    /// As [`Self::start`].
    #[must_use]
    pub fn start_secured(
        count: usize,
        overrides: &[&str],
        environment: &[(&str, &str)],
        certificates: &Certificates,
        prepare: impl FnMut(i32, &Path),
    ) -> Self {
        let login = "org.apache.kafka.common.security.plain.PlainLoginModule required";
        let secured = [
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL,CONTROLLER:SSL".to_owned(),
            "listener.name.controller.ssl.client.auth=required".to_owned(),
            "sasl.enabled.mechanisms=PLAIN".to_owned(),
            "sasl.mechanism.inter.broker.protocol=PLAIN".to_owned(),
            format!(
                "listener.name.internal.plain.sasl.jaas.config={login} username=\"node\" password=\"node-secret\" \
                 user_node=\"node-secret\" user_client=\"client-secret\";"
            ),
            format!("ssl.keystore.location={}", certificates.issue("node", "/CN=node")),
            format!("ssl.truststore.location={}", certificates.ca_cert()),
        ];
        let overrides: Vec<&str> =
            overrides.iter().copied().chain(secured.iter().map(String::as_str)).collect();
        Self::start_subject(count, &overrides, environment, prepare)
    }

    /// Returns the proxied inter-broker addresses, if the cluster has proxies.
    #[must_use]
    pub fn internal(&self) -> String {
        let proxies = self.nodes.iter().filter_map(|node| node.proxies.as_ref());
        let addresses: Vec<String> = proxies.map(|it| it.internal_proxy.address().to_string()).collect();
        addresses.join(",")
    }

    /// Like [`Self::start`], with variables added to every node's environment. `{id}` in a value stands for the node's id.
    #[must_use]
    pub fn start_with_environment(
        count: usize,
        overrides: &[&str],
        environment: Vec<(String, String)>,
    ) -> Self {
        let mut cluster = Self::prepared(&vec![COMBINED; count], overrides);
        cluster.environment = environment;
        cluster.started()
    }

    fn start_as(roles: &[&'static str], overrides: &[&str]) -> Self {
        Self::prepared(roles, overrides).started()
    }

    fn started(mut self) -> Self {
        let all: Vec<i32> = self.ids().collect();
        self.start_all(&all);
        self
    }

    fn prepared(roles: &[&'static str], overrides: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-cluster-").tempdir().expect("a temporary directory");
        let ports = free_addresses(2 * roles.len());
        let (brokers, controllers) = ports.split_at(roles.len());
        let addresses = brokers.iter().zip(controllers);
        let nodes = (1..).zip(roles.iter().zip(addresses)).map(|(id, (roles, (broker, controller)))| Node {
            id,
            roles,
            broker: *broker,
            controller: *controller,
            proxies: None,
            child: None,
        });
        let nodes = nodes.collect();
        let overrides = overrides.iter().map(ToString::to_string).collect();
        Self {
            dir,
            nodes,
            overrides,
            is_dynamic: false,
            is_apache: false,
            environment: Vec::new(),
            ready_lines: Arc::default(),
        }
    }

    /// Prepares `count` combined nodes and starts the first as a standalone quorum. The others become
    /// observers when they are started, and voters when they are added.
    ///
    /// # Panics
    /// As [`Self::start`].
    #[must_use]
    pub fn start_standalone(count: usize, overrides: &[&str]) -> Self {
        let mut cluster = Self::prepared(&vec![COMBINED; count], overrides);
        cluster.is_dynamic = true;
        let formatted = cluster.command(1, &["storage", "format", "--standalone"]).output().expect("format");
        assert!(formatted.status.success(), "{formatted:?}");
        cluster.start_all(&[1]);
        cluster
    }

    /// Returns an `ottla` command with these arguments and a node's configuration.
    ///
    /// # Panics
    /// When there is no such node.
    #[must_use]
    pub fn command(&self, id: i32, arguments: &[&str]) -> Command {
        let mut command = Command::new(binary());
        command.args(arguments).arg("--data-dir").arg(self.data_dir(id));
        for setting in self.settings(id) {
            command.arg("--override").arg(setting);
        }
        command
    }

    /// Writes a node's configuration to a properties file for Kafka's tools.
    ///
    /// # Panics
    /// When it cannot be written.
    #[must_use]
    pub fn properties_file(&self, id: i32) -> PathBuf {
        let path = self.dir.path().join(format!("node-{id}.properties"));
        let log_dirs = format!("log.dirs={}", self.data_dir(id).display());
        let lines = [self.settings(id), vec![log_dirs]].concat();
        std::fs::write(&path, lines.join("\n")).expect("a file of properties");
        path
    }

    /// The ids of all nodes, whether they run or not.
    pub fn ids(&self) -> impl Iterator<Item = i32> + use<> {
        1..=i32::try_from(self.nodes.len()).unwrap_or(i32::MAX)
    }

    /// Starts these nodes at once, on their old directories and ports, and waits until they are ready.
    ///
    /// # Panics
    /// As [`Self::start`].
    pub fn start_all(&mut self, ids: &[i32]) {
        let started: Vec<_> = ids.iter().map(|id| (*id, self.spawn(*id))).collect();
        for (id, ready) in started {
            assert!(ready.recv_timeout(DEADLINE).is_ok(), "node {id} did not come up:\n{}", self.log(id));
        }
    }

    /// Starts a node again on its old directory and ports, and waits until it is ready.
    ///
    /// # Panics
    /// As [`Self::start`].
    pub fn restart(&mut self, id: i32) {
        self.start_all(&[id]);
    }

    /// Sends SIGKILL and waits for the exit.
    ///
    /// # Panics
    /// When the node is not running.
    pub fn kill(&mut self, id: i32) {
        let mut child = self.node_mut(id).child.take().expect("the node runs");
        drop(child.kill());
        drop(child.wait());
    }

    /// Sends SIGTERM and waits for the exit.
    ///
    /// # Panics
    /// When the node is not running or its exit code is not 0.
    pub fn stop(&mut self, id: i32) {
        let mut child = self.node_mut(id).child.take().expect("the node runs");
        signal(&child, "TERM");
        let status = child.wait().expect("wait");
        // A JVM exits with 128 plus the signal number.
        let is_clean = status.success() || self.is_apache && status.code() == Some(128 + 15);
        assert!(is_clean, "node {id} ended with {status}:\n{}", self.log(id));
    }

    /// Returns the process id of a node.
    ///
    /// # Panics
    /// When the node does not run.
    #[must_use]
    pub fn pid(&self, id: i32) -> u32 {
        self.node(id).child.as_ref().expect("the node runs").id()
    }

    /// Sends a signal by its name, such as STOP or CONT.
    ///
    /// # Panics
    /// When the node does not run.
    pub fn signal(&self, id: i32, name: &str) {
        signal(self.node(id).child.as_ref().expect("the node runs"), name);
    }

    /// Returns whether a started node has exited by itself, in which case it can be started again.
    ///
    /// # Panics
    /// When it was stopped or killed.
    pub fn has_exited(&mut self, id: i32) -> bool {
        let child = &mut self.node_mut(id).child;
        let has_exited = child.as_mut().expect("the node was started").try_wait().expect("wait").is_some();
        if has_exited {
            *child = None;
        }
        has_exited
    }

    #[must_use]
    pub fn is_running(&self, id: i32) -> bool {
        self.node(id).child.is_some()
    }

    /// Returns a node's client address.
    #[must_use]
    pub fn address(&self, id: i32) -> SocketAddr {
        self.node(id).broker
    }

    /// Returns a node's controller address.
    #[must_use]
    pub fn controller_address(&self, id: i32) -> SocketAddr {
        self.node(id).controller
    }

    /// `bootstrap.servers` of all brokers.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        let brokers = self.nodes.iter().filter(|node| node.roles.contains(BROKER));
        let addresses: Vec<String> = brokers.map(|node| node.broker.to_string()).collect();
        addresses.join(",")
    }

    #[must_use]
    pub fn data_dir(&self, id: i32) -> PathBuf {
        self.dir.path().join(format!("node-{id}"))
    }

    /// Returns a node's log output so far.
    #[must_use]
    pub fn log(&self, id: i32) -> String {
        std::fs::read_to_string(self.log_path(id)).unwrap_or_default()
    }

    /// Opens a connection to a node, for requests that are sent once.
    #[must_use]
    pub fn connect(&self, id: i32) -> RawClient {
        RawClient::open(self.address(id))
    }

    /// Returns a retrying client that bootstraps from all brokers.
    #[must_use]
    pub fn client(&self) -> Client {
        Client::new(&self.bootstrap())
    }

    /// Returns an `ottla` command that bootstraps from all brokers.
    #[must_use]
    pub fn ottla(&self, args: &[&str]) -> Tool {
        Tool::ottla(&self.bootstrap(), args)
    }

    /// Returns an `ottla` command that bootstraps from node `id`.
    #[must_use]
    pub fn ottla_via(&self, id: i32, args: &[&str]) -> Tool {
        Tool::ottla(&self.address(id).to_string(), args)
    }

    /// Waits for an active controller and returns its ID, according to the first running broker that
    /// responds.
    ///
    /// # Panics
    /// On timeout.
    #[must_use]
    pub fn active_controller(&self) -> i32 {
        let mut active = None;
        wait::until("a controller is active", || {
            let brokers = self.nodes.iter().filter(|node| node.roles.contains(BROKER));
            let running = brokers.filter(|node| node.child.is_some());
            active = running.map(|node| node.broker).find_map(|address| {
                let mut client = RawClient::connect(address, "cluster-test", CLIENT_TIMEOUT).ok()?;
                metadata::quorum_leader(&mut client)
            });
            active.is_some_and(|leader| self.is_running(leader))
        });
        active.unwrap_or_default()
    }

    fn node(&self, id: i32) -> &Node {
        self.nodes.iter().find(|node| node.id == id).expect("a node of the cluster")
    }

    fn node_mut(&mut self, id: i32) -> &mut Node {
        self.nodes.iter_mut().find(|node| node.id == id).expect("a node of the cluster")
    }

    fn log_path(&self, id: i32) -> PathBuf {
        self.dir.path().join(format!("node-{id}.log"))
    }

    fn settings(&self, id: i32) -> Vec<String> {
        let node = self.node(id);
        let controllers = self.nodes.iter().filter(|node| node.roles.contains(CONTROLLER));
        let voter = |node: &Node| {
            let proxy = node.proxies.as_ref().map(|proxies| proxies.controller_proxy.address());
            format!("{}@{}", node.id, proxy.unwrap_or(node.controller))
        };
        let quorum = if self.is_dynamic {
            let servers: Vec<String> = controllers.map(|node| node.controller.to_string()).collect();
            format!("controller.quorum.bootstrap.servers={}", servers.join(","))
        } else {
            let voters: Vec<String> = controllers.map(voter).collect();
            format!("controller.quorum.voters={}", voters.join(","))
        };
        let broker_listener = format!("PLAINTEXT://{}", node.broker);
        let controller_listener = format!("CONTROLLER://{}", node.controller);
        let mut settings = vec![
            format!("node.id={id}"),
            format!("process.roles={}", node.roles),
            quorum,
            "controller.listener.names=CONTROLLER".to_owned(),
            match node.roles {
                BROKER => format!("listeners={broker_listener}"),
                CONTROLLER => format!("listeners={controller_listener}"),
                _ => format!("listeners={broker_listener},{controller_listener}"),
            },
            METRICS.to_owned(),
            CONSOLE.to_owned(),
            REGISTRY.to_owned(),
        ];
        if let Some(Proxies { internal, internal_proxy, .. }) = &node.proxies {
            settings.extend([
                format!("listeners={broker_listener},INTERNAL://{internal},{controller_listener}"),
                format!("advertised.listeners={broker_listener},INTERNAL://{}", internal_proxy.address()),
                "inter.broker.listener.name=INTERNAL".to_owned(),
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"
                    .to_owned(),
            ]);
        }
        settings.extend(self.overrides.iter().map(|setting| setting.replace("{id}", &id.to_string())));
        settings
    }

    /// Starts a node. The receiver gets a message when it is ready, or an error if it exits first.
    fn spawn(&mut self, id: i32) -> std::sync::mpsc::Receiver<()> {
        let expand =
            |(name, value): &(String, String)| (name.clone(), value.replace("{id}", &id.to_string()));
        let environment: Vec<(String, String)> = self.environment.iter().map(expand).collect();
        if self.is_apache {
            let child =
                apache::spawn(&self.data_dir(id), &self.settings(id), environment, &self.log_path(id));
            let ready = apache::ready(&self.log_path(id), child.id());
            self.node_mut(id).child = Some(child);
            return ready;
        }
        let log = open_log(&self.log_path(id));
        let mut command = self.command(id, &["serve"]);
        command.envs(environment);
        // The log goes to stderr and thus to its file. The ready line goes to stdout.
        command.env("OTTLA_LOG_FORMAT", "text").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(log);
        let mut child = command.spawn().expect("spawn ottla");
        let lines = BufReader::new(child.stdout.take().expect("stdout")).lines();
        self.node_mut(id).child = Some(child);
        let (ready, is_ready) = std::sync::mpsc::sync_channel(1);
        let ready_lines = Arc::clone(&self.ready_lines);
        std::thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                if line.contains("\"kafka\"") {
                    ready_lines.lock().unwrap().insert(id, line);
                    let _gone = ready.send(());
                }
            }
        });
        is_ready
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for child in self.nodes.iter_mut().filter_map(|node| node.child.as_mut()) {
            drop(child.kill());
            drop(child.wait());
        }
        if std::thread::panicking() {
            for node in &self.nodes {
                let log = self.log(node.id);
                let lines: Vec<&str> = log.lines().collect();
                let tail = lines.get(lines.len().saturating_sub(LOG_TAIL)..).unwrap_or_default();
                eprintln!("--- node {}\n{}", node.id, tail.join("\n"));
            }
        }
    }
}

/// An Ottla-only setting.
const METRICS: &str = "ottla.metrics.listener=127.0.0.1:0";
/// An Ottla-only setting.
const CONSOLE: &str = "ottla.console.listener=none";
/// An Ottla-only setting.
const REGISTRY: &str = "ottla.registry.listener=none";
const BROKER: &str = "broker";
const CONTROLLER: &str = "controller";
const COMBINED: &str = "broker,controller";
/// Lines of each node's log that are shown when a test fails.
const LOG_TAIL: usize = 60;
const CLIENT_TIMEOUT: Duration = Duration::from_secs(30);

fn open_log(path: &Path) -> File {
    File::options().create(true).append(true).open(path).expect("a log file")
}

fn free_addresses(count: usize) -> Vec<SocketAddr> {
    let first = free_ports(u16::try_from(count).expect("a handful of nodes"));
    (first..).take(count).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port))).collect()
}
