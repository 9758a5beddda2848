//! Bitnami's user and password variables. They become JAAS entries for PLAIN, and the first SCRAM users of a
//! new cluster. Bitnami's default password is public, so no user is ever created with it.

use std::path::Path;

use security::scram::ScramMechanism;
use security::{LoginModule, Mechanism};

use super::variables::ImageVariables;
use super::{Target, listener_names};
use crate::error::Problem;
use crate::{BROKER, Config, JAAS_FILE_PROPERTY, ListenerConfig, Secret, keys};

const CLIENT_USERS: &str = "KAFKA_CLIENT_USERS";
const CLIENT_PASSWORDS: &str = "KAFKA_CLIENT_PASSWORDS";
const INTER_BROKER_PASSWORD: &str = "KAFKA_INTER_BROKER_PASSWORD";
const CONTROLLER_PASSWORD: &str = "KAFKA_CONTROLLER_PASSWORD";
const DEFAULT_MECHANISMS: &str = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";

/// A SCRAM credential to store when the metadata log is formatted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScramUser {
    pub mechanism: ScramMechanism,
    pub name: String,
    pub password: Secret,
}

/// A user name and its password.
type Account<'a> = (&'a str, &'a str);

struct Accounts<'a> {
    clients: Vec<Account<'a>>,
    inter_broker: Option<Account<'a>>,
    controller: Option<Account<'a>>,
}

impl<'a> Accounts<'a> {
    fn read(variables: &'a ImageVariables) -> Result<Self, Problem> {
        let list = |old_name: &str, name: &str| -> Vec<&'a str> {
            let text = variables.get(old_name).or_else(|| variables.get(name)).unwrap_or_default();
            text.split([',', ';', ' ', '\t', '\n']).filter(|item| !item.is_empty()).collect()
        };
        let mut users = list("KAFKA_BROKER_USER", CLIENT_USERS);
        let passwords = list("KAFKA_BROKER_PASSWORD", CLIENT_PASSWORDS);
        if users.is_empty() && !passwords.is_empty() {
            users.push("user");
        }
        if users.len() != passwords.len() {
            return Err(Problem::with_remedy(
                format!(
                    "{CLIENT_USERS} has {} entries, but {CLIENT_PASSWORDS} has {}",
                    users.len(),
                    passwords.len()
                ),
                "give each user a password without commas, semicolons or spaces; there is no default password",
            ));
        }
        let account = |user: &str, default_user: &'static str, password: &str| match (
            variables.get(user),
            variables.get(password),
        ) {
            (Some(_), None) => Err(Problem::with_remedy(
                format!("{user} is set, but {password} is not"),
                format!("set {password}; there is no default password"),
            )),
            (user, password) => Ok(password.map(|password| (user.unwrap_or(default_user), password))),
        };
        Ok(Self {
            clients: users.into_iter().zip(passwords).collect(),
            inter_broker: account("KAFKA_INTER_BROKER_USER", "user", INTER_BROKER_PASSWORD)?,
            controller: account("KAFKA_CONTROLLER_USER", "controller_user", CONTROLLER_PASSWORD)?,
        })
    }

    fn is_empty(&self) -> bool {
        self.clients.is_empty() && self.inter_broker.is_none() && self.controller.is_none()
    }
}

pub(super) fn apply(target: &mut Target<'_>) {
    let mut listeners = listener_names(target.config);
    listeners.retain(|listener| target.config.protocol_of(listener).has_sasl());
    let accounts = match Accounts::read(target.variables) {
        Ok(accounts) => accounts,
        Err(_) if listeners.is_empty() => {
            let advice = "the variables that define users are ignored: no listener requires authentication";
            return target.config.advice.push(advice.to_owned());
        }
        Err(problem) => return target.problems.push(problem),
    };
    let has_jaas_file = target.variables.bitnami_jaas_file().is_some();
    if accounts.is_empty() && !has_jaas_file {
        return;
    }
    let jaas_path = target.config.java_properties.get(JAAS_FILE_PROPERTY);
    if jaas_path.is_some_and(|path| target.variables.is_generated_jaas_file(Path::new(path))) {
        // The JAAS entries below replace that file, so its absence is not an error.
        target.config.jaas_file = None;
    }
    target.fill(keys::SASL_ENABLED_MECHANISMS, DEFAULT_MECHANISMS, "KAFKA_SASL_ENABLED_MECHANISMS");
    if listeners.is_empty() && target.config.has_role(BROKER) && !accounts.clients.is_empty() {
        // Bitnami's image starts with open listeners too.
        target
            .config
            .advice
            .push(format!("{CLIENT_USERS} defines users, but no listener requires authentication"));
    }
    for listener in &listeners {
        let (own, others, variable) = if target.config.is_controller_listener(listener) {
            enable_only_controller_mechanism(target, listener);
            (accounts.controller, &[][..], CONTROLLER_PASSWORD)
        } else if listener.eq_ignore_ascii_case(&target.config.inter_broker_listener_name()) {
            (accounts.inter_broker, &accounts.clients[..], INTER_BROKER_PASSWORD)
        } else {
            (None, &accounts.clients[..], CLIENT_PASSWORDS)
        };
        if !has_jaas_file {
            fill_jaas_entries(target, listener, own, others, variable);
        }
    }
}

