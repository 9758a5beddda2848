//! Per-listener settings. Keys with the listener's prefix take precedence over global ones, in this order:
//!
//! ```text
//! listener.name.<listener>.<mechanism>.<key>   listener.name.<listener>.<key>   <key>
//! ```

use super::error::Problem;
use super::{Config, Value, keys};

/// A view of the configuration for one listener.
#[derive(Clone, Copy, Debug)]
pub struct ListenerConfig<'a> {
    config: &'a Config,
    listener: &'a str,
}

/// A value, with the key name and origin from which it came.
#[derive(Clone, Debug)]
pub(super) struct ResolvedValue {
    pub(super) value: Value,
    /// `key (origin)`, for error messages. Never contains the value.
    pub(super) source_label: String,
}

impl<'a> ListenerConfig<'a> {
    #[must_use]
    pub fn new(config: &'a Config, listener: &'a str) -> Self {
        Self { config, listener }
    }

    pub(super) fn config(&self) -> &'a Config {
        self.config
    }

    pub(super) fn listener(&self) -> &'a str {
        self.listener
    }

    /// Returns `listener.name.<listener>.<key>`.
    #[must_use]
    pub fn name_of(&self, key: &str) -> String {
        format!("listener.name.{}.{key}", self.listener.to_lowercase())
    }

    /// # Errors
    /// The value with the listener's prefix is invalid for the key.
    pub(super) fn find(&self, key: &'static str) -> Result<ResolvedValue, Problem> {
        if let Some(found) = self.with_prefix(&self.name_of(key), key)? {
            return Ok(found);
        }
        Ok(ResolvedValue {
            value: self.config.value(key),
            source_label: format!("{key} ({})", self.config.origin(key)),
        })
    }

    /// Looks up `key` for one SASL mechanism, falling back to [`Self::find`].
    ///
    /// # Errors
    /// See [`Self::find`].
    pub(super) fn find_for_mechanism(
        &self,
        mechanism: &str,
        key: &'static str,
    ) -> Result<ResolvedValue, Problem> {
        match self.find_only_for_mechanism(mechanism, key)? {
            Some(found) => Ok(found),
            None => self.find(key),
        }
    }

    /// Looks up `key` for one SASL mechanism of this listener, without a fallback.
    ///
    /// # Errors
    /// See [`Self::find`].
    pub(super) fn find_only_for_mechanism(
        &self,
        mechanism: &str,
        key: &'static str,
    ) -> Result<Option<ResolvedValue>, Problem> {
        let name = self.name_of(&format!("{}.{key}", mechanism.to_lowercase()));
        self.with_prefix(&name, key)
    }

    fn with_prefix(&self, name: &str, key: &'static str) -> Result<Option<ResolvedValue>, Problem> {
        let (Some((text, origin)), Some(declared)) = (self.config.extra.get(name), keys::broker_key(key))
        else {
            return Ok(None);
        };
        let source_label = format!("{name} ({origin})");
        match Value::parse(declared, text) {
            Ok(value) => Ok(Some(ResolvedValue { value, source_label })),
            Err(invalid) => Err(Problem::general(format!("{source_label}: {}", invalid.reason))),
        }
    }
}

impl ResolvedValue {
    pub(super) fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    pub(super) fn list(&self) -> &[String] {
        match &self.value {
            Value::List(list) => list,
            _ => &[],
        }
    }

    pub(super) fn is_true(&self) -> bool {
        self.value == Value::Boolean(true)
    }

    /// Returns 0 if the value is not a number.
    pub(super) fn number(&self) -> i64 {
        match self.value {
            Value::Number(number) => number,
            _ => 0,
        }
    }
}
