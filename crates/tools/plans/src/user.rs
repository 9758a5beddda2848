//! Creating and deleting SCRAM users, and changing their passwords.
//!
//! A request may change only one credential of a user, so a user with two mechanisms takes two requests.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::users::{self, ScramCredential};
use client::admin::{delegation_tokens, governance};
use client::text::plural;
use client::{ClientError, Cluster, Topics};
use model::ErrorCode;
use security::Principal;
use security::scram::ScramMechanism;

use crate::{Operation, Permission, Plan, Settings};

/// Iteration counts by mechanism.
type Credentials = BTreeMap<ScramMechanism, i32>;

/// Ottla describes this key if it is named.
const INTER_BROKER_USER: &str = "ottla.inter.broker.scram.user";
/// The stronger mechanism comes first.
pub const MECHANISMS: [ScramMechanism; 2] = [ScramMechanism::Sha512, ScramMechanism::Sha256];

#[derive(Clone, Copy, Debug)]
pub struct PasswordOptions<'a> {
    pub user: &'a str,
    /// A mechanism that the user must have afterwards. By default, one that a listener offers is added if the user has none.
    pub mechanism: Option<ScramMechanism>,
    pub iterations: Option<i32>,
}

/// A new password, which replaces all credentials of its user.
#[derive(Clone, Debug)]
pub struct PasswordChange {
    pub plan: Plan,
    pub is_new_user: bool,
    user: String,
    credentials: Credentials,
}

#[derive(Debug)]
pub struct Deletion {
    pub plan: Plan,
    user: String,
    credentials: Credentials,
}

/// Plans to create a user. Replacing the password of an existing one is a loss.
pub async fn creation(
    cluster: &Cluster,
    options: PasswordOptions<'_>,
) -> Result<PasswordChange, ClientError> {
    let user = options.user;
    let mut change = new_password(cluster, options).await?;
    if change.is_new_user {
        change.plan.action = format!("create user {user}");
        if user.is_empty() || user.trim() != user || user == "*" || user.starts_with("User:") {
            let reason = format!(
                "{user:?} is no user name; expected one such as alice, without User: or surrounding spaces"
            );
            change.plan.refuse(ErrorCode::UnacceptableCredential, reason);
        }
    } else {
        change.plan.destroys(format!("User {user} exists, and its present password stops working."));
    }
    Ok(change)
}

/// Plans to change the password of an existing user.
pub async fn password_change(
    cluster: &Cluster,
    options: PasswordOptions<'_>,
) -> Result<PasswordChange, ClientError> {
    let mut change = new_password(cluster, options).await?;
    if change.is_new_user {
        refuse_unknown(&mut change.plan, options.user);
    }
    Ok(change)
}

async fn new_password(
    cluster: &Cluster,
    options: PasswordOptions<'_>,
) -> Result<PasswordChange, ClientError> {
    let PasswordOptions { user, mechanism, iterations } = options;
    let mut plan = Plan::new(format!("replace the password of user {user}"));
    let mut credentials = credentials_to_change(cluster, user, &mut plan).await?;
    let is_new_user = credentials.is_empty();
    let brokers = plan.known("which mechanisms the listeners offer", broker_settings(cluster, &[]).await);
    let offered = brokers.as_deref().map_or_default(offered_by);
    let is_usable = credentials.keys().any(|known| offered.is_empty() || offered.contains(known));
    let default = offered.first().copied().unwrap_or(MECHANISMS[0]);
    if let Some(added) = mechanism.or((!is_usable).then_some(default)) {
        if !offered.is_empty()
            && !offered.contains(&added)
            && !(is_usable && credentials.contains_key(&added))
        {
            let reason = format!("no listener offers {}; use {}", added.name(), default.name());
            plan.refuse(ErrorCode::UnacceptableCredential, reason);
        }
        credentials.entry(added).or_default();
    }
    for count in credentials.values_mut() {
        *count = iterations.unwrap_or(ScramCredential::ITERATIONS.max(*count));
    }
    if brokers.is_some() && offered.is_empty() {
        plan.warn(format!("No listener offers SCRAM yet, so {user} cannot authenticate with this password."));
    }
    if !is_new_user
        && broker_settings(cluster, &[INTER_BROKER_USER]).await.is_ok_and(|it| is_of_brokers(&it, user))
    {
        plan.warn(format!(
            "The brokers authenticate as {user}. Until they have this password, they cannot open connections to each other."
        ));
    }
    Ok(PasswordChange { plan, is_new_user, user: user.to_owned(), credentials })
}

