//! The state that the tasks of one mirror share on a broker.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use client::admin::mirrors::Connection;
use groups::Groups;
use groups::group_coordinator::GroupCoordinator;
use metadata::{MetadataImage, Mirror, MirrorKey, MirrorTopic, TopicImage};
use model::{LeaderEpoch, Uuid};
use network::memory::Reservation;
use network::peer::PeerPool;
use node::Node;
use node::topic_writer::TopicWriter;
use parking_lot::{Mutex, RwLock};
use replication::Partition;
use share::Share;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::checkpoint::Extent;
use crate::decide::lead_of;
use crate::progress::Progress;
use crate::settings::MirrorSettings;
use crate::source::Source;
use crate::stray_keys::StrayKeys;
use crate::update::{Coverage, TopicRef};

const LOSSES_MAX: usize = 10;
/// Problems that each part of a mirror lists.
const NOTICES_MAX: usize = 50;
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
/// Limit for a round of the group sync that another broker waits for.
pub(crate) const SYNC_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns the first `count_max` texts, followed by the number of the others. `what` is the plural noun for them.
pub(crate) fn abridged(mut texts: Vec<String>, count_max: usize, what: &str) -> Vec<String> {
    let more = texts.len().saturating_sub(count_max);
    texts.truncate(count_max);
    texts.extend((more > 0).then(|| format!("further {what}: {more}")));
    texts
}

/// The broker services that all mirrors share.
#[derive(Debug)]
pub(crate) struct Host {
    pub(crate) node: Arc<Node>,
    pub(crate) groups: Arc<GroupCoordinator>,
    pub(crate) share: Arc<Share>,
    pub(crate) writer: TopicWriter,
    pub(crate) status_peers: PeerPool,
    pub(crate) sync_peers: PeerPool,
    pub(crate) metadata_changed: watch::Sender<()>,
}

impl Host {
    pub(crate) fn new(node: &Arc<Node>, groups: &Groups, share: &Arc<Share>) -> Self {
        let Node { live, replicas, controller_channel, .. } = &**node;
        let client_id = format!("broker-{}-mirroring", node.node_id);
        Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            share: Arc::clone(share),
            writer: TopicWriter::new(
                &client_id,
                Arc::clone(live),
                Arc::clone(replicas),
                Arc::clone(controller_channel),
            ),
            status_peers: live.broker_pool(&client_id, STATUS_TIMEOUT),
            sync_peers: live.broker_pool(&client_id, SYNC_TIMEOUT + STATUS_TIMEOUT),
            metadata_changed: watch::Sender::new(()),
        }
    }
}

/// A mirror as of one image, with its settings parsed.
#[derive(Debug)]
pub(crate) struct Definition {
    pub(crate) mirror: Arc<Mirror>,
    pub(crate) settings: MirrorSettings,
    pub(crate) source: Arc<Source>,
}

/// What this broker's coordinators know about the source's groups.
#[derive(Debug, Default)]
pub(crate) struct GroupState {
    /// The source's selected groups as of the last listing, and whether each has members that may read a mirrored topic.
    pub(crate) listed: Option<BTreeMap<Arc<str>, bool>>,
    /// Since when members have tried to join here.
    pub(crate) waiting: BTreeMap<Arc<str>, Instant>,
    /// Groups whose final offsets are here.
    pub(crate) handed_over: BTreeSet<Arc<str>>,
    pub(crate) recovery_point: Option<ReachedPoint>,
    /// The step that the current group sync is waiting for, as text for its timeout error.
    pub(crate) awaited: &'static str,
}

/// The recovery point of this broker's groups.
#[derive(Clone, Debug)]
pub(crate) struct ReachedPoint {
    /// When the group offsets were read that are committed here.
    pub(crate) read_at: Instant,
    /// How far the source was behind its own source then, in a chain of mirrors.
    pub(crate) upstream_age: Duration,
    pub(crate) extent: Extent,
}

impl ReachedPoint {
    pub(crate) fn age(&self) -> Duration {
        self.read_at.elapsed().saturating_add(self.upstream_age)
    }
}

/// The start and the result of the latest round of the group sync.
pub(crate) type Round = Option<(Instant, Result<Coverage, String>)>;

