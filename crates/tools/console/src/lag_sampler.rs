//! Samples group lag for the history curves.
//!
//! Sampling costs nothing until a user opens a groups page. From then on it runs once a minute with that
//! user's permissions, until no such page has been opened for a day or the session ends.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::sleep;

use crate::ask::Missing;
use crate::history::Lag;
use crate::lag::{Group, groups, positions};
use crate::topology::Topology;
use crate::user::User;

const PAUSE: Duration = Duration::from_secs(60);

/// Records the groups' current lag, and starts periodic sampling if it is not running.
pub(crate) fn watch(user: &Arc<User>, groups: &[Group]) {
    note(user, groups);
    if user.history.mark_used(user.now()) {
        tokio::spawn(sample_periodically(Arc::downgrade(user)));
    }
}

fn note(user: &User, groups: &[Group]) {
    let now = user.now();
    let lags = groups.iter().filter_map(|group| {
        Some(Lag { group: &group.id, records: group.lag()?, behind_ms: group.behind_ms(now) })
    });
    user.history.note(now, lags);
}

async fn sample_periodically(user: Weak<User>) {
    loop {
        sleep(PAUSE).await;
        let Some(user) = user.upgrade() else { return };
        if user.history.clear_if_unused(user.now()) {
            return;
        }
        if user.check().is_err() {
            continue;
        }
        // Brokers that do not respond leave a gap in the curves.
        let mut missing = Missing::default();
        if let Ok(topology) = Topology::of_all(&user).await {
            let listed = groups(&user, &topology.brokers, &mut missing).await;
            note(&user, &positions(&user, &topology, listed, &mut missing).await);
        }
    }
}
