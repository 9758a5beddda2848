//! The choice between committed and uncommitted records, and the check for records that an open transaction hides.

use std::time::Duration;

use clap::Args;
use client::Cluster;
use client::admin::Wait;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::text::plural;
use tokio::time::{Instant, sleep, timeout};

use crate::ui::{Failure, print_stderr};

/// Time for the transactions that are open at the start to end. A busy topic always has some.
const END_TIMEOUT: Duration = Duration::from_secs(1);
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
        let (wanted, ends): (Vec<_>, Vec<_>) = all
            .into_iter()
            .zip(ends)
            .filter_map(|(it, end)| Some((it, end.ok()?.offset.min(offset_end))))
            .unzip();
        let deadline = Instant::now() + END_TIMEOUT;
        loop {
            let stable = timeout(LOOKUP_TIMEOUT, offsets::list(cluster, &wanted, true)).await.ok()?.ok()?;
            let hidden = stable.iter().zip(&ends).filter_map(|((partition, stable), end)| {
                Some((partition, stable.as_ref().ok()?.offset..*end)).filter(|(_, range)| !range.is_empty())
            });
            let hidden: Vec<_> = hidden.collect();
            let (first, range) = hidden.first()?;
            if self.committed || Instant::now() >= deadline {
                let count =
                    hidden.iter().map(|(_, range)| model::clamp::limit(range.end - range.start)).sum();
                let message = format!(
                    "an open transaction hides {}, first {}-{}@{}",
                    plural(count, "offset"),
                    first.topic,
                    first.partition,
                    range.start
                );
                let hint = "ottla txn list shows it; --committed accepts that, and --uncommitted reads them";
                return Some(Failure::new("OPEN_TRANSACTION", message).with_hint(hint));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the result of [`Self::hidden`] if it makes the command fail, and otherwise prints it.
    pub(crate) fn judge(&self, hidden: Option<Failure>, is_quiet: bool) -> Option<Failure> {
        if let Some(failure) = hidden.as_ref().filter(|_| self.committed && !is_quiet) {
            print_stderr(failure.message());
        }
        hidden.filter(|_| !self.committed)
    }
}
