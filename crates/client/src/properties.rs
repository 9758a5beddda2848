//! Client properties, read from a Java properties file or set individually.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// An invalid setting. The message names the key, the value and what is expected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct PropertyError(pub String);

/// Client properties, such as the content of `client.properties`. Later settings replace earlier ones.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Properties(BTreeMap<String, Value>);

struct Value {
    text: String,
    /// See [`Properties::unread`]. Comparisons ignore it.
    is_read: AtomicBool,
}

impl Properties {
    /// # Errors
    /// The file cannot be read, or is not a valid Java properties file (`InvalidData`).
    pub fn read(path: &Path) -> io::Result<Self> {
        let text = config::read_properties_text(path)?;
        Self::parse(&text).map_err(|reason| io::Error::new(io::ErrorKind::InvalidData, reason))
    }

    /// # Errors
    /// Reports the line that is not valid Java properties syntax.
    pub fn parse(text: &str) -> Result<Self, String> {
        let named = |(key, value): (String, String)| (one_name(&key).to_owned(), Value::new(value));
        config::read_properties(text).map(|entries| Self(entries.into_iter().map(named).collect()))
    }

    /// Replaces the placeholders of `config.providers`, such as `${env:NAME}`, with values from this process's environment and files.
    ///
    /// # Errors
    /// A placeholder has no provider, or its source has no value.
    pub fn resolve_placeholders(&mut self) -> Result<(), PropertyError> {
        let resolved = config::resolve_client_placeholders(self.iter());
        let resolved = resolved.map_err(|problem| PropertyError(problem.to_string()))?;
        for ((key, value), setting) in self.0.iter_mut().zip(resolved) {
            value.text = setting.value;
            *value.is_read.get_mut() |= key.starts_with("config.providers");
        }
        Ok(())
    }

    pub fn set(&mut self, key: &str, value: &str) {
        self.0.insert(one_name(key).to_owned(), Value::new(value.to_owned()));
    }

    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.mark_read(key);
        self.0.get(key).map(|value| value.text.as_str())
    }

    /// Returns the keys that were not looked up since they were set, and so have had no effect. Iterating is not a look-up.
    pub fn unread(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, value)| !value.is_read.load(Ordering::Relaxed)).map(|(key, _)| key.as_str())
    }

    /// Excludes `key` from [`Self::unread`].
    pub fn mark_read(&self, key: &str) {
        if let Some(value) = self.0.get(key) {
            value.is_read.store(true, Ordering::Relaxed);
        }
    }

    /// Returns the value of the first of several aliases that is set.
    #[must_use]
    pub fn first(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().find_map(|key| self.get(key))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.text.as_str()))
    }

    /// Merges `other` into these properties. Its values take precedence.
    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }
}

impl Value {
    fn new(text: String) -> Self {
        Self { text, is_read: AtomicBool::new(false) }
    }
}

impl Clone for Value {
    fn clone(&self) -> Self {
        Self { text: self.text.clone(), is_read: self.is_read.load(Ordering::Relaxed).into() }
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Value {}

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
