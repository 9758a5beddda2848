//! Creating and deleting ACLs.

mod access;
mod matchable;

use client::admin::{acls, governance};
use client::text::plural;
use client::{ClientError, Cluster};
use model::ErrorCode;
use protocol::messages::create_acls::AclCreation;
use protocol::messages::delete_acls::DeleteAclsFilter;
use security::acl::{Acl, Permission as Effect};

pub use access::{Access, acls_of, describe};
pub(crate) use matchable::check_name;
pub use matchable::{applies_to, check};

use crate::{Operation, Permission, Plan, Refusal};

/// ACLs that a plan names one by one.
const NAMED_MAX: usize = 10;
/// ACLs per DeleteAcls request. A broker compares each filter with many ACLs.
const FILTERS_MAX: usize = 1000;
/// The first `metadata.version` with host ranges: 4.4-IV1.
const RANGES_SINCE: i16 = 32;

#[derive(Debug)]
pub struct AclChange {
    pub plan: Plan,
    pub acls: Vec<Acl>,
    /// Who may do what with the ACLs' resources after the change, as sentences.
    pub access: Vec<String>,
    is_deletion: bool,
}

/// The result of an [`AclChange`].
#[derive(Debug)]
pub struct Applied {
    /// One result per ACL.
    pub results: Vec<Result<(), ClientError>>,
    /// Like [`AclChange::access`], from the ACLs that the cluster has now.
    pub access: Vec<String>,
}

pub async fn creation(cluster: &Cluster, acls: Vec<Acl>) -> Result<AclChange, ClientError> {
    let mut plan = Plan::new(format!("create {}", plural(acls.len(), "ACL")));
    if let Some(reason) = acls.iter().find_map(|acl| check(acl).err()) {
        plan.refuse(ErrorCode::InvalidRequest, reason);
        return Ok(AclChange { plan, acls, access: Vec::new(), is_deletion: false });
    }
    let before = match Access::read_visible(cluster).await {
        Err(error) if error.code() != Some(ErrorCode::ClusterAuthorizationFailed) => return Err(error),
        before => before,
    };
    let scope = Scope::of(cluster).await?;
    if !acls.iter().all(|acl| scope.may_create(acl)) {
        plan.refusal = Some(scope.refusal());
    }
    if acls.iter().any(|acl| acl.host.as_str().contains('/')) && !has_host_ranges(cluster).await? {
        plan.refuse(ErrorCode::UnsupportedVersion, "a host range needs metadata.version 4.4-IV1 or later");
    }
    let access = plan.known("the existing ACLs", before).map_or_default(|before| {
        for resource in before.open_resources(&acls).into_iter().take(NAMED_MAX) {
            plan.warn(format!(
                "{resource} had no ACL, and was open to everyone. From now on, every client of it needs an ACL."
            ));
        }
        before.with(&acls).around(&acls)
    });
    Ok(AclChange { plan, acls, access, is_deletion: false })
}

/// Plans to delete the ACLs for which `is_selected` is true. If there are none, the refusal explains who has the access that
/// `examples` grant.
pub async fn deletion(
    cluster: &Cluster,
    is_selected: &(dyn Fn(&Acl) -> bool + Sync),
    examples: &[Acl],
) -> Result<AclChange, ClientError> {
    let before = Access::read_visible(cluster).await?;
    let scope = Scope::of(cluster).await?;
    let selected = before.acls().filter(|acl| is_selected(acl)).cloned();
    let (acls, protected): (Vec<Acl>, Vec<Acl>) = selected.partition(|acl| scope.may_delete(acl));
    let mut plan = Plan::new(format!("delete {}", plural(acls.len(), "ACL")));
    if acls.is_empty() && protected.is_empty() {
        let granted = before.granted_around(examples).into_iter().take(NAMED_MAX);
        let reasons = granted.map(|sentence| format!("; {}", sentence.trim_end_matches('.')));
        plan.refuse(ErrorCode::ResourceNotFound, format!("no ACL matches{}", reasons.collect::<String>()));
    } else if acls.is_empty() {
        plan.refusal = Some(scope.refusal());
    } else if !protected.is_empty() {
        plan.warn(format!(
            "Your permissions do not cover {} that also match.",
            plural(protected.len(), "ACL")
        ));
    }
    for acl in acls.iter().take(NAMED_MAX) {
        plan.destroys(format!("This deletes {}.", describe(acl)));
    }
    if acls.len() > NAMED_MAX {
        plan.destroys(format!("It also deletes {} more.", acls.len() - NAMED_MAX));
    }
    let after = before.without(&acls);
    for resource in after.open_resources(&acls).into_iter().take(NAMED_MAX) {
        plan.destroys(format!("{resource} loses its last ACL, and becomes open to everyone."));
    }
    Ok(AclChange { plan, access: after.around(&acls), acls, is_deletion: true })
}

