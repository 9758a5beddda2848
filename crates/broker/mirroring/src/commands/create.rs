//! Creates a mirror, after checking everything that can be known beforehand.

use std::collections::BTreeMap;

use client::admin::groups;
use client::admin::mirrors::Connection;
use client::copy::TopicSettings;
use client::{ClientError, Topics};
use metadata::{Mirror, MirrorPhase, MirrorTopic};
use model::{ApiError, ErrorCode};
use node::Node;
use node::newest_image::newest_image;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use security::acl::Operation;

use crate::calls;
use crate::decide::refusal;
use crate::discovery::discover;
use crate::lead::access;
use crate::objects::KINDS;
use crate::omissions::SUMMARY_NAMES_MAX;
use crate::ownership::Ownership;
use crate::running::Running;
use crate::send_buffer;
use crate::settings::{Kind, MirrorSettings, check_name};
use crate::source::Source;
use crate::source_api::Fence;
use crate::update::{Change, Existing, Update};

const TOPICS_PER_REQUEST: usize = 500;
const CONFLICTS_SHOWN: usize = 3;

fn unusable(error: &ClientError) -> ApiError {
    let is_denied = matches!(
        error.code(),
        Some(
            ErrorCode::ClusterAuthorizationFailed
                | ErrorCode::TopicAuthorizationFailed
                | ErrorCode::GroupAuthorizationFailed
        )
    );
    let hint = if is_denied {
        ". The mirror needs Describe and DescribeConfigs on the cluster, and Read and DescribeConfigs on its topics"
    } else {
        ""
    };
    refusal(format!("Failed to read the source: {error}{hint}."))
}

/// Connects, and learns the source's id.
async fn connect(node: &Node, name: &str, connection: Connection) -> Result<Source, ApiError> {
    connection.options().map_err(|error| ApiError::new(ErrorCode::InvalidConfig, error.to_string()))?;
    let mut source = Source::new(name, connection, "");
    let metadata = source.admin.metadata(Topics::None).await.map_err(|error| unusable(&error))?;
    source.cluster_id = metadata.cluster_id.as_deref().unwrap_or_default().to_owned();
    if source.cluster_id.is_empty() || *source.cluster_id == **node.image().cluster_id() {
        return Err(refusal(format!(
            "{} has the id of this cluster, or none. --from names the source, and --brokers the cluster that gets the copy.",
            source.connection.bootstrap()
        )));
    }
    Ok(source)
}

/// Checks that the source lets the mirror list what it copies, apart from topics.
async fn check_listings(node: &Node, source: &Source, settings: &MirrorSettings) -> Result<(), ApiError> {
    groups::list(&source.admin, &[]).await.map_err(|error| unusable(&error))?;
    for kind in KINDS.into_iter().filter(|kind| settings.copies(*kind)) {
        let listed = access::list(&source.admin, kind).await.map_err(|error| match error {
            ClientError::UnsupportedVersion { .. } if kind == Kind::Users => {
                refusal("Only Ottla reveals its users. Remove users from copy.".to_owned())
            }
            error => unusable(&error),
        })?;
        if kind == Kind::Acls && node.authorization.is_none() && listed.is_some_and(|acls| !acls.is_empty()) {
            let message = "The source has ACLs, which this cluster would not enforce. Set authorizer.class.name, or remove acls from copy.";
            return Err(ApiError::new(ErrorCode::SecurityDisabled, message));
        }
    }
    Ok(())
}

/// Checks that the source lets the mirror read these topics and their settings.
async fn check_topics(source: &Source, names: &[&str]) -> Result<(), ClientError> {
    for names in names.chunks(TOPICS_PER_REQUEST) {
        TopicSettings::describe(&source.admin, names)
            .await
            .into_values()
            .try_for_each(|settings| settings.map(drop))?;
        let topics = names
            .iter()
            .map(|name| MetadataRequestTopic { name: Some((*name).into()), ..Default::default() })
            .collect();
        let request = MetadataRequest {
            topics: Some(topics),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..Default::default()
        };
        for topic in source.admin.send_any(&request).await?.topics {
            let operations = topic.topic_authorized_operations;
            if operations >= 0 && operations & 1 << Operation::Read.code() == 0 {
                let what = format!("topic {}", topic.name.unwrap_or_default());
                return Err(ClientError::Refused {
                    code: ErrorCode::TopicAuthorizationFailed,
                    message: None,
                    what,
                });
            }
        }
    }
    Ok(())
}

