//! ACLs, roles, tenants, quotas, users and group settings in one form, and the rule by which a mirror changes them. Pure.
//!
//! A mirror creates what is missing, and marks each object that both clusters have. The mark says whether the mirror may change it. When the
//! topics return to the other cluster, its mirror [adopts](adopt) the marked objects, so that their owner changes with that of the topics.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{ConfigResourceKind, MetadataImage, MetadataRecord, MirrorKey};
use model::Uuid;
use security::acl::{Acl, PatternType, Permission, WILDCARD};
use serde::{Deserialize, Serialize};
use tenancy::Tenant;

use crate::settings::Kind;

pub(crate) const KINDS: [Kind; 4] = [Kind::Acls, Kind::Quotas, Kind::Users, Kind::GroupSettings];
/// Starts the keys of marks that do not let the mirror change the object. Before format 5, every mark gave that permission.
const HANDS_OFF: &str = "!";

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
    GroupSetting {
        group: String,
        key: String,
    },
    RoleMember {
        role: String,
        member: String,
    },
    /// Its content is the tenant as JSON.
    Tenant {
        name: String,
        prefix: String,
    },
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Content {
    Acl,
    Quota(f64),
    User { salt: Vec<u8>, stored_key: Vec<u8>, server_key: Vec<u8>, iterations: i32 },
    Setting(String),
}

impl Content {
    pub(crate) fn tenant(&self) -> Option<Tenant> {
        let Self::Setting(json) = self else { return None };
        serde_json::from_str(json).ok()
    }

    /// Returns a checksum that reveals no secret. Each new password has a new salt.
    pub(crate) fn digest(&self) -> u32 {
        match self {
            Self::Acl => 0,
            Self::Quota(value) => crc32c::crc32c(&value.to_be_bytes()),
            Self::User { salt, .. } => crc32c::crc32c(salt),
            Self::Setting(value) => crc32c::crc32c(value.as_bytes()),
        }
    }
}

/// How an object relates to the source's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Relation {
    /// It follows the source's.
    #[default]
    Copy,
    /// This cluster had the same object by itself, and keeps it.
    Own,
    /// This cluster changed or deleted it while it was the owner, and the source never copied that. The source's outdated version is
    /// not copied back, because it may be access that was revoked.
    Unmirrored,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    pub(crate) relation: Relation,
    /// The digest of the source's content when the mark was set. Marks from before format 5 have none.
    pub(crate) digest: Option<u32>,
}

pub(crate) type Marks = BTreeMap<Object, Mark>;

pub(crate) type Objects = BTreeMap<Object, Content>;

impl Object {
    pub(crate) fn kind(&self) -> Kind {
        match self {
            Self::Acl { .. } | Self::RoleMember { .. } | Self::Tenant { .. } => Kind::Acls,
            Self::Quota { .. } => Kind::Quotas,
            Self::User { .. } => Kind::Users,
            Self::GroupSetting { .. } => Kind::GroupSettings,
        }
    }

    /// Returns the principal, if this is an ACL with the `wanted` permission.
    pub(crate) fn principal(&self, wanted: Permission) -> Option<&str> {
        let Self::Acl { principal, permission, .. } = self else { return None };
        (*permission == wanted.code()).then_some(principal)
    }

    /// For an ACL, returns the resource's name, and whether it is a prefix. The wildcard is the empty prefix.
    pub(crate) fn pattern(&self) -> Option<(&str, bool)> {
        let Self::Acl { name, pattern_type, .. } = self else { return None };
        let is_prefix = *pattern_type != PatternType::Literal.code();
        Some(if !is_prefix && name == WILDCARD { ("", true) } else { (name, is_prefix) })
    }

    /// Returns the name under which the metadata marks the object.
    pub(crate) fn key(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the records that replace its mark `old` with `new`.
    pub(crate) fn marking(&self, mirror: &str, old: Option<Mark>, new: Option<Mark>) -> Vec<MetadataRecord> {
        let key = |mark: Mark| {
            format!("{}{}", if mark.relation == Relation::Copy { "" } else { HANDS_OFF }, self.key())
        };
        let removed = old.map(key).filter(|old| Some(old) != new.map(key).as_ref());
        let removed = removed.map(|object| MirrorKey::Copied { mirror, object: &object }.remove());
        let set =
            new.filter(|_| new != old).map(|new| MirrorKey::Copied { mirror, object: &key(new) }.set(&new));
        removed.into_iter().chain(set).collect()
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
            Self::GroupSetting { group, key } => write!(f, "{key} of group {group}"),
            Self::RoleMember { role, member } => write!(f, "member {member} of role {role}"),
            Self::Tenant { name, .. } => write!(f, "tenant {name}"),
        }
    }
}

