//! Conversion between ACLs and their metadata records.

use model::Uuid;
use protocol::records::metadata::access_control_entry_record::AccessControlEntryRecord;
use security::acl::{Acl, HostPattern, Operation, PatternType, Permission, ResourceType};

/// Returns `None` if the record has a code that this release does not know, or a malformed principal.
pub(crate) fn from_record(record: &AccessControlEntryRecord) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::from_code(record.resource_type)?,
        resource_name: (&*record.resource_name).into(),
        pattern_type: PatternType::from_code(record.pattern_type)?,
        principal: record.principal.parse().ok()?,
        host: HostPattern::new(&record.host),
        operation: Operation::from_code(record.operation)?,
        permission: Permission::from_code(record.permission_type)?,
    })
}

#[must_use]
pub fn record(id: Uuid, acl: &Acl) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id,
        resource_type: acl.resource_type.code(),
        resource_name: (&*acl.resource_name).into(),
        pattern_type: acl.pattern_type.code(),
        principal: acl.principal.to_string().into(),
        host: acl.host.as_str().into(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
        ..AccessControlEntryRecord::default()
    }
}
