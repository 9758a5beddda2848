//! DescribeConfigs, versions 0 to 4, for topics, brokers, groups and client-metrics subscriptions.
//!
//! Version 1 (KIP-226) adds sources and synonyms, and version 3 (KIP-569) types and documentation. The broker
//! loggers are `root` and one per crate.

use std::collections::{HashSet, VecDeque};
use std::ops::RangeInclusive;
use std::rc::Rc;

use crate::config_rules::KeyRules;
use crate::topic_description;
use config::keys::topic::{OTTLA_ERASE_LAST_TOMBSTONE, OTTLA_IMPORT_SOURCE_TOPIC_ID};
use config::{
    ConfigKey, ConfigSource, DescribedConfig, describe_broker, describe_client_metrics,
    describe_default_broker, describe_group, describe_unset, keys,
};
use controller::TopicLayers;
use indexmap::IndexMap;
use logging::log_levels;
use metadata::{ConfigImage, ConfigResource, ConfigResourceKind};
use model::{ApiError, ErrorCode};
use network::peer::PeerLogin;
use node::context::RequestContext;
use node::responses::entries::Repeats;
use node::responses::response_budget::ResponseBudget;
use node::topics::validate_topic_name;
use protocol::Str;
use protocol::legacy::IS_DEFAULT;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsResponse,
    DescribeConfigsResult, DescribeConfigsSynonym,
};
use security::Mechanism;

use super::config_permissions;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=4;
/// The SCRAM user from the broker's JAAS entry, which is otherwise secret. The tools refuse to delete that user.
const INTER_BROKER_USER: &str = "ottla.inter.broker.scram.user";

pub(super) fn handle(context: &RequestContext, request: DescribeConfigsRequest) -> DescribeConfigsResponse {
    // Each resource is described once, however many entries name it.
    let mut entries: IndexMap<(i8, &Str), Vec<(usize, &DescribeConfigsResource)>> = IndexMap::new();
    for (index, resource) in request.resources.iter().enumerate() {
        entries.entry((resource.resource_type, &resource.resource_name)).or_default().push((index, resource));
    }
    let mut budget = ResponseBudget::new(context);
    let mut results = Vec::with_capacity(entries.len());
    let mut describer = Describer { context, request: &request, topics: VecDeque::new() };
    for mut entries in entries.into_values() {
        // An entry that names no keys is small and gets the whole configuration.
        let mut all_keys = Repeats::default();
        entries.retain(|(_, entry)| requested_keys(entry).is_some() || all_keys.admit(()));
        let Some((_, resource)) = entries.first() else { continue };
        let named = entries.iter().filter_map(|(_, entry)| requested_keys(entry)).flatten();
        let named: HashSet<&str> = named.map(|name| &**name).collect();
        let rows = budget.check().and_then(|()| describer.rows(resource));
        let unset = rows.as_ref().map_or_default(|rows| describer.unset_rows(resource, &named, rows));
        for (index, entry) in entries {
            let unset = if requested_keys(entry).is_some() { &unset[..] } else { &[] };
            let rows = rows.as_ref().map_err(ApiError::clone).map(|rows| rows.iter().chain(unset));
            results.push((index, result(entry, rows.and_then(|rows| select(rows, entry, &mut budget)))));
        }
    }
    results.sort_unstable_by_key(|(index, _)| *index);
    let results = results.into_iter().map(|(_, result)| result).collect();
    DescribeConfigsResponse { results, ..DescribeConfigsResponse::default() }
}

/// Returns `None` for all keys. An empty list also asks for all, which Kafka's clients rely on.
fn requested_keys(entry: &DescribeConfigsResource) -> Option<&[Str]> {
    entry.configuration_keys.as_deref().filter(|names| !names.is_empty())
}

type Rows = Rc<[DescribeConfigsResourceResult]>;

/// Describes the resources of one request.
struct Describer<'a> {
    context: &'a RequestContext,
    request: &'a DescribeConfigsRequest,
    /// The rows for the latest distinct settings and replication factors. A monitor asks for all topics, and most have the same few.
    topics: VecDeque<((TopicLayers, usize), Rows)>,
}