/// Returns the topics that the mirror begins with. With `failback`, an existing mirror of the same source takes on more topics.
pub(super) async fn create(
    node: &Node,
    name: &str,
    connection: Connection,
    mut stored: BTreeMap<String, String>,
    failback: bool,
    dry_run: bool,
) -> Result<Vec<String>, ApiError> {
    check_name(name)?;
    stored.retain(|_, value| !value.is_empty());
    let settings = MirrorSettings::parse(&stored)?;
    let known = node.image().mirror(name).cloned();
    if known.is_some() && !failback {
        return Err(refusal(format!("Mirror {name} already exists. `ottla mirror set` changes it.")));
    }
    let source = connect(node, name, connection).await?;
    if known.as_ref().is_some_and(|known| known.source_cluster_id != source.cluster_id) {
        return Err(refusal(format!("Mirror {name} already exists, and has another source.")));
    }
    check_listings(node, &source, &settings).await?;
    let mut found = discover(node, name, &source, &settings).await.map_err(refusal)?;
    if !failback {
        let names = found.failed_over.drain(..).map(|topic| topic.name);
        found.conflicts.extend(names.map(|name| {
            format!("the source has taken over topic {name}: pass --failback to mirror it back")
        }));
    } else if found.failed_over.is_empty() && found.conflicts.is_empty() {
        return Err(refusal(format!(
            "The source has no topic that it has taken over from this cluster. Promote or fail over there first. To undo a failover of \
             this cluster, run `ottla mirror revert {name}`."
        )));
    }
    if !found.conflicts.is_empty() {
        let more = found.conflicts.len().saturating_sub(CONFLICTS_SHOWN);
        found.conflicts.truncate(CONFLICTS_SHOWN);
        let rest = if more > 0 { format!("; and {more} more") } else { String::new() };
        return Err(ApiError::new(
            ErrorCode::TopicAlreadyExists,
            format!("Nothing was changed: {}{rest}.", found.conflicts.join("; ")),
        ));
    }
    let originals =
        found.new.iter().map(|(_, _, state)| state).chain(found.failed_over.iter().map(|topic| &topic.state));
    let originals: Vec<&str> = originals.map(|state| &*state.source_name).collect();
    check_topics(&source, &originals).await.map_err(|error| unusable(&error))?;

    let mut names: Vec<String> = found.new.into_iter().map(|(_, name, _)| name).collect();
    names.extend(found.failed_over.iter().map(|topic| topic.name.clone()));
    names.sort();
    let definition = Mirror {
        source_cluster_id: source.cluster_id,
        settings: stored,
        is_failback: failback,
        ..Mirror::default()
    };
    let change = Change::Create { definition, connection: source.connection, topics: found.failed_over };
    let mirror_id = known.map_or_else(rand::random, |known| known.id);
    calls::update(node, Update { mirror: name.to_owned(), mirror_id, dry_run, change }).await.map(|_| names)
}

/// Returns the warnings for a new mirror with these settings. Neither it nor its topics need to exist.
pub(crate) async fn creation_warnings(
    node: &Node,
    name: &str,
    connection: Connection,
    mut stored: BTreeMap<String, String>,
) -> Result<Vec<String>, ApiError> {
    check_name(name)?;
    stored.retain(|_, value| !value.is_empty());
    let settings = MirrorSettings::parse(&stored)?;
    let source = connect(node, name, connection).await?;
    let mut warnings = Box::pin(planned_omissions(node, name, &source, &settings)).await?;
    warnings.extend(Box::pin(send_buffer::warning(&source.admin)).await);
    Ok(warnings)
}