/// Returns this cluster's objects of one kind.
pub(crate) fn local(image: &MetadataImage, kind: Kind) -> Objects {
    match kind {
        Kind::Acls => {
            let roles = &image.acls().roles;
            let members = roles
                .iter()
                .flat_map(|role| roles.members(role).map(|member| of_member(&role.name, member.to_string())));
            let acls = image.acls().iter().map(|(_, acl)| (Object::of_acl(acl), Content::Acl));
            acls.chain(members).chain(image.tenants().iter().map(of_tenant)).collect()
        }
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
        Kind::GroupSettings => {
            let mut settings = Objects::new();
            for (group, own) in
                image.config_resources().filter(|(it, _)| it.kind == ConfigResourceKind::Group)
            {
                let setting =
                    |key: &str| Object::GroupSetting { group: group.name.to_string(), key: key.to_owned() };
                settings.extend(
                    own.iter().map(|(key, value)| (setting(key), Content::Setting(value.to_owned()))),
                );
            }
            settings
        }
        Kind::Schemas => Objects::new(),
    }
}

pub(crate) fn of_member(role: &str, member: String) -> (Object, Content) {
    (Object::RoleMember { role: role.to_owned(), member }, Content::Acl)
}

pub(crate) fn of_tenant(tenant: &Tenant) -> (Object, Content) {
    let object = Object::Tenant { name: tenant.name.clone(), prefix: tenant.prefix.clone() };
    (object, Content::Setting(serde_json::to_string(tenant).unwrap_or_default()))
}

pub(crate) fn acl_ids(image: &MetadataImage) -> BTreeMap<Object, Uuid> {
    image.acls().iter().map(|(id, acl)| (Object::of_acl(acl), id)).collect()
}

pub(crate) fn marks(image: &MetadataImage, mirror: &str) -> Marks {
    let parse = |(key, value): (&str, &str)| {
        let object = serde_json::from_str(key.strip_prefix(HANDS_OFF).unwrap_or(key)).ok()?;
        Some((object, serde_json::from_str(value).unwrap_or_default()))
    };
    image.copied_by_mirror(mirror).into_iter().filter_map(parse).collect()
}

/// This cluster's side of a mirror's objects.
pub(crate) struct Local {
    pub(crate) objects: Objects,
    /// ACLs that do not exist, but that a pattern of this cluster's own implies for a mirrored topic.
    implied: Objects,
    pub(crate) marks: Marks,
}

impl Local {
    /// `narrow` restricts ACLs to the mirrored topics.
    pub(crate) fn new(image: &MetadataImage, mirror: &str, narrow: impl FnOnce(Objects) -> Objects) -> Self {
        let objects: Objects = KINDS.into_iter().flat_map(|kind| local(image, kind)).collect();
        let marks = marks(image, mirror);
        let is_copy = |object| marks.get(object).is_some_and(|mark: &Mark| mark.relation == Relation::Copy);
        let own = objects.iter().filter(|(object, _)| object.kind() == Kind::Acls && !is_copy(object));
        let mut implied = narrow(own.map(|(a, b)| (a.clone(), b.clone())).collect());
        implied.retain(|object, _| !objects.contains_key(object));
        Self { objects, implied, marks }
    }

    fn get(&self, object: &Object) -> Option<&Content> {
        self.objects.get(object).or_else(|| self.implied.get(object))
    }

    /// Returns the mark that the object has after a sync. `source` is its content in the source, or `None` if it does not exist there.
    pub(crate) fn next_mark(&self, object: &Object, source: Option<&Content>) -> Option<Mark> {
        let (local, mark) = (self.get(object), self.marks.get(object).copied());
        let marked = |relation| source.map(|content| Mark { relation, digest: Some(content.digest()) });
        match mark.map(|mark| mark.relation) {
            Some(Relation::Unmirrored) if local != source && mark == marked(Relation::Unmirrored) => mark,
            Some(Relation::Copy | Relation::Unmirrored) => marked(Relation::Copy),
            Some(Relation::Own) | None if local.is_none() => marked(Relation::Copy),
            Some(Relation::Own) | None if local == source => marked(Relation::Own),
            Some(Relation::Own) | None => mark,
        }
    }

    /// Returns whether the mirror must write the source's content, or delete the object.
    pub(crate) fn must_write(&self, object: &Object, source: Option<&Content>) -> bool {
        let mark = self.next_mark(object, source);
        let is_in_charge = match mark {
            Some(mark) => mark.relation == Relation::Copy,
            None => self.marks.get(object).is_some_and(|mark| mark.relation != Relation::Own),
        };
        is_in_charge && self.objects.get(object) != source
    }