impl Describer<'_> {
    const TOPICS_MAX: usize = 8;

    fn rows(&mut self, resource: &DescribeConfigsResource) -> Result<Rows, ApiError> {
        let name = &*resource.resource_name;
        config_permissions::check(self.context, resource.resource_type, name)?;
        let kind = ConfigResourceKind::from_id(resource.resource_type).ok_or_else(|| {
            let message = "This most likely occurs because of a request being malformed by the client library or the \
                           message was sent to an incompatible broker. See the broker logs for more details.";
            ApiError::new(ErrorCode::InvalidRequest, message)
        })?;
        if kind == ConfigResourceKind::Topic {
            return self.topic_rows(name);
        }
        let image = self.context.node.image();
        let overrides = image.configs(&ConfigResource::new(kind, name)).cloned().unwrap_or_default();
        Ok(describe(self.context, kind, name, &overrides)?
            .into_iter()
            .map(|config| self.row(config))
            .collect())
    }

    fn topic_rows(&mut self, name: &str) -> Result<Rows, ApiError> {
        validate_topic_name(name)
            .map_err(|message| ApiError::new(ErrorCode::InvalidTopicException, message))?;
        let node = &self.context.node;
        let image = node.image();
        let topic = image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let layers = TopicLayers::of(&image, &KeyRules::of(node), name);
        let factor =
            topic.partitions.iter().map(|partition| partition.replication_factor()).min().unwrap_or(1);
        let inputs = (layers, factor);
        if let Some((_, rows)) = self.topics.iter().find(|(known, _)| *known == inputs) {
            return Ok(Rc::clone(rows));
        }
        let configs = topic_description::describe(node, &inputs.0, factor);
        let rows: Rows = configs.into_iter().map(|config| self.row(config)).collect();
        self.topics.truncate(Self::TOPICS_MAX - 1);
        self.topics.push_front((inputs, Rc::clone(&rows)));
        Ok(rows)
    }

    /// Returns those of Ottla's own keys that are `named`, but not among the `listed` rows. A request for all keys gets only Kafka's.
    fn unset_rows(
        &self,
        resource: &DescribeConfigsResource,
        named: &HashSet<&str>,
        listed: &[DescribeConfigsResourceResult],
    ) -> Vec<DescribeConfigsResourceResult> {
        let node = &self.context.node;
        let find: fn(&str) -> Option<&'static ConfigKey> =
            match ConfigResourceKind::from_id(resource.resource_type) {
                Some(ConfigResourceKind::Topic) => keys::topic_key,
                Some(ConfigResourceKind::Group) => keys::group_key,
                Some(ConfigResourceKind::Broker) if !resource.resource_name.is_empty() => keys::broker_key,
                _ => return Vec::new(),
            };
        let mut unset: Vec<_> =
            named.iter().filter_map(|name| find(name)).filter(|key| key.is_own()).collect();
        unset.retain(|key| listed.iter().all(|row| *row.name != *key.name));
        unset.sort_unstable_by_key(|key| key.name);
        let describe = |key: &'static ConfigKey| {
            let dynamic = node.image().dynamic_broker_configs(node.node_id);
            let mut config = describe_unset(&node.config, &dynamic, key)?;
            // Its default depends on the cluster.
            if key.name == OTTLA_ERASE_LAST_TOMBSTONE.name() {
                config.value = Some(node.image().erases_last_tombstone_by_default().to_string());
                config.synonyms.clear();
            }
            Some(self.row(config))
        };
        let is_broker = resource.resource_type == ConfigResourceKind::Broker as i8;
        let user =
            (is_broker && named.contains(INTER_BROKER_USER)).then(|| self.row(self.inter_broker_user()));
        unset.into_iter().filter_map(describe).chain(user).collect()
    }

    fn inter_broker_user(&self) -> DescribedConfig {
        let value = match self.context.node.live.peers.brokers.login.as_deref() {
            Some(PeerLogin::Password { mechanism: Mechanism::Scram(_), user, .. }) => Some(user.clone()),
            _ => None,
        };
        DescribedConfig {
            name: INTER_BROKER_USER.to_owned(),
            value,
            source: ConfigSource::StaticBroker,
            is_read_only: true,
            is_sensitive: false,
            synonyms: Vec::new(),
            kind: config::key::Kind::String as i8,
            doc: None,
        }
    }

    fn row(&self, config: DescribedConfig) -> DescribeConfigsResourceResult {
        row(self.request, self.context.api_version, config)
    }
}

/// Copies the rows that `entry` asks for, if the budget covers them.
fn select<'a>(
    rows: impl Iterator<Item = &'a DescribeConfigsResourceResult>,
    entry: &DescribeConfigsResource,
    budget: &mut ResponseBudget<'_>,
) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
    let names: Option<HashSet<&Str>> = requested_keys(entry).map(|names| names.iter().collect());
    let is_selected = |row: &&DescribeConfigsResourceResult| match &names {
        Some(names) => names.contains(&row.name),
        None => {
            ![OTTLA_IMPORT_SOURCE_TOPIC_ID.name(), keys::OTTLA_IMPORT_HISTORY.name()].contains(&&*row.name)
        }
    };
    let selected: Vec<_> = rows.filter(is_selected).collect();
    budget.take(selected.iter().map(|row| estimated_bytes(row)).sum())?;
    Ok(selected.into_iter().cloned().collect())
}

