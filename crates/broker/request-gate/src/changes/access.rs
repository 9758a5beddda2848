//! Describes changes to ACLs, credentials, delegation tokens and quotas.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use model::{ErrorCode, Millis, calendar};
use node::context::RequestContext;
use protocol::Str;
use protocol::messages::{
    alter_client_quotas::*, alter_user_scram_credentials::*, create_acls::*, create_delegation_token::*,
    delete_acls::*, expire_delegation_token::*, renew_delegation_token::*,
};
use security::acl::{Operation, PatternType, Permission, ResourceType};
use security::scram::ScramMechanism;

use super::report::{Audited, Outcome, Outcomes, Report, Target, Text};

/// Parts that are shown of a quota's entity. A valid one has at most two.
const ENTITY_PARTS_MAX: usize = 3;
/// The pattern type of an ACL filter that also selects the wildcard and prefixes of the name.
const PATTERN_MATCH: i8 = 2;

/// An ACL or an ACL filter, as it is on the wire.
struct AclText<'a> {
    permission: i8,
    principal: Option<&'a str>,
    host: Option<&'a str>,
    operation: i8,
    resource_type: i8,
    pattern_type: i8,
    name: Option<&'a str>,
}

impl fmt::Display for AclText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const ANY: &str = "(any)";
        let text = |text: Option<&str>| text.map_or_else(|| ANY.to_owned(), |text| Text(text).to_string());
        let other_pattern = if self.pattern_type == PATTERN_MATCH { "Match" } else { ANY };
        write!(
            f,
            "permission={} principal={} host={} operation={} resource_type={} pattern_type={} name={}",
            Permission::from_code(self.permission).map_or(ANY, Permission::title),
            text(self.principal),
            text(self.host),
            Operation::from_code(self.operation).map_or(ANY, Operation::title),
            ResourceType::from_code(self.resource_type).map_or(ANY, ResourceType::title),
            PatternType::from_code(self.pattern_type).map_or(other_pattern, PatternType::title),
            text(self.name),
        )
    }
}

impl Audited for CreateAclsRequest {
    fn describe(&self, response: &CreateAclsResponse, report: &mut Report<'_>) {
        let outcomes = Outcomes::new(0, response.results.iter().map(|result| result.error_code).enumerate());
        for (index, acl) in self.creations.iter().enumerate() {
            let acl = AclText {
                permission: acl.permission_type,
                principal: Some(&acl.principal),
                host: Some(&acl.host),
                operation: acl.operation,
                resource_type: acl.resource_type,
                pattern_type: acl.resource_pattern_type,
                name: Some(&acl.resource_name),
            };
            report.add(
                Target::cluster(Operation::Alter),
                outcomes.get(&index),
                format_args!("create ACL: {acl}"),
            );
        }
    }
}

impl Audited for DeleteAclsRequest {
    fn describe(&self, response: &DeleteAclsResponse, report: &mut Report<'_>) {
        let target = Target::cluster(Operation::Alter);
        for (index, filter) in self.filters.iter().enumerate() {
            let result = response.filter_results.get(index);
            let matching = result.map_or(&[][..], |result| &result.matching_acls);
            for acl in matching {
                let text = AclText {
                    permission: acl.permission_type,
                    principal: Some(&acl.principal),
                    host: Some(&acl.host),
                    operation: acl.operation,
                    resource_type: acl.resource_type,
                    pattern_type: acl.pattern_type,
                    name: Some(&acl.resource_name),
                };
                report.add(target.clone(), Outcome::of(acl.error_code), format_args!("delete ACL: {text}"));
            }
            let error = result
                .map_or(ErrorCode::UnknownServerError, |result| ErrorCode::from_code(result.error_code));
            let outcome = match error {
                ErrorCode::None if matching.is_empty() => Outcome::Unchanged,
                ErrorCode::None => continue,
                // The ACLs were deleted, but their list did not fit in the memory budget.
                ErrorCode::ThrottlingQuotaExceeded => Outcome::Uncertain(error.name()),
                error => Outcome::of(error.code()),
            };
            let filter = AclText {
                permission: filter.permission_type,
                principal: filter.principal_filter.as_deref(),
                host: filter.host_filter.as_deref(),
                operation: filter.operation,
                resource_type: filter.resource_type_filter,
                pattern_type: filter.pattern_type_filter,
                name: filter.resource_name_filter.as_deref(),
            };
            report.add(target.clone(), outcome, format_args!("delete ACLs that match: {filter}"));
        }
    }
}

