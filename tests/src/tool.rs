//! Runs third-party clients and command-line tools with a time limit.

use std::ffi::OsStr;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::OnceLock;

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::broker_process::binary;
use crate::java;

/// Far more than any tool needs, so that a slow machine fails no test but a hung tool is still stopped.
const LIMIT_S: &str = "120";
/// The limit for a fault test, which runs a whole cluster and has timeouts of its own.
const FAULTS_LIMIT_S: &str = "540";

/// One invocation of a program.
#[derive(Debug)]
pub struct Tool {
    command: Command,
    stdin: Vec<u8>,
}

/// The output and exit code of a finished program.
#[derive(Debug)]
pub struct Finished {
    pub stdout: String,
    pub stderr: String,
    pub code: Option<i32>,
}

impl Tool {
    pub fn new(program: impl AsRef<OsStr>) -> Self {
        Self::with_limit(program, LIMIT_S)
    }

    fn with_limit(program: impl AsRef<OsStr>, limit_s: &str) -> Self {
        let mut command = Command::new("timeout");
        command.args(["--kill-after=5", limit_s]).arg(program.as_ref());
        if program.as_ref() == "kcat" {
            // The default timeout of five seconds is too short on a busy machine.
            command.args(["-m", "60"]);
        }
        Self { command, stdin: Vec::new() }
    }

    /// An `ottla` command for the cluster at `brokers`, which ignores the user's profiles.
    #[must_use]
    pub fn ottla(brokers: &str, args: &[&str]) -> Self {
        let tool = Self::new(binary()).args(args).env("HOME", "/nonexistent").env("XDG_CONFIG_HOME", "");
        tool.env("OTTLA_BROKERS", brokers)
    }

    /// One of Apache Kafka's own tools, by the name of its script without `.sh`.
    #[must_use]
    pub fn kafka(name: &str) -> Self {
        Self::new(kafka_home().join("bin").join(format!("{name}.sh")))
    }

    /// A script of `tests/subjects/clients/python`, run with the pinned Python clients.
    #[must_use]
    pub fn python(script: &str) -> Self {
        Self::new(cache().join("venv/bin/python"))
            .arg(tests_dir().join("subjects/clients/python").join(script))
    }

    /// A module of `tests/subjects/clients`, which starts its own nodes.
    #[must_use]
    pub fn clients(module: &str) -> Self {
        Self::module("venv", &format!("subjects.clients.{module}"))
    }

    /// A module of `tests/scenarios/faults`, which starts its own nodes.
    #[must_use]
    pub fn faults(module: &str) -> Self {
        Self::module("venv", &format!("scenarios.faults.{module}"))
    }

    /// A module of `tests/distribution/packaging`, which starts its own nodes, and renders the chart with the installed Helm.
    #[must_use]
    pub fn packaging(module: &str) -> Self {
        let mut tool = Self::module("venv", &format!("distribution.packaging.{module}"));
        tool.command.env("HELM", cache().join("helm/bin/helm"));
        tool
    }

    /// A module of `tests/scenarios/progress`, which starts its own nodes.
    #[must_use]
    pub fn progress(module: &str) -> Self {
        Self::module("venv", &format!("scenarios.progress.{module}"))
    }

    /// A module of `tests/subjects/rest`, which starts its own nodes.
    #[must_use]
    pub fn rest(module: &str) -> Self {
        Self::module("venv", &format!("subjects.rest.{module}"))
    }

    /// A module of `tests/subjects/teams`, which starts its own nodes and identity provider.
    #[must_use]
    pub fn teams(module: &str) -> Self {
        Self::module("venv", &format!("subjects.teams.{module}"))
    }

    fn module(environment: &str, name: &str) -> Self {
        let mut tool = Self::with_limit(cache().join(environment).join("bin/python"), FAULTS_LIMIT_S);
        tool.command.env("OTTLA_BIN", binary()).current_dir(tests_dir().join(".."));
        tool.args(["-B", "-m", &format!("tests.{name}")])
    }

    /// A module of `tests/subjects/tables`, which starts its own nodes. It has its own Python packages, because Iceberg needs an older DuckDB.
    #[must_use]
    pub fn tables(module: &str) -> Self {
        Self::module("lake", &format!("subjects.tables.{module}"))
    }

    /// A script of `tests/subjects/clients/node`, run with the pinned kafkajs.
    #[must_use]
    pub fn node(script: &str) -> Self {
        let mut tool = Self::new("node").arg(tests_dir().join("subjects/clients/node").join(script));
        tool.command.env("NODE_PATH", cache().join("node/node_modules"));
        tool
    }

