//! `cordoned.log.dirs`: log directories that get no new partitions (KIP-1066).

use std::path::{Path, PathBuf};

use super::value::parse_list;
use super::{Config, DynamicBrokerConfigs, broker_value, keys};

/// Matches all log directories.
const ALL: &str = "*";

/// The effective value of `cordoned.log.dirs`.
#[derive(Debug)]
pub struct CordonedLogDirs(Vec<String>);

impl CordonedLogDirs {
    #[must_use]
    pub fn of(config: &Config, dynamic: &DynamicBrokerConfigs) -> Self {
        let value = keys::broker_key(keys::CORDONED_LOG_DIRS).map(|key| broker_value(config, dynamic, key));
        Self(value.map_or_default(|value| parse_list(&value.to_string())))
    }

    #[must_use]
    pub fn contains(&self, dir: &Path) -> bool {
        self.0.iter().any(|entry| entry == ALL || absolute(Path::new(entry)) == absolute(dir))
    }

    /// # Errors
    /// The value does not match the log directories. The message is Kafka's.
    pub(super) fn check(&self, config: &Config) -> Result<(), String> {
        if self.0.iter().any(|entry| entry == ALL) {
            if self.0.len() > 1 {
                return Err(
                    "requirement failed: When cordoned.log.dirs is set to *, it must not contain other values"
                        .to_owned(),
                );
            }
            return Ok(());
        }
        let log_dirs: Vec<PathBuf> = config.log_dirs().iter().map(|dir| absolute(dir)).collect();
        let is_missing = |entry: &&String| !log_dirs.contains(&absolute(Path::new(entry)));
        let missing: Vec<&str> = self.0.iter().filter(is_missing).map(String::as_str).collect();
        if missing.is_empty() {
            return Ok(());
        }
        Err(format!(
            "requirement failed: All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing \
             entries : {}",
            missing.join(", ")
        ))
    }
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}
