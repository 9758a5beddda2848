//! Mirroring: keeps topics, group offsets and access rules as a live copy of another cluster, with identical offsets.
//!
//! ```text
//!                 ┌─ every broker ─────────────────────────────────────────────┐
//! source ─fetch─▶ │ copier ─▶ the partitions that it leads ◀─ steps, align     │
//!        ◀─────── │ forward ◀─ producers      group_sync ─▶ its coordinators   │
//!                 ├─ one broker per mirror ────────────────────────────────────┤
//!        ───────▶ │ lead: topics, settings, access rules, promotions           │
//!                 └──────────────────────────────┬─────────────────────────────┘
//! user ─▶ api ─▶ commands ─────────────────────▶ Update ─▶ decide (pure, on the active controller) ─▶ metadata
//! ```
//!
//! `ownership` has the life cycle that all copied objects share; start there. What must last is in the metadata (`metadata::MirrorTopic`), and
//! a partition's copy resumes at its log end. Failures are kept in memory, because a new leader finds them again. Without a mirror, no task runs.

mod align;
mod api;
mod calls;
mod checkpoint;
mod commands;
mod copier;
mod decide;
mod discovery;
mod exposure;
mod forward;
mod group_sync;
mod handover;
mod lead;
mod local_log;
mod monitoring;
mod objects;
mod omissions;
mod ownership;
mod progress;
mod reclaim;
mod report;
mod running;
mod screening;
mod send_buffer;
mod settings;
mod source;
mod source_api;
mod status;
mod steps;
mod stray_keys;
mod topic_settings;
mod update;
mod verify;

use std::sync::Arc;

use findings::Finding;
use groups::Groups;
use metadata::{MetadataDelta, MetadataImage, Mirror};
use metric_catalog::Collector;
use node::Node;
use node::api::Api;
use node::forwarding::ProduceForwarder;
use node::service::Service;
use share::Share;
use supervisor::spawn_restarting;

use running::{Host, Running, RunningMirrors};

#[derive(Debug)]
pub struct Mirroring {
    host: Arc<Host>,
    mirrors: Arc<RunningMirrors>,
}

impl Mirroring {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups, share: &Arc<Share>) -> Arc<Self> {
        let mirrors = Arc::new(RunningMirrors::default());
        groups.coordinator.hand_over_with(mirrors.clone());
        Arc::new(Self { host: Arc::new(Host::new(node, groups, share)), mirrors })
    }

    #[must_use]
    pub fn forwarder(&self) -> Arc<dyn ProduceForwarder> {
        self.mirrors.clone()
    }
}

/// Starts the tasks of a mirror on this broker.
fn start(running: &Arc<Running>) {
    fn spawn<F: Future<Output = ()> + Send + 'static>(
        name: &'static str,
        running: &Arc<Running>,
        run: fn(Arc<Running>) -> F,
    ) {
        spawn_restarting(name, Arc::clone(running), move |running: Arc<Running>| {
            running.cancel.clone().run_until_cancelled_owned(Box::pin(run(running)))
        });
    }
    spawn("mirror-copier", running, copier::run);
    spawn("mirror-steps", running, steps::run);
    spawn("mirror-alignment", running, align::run);
    spawn("mirror-groups", running, group_sync::run);
    spawn("mirror-group-lookup", running, group_sync::lookup::run);
    spawn("mirror-metadata", running, lead::run);
    spawn("mirror-checkpoint", running, lead::checkpoints::run);
    spawn("mirror-first-copy", running, verify::check_first_copies);
    spawn("mirror-promotion", running, lead::promotion::run);
}

impl Service for Mirroring {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        vec![api::declare(&Arc::new(api::Handler {
            host: Arc::clone(&self.host),
            mirrors: Arc::clone(&self.mirrors),
        }))]
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.mirrors.follow(&self.host, image).iter().for_each(start);
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if self.host.node.is_broker() && delta.configs_changed.iter().any(Mirror::is_stored_in) {
            self.load(image);
        }
        if image.has_mirrors() {
            self.host.metadata_changed.send_replace(());
        }
    }

    fn close(&self) {
        self.mirrors.clear();
    }

    fn findings(&self) -> Vec<Finding> {
        self.mirrors.all().iter().flat_map(|running| monitoring::findings(running)).collect()
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(monitoring::MirrorCollector(Arc::clone(&self.mirrors))))
    }
}
