//! Time lag: the age of a group's first unread record. The record is fetched rather than estimated.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use client::ClientError;
use client::lag::first_timestamps;
use model::ErrorCode;
use tokio::time::timeout;

use super::{Group, Position};
use crate::answer::Failure;
use crate::ask::BROKER_TIMEOUT;
use crate::compute;
use crate::lag_timestamps::RecordLocation;
use crate::memory::READING_BYTES;
use crate::missing::Missing;
use crate::user::User;

/// The name of the gap if a lookup fails.
const GAP: &str = "age of some unread records";
/// Stands for the timestamp if only transaction markers are unread, or the record has none. Its age is always 0.
const NO_AGE: i64 = i64::MAX;

/// Fills in `unread_since` for partitions with lag. Timestamps are cached, so a stalled group causes no
/// further fetches, and a page that ran out of time continues with its next refresh.
pub(crate) async fn date(user: &User, groups: &mut [Group], missing: &mut Missing) {
    let (mut dates, mut wanted) = (HashMap::new(), BTreeMap::new());
    for position in groups.iter().flat_map(|group| &group.positions).filter(|it| it.lag() > Some(0)) {
        let location = record_location(position);
        match user.lag_timestamps.date(&location) {
            Some(date) => dates.insert(location, date),
            None => wanted.insert(location, position.end.unwrap_or_default()),
        };
    }
    let found = look_up(user, wanted).await.unwrap_or_else(|| {
        missing.add(GAP, "the console is busy; try again later");
        Vec::new()
    });
    for (location, timestamp) in found {
        match timestamp {
            Ok(timestamp) => _ = dates.insert(location, timestamp.filter(|ms| *ms >= 0).unwrap_or(NO_AGE)),
            // A user may be allowed to see the lag but not the records.
            Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {}
            Err(error) => missing.add(GAP, Failure::from(error)),
        }
    }
    for position in groups.iter_mut().flat_map(|group| &mut group.positions) {
        position.unread_since = dates.get(&record_location(position)).copied();
    }
    // A record may follow the markers later.
    dates.retain(|_, date| *date != NO_AGE);
    user.lag_timestamps.remember(dates);
}

/// Reads the timestamps of the `wanted` records, each given with its partition's end offset. Returns `None` if there is no memory for that.
async fn look_up(
    user: &User,
    wanted: BTreeMap<RecordLocation, i64>,
) -> Option<Vec<(RecordLocation, Result<Option<i64>, ClientError>)>> {
    if wanted.is_empty() {
        return Some(Vec::new());
    }
    let _memory = timeout(BROKER_TIMEOUT, user.allowance().reserve(READING_BYTES)).await.ok()?.ok()?;
    let cluster = Arc::clone(&user.cluster);
    let lookups = async move {
        let ranges: Vec<_> =
            wanted.iter().map(|((topic, index, start), end)| (&**topic, *index, *start..*end)).collect();
        let timestamps = first_timestamps(&cluster, &ranges, BROKER_TIMEOUT).await;
        wanted.into_keys().zip(timestamps).collect()
    };
    compute::drive(Box::pin(lookups)).await.ok()
}

fn record_location(position: &Position) -> RecordLocation {
    (position.topic.clone(), position.partition, position.oldest())
}
