//! The `ottla` commands that act on a cluster, as used by people and by scripts.

mod answers;
mod doctor;
mod encodings;
mod groups;
mod guesses;
mod import;
mod logins;
mod records;
mod schemas;
mod tokens;
mod topics;
mod undelete;

use serde_json::Value;
use tempfile::TempDir;
use tests::broker_process::{BrokerProcess, binary};
use tests::tool::{Finished, Tool};

/// Returns a command for the cluster at `brokers`, without a profile.
fn command(brokers: &str, args: &[&str]) -> Tool {
    let tool = Tool::new(binary()).args(args).env("HOME", "/nonexistent").env("XDG_CONFIG_HOME", "");
    tool.env("OTTLA_BROKERS", brokers)
}

/// A broker, and a home directory without profiles.
struct Setting {
    broker: BrokerProcess,
    home: TempDir,
}

impl Setting {
    fn new(overrides: &[&str]) -> Self {
        Self { broker: BrokerProcess::start(overrides), home: tempfile::tempdir().unwrap() }
    }

    fn address(&self) -> String {
        self.broker.address().to_string()
    }

    fn tool(&self, args: &[&str]) -> Tool {
        let home = self.home.path().to_str().unwrap();
        let tool = Tool::new(binary()).args(args).env("HOME", home).env("XDG_CONFIG_HOME", "");
        tool.env("OTTLA_BROKERS", &self.address())
    }

    /// Runs a command that must succeed and returns its stdout.
    fn says(&self, args: &[&str]) -> String {
        self.tool(args).stdout()
    }

    fn fails(&self, args: &[&str], code: i32) -> Finished {
        let finished = self.tool(args).fails();
        assert_eq!(finished.code, Some(code), "{finished}");
        finished
    }

    /// Runs a command and returns its JSON envelope and exit code.
    fn json(&self, args: &[&str]) -> (Value, Option<i32>) {
        let finished = self.tool(&[args, &["-o", "json"]].concat()).run();
        let parsed = serde_json::from_str(&finished.stdout);
        (parsed.unwrap_or_else(|error| panic!("{error}: {finished}")), finished.code)
    }

    /// Creates a topic that contains these lines.
    fn fill(&self, topic: &str, partitions: &str, lines: &str) {
        self.tool(&["topic", "create", topic, "-n", partitions]).succeeds();
        self.tool(&["produce", topic, "-K", ":"]).stdin(lines).succeeds();
    }
}
