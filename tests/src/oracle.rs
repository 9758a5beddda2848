//! Apache Kafka itself, as the oracle to compare with.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use crate::ports::free_ports;

/// One or more running Apache Kafka brokers on free loopback ports. Stopped on drop.
#[derive(Debug)]
pub struct Oracle {
    dir: TempDir,
    address: SocketAddr,
    count: usize,
    format_args: String,
    /// `None` for the default of `broker.sh`.
    release: Option<&'static str>,
}

impl Oracle {
    /// Starts one node with `config` (lines of `server.properties`) added to its configuration.
    ///
    /// # Panics
    /// When Apache Kafka cannot be installed or does not come up.
    #[must_use]
    pub fn start(config: &[&str]) -> Self {
        Self::start_formatted(config, "")
    }

    /// Starts one node, passing extra arguments to `kafka-storage.sh format`.
    ///
    /// # Panics
    /// As [`Oracle::start`].
    #[must_use]
    pub fn start_formatted(config: &[&str], format_args: &str) -> Self {
        Self::start_cluster(1, config, format_args)
    }

    /// Starts `count` combined broker and controller nodes.
    ///
    /// # Panics
    /// As [`Oracle::start`].
    #[must_use]
    pub fn start_cluster(count: usize, config: &[&str], format_args: &str) -> Self {
        Self::start_nodes(count, config, format_args, None)
    }

    /// Starts one node of a release such as `3.9.1`.
    ///
    /// # Panics
    /// As [`Oracle::start`].
    #[must_use]
    pub fn start_release(release: &'static str, config: &[&str]) -> Self {
        Self::start_nodes(1, config, "", Some(release))
    }

    fn start_nodes(count: usize, config: &[&str], format_args: &str, release: Option<&'static str>) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-oracle-").tempdir().expect("a temporary directory");
        let extra = dir.path().join("extra.properties");
        std::fs::write(&extra, config.join("\n")).expect("extra configuration");
        let address = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut oracle = Self { dir, address, count, format_args: format_args.to_owned(), release };
        // Another process may take a port between the check and the start.
        for _ in 0..5 {
            let ports = PORTS_BETWEEN_NODES * u16::try_from(count).expect("a handful of nodes");
            oracle.address.set_port(free_ports(ports));
            match oracle.launch() {
                Ok(()) => return oracle,
                Err(error) => eprintln!("Apache Kafka did not come up: {error}"),
            }
            drop(std::fs::remove_dir_all(oracle.nodes()));
        }
        panic!("Apache Kafka did not come up");
    }

    /// Starts the node. On failure, returns its stderr.
    fn launch(&self) -> Result<(), String> {
        let output = broker_sh()
            .args(["start", &self.nodes().to_string_lossy(), &self.address.port().to_string()])
            .arg(self.count.to_string())
            .env("EXTRA_CONFIG", self.dir.path().join("extra.properties"))
            .envs(self.release.map(|release| ("KAFKA_VERSION", release)))
            .env("FORMAT_ARGS", &self.format_args)
            .stdout(std::process::Stdio::null())
            .output()
            .expect("broker.sh");
        if output.status.success() {
            Ok(())
        } else {
            Err(String::from_utf8_lossy(&output.stderr).into_owned())
        }
    }

    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// `bootstrap.servers` of all nodes.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        let ports = (self.address.port()..).step_by(usize::from(PORTS_BETWEEN_NODES)).take(self.count);
        ports.map(|port| format!("127.0.0.1:{port}")).collect::<Vec<_>>().join(",")
    }

    /// Returns the first node's log directory.
    #[must_use]
    pub fn log_dir(&self) -> PathBuf {
        self.nodes().join("1/log")
    }

    /// Returns each node's log directory.
    #[must_use]
    pub fn log_dirs(&self) -> Vec<PathBuf> {
        (1..=self.count).map(|id| self.nodes().join(id.to_string()).join("log")).collect()
    }

    fn nodes(&self) -> PathBuf {
        self.dir.path().join("nodes")
    }

    /// Sends SIGTERM and waits for the exit.
    ///
    /// # Panics
    /// When the script that stops it fails.
    pub fn stop(&self) {
        let status = broker_sh().arg("stop").arg(self.nodes()).status();
        assert!(status.expect("broker.sh").success(), "Apache Kafka did not stop");
    }

    /// Sends SIGTERM to one node and waits for it to exit.
    ///
    /// # Panics
    /// When the signal cannot be sent.
    pub fn stop_node(&self, id: i32) {
        let path = self.nodes().join(id.to_string()).join("pid");
        let pid = std::fs::read_to_string(path).expect("the file with its pid");
        let send_signal = |signal: &str| {
            let exit_status =
                Command::new("kill").args([signal, pid.trim()]).stderr(std::process::Stdio::null()).status();
            exit_status.expect("kill").success()
        };
        assert!(send_signal("-TERM"), "node {id} does not run");
        crate::wait::until("a node has ended", || !send_signal("-0"));
    }

    /// Restarts one node after [`Oracle::stop_node`]. Then sleeps so that it can catch up, which it does not
    /// report.
    ///
    /// # Panics
    /// When the script fails.
    pub fn restart_node(&self, id: i32) {
        let nodes = self.nodes();
        let status = broker_sh().arg("restart").arg(nodes).arg(id.to_string()).status();
        assert!(status.expect("broker.sh").success(), "node {id} was not started");
        let log = self.nodes().join(id.to_string()).join("server.log");
        let is_started =
            || std::fs::read_to_string(&log).is_ok_and(|log| log.contains("Kafka Server started"));
        crate::wait::until("a node has started", is_started);
        std::thread::sleep(Duration::from_secs(5));
    }

    /// Sends SIGKILL.
    ///
    /// # Panics
    /// When it cannot be killed.
    pub fn kill(&self) {
        let pid = std::fs::read_to_string(self.nodes().join("1/pid")).expect("the file with its pid");
        let status = Command::new("kill").args(["-9", pid.trim()]).status().expect("kill");
        assert!(status.success(), "kill: {status}");
        self.stop();
    }

    /// Starts it again on the same files and port, after [`Oracle::stop`] or [`Oracle::kill`].
    ///
    /// # Panics
    /// When it does not come up again.
    pub fn restart(&self) {
        self.launch().unwrap_or_else(|error| panic!("Apache Kafka did not come up again: {error}"));
    }
}

impl Drop for Oracle {
    fn drop(&mut self) {
        drop(broker_sh().arg("stop").arg(self.nodes()).status());
    }
}

/// Returns the script that runs Apache Kafka, tuned for fast startup rather than long runs.
fn broker_sh() -> Command {
    let mut command = Command::new("bash");
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("comparison/kafka/broker.sh"));
    command.env("KAFKA_HEAP_OPTS", "-Xms256m -Xmx512m").env("KAFKA_JVM_PERFORMANCE_OPTS", "");
    command
}

/// Must match `broker.sh`.
const PORTS_BETWEEN_NODES: u16 = 10;
