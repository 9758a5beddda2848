//! The workloads. Each is a module with a `prepare` function, which runs before the faults and returns the workload.
//!
//! A workload makes requests while [`World::is_active`], finishes those that it has begun, and returns its final check.

mod administration;
mod eligibility;
mod features;
mod groups;
mod import;
mod lossy;
mod metadata;
mod mirror;
mod offsets;
mod ownership;
mod queue;
mod quorum;
mod records;
mod reused_name;
mod schemas;
mod tables;
mod tenants;
mod transactions;

use std::rc::Rc;

use futures_util::future::LocalBoxFuture;
use tracing::info;

use crate::focus::Focus::*;
use crate::plan::Quorum;
use crate::random::{one_in, pick};
use crate::world::World;
pub(crate) use records::new_identity;

pub(crate) type Workload = LocalBoxFuture<'static, FinalCheck>;
/// Runs once the cluster has converged, and all ledgers are checked.
pub(crate) type FinalCheck = LocalBoxFuture<'static, ()>;

/// Prepares a random subset of the workloads.
pub(crate) async fn prepare(world: &Rc<World>) -> Vec<(&'static str, Workload)> {
    let mut chosen = Vec::new();
    macro_rules! choose {
        ($($module:ident::$prepare:ident if $condition:expr;)*) => {$(
            if $condition {
                chosen.push((stringify!($module::$prepare), $module::$prepare(Rc::clone(world)).await));
            }
        )*};
    }
    let (plan, focus) = (&world.plan, world.plan.focus);
    let by_chance = |count| focus.allows_one_in(count);
    let is_mostly = |other| focus == other && !one_in(3);
    let may_disturb = !focus.is_orderly();
    let table_source = (focus == Tables)
        .then(|| pick(&[Compaction, Compaction, Deletions, Transactions, Transactions, Mixed]));
    let is_about = |feature| focus == feature || table_source == Some(feature);
    let changes_features = focus == Upgrade || may_disturb && by_chance(8);
    choose! {
        records::compacted if is_about(Compaction) || is_mostly(Damage) || is_mostly(Scale) || by_chance(2);
        records::trimmed if is_about(Deletions) || is_mostly(Scale) || is_mostly(Undelete) || by_chance(2);
        records::tiered if plan.is_tiered && focus != Transactions;
        transactions::prepare if is_about(Transactions) || matches!(focus, Compaction | Tiering | Upgrade | Damage) && one_in(2) || is_mostly(Undelete) || by_chance(2);
        groups::prepare if focus == Groups || is_mostly(Upgrade) || by_chance(4);
        queue::prepare if focus == Queues || by_chance(4);
        import::prepare if is_mostly(Deletions) || by_chance(4);
        records::unsynced if focus == Unsynced;
        records::plain if matches!(focus, Damage | Scale) || chosen.is_empty() && (plan.has_tables || matches!(focus, Mixed | Undelete | Metadata | Upgrade)) || by_chance(3);
        reused_name::prepare if focus == ReusedName || may_disturb && by_chance(6);
        tables::prepare if plan.has_tables;
        lossy::prepare if focus == LossyElections || plan.brokers.len() > 1 && may_disturb && by_chance(3);
        offsets::prepare if plan.brokers.len() == 1 || focus == Groups || is_mostly(Damage) || by_chance(2);
        ownership::prepare if focus == Groups || by_chance(3);
        schemas::prepare if focus == Schemas || by_chance(4);
        metadata::topics if is_mostly(Metadata) || is_mostly(Scale) || by_chance(3);
        metadata::settings if focus == Metadata || by_chance(2);
        tenants::run if focus == Metadata || is_mostly(Deletions) || by_chance(3);
        mirror::prepare if focus == Mirrors || may_disturb && by_chance(3);
        quorum::prepare if plan.quorum != Quorum::Static;
        features::prepare if changes_features;
        administration::undelete if focus == Undelete || is_mostly(Unsynced) || by_chance(3);
        administration::moves if focus == Compaction && !one_in(5) || matches!(focus, Tiering | Tables | Scale) && one_in(2) || may_disturb && by_chance(2);
        eligibility::prepare if !changes_features && (matches!(focus, LossyElections | Reassignments) || focus != Unsynced && by_chance(2));
    }
    info!(workloads = ?chosen.iter().map(|(name, _)| name).collect::<Vec<_>>());
    chosen
}

/// Returns a workload whose ledger is its only check.
fn without_final_check(work: impl Future + 'static) -> Workload {
    Box::pin(async {
        work.await;
        Box::pin(async {}) as FinalCheck
    })
}
