//! Client properties, read from a Java properties file or set individually.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::Path;

/// An invalid setting. The message names the key, the value and what is expected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct PropertyError(pub String);

/// Client properties, such as the content of `client.properties`. Later settings replace earlier ones.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Properties(BTreeMap<String, String>);

impl Properties {
    /// # Errors
    /// The file cannot be read, or is not a valid Java properties file (`InvalidData`).
    pub fn read(path: &Path) -> io::Result<Self> {
        let text = config::read_text(path)?;
        Self::parse(&text).map_err(|reason| io::Error::new(io::ErrorKind::InvalidData, reason))
    }

    /// # Errors
    /// Reports the line that is not valid Java properties syntax.
    pub fn parse(text: &str) -> Result<Self, String> {
        let named = |(key, value): (String, String)| (one_name(&key).to_owned(), value);
        config::read_properties(text).map(|entries| Self(entries.into_iter().map(named).collect()))
    }

    pub fn set(&mut self, key: &str, value: &str) {
        self.0.insert(one_name(key).to_owned(), value.to_owned());
    }

    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Returns the value of the first of several aliases that is set.
    #[must_use]
    pub fn first(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().find_map(|key| self.get(key))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Merges `other` into these properties. Its values take precedence.
    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }
}

/// Maps librdkafka's and rpk's names to Java's, so that a later setting replaces an earlier one under any of them.
fn one_name(key: &str) -> &str {
    match key {
        "metadata.broker.list" | "brokers" => "bootstrap.servers",
        "sasl.mechanisms" => "sasl.mechanism",
        other => other,
    }
}

/// Prints only the keys, because values may be passwords.
impl fmt::Debug for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}
