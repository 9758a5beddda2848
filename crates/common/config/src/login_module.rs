//! Finds the JAAS login module of a listener and mechanism.

use security::kerberos::LOGIN_MODULE;
use security::{LoginModule, Mechanism};

use super::error::Problem;
use super::listener_config::ListenerConfig;
use super::{jaas_file, keys};

/// Returns the module in the listener's `sasl.jaas.config` for this mechanism, or else the one in the JAAS file.
///
/// # Errors
/// The value is malformed, names another mechanism's module, or is missing for PLAIN.
pub(super) fn login_module(
    own: ListenerConfig<'_>,
    mechanism: Mechanism,
) -> Result<Option<LoginModule>, Problem> {
    let key = format!("{}.{}", mechanism.name().to_lowercase(), keys::SASL_JAAS_CONFIG);
    let Some(found) = own.find_only_for_mechanism(mechanism.name(), keys::SASL_JAAS_CONFIG)? else {
        if let Some(module) = jaas_file::server_login_module(own, mechanism.name())? {
            return Ok(Some(module));
        }
        // SCRAM credentials are stored in the cluster metadata.
        return if mechanism == Mechanism::Plain { Err(no_users(own, &key)) } else { Ok(None) };
    };
    let module = LoginModule::parse(found.text().unwrap_or_default())
        .map_err(|error| Problem::general(format!("{}: {error}", found.source_label)))?;
    let (fits, wanted) = match mechanism {
        Mechanism::Plain => (module.is_plain(), "org.apache.kafka.common.security.plain.PlainLoginModule"),
        Mechanism::Scram(_) => (module.is_scram(), "org.apache.kafka.common.security.scram.ScramLoginModule"),
        Mechanism::OAuthBearer => {
            (module.is_bearer(), "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule")
        }
        Mechanism::Gssapi => (module.class() == LOGIN_MODULE, LOGIN_MODULE),
    };
    if fits {
        return Ok(Some(module));
    }
    let what = format!("{}: {} is not the login module of {mechanism}", found.source_label, module.class());
    Err(Problem::with_remedy(what, format!("use {wanted}")))
}

fn no_users(own: ListenerConfig<'_>, key: &str) -> Problem {
    let set = if own.config().static_value(keys::SASL_JAAS_CONFIG).is_some() {
        "; sasl.jaas.config without the prefix does not apply to listeners"
    } else {
        ""
    };
    let name = own.name_of(key);
    Problem::with_remedy(
        format!("{name} is not set: PLAIN has no users{set}"),
        format!(
            "set {name} = org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME=\"PASSWORD\";"
        ),
    )
}
