//! Moves replicas between the log directories of a broker.

use std::collections::BTreeMap;
use std::time::Duration;

use model::ErrorCode;
use tokio::time::Instant;

use super::{failed, terse_exception};
use crate::admin::{Admin, Replica};
use crate::console::Console;
use crate::text::join;
use crate::throwable::{Throwable, check};

const PAUSE: Duration = Duration::from_millis(100);

/// Starts the moves. A replica that is not yet on its broker is retried for up to `time_limit`.
pub(super) async fn begin(
    mut dirs: BTreeMap<Replica, String>,
    time_limit: Duration,
    admin: &Admin,
    console: &mut Console,
) -> Result<(), Throwable> {
    let deadline = Instant::now() + time_limit;
    while !dirs.is_empty() {
        for (replica, code) in admin.move_replicas(&dirs).await? {
            if ErrorCode::from_code(code) == ErrorCode::ReplicaNotAvailable {
                continue;
            }
            check(code, None).map_err(|error| {
                failed(format!("Failed to alter dir for {replica}")).because(error.in_execution())
            })?;
            let dir = dirs.remove(&replica).unwrap_or_default();
            let Replica { broker, partition } = replica;
            console.print_line(format!(
                "Successfully started moving log directory to {dir} for replica {partition} with broker {broker} "
            ));
        }
        if !dirs.is_empty() && Instant::now() >= deadline {
            let plural = if dirs.len() == 1 { "" } else { "s" };
            let replicas = join(dirs.keys(), ",");
            return Err(terse_exception(format!(
                "Timed out before log directory move{plural} could be started for: {replicas}"
            )));
        }
        if !dirs.is_empty() {
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}

/// The state of a replica's move to its target directory.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Move {
    /// The replica was not found, or its directory is offline.
    Missing,
    Completed,
    /// The replica is in another directory and is not moving.
    Idle {
        current: String,
    },
    /// The replica is moving, possibly to a directory other than the target.
    Active {
        current: String,
        future: String,
    },
}

pub(super) async fn states(
    wanted: &BTreeMap<Replica, String>,
    admin: &Admin,
) -> Result<BTreeMap<Replica, Move>, Throwable> {
    let found =
        admin.replica_dirs(&wanted.keys().cloned().collect()).await.map_err(Throwable::in_execution)?;
    let state = |replica: &Replica| {
        let dirs = found.get(replica).cloned().unwrap_or_default();
        match (dirs.current, dirs.future) {
            (None, _) => Move::Missing,
            (Some(current), Some(future)) => Move::Active { current, future },
            (Some(current), None) if wanted.get(replica) == Some(&current) => Move::Completed,
            (Some(current), None) => Move::Idle { current },
        }
    };
    Ok(wanted.keys().map(|replica| (replica.clone(), state(replica))).collect())
}

/// Formats the status line of a replica whose target directory is `wanted`.
pub(super) fn line(replica: &Replica, wanted: &str, state: &Move) -> String {
    let Replica { broker, partition } = replica;
    match state {
        Move::Missing => format!(
            "Partition {partition} is not found in any live log dir on broker {broker}. There is likely an offline log \
             directory on the broker."
        ),
        Move::Completed => format!("Reassignment of replica {replica} completed successfully."),
        Move::Active { future, .. } if future == wanted => {
            format!("Reassignment of replica {replica} is still in progress.")
        }
        Move::Active { future, .. } => {
            format!(
                "Partition {partition} on broker {broker} is being moved to log dir {future} instead of {wanted}."
            )
        }
        Move::Idle { current } => format!(
            "Partition {partition} on broker {broker} is not being moved from log dir {current} to {wanted}."
        ),
    }
}
