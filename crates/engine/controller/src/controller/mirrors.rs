//! The command through which the `mirroring` crate changes the metadata.

use metadata::MetadataImage;
use model::ApiError;

use super::Controller;
use crate::commands::create_topics::Defaults;
use crate::commands::edit_mirrors::{self, MirrorEdits};
use crate::decision::Decision;
use crate::limits;
use crate::quorum::BoxFuture;

type Decide<'a> = dyn Fn(&MetadataImage) -> Result<MirrorEdits, ApiError> + Sync + 'a;

impl Controller {
    /// Runs `decide` against the latest image, and commits its edits unless `validate_only`. Returns descriptions of those that
    /// the cluster's rules refuse.
    ///
    /// # Errors
    /// The error of `decide`; or the records are too large, or could not be committed.
    pub fn edit_mirrors<'a>(
        &'a self,
        decide: &'a Decide<'a>,
        validate_only: bool,
    ) -> BoxFuture<'a, Result<Vec<String>, ApiError>> {
        let options = &self.options;
        let defaults = Defaults {
            num_partitions: options.num_partitions,
            replication_factor: options.default_replication_factor,
        };
        let command = move |image: &MetadataImage| {
            let decided = decide(image).and_then(|edits| {
                let decision = edit_mirrors::decide(image, edits, defaults, self.rules(), options.random);
                limits::check_records(&decision.records).map(|()| decision)
            });
            match decided {
                Ok(Decision { answer, .. }) if validate_only => {
                    Decision { records: Vec::new(), answer: Ok(answer) }
                }
                Ok(Decision { records, answer }) => Decision { records, answer: Ok(answer) },
                Err(error) => Decision { records: Vec::new(), answer: Err(error) },
            }
        };
        Box::pin(async move { self.command(command).await? })
    }
}
