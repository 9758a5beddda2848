//! Load generated with librdkafka, the client library behind most languages. `benches/clients/librdkafka.c`
//! is compiled on first use.
//!
//! It costs more than our own load generator, and shares the CPU cores with the brokers as applications do.

use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, ensure};
use serde::Deserialize;

use crate::c_program::LIBRDKAFKA_CLIENT;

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
        let program =
            LIBRDKAFKA_CLIENT.path().context("these rows need librdkafka (Debian: librdkafka-dev)")?;
        let mut command = Command::new(program);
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