/// The source's groups, as listed for members that join between two rounds of the group sync.
#[derive(Debug, Default)]
pub(crate) struct Lookup {
    /// The start of the latest attempt that has ended.
    pub(crate) started: Option<Instant>,
    /// The result of the latest attempt that has succeeded, until a later round has listed the groups.
    pub(crate) groups: BTreeSet<Arc<str>>,
}

/// Something about the mirror as a whole that an operator should know.
#[derive(Clone, Debug)]
pub(crate) enum Notice {
    /// A task's last attempt failed. If that lasts, the recovery point shows it.
    Error(String),
    Problem(String),
}

#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) name: Arc<str>,
    pub(crate) id: u64,
    pub(crate) host: Arc<Host>,
    pub(crate) started: Instant,
    pub(crate) cancel: CancellationToken,
    definition: Mutex<Arc<Definition>>,
    /// By topic id and index, for the read-only partitions that this broker leads.
    pub(crate) progress: Mutex<BTreeMap<(Uuid, i32), Progress>>,
    pub(crate) groups: Mutex<GroupState>,
    pub(crate) round_wanted: Notify,
    pub(crate) lookup_wanted: Notify,
    pub(crate) checkpoint_wanted: Notify,
    pub(crate) rounds: watch::Sender<Round>,
    pub(crate) lookups: watch::Sender<Lookup>,
    /// By the part of the mirror that reports them.
    pub(crate) notices: Mutex<BTreeMap<&'static str, Vec<Notice>>>,
    /// The latest ranges that the source has deleted before they were copied, until they are in the checkpoint.
    pub(crate) losses: Mutex<VecDeque<String>>,
    pub(crate) comparisons: Mutex<Vec<Comparison>>,
    pub(crate) copied_bytes: AtomicU64,
}

/// A read-only partition that this broker leads.
#[derive(Clone, Debug)]
pub(crate) struct Led {
    pub(crate) partition: Arc<Partition>,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) state: Arc<MirrorTopic>,
}

impl Led {
    pub(crate) fn index(&self) -> i32 {
        self.partition.id().partition
    }

    pub(crate) fn id(&self) -> (Uuid, i32) {
        (self.partition.topic_id(), self.index())
    }

    pub(crate) fn topic(&self) -> TopicRef {
        TopicRef::of(&self.partition.id().topic, &self.state)
    }
}

/// An unfinished comparison of a compacted partition with the source's.
#[derive(Debug)]
pub(crate) struct Comparison {
    pub(crate) partition: (Uuid, i32),
    pub(crate) rest: Range<i64>,
    pub(crate) keys: StrayKeys,
    pub(crate) since: Instant,
    pub(crate) _memory: Reservation,
}

impl Running {
    pub(crate) fn node(&self) -> &Arc<Node> {
        &self.host.node
    }

    pub(crate) fn definition(&self) -> Arc<Definition> {
        Arc::clone(&self.definition.lock())
    }

    pub(crate) fn with_progress<T>(&self, id: (Uuid, i32), change: impl FnOnce(&mut Progress) -> T) -> T {
        change(self.progress.lock().entry(id).or_default())
    }

    /// Replaces the notices of one part of the mirror. After an error its problems stay, because nothing shows that they are solved.
    pub(crate) fn report(&self, part: &'static str, result: Result<Vec<String>, String>) {
        let mut all = self.notices.lock();
        let notices = all.entry(part).or_default();
        match result {
            Ok(problems) => {
                *notices = abridged(problems, NOTICES_MAX, &format!("problems ({part})"))
                    .into_iter()
                    .map(Notice::Problem)
                    .collect();
            }
            Err(error) => {
                tracing::debug!(mirror = %self.name, part, error, "failed to sync a mirror; will retry");
                notices.retain(|notice| matches!(notice, Notice::Problem(_)));
                notices.insert(0, Notice::Error(error));
            }
        }
    }

    /// Returns whether this is the one broker that syncs the mirror's metadata.
    pub(crate) fn is_lead(&self) -> bool {
        lead_of(&self.node().image(), self.id) == Some(self.node().node_id)
    }

    pub(crate) fn report_loss(&self, description: String) {
        let mut losses = self.losses.lock();
        losses.truncate(LOSSES_MAX - 1);
        losses.push_front(description);
    }

    /// Returns the topics whose records and group offsets are copied, unless that is paused.
    pub(crate) fn copying_topics(&self, image: &MetadataImage) -> Vec<(Arc<TopicImage>, Arc<MirrorTopic>)> {
        let topics =
            image.topics_of_mirror(&self.name).filter(|(_, state)| state.is_copying() && !state.is_excluded);
        topics.map(|(topic, state)| (Arc::clone(topic), Arc::clone(state))).collect()
    }

