//! ACLs, quotas and users in one form, and the rule by which a mirror changes them: it creates what is missing, and changes or deletes
//! only what it has created. Pure.

use std::collections::{BTreeMap, BTreeSet};

use metadata::MetadataImage;
use model::Uuid;
use security::acl::Acl;
use serde::{Deserialize, Serialize};

use crate::settings::Kind;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Object {
    /// The numbers are Kafka's codes.
    Acl {
        resource_type: i8,
        name: String,
        pattern_type: i8,
        principal: String,
        host: String,
        operation: i8,
        permission: i8,
    },
    /// The entity's parts are sorted by type.
    Quota {
        entity: Vec<(String, Option<String>)>,
        key: String,
    },
    User {
        name: String,
        mechanism: i8,
    },
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Content {
    Acl,
    Quota(f64),
    User { salt: Vec<u8>, stored_key: Vec<u8>, server_key: Vec<u8>, iterations: i32 },
}

pub(crate) type Objects = BTreeMap<Object, Content>;

impl Object {
    pub(crate) fn kind(&self) -> Kind {
        match self {
            Self::Acl { .. } => Kind::Acls,
            Self::Quota { .. } => Kind::Quotas,
            Self::User { .. } => Kind::Users,
        }
    }

    /// Returns the name under which the metadata marks the object as copied.
    pub(crate) fn mark(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    fn of_acl(acl: &Acl) -> Self {
        Self::Acl {
            resource_type: acl.resource_type.code(),
            name: acl.resource_name.to_string(),
            pattern_type: acl.pattern_type.code(),
            principal: acl.principal.to_string(),
            host: acl.host.as_str().to_owned(),
            operation: acl.operation.code(),
            permission: acl.permission.code(),
        }
    }
}

impl std::fmt::Display for Object {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Acl { name, principal, .. } => write!(f, "an ACL of {principal} on {name}"),
            Self::Quota { entity, key } => {
                write!(f, "quota {key} of")?;
                entity.iter().try_for_each(|(kind, name)| {
                    write!(f, " {kind} {}", name.as_deref().unwrap_or("default"))
                })
            }
            Self::User { name, .. } => write!(f, "user {name}"),
        }
    }
}

/// Returns this cluster's objects of one kind.
pub(crate) fn local(image: &MetadataImage, kind: Kind) -> Objects {
    match kind {
        Kind::Acls => image.acls().iter().map(|(_, acl)| (Object::of_acl(acl), Content::Acl)).collect(),
        Kind::Quotas => {
            let mut quotas = Objects::new();
            for (entity, values) in image.client_quotas() {
                let entity: Vec<_> =
                    entity.parts().map(|(kind, name)| (kind.to_owned(), name.map(str::to_owned))).collect();
                let quota = |key: &str| Object::Quota { entity: entity.clone(), key: key.to_owned() };
                quotas.extend(values.iter().map(|(key, value)| (quota(key), Content::Quota(*value))));
            }
            quotas
        }
        Kind::Users => {
            let users = image.scram_credentials().map(|(name, mechanism, it)| {
                let [salt, stored_key, server_key] =
                    [&it.salt, &it.stored_key, &it.server_key].map(|bytes| bytes.to_vec());
                (
                    Object::User { name: name.to_owned(), mechanism },
                    Content::User { salt, stored_key, server_key, iterations: it.iterations },
                )
            });
            users.collect()
        }
        Kind::Schemas => Objects::new(),
    }
}

pub(crate) fn acl_ids(image: &MetadataImage) -> BTreeMap<Object, Uuid> {
    image.acls().iter().map(|(id, acl)| (Object::of_acl(acl), id)).collect()
}

/// Returns the objects that a mirror has created.
pub(crate) fn copied(image: &MetadataImage, mirror: &str) -> BTreeSet<Object> {
    image.copied_by_mirror(mirror).into_iter().filter_map(|mark| serde_json::from_str(mark).ok()).collect()
}

/// Returns what a mirror changes, given a complete listing of the source's objects of one kind.
pub(crate) fn changes(
    kind: Kind,
    source: Objects,
    local: &Objects,
    copied: &BTreeSet<Object>,
) -> Vec<(Object, Option<Content>)> {
    let deleted = copied.iter().filter(|object| object.kind() == kind && !source.contains_key(*object));
    let mut changes: Vec<_> = deleted.map(|object| (object.clone(), None)).collect();
    let is_due = |(object, content): &(Object, Content)| {
        local.get(object).is_none_or(|known| known != content && copied.contains(object))
    };
    changes.extend(source.into_iter().filter(is_due).map(|(object, content)| (object, Some(content))));
    changes
}

#[test]
fn mirror_changes_only_what_it_has_created() {
    let quota = |key: &str| Object::Quota { entity: Vec::new(), key: key.to_owned() };
    let with = |value, keys: &[&str]| {
        keys.iter().map(|key| (quota(key), Content::Quota(value))).collect::<Objects>()
    };
    let source = with(2.0, &["new", "own", "copied"]);
    let local = with(1.0, &["own", "own only", "copied", "deleted"]);
    let user = Object::User { name: "of another kind".to_owned(), mechanism: 1 };
    let changed = changes(Kind::Quotas, source, &local, &[quota("copied"), quota("deleted"), user].into());
    let changed: Vec<_> = changed.into_iter().map(|(object, content)| (object, content.is_some())).collect();
    assert_eq!(changed, [(quota("deleted"), false), (quota("copied"), true), (quota("new"), true)]);
}
