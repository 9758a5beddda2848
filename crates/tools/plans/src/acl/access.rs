//! Who may do what, decided with the brokers' own authorizer from the cluster's ACLs, roles and `super.users`.

use std::collections::{BTreeSet, HashSet};

use client::admin::{acls, governance};
use client::{ClientError, Cluster};
use model::{ErrorCode, Uuid};
use protocol::messages::describe_acls::{AclDescription, DescribeAclsRequest, DescribeAclsResource};
use protocol::tags;
use security::Principal;
use security::acl::{
    AccessRequest, Acl, AclIndex, Authorizer, Decision, HostPattern, Operation, PatternType, Permission,
    ResourceType, Rule, WILDCARD,
};

/// Bounds the ACLs that are compared with all others, and the sentences about them.
const EXAMINED_MAX: usize = 100;
const EXCEPTIONS_MAX: usize = 10;

#[derive(Clone, Debug, Default)]
pub struct Access {
    pub authorizer: Authorizer,
    pub index: AclIndex,
    /// Whether the broker has revealed `super.users` and `allow.everyone.if.no.acl.found`, which Apache Kafka does not.
    pub has_settings: bool,
    /// Whether only the ACLs of the user's own tenants are known.
    is_partial: bool,
}

impl Access {
    /// Reads all ACLs, which needs Describe on the cluster.
    pub async fn read(cluster: &Cluster) -> Result<Self, ClientError> {
        let mut request = DescribeAclsRequest::all();
        request.unknown_tags.mark(tags::AUTHORIZER_SETTINGS);
        let response = cluster.send_any(&request).await?;
        ClientError::check(response.error_code, response.error_message.as_deref(), || "ACLs".to_owned())?;
        let (allows_everyone, super_users) =
            response.unknown_tags.read(tags::AUTHORIZER_SETTINGS).unwrap_or_default();
        let authorizer = Authorizer::new(&String::from_utf8_lossy(&super_users), allows_everyone)
            .map_err(|error| ClientError::Invalid(error.to_string()))?;
        let has_settings = response.unknown_tags.has(tags::AUTHORIZER_SETTINGS);
        let mut access =
            Self { authorizer, has_settings, ..Self::default() }.with(&acls_of(&response.resources));
        for (role, members) in governance::all(cluster).await?.roles {
            let role = Principal::new(Principal::ROLE, &role);
            for member in members.iter().filter_map(|member| member.parse().ok()) {
                access.index.roles.set(&role, &member, true);
            }
        }
        Ok(access)
    }

    /// Like [`Self::read`], but the owner of a tenant gets that tenant's ACLs.
    pub(super) async fn read_visible(cluster: &Cluster) -> Result<Self, ClientError> {
        match Self::read(cluster).await {
            Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => {
                let visible = acls::describe(cluster, &DescribeAclsRequest::all()).await?;
                Ok(Self { is_partial: true, ..Self::default() }.with(&acls_of(&visible)))
            }
            read => read,
        }
    }

    pub(super) fn acls(&self) -> impl Iterator<Item = &Acl> {
        self.index.iter().map(|(_, acl)| &**acl)
    }

    pub(super) fn contains(&self, acl: &Acl) -> bool {
        self.index.contains(acl)
    }

    /// Adds ACLs. Their ids count upwards, so call it before [`Self::without`].
    pub(super) fn with(mut self, acls: &[Acl]) -> Self {
        for (id, acl) in (self.index.len() as u128 + 1..).zip(acls) {
            self.index.insert(Uuid::from_u128(id), acl.clone());
        }
        self
    }

    pub(super) fn without(&self, acls: &[Acl]) -> Self {
        let removed: HashSet<&Acl> = acls.iter().collect();
        let mut rest = self.clone();
        for (id, _) in self.index.iter().filter(|(_, acl)| removed.contains(&***acl)) {
            rest.index.remove(id);
        }
        rest
    }

