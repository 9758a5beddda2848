//! Ottla as shipped: the release build with the default configuration.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use tempfile::TempDir;

use super::{System, cleanup, free_port, ready_address, temporary_dir, workspace};
use crate::clock;

/// A running broker; killed when dropped.
#[derive(Debug)]
pub struct OttlaServer {
    binary: PathBuf,
    child: Child,
    address: SocketAddr,
    started: Instant,
    dir: TempDir,
    config: Vec<String>,
}

impl OttlaServer {
    /// Starts on an empty directory and waits for the line that says where it listens.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn start() -> anyhow::Result<Self> {
        Self::start_with(&[])
    }

    /// Like `start`, with extra `key=value` settings.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn start_with(config: &[&str]) -> anyhow::Result<Self> {
        Self::start_of(System::Ottla, config)
    }

    /// Like `start_with`, for either this build or the baseline.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn start_of(system: System, config: &[&str]) -> anyhow::Result<Self> {
        let config: Vec<String> = config.iter().map(ToString::to_string).collect();
        let binary = binary_of(system)?;
        let dir = temporary_dir("ottla")?;
        let address = SocketAddr::from(([127, 0, 0, 1], free_port()?));
        let started = clock::now();
        let mut child = spawn(&binary, &dir, address, &config)?;
        cleanup::register(child.id(), dir.path());
        ready_address(&mut child).context("ottla")?;
        Ok(Self { binary, child, address, started, dir, config })
    }

    /// Like `start_of`, with the schema registry on a free port. Also returns the registry's address.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn start_with_registry(system: System) -> anyhow::Result<(Self, SocketAddr)> {
        let registry = SocketAddr::from(([127, 0, 0, 1], free_port()?));
        Ok((Self::start_of(system, &[&format!("ottla.registry.listener={registry}")])?, registry))
    }

    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    #[must_use]
    pub fn started(&self) -> Instant {
        self.started
    }

    /// # Errors
    /// When the process cannot be started.
    pub fn kill_and_restart(&mut self) -> anyhow::Result<()> {
        self.kill();
        self.started = clock::now();
        self.child = spawn(&self.binary, &self.dir, self.address, &self.config)?;
        cleanup::register(self.child.id(), self.dir.path());
        // Only drain the output. The caller connects as soon as the broker accepts connections.
        let mut output = self.child.stdout.take().context("stdout")?;
        std::thread::spawn(move || std::io::copy(&mut output, &mut std::io::sink()));
        Ok(())
    }

    fn kill(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
        cleanup::forget(self.child.id());
    }
}

impl Drop for OttlaServer {
    fn drop(&mut self) {
        self.kill();
    }
}

fn spawn(binary: &PathBuf, dir: &TempDir, address: SocketAddr, config: &[String]) -> anyhow::Result<Child> {
    let mut config: Vec<String> =
        config.iter().map(|line| line.replace("{address}", &address.to_string())).collect();
    if !config.iter().any(|line| line.starts_with("listeners=")) {
        config.push(format!("listeners=PLAINTEXT://{address}"));
    }
    Command::new(binary)
        .arg("serve")
        // A variable, because an older binary refuses an override that it does not know.
        .env("KAFKA_OTTLA_REGISTRY_LISTENER", "127.0.0.1:0")
        // Matches the setting that `broker.sh` uses for Apache Kafka.
        .args(["--override", "group.initial.rebalance.delay.ms=0"])
        .args(["--override", "ottla.metrics.listener=127.0.0.1:0", "--data-dir"])
        .arg(dir.path())
        .args(config.iter().flat_map(|line| ["--override", line.as_str()]))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .with_context(|| format!("{}", binary.display()))
}

/// Returns the baseline binary for the baseline system, and otherwise Ottla's.
///
/// # Errors
/// When that binary is not available.
pub fn binary_of(system: System) -> anyhow::Result<PathBuf> {
    if system != System::Baseline {
        return binary();
    }
    let path = std::env::var_os("OTTLA_BASELINE_BIN");
    path.map(PathBuf::from).context("no baseline: set OTTLA_BASELINE_BIN to another build of ottla")
}

/// `OTTLA_BIN`, or the release build beside this program, which is built if it is not there.
///
/// # Errors
/// When it cannot be built.
pub fn binary() -> anyhow::Result<PathBuf> {
    if let Some(path) = std::env::var_os("OTTLA_BIN") {
        return Ok(path.into());
    }
    let own = std::env::current_exe()?;
    let target = own.parent().and_then(|profile| profile.parent()).context("the target directory")?;
    let path = target.join("release/ottla");
    if !path.exists() {
        let status = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
            .args(["build", "--release", "--locked", "--bin", "ottla", "--target-dir"])
            .arg(target)
            .current_dir(workspace())
            .status()
            .context("cargo")?;
        ensure!(status.success() && path.exists(), "ottla was not built: {status}");
    }
    Ok(path)
}
