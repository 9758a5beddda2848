//! Asks the source for a group that the last round has not listed, when the group's first member joins here.
//!
//! The group may have started in the source since then. Its member here would find no offsets, and read every record again. The join cannot
//! wait for the next round, because a round lasts until the copy has caught up.

use std::sync::Arc;

use tokio::time::{Instant, sleep_until};

use super::{ROUND_INTERVAL_MIN, listing};
use crate::running::Running;

/// Lists the source's groups on demand. All joins that wait share one listing.
pub(crate) async fn run(running: Arc<Running>) {
    loop {
        running.lookup_wanted.notified().await;
        let started = Instant::now();
        // The rounds report the errors of the source.
        let listed = listing::list(&running.definition()).await;
        running.lookups.send_modify(|lookup| {
            lookup.started = Some(started);
            if let Ok(listed) = listed {
                lookup.groups = listed.into_iter().map(|group| group.id).collect();
            }
        });
        sleep_until(started + ROUND_INTERVAL_MIN).await;
    }
}

/// Drops a listing that a round has superseded. Otherwise a group that the source has deleted could not run while the source is down.
pub(super) fn forget_before(running: &Running, round_started: Instant) {
    running.lookups.send_modify(|lookup| {
        if lookup.started < Some(round_started) {
            lookup.groups.clear();
        }
    });
}