impl PasswordChange {
    /// Returns the mechanisms that get the password, such as `SCRAM-SHA-256 and SCRAM-SHA-512`.
    #[must_use]
    pub fn mechanisms(&self) -> String {
        self.credentials.keys().map(|mechanism| mechanism.name()).collect::<Vec<_>>().join(" and ")
    }

    /// Derives the credentials, which takes thousands of hashes.
    #[must_use]
    pub fn salt(&self, password: &str) -> Vec<ScramCredential> {
        let credentials = self.credentials.iter();
        credentials
            .map(|(mechanism, count)| ScramCredential::new(&self.user, *mechanism, password, *count))
            .collect()
    }

    /// Stores the result of [`Self::salt`], and waits until a broker lists it.
    pub async fn apply(&self, cluster: &Cluster, salted: Vec<ScramCredential>) -> Result<(), ClientError> {
        for credential in salted {
            users::alter(cluster, &[credential], &[])
                .await?
                .into_iter()
                .try_for_each(|(_, result)| result)?;
        }
        await_credentials(cluster, &self.user, &self.credentials).await
    }
}

pub async fn deletion(cluster: &Cluster, user: &str) -> Result<Deletion, ClientError> {
    let mut plan = Plan::new(format!("delete user {user}"));
    let credentials = credentials_to_change(cluster, user, &mut plan).await?;
    if credentials.is_empty() {
        refuse_unknown(&mut plan, user);
    }
    plan.destroys(format!("The password of {user} stops working."));
    match governance::who_am_i(cluster).await {
        Err(ClientError::UnsupportedVersion { .. }) => plan.warn(format!(
            "Apache Kafka keeps the open connections and the delegation tokens of {user}. To stop them, deny User:{user} with an ACL."
        )),
        identity => {
            plan.destroys("Its connections are closed, and the delegation tokens that it owns or created are removed.");
            if identity.is_ok_and(|identity| identity.principal == Principal::user(user).to_string()) {
                plan.destroys("You are authenticated as this user.");
            }
        }
    }
    let brokers = broker_settings(cluster, &[INTER_BROKER_USER]).await;
    let brokers = plan.known(&format!("whether the brokers authenticate as {user}"), brokers);
    if brokers.is_some_and(|brokers| is_of_brokers(&brokers, user)) {
        let reason = format!(
            "the brokers authenticate as {user}, so replication would stop; give them another user first"
        );
        plan.refuse(ErrorCode::PolicyViolation, reason);
    }
    Ok(Deletion { plan, user: user.to_owned(), credentials })
}

impl Deletion {
    /// Deletes the user, and waits until a broker no longer lists it. Returns a sentence if delegation tokens remain.
    pub async fn apply(&self, cluster: &Cluster) -> Result<Option<String>, ClientError> {
        for mechanism in self.credentials.keys() {
            let results = users::alter(cluster, &[], &[(self.user.clone(), *mechanism)]).await?;
            results.into_iter().try_for_each(|(_, result)| result)?;
        }
        await_credentials(cluster, &self.user, &Credentials::new()).await?;
        // Most clusters have tokens disabled.
        let tokens = delegation_tokens::describe(cluster, Some(&Principal::user(&self.user))).await;
        let tokens = tokens.unwrap_or_default();
        let remaining = tokens.iter().filter(|token| *token.principal_name == *self.user).count();
        Ok((remaining > 0).then(|| {
            format!(
                "User:{} still has {}; ottla token list shows them.",
                self.user,
                plural(remaining, "delegation token")
            )
        }))
    }
}

/// Returns the mechanisms that a listener of any broker offers, in the order of [`MECHANISMS`].
pub async fn offered_mechanisms(cluster: &Cluster) -> Result<Vec<ScramMechanism>, ClientError> {
    Ok(offered_by(&broker_settings(cluster, &[]).await?))
}

fn refuse_unknown(plan: &mut Plan, user: &str) {
    plan.refuse(ErrorCode::ResourceNotFound, format!("user {user} does not exist"));
}

