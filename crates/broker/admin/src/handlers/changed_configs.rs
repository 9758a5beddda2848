//! Code shared by AlterConfigs and IncrementalAlterConfigs: resolves resources, applies changes and builds
//! the per-resource results.

use std::collections::{HashMap, HashSet};

use config::keys;
use controller::{ConfigChange, ConfigOperation};
use metadata::{ConfigResource, ConfigResourceKind};
use model::{ApiError, BrokerId, ErrorCode};
use node::context::RequestContext;
use node::topics::validate_topic_name;
use protocol::Str;

/// Resource type and name, as on the wire.
pub(super) type Key = (i8, Str);

/// A change for the controller to apply.
pub(super) type Change = (ConfigResource, Vec<ConfigChange>);

/// The validated form of one resource in the request. `None` if this process has applied the change itself.
pub(super) type ValidatedChange = Result<Option<Change>, ApiError>;

/// An error code and message.
pub(super) type Answer = (i16, Option<Str>);

/// Passes the valid changes to `alter`, and returns the results in the order of `wanted`.
pub(super) async fn apply_changes(
    wanted: Vec<ValidatedChange>,
    alter: impl AsyncFnOnce(Vec<Change>) -> Vec<Result<(), ApiError>>,
) -> Vec<Answer> {
    let accepted = wanted.iter().flatten().flatten().cloned().collect();
    let mut altered = alter(accepted).await.into_iter();
    let answers = wanted.into_iter().map(|wanted| {
        let missing =
            || Err(ApiError::new(ErrorCode::UnknownServerError, "the controller returned no result"));
        let error = match wanted {
            Ok(Some(_)) => altered.next().unwrap_or_else(missing).err(),
            Ok(None) => None,
            Err(error) => Some(error),
        };
        let code = error.as_ref().map_or(0, |error| error.code.code());
        (code, error.and_then(|error| error.message).map(Into::into))
    });
    answers.collect()
}

/// Resolves a resource, which must be valid and listed only once. A broker accepts changes only for itself. A
/// controller accepts them for any broker, but only for its own loggers.
pub(super) fn target(
    context: &RequestContext,
    counts: &HashMap<&Key, usize>,
    key: &Key,
) -> Result<ConfigResource, ApiError> {
    let own = context.node.node_id;
    let refuse = |message: String| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    if counts.get(key).is_some_and(|count| *count > 1) {
        return refuse("Each resource must appear at most once.".to_owned());
    }
    let (kind, name) = key;
    let Some(kind) = ConfigResourceKind::from_id(*kind) else {
        return refuse(format!("Unknown resource type {kind}"));
    };
    match kind {
        ConfigResourceKind::Topic if !name.is_empty() => validate_topic_name(name)
            .map_err(|message| ApiError::new(ErrorCode::InvalidTopicException, message))?,
        ConfigResourceKind::Broker if !name.is_empty() && !context.on_controller => {
            check_broker(own, name, "broker id, expected")?;
        }
        ConfigResourceKind::BrokerLogger => check_broker(own, name, "node id. Expected")?,
        _ => {}
    }
    Ok(ConfigResource::new(kind, &**name))
}

/// Lets a request that comes directly to a controller lift cordons, but not add any: only the broker can check the paths.
pub(super) fn check_direct_cordons(
    context: &RequestContext,
    target: &ConfigResource,
    changes: &[ConfigChange],
) -> Result<(), ApiError> {
    let adds = |change: &&ConfigChange| {
        change.name == keys::CORDONED_LOG_DIRS
            && matches!(change.operation, ConfigOperation::Set | ConfigOperation::Append)
    };
    let is_direct =
        context.on_controller && !context.is_forwarded && target.kind == ConfigResourceKind::Broker;
    let Some(change) = changes.iter().find(adds).filter(|_| is_direct) else { return Ok(()) };
    let image = context.node.controller.image();
    let current = image.configs(target).and_then(|configs| configs.get(keys::CORDONED_LOG_DIRS));
    let current: HashSet<&str> = current.unwrap_or_default().split(',').map(str::trim).collect();
    let mut new = change.value.as_deref().unwrap_or_default().split(',').map(str::trim);
    if new.all(|dir| dir.is_empty() || current.contains(dir)) {
        return Ok(());
    }
    let message = "A controller can only remove entries from cordoned.log.dirs. To add one, send the request to the broker.";
    Err(ApiError::new(ErrorCode::InvalidConfig, message))
}

/// Kafka words it in two ways.
fn check_broker(own: BrokerId, name: &str, expected: &str) -> Result<(), ApiError> {
    let message = match name.parse::<i32>() {
        Ok(id) if id == own.0 => return Ok(()),
        Ok(_) => format!("Unexpected {expected} {own}, but received {name}"),
        Err(_) => format!("Node id must be an integer, but it is: {name}"),
    };
    Err(ApiError::new(ErrorCode::InvalidRequest, message))
}

/// Rejects duplicate keys.
pub(super) fn check_names<'a>(names: impl Iterator<Item = &'a Str>) -> Result<(), ApiError> {
    let mut seen = HashSet::new();
    if names.into_iter().all(|name| seen.insert(name)) {
        return Ok(());
    }
    Err(ApiError::new(ErrorCode::InvalidRequest, "Error due to duplicate config keys"))
}
