//! Combined broker and controller nodes on loopback, usually three, running Ottla or, through `broker.sh`,
//! Apache Kafka.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use super::kafka::EXTRA_CONFIG;
use super::{System, Volume, VolumeLimits, binary_of, cleanup, temporary_dir, workspace};
use crate::{clock, proc_stat, view};

pub const NODES: usize = 3;
/// The distance between the nodes' ports in `broker.sh`.
const PORT_STEP: u16 = 10;
const STARTED_WITHIN: Duration = Duration::from_secs(120);
const ENDED_WITHIN: Duration = Duration::from_secs(60);
const POLL_PAUSE: Duration = Duration::from_millis(1);

/// The size, settings and disks of a cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterSetup {
    /// At most `NODES`.
    pub nodes: usize,
    /// Extra `key=value` settings.
    pub config: Vec<String>,
    /// The limits of a volume for each node's logs. Without it, all nodes share the temporary directory's disk.
    pub volume: Option<VolumeLimits>,
    /// The limits of a volume for each node's flush journal; Ottla only.
    pub journal_volume: Option<VolumeLimits>,
    /// The library to preload that counts allocations in the file `dir()/PID`; Ottla only.
    pub allocation_counter: Option<PathBuf>,
}

impl ClusterSetup {
    /// Returns a setup that serves only Kafka's protocol, and soon frees the space of deleted topics.
    #[must_use]
    pub fn quiet(system: System, nodes: usize) -> Self {
        let own: &[&str] = match system {
            // Otherwise it deletes no log in its first 30 seconds.
            System::Kafka => &["log.initial.task.delay.ms=500"],
            _ => &["ottla.metrics.listener=", "ottla.console.listener=none", "ottla.registry.listener=none"],
        };
        // Not 0, with which Apache Kafka polls for deleted logs every millisecond.
        let config =
            own.iter().chain(&["log.segment.delete.delay.ms=500"]).map(ToString::to_string).collect();
        Self { nodes, config, ..Self::default() }
    }
}

/// Nodes are numbered from 1. All are killed when it is dropped.
#[derive(Debug)]
pub struct ClusterServers {
    system: System,
    dir: TempDir,
    port: u16,
    /// Process IDs by node, or 0 for a node that is not running.
    pids: [u32; NODES],
    /// Ottla's child processes, which must be reaped after they exit.
    children: Vec<Child>,
    setup: ClusterSetup,
    /// By node; empty if the setup has none.
    volumes: Vec<Volume>,
    journal_volumes: Vec<Volume>,
}

impl ClusterServers {
    /// Starts three nodes on empty directories and waits until each can become a leader. Otherwise all
    /// leaders would be on the first node.
    ///
    /// # Errors
    /// When a process does not come up.
    pub fn start(system: System) -> anyhow::Result<Self> {
        Self::start_with(system, ClusterSetup { nodes: NODES, ..ClusterSetup::default() })
    }

    /// Like `start`, with another size, settings or disks.
    ///
    /// # Errors
    /// When a volume cannot be mounted, or a process does not come up.
    pub fn start_with(system: System, setup: ClusterSetup) -> anyhow::Result<Self> {
        ensure!(system != System::Floor, "the floor server is not a broker");
        let nodes = setup.nodes;
        let mount = |limits: Option<VolumeLimits>| -> anyhow::Result<Vec<Volume>> {
            (0..nodes).filter_map(|_| limits.map(Volume::mount)).collect()
        };
        let mut cluster = Self {
            system,
            volumes: mount(setup.volume)?,
            journal_volumes: mount(setup.journal_volume)?,
            dir: temporary_dir("cluster")?,
            port: free_ports()?,
            pids: [0; NODES],
            children: Vec::new(),
            setup,
        };
        if system == System::Kafka {
            cluster.start_kafka()?;
        } else {
            for id in 1..=nodes {
                cluster.restart(id)?;
            }
        }
        for id in 1..=nodes {
            view::wait_until(cluster.address(id), &[], STARTED_WITHIN, |view| view.brokers.len() == nodes)?;
        }
        Ok(cluster)
    }

    /// Returns a directory on each disk that the nodes write to.
    #[must_use]
    pub fn disks(&self) -> Vec<&Path> {
        let shared = self.volumes.is_empty().then(|| self.dir());
        self.volumes.iter().chain(&self.journal_volumes).map(Volume::path).chain(shared).collect()
    }

