//! Admin commands other than those for topics and configuration.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::MetadataImage;
use metadata::{FeatureRange, KRAFT_VERSION, QuotaEntity};
use model::{ApiError, BrokerId};

use super::Controller;
use crate::commands::alter_client_quotas::{self, QuotaAlteration};
use crate::commands::alter_scram_credentials::{self, ScramAlteration};
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::commands::unregister_broker;
use crate::commands::update_features::{self, FeatureUpdate, LocalController};
use crate::decision::Decision;
use crate::limits::{CommandSize, ENTRIES_MAX};
use crate::quorum::BoxFuture;

impl Controller {
    /// Sets and removes quotas, or only validates the request. Returns one result per entity.
    pub async fn alter_client_quotas(
        &self,
        alterations: &[QuotaAlteration],
        validate_only: bool,
    ) -> Vec<(QuotaEntity, Result<(), ApiError>)> {
        let size = CommandSize::nested(alterations, |one| one.entity.len() + one.values.len());
        let decided = self.client_command(size, |image| {
            let mut decision = alter_client_quotas::decide(image, alterations);
            if validate_only {
                decision.records.clear();
            }
            decision
        });
        decided.await.unwrap_or_else(|error| {
            alterations.iter().map(|one| (one.entity.clone(), Err(error.clone()))).collect()
        })
    }

    /// Sets and removes SCRAM credentials. One result for each user.
    pub async fn alter_scram_credentials(
        &self,
        alterations: &[ScramAlteration],
    ) -> BTreeMap<Arc<str>, Result<(), ApiError>> {
        let decided = self.client_command(CommandSize::flat(alterations), |image| {
            alter_scram_credentials::decide(image, alterations)
        });
        decided.await.unwrap_or_else(|error| {
            alterations.iter().map(|one| (Arc::clone(&one.user), Err(error.clone()))).collect()
        })
    }

    /// Starts or cancels partition reassignments. The results are in the order of `reassignments`.
    pub async fn reassign_partitions(
        &self,
        reassignments: &[Reassignment],
        allow_replication_factor_change: bool,
    ) -> Vec<Result<(), ApiError>> {
        self.in_batches(reassignments, |image, batch| {
            reassign_partitions::decide(image, self.rules(), batch, allow_replication_factor_change)
        })
        .await
    }

    /// Runs one command per [`ENTRIES_MAX`] entries, so that other commands get their turn in between. For requests that may
    /// legitimately name every partition of a large cluster.
    pub(super) async fn in_batches<E>(
        &self,
        entries: &[E],
        decide: impl Fn(&MetadataImage, &[E]) -> Decision<Vec<Result<(), ApiError>>>,
    ) -> Vec<Result<(), ApiError>> {
        let mut results = Vec::with_capacity(entries.len());
        for batch in entries.chunks(ENTRIES_MAX) {
            if !results.is_empty() {
                tokio::task::yield_now().await;
            }
            let decided = self.handover_command(|image| decide(image, batch)).await;
            results.extend(decided.unwrap_or_else(|error| vec![Err(error); batch.len()]));
        }
        results
    }

    /// Changes feature levels, or only validates the request.
    ///
    /// # Errors
    /// INVALID_UPDATE_VERSION, in which case no level is changed; or the records could not be committed.
    pub async fn update_features(
        &self,
        updates: &[FeatureUpdate],
        validate_only: bool,
    ) -> Result<(), ApiError> {
        let others = self.dedicated_controllers().await;
        let here = LocalController {
            others: &others,
            node_id: self.options.node_id,
            kraft_version: self.kraft_version(),
            levels: self.options.feature_levels,
        };
        let decided = self.client_command(CommandSize::flat(updates), |image| {
            let mut decision = update_features::decide(image, self.rules(), here, updates);
            if validate_only {
                decision.records.clear();
            }
            decision
        });
        decided.await??;
        let is_raised =
            updates.iter().any(|update| update.name == KRAFT_VERSION && update.level > here.kraft_version);
        if is_raised && !validate_only { self.raise_kraft_version().await } else { Ok(()) }
    }

    /// Returns the supported features of the other controllers that have no broker's registration to show them.
    fn dedicated_controllers(&self) -> BoxFuture<'_, Vec<(BrokerId, Option<Vec<FeatureRange>>)>> {
        Box::pin(async move {
            let (Some(node), image) = (self.node.voter(), self.image()) else { return Vec::new() };
            node.features_of_others(|id| image.broker(id).is_some()).await
        })
    }

    /// Removes a broker's registration.
    ///
    /// # Errors
    /// BROKER_ID_NOT_REGISTERED; or the record could not be committed.
    pub async fn unregister_broker(&self, id: BrokerId) -> Result<(), ApiError> {
        self.command(|image| unregister_broker::decide(image, self.rules(), id)).await?
    }
}
