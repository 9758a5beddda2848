//! Final checks of what a log derives from its records: lookups by offset and by time, and the work of retention and compaction.

use std::collections::BTreeSet;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{ClientError, Cluster};
use futures_util::future::join_all;
use model::ErrorCode;

use crate::clients::fetch;
use crate::convergence::read_whole;
use crate::history;
use crate::ledger::{Fetched, Ledger, Policy};
use crate::random::shuffled;
use crate::world::{World, eventually};

const LOOKUPS: usize = 6;
/// Above the largest segment of a topic whose size is checked.
const SEGMENT_BYTES_MAX: usize = 30_000;

pub(crate) async fn check(world: &World) {
    let ledgers: Vec<_> = world.ledgers.borrow().values().cloned().collect();
    let partitions =
        ledgers.iter().flat_map(|ledger| (0..ledger.partitions).map(move |index| (&**ledger, index)));
    let check = async |(ledger, index): (&Ledger, i32)| {
        let attempt =
            async || Box::pin(check_partition(world, ledger, index)).await.map_err(|error| error.to_string());
        eventually(&format!("lookups in {}-{index}", ledger.topic), attempt).await;
    };
    join_all(partitions.map(check)).await;
}

/// Retention and compaction may change the log meanwhile, so a wrong result counts only if it lasts.
async fn check_partition(world: &World, ledger: &Ledger, index: i32) -> Result<(), ClientError> {
    let cluster = world.client().cluster();
    let whole = read_whole(&cluster, cluster.leader(ledger.topic, index).await?, ledger, index).await?;
    for seen in shuffled(whole.records.iter().collect()).into_iter().take(LOOKUPS) {
        for replica in &cluster.topic(ledger.topic).await?.partitions[index as usize].replicas {
            match fetch(&cluster, *replica, (ledger.topic, index), seen.offset).await {
                // A former leader keeps a deletion that it had not replicated.
                Err(error)
                    if error.code() == Some(ErrorCode::OffsetOutOfRange) && ledger.may_shrink(index) => {}
                fetched => ledger.check_fetched(index, &fetched?),
            }
        }
        check_timestamp(&cluster, (ledger, index), &whole, ledger.sent(index, seen.id).timestamp).await?;
    }
    // A table holds back both.
    if world.plan.has_tables || is_clock_distrusted() {
        Ok(())
    } else {
        check_cleanup(ledger, index, &whole).map_err(ClientError::Invalid)
    }
}

async fn check_timestamp(
    cluster: &Cluster,
    (ledger, index): (&Ledger, i32),
    whole: &Fetched,
    timestamp: i64,
) -> Result<(), ClientError> {
    let wanted = [Wanted::new(ledger.topic, index, OffsetSpec::At(timestamp))];
    let found = offsets::list(cluster, &wanted, false).await?.remove(0).1?;
    let first =
        whole.records.iter().find(|it| ledger.sent(index, it.id).timestamp >= timestamp).map(|it| it.offset);
    // A transaction's marker has a timestamp too.
    let is_marker =
        whole.offsets.contains(&found.offset) && whole.records.iter().all(|it| it.offset != found.offset);
    if found.timestamp >= timestamp
        && (Some(found.offset) == first || is_marker && Some(found.offset) < first)
    {
        return Ok(());
    }
    Err(ClientError::Invalid(format!(
        "time {timestamp} is first reached at {first:?}, but the lookup returns {found:?}"
    )))
}

/// Fails while the log has records that its policy should have removed.
fn check_cleanup(ledger: &Ledger, index: i32, whole: &Fetched) -> Result<(), String> {
    let mut sent = whole.records.iter().map(|it| ledger.sent(index, it.id));
    let is_clean = match ledger.policy {
        Policy::KeepAll => true,
        Policy::RetentionMs(_) => whole.records.is_empty(),
        Policy::RetentionBytes(bytes) => {
            ledger.has_large_segments.get()
                || sent.map(|it| it.value_len.unwrap_or(0)).sum::<usize>() <= bytes + 2 * SEGMENT_BYTES_MAX
        }
        Policy::Compaction => {
            let mut keys = BTreeSet::new();
            !ledger.has_compaction_deadline.get() || sent.all(|it| keys.insert(it.key))
        }
    };
    if is_clean { Ok(()) } else { Err(format!("{:?} has left offsets {:?}", ledger.policy, whole.offsets)) }
}

/// Returns whether a broker that is still running holds its retention clock back, after a step.
pub(crate) fn is_clock_distrusted() -> bool {
    history::has_recently("retention keeps using the earlier time")
}
