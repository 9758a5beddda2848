//! Formats a container's empty directories, with the cluster ID, first voters and first users in its variables.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config::{BROKER, CONTROLLER, Config, ImageVariables, ScramUser, keys, scram_users};
use security::Mechanism;
use security::scram::ITERATIONS_MIN;

use crate::storage::format::format;
use crate::storage::format_options::FormatOptions;

/// The default cluster ID of Apache Kafka's image. The nodes of a quorum use it so that they agree.
const IMAGE_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";
const CLUSTER_ID_VARIABLES: [&str; 3] = ["CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"];
/// The variable with the initial users, one per line in the syntax of `ottla storage format --add-scram`.
const INITIAL_USERS: &str = "OTTLA_ADD_SCRAM";
const INITIAL_CONTROLLERS: &str = "KAFKA_INITIAL_CONTROLLERS";

pub(super) fn format_directories(config: &Config, variables: &ImageVariables) -> Result<(), String> {
    if let Some(options) = format_options(config, variables) {
        for line in format(config, &options)? {
            tracing::info!("{line}");
        }
    }
    Ok(())
}

/// Returns `None` if formatting is disabled, or if a standalone node can do it at startup with a generated ID.
fn format_options(config: &Config, variables: &ImageVariables) -> Option<FormatOptions> {
    let is_yes = |value: &str| ["1", "true", "yes"].contains(&&*value.to_lowercase());
    if variables.get("KAFKA_SKIP_KRAFT_STORAGE_INIT").is_some_and(is_yes) {
        return None;
    }
    let voters = config.get_list(keys::CONTROLLER_QUORUM_VOTERS);
    let is_alone = config.has_role(BROKER)
        && config.has_role(CONTROLLER)
        && voters.len() <= 1
        && config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).is_empty();
    let cluster_id = CLUSTER_ID_VARIABLES.into_iter().find_map(|name| variables.get(name));
    let mut initial_controllers = variables.get(INITIAL_CONTROLLERS).filter(|_| config.has_role(CONTROLLER));
    if !voters.is_empty() && initial_controllers.take().is_some() {
        tracing::warn!("{INITIAL_CONTROLLERS} is ignored: controller.quorum.voters defines a static quorum");
    }
    let listed = variables.get(INITIAL_USERS).unwrap_or_default().lines().map(str::trim);
    let mut scram: Vec<String> = scram_users(config, variables).iter().map(add_scram_argument).collect();
    scram.extend(listed.filter(|user| !user.is_empty()).map(str::to_owned));
    if is_alone && cluster_id.is_none() && initial_controllers.is_none() && scram.is_empty() {
        return None;
    }
    let needs_shared_id = !is_alone || initial_controllers.is_some();
    Some(FormatOptions {
        cluster_id: cluster_id.or(needs_shared_id.then_some(IMAGE_CLUSTER_ID)).map(str::to_owned),
        ignore_formatted: true,
        infer_origin: initial_controllers.is_none(),
        initial_controllers: initial_controllers.map(str::to_owned),
        scram,
        ..FormatOptions::default()
    })
}

/// Formats a user for `--add-scram`. The password is salted here, because that syntax cannot quote a comma.
fn add_scram_argument(user: &ScramUser) -> String {
    let salt = rand::random::<[u8; 16]>();
    let salted = user.mechanism.salt_password(&user.password.0, &salt, ITERATIONS_MIN);
    let (mechanism, salt, salted) =
        (Mechanism::Scram(user.mechanism), STANDARD.encode(salt), STANDARD.encode(salted));
    format!(
        "{mechanism}=[name={},salt={salt},saltedpassword={salted},iterations={ITERATIONS_MIN}]",
        user.name
    )
}

#[cfg(test)]
mod tests {
    use config::Sources;

    use super::*;

    fn options(variables: &[(&str, &str)]) -> Option<FormatOptions> {
        let environment: Vec<_> =
            variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let variables = ImageVariables::read(&environment).unwrap();
        format_options(&Config::load(&Sources { environment, ..Sources::default() }).unwrap(), &variables)
    }

    #[test]
    fn initial_controllers_apply_only_to_a_controller_of_a_dynamic_quorum() {
        let initial = (INITIAL_CONTROLLERS, "1@a:9093:AAAAAAAAQACAAAAAAAAAqg");
        let servers = ("KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS", "a:9093");
        let dynamic = options(&[initial]).unwrap();
        assert_eq!((dynamic.initial_controllers.as_deref(), dynamic.infer_origin), (Some(initial.1), false));
        assert_eq!(dynamic.cluster_id.as_deref(), Some(IMAGE_CLUSTER_ID));
        let broker = options(&[initial, servers, ("KAFKA_PROCESS_ROLES", "broker")]).unwrap();
        assert_eq!(broker.initial_controllers, None);
        let voters = [("KAFKA_NODE_ID", "1"), ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@a:9093"), initial];
        assert!(options(&voters).is_none());
    }

    #[test]
    fn formatting_can_be_skipped() {
        let id = ("KAFKA_CFG_KRAFT_CLUSTER_ID", "mine");
        assert_eq!(options(&[id]).unwrap().cluster_id.as_deref(), Some("mine"));
        assert!(options(&[id, ("KAFKA_SKIP_KRAFT_STORAGE_INIT", "True")]).is_none());
    }
}
