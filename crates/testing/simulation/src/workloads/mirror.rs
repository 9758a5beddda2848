//! A topic that moves between this cluster and a second one, by random sequences of all verbs, while producers write to both. Groups,
//! access rules and schemas move with it.
//!
//! In the end all replicas in both clusters are equal, and each acknowledged record is in the topic or was saved by a failback, unless it was
//! deleted or replaced.

mod access;
mod application;
mod group;
mod operator;
mod producers;
mod schemas;
mod second_cluster;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::atomic::Ordering;

use futures_util::future::{OptionFuture, join_all, join3};
use model::ErrorCode;

use super::{FinalCheck, Workload};
use crate::alarms::{MIRRORED_TOPIC as TOPIC, MIRRORS_SCHEMAS};
use crate::clients::Client;
use crate::convergence::read_whole;
use crate::ledger::{Ledger, Policy};
use crate::plan::settings;
use crate::random::{one_in, pick};
use crate::world::{World, eventually};
use access::Access;
use application::Application;

const PARTITIONS: i32 = 2;
const UNMIRRORED: &str = "mirrored.unmirrored";

/// A partition and an offset.
type Place = (i32, i64);
/// The id of each record, and whether a `read_committed` consumer sees it.
type Contents = BTreeMap<Place, (u64, bool)>;

struct Clusters {
    world: Rc<World>,
    /// The brokers of this cluster, and of the second one.
    brokers: [Vec<i32>; 2],
    /// The records that must survive, by id.
    acknowledged: RefCell<BTreeMap<u64, Place>>,
    /// The records of transactions whose producer has not tried to commit.
    uncommitted: RefCell<BTreeSet<u64>>,
    /// Without a failover, nothing may be truncated.
    may_fail_over: Cell<bool>,
    /// The number of changes that the operator has begun and ended.
    verbs: Cell<u64>,
    /// A failover may have come between the saving of a surplus and its truncation.
    has_interrupted_alignment: Cell<bool>,
    /// A batch that is retried through a failover may then be in both clusters.
    has_forwarded: Cell<bool>,
    /// The roles changed during a commit of the group, which may then have reached the first cluster as a mirror.
    has_late_commit: Cell<bool>,
    /// The command of a promotion has timed out, and the broker may still be carrying it out.
    has_late_promotion: Cell<bool>,
    /// The cluster whose producers pause for a promotion.
    quiet_side: Cell<Option<usize>>,
    copies_schemas: bool,
    is_compacted: bool,
    /// The records with shared keys, which each replica compacts away at its own pace.
    replaceable: RefCell<BTreeSet<u64>>,
    /// By partition, the highest offset before which either cluster was asked to delete.
    trimmed: [Cell<i64>; PARTITIONS as usize],
}

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let (is_compacted, trims) = (one_in(3), one_in(2));
    let mut configs = settings(&[("internal.segment.bytes", pick(&["9000", "1000000"]))]);
    if is_compacted {
        configs.extend(settings(&[
            ("cleanup.policy", "compact,delete"),
            ("min.cleanable.dirty.ratio", "0.01"),
            ("segment.ms", "2000"),
        ]));
    }
    world.create_topic(TOPIC, PARTITIONS, configs).await;
    let clusters = Clusters {
        brokers: [world.plan.brokers.clone(), second_cluster::start(&world)],
        copies_schemas: !world.registers_schemas.get() && !world.plan.has_tables && one_in(2),
        world,
        verbs: Cell::new(0),
        has_interrupted_alignment: Cell::new(false),
        has_forwarded: Cell::new(false),
        has_late_commit: Cell::new(false),
        has_late_promotion: Cell::new(false),
        quiet_side: Cell::new(None),
        acknowledged: RefCell::default(),
        uncommitted: RefCell::default(),
        may_fail_over: Cell::new(pick(&[true, true, false])),
        is_compacted,
        replaceable: RefCell::default(),
        trimmed: Default::default(),
    };
    MIRRORS_SCHEMAS.store(clusters.copies_schemas, Ordering::Relaxed);
    if !one_in(4) {
        operator::advance_start(&clusters).await;
    }
    let application = OptionFuture::from((!one_in(3)).then(|| Application::prepare(&clusters))).await;
    operator::create(&clusters).await;
    tokio::task::spawn_local(operator::resync_after_elections(Rc::clone(&clusters.world)));
    Box::pin(async move {
        let producers = join_all([0, 1].map(|side| producers::run(&clusters, side)));
        let trims = OptionFuture::from(trims.then(|| operator::trim(&clusters)));
        let instances =
            join_all(application.iter().flat_map(|it| [0, 1].map(|side| it.run(&clusters, side))));
        let schemas = OptionFuture::from(clusters.copies_schemas.then(|| Box::pin(schemas::run(&clusters))));
        let access = Access::default();
        let others = join3(Box::pin(access.run(&clusters)), instances, schemas);
        tokio::join!(Box::pin(operator::run(&clusters)), producers, trims, group::run(&clusters), others);
        Box::pin(async move { Box::pin(clusters.check(application, access)).await }) as FinalCheck
    })
}

