//! The page of SCRAM users and quotas.

mod change;

pub(crate) use change::{PasswordVerb, delete, preview_deletion, preview_password, set_password};

use std::collections::BTreeMap;

use client::admin::users::describe_named;
use plans::user::{MECHANISMS, offered_mechanisms};
use security::scram::ScramMechanism;
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::command::all_of;
use crate::missing::Missing;
use crate::pages::quotas::quotas;
use crate::user::User;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let (users, quotas, offered) = tokio::join!(users(user), quotas(user), offered_mechanisms(&user.cluster));
    // Users may be created before a listener offers SCRAM. The plan warns of that.
    let offered = offered.ok().filter(|offered| !offered.is_empty()).unwrap_or_else(|| MECHANISMS.to_vec());
    let mechanisms: Vec<&str> = offered.into_iter().map(ScramMechanism::name).collect();
    let mut part = |what: &str, part: Result<Value, Failure>| {
        part.map_err(|error| missing.add(what, error)).unwrap_or_default()
    };
    let body =
        json!({ "users": part("users", users), "quotas": part("quotas", quotas), "mechanisms": mechanisms });
    Ok(Page::new(body, all_of(["user list", "quota list"].map(|verb| user.ottla_command(verb))), missing))
}

async fn users(user: &User) -> Result<Value, Failure> {
    let described = describe_named(&user.cluster, None).await?;
    let mut users = BTreeMap::new();
    for found in &described {
        let credentials = found.credential_infos.iter().map(|credential| {
            let mechanism = if credential.mechanism == 1 { "SCRAM-SHA-256" } else { "SCRAM-SHA-512" };
            json!({ "mechanism": mechanism, "iterations": credential.iterations })
        });
        users.insert(found.user.to_string(), credentials.collect::<Value>());
    }
    Ok(users
        .into_iter()
        .map(|(name, credentials)| json!({ "name": name, "credentials": credentials }))
        .collect())
}
