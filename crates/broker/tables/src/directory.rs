//! Knows which topics want a table, and runs the tables that this broker owns.
//!
//! The owner follows from the metadata by rendezvous hashing, so it changes only when a broker leaves or joins. Two brokers can briefly both
//! believe that they own a table. Only one of their commits succeeds.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use metadata::{ConfigResource, ConfigResourceKind, MetadataImage, TableState};
use model::BrokerId;
use node::table_topics;
use parking_lot::Mutex;
use supervisor::spawn_restarting;
use tokio::sync::Notify;

use crate::host::{Host, is_waiting};
use crate::owner;
use crate::runner::{Runner, Status};

/// A table, or a topic whose table is still to be created.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) name: String,
    pub(crate) topic: Arc<str>,
    /// `None` until its owner has created it.
    pub(crate) state: Option<TableState>,
    pub(crate) is_enabled: bool,
    /// The other topic that has the table of this name.
    pub(crate) rival: Option<Arc<str>>,
    pub(crate) owner: Option<BrokerId>,
    /// See [`is_waiting`].
    pub(crate) is_waiting: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Directory {
    /// The name of each enabled topic's table.
    enabled: Mutex<BTreeMap<Arc<str>, String>>,
    runners: Mutex<BTreeMap<String, Arc<Runner>>>,
    is_stale: AtomicBool,
}

impl Directory {
    /// Follows changes of these resources, and of the brokers.
    pub(crate) fn note<'a>(
        &self,
        host: &Host,
        image: &MetadataImage,
        changed: impl Iterator<Item = &'a ConfigResource>,
    ) {
        for topic in changed
            .filter(|resource| resource.kind == ConfigResourceKind::Topic)
            .map(|resource| &resource.name)
        {
            let before = match table_topics::settings(&host.node.config, image, topic) {
                Some(settings) => self.enabled.lock().insert(Arc::clone(topic), settings.name),
                None => self.enabled.lock().remove(topic),
            };
            before.inspect(|name| self.wake(name));
        }
        self.is_stale.store(true, Ordering::Release);
    }

    /// Returns all tables, by name.
    pub(crate) fn entries(&self, image: &MetadataImage) -> Vec<Entry> {
        let entry = |name: &str, topic: Arc<str>, state: Option<TableState>| {
            let owner = owner_of(image, name, state.as_ref());
            let is_waiting =
                owner.zip(state.as_ref()).is_some_and(|(owner, state)| is_waiting(image, owner, state));
            Entry { name: name.to_owned(), topic, state, is_enabled: false, rival: None, owner, is_waiting }
        };
        let stored = image.table_names().filter_map(|name| {
            image.table(name).map(|state| entry(name, (*state.topic).into(), Some(state)))
        });
        let (mut entries, mut refused): (BTreeMap<String, Entry>, _) =
            (stored.map(|it| (it.name.clone(), it)).collect(), Vec::new());
        for (topic, name) in self.enabled.lock().iter() {
            let known = entries.entry(name.clone()).or_insert_with(|| entry(name, Arc::clone(topic), None));
            if known.topic == *topic {
                known.is_enabled = true;
            } else {
                refused.push(Entry {
                    rival: Some(Arc::clone(&known.topic)),
                    ..entry(name, Arc::clone(topic), None)
                });
            }
        }
        entries.into_values().chain(refused).collect()
    }

    /// Starts and cancels runners, if the metadata has changed.
    pub(crate) fn reconcile(&self, host: &Arc<Host>) {
        if !self.is_stale.swap(false, Ordering::AcqRel) {
            return;
        }
        let mut runners = self.runners.lock();
        let mut before = std::mem::take(&mut *runners);
        for Entry { name, topic, state, is_enabled, owner, .. } in self.entries(&host.node.image()) {
            // A disabled table has a runner too, because its files may have moved.
            if owner != Some(host.node.node_id) || !is_enabled && state.is_none() {
                continue;
            }
            let is_active = is_enabled || state.is_some_and(|state| state.is_dropping);
            let kept = before
                .get(&name)
                .is_some_and(|runner| runner.topic == topic && runner.is_active == is_active)
                .then(|| before.remove(&name))
                .flatten();
            runners.insert(name.clone(), kept.unwrap_or_else(|| start(host, name, topic, is_active)));
        }
        before.values().for_each(|runner| runner.cancel.cancel());
    }

    /// Begins a round that commits the topic's records.
    pub(crate) fn flush(&self, name: &str) {
        self.runners.lock().get(name).inspect(|it| it.is_flush_requested.store(true, Ordering::Release));
        self.wake(name);
    }

    fn wake(&self, name: &str) {
        self.runners.lock().get(name).inspect(|runner| runner.wake.notify_one());
    }

    pub(crate) fn statuses(&self) -> BTreeMap<String, Status> {
        self.runners
            .lock()
            .iter()
            .map(|(name, runner)| (name.clone(), runner.status.lock().clone()))
            .collect()
    }
}

fn start(host: &Arc<Host>, name: String, topic: Arc<str>, is_active: bool) -> Arc<Runner> {
    let cancel = host.node.shutdown.child_token();
    let runner = Arc::new(Runner {
        host: Arc::clone(host),
        name,
        topic,
        is_active,
        status: Mutex::default(),
        wake: Notify::new(),
        is_flush_requested: AtomicBool::new(false),
        cancel,
    });
    spawn_restarting("table", Arc::clone(&runner), |runner: Arc<Runner>| {
        runner.cancel.clone().run_until_cancelled_owned(Box::pin(owner::run(runner)))
    });
    runner
}

pub(crate) fn owner_of(image: &MetadataImage, name: &str, state: Option<&TableState>) -> Option<BrokerId> {
    let local = state.and_then(|state| state.local_broker);
    let able = image.brokers().filter(|it| it.is_active() && local.is_none_or(|id| id == it.id.0));
    able.map(|broker| broker.id).max_by_key(|id| {
        twox_hash::XxHash3_64::oneshot_with_seed(id.0.unsigned_abs().into(), name.as_bytes())
    })
}
