//! Ottla as shipped: the release build with the default configuration.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use super::{System, cleanup, free_port, ready_address, temporary_dir, workspace};
use crate::{clock, page_cache};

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

    /// Returns the directory that contains all data.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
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

    /// Sends SIGTERM, and returns the time until the process has exited.
    ///
    /// # Errors
    /// When it fails, or does not exit within `limit`.
    pub fn stop(&mut self, limit: Duration) -> anyhow::Result<Duration> {
        let since = clock::now();
        kill_process(Pid::from_child(&self.child), Signal::TERM)?;
        loop {
            let elapsed = clock::now() - since;
            if let Some(status) = self.child.try_wait()? {
                cleanup::forget(self.child.id());
                ensure!(status.success(), "ottla failed to stop gracefully: {status}");
                return Ok(elapsed);
            }
            ensure!(elapsed < limit, "ottla did not stop within {limit:?}");
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Kills the broker, and restarts it with a cold page cache and without its `.boot_id` files. It then
    /// assumes that the machine has rebooted, and runs the recovery for a power cut, although no write was lost.
    ///
    /// # Errors
    /// When there is no such file, or the process cannot be started.
    pub fn restart_as_after_power_cut(&mut self) -> anyhow::Result<()> {
        self.kill();
        let mut markers = page_cache::files_below(self.dir());
        markers.retain(|path| path.ends_with(".boot_id"));
        ensure!(!markers.is_empty(), "failed to find .boot_id in {}", self.dir().display());
        markers.iter().try_for_each(std::fs::remove_file)?;
        page_cache::evict(self.dir())?;
        self.kill_and_restart()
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
