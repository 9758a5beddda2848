//! The `ottla` commands that act on a cluster, as used by people and by scripts.

mod access;
mod administration;
mod answers;
mod authentication;
mod changes;
mod consume;
mod copy;
mod debug_bundle;
mod diagnosis;
mod divergence;
mod doctor;
mod encodings;
mod exact_input;
mod exec;
mod groups;
mod import;
mod loading;
mod mirror;
mod placement;
mod profiles;
mod record_plans;
mod records;
mod relay;
mod retention;
mod scale;
mod scaling;
mod schemas;
mod settings;
mod spellings;
mod sql;
mod table;
mod tokens;
mod topics;
mod undelete;

use serde_json::Value;
use tempfile::TempDir;
use tests::broker_process::BrokerProcess;
use tests::tool::{Finished, Tool};

/// A broker, and a home directory without profiles.
struct Fixture {
    broker: BrokerProcess,
    home: TempDir,
}

impl Fixture {
    fn new(overrides: &[&str]) -> Self {
        // Otherwise the first member of each group waits three seconds for others.
        let defaults = ["group.initial.rebalance.delay.ms=0"];
        let broker = BrokerProcess::start(&[&defaults, overrides].concat());
        Self { broker, home: tempfile::tempdir().unwrap() }
    }

    fn address(&self) -> String {
        self.broker.address().to_string()
    }

    fn tool(&self, args: &[&str]) -> Tool {
        self.broker.ottla(args).env("HOME", self.home.path().to_str().unwrap())
    }

    /// Runs a command that must succeed and returns its stdout.
    fn stdout_of(&self, args: &[&str]) -> String {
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
