//! Counts connections by the client software name and version sent in ApiVersions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

/// Limit on the names that are reported, since clients can send any name.
const NAMES_MAX: usize = 200;
/// Names and versions, which are ASCII, are truncated to this many bytes.
const SHOWN_MAX: usize = 64;

/// Open connections of the clients that have identified their software.
#[derive(Debug, Default)]
pub struct ClientSoftware {
    named: Mutex<BTreeMap<Name, Arc<SoftwareEntry>>>,
}

/// Listener, name and version.
type Name = (Arc<str>, String, String);

/// A client software name and version on one listener.
#[derive(Debug)]
pub struct SoftwareEntry {
    pub listener: Arc<str>,
    pub name: String,
    pub version: String,
    connections: AtomicUsize,
}

/// One connection's client software. The connection is counted until this is dropped.
#[derive(Debug)]
pub struct Software(Arc<SoftwareEntry>);

impl ClientSoftware {
    #[must_use]
    pub fn enter(&self, listener: &Arc<str>, name: &str, version: &str) -> Software {
        let shown = |text: &str| text.get(..SHOWN_MAX).unwrap_or(text).to_owned();
        let key = (Arc::clone(listener), shown(name), shown(version));
        let mut named = self.named.lock();
        if !named.contains_key(&key) && named.len() >= NAMES_MAX {
            named.retain(|_, named| named.connections() > 0);
        }
        let new = || {
            let (listener, name, version) = key.clone();
            Arc::new(SoftwareEntry { listener, name, version, connections: AtomicUsize::new(0) })
        };
        let found = match named.get(&key) {
            Some(found) => Arc::clone(found),
            // Over the limit: only this connection keeps the name.
            None if named.len() >= NAMES_MAX => new(),
            None => Arc::clone(named.entry(key.clone()).or_insert_with(new)),
        };
        found.connections.fetch_add(1, Ordering::Relaxed);
        Software(found)
    }

    /// Returns all recently seen names, including some that no longer have connections.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<SoftwareEntry>> {
        self.named.lock().values().cloned().collect()
    }
}

impl SoftwareEntry {
    #[must_use]
    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }
}

impl std::ops::Deref for Software {
    type Target = SoftwareEntry;

    fn deref(&self) -> &SoftwareEntry {
        &self.0
    }
}

impl Drop for Software {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_are_counted_by_software_and_names_are_bounded() {
        let (software, listener) = (ClientSoftware::default(), Arc::from("PLAINTEXT"));
        let java = software.enter(&listener, "apache-kafka-java", "4.4.0");
        let again = software.enter(&listener, "apache-kafka-java", "4.4.0");
        assert_eq!(java.connections(), 2);
        drop(again);
        let kept: Vec<_> =
            (0..2 * NAMES_MAX).map(|n| software.enter(&listener, &format!("made-up-{n}"), "1")).collect();
        assert_eq!(software.all().len(), NAMES_MAX);
        assert_eq!(kept.last().unwrap().name, format!("made-up-{}", 2 * NAMES_MAX - 1));
        drop((java, kept));
        assert!(software.all().iter().all(|named| named.connections() == 0));
        assert_eq!(software.enter(&listener, &"x".repeat(1000), "1").name.len(), SHOWN_MAX);
    }
}