impl AclChange {
    /// Makes the change, waits until a broker shows it, and reads what access remains.
    pub async fn apply(&self, cluster: &Cluster) -> Result<Applied, ClientError> {
        let mut results = if self.is_deletion {
            for acls in self.acls.chunks(FILTERS_MAX) {
                acls::delete(cluster, acls.iter().map(filter).collect()).await?;
            }
            vec![Ok(()); self.acls.len()]
        } else {
            acls::create(cluster, self.acls.iter().map(creation_of).collect()).await?
        };
        let is_done = |now: &Access, acl: &Acl| now.contains(acl) != self.is_deletion;
        let accepted = self.acls.iter().zip(&results).filter(|(_, result)| result.is_ok());
        let accepted: Vec<Acl> = accepted.map(|(acl, _)| acl.clone()).collect();
        let shows_all = |now: &Access| accepted.iter().all(|acl| is_done(now, acl));
        let access = match crate::effect::observe(|| Access::read_visible(cluster), shows_all).await {
            Err(error) => vec![format!("Failed to check what access remains: {error}.")],
            Ok(now) => {
                for (acl, result) in self.acls.iter().zip(&mut results) {
                    if result.is_ok() && !is_done(&now, acl) {
                        let state = if self.is_deletion { "still lists" } else { "does not list" };
                        *result = Err(ClientError::Invalid(format!("the cluster {state} {}", describe(acl))));
                    }
                }
                now.around(&accepted)
            }
        };
        Ok(Applied { results, access })
    }
}

/// The ACLs that the user may change.
enum Scope {
    All,
    /// The tenants that the user owns, which may be none.
    Tenants(Vec<governance::Tenant>),
}

impl Scope {
    const NEEDED: Permission<'static> = Permission::Cluster(Operation::Alter);

    async fn of(cluster: &Cluster) -> Result<Self, ClientError> {
        if Self::NEEDED.refusal(cluster).await.is_none() {
            return Ok(Self::All);
        }
        let owned = governance::who_am_i(cluster).await.map_or_default(|identity| identity.owns);
        if owned.is_empty() {
            return Ok(Self::Tenants(Vec::new()));
        }
        let visible = governance::describe(cluster, &governance::DescribeRequest::default()).await?;
        let tenants = visible.tenants.into_iter().map(|report| report.tenant);
        Ok(Self::Tenants(tenants.filter(|tenant| owned.contains(&tenant.name)).collect()))
    }

    fn may_create(&self, acl: &Acl) -> bool {
        let Self::Tenants(tenants) = self else { return true };
        acl.permission == Effect::Allow
            && tenants.iter().any(|tenant| tenant.contains(acl.resource_type, &acl.resource_name))
    }

    fn may_delete(&self, acl: &Acl) -> bool {
        let Self::Tenants(tenants) = self else { return true };
        let appoints_owner = |tenant: &governance::Tenant| {
            tenant.owners.contains(&acl.principal.to_string()) && tenant.acls_of(&acl.principal).contains(acl)
        };
        self.may_create(acl) && !tenants.iter().any(appoints_owner)
    }

    fn refusal(&self) -> Refusal {
        let mut refusal = Self::NEEDED.denied();
        if let Self::Tenants(tenants) = self
            && !tenants.is_empty()
        {
            let prefixes: Vec<&str> = tenants.iter().take(NAMED_MAX).map(|tenant| &*tenant.prefix).collect();
            refusal.message += &format!(
                "; without it, you may change only ACLs that allow, on names that start with {}, and not those of the owners",
                prefixes.join(" or ")
            );
        }
        refusal
    }
}

async fn has_host_ranges(cluster: &Cluster) -> Result<bool, ClientError> {
    let features = cluster.versions(None).await?.finalized_features;
    let version = features.iter().find(|feature| &*feature.name == "metadata.version");
    Ok(version.is_none_or(|version| version.max_version_level >= RANGES_SINCE))
}

fn creation_of(acl: &Acl) -> AclCreation {
    AclCreation {
        resource_type: acl.resource_type.code(),
        resource_name: (&*acl.resource_name).into(),
        resource_pattern_type: acl.pattern_type.code(),
        principal: acl.principal.to_string().into(),
        host: acl.host.as_str().into(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
        ..AclCreation::default()
    }
}

/// Returns a filter that matches exactly this ACL.
fn filter(acl: &Acl) -> DeleteAclsFilter {
    let acl = creation_of(acl);
    DeleteAclsFilter {
        resource_type_filter: acl.resource_type,
        resource_name_filter: Some(acl.resource_name),
        pattern_type_filter: acl.resource_pattern_type,
        principal_filter: Some(acl.principal),
        host_filter: Some(acl.host),
        operation: acl.operation,
        permission_type: acl.permission_type,
        ..DeleteAclsFilter::default()
    }
}