fn enable_only_controller_mechanism(target: &mut Target<'_>, listener: &str) {
    if target.is_set(keys::SASL_MECHANISM_CONTROLLER_PROTOCOL) {
        let key = ListenerConfig::new(target.config, listener).name_of(keys::SASL_ENABLED_MECHANISMS);
        let mechanism = target.config.get_str(keys::SASL_MECHANISM_CONTROLLER_PROTOCOL);
        target.fill(&key, &mechanism, "KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL");
    }
}

/// Sets a listener's JAAS entries. This node authenticates as `own`; PLAIN accepts `own` and `others`.
fn fill_jaas_entries(
    target: &mut Target<'_>,
    listener: &str,
    own: Option<Account<'_>>,
    others: &[Account<'_>],
    variable: &str,
) {
    for mechanism in mechanisms(target.config, listener) {
        let mut options = Vec::new();
        if let Some((user, password)) = own {
            options.extend([("username".to_owned(), user), ("password".to_owned(), password)]);
        }
        let is_scram = matches!(mechanism, Mechanism::Scram(_));
        if mechanism == Mechanism::Plain {
            options.extend(
                others.iter().chain(&own).map(|(user, password)| (format!("user_{user}"), *password)),
            );
        } else if !is_scram {
            continue;
        }
        if options.is_empty() {
            continue;
        }
        let module = LoginModule::for_passwords(
            is_scram,
            options.into_iter().map(|(name, value)| (name, value.to_owned())),
        );
        let key = format!("{}.{}", mechanism.name().to_lowercase(), keys::SASL_JAAS_CONFIG);
        let key = ListenerConfig::new(target.config, listener).name_of(&key);
        target.fill(&key, &module.to_config_value(), variable);
    }
}

/// Returns the mechanisms of a listener. Invalid ones are reported when the listener is checked.
fn mechanisms(config: &Config, listener: &str) -> Vec<Mechanism> {
    let enabled = ListenerConfig::new(config, listener).find(keys::SASL_ENABLED_MECHANISMS);
    enabled.iter().flat_map(|enabled| enabled.list()).filter_map(|name| Mechanism::from_name(name)).collect()
}

/// Returns the SCRAM users that the variables define: the clients for each enabled mechanism, and the nodes'
/// own users for the mechanisms with which they connect.
#[must_use]
pub fn scram_users(config: &Config, variables: &ImageVariables) -> Vec<ScramUser> {
    // `Config::load` has reported any error.
    let Ok(accounts) = Accounts::read(variables) else { return Vec::new() };
    // A dedicated controller stores the users of listeners that it does not have.
    let is_enabled = |name: &str| {
        let of_listeners =
            config.extra_settings().filter(|key| key.ends_with(keys::SASL_ENABLED_MECHANISMS.name()));
        config.get_list(&keys::SASL_ENABLED_MECHANISMS.to_static()).iter().any(|enabled| enabled == name)
            || of_listeners.filter_map(|key| config.extra(key)).any(|enabled| enabled.contains(name))
    };
    let mut users = Vec::new();
    for mechanism in [ScramMechanism::Sha256, ScramMechanism::Sha512] {
        let name = Mechanism::Scram(mechanism).name();
        let clients = accounts.clients.iter().copied().filter(|_| is_enabled(name));
        let inter_broker = accounts
            .inter_broker
            .filter(|_| config.get_str(keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL) == name);
        let controller =
            accounts.controller.filter(|_| config.get_str(keys::SASL_MECHANISM_CONTROLLER_PROTOCOL) == name);
        users.extend(clients.chain(inter_broker).chain(controller).map(|(name, password)| ScramUser {
            mechanism,
            name: name.to_owned(),
            password: Secret(password.to_owned()),
        }));
    }
    users
}
