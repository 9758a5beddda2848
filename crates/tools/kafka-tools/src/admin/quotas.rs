//! Quotas of users, client IDs and IP addresses.

use std::collections::BTreeMap;

use client::admin::quotas;
use protocol::messages::describe_client_quotas::{ComponentData, DescribeClientQuotasRequest};

use super::Admin;
use crate::throwable::{Throwable, check};

/// Maps entity types (`user`, `client-id`, `ip`) to names. `None` selects the default entity.
pub(crate) type QuotaEntity = BTreeMap<String, Option<String>>;

/// Matches an entity of one type: by name, the default entity, or any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Match {
    Name(String),
    Default,
    Any,
}

impl Admin {
    /// Returns the quotas of the matching entities that have exactly these types.
    pub(crate) async fn quotas(
        &self,
        filter: &[(&str, Match)],
    ) -> Result<BTreeMap<QuotaEntity, BTreeMap<String, f64>>, Throwable> {
        let component = |(kind, wanted): &(&str, Match)| ComponentData {
            entity_type: (*kind).into(),
            match_type: match wanted {
                Match::Name(_) => 0,
                Match::Default => 1,
                Match::Any => 2,
            },
            match_: match wanted {
                Match::Name(name) => Some(name.as_str().into()),
                Match::Default | Match::Any => None,
            },
            ..Default::default()
        };
        let request = DescribeClientQuotasRequest {
            components: filter.iter().map(component).collect(),
            strict: true,
            ..Default::default()
        };
        let response = self.ask(&request).await?;
        check(response.error_code, response.error_message.as_deref())?;
        let entries = response.entries.unwrap_or_default().into_iter().map(|entry| {
            let names = entry.entity.iter();
            let entity = names
                .map(|one| (one.entity_type.to_string(), one.entity_name.as_deref().map(ToOwned::to_owned)))
                .collect();
            (entity, entry.values.iter().map(|value| (value.key.to_string(), value.value)).collect())
        });
        Ok(entries.collect())
    }

    /// Sets quotas. A value of `None` removes the quota.
    pub(crate) async fn alter_quotas(
        &self,
        entity: &QuotaEntity,
        changes: &[(String, Option<f64>)],
    ) -> Result<(), Throwable> {
        let entity: quotas::Entity = entity.clone().into_iter().collect();
        Ok(quotas::alter(&self.cluster, &entity, changes, false).await?)
    }
}
