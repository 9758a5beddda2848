//! Reports about roles and tenants: for `ottla role`, `tenant` and `whoami`, and for health checks.

use controller::TenantRules;
use findings::{Finding, checks};
use metadata::MetadataImage;
use node::Node;
use node::context::RequestContext;
use security::Principal;
use security::acl::{Operation, ResourceType};
use tenancy::api::{Change, ChangeReport, DescribeRequest, Identity, Overview, TenantChange, TenantReport};
use tenancy::{DEFAULT_TENANT, Tenant};

use crate::config_rules::KeyRules;

/// Topics listed in a report about one tenant.
const LISTED_MAX: usize = 1_000;
/// The same for each tenant in a report about all.
const LISTED_EACH_MAX: usize = 10;
const FINDINGS_MAX: usize = 20;

pub(crate) fn overview(context: &RequestContext, request: &DescribeRequest) -> Overview {
    let (image, client, config) = (context.node.image(), &*context.principal, KeyRules::of(&context.node));
    let (is_complete, roles) = (context.may_on_cluster(Operation::Describe), &image.acls().roles);
    let members = |role: &Principal| {
        let visible =
            roles.members(role).filter(|member| is_complete || roles.is_or_belongs_to(client, member));
        (role.name.to_string(), visible.map(ToString::to_string).collect::<Vec<_>>())
    };
    let tenants: Vec<&Tenant> = match is_complete {
        true => image.tenants().iter().collect(),
        false => image.tenants_owned_by(client).chain(image.tenants().get(DEFAULT_TENANT)).collect(),
    };
    let rules = TenantRules::new(&image, &config);
    let listed_max = if request.tenant.is_some() { LISTED_MAX } else { LISTED_EACH_MAX };
    let report = |tenant: &Tenant| match request.with_usage {
        true => rules.report(tenant, listed_max, &|topic| {
            context.may_quietly(Operation::Describe, ResourceType::Topic, topic)
        }),
        false => {
            TenantReport { tenant: tenant.without_revoked_owners(image.acls()), ..TenantReport::default() }
        }
    };
    let wanted =
        tenants.into_iter().filter(|tenant| request.tenant.as_ref().is_none_or(|name| *name == tenant.name));
    Overview {
        roles: roles.iter().map(members).filter(|(_, members)| !members.is_empty()).collect(),
        tenants: wanted.map(report).collect(),
        is_complete,
    }
}

pub(crate) fn identity(context: &RequestContext) -> Identity {
    let (image, client) = (context.node.image(), &*context.principal);
    Identity {
        principal: client.to_string(),
        groups: client.groups.iter().map(|group| group.name.to_string()).collect(),
        roles: image.acls().roles.of(client).map(|role| role.name.to_string()).collect(),
        owns: image.tenants_owned_by(client).map(|tenant| tenant.name.clone()).collect(),
        is_super_user: context.authorization.as_ref().is_some_and(|it| it.authorizer.is_super_user(client)),
    }
}

pub(crate) fn consequences(
    node: &Node,
    change: &Change,
    [before, after]: &[MetadataImage; 2],
) -> ChangeReport {
    let deleted_acls = before.acls().iter().filter(|(id, _)| after.acls().get(*id).is_none()).count();
    let mut report = ChangeReport { deleted_acls, ..ChangeReport::default() };
    let (Change::CreateTenant(Tenant { name, .. }) | Change::SetTenant(TenantChange { name, .. })) = change
    else {
        return report;
    };
    let config = KeyRules::of(node);
    let rules = TenantRules::new(after, &config);
    // The default tenant's rules reach the topics of every other.
    let affected = after.tenants().iter().filter(|tenant| name == DEFAULT_TENANT || tenant.name == *name);
    let listed_max = |tenant: &Tenant| if tenant.name == *name { LISTED_MAX } else { LISTED_EACH_MAX };
    report.tenants = affected.map(|tenant| rules.report(tenant, listed_max(tenant), &|_| true)).collect();
    if node.authorization.as_ref().is_some_and(|it| it.authorizer.allows_everyone_without_acl()) {
        let has_acl = |image: &MetadataImage, topic: &str| image.acls().has_any(ResourceType::Topic, topic);
        let topics = after.tenants().get(name).into_iter().flat_map(|tenant| after.topics_of_tenant(tenant));
        let mut closed = topics.filter(|topic| !has_acl(before, &topic.name) && has_acl(after, &topic.name));
        report.closed_topics = closed.by_ref().take(LISTED_MAX).map(|topic| topic.name.to_string()).collect();
        report.unlisted_closed_topics = closed.count();
    }
    report
}