    /// Returns the directory that contains all data that is not on a volume.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns a node's client address.
    #[must_use]
    pub fn address(&self, id: usize) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.broker_port(id)))
    }

    /// Returns the addresses of the running nodes, ordered by ID.
    #[must_use]
    pub fn addresses(&self) -> Vec<SocketAddr> {
        (1..=NODES).filter(|id| self.pids[id - 1] != 0).map(|id| self.address(id)).collect()
    }

    /// Returns the process IDs of the running nodes.
    #[must_use]
    pub fn pids(&self) -> Vec<u32> {
        self.pids.into_iter().filter(|pid| *pid != 0).collect()
    }

    /// User and system time of all nodes that run.
    ///
    /// # Errors
    /// When one has ended.
    pub fn cpu_time(&self) -> anyhow::Result<Duration> {
        self.pids().into_iter().map(proc_stat::cpu_time).sum()
    }

    /// Sends SIGKILL and waits for the exit.
    ///
    /// # Errors
    /// When the process does not end.
    pub fn kill(&mut self, id: usize) -> anyhow::Result<()> {
        cleanup::kill(self.pids[id - 1]);
        self.wait_for_end(id)
    }

    /// Sends SIGTERM without waiting for the exit: see [`Self::wait_for_end`].
    ///
    /// # Errors
    /// When there is no such process.
    pub fn terminate(&self, id: usize) -> anyhow::Result<()> {
        let pid = i32::try_from(self.pids[id - 1]).ok().and_then(Pid::from_raw).context("a running node")?;
        Ok(kill_process(pid, Signal::TERM)?)
    }

    /// # Errors
    /// When the process does not end within a minute.
    pub fn wait_for_end(&mut self, id: usize) -> anyhow::Result<()> {
        let pid = self.pids[id - 1];
        let deadline = clock::now() + ENDED_WITHIN;
        while proc_stat::is_running(pid) {
            ensure!(clock::now() < deadline, "node {id} did not exit");
            std::thread::sleep(POLL_PAUSE);
        }
        for child in self.children.iter_mut().filter(|child| child.id() == pid) {
            child.wait().ok();
        }
        cleanup::forget(pid);
        self.pids[id - 1] = 0;
        Ok(())
    }

    /// Starts a node that does not run, on its directory; does not wait until it accepts connections.
    ///
    /// # Errors
    /// When the process cannot be started.
    pub fn restart(&mut self, id: usize) -> anyhow::Result<()> {
        let pid = if self.system == System::Kafka { self.restart_kafka(id)? } else { self.spawn_ottla(id)? };
        self.pids[id - 1] = pid;
        cleanup::register(pid, self.dir.path());
        Ok(())
    }

    fn broker_port(&self, id: usize) -> u16 {
        self.port + PORT_STEP * (id as u16 - 1)
    }

    fn node_dir(&self, id: usize) -> PathBuf {
        self.dir.path().join(id.to_string())
    }

    /// Returns a directory below the volume's root, because Apache Kafka refuses `lost+found`.
    fn log_dir_on_volume(&self, id: usize) -> Option<PathBuf> {
        self.volumes.get(id - 1).map(|volume| volume.path().join("log"))
    }

    fn spawn_ottla(&mut self, id: usize) -> anyhow::Result<u32> {
        let voters: Vec<String> =
            (1..=self.setup.nodes).map(|id| format!("{id}@127.0.0.1:{}", self.broker_port(id) + 1)).collect();
        let port = self.broker_port(id);
        let listeners = format!("PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{}", port + 1);
        let settings = [
            "process.roles=broker,controller".to_owned(),
            format!("node.id={id}"),
            format!("controller.quorum.voters={}", voters.join(",")),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!("listeners={listeners}"),
            "group.initial.rebalance.delay.ms=0".to_owned(),
            "ottla.metrics.listener=127.0.0.1:0".to_owned(),
        ];
        let mut command = Command::new(binary_of(self.system)?);
        // A variable, because an older binary refuses an override that it does not know.
        command.env("KAFKA_OTTLA_REGISTRY_LISTENER", "127.0.0.1:0");
        if let Some(library) = &self.setup.allocation_counter {
            command.env("LD_PRELOAD", library).env("ALLOCATIONS_DIR", self.dir());
        }
        let data_dir = self.log_dir_on_volume(id).unwrap_or_else(|| self.node_dir(id));
        command.arg("serve").arg("--data-dir").arg(data_dir);
        let journal = self.journal_volumes.get(id - 1);
        let journal = journal.map(|volume| format!("ottla.flush.journal.dir={}", path(volume.path())));
        for setting in settings.iter().chain(&self.setup.config).chain(&journal) {
            command.args(["--override", setting]);
        }
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let child = command.spawn().context("ottla")?;
        let pid = child.id();
        self.children.push(child);
        Ok(pid)
    }

    fn start_kafka(&mut self) -> anyhow::Result<()> {
        let dir = self.dir.path().to_path_buf();
        let nodes = self.setup.nodes;
        for id in 1..=nodes {
            if let Some(log_dir) = self.log_dir_on_volume(id) {
                std::fs::create_dir(&log_dir)?;
                std::fs::create_dir(self.node_dir(id))?;
                std::os::unix::fs::symlink(log_dir, self.node_dir(id).join("log"))?;
            }
        }
        std::fs::write(dir.join(EXTRA_CONFIG), self.setup.config.join("\n"))?;
        let status = script(&dir, &["start", &path(&dir), &self.port.to_string(), &nodes.to_string()])?;
        for id in 1..=nodes {
            if let Ok(pid) = self.kafka_pid(id) {
                self.pids[id - 1] = pid;
                cleanup::register(pid, &dir);
            }
        }
        ensure!(status.success(), "broker.sh: {status}");
        Ok(())
    }

    fn restart_kafka(&self, id: usize) -> anyhow::Result<u32> {
        let dir = self.dir.path();
        let status = script(dir, &["restart", &path(dir), &id.to_string()])?;
        ensure!(status.success(), "broker.sh: {status}");
        self.kafka_pid(id)
    }

    fn kafka_pid(&self, id: usize) -> anyhow::Result<u32> {
        Ok(std::fs::read_to_string(self.node_dir(id).join("pid"))?.trim().parse()?)
    }
}

