//! The command through which the `tables` crate changes the metadata.

use metadata::{MetadataImage, TableState};
use model::{ApiError, ErrorCode};

use super::Controller;
use crate::decision::Decision;
use crate::quorum::BoxFuture;

impl Controller {
    /// Replaces a table's state if it still has the id and version of `base`, or if there is none and `base` is `None`. Repeating a
    /// change succeeds until another one follows.
    ///
    /// # Errors
    /// `InvalidUpdateVersion` if the state has changed; or the records could not be committed.
    pub fn swap_table<'a>(
        &'a self,
        name: &'a str,
        base: Option<(&'a str, u64)>,
        state: Option<&'a TableState>,
    ) -> BoxFuture<'a, Result<(), ApiError>> {
        let command = move |image: &MetadataImage| {
            let current = image.table(name);
            if current.as_ref() == state {
                Decision { records: Vec::new(), answer: Ok(()) }
            } else if current.as_ref().map(|it| (&*it.id, it.version)) == base {
                Decision { records: image.table_records(name, state), answer: Ok(()) }
            } else {
                let error = ApiError::new(ErrorCode::InvalidUpdateVersion, "the table has changed meanwhile");
                Decision { records: Vec::new(), answer: Err(error) }
            }
        };
        Box::pin(async move { self.command(command).await? })
    }
}