    /// Iterates over the objects of one kind that the source has, or that are marked, with the source's content.
    pub(crate) fn pair_with<'a>(
        &'a self,
        kind: Kind,
        source: &'a Objects,
    ) -> impl Iterator<Item = (&'a Object, Option<&'a Content>)> {
        let all: BTreeSet<&Object> =
            source.keys().chain(self.marks.keys().filter(|it| it.kind() == kind)).collect();
        all.into_iter().map(|object| (object, source.get(object)))
    }

    /// Returns whether the object or its mark must change.
    pub(crate) fn is_due(&self, object: &Object, source: Option<&Content>) -> bool {
        self.must_write(object, source) || self.next_mark(object, source) != self.marks.get(object).copied()
    }

    pub(crate) fn is_unmirrored(&self, object: &Object, source: Option<&Content>) -> bool {
        self.next_mark(object, source).is_some_and(|mark| mark.relation == Relation::Unmirrored)
    }

    /// Describes how the object differs from the source's.
    pub(crate) fn difference(&self, object: &Object, source: Option<&Content>) -> Option<String> {
        let how = match (self.get(object), source) {
            (local, source) if local == source => return None,
            _ if self.is_unmirrored(object, source) => {
                "was changed or deleted here before the roles changed, but not in the source: repeat that there"
            }
            (None, _) => "is missing",
            (_, None) => "was deleted in the source",
            _ => "differs",
        };
        Some(format!("{object} {how}"))
    }
}

/// Returns an object's first mark after a failback. `copied` is the digest of the version that the new source last copied from this
/// cluster, and `source` is the digest of its present version.
///
/// For example, it copied a quota of 1, which was then changed to 2 here. If it still has 1, it missed that change: the object is
/// `Unmirrored`, and stays 2. If it has 3, it made a later change: the object is a `Copy`, and becomes 3.
pub(crate) fn adopt(
    local: &Local,
    object: &Object,
    copied: Option<u32>,
    source: Option<u32>,
) -> Option<Mark> {
    let here = local.get(object).map(Content::digest);
    let relation = match (here, source) {
        (None, None) => return None,
        (None, Some(_)) => Relation::Unmirrored,
        _ if here != source && source == copied && source.is_some() => Relation::Unmirrored,
        _ if local.implied.contains_key(object) => Relation::Own,
        _ => Relation::Copy,
    };
    Some(Mark { relation, digest: source })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object() -> Object {
        Object::Quota { entity: Vec::new(), key: "rate".to_owned() }
    }

    fn cluster(value: Option<f64>, mark: Option<Mark>) -> Local {
        let objects = value.map(|value| (object(), Content::Quota(value))).into_iter().collect();
        Local { objects, implied: Objects::new(), marks: mark.map(|it| (object(), it)).into_iter().collect() }
    }

    /// Returns the local value after each sync with the source's values.
    fn follow(mut local: Local, sources: &[Option<f64>]) -> Vec<Option<f64>> {
        let mut value =
            local.get(&object()).map(|it| if let Content::Quota(value) = it { *value } else { 0.0 });
        let sync = |source: &Option<f64>| {
            let content = source.map(Content::Quota);
            if local.must_write(&object(), content.as_ref()) {
                value = *source;
            }
            local = cluster(value, local.next_mark(&object(), content.as_ref()));
            assert!(!local.is_due(&object(), content.as_ref()));
            value
        };
        sources.iter().map(sync).collect()
    }

    #[test]
    fn mirror_changes_only_what_it_has_created() {
        let sources = [Some(1.0), Some(2.0), None];
        assert_eq!(follow(cluster(None, None), &sources), sources);
        for own in [Some(1.0), Some(3.0)] {
            assert_eq!(follow(cluster(own, None), &sources), [own; 3]);
        }
    }

    #[test]
    fn after_a_change_of_roles_the_newer_side_prevails() {
        // The source had copied the value 1.
        let returned = |here: Option<f64>, sources: &[Option<f64>]| {
            let digest = |value: Option<f64>| value.map(|value| Content::Quota(value).digest());
            let mark = adopt(&cluster(here, None), &object(), digest(Some(1.0)), digest(sources[0]));
            follow(cluster(here, mark), sources)
        };
        assert_eq!(returned(Some(1.0), &[None]), [None]);
        assert_eq!(returned(Some(1.0), &[Some(2.0)]), [Some(2.0)]);
        assert_eq!(returned(None, &[Some(1.0), None, Some(1.0)]), [None, None, Some(1.0)]);
        assert_eq!(returned(Some(2.0), &[Some(1.0), Some(3.0)]), [Some(2.0), Some(3.0)]);
        assert_eq!(returned(Some(2.0), &[Some(1.0), Some(2.0), None]), [Some(2.0), Some(2.0), None]);
    }
}