/// Summarizes the access rules that a mirror leaves out.
async fn planned_omissions(
    node: &Node,
    name: &str,
    source: &Source,
    settings: &MirrorSettings,
) -> Result<Vec<String>, ApiError> {
    if !settings.copies(Kind::Acls) {
        return Ok(Vec::new());
    }
    let listed = access::list(&source.admin, Kind::Acls).await.map_err(|error| unusable(&error))?;
    let Some(objects) = listed else { return Ok(Vec::new()) };
    let found = discover(node, name, source, settings).await.map_err(refusal)?;
    let (image, mirror) = (node.image(), Mirror::default());
    let ownership = Ownership { image: &image, name, mirror: &mirror, settings, is_mutual: false };
    let mut screening = access::screening(node, &source.admin, ownership, &objects).await.map_err(refusal)?;
    screening.topics.extend(found.new.iter().map(|(_, name, _)| &**name));
    screening.topics.extend(found.failed_over.iter().map(|topic| &*topic.name));
    Ok(match screening.screen(objects) {
        Ok((_, omissions)) => omissions.lines(|_| true, SUMMARY_NAMES_MAX),
        Err(problem) => vec![problem],
    })
}

/// Checks a new connection, or a change of what the mirror copies.
pub(super) async fn check_change(
    node: &Node,
    running: &Running,
    changed: &BTreeMap<String, String>,
    connection: Option<&Connection>,
) -> Result<(), ApiError> {
    let definition = running.definition();
    let mut stored = definition.mirror.settings.clone();
    stored.extend(changed.clone());
    stored.retain(|_, value| !value.is_empty());
    let settings = MirrorSettings::parse(&stored)?;
    let copies_more = KINDS.iter().any(|kind| settings.copies(*kind) && !definition.settings.copies(*kind));
    if connection.is_none() && !copies_more {
        return Ok(());
    }
    let source =
        connect(node, &running.name, connection.unwrap_or(&definition.source.connection).clone()).await?;
    if source.cluster_id != definition.source.cluster_id {
        let (address, found, wanted) =
            (source.connection.bootstrap(), &source.cluster_id, &definition.source.cluster_id);
        return Err(refusal(format!(
            "{address} leads to cluster {found}, but the mirror copies from {wanted}."
        )));
    }
    check_listings(node, &source, &settings).await
}

/// On the source: makes topics read-only while their copies are promoted, and prepares the mirror that copies them back.
pub(crate) async fn fence(node: &Node, fence: Fence) -> Result<(), ApiError> {
    let image = newest_image(node).await?;
    let known = image.mirrors().find(|(_, mirror)| mirror.source_cluster_id == fence.cluster_id);
    let (name, mirror_id) =
        known.map_or_else(|| (fence.mirror, rand::random()), |(name, mirror)| (name.to_string(), mirror.id));
    check_name(&name)?;
    // The topics would stay read-only if this cluster could not learn how the promotion has ended.
    let stored = known.and_then(|_| image.mirror_value(metadata::MirrorKey::Connection(&name)));
    if stored.is_none() && !fence.allows_exposure {
        crate::exposure::check_copy(node, &fence.connection)?;
    }
    let source = connect(node, &name, stored.unwrap_or(fence.connection)).await?;
    if source.cluster_id != fence.cluster_id {
        return Err(refusal(format!(
            "{} leads to another cluster. Name the address with --reverse-from.",
            source.connection.bootstrap()
        )));
    }
    crate::source_api::links(&source.admin, Vec::new()).await.map_err(refusal)?;
    let names: Vec<&str> = fence.topics.iter().map(|(name, ..)| &**name).collect();
    check_topics(&source, &names).await.map_err(|error| unusable(&error))?;

    let topics = fence.topics.into_iter().map(|(name, id, source_id)| {
        let phase = MirrorPhase::Fenced { promotion: fence.promotion };
        Existing {
            state: MirrorTopic { source_name: name.clone(), source_id, phase, ..MirrorTopic::default() },
            name,
            id,
            stops: BTreeMap::new(),
        }
    });
    let topics = topics.collect();
    let definition = Mirror {
        source_cluster_id: fence.cluster_id,
        settings: fence.settings,
        is_ended: true,
        is_failback: true,
        ..Mirror::default()
    };
    let change = Change::Create { definition, connection: source.connection, topics };
    calls::update(node, Update { mirror: name, mirror_id, dry_run: false, change }).await.map(drop)
}
