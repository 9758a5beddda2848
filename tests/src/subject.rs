//! The broker that a client test runs against: Ottla, or Apache Kafka to validate the test itself.
//!
//! `SUBJECT` selects it: unset for Ottla, `kafka` for a new Apache Kafka per test, or `HOST:PORT` for a
//! running broker.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use testkit::requests::{topic, with_configs};
use testkit::{Client, RawClient};

use crate::broker_process::BrokerProcess;
use crate::oracle::Oracle;

/// For tests with very old record timestamps, which retention would otherwise delete during the test.
pub const KEEPS_OLD_RECORDS: &str = "log.retention.ms=-1";

/// A broker under test. Stopped on drop, unless it was already running before the test.
#[derive(Debug)]
pub enum Subject {
    Ottla(BrokerProcess),
    Kafka(Oracle),
    Running(String),
}

impl Subject {
    /// A broker with default configuration.
    #[must_use]
    pub fn start() -> Self {
        Self::start_with(&[])
    }

    /// A broker with `overrides` (`key=value`).
    #[must_use]
    pub fn start_with(overrides: &[&str]) -> Self {
        match std::env::var("SUBJECT").ok().as_deref() {
            None | Some("" | "ottla") => Self::Ottla(BrokerProcess::start(overrides)),
            Some("kafka") => Self::Kafka(Oracle::start(overrides)),
            Some(address) => Self::Running(address.to_owned()),
        }
    }

    /// HOST:PORT, as clients take it.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        match self {
            Self::Ottla(broker) => broker.address().to_string(),
            Self::Kafka(oracle) => oracle.address().to_string(),
            Self::Running(address) => address.clone(),
        }
    }

    /// Returns a retrying client.
    #[must_use]
    pub fn client(&self) -> Client {
        Client::new(&self.bootstrap())
    }

    /// Opens a connection, for requests that are sent once.
    ///
    /// # Panics
    /// When the broker does not accept it.
    #[must_use]
    pub fn connect(&self) -> RawClient {
        RawClient::open(self.bootstrap().parse().expect("one IP address and port"))
    }

    /// Returns the log directory, which is unknown for an external broker.
    #[must_use]
    pub fn log_dir(&self) -> Option<PathBuf> {
        match self {
            Self::Ottla(broker) => Some(broker.data_dir().to_path_buf()),
            Self::Kafka(oracle) => Some(oracle.log_dir()),
            Self::Running(_) => None,
        }
    }

    /// Creates a topic whose name starts with `name` and is not in use, and returns the name.
    #[must_use]
    pub fn create_topic(&self, name: &str, partitions: u32, configs: &[&str]) -> String {
        let name = unique(name);
        self.create_topic_named(&name, partitions, configs);
        name
    }

    pub fn create_topic_named(&self, name: &str, partitions: u32, configs: &[&str]) {
        create_topic(&self.bootstrap(), name, partitions, configs);
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        match self {
            Self::Ottla(broker) => broker.kill(),
            Self::Kafka(oracle) => oracle.kill(),
            Self::Running(address) => panic!("{address} is not ours to kill"),
        }
    }

    /// Sends SIGTERM and waits for the exit.
    pub fn stop(&mut self) {
        match self {
            Self::Ottla(broker) => broker.stop(),
            Self::Kafka(oracle) => oracle.stop(),
            Self::Running(address) => panic!("{address} is not ours to stop"),
        }
    }

    /// Restarts on the same files and port, after [`Subject::stop`] or [`Subject::kill`].
    #[must_use]
    pub fn restart(self) -> Self {
        match self {
            Self::Ottla(broker) => Self::Ottla(broker.restart()),
            Self::Kafka(oracle) => {
                oracle.restart();
                Self::Kafka(oracle)
            }
            Self::Running(address) => panic!("{address} is not ours to start"),
        }
    }
}

/// Creates a topic with one replica and `configs` (`key=value`). See [`Client::create_topic`].
///
/// # Panics
/// When a setting has no `=`.
pub fn create_topic(bootstrap: &str, name: &str, partitions: u32, configs: &[&str]) {
    let configs: Vec<_> = configs.iter().map(|pair| pair.split_once('=').expect("key=value")).collect();
    Client::new(bootstrap).create_topic(with_configs(topic(name, partitions.cast_signed(), 1), &configs));
}

/// A name that no other test of this run uses, also against a broker that several share.
#[must_use]
pub fn unique(name: &str) -> String {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    format!("{name}-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed))
}