impl Clusters {
    fn client(&self, side: usize) -> Client {
        Client::new(&self.brokers[side])
    }

    async fn check(&self, application: Option<Application>, access: Access) {
        let agreed = async || {
            let source = operator::settle(self).await?;
            operator::repeat_trims(self, source).await?;
            Ok((source, self.agreed_contents(&[0, 1], TOPIC, PARTITIONS).await?))
        };
        let (source, contents) = eventually("equal logs in both clusters", agreed).await;
        let mut saved = BTreeSet::new();
        for side in [0, 1] {
            let records = eventually("the saved records", async || self.saved(side).await).await;
            saved.extend(records.values().map(|(id, _)| *id));
        }
        assert!(
            saved.is_empty() || self.may_fail_over.get(),
            "records {saved:?} were truncated without a failover"
        );
        for (id, place) in &*self.acknowledged.borrow() {
            let found = contents.get(place);
            assert!(
                found == Some(&(*id, true))
                    || saved.contains(id)
                    || place.1 < self.trimmed[place.0 as usize].get(),
                "record {id} of {TOPIC} is lost: {place:?} has {found:?}"
            );
        }
        let mut visible = BTreeSet::new();
        for (place, (id, _)) in contents.iter().filter(|(_, (_, is_visible))| *is_visible) {
            // Whoever replays the saved records would process it twice.
            let is_kept = self.acknowledged.borrow().get(id) == Some(place) && !self.has_forwarded.get();
            assert!(
                !is_kept || !saved.contains(id) || self.has_interrupted_alignment.get(),
                "record {id} of {TOPIC} was set aside, although it is at {place:?}"
            );
            assert!(visible.insert(id), "record {id} of {TOPIC} is repeated at {place:?}");
            assert!(
                !self.uncommitted.borrow().contains(id),
                "uncommitted record {id} of {TOPIC} is visible at {place:?}"
            );
        }
        let last = contents.keys().rfind(|(partition, _)| *partition == 0);
        if let Some(application) = application {
            Box::pin(application.check_nothing_skipped(self, &contents)).await;
            Box::pin(access::resolve_role_conflict(self, source)).await;
            Box::pin(application.check_one_cluster(self, source)).await;
        }
        let check_copy = group::check_copy(self, source, last.map_or(0, |(_, offset)| *offset));
        Box::pin(producers::in_open_transaction(self, source, check_copy)).await;
        Box::pin(access.check(self, source)).await;
        eventually("the mirror's comparison", async || {
            operator::verify(self, 1 - source).await.map_err(|error| error.to_string())
        })
        .await;
        operator::end(self, 1 - source).await;
    }

    async fn saved(&self, side: usize) -> Result<Contents, String> {
        match self.client(side).cluster().topic(UNMIRRORED).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(Contents::new()),
            _ => self.agreed_contents(&[side], UNMIRRORED, 1).await,
        }
    }

    /// Fails unless every replica in these clusters has the same records, and no open transaction.
    async fn agreed_contents(
        &self,
        sides: &[usize],
        topic: &'static str,
        partitions: i32,
    ) -> Result<Contents, String> {
        let is_compacted = self.is_compacted && topic == TOPIC;
        let ledger =
            Ledger::new(topic, partitions, if is_compacted { Policy::Compaction } else { Policy::KeepAll });
        let read = async |index: i32| {
            let mut agreed = None;
            for side in sides {
                let cluster = self.client(*side).cluster();
                let found = cluster.topic(topic).await.map_err(|error| error.to_string())?;
                for replica in &found.partitions[index as usize].replicas {
                    let name = format!("{topic}-{index} on broker {replica}");
                    let whole = read_whole(&cluster, *replica, &ledger, index)
                        .await
                        .map_err(|error| format!("{name}: {error}"))?;
                    let mut own: Contents =
                        whole.records.iter().map(|it| ((index, it.offset), (it.id, it.is_visible))).collect();
                    let replaceable = self.replaceable.borrow();
                    own.retain(|_, (id, is_visible)| {
                        !is_compacted || *is_visible && !replaceable.contains(id)
                    });
                    let first = agreed.get_or_insert_with(|| own.clone());
                    if own != *first {
                        return Err(format!("{name} has {own:?}, and the first replica {first:?}"));
                    }
                }
            }
            Ok(agreed.unwrap())
        };
        let all: Vec<Contents> =
            join_all((0..partitions).map(read)).await.into_iter().collect::<Result<_, _>>()?;
        Ok(all.into_iter().flatten().collect())
    }
}
