//! An Ottla broker as a child process, on a free loopback port and in a temporary directory of its own.

use std::io::{BufRead, BufReader, Lines, Read};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};

use tempfile::TempDir;
use testkit::{Client, RawClient};

use crate::ports::free_ports;
use crate::tool::{Tool, signal};

/// A running broker; killed when dropped.
#[derive(Debug)]
pub struct BrokerProcess {
    child: Child,
    address: SocketAddr,
    metrics: Option<SocketAddr>,
    console: Option<SocketAddr>,
    data: DataDir,
    overrides: Vec<String>,
    /// Lines on stdout before the broker became ready.
    startup_log: Vec<String>,
    /// Output since the broker became ready.
    log: Arc<Mutex<Vec<String>>>,
}

/// Lines of the log that are shown when a test fails.
const LOG_TAIL: usize = 40;

#[derive(Debug)]
enum DataDir {
    Owned(TempDir),
    Given(PathBuf),
}

impl BrokerProcess {
    /// Starts a broker with `overrides` (`key=value`) and waits until it accepts connections.
    ///
    /// # Panics
    /// When the broker does not come up; its output is part of the message.
    #[must_use]
    pub fn start(overrides: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().expect("a temporary directory");
        Self::launch(DataDir::Owned(dir), overrides.iter().map(ToString::to_string).collect(), free_ports(1))
    }

    /// Like [`Self::start`], limited to `count` file descriptors. A restart inherits the test's limit.
    #[must_use]
    pub fn start_with_descriptors(count: u32, overrides: &[&str]) -> Self {
        Self::start_with_limit(&format!("--nofile={count}"), overrides)
    }

    /// Like [`Self::start`], under a resource limit given as an option of `prlimit`. A restart is not limited.
    #[must_use]
    pub fn start_with_limit(limit: &str, overrides: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().expect("a temporary directory");
        let overrides = overrides.iter().map(ToString::to_string).collect();
        Self::launch_by(limited(limit), DataDir::Owned(dir), overrides, free_ports(1))
    }

    /// Like [`Self::start`], with variables added to the environment. A restart does not have them.
    #[must_use]
    pub fn start_with_environment(environment: &[(String, String)], overrides: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().expect("a temporary directory");
        let mut command = Command::new(binary());
        command.envs(environment.iter().cloned());
        let overrides = overrides.iter().map(ToString::to_string).collect();
        Self::launch_by(command, DataDir::Owned(dir), overrides, free_ports(1))
    }

    /// Like [`Self::start`], but closes the broker's output pipes once it is ready.
    #[must_use]
    pub fn start_with_closed_output(overrides: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().expect("a temporary directory");
        let overrides = overrides.iter().map(ToString::to_string).collect();
        Self::spawn(Command::new(binary()), DataDir::Owned(dir), overrides, free_ports(1)).0
    }

    /// Starts a broker on an existing data directory, which is kept when it stops.
    #[must_use]
    pub fn start_on(dir: &Path, overrides: &[&str]) -> Self {
        Self::launch(
            DataDir::Given(dir.to_path_buf()),
            overrides.iter().map(ToString::to_string).collect(),
            free_ports(1),
        )
    }

    /// Like [`Self::start_on`], through a command that runs the binary with its further arguments. A restart does not use it.
    #[must_use]
    pub fn start_by(command: Command, dir: &Path, overrides: &[&str]) -> Self {
        let overrides = overrides.iter().map(ToString::to_string).collect();
        Self::launch_by(command, DataDir::Given(dir.to_path_buf()), overrides, free_ports(1))
    }

    fn launch(data: DataDir, overrides: Vec<String>, port: u16) -> Self {
        Self::launch_by(Command::new(binary()), data, overrides, port)
    }

    fn launch_by(command: Command, data: DataDir, overrides: Vec<String>, port: u16) -> Self {
        let (broker, lines, stderr) = Self::spawn(command, data, overrides, port);
        broker.collect_log(lines);
        broker.collect_log(BufReader::new(stderr).lines());
        broker
    }

    fn collect_log(&self, lines: Lines<impl BufRead + Send + 'static>) {
        let log = Arc::clone(&self.log);
        let push = move |line| log.lock().unwrap_or_else(PoisonError::into_inner).push(line);
        std::thread::spawn(move || lines.map_while(Result::ok).for_each(push));
    }

    /// Starts a broker and waits until it is ready. Returns it with its remaining output.
    fn spawn(
        mut command: Command,
        data: DataDir,
        overrides: Vec<String>,
        port: u16,
    ) -> (Self, Lines<BufReader<ChildStdout>>, ChildStderr) {
        command.arg("serve").arg("--data-dir").arg(data.path());
        command.arg("--override").arg(format!("listeners=PLAINTEXT://127.0.0.1:{port}"));
        // Use a free port unless the test overrides this.
        command.arg("--override").arg("ottla.metrics.listener=127.0.0.1:0");
        command.arg("--override").arg("ottla.console.listener=none");
        command.arg("--override").arg("ottla.registry.listener=none");
        command.arg("--override").arg("ottla.rest.listener=none");
        // Otherwise retention deletes records with old timestamps if a test takes more than 30 seconds. Its own tests override this.
        command.arg("--override").arg("log.initial.task.delay.ms=3600000");
        for pair in &overrides {
            command.arg("--override").arg(pair);
        }
        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("spawn ottla");
        let mut lines = BufReader::new(child.stdout.take().expect("stdout")).lines();
        let mut startup_log = Vec::new();
        let ready = lines.by_ref().map_while(Result::ok).find_map(|line| {
            let ready = ready_addresses(&line);
            startup_log.extend(ready.is_none().then_some(line));
            ready
        });
        let Some((address, metrics, console)) = ready else {
            let mut errors = String::new();
            drop(child.stderr.take().expect("stderr").read_to_string(&mut errors));
            panic!("the broker did not come up: {:?}\n{errors}", child.wait());
        };
        let stderr = child.stderr.take().expect("stderr");
        (
            Self { child, address, metrics, console, data, overrides, startup_log, log: Arc::default() },
            lines,
            stderr,
        )
    }

    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Opens a connection, for requests that are sent once.
    #[must_use]
    pub fn connect(&self) -> RawClient {
        RawClient::open(self.address)
    }

