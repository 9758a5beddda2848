//! Setting and removing the quotas of one entity.

use std::collections::BTreeMap;
use std::net::IpAddr;

use client::admin::quotas::{self, Entity};
use client::{ClientError, Cluster};
use model::ErrorCode;

use crate::Plan;
use crate::acl::check_name;

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

/// Limits by entity and key. An entity's parts are sorted.
type Quotas = BTreeMap<(Entity, String), f64>;

#[derive(Debug)]
pub struct QuotaChange {
    pub plan: Plan,
    entity: Entity,
    /// `None` removes a limit.
    values: Vec<(String, Option<f64>)>,
    /// All limits after the change.
    expected: Quotas,
}

pub async fn change(
    cluster: &Cluster,
    mut entity: Entity,
    values: Vec<(String, Option<f64>)>,
) -> Result<QuotaChange, ClientError> {
    entity.sort();
    let whose = describe(&entity);
    let mut plan = Plan::new(format!("change the quotas of {whose}"));
    let sets_any = values.iter().any(|(_, value)| value.is_some());
    // A quota that matches nobody can still be removed.
    if let Some(reason) = entity.iter().filter(|_| sets_any).find_map(|part| check(part).err()) {
        plan.refuse(ErrorCode::InvalidRequest, reason);
        return Ok(QuotaChange { plan, entity, values, expected: Quotas::new() });
    }
    quotas::alter(cluster, &entity, &values, true).await?;
    let mut expected = read(cluster).await?;
    let mut removes_any = false;
    for (key, value) in &values {
        let id = (entity.clone(), key.clone());
        match value {
            Some(value) => drop(expected.insert(id, *value)),
            None => removes_any |= expected.remove(&id).is_some(),
        }
    }
    if !sets_any && !removes_any {
        let keys: Vec<&str> = values.iter().map(|(key, _)| key.as_str()).collect();
        plan.refuse(
            ErrorCode::ResourceNotFound,
            format!("no quota {} is set for {whose}", keys.join(" or ")),
        );
    }
    if sets_any && entity.iter().all(|(_, name)| name.is_none()) {
        plan.warn(format!("This is the quota of {whose}: it limits everyone who has none of their own."));
    }
    Ok(QuotaChange { plan, entity, values, expected })
}

impl QuotaChange {
    /// Says, for each key, which limit applies after the change. `verb` is `is` or `would be`.
    #[must_use]
    pub fn effects(&self, verb: &str) -> Vec<String> {
        let effect = |(key, _): &(String, _)| {
            let limit = |entity: Entity| Some((*self.expected.get(&(entity.clone(), key.clone()))?, entity));
            match precedence(&self.entity).into_iter().find_map(limit) {
                Some((value, of)) if of == self.entity => format!("{key} {verb} {value}"),
                Some((value, of)) => format!("{key} {verb} {value}, which is the quota of {}", describe(&of)),
                None => format!("{key} {verb} not limited"),
            }
        };
        self.values.iter().map(effect).collect()
    }

    /// Makes the change, and waits until a broker shows it.
    pub async fn apply(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        quotas::alter(cluster, &self.entity, &self.values, false).await?;
        let shows_all = |now: &Quotas| {
            self.values
                .iter()
                .all(|(key, value)| now.get(&(self.entity.clone(), key.clone())) == value.as_ref())
        };
        let now = crate::effect::observe(|| read(cluster), shows_all).await?;
        if !shows_all(&now) {
            return Err(ClientError::Invalid(
                "the cluster accepted the quota, but does not list it".to_owned(),
            ));
        }
        self.expected = now;
        Ok(())
    }
}

async fn read(cluster: &Cluster) -> Result<Quotas, ClientError> {
    let mut all = Quotas::new();
    for entry in quotas::describe(cluster).await? {
        let parts = entry.entity.iter();
        let mut entity: Entity = parts
            .map(|part| (part.entity_type.to_string(), part.entity_name.as_deref().map(Into::into)))
            .collect();
        entity.sort();
        all.extend(entry.values.iter().map(|limit| ((entity.clone(), limit.key.to_string()), limit.value)));
    }
    Ok(all)
}

/// Refuses a part of an entity that no client can have. The brokers check that an address resolves.
fn check((kind, name): &(String, Option<String>)) -> Result<(), String> {
    let Some(name) = name else { return Ok(()) };
    let checked = match (kind.as_str(), name.as_str()) {
        (_, "*" | "<default>") => Err("it is no wildcard; set the default quota instead"),
        (IP, _) if name.parse::<IpAddr>().is_ok_and(|it| it.is_unspecified()) => {
            Err("no client has this address")
        }
        (IP, _) => Ok(()),
        _ => check_name(name),
    };
    checked.map_err(|reason| format!("the {kind} {name:?} matches nobody: {reason}"))
}

/// Returns the entities whose quotas can apply to the clients of `entity`, most specific first.
fn precedence(entity: &Entity) -> Vec<Entity> {
    // A part falls back to its default, and then to being absent.
    let fallbacks = |kind: &str| {
        let own = entity.iter().find(|(known, _)| known == kind);
        let present = own.into_iter().flat_map(|own| [own.clone(), (own.0.clone(), None)]);
        present.map(Some).chain([None]).collect::<Vec<_>>()
    };
    let mut all = Vec::new();
    for user in fallbacks(USER) {
        let others = fallbacks(if entity.iter().any(|(kind, _)| kind == IP) { IP } else { CLIENT_ID });
        all.extend(others.into_iter().map(|other| other.into_iter().chain(user.clone()).collect::<Entity>()));
    }
    all
}

fn describe(entity: &Entity) -> String {
    let part = |(kind, name): &(String, Option<String>)| match name {
        Some(name) => format!("{kind} {name}"),
        None => format!("the default {kind}"),
    };
    entity.iter().rev().map(part).collect::<Vec<_>>().join(" with ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(kind: &str, name: &str) -> (String, Option<String>) {
        (kind.to_owned(), Some(name.to_owned()))
    }

    #[test]
    fn names_that_nobody_has_are_refused() {
        for (kind, name) in
            [(USER, "b*"), (USER, "User:bob"), (USER, "bob "), (CLIENT_ID, "*"), (IP, "0.0.0.0")]
        {
            assert!(check(&part(kind, name)).unwrap_err().contains("matches nobody"), "{kind} {name}");
        }
        for (kind, name) in [(USER, "CN=*.example.com"), (USER, "sso:a b"), (IP, "::1")] {
            assert_eq!(check(&part(kind, name)), Ok(()));
        }
    }

    #[test]
    fn removed_quota_falls_back_in_the_order_of_the_brokers() {
        let order = precedence(&vec![part(CLIENT_ID, "c"), part(USER, "u")]);
        assert_eq!(
            order.iter().map(describe).collect::<Vec<_>>()[..8],
            [
                "user u with client-id c",
                "user u with the default client-id",
                "user u",
                "the default user with client-id c",
                "the default user with the default client-id",
                "the default user",
                "client-id c",
                "the default client-id",
            ]
        );
    }
}