    /// Returns those resources of `acls` that everyone may use, because no ACL applies to them.
    pub(super) fn open_resources(&self, acls: &[Acl]) -> BTreeSet<String> {
        let is_open = |acl: &&Acl| {
            self.authorizer.allows_everyone_without_acl()
                && !self.index.has_any(acl.resource_type, &example_name(acl))
        };
        acls.iter().filter(is_open).map(resource_text).collect()
    }

    /// Says whether each principal of `acls` has the access that its ACL is about, and why.
    pub(super) fn around(&self, acls: &[Acl]) -> Vec<String> {
        let mut sentences: Vec<String> = self.findings(acls).map(|(_, sentence)| sentence).collect();
        if acls.len() > EXAMINED_MAX {
            sentences.push(format!("Only the first {EXAMINED_MAX} ACLs were checked."));
        }
        if self.is_partial {
            sentences.push("Roles, super users and ACLs outside your tenants were not checked.".to_owned());
        } else if !self.has_settings {
            sentences.push(
                "The brokers do not reveal super.users and allow.everyone.if.no.acl.found, so they were not checked."
                    .to_owned(),
            );
        }
        sentences
    }

    /// Like [`Self::around`], with only the access that is allowed.
    pub(super) fn granted_around(&self, acls: &[Acl]) -> Vec<String> {
        self.findings(acls).filter(|(is_allowed, _)| *is_allowed).map(|(_, sentence)| sentence).collect()
    }

    /// Returns each verdict once: whether the access is allowed, and a sentence.
    fn findings(&self, acls: &[Acl]) -> impl Iterator<Item = (bool, String)> {
        let mut seen = HashSet::new();
        let findings = acls.iter().take(EXAMINED_MAX).flat_map(|acl| {
            let general = self.decide(acl);
            let differs = |(operation, decision): &(Operation, Decision)| {
                general
                    .iter()
                    .any(|(same, other)| same == operation && other.is_allowed != decision.is_allowed)
            };
            let parts = self.acls().filter_map(|other| Some((other, self.overlap(acl, other)?)));
            let exceptions = parts.flat_map(|(other, part)| {
                let mut decisions = self.decide(&part);
                decisions
                    .retain(|it| differs(it) && matches!(&it.1.rule, Rule::Acl(rule) if **rule == *other));
                sentences(&part, &decisions)
            });
            let exceptions: Vec<_> = exceptions.take(EXCEPTIONS_MAX).collect();
            sentences(acl, &general).into_iter().chain(exceptions)
        });
        findings.filter(move |(_, sentence)| seen.insert(sentence.clone()))
    }

    /// Decides each operation of `scope` for its principal, host and resources.
    fn decide(&self, scope: &Acl) -> Vec<(Operation, Decision)> {
        let name = example_name(scope);
        let host = example_host(&scope.host);
        let decide = |operation: &Operation| {
            let request = AccessRequest {
                principal: &scope.principal,
                host: &host,
                operation: *operation,
                resource_type: scope.resource_type,
                resource_name: &name,
            };
            (*operation, self.authorizer.authorize(&self.index, &request))
        };
        match scope.operation {
            Operation::All => scope.resource_type.operations().iter().map(decide).collect(),
            operation => vec![decide(&operation)],
        }
    }

    /// Returns the part of `scope` that `other` also applies to.
    fn overlap(&self, scope: &Acl, other: &Acl) -> Option<Acl> {
        let resource = match (covers(scope, other), covers(other, scope)) {
            (true, _) => other,
            (_, true) => scope,
            _ => return None,
        };
        let is_everyone =
            |principal: &Principal| *principal.kind == *Principal::USER && *principal.name == *WILDCARD;
        let belongs = |member, named| is_everyone(named) || self.index.roles.is_or_belongs_to(member, named);
        let principal = if scope.principal == other.principal || belongs(&scope.principal, &other.principal) {
            scope.principal.clone()
        } else if belongs(&other.principal, &scope.principal) {
            other.principal.clone()
        } else if *scope.principal.kind == *Principal::USER {
            // Only a user's token tells its groups.
            let mut named =
                std::iter::once(&other.principal).chain(self.index.roles.members(&other.principal));
            let group =
                named.find(|it| *it.kind == *Principal::GROUP && other.permission == Permission::Allow)?;
            scope.principal.clone().with_groups(&[&*group.name])
        } else {
            return None;
        };
        let host = if scope.host.matches(&example_host(&other.host)) { &other.host } else { &scope.host };
        Some(Acl { principal, host: host.clone(), operation: scope.operation, ..resource.clone() })
    }
}