    /// Returns a retrying client.
    #[must_use]
    pub fn client(&self) -> Client {
        Client::new(&self.address.to_string())
    }

    /// Returns an `ottla` command for this broker.
    #[must_use]
    pub fn ottla(&self, args: &[&str]) -> Tool {
        Tool::ottla(&self.address.to_string(), args)
    }

    /// Returns the lines that the broker has logged since it became ready.
    #[must_use]
    pub fn log(&self) -> Vec<String> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns whether a line has `text`, including the lines before the broker became ready. Background work that begins
    /// during startup may end on either side of that moment.
    #[must_use]
    pub fn has_logged(&self, text: &str) -> bool {
        self.startup_log.iter().chain(&self.log()).any(|line| line.contains(text))
    }

    /// Returns the address of the HTTP listener, unless it is disabled.
    #[must_use]
    pub fn metrics_address(&self) -> Option<SocketAddr> {
        self.metrics
    }

    /// Returns the console's address, if the test has enabled it.
    #[must_use]
    pub fn console_address(&self) -> Option<SocketAddr> {
        self.console
    }

    #[must_use]
    pub fn data_dir(&self) -> &Path {
        self.data.path()
    }

    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Whether the process still runs.
    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Restarts on the same directory and port, after [`BrokerProcess::stop`] or [`BrokerProcess::kill`].
    #[must_use]
    pub fn restart(self) -> Self {
        self.relaunch()
    }

    /// Like [`Self::restart`], limited to `count` file descriptors.
    #[must_use]
    pub fn restart_with_descriptors(mut self, count: u32) -> Self {
        let data = std::mem::replace(&mut self.data, DataDir::Given(PathBuf::new()));
        let limited = limited(&format!("--nofile={count}"));
        Self::launch_by(limited, data, std::mem::take(&mut self.overrides), self.address.port())
    }

    /// Sends SIGKILL and restarts on the same directory and port.
    #[must_use]
    pub fn kill_and_restart(mut self) -> Self {
        self.kill();
        self.relaunch()
    }

    /// Stops gracefully and restarts on the same directory and port.
    #[must_use]
    pub fn stop_and_restart(mut self) -> Self {
        self.stop();
        self.relaunch()
    }

    /// Sends SIGKILL and waits for the exit.
    pub fn kill(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }

    /// Sends SIGTERM and waits for the exit.
    ///
    /// # Panics
    /// When the exit code is not 0.
    pub fn stop(&mut self) {
        signal(&self.child, "TERM");
        let status = self.child.wait().expect("wait");
        assert!(status.success(), "graceful stop ended with {status}");
    }

    fn relaunch(mut self) -> Self {
        let data = std::mem::replace(&mut self.data, DataDir::Given(PathBuf::new()));
        Self::launch(data, std::mem::take(&mut self.overrides), self.address.port())
    }
}

fn limited(limit: &str) -> Command {
    let mut limited = Command::new("prlimit");
    limited.arg(limit).arg(binary());
    limited
}

impl Drop for BrokerProcess {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let log = self.log();
            eprintln!(
                "--- broker at {}\n{}",
                self.address,
                log[log.len().saturating_sub(LOG_TAIL)..].join("\n")
            );
        }
    }
}

impl DataDir {
    fn path(&self) -> &Path {
        match self {
            Self::Owned(dir) => dir.path(),
            Self::Given(path) => path,
        }
    }
}

/// The program under test: `OTTLA_BIN`, or what cargo built for this test.
#[must_use]
pub fn binary() -> PathBuf {
    if let Some(path) = std::env::var_os("OTTLA_BIN") {
        return path.into();
    }
    let path = std::env::var_os("CARGO_BIN_EXE_ottla");
    path.expect("run this test with cargo, or set OTTLA_BIN").into()
}

/// Parses the Kafka, metrics and console addresses from the ready line, which is a JSON object when the
/// output is not a terminal.
fn ready_addresses(line: &str) -> Option<(SocketAddr, Option<SocketAddr>, Option<SocketAddr>)> {
    let ready: serde_json::Value = serde_json::from_str(line).ok()?;
    let address = ready.get("kafka")?.as_str()?.parse().ok()?;
    let url = ready.get("metrics").and_then(|url| url.as_str());
    let metrics = url.and_then(|url| url.split_once("://")?.1.strip_suffix("/metrics")?.parse().ok());
    let url = ready.get("console").and_then(|url| url.as_str());
    let console =
        url.and_then(|url| url.strip_prefix("http://")?.replace("localhost", "127.0.0.1").parse().ok());
    Some((address, metrics, console))
}
