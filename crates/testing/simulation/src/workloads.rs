//! The workloads. Each is a module with a `prepare` function, which runs before the faults and returns the workload.
//!
//! A workload makes requests while [`World::is_active`], finishes those that it has begun, and returns its final check.

mod administration;
mod groups;
mod lossy;
mod metadata;
mod mirror;
mod offsets;
mod queue;
mod quorum;
mod records;
mod schemas;
mod tables;
mod transactions;

use std::rc::Rc;

use futures_util::future::LocalBoxFuture;
use tracing::info;

use crate::plan::Quorum;
use crate::random::one_in;
use crate::world::World;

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
    // Runs that check availability are long, and so have less load.
    let scale = if world.plan.checks_availability { 16 } else { 1 };
    choose! {
        records::compacted if one_in(2 * scale);
        records::trimmed if one_in(2 * scale);
        records::tiered if world.plan.is_tiered;
        transactions::prepare if one_in(2 * scale);
        groups::prepare if one_in(5 * scale);
        queue::prepare if one_in(5 * scale);
        records::plain if chosen.is_empty() || one_in(3 * scale);
        tables::prepare if world.plan.has_tables;
        lossy::prepare if world.plan.brokers.len() > 1 && !world.plan.checks_availability && one_in(3);
        offsets::prepare if one_in(3 * scale);
        schemas::prepare if one_in(5 * scale);
        metadata::topics if one_in(3 * scale);
        metadata::settings if one_in(2 * scale);
        mirror::prepare if !world.plan.checks_availability && one_in(4);
        quorum::prepare if world.plan.quorum != Quorum::Static;
        administration::undelete if one_in(3 * scale);
        administration::moves if !world.plan.checks_availability && one_in(2);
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
