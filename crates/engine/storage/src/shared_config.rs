//! The single shared copy of a topic's log settings on a broker.
//!
//! The topic's partitions and logs each have a [`ConfigView`] of the settings, which is refreshed when their lock is acquired.
//! An operation therefore starts with the current settings, and they do not change while it holds the lock.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwap;
use log_config::LogConfig;

/// Settings that can be replaced. Clones share them.
#[derive(Clone, Debug)]
pub struct SharedConfig(Arc<Versioned>);

#[derive(Debug)]
struct Versioned {
    config: ArcSwap<LogConfig>,
    /// Raised after each replacement. Reading it is cheaper than loading `config`.
    version: AtomicU64,
}

impl SharedConfig {
    #[must_use]
    pub fn load(&self) -> Arc<LogConfig> {
        self.0.config.load_full()
    }

    pub fn store(&self, config: LogConfig) {
        self.0.config.store(Arc::new(config));
        self.0.version.fetch_add(1, Ordering::Release);
    }

    #[must_use]
    pub fn view(&self) -> ConfigView {
        let version = self.0.version.load(Ordering::Acquire);
        ConfigView { source: self.clone(), version, config: self.load() }
    }
}

impl From<LogConfig> for SharedConfig {
    fn from(config: LogConfig) -> Self {
        Self(Arc::new(Versioned { config: ArcSwap::from_pointee(config), version: AtomicU64::new(0) }))
    }
}

/// A [`SharedConfig`] as of the last refresh.
#[derive(Debug)]
pub struct ConfigView {
    source: SharedConfig,
    version: u64,
    config: Arc<LogConfig>,
}

impl ConfigView {
    /// Catches up with the source, and returns whether that had changed.
    #[inline]
    pub fn refresh(&mut self) -> bool {
        let has_changed = self.source.0.version.load(Ordering::Acquire) != self.version;
        if has_changed {
            *self = self.source.view();
        }
        has_changed
    }
}

impl Deref for ConfigView {
    type Target = LogConfig;

    #[inline]
    fn deref(&self) -> &LogConfig {
        &self.config
    }
}