/// Returns the violated rules, the tenants without owners, and the ACLs whose principal matches no client. They concern the whole cluster, so only one broker reports them.
pub(crate) fn findings(node: &Node) -> Vec<Finding> {
    let (image, config) = (node.image(), KeyRules::of(node));
    if image.brokers().find(|broker| !broker.fenced).is_none_or(|first| first.id != node.node_id) {
        return Vec::new();
    }
    let rules = TenantRules::new(&image, &config);
    let reports = image.tenants().iter().map(|tenant| rules.report(tenant, 0, &|_| false));
    let violated = reports.filter(|report| report.violation_count > 0).map(
        |TenantReport { tenant, violation_count, .. }| {
            let message = format!(
                "The topics of tenant {} break its rules (violations: {violation_count})",
                tenant.name
            );
            checks::TENANT_RULES_BROKEN
                .finding(format!("tenant {}", tenant.name), message)
                .with("TENANT", &tenant.name)
        },
    );
    // Without an authorizer, no tenant can have owners.
    let ownable =
        image.tenants().iter().filter(|it| node.authorization.is_some() && it.name != DEFAULT_TENANT);
    let ownerless = ownable.filter(|it| it.without_revoked_owners(image.acls()).owners.is_empty());
    // A mirror of some of a tenant's topics leaves its owners out on purpose, and says so itself.
    let is_mirrored = |tenant: &Tenant| {
        image.topics_of_tenant(tenant).iter().any(|topic| image.read_only_topic(&topic.name).is_some())
    };
    let ownerless = ownerless.filter(|it| !is_mirrored(it)).map(|Tenant { name, .. }| {
        let message = format!("Tenant {name} has no owners");
        checks::TENANT_WITHOUT_OWNERS.finding(format!("tenant {name}"), message).with("TENANT", name)
    });
    let reads_groups = node.config.reads_groups();
    let unmatched = image.acls().principals().into_iter().filter_map(|principal| {
        let reason = match &*principal.kind {
            _ if node.authorization.is_none() => return None,
            _ if principal.is_false_wildcard() => "only User:* is a wildcard",
            Principal::GROUP if !reads_groups => "ottla.oauth.groups.claim is not set",
            Principal::ROLE if image.acls().roles.members(principal).next().is_none() => {
                "the role has no members"
            }
            Principal::USER | Principal::GROUP | Principal::ROLE => return None,
            _ => "the principal types are User, Group and Role",
        };
        let name = format!("{:.200}", principal.to_string());
        let message = format!("The ACLs of {name} match no client: {reason}");
        Some(checks::ACL_MATCHES_NOBODY.finding(name.clone(), message).with("PRINCIPAL", name))
    });
    [first_of(violated), first_of(ownerless), first_of(unmatched)].concat()
}

/// Returns the first findings. The last of them says how many are left out.
fn first_of(mut findings: impl Iterator<Item = Finding>) -> Vec<Finding> {
    let mut first: Vec<Finding> = findings.by_ref().take(FINDINGS_MAX).collect();
    if let (Some(last), more @ 1..) = (first.last_mut(), findings.count()) {
        last.message = format!("{}; {more} more such findings are not listed", last.message);
    }
    first
}
