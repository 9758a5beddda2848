//! Commands that create and delete ACLs.

use model::ApiError;
use protocol::records::metadata::access_control_entry_record::AccessControlEntryRecord;
use security::acl::{AclFilter, UnknownFilter};

use super::Controller;
use crate::commands::delete_acls::DeletedAcls;
use crate::commands::{create_acls, delete_acls};
use crate::limits::CommandSize;

impl Controller {
    /// Creates ACLs and assigns their ids. The results are in the order of `acls`.
    pub async fn create_acls(&self, acls: &[AccessControlEntryRecord]) -> Vec<Result<(), ApiError>> {
        let decided = self
            .client_command(CommandSize::flat(acls), |image| {
                create_acls::decide(image, acls, self.options.random)
            })
            .await;
        decided.and_then(|answers| answers).unwrap_or_else(|error| vec![Err(error); acls.len()])
    }

    /// Deletes ACLs. The results are in the order of `filters`.
    pub async fn delete_acls(&self, filters: &[Result<AclFilter, UnknownFilter>]) -> Vec<DeletedAcls> {
        let decided = self
            .client_command(CommandSize::flat(filters), |image| delete_acls::decide(image, filters))
            .await;
        decided.and_then(|answers| answers).unwrap_or_else(|error| vec![Err(error); filters.len()])
    }
}
