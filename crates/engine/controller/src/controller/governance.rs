//! The command that changes roles and tenants.

use metadata::MetadataImage;
use model::ApiError;
use tenancy::api::Change;

use super::Controller;
use crate::commands::change_governance;
use crate::decision::Decision;
use crate::limits::CommandSize;
use crate::partition_change::image_with;

impl Controller {
    /// Changes a role or tenant, or only validates the change. Returns the metadata before and after it.
    ///
    /// # Errors
    /// The change is invalid, a broker would ignore it, or it could not be committed.
    pub async fn change_governance(
        &self,
        change: &Change,
        validate_only: bool,
    ) -> Result<[MetadataImage; 2], ApiError> {
        let decided = self.client_command(CommandSize::flat(&[change]), |image| {
            match change_governance::decide(image, self.rules(), change, self.options.random) {
                Ok(records) => {
                    let answer = Ok([image.clone(), image_with(image, &records)]);
                    Decision { records: if validate_only { Vec::new() } else { records }, answer }
                }
                Err(error) => Decision { records: Vec::new(), answer: Err(error) },
            }
        });
        decided.await?
    }
}
