//! Reads the history that the brokers record, with the user's permissions.

use chart_history::{LagCurve, LagPoint, LagReport};
use client::{ClientError, Target};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::diagnostics::DiagnosticsRequest;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::answer::describe_error;
use crate::ask::BROKER_TIMEOUT;
use crate::compute;
use crate::lag::Group;
use crate::missing::Missing;
use crate::user::User;

/// Asks the brokers for a section, and returns each one's report or the reason why there is none.
pub(crate) async fn reports<T: DeserializeOwned + Send + 'static>(
    user: &User,
    brokers: &[BrokerId],
    request: &DiagnosticsRequest,
) -> Vec<(BrokerId, Result<T, String>)> {
    join_all(brokers.iter().map(|broker| async move { (*broker, report(user, *broker, request).await) }))
        .await
}

async fn report<T: DeserializeOwned + Send + 'static>(
    user: &User,
    broker: BrokerId,
    request: &DiagnosticsRequest,
) -> Result<T, String> {
    let body = match timeout(BROKER_TIMEOUT, user.cluster.diagnostics(Target::Broker(broker), request)).await
    {
        Ok(Ok(Some(body))) => body,
        Ok(Ok(None)) => return Err("its release keeps no history; upgrade it".to_owned()),
        Ok(Err(ClientError::Refused { code, .. })) => return Err(describe_error(code)),
        Ok(Err(error)) => return Err(error.to_string()),
        Err(_) => return Err(format!("no response within {} s", BROKER_TIMEOUT.as_secs())),
    };
    let parsed = compute::run(move || serde_json::from_slice::<T>(&body)).await;
    parsed.map_err(|failure| failure.to_string())?.map_err(|error| format!("invalid response: {error}"))
}

/// Returns the recorded lag curves: in full for the group `name`, or else all of them, downsampled. Asks every broker
/// that is not `missing`, because a group's coordinator may have changed.
pub(crate) async fn lag_history(
    user: &User,
    brokers: &[BrokerId],
    name: Option<&str>,
    missing: &Missing,
) -> LagReport {
    let names = name.into_iter().map(Into::into).collect();
    let request = DiagnosticsRequest {
        section: chart_history::LAG_SECTION.into(),
        names,
        ..DiagnosticsRequest::default()
    };
    let brokers: Vec<BrokerId> =
        brokers.iter().copied().filter(|broker| !missing.has_broker(*broker)).collect();
    let mut merged = LagReport::default();
    // A broker without a report leaves a gap in the curves.
    for report in
        reports::<LagReport>(user, &brokers, &request).await.into_iter().filter_map(|(_, it)| it.ok())
    {
        merged.add(report);
    }
    merged
}

/// Takes a group's curve from `history`, and ends it with the group's current lag.
pub(crate) fn lag_curve(history: &mut LagReport, group: &Group, now: i64) -> LagCurve {
    let mut curve = history.curves.remove(&group.id).unwrap_or_default();
    curve.add(Vec::from_iter(group.lag().map(|lag| LagPoint::new(now, lag, group.behind_ms(now)))));
    curve
}
