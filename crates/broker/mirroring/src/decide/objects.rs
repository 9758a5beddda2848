//! Turns changes of ACLs, quotas and users into edits, and marks what the mirror creates.

use std::collections::BTreeMap;
use std::sync::Arc;

use controller::QuotaAlteration;
use metadata::{MetadataRecord, MirrorKey, QuotaEntity};
use protocol::records::metadata::access_control_entry_record::AccessControlEntryRecord;
use protocol::records::metadata::remove_access_control_entry_record::RemoveAccessControlEntryRecord;
use protocol::records::metadata::remove_user_scram_credential_record::RemoveUserScramCredentialRecord;
use protocol::records::metadata::user_scram_credential_record::UserScramCredentialRecord;

use super::Draft;
use crate::objects::{self, Content, Object, Objects};
use crate::settings::Kind;

impl Draft<'_> {
    pub(super) fn change_objects(&mut self, changes: &[(Object, Option<Content>)]) {
        let local: Objects = [Kind::Acls, Kind::Quotas, Kind::Users]
            .into_iter()
            .flat_map(|kind| objects::local(self.image, kind))
            .collect();
        let (copied, mut acl_ids) = (objects::copied(self.image, self.name), objects::acl_ids(self.image));
        let mut quotas: BTreeMap<QuotaEntity, Vec<(Arc<str>, _)>> = BTreeMap::new();
        // An operator may have created the object since the change was computed.
        let allowed = changes.iter().filter(|(object, content)| {
            copied.contains(object) || content.is_some() && !local.contains_key(object)
        });
        for (object, content) in allowed {
            let mark = object.mark();
            let key = MirrorKey::Copied { mirror: self.name, object: &mark };
            self.edits.records.push(if content.is_some() { key.set(&()) } else { key.remove() });
            match (object, content) {
                (Object::Acl { .. }, None) => {
                    let removal = |id| RemoveAccessControlEntryRecord { id, ..Default::default() }.into();
                    self.edits.records.extend(acl_ids.remove(object).map(removal));
                }
                (
                    Object::Acl { resource_type, name, pattern_type, principal, host, operation, permission },
                    Some(_),
                ) => {
                    self.edits.acls.push(AccessControlEntryRecord {
                        resource_type: *resource_type,
                        resource_name: name.as_str().into(),
                        pattern_type: *pattern_type,
                        principal: principal.as_str().into(),
                        host: host.as_str().into(),
                        operation: *operation,
                        permission_type: *permission,
                        ..AccessControlEntryRecord::default()
                    });
                }
                (Object::Quota { entity, key }, content) => {
                    let entity = entity
                        .iter()
                        .map(|(kind, name)| (kind.as_str().into(), name.as_deref().map(Into::into)))
                        .collect();
                    let value = if let Some(Content::Quota(value)) = content { Some(*value) } else { None };
                    quotas.entry(entity).or_default().push((key.as_str().into(), value));
                }
                (Object::User { name, mechanism }, content) => {
                    self.edits.records.push(user(name, *mechanism, content.as_ref()));
                }
            }
        }
        self.edits.quotas.extend(quotas.into_iter().map(|(entity, values)| QuotaAlteration {
            entity,
            values,
            is_ip_known: true,
        }));
    }
}

fn user(name: &str, mechanism: i8, content: Option<&Content>) -> MetadataRecord {
    let Some(Content::User { salt, stored_key, server_key, iterations }) = content.cloned() else {
        return RemoveUserScramCredentialRecord { name: name.into(), mechanism, ..Default::default() }.into();
    };
    let (salt, stored_key, server_key) = (salt.into(), stored_key.into(), server_key.into());
    UserScramCredentialRecord {
        name: name.into(),
        mechanism,
        salt,
        stored_key,
        server_key,
        iterations,
        ..Default::default()
    }
    .into()
}
