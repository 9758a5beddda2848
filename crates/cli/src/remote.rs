//! `ottla remote`: objects in tiered storage that the cluster does not know.
//!
//! Unlike the other cluster commands it opens the object store, so it is here and not in `commands`.

use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::Arc;

use ::remote_store::{
    ListedObject, RemoteError, RemoteMetadataRecord, RemotePartition, RemoteStore, StoreOptions,
    TopicIdPartition,
};
use clap::{Args, Command, Subcommand};
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::deleted_topics;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::text::plural;
use client::{Reader, ReaderOptions, Topics};
use commands::{Column, Common, Failure, Outcome, Plan, Session, col};
use model::{ErrorCode, Uuid};
use serde_json::{Value, json};

pub(super) const NOUN: &str = "remote";
const METADATA_TOPIC: &str = "__remote_log_metadata";
const STORE_KEY: &str = "ottla.remote.storage";

#[derive(Subcommand, Debug)]
enum RemoteVerb {
    /// List objects in tiered storage that this cluster does not know
    #[command(
        after_help = "Run this with the brokers' access to the object store: their AWS credentials, or their mounted \
             directory."
    )]
    ListUnknown(UnknownArgs),
    /// Delete the unknown objects. Never run this against a restored copy of a cluster that is still in use
    #[command(
        after_help = "Examples:\n  ottla remote delete-unknown --dry-run\n  ottla remote delete-unknown orders"
    )]
    DeleteUnknown(UnknownArgs),
}

#[derive(Args, Debug)]
struct UnknownArgs {
    /// Only objects of these topics
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
    #[command(flatten)]
    common: Common,
}

/// The unknown objects of one partition.
struct Unknown {
    partition: TopicIdPartition,
    is_topic_known: bool,
    objects: Vec<ListedObject>,
}

const COLUMNS: &[Column] = &[
    col("TOPIC", "topic"),
    col("PARTITION", "partition"),
    col("OBJECTS", "objects"),
    col("BYTES", "bytes"),
    col("FIRST-SEGMENT", "first_start_offset"),
    col("LAST-SEGMENT", "last_start_offset"),
    col("REASON", "reason"),
    col("TOPIC-ID", "topic_id"),
];

/// Runs `ottla remote …` with the `arguments` that follow the noun.
pub(super) fn run(arguments: &[OsString]) -> ExitCode {
    commands::verbs(NOUN, arguments, run_verb)
}

/// Returns the full command tree, for completion scripts.
pub(super) fn command() -> Command {
    RemoteVerb::augment_subcommands(Command::new(NOUN))
}

fn run_verb(verb: RemoteVerb) -> ExitCode {
    match verb {
        RemoteVerb::ListUnknown(args) => args.common.clone().run("remote list-unknown", async |session| {
            let unknown = find_unknown(session, &open_store(session).await?, &args.topics).await?;
            Ok(Outcome::table(COLUMNS, unknown.iter().map(Unknown::item).collect()))
        }),
        RemoteVerb::DeleteUnknown(args) => args
            .common
            .clone()
            .run("remote delete-unknown", async |session| delete(session, &args.topics).await),
    }
}

async fn delete(session: &Session, topics: &[String]) -> Result<Outcome, Failure> {
    let store = open_store(session).await?;
    if store.is_read_only() {
        let message = format!(
            "this cluster's {STORE_KEY} has read_only=true, so the objects belong to another cluster"
        );
        return Err(Failure::new("READ_ONLY", message).with_hint("run the command against the live cluster"));
    }
    if commands::restored_brokers(session).await?.is_some() {
        let message =
            "this cluster was restored or copied, so the objects may belong to its original".to_owned();
        return Err(Failure::new("READ_ONLY", message)
            .with_hint("if it replaces the original, run `ottla cluster confirm-original`"));
    }
    let unknown = find_unknown(session, &store, topics).await?;
    let mut outcome = Outcome::default();
    let Some(newest) = unknown.iter().flat_map(|it| &it.objects).map(|object| object.written.0).max() else {
        return Ok(outcome.text("no unknown objects\n".to_owned()));
    };
    let mut plan = Plan::new(format!(
        "permanently delete {} of {}",
        plural(unknown.iter().map(|it| it.objects.len()).sum(), "object"),
        plural(unknown.len(), "partition"),
    ));
    plan.destroys(format!(
        "If another cluster uses this store, the objects are its data. The newest was written {} minutes ago.",
        client::now_ms().saturating_sub(newest).max(0) / 60_000,
    ));
    let is_confirmed = session.approve(&plan)?;
    let verb = if is_confirmed { "deleted" } else { "would delete" };
    for found in &unknown {
        if is_confirmed && let Err(error) = store.remove_objects(&found.objects).await {
            return Ok(outcome.failed(store_failure(error)));
        }
        let TopicIdPartition { topic, partition, .. } = &found.partition;
        let objects = plural(found.objects.len(), "object");
        outcome.done(&format!("{verb} {objects} of {topic}-{partition}"), found.item());
    }
    Ok(outcome)
}

