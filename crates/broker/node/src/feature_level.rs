//! Asks other nodes for their [`FeatureLevel`].

use std::time::Duration;

use futures_util::future::join_all;
use model::{ApiError, BrokerId, ErrorCode};
use network::peer::{ExpectedNode, NODE_SOFTWARE_NAME, PeerClient, PeerError, PeerOptions};
use protocol::FeatureLevel;
use protocol::messages::api_versions::ApiVersionsRequest;

use crate::node::Node;

/// The first version of ApiVersions with tagged fields.
const VERSION: i16 = 3;
const VOTER_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the level of the node behind `client`, or `None` if it rejects the request.
///
/// # Errors
/// The node does not respond.
pub async fn ask(client: &PeerClient) -> Result<Option<FeatureLevel>, PeerError> {
    let mut request = ApiVersionsRequest {
        client_software_name: NODE_SOFTWARE_NAME.into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    FeatureLevel::ask(&mut request);
    let response = client.send(VERSION, &request).await?;
    Ok((response.error_code == 0).then(|| FeatureLevel::of(&response)))
}

/// Returns the error for a controller that lacks `level`.
#[must_use]
pub fn older_controller(id: BrokerId, level: FeatureLevel) -> ApiError {
    let message = format!(
        "Controller {id} runs an older release of Ottla, without {level}. Upgrade all controllers first."
    );
    ApiError::new(ErrorCode::UnsupportedVersion, message)
}

impl Node {
    /// Checks that no other voter is below `level`, because any of them can become the active controller. One that does not respond passes,
    /// so that a dead node can be replaced. An older release keeps the state that it does not understand.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION, naming a voter that lacks the level.
    pub async fn check_voters_have(&self, level: FeatureLevel) -> Result<(), ApiError> {
        let others =
            self.controller.voters().into_iter().map(|voter| voter.id).filter(|id| *id != self.node_id);
        let asked = others
            .map(|id| async move { self.level_of_voter(id).await.filter(|it| *it < level).map(|_| id) });
        join_all(asked)
            .await
            .into_iter()
            .flatten()
            .next()
            .map_or(Ok(()), |id| Err(older_controller(id, level)))
    }

    async fn level_of_voter(&self, id: BrokerId) -> Option<FeatureLevel> {
        let (host, port) = self.controller.address_of(id)?;
        let client = PeerClient::new(PeerOptions {
            expected: Some(ExpectedNode::new(self.image().cluster_id(), id)),
            security: self.live.peers.controllers.clone(),
            ..PeerOptions::new(&host, port, &format!("controller-{}", self.node_id))
        });
        tokio::time::timeout(VOTER_TIMEOUT, ask(&client)).await.ok()?.ok()?
    }
}
