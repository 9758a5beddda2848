//! Origins of settings.

use std::fmt;
use std::path::PathBuf;

/// The origin of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    Default,
    /// A default of the runtime environment, which is the container image.
    Place,
    /// A key in Ottla's TOML file.
    Toml {
        path: PathBuf,
        line: usize,
    },
    /// A line of a `server.properties`.
    Properties {
        path: PathBuf,
        line: usize,
    },
    /// The environment variable of this name.
    Environment(String),
    Override,
    /// `--data-dir`.
    DataDir,
    /// Dynamic configuration from the cluster metadata, as set by `kafka-configs.sh`.
    RunTime,
    /// An option of a JAAS login module.
    LoginModule,
    /// The properties of a client.
    Client,
}

/// One unparsed setting from a source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    pub name: String,
    pub value: String,
    pub origin: Origin,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::Place => f.write_str("default of the container image"),
            Self::Toml { path, line } | Self::Properties { path, line } => {
                write!(f, "{}:{line}", path.display())
            }
            Self::Environment(name) => write!(f, "environment variable {name}"),
            Self::Override => f.write_str("--override"),
            Self::DataDir => f.write_str("--data-dir"),
            Self::RunTime => f.write_str("set at run time"),
            Self::LoginModule => f.write_str("JAAS option"),
            Self::Client => f.write_str("client settings"),
        }
    }
}
