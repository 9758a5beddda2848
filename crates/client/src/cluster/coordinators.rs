//! Finds and caches the coordinators of groups, transactions and share partitions.

use model::{BrokerId, ErrorCode};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use tokio::time::Instant;

use super::{Cluster, CoordinatorKind, PAUSE, PAUSE_MAX};
use crate::ClientError;

impl Cluster {
    /// Returns the coordinator of a group, transactional ID or share partition.
    ///
    /// # Errors
    /// No coordinator is found within the request timeout.
    pub async fn coordinator(&self, kind: CoordinatorKind, key: &str) -> Result<BrokerId, ClientError> {
        let known = self.state.lock().coordinators.get(&(kind, key.to_owned())).copied();
        if let Some(known) = known {
            return Ok(known);
        }
        let deadline = Instant::now() + self.options.request_timeout;
        let mut pause = PAUSE;
        loop {
            let (code, message, id) = self.find_coordinator(kind, key).await?;
            let what = || format!("the coordinator of {key}");
            match ClientError::check(code, message.as_deref(), what) {
                Ok(()) => {
                    self.state.lock().coordinators.insert((kind, key.to_owned()), id);
                    return Ok(id);
                }
                Err(error)
                    if error.code() != Some(ErrorCode::CoordinatorNotAvailable)
                        || Instant::now() + pause > deadline =>
                {
                    return Err(error);
                }
                Err(_) => tokio::time::sleep(pause).await,
            }
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    async fn find_coordinator(
        &self,
        kind: CoordinatorKind,
        key: &str,
    ) -> Result<(i16, Option<String>, BrokerId), ClientError> {
        let key_type = kind as i8;
        let several = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![key.into()],
            ..FindCoordinatorRequest::default()
        };
        let text = |message: Option<protocol::Str>| message.map(|text| text.to_string());
        match self.send_any(&several).await {
            Ok(response) => {
                let found = response.coordinators.into_iter().next();
                let found = found.ok_or_else(|| ClientError::Invalid(format!("no response for {key}")))?;
                Ok((found.error_code, text(found.error_message), BrokerId(found.node_id)))
            }
            // Before Kafka 3.0.
            Err(ClientError::UnsupportedVersion { .. }) => {
                let one =
                    FindCoordinatorRequest { key: key.into(), key_type, ..FindCoordinatorRequest::default() };
                let found = self.send_any(&one).await?;
                Ok((found.error_code, text(found.error_message), BrokerId(found.node_id)))
            }
            Err(error) => Err(error),
        }
    }
}