/// Opens the store that a broker is configured with.
async fn open_store(session: &Session) -> Result<RemoteStore, Failure> {
    let metadata = session.cluster.metadata(Topics::None).await?;
    let brokers = metadata.brokers.iter().take(1);
    let resources: Vec<_> =
        brokers.map(|it| Resource::new(ResourceKind::Broker, &it.id.to_string())).collect();
    let mut url = None;
    for (_, settings) in configs::describe(&session.cluster, &resources, false).await {
        url = settings?.into_iter().find(|it| &*it.name == STORE_KEY).and_then(|it| it.value);
    }
    let Some((url, cluster_id)) = url.filter(|url| !url.is_empty()).zip(metadata.cluster_id) else {
        return Err(Failure::new("UNSUPPORTED", format!("this cluster has no {STORE_KEY}")));
    };
    RemoteStore::open(&StoreOptions::new(&*url, &*cluster_id))
        .map_err(|error| Failure::new("REMOTE_STORAGE", error.to_string()))
}

async fn find_unknown(
    session: &Session,
    store: &RemoteStore,
    topics: &[String],
) -> Result<Vec<Unknown>, Failure> {
    let mut unknown = Vec::new();
    for partition in store.partitions().await.map_err(store_failure)? {
        if topics.is_empty() || topics.iter().any(|topic| **topic == *partition.topic) {
            let objects = store.objects(&partition).await.map_err(store_failure)?;
            unknown.push(Unknown { partition, is_topic_known: true, objects });
        }
    }
    // The cluster is read after the store, so uploads and topics that are new in between are known.
    let recorded = read_metadata(session).await?;
    let topic_ids = known_topics(session).await?;
    for found in &mut unknown {
        let TopicIdPartition { topic_id, partition, .. } = found.partition;
        found.is_topic_known = topic_ids.contains(&topic_id);
        if !found.is_topic_known {
            check_visible(session, &found.partition.topic).await?;
        }
        if let Some(recorded) = recorded.get(&(topic_id, partition)).filter(|_| found.is_topic_known) {
            found.objects.retain(|object| !recorded.is_known(object.segment.segment_id));
        }
    }
    unknown.retain(|found| !found.objects.is_empty());
    unknown.sort_by_key(|found| (Arc::clone(&found.partition.topic), found.partition.partition));
    Ok(unknown)
}

/// Returns the ids of the topics that exist or can be undeleted.
async fn known_topics(session: &Session) -> Result<HashSet<Uuid>, Failure> {
    let cluster = &session.cluster;
    // Listed twice, so that a topic that is deleted or undeleted in between is not missed.
    let before = deleted_topics::list(cluster).await?.unwrap_or_default();
    let existing = cluster.metadata(Topics::All).await?.topics;
    let after = deleted_topics::list(cluster).await?.unwrap_or_default();
    let deleted = before.iter().chain(&after).map(|topic| topic.topic_id);
    Ok(existing.iter().map(|topic| topic.id).chain(deleted).collect())
}

/// Fails if the user may not describe the topic. Topic lists omit it then, and all of its objects would look unknown.
async fn check_visible(session: &Session, name: &str) -> Result<(), Failure> {
    match session.cluster.topic(name).await {
        Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Replays all of `__remote_log_metadata`. Returns the state of each partition by topic id and index.
async fn read_metadata(session: &Session) -> Result<HashMap<(Uuid, i32), RemotePartition>, Failure> {
    let topic = session.cluster.topic(METADATA_TOPIC).await?;
    let wanted = topic.partitions.iter().map(|it| Wanted::new(METADATA_TOPIC, it.index, OffsetSpec::Latest));
    let mut reader = Reader::new(Arc::clone(&session.cluster), ReaderOptions::default());
    for (wanted, end) in offsets::list(&session.cluster, &wanted.collect::<Vec<_>>(), false).await? {
        reader.add(METADATA_TOPIC, wanted.partition, 0, Some(end?.offset));
    }
    let mut partitions: HashMap<_, RemotePartition> = HashMap::new();
    while !reader.is_done() {
        for record in reader.next().await? {
            // Brokers skip invalid records too.
            let Ok(record) = RemoteMetadataRecord::decode(record.value.unwrap_or_default()) else { continue };
            let key = (record.partition.topic_id, record.partition.partition);
            let _outdated = partitions.entry(key).or_default().replay(&record.event);
        }
    }
    Ok(partitions)
}

impl Unknown {
    fn item(&self) -> Value {
        let start_offsets = self.objects.iter().map(|object| object.segment.start_offset.0);
        json!({
            "topic": &*self.partition.topic,
            "topic_id": self.partition.topic_id.to_string(),
            "partition": self.partition.partition,
            "objects": self.objects.len(),
            "bytes": self.objects.iter().map(|object| object.size_bytes).sum::<u64>(),
            "first_start_offset": start_offsets.clone().min(),
            "last_start_offset": start_offsets.max(),
            "reason": if self.is_topic_known { "unknown-segments" } else { "unknown-topic" },
        })
    }
}

#[allow(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn store_failure(error: RemoteError) -> Failure {
    Failure::new("REMOTE_STORAGE", error.to_string())
}

#[test]
fn flag_names_are_unique_per_verb() {
    command().debug_assert();
}