/// Converts the ACLs of a response, skipping any with a type that this version does not know.
#[must_use]
pub fn acls_of(resources: &[DescribeAclsResource]) -> Vec<Acl> {
    let acl = |resource: &DescribeAclsResource, description: &AclDescription| {
        Some(Acl {
            resource_type: ResourceType::from_code(resource.resource_type)?,
            resource_name: (&*resource.resource_name).into(),
            pattern_type: PatternType::from_code(resource.pattern_type)?,
            principal: description.principal.parse().ok()?,
            host: HostPattern::new(&description.host),
            operation: Operation::from_code(description.operation)?,
            permission: Permission::from_code(description.permission_type)?,
        })
    };
    resources
        .iter()
        .flat_map(|resource| resource.acls.iter().filter_map(move |it| acl(resource, it)))
        .collect()
}

/// Returns a phrase such as `the ACL that allows User:alice Read on topic:ord* from 10.0.0.9`.
#[must_use]
pub fn describe(acl: &Acl) -> String {
    let verb = if acl.permission == Permission::Allow { "allows" } else { "denies" };
    format!("the ACL that {verb} {} {} on {}", acl.principal, acl.operation.title(), place_text(acl))
}

/// Returns one sentence for the operations that each rule decides.
fn sentences(scope: &Acl, decisions: &[(Operation, Decision)]) -> Vec<(bool, String)> {
    let mut by_decision: Vec<(&Decision, Vec<&str>)> = Vec::new();
    for (operation, decision) in decisions {
        match by_decision.iter_mut().find(|(known, _)| *known == decision) {
            Some((_, operations)) => operations.push(operation.title()),
            None => by_decision.push((decision, vec![operation.title()])),
        }
    }
    let membership = scope.principal.groups.first().map_or_default(|group| format!(", if in {group},"));
    let sentence = |(decision, operations): (&Decision, Vec<&str>)| {
        let reason = match &decision.rule {
            Rule::SuperUser => ", as a super user".to_owned(),
            Rule::Acl(acl) if **acl == *scope => String::new(),
            Rule::Acl(acl) => format!(", by {}", describe(acl)),
            Rule::NoAcl if decision.is_allowed => {
                ", because it has no ACL (allow.everyone.if.no.acl.found)".to_owned()
            }
            Rule::NoAcl | Rule::NoneMatches => String::new(),
        };
        let verb = if decision.is_allowed { "may" } else { "may not" };
        let is_everything =
            operations.len() > 1 && operations.len() == scope.resource_type.operations().len();
        let operations = if is_everything { "do anything with".to_owned() } else { operations.join(", ") };
        let access = format!("{operations} {}", place_text(scope));
        (decision.is_allowed, format!("{}{membership} {verb} {access}{reason}.", scope.principal))
    };
    by_decision.into_iter().map(sentence).collect()
}

fn place_text(acl: &Acl) -> String {
    match acl.host.as_str() {
        WILDCARD => resource_text(acl),
        host => format!("{} from {host}", resource_text(acl)),
    }
}

/// Formats a resource as `--resource` takes it.
fn resource_text(acl: &Acl) -> String {
    let kind = acl.resource_type.title().to_lowercase();
    match (acl.resource_type, acl.pattern_type) {
        (ResourceType::Cluster, _) => kind,
        (_, PatternType::Prefixed) => format!("{kind}:{}*", acl.resource_name),
        (_, PatternType::Literal) => format!("{kind}:{}", acl.resource_name),
    }
}

