//! Load generated with librdkafka, the client library behind most languages. `benches/clients/librdkafka.c`
//! is compiled on first use.
//!
//! It costs more than our own load generator, and shares the CPU cores with the brokers as applications do.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;

use anyhow::{Context as _, ensure};
use serde::Deserialize;

use crate::server::workspace;

/// The client's results.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct ClientReport {
    pub bytes: u64,
    pub requests: u64,
    pub seconds: f64,
    /// Latencies in microseconds, from when a record was due until it was acknowledged.
    pub p50: f64,
    pub p99: f64,
    pub p999: f64,
}

/// A running load.
#[derive(Debug)]
pub struct ClientLoad(Child);

impl ClientLoad {
    /// # Errors
    /// When librdkafka is not installed or the program does not start.
    pub fn start(arguments: &[&str]) -> anyhow::Result<Self> {
        let mut command = Command::new(program()?);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped());
        Ok(Self(command.spawn().context("the librdkafka client")?))
    }

    /// # Errors
    /// When the load fails. The program prints the reason to standard error.
    pub fn finish(self) -> anyhow::Result<ClientReport> {
        let output = self.0.wait_with_output()?;
        ensure!(output.status.success(), "the librdkafka client: {}", output.status);
        Ok(serde_json::from_slice(&output.stdout)?)
    }
}

fn program() -> anyhow::Result<&'static PathBuf> {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    if let Some(program) = PROGRAM.get() {
        return Ok(program);
    }
    let program = workspace().join("target/librdkafka-load");
    let status = Command::new("cc")
        .args(["-O2", "-Wall", "-Wextra", "-Werror", "-o"])
        .arg(&program)
        .arg(workspace().join("benches/clients/librdkafka.c"))
        .args(["-lrdkafka", "-lpthread"])
        .status()
        .context("cc")?;
    ensure!(status.success(), "these rows need a C compiler and librdkafka (Debian: gcc, librdkafka-dev)");
    Ok(PROGRAM.get_or_init(|| program))
}