    /// A Python program of `tests/subjects/clients/members`.
    #[must_use]
    pub fn python_member(script: &str) -> Self {
        Self::member(&cache().join("venv/bin/python")).arg(members_dir().join(script))
    }

    /// A Node program of `tests/subjects/clients/members`.
    #[must_use]
    pub fn node_member(script: &str) -> Self {
        let mut tool = Self::member(Path::new("node")).arg(members_dir().join(script));
        tool.command.env("NODE_PATH", cache().join("node/node_modules"));
        tool
    }

    /// One of Apache Kafka's programs that run until they are stopped.
    #[must_use]
    pub fn kafka_member(name: &str) -> Self {
        Self::member(&kafka_home().join("bin").join(format!("{name}.sh")))
    }

    /// A long-running program of Apache Kafka 4.3.1.
    #[must_use]
    pub fn older_kafka_member(name: &str) -> Self {
        static HOME: OnceLock<PathBuf> = OnceLock::new();
        let home = HOME.get_or_init(|| install_kafka(&["4.3.1"]));
        Self::member(&home.join("bin").join(format!("{name}.sh")))
    }

    /// A Go program of `tests/subjects/clients/members/go`, as `install.sh` has built it.
    #[must_use]
    pub fn go_member(name: &str) -> Self {
        Self::member(&cache().join("go/bin").join(name))
    }

    /// A Rust program of `tests/subjects/clients/members/rust`, as `install.sh` has built it.
    #[must_use]
    pub fn rust_member(name: &str) -> Self {
        Self::member(&cache().join("rust/debug").join(name))
    }

    /// A Java program of `tests/subjects/clients/members`, by its source, with Apache Kafka's jars.
    #[must_use]
    pub fn java_member(source: &str) -> Self {
        Self::member(Path::new("java")).java_source(source)
    }

    /// Like [`Tool::java_member`], with its temporary files in `dir`. See [`java_tmpdir`].
    #[must_use]
    pub fn java_member_in(dir: &Path, source: &str) -> Self {
        Self::member(Path::new("java")).arg(java_tmpdir(dir)).java_source(source)
    }

    /// A Java program that exits by itself.
    #[must_use]
    pub fn java(source: &str) -> Self {
        Self::new("java").java_source(source)
    }

    /// A Java program that uses Kafka's 4.3.1 client, whose jars are installed for Kafka's own tests.
    #[must_use]
    pub fn older_java(source: &str) -> Self {
        let java = Self::new("java")
            .args(java::SHORT_LIVED_JVM_OPTIONS)
            .arg("-cp")
            .arg(cache().join("kafka-tests/lib/*"));
        java.arg(members_dir().join(source))
    }

    fn java_source(self, source: &str) -> Self {
        let class = source.strip_suffix(".java").expect("a Java source");
        self.args(java::arguments(kafka_home(), &members_dir(), &cache())).arg(class)
    }

    /// A program that the test starts, watches and kills directly, without a wrapper process.
    fn member(program: &Path) -> Self {
        Self { command: Command::new(program), stdin: Vec::new() }
    }

    #[must_use]
    pub fn arg(mut self, arg: impl AsRef<OsStr>) -> Self {
        self.command.arg(arg);
        self
    }

    #[must_use]
    pub fn args<S: AsRef<OsStr>>(mut self, args: impl IntoIterator<Item = S>) -> Self {
        self.command.args(args);
        self
    }