/// Returns whether `wide` applies to every resource that `narrow` applies to.
fn covers(wide: &Acl, narrow: &Acl) -> bool {
    wide.resource_type == narrow.resource_type
        && match (wide.pattern_type, &*wide.resource_name) {
            (PatternType::Literal, WILDCARD) => true,
            (PatternType::Literal, name) => {
                narrow.pattern_type == PatternType::Literal && *narrow.resource_name == *name
            }
            (PatternType::Prefixed, prefix) => narrow.resource_name.starts_with(prefix),
        }
}

/// Returns a name that the ACL matches, and no narrower ACL does.
fn example_name(acl: &Acl) -> String {
    match (acl.resource_type, acl.pattern_type, &*acl.resource_name) {
        (ResourceType::Cluster, ..) => security::acl::CLUSTER_NAME.to_owned(),
        (_, PatternType::Literal, WILDCARD) => "\0".to_owned(),
        (_, PatternType::Literal, name) => name.to_owned(),
        (_, PatternType::Prefixed, prefix) => format!("{prefix}\0"),
    }
}

/// Returns an address that the pattern matches. For `*`, it is one that nothing else matches.
fn example_host(host: &HostPattern) -> String {
    match host.as_str().split('/').next().unwrap_or_default() {
        // No range contains this address.
        "0.0.0.0" => "0.0.0.1".to_owned(),
        address => address.parse().map_or_else(|_| address.to_owned(), security::acl::java_text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::acl::matchable::tests::acl;

    /// Returns what is said about `changed` in a cluster that has `acls`, and the role `r` of user `a`.
    fn around(acls: &[&str], changed: &str) -> Vec<String> {
        let authorizer = Authorizer::new("User:admin", false).unwrap();
        let acls: Vec<Acl> = acls.iter().copied().map(acl).collect();
        let mut access = Access { authorizer, has_settings: true, ..Access::default() }.with(&acls);
        access.index.roles.set(&Principal::new(Principal::ROLE, "r"), &Principal::user("a"), true);
        access.around(&[acl(changed)])
    }

    #[test]
    fn access_that_remains_after_a_deletion_is_named() {
        const DENIED: &str = "User:a may not Read topic:orders.";
        for (remaining, expected) in [
            ("allow|User:b|Read|topic|orders|*", &[DENIED][..]),
            (
                "allow|User:a|Read|topic|ord…|*",
                &["User:a may Read topic:orders, by the ACL that allows User:a Read on topic:ord*."],
            ),
            (
                "allow|Role:r|All|topic|*|*",
                &["User:a may Read topic:orders, by the ACL that allows Role:r All on topic:*."],
            ),
            (
                "allow|User:*|Read|topic|orders|10.0.0.0/8",
                &[
                    DENIED,
                    "User:a may Read topic:orders from 10.0.0.0/8, by the ACL that allows User:* Read on topic:orders from 10.0.0.0/8.",
                ],
            ),
            (
                "allow|Group:g|Read|topic|orders|*",
                &[
                    DENIED,
                    "User:a, if in Group:g, may Read topic:orders, by the ACL that allows Group:g Read on topic:orders.",
                ],
            ),
        ] {
            assert_eq!(around(&[remaining], "allow|User:a|Read|topic|orders|*"), expected);
        }
        assert_eq!(
            around(&["allow|User:a|Write|topic|orders|*"], "allow|User:a|All|topic|ord…|*")[1],
            "User:a may Write, Describe topic:orders, by the ACL that allows User:a Write on topic:orders."
        );
    }

    #[test]
    fn new_acl_without_effect_is_reported() {
        let deny = "deny|User:admin|Read|topic|t|*";
        assert_eq!(around(&[deny], deny), ["User:admin may Read topic:t, as a super user."]);
        let allow = "allow|User:a|Read|topic|t…|*";
        assert_eq!(
            around(&[allow, "deny|User:*|All|topic|top|*"], allow),
            [
                "User:a may Read topic:t*.",
                "User:a may not Read topic:top, by the ACL that denies User:* All on topic:top."
            ]
        );
    }
}
