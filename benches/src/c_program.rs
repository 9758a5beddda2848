//! Compiles the benchmarks' C programs. Warnings are errors, which is how these programs are linted.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use anyhow::{Context as _, ensure};

use crate::server::workspace;

pub(crate) static GENERATOR: CProgram = CProgram::new("generator/main.c", "generator", &["-lm"]);
pub(crate) static VOLUME_DEVICE: CProgram = CProgram::new("volume/device.c", "volume-device", &[]);
pub(crate) static ALLOCATION_COUNTER: CProgram =
    CProgram::new("count-allocations.c", "count-allocations.so", &["-shared", "-fPIC"]);
pub(crate) static LIBRDKAFKA_CLIENT: CProgram =
    CProgram::new("clients/librdkafka.c", "librdkafka-load", &["-lrdkafka", "-lpthread"]);

pub(crate) struct CProgram {
    /// Path below `benches/`.
    source: &'static str,
    name: &'static str,
    flags: &'static [&'static str],
    built: OnceLock<PathBuf>,
}

impl CProgram {
    const fn new(source: &'static str, name: &'static str, flags: &'static [&'static str]) -> Self {
        Self { source, name, flags, built: OnceLock::new() }
    }

    /// Returns the path of the program, which the first call compiles next to this executable.
    pub(crate) fn path(&self) -> anyhow::Result<&PathBuf> {
        if let Some(path) = self.built.get() {
            return Ok(path);
        }
        let path = std::env::current_exe()?.with_file_name(self.name);
        let status = Command::new("cc")
            .args(["-O2", "-Wall", "-Wextra", "-Werror", "-o"])
            .arg(&path)
            .arg(workspace().join("benches").join(self.source))
            .args(self.flags)
            .status()
            .context("failed to run cc; install a C compiler")?;
        ensure!(status.success(), "failed to compile benches/{}: cc ended with {status}", self.source);
        Ok(self.built.get_or_init(|| path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_without_dependencies_compile_without_warnings() {
        for program in [&GENERATOR, &VOLUME_DEVICE, &ALLOCATION_COUNTER] {
            program.path().unwrap();
        }
    }
}