/// Estimates the memory of a row. Text counts twice: once in the row and once encoded.
fn estimated_bytes(row: &DescribeConfigsResourceResult) -> usize {
    let len = |text: &Option<Str>| text.as_deref().map_or(0, str::len);
    let synonyms = row
        .synonyms
        .iter()
        .map(|synonym| size_of_val(synonym) + 2 * (synonym.name.len() + len(&synonym.value)));
    size_of_val(row)
        + 2 * (row.name.len() + len(&row.value) + len(&row.documentation))
        + synonyms.sum::<usize>()
}

fn result(
    entry: &DescribeConfigsResource,
    rows: Result<Vec<DescribeConfigsResourceResult>, ApiError>,
) -> DescribeConfigsResult {
    let (error, configs) = match rows {
        Ok(rows) => (None, rows),
        Err(error) => (Some(error), Vec::new()),
    };
    DescribeConfigsResult {
        error_code: error.as_ref().map_or(0, |error| error.code.code()),
        // Without an error the message is empty rather than null, as in Apache Kafka.
        error_message: Some(error.and_then(|error| error.message).map_or_default(Str::from)),
        resource_type: entry.resource_type,
        resource_name: entry.resource_name.clone(),
        configs,
        ..DescribeConfigsResult::default()
    }
}

fn describe(
    context: &RequestContext,
    kind: ConfigResourceKind,
    name: &str,
    overrides: &ConfigImage,
) -> Result<Vec<DescribedConfig>, ApiError> {
    let node = &context.node;
    let dynamic = node.image().dynamic_broker_configs(node.node_id);
    match kind {
        ConfigResourceKind::Topic => unreachable!("topics are described with their layers"),
        ConfigResourceKind::Broker if name.is_empty() => Ok(describe_default_broker(&dynamic)),
        ConfigResourceKind::Broker => {
            check_broker(context, name, " or empty string,")?;
            Ok(describe_broker(&node.config, &dynamic))
        }
        ConfigResourceKind::BrokerLogger if name.is_empty() => {
            Err(ApiError::new(ErrorCode::InvalidRequest, "Broker id must not be empty"))
        }
        ConfigResourceKind::BrokerLogger => {
            check_broker(context, name, "")?;
            Ok(log_levels().into_iter().map(|(logger, level)| logger_row(logger, level)).collect())
        }
        ConfigResourceKind::Group if name.is_empty() => {
            Err(ApiError::new(ErrorCode::InvalidRequest, "Group name must not be empty"))
        }
        ConfigResourceKind::Group => Ok(describe_group(&node.config, &dynamic, overrides)),
        ConfigResourceKind::ClientMetrics if name.is_empty() => Err(ApiError::new(
            ErrorCode::InvalidRequest,
            "Client metrics subscription name must not be empty",
        )),
        ConfigResourceKind::ClientMetrics => Ok(describe_client_metrics(&node.config, overrides)),
    }
}

fn check_broker(context: &RequestContext, name: &str, alternative: &str) -> Result<(), ApiError> {
    let own = context.node.node_id;
    match name.parse::<i32>() {
        Ok(id) if id == own.0 => Ok(()),
        Ok(_) => {
            let message = format!("Unexpected broker id, expected {own}{alternative} but received {name}");
            Err(ApiError::new(ErrorCode::InvalidRequest, message))
        }
        Err(_) => {
            let message = format!("Broker id must be an integer, but it is: {name}");
            Err(ApiError::new(ErrorCode::InvalidRequest, message))
        }
    }
}

fn logger_row(logger: String, level: &'static str) -> DescribedConfig {
    DescribedConfig {
        name: logger,
        value: Some(level.to_owned()),
        source: ConfigSource::DynamicBrokerLogger,
        is_read_only: false,
        is_sensitive: false,
        synonyms: Vec::new(),
        kind: 0,
        doc: Some(""),
    }
}

fn row(
    request: &DescribeConfigsRequest,
    version: i16,
    config: DescribedConfig,
) -> DescribeConfigsResourceResult {
    let synonyms = config.synonyms.into_iter().filter(|_| request.include_synonyms);
    // Loggers always have empty documentation, whether or not it was requested.
    let documentation =
        config.doc.filter(|doc| request.include_documentation || doc.is_empty()).map(Str::from_static);
    DescribeConfigsResourceResult {
        name: config.name.into(),
        value: config.value.map(Into::into),
        read_only: config.is_read_only,
        config_source: config.source as i8,
        is_sensitive: config.is_sensitive,
        synonyms: synonyms
            .map(|synonym| DescribeConfigsSynonym {
                name: synonym.name.into(),
                value: synonym.value.map(Into::into),
                source: synonym.source as i8,
                ..DescribeConfigsSynonym::default()
            })
            .collect(),
        config_type: config.kind,
        documentation,
        unknown_tags: IS_DEFAULT
            .to_tags(&(version == IS_DEFAULT.version && config.source == ConfigSource::Default)),
    }
}