    /// Returns the mirror's read-only partitions that this broker leads in `image`.
    pub(crate) fn led(&self, image: &MetadataImage) -> Vec<Led> {
        let (node, mut led) = (self.node(), Vec::new());
        for (topic, state) in image.topics_of_mirror(&self.name).filter(|(_, state)| !state.is_stopped()) {
            let Some(local) = node.replicas.topic_by_id(topic.id) else { continue };
            for (index, image) in
                (0..).zip(&topic.partitions).filter(|(_, it)| it.leader == Some(node.node_id))
            {
                let of = |partition| Led { partition, epoch: image.leader_epoch, state: Arc::clone(state) };
                led.extend(local.partition(index).map(of));
            }
        }
        led
    }
}

/// The mirrors that run on this broker.
#[derive(Debug, Default)]
pub(crate) struct RunningMirrors(RwLock<BTreeMap<Arc<str>, Arc<Running>>>);

impl RunningMirrors {
    pub(crate) fn get(&self, name: &str) -> Option<Arc<Running>> {
        self.0.read().get(name).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<Running>> {
        self.0.read().values().cloned().collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.read().is_empty()
    }

    pub(crate) fn clear(&self) {
        self.0.write().clear();
    }

    /// Cancels deleted mirrors and updates the others. Returns the new ones, whose tasks must be started.
    pub(crate) fn follow(&self, host: &Arc<Host>, image: &MetadataImage) -> Vec<Arc<Running>> {
        let (mut all, mut new) = (self.0.read().clone(), Vec::new());
        all.retain(|name, running| {
            let exists = image.mirror(name).is_some_and(|mirror| mirror.id == running.id);
            if !exists {
                running.cancel.cancel();
            }
            exists
        });
        for (name, mirror) in image.mirrors() {
            let definition = define(image, name, mirror, all.get(name).map(|running| running.definition()));
            if let Some(running) = all.get(name) {
                *running.definition.lock() = definition;
                continue;
            }
            let running = Arc::new(Running {
                name: Arc::clone(name),
                id: mirror.id,
                host: Arc::clone(host),
                started: Instant::now(),
                cancel: host.node.shutdown.child_token(),
                definition: Mutex::new(definition),
                progress: Mutex::default(),
                groups: Mutex::default(),
                round_wanted: Notify::new(),
                lookup_wanted: Notify::new(),
                checkpoint_wanted: Notify::new(),
                rounds: watch::Sender::new(None),
                lookups: watch::Sender::default(),
                notices: Mutex::default(),
                losses: Mutex::default(),
                comparisons: Mutex::default(),
                copied_bytes: AtomicU64::new(0),
            });
            all.insert(Arc::clone(name), Arc::clone(&running));
            new.push(running);
        }
        *self.0.write() = all;
        new
    }
}

/// Keeps the connections of the `old` definition, unless their settings have changed.
fn define(
    image: &MetadataImage,
    name: &str,
    mirror: &Arc<Mirror>,
    old: Option<Arc<Definition>>,
) -> Arc<Definition> {
    let connection: Connection = image.mirror_value(MirrorKey::Connection(name)).unwrap_or_default();
    let source = match old {
        Some(old) if old.source.connection != connection => {
            Arc::new(Source::new(name, connection, &mirror.source_cluster_id).replacing(&old.source))
        }
        Some(old) if old.mirror == *mirror => return old,
        Some(old) => Arc::clone(&old.source),
        None => Arc::new(Source::new(name, connection, &mirror.source_cluster_id)),
    };
    let settings = MirrorSettings::parse(&mirror.settings).unwrap_or_else(|error| {
        tracing::error!(mirror = name, %error, "failed to read a mirror's settings; it copies only the records of its present topics");
        MirrorSettings::default()
    });
    Arc::new(Definition { mirror: Arc::clone(mirror), settings, source })
}

#[test]
fn an_abridged_list_counts_what_it_omits() {
    let texts = ["a", "b", "c"].map(str::to_owned);
    assert_eq!(abridged(texts.to_vec(), 3, "errors"), texts);
    assert_eq!(abridged(texts.to_vec(), 1, "errors"), ["a", "further errors: 2"]);
}