impl Audited for AlterUserScramCredentialsRequest {
    fn describe(&self, response: &AlterUserScramCredentialsResponse, report: &mut Report<'_>) {
        let outcomes =
            Outcomes::new(0, response.results.iter().map(|result| (&result.user, result.error_code)));
        let deletions = self.deletions.iter().map(|deletion| ("delete", &deletion.name, deletion.mechanism));
        let upsertions =
            self.upsertions.iter().map(|upsertion| ("set", &upsertion.name, upsertion.mechanism));
        for (verb, user, mechanism) in deletions.chain(upsertions) {
            let mechanism = ScramMechanism::from_id(mechanism).map_or("SCRAM", |mechanism| mechanism.name());
            report.add(
                Target::cluster(Operation::Alter),
                outcomes.get(&user),
                format_args!("{verb} {mechanism} credential of user {}", Text(user)),
            );
        }
    }
}

impl Audited for AlterClientQuotasRequest {
    fn is_change(&self, _: &RequestContext) -> bool {
        !self.validate_only
    }

    fn describe(&self, response: &AlterClientQuotasResponse, report: &mut Report<'_>) {
        let results = response.entries.iter().map(|entry| {
            let parts = entry.entity.iter().map(|part| (&*part.entity_type, part.entity_name.as_deref()));
            (parts.collect::<BTreeSet<_>>(), entry.error_code)
        });
        let outcomes = Outcomes::new(0, results);
        for entry in &self.entries {
            let parts = entry.entity.iter().map(|part| (&*part.entity_type, part.entity_name.as_deref()));
            // Of the parts with the same type, the last one counts.
            let parts: BTreeMap<_, _> = parts.collect();
            let entity: BTreeSet<_> = parts.into_iter().collect();
            let outcome = outcomes.get(&entity);
            let names = entity.iter().take(ENTITY_PARTS_MAX).map(|(kind, name)| match name {
                Some(name) => format!("{}={}", Text(kind), Text(name)),
                None => format!("{}=(default)", Text(kind)),
            });
            let heading = format!("alter quotas of {}", names.collect::<Vec<_>>().join(" "));
            let quotas = entry.ops.iter().map(|op| {
                let key = Text(&op.key);
                (outcome, if op.remove { format!("delete {key}") } else { format!("set {key}={}", op.value) })
            });
            report.add_list(&Target::cluster(Operation::AlterConfigs), &heading, quotas);
        }
    }
}

impl Audited for CreateDelegationTokenRequest {
    const REPLACES_DECISIONS: bool = false;

    fn describe(&self, response: &CreateDelegationTokenResponse, report: &mut Report<'_>) {
        let target = Target(Operation::Create, ResourceType::DelegationToken, response.token_id.clone());
        let outcome = Outcome::of(response.error_code);
        let owner = match self.owner_principal_name.as_ref().filter(|name| !name.is_empty()) {
            Some(name) => format!("{}:{}", self.owner_principal_type.as_deref().unwrap_or_default(), &**name),
            None => report.context.principal.to_string(),
        };
        let renewers = self.renewers.iter();
        let renewers = renewers.map(|renewer| {
            format!("renewer={}:{}", Text(&renewer.principal_type), Text(&renewer.principal_name))
        });
        let parts = [format!("owner={}", Text(&owner))].into_iter().chain(renewers);
        report.add_list(&target, "create delegation token", parts.map(|part| (outcome, part)));
    }
}

impl Audited for RenewDelegationTokenRequest {
    const REPLACES_DECISIONS: bool = false;

    fn describe(&self, response: &RenewDelegationTokenResponse, report: &mut Report<'_>) {
        change_token(report, "renew", &self.hmac, response.error_code, response.expiry_timestamp_ms);
    }
}

impl Audited for ExpireDelegationTokenRequest {
    const REPLACES_DECISIONS: bool = false;

    fn describe(&self, response: &ExpireDelegationTokenResponse, report: &mut Report<'_>) {
        change_token(report, "expire", &self.hmac, response.error_code, response.expiry_timestamp_ms);
    }
}

/// Names the token by its id. Its HMAC is its password.
fn change_token(report: &mut Report<'_>, verb: &str, hmac: &[u8], error_code: i16, expiry_ms: i64) {
    let (outcome, image) = (Outcome::of(error_code), report.image);
    let tokens = report.context.node.live.delegation_tokens.as_ref().filter(|_| outcome.may_have_effect());
    let Some(id) = tokens.and_then(|tokens| tokens.find(image, hmac)) else { return };
    let owner = image.delegation_token(&id).map_or_default(|token| token.owner.to_string());
    let mut description = format!("{verb} delegation token: owner={}", Text(&owner));
    if report.has_response && outcome == Outcome::Applied {
        description += &format!(", expiry={}", calendar::to_rfc3339(Millis(expiry_ms)));
    }
    report.add(
        Target(Operation::Alter, ResourceType::DelegationToken, Str::from(&*id)),
        outcome,
        description,
    );
}