    #[must_use]
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.command.env(name, value);
        self
    }

    #[must_use]
    pub fn stdin(mut self, text: impl Into<Vec<u8>>) -> Self {
        self.stdin = text.into();
        self
    }

    /// Starts the program and leaves it running, its output piped.
    #[must_use]
    pub fn spawn(mut self) -> Child {
        self.command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = self.command.spawn().unwrap_or_else(|e| panic!("{:?}: {e}", self.command));
        let mut pipe = child.stdin.take().expect("stdin");
        let input = self.stdin;
        // Write from a thread, because the program may fill its output pipe before reading all input. It may
        // also exit early.
        std::thread::spawn(move || drop(pipe.write_all(&input)));
        child
    }

    /// Starts the program and leaves it running, with its stdin and stdout piped to the test.
    #[must_use]
    pub fn spawn_with_input(mut self) -> Child {
        self.command.stdin(Stdio::piped()).stdout(Stdio::piped());
        self.command.spawn().unwrap_or_else(|e| panic!("{:?}: {e}", self.command))
    }

    /// Starts the program and leaves it running, with its output going to `log`.
    #[must_use]
    pub fn spawn_logging(mut self, log: File) -> Child {
        let errors = log.try_clone().expect("a second handle");
        self.command.stdin(Stdio::null()).stdout(log).stderr(errors);
        self.command.spawn().unwrap_or_else(|e| panic!("{:?}: {e}", self.command))
    }

    /// Runs the program to its end, whatever its exit code.
    #[must_use]
    pub fn run(self) -> Finished {
        Finished::from(self.spawn().wait_with_output().expect("wait"))
    }

    /// Runs the program and returns its stdout.
    ///
    /// # Panics
    /// When its exit code is not 0. The message includes all its output.
    #[must_use]
    pub fn stdout(self) -> String {
        let call = format!("{:?}", self.command);
        let finished = self.run();
        assert!(finished.code == Some(0), "{call}\n{finished}");
        finished.stdout
    }

    /// Like [`Tool::stdout`], but discards the output.
    pub fn succeeds(self) {
        drop(self.stdout());
    }

    /// Runs a program that is expected to fail.
    ///
    /// # Panics
    /// When its exit code is 0.
    #[must_use]
    pub fn fails(self) -> Finished {
        let call = format!("{:?}", self.command);
        let finished = self.run();
        assert!(finished.code != Some(0), "{call} was expected to fail\n{finished}");
        finished
    }
}

/// Returns the JVM option that puts temporary files in `dir`. Use it for a JVM that the test kills, which
/// leaves behind the native libraries that it has unpacked (RocksDB, Snappy, LZ4).
#[must_use]
pub fn java_tmpdir(dir: &Path) -> String {
    format!("-Djava.io.tmpdir={}", dir.display())
}

/// Stops a program started by [`Tool::spawn`] and waits for it. Uses SIGTERM, which the wrapper process
/// forwards; SIGKILL would leave the program itself running.
pub fn end(mut child: Child) {
    signal(&child, "TERM");
    drop(child.wait());
}

/// Sends a signal by its name.
///
/// # Panics
/// When the program has ended and was waited for.
pub fn signal(child: &Child, name: &str) {
    kill_process(Pid::from_child(child), signal_named(name)).expect("send a signal");
}

/// Sends a signal to a program started by [`Tool`] and to its wrapper process, which leads their process group. Use it for STOP and
/// CONT, because the wrapper cannot forward STOP.
///
/// # Panics
/// When the program has ended and was waited for.
pub fn signal_group(child: &Child, name: &str) {
    kill_process_group(Pid::from_child(child), signal_named(name)).expect("send a signal");
}

fn signal_named(name: &str) -> Signal {
    match name {
        "CONT" => Signal::CONT,
        "HUP" => Signal::HUP,
        "INT" => Signal::INT,
        "KILL" => Signal::KILL,
        "STOP" => Signal::STOP,
        "TERM" => Signal::TERM,
        _ => panic!("unknown signal {name}"),
    }
}

impl From<Output> for Finished {
    fn from(output: Output) -> Self {
        Self {
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
            code: output.status.code(),
        }
    }
}

impl std::fmt::Display for Finished {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "exit code {:?}\n-- stdout\n{}\n-- stderr\n{}", self.code, self.stdout, self.stderr)
    }
}

/// Returns the directory in which `install.sh` puts everything but Debian packages.
fn cache() -> PathBuf {
    std::env::var_os("OTTLA_CACHE").map_or_else(
        || PathBuf::from(std::env::var_os("HOME").expect("HOME")).join(".cache/ottla"),
        PathBuf::from,
    )
}

fn tests_dir() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn members_dir() -> PathBuf {
    tests_dir().join("subjects/clients/members")
}

/// Returns the directory of Apache Kafka's jars and scripts, installing them if necessary.
///
/// # Panics
/// When the installation fails.
#[must_use]
pub fn kafka_home() -> &'static Path {
    static HOME: OnceLock<PathBuf> = OnceLock::new();
    HOME.get_or_init(|| install_kafka(&[]))
}

/// Runs `kafka/setup.sh` and returns the directory in which it installed Apache Kafka.
fn install_kafka(version: &[&str]) -> PathBuf {
    let setup = tests_dir().join("comparison/kafka/setup.sh");
    let output = Command::new("bash").arg(setup).args(version).output().expect("setup.sh");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    PathBuf::from(String::from_utf8_lossy(&output.stdout).trim())
}
