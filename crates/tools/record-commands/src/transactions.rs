//! The choice between committed and uncommitted records, and the check for records that an open transaction hides.

use std::ops::Range;
use std::time::Duration;

use clap::Args;
use client::Cluster;
use client::admin::Wait;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::text::plural;
use tokio::time::{Instant, sleep, timeout};

use crate::ui::{Failure, print_stderr};

/// Time for the transactions that are open at the start to end. A busy topic always has some.
pub const END_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Time for a look-up of offsets. The read itself reports a partition that is unavailable.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Args, Debug)]
pub(crate) struct IsolationArgs {
    /// Also read records of aborted and open transactions
    #[arg(long)]
    pub(crate) uncommitted: bool,
    /// Succeed even if an open transaction hides records
    #[arg(long, conflicts_with = "uncommitted")]
    committed: bool,
}

impl IsolationArgs {
    /// Returns a failure if an open transaction hides offsets below `offset_end`. Call it before the read finds its end.
    pub(crate) async fn hidden<'p>(
        &self,
        cluster: &Cluster,
        partitions: impl Iterator<Item = (&'p str, i32)>,
        offset_end: i64,
    ) -> Option<Failure> {
        if self.uncommitted {
            return None;
        }
        let all: Vec<_> =
            partitions.map(|(topic, index)| Wanted::new(topic, index, OffsetSpec::Latest)).collect();
        let ends = offsets::list_with(cluster, &all, Wait::AtMost(LOOKUP_TIMEOUT)).await;
        let ends = all.iter().zip(ends);
        let ends =
            ends.filter_map(|(it, end)| Some((&*it.topic, it.partition, end.ok()?.offset.min(offset_end))));
        let wait_max = if self.committed { Duration::ZERO } else { END_TIMEOUT };
        let hidden =
            timeout(wait_max + LOOKUP_TIMEOUT, hidden_offsets(cluster, ends, wait_max)).await.ok()?;
        let hint = "ottla txn list shows it; --committed accepts that, and --uncommitted reads them";
        Some(failure(&hidden)?.with_hint(hint))
    }

    /// Returns the result of [`Self::hidden`] if it makes the command fail, and otherwise prints it.
    pub(crate) fn judge(&self, hidden: Option<Failure>, is_quiet: bool) -> Option<Failure> {
        if let Some(failure) = hidden.as_ref().filter(|_| self.committed && !is_quiet) {
            print_stderr(failure.message());
        }
        hidden.filter(|_| !self.committed)
    }
}

/// Returns the offsets before each partition's given end that a transaction still hides after `wait_max`. A partition that is unavailable
/// has none.
pub async fn hidden_offsets<'p>(
    cluster: &Cluster,
    ends: impl Iterator<Item = (&'p str, i32, i64)>,
    wait_max: Duration,
) -> Vec<(Wanted, Range<i64>)> {
    let (wanted, ends): (Vec<_>, Vec<_>) =
        ends.map(|(topic, index, end)| (Wanted::new(topic, index, OffsetSpec::Latest), end)).unzip();
    let deadline = Instant::now() + wait_max;
    loop {
        let stable = offsets::list(cluster, &wanted, true).await.unwrap_or_default();
        let hidden = stable.into_iter().zip(&ends).filter_map(|((partition, stable), end)| {
            Some((partition, stable.ok()?.offset..*end)).filter(|(_, range)| !range.is_empty())
        });
        let hidden: Vec<_> = hidden.collect();
        if hidden.is_empty() || Instant::now() >= deadline {
            return hidden;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Describes the result of [`hidden_offsets`], unless it is empty.
pub fn failure(hidden: &[(Wanted, Range<i64>)]) -> Option<Failure> {
    let (Wanted { topic, partition, .. }, first) = hidden.first()?;
    let count = hidden.iter().map(|(_, range)| model::clamp::limit(range.end - range.start)).sum();
    let message = format!(
        "an open transaction hides {}, first {topic}-{partition}@{}",
        plural(count, "offset"),
        first.start
    );
    Some(Failure::new("OPEN_TRANSACTION", message))
}
