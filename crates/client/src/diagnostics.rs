//! Reads a node's own state through Ottla's private Diagnostics API.

use bytes::Bytes;
use model::ErrorCode;
use protocol::diagnostics::DiagnosticsRequest;

use crate::{ClientError, Cluster, Target};

impl Cluster {
    /// Returns the body of one section from one node, or `None` if the node does not have that section: it is Apache
    /// Kafka. For a controller, bootstrap from its listener and use [`Target::Any`].
    ///
    /// # Errors
    /// The node does not respond, or refuses the request.
    pub async fn diagnostics(
        &self,
        target: Target<'_>,
        request: &DiagnosticsRequest,
    ) -> Result<Option<Bytes>, ClientError> {
        let body = self.send(target, request).await.and_then(|response| {
            let what = || format!("diagnostics section {}", request.section);
            ClientError::check(response.error_code, response.error_message.as_deref(), what)?;
            Ok(response.body)
        });
        match body {
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Ok(None),
            body => body.map(Some),
        }
    }
}
