//! The page of roles and tenants.

use client::admin::governance::{self, DescribeRequest, TenantReport};
use serde_json::{Value, json};
use tenancy::show_rule;

use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::user::User;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let overview =
        governance::describe(&user.cluster, &DescribeRequest { tenant: None, with_usage: true }).await?;
    let tenant = |TenantReport { tenant, topics, partitions, violation_count, violations }: &TenantReport| {
        json!({
            "name": tenant.name,
            "prefix": tenant.prefix,
            "owners": tenant.owners,
            "contact": tenant.contact,
            "rules": tenant.rules.iter().map(|(key, text)| show_rule(key, text)).collect::<Value>(),
            "topics": topics,
            "partitions": partitions,
            "violation_count": violation_count,
            "violations": violations,
        })
    };
    let body = json!({
        "you": governance::who_am_i(&user.cluster).await?,
        "roles": overview.roles.iter().map(|(name, members)| json!({ "name": name, "members": members })).collect::<Value>(),
        "tenants": overview.tenants.iter().map(tenant).collect::<Value>(),
        "is_complete": overview.is_complete,
    });
    Ok(Page::new(body, user.ottla_command("tenant list"), Missing::default()))
}