impl Drop for ClusterServers {
    fn drop(&mut self) {
        self.pids().into_iter().for_each(cleanup::kill);
        for id in (1..=NODES).filter(|id| self.pids[id - 1] != 0).collect::<Vec<_>>() {
            self.wait_for_end(id).ok();
        }
    }
}

/// Runs the script, which starts nodes in `dir`, and waits for it to exit. For `start`, all nodes have
/// started by then.
fn script(dir: &Path, args: &[&str]) -> anyhow::Result<std::process::ExitStatus> {
    let mut script = Command::new("bash")
        .arg(workspace().join("tests/comparison/kafka/broker.sh"))
        .args(args)
        .env("EXTRA_CONFIG", dir.join(EXTRA_CONFIG))
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .spawn()
        .context("broker.sh")?;
    cleanup::register(script.id(), dir);
    let status = wait(&mut script);
    cleanup::forget(script.id());
    status
}

fn wait(script: &mut Child) -> anyhow::Result<std::process::ExitStatus> {
    let deadline = clock::now() + STARTED_WITHIN;
    loop {
        if let Some(status) = script.try_wait()? {
            return Ok(status);
        }
        if clock::now() >= deadline {
            script.kill().ok();
            script.wait().ok();
            anyhow::bail!("broker.sh did not exit");
        }
        std::thread::sleep(POLL_PAUSE);
    }
}

fn path(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

/// The first of the ports that `broker.sh` uses for three nodes, all of which are free.
fn free_ports() -> anyhow::Result<u16> {
    for _ in 0..100 {
        let first = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        let wanted = (0..NODES as u16).flat_map(|node| [0, 1].map(|side| (node * PORT_STEP, side)));
        let mut ports = wanted.filter_map(|(step, side)| first.checked_add(step)?.checked_add(side));
        let is_free = |port| TcpListener::bind(("127.0.0.1", port)).is_ok();
        if first < u16::MAX - PORT_STEP * NODES as u16 && ports.all(is_free) {
            return Ok(first);
        }
    }
    anyhow::bail!("no free ports for three nodes")
}