/// Returns the user's credentials, or none if the plan must be refused because the caller may not change them.
async fn credentials_to_change(
    cluster: &Cluster,
    user: &str,
    plan: &mut Plan,
) -> Result<Credentials, ClientError> {
    plan.require(cluster, Permission::Cluster(Operation::Alter)).await;
    if plan.refusal.is_some() { Ok(Credentials::new()) } else { credentials_of(cluster, user).await }
}

async fn credentials_of(cluster: &Cluster, user: &str) -> Result<Credentials, ClientError> {
    let described = users::describe_named(cluster, Some(&[user.to_owned()])).await?;
    let infos = described.iter().flat_map(|result| &result.credential_infos);
    Ok(infos.filter_map(|info| Some((ScramMechanism::from_id(info.mechanism)?, info.iterations))).collect())
}

async fn await_credentials(cluster: &Cluster, user: &str, expected: &Credentials) -> Result<(), ClientError> {
    match crate::effect::observe(|| credentials_of(cluster, user), |now| now == expected).await {
        Ok(now) if now != *expected => Err(ClientError::Invalid(format!(
            "the cluster accepted the change, but lists other credentials for user {user}"
        ))),
        // A user who has changed their own credentials may be unable to connect again.
        _ => Ok(()),
    }
}

/// Returns these settings, or all, of the brokers that respond. That needs DescribeConfigs on the cluster.
async fn broker_settings(cluster: &Cluster, keys: &[&str]) -> Result<Vec<Settings>, ClientError> {
    let brokers = cluster.metadata(Topics::None).await?.brokers;
    let resources: Vec<_> =
        brokers.iter().map(|broker| Resource::new(ResourceKind::Broker, &broker.id.0.to_string())).collect();
    let described = configs::describe_keys(cluster, &resources, keys, configs::Details::default())
        .await
        .into_iter()
        .map(|(_, result)| result);
    let (known, failed): (Vec<_>, Vec<_>) = described.partition(Result::is_ok);
    let results = if known.is_empty() { failed } else { known };
    results.into_iter().map(|result| result.map(Settings::from)).collect()
}

fn offered_by(brokers: &[Settings]) -> Vec<ScramMechanism> {
    let names: BTreeSet<&str> = brokers.iter().flat_map(|it| sasl_mechanisms(|key| it.text(key))).collect();
    MECHANISMS.into_iter().filter(|mechanism| names.contains(mechanism.name())).collect()
}

/// Returns the mechanisms of one broker's SASL listeners. `value_of` returns its settings by key.
fn sasl_mechanisms<'a>(value_of: impl Fn(&str) -> Option<&'a str>) -> Vec<&'a str> {
    let list = |value: Option<&'a str>| value.unwrap_or_default().split(',').map(str::trim);
    let mut mechanisms = Vec::new();
    for (name, _) in list(value_of("listeners")).filter_map(|listener| listener.split_once("://")) {
        let mut protocols =
            list(value_of("listener.security.protocol.map")).filter_map(|it| it.split_once(':'));
        let protocol =
            protocols.find(|(known, _)| known.eq_ignore_ascii_case(name)).map_or(name, |(_, it)| it);
        if protocol.trim().to_ascii_uppercase().starts_with("SASL_") {
            let own = value_of(&format!("listener.name.{}.sasl.enabled.mechanisms", name.to_lowercase()));
            mechanisms.extend(list(own.or_else(|| value_of("sasl.enabled.mechanisms"))));
        }
    }
    mechanisms
}

fn is_of_brokers(brokers: &[Settings], user: &str) -> bool {
    brokers.iter().any(|settings| settings.text(INTER_BROKER_USER) == Some(user))
}

#[test]
fn only_sasl_listeners_offer_mechanisms() {
    let offered = |listeners: &'static str| {
        sasl_mechanisms(|key| match key {
            "listeners" => Some(listeners),
            "listener.security.protocol.map" => Some("IN:SASL_SSL,OPEN:SSL"),
            "sasl.enabled.mechanisms" => Some("PLAIN, SCRAM-SHA-512"),
            "listener.name.in.sasl.enabled.mechanisms" => Some("SCRAM-SHA-256"),
            _ => None,
        })
    };
    assert_eq!(offered("IN://:1, OPEN://:2"), ["SCRAM-SHA-256"]);
    assert_eq!(offered("SASL_PLAINTEXT://:1"), ["PLAIN", "SCRAM-SHA-512"]);
    assert!(offered("PLAINTEXT://:1").is_empty());
}
