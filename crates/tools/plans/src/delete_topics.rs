//! Deletes topics.

use std::collections::HashSet;

use client::admin::configs::{self, Details, Resource, ResourceKind};
use client::admin::log_dirs::replica_sizes;
use client::admin::{Answers, topic_by_id};
use client::text::{plural, size};
use client::{ClientError, Cluster, Topic, Topics};
use model::{ErrorCode, Uuid};

use crate::effect;
use crate::logs::{self, Ranges};
use crate::protection::{COORDINATOR_TOPICS, Protections};
use crate::readers::{self, Readers};
use crate::timing::{BRIEFLY, briefly};
use crate::words::{records, span};
use crate::{Operation, Permission, Plan, Reader, Refusal, Settings, permission};

const DELETE_DELAY: &str = "file.delete.delay.ms";
const REMOTE: &str = "remote.storage.enable";
const KEYS: [&str; 4] = [DELETE_DELAY, REMOTE, "cleanup.policy", "ottla.registry.protect"];

/// The deletion of one topic.
#[derive(Debug)]
pub struct Deletion {
    pub plan: Plan,
    /// Without the partitions that cannot be reached.
    pub ranges: Ranges,
    /// The size of all replicas, if the user may see it.
    pub bytes: Option<u64>,
    pub readers: Vec<Reader>,
    /// For how long the topic can be undeleted, if that is known.
    pub undelete_ms: Option<i64>,
    /// The user lacks the Delete permission on the topic. That is not quite a refusal, because Delete on the cluster also suffices,
    /// and brokers do not report it.
    pub denial: Option<Refusal>,
}

/// Returns a plan for each topic.
pub async fn plan(cluster: &Cluster, topics: &[Topic]) -> Vec<Deletion> {
    let names: Vec<&str> = topics.iter().map(|topic| &*topic.name).collect();
    let resources: Vec<_> = names.iter().map(|name| Resource::new(ResourceKind::Topic, name)).collect();
    let mut gaps = Plan::default();
    let (all_ranges, sizes, readers, protections) = tokio::join!(
        Box::pin(logs::ranges(cluster, topics)),
        Box::pin(replica_sizes(cluster, topics, BRIEFLY)),
        Box::pin(Readers::read(cluster, &mut gaps)),
        Box::pin(Protections::read(cluster)),
    );
    let described = configs::describe_keys(cluster, &resources, &KEYS, Details::default()).await;
    let broker = briefly(Settings::of_any_broker(cluster)).await.unwrap_or_default();
    let mut denied = permission::denied_topics(cluster, Operation::Delete, &names).await;
    if !denied.is_empty() && permission::has_all_on_cluster(cluster).await {
        denied.clear();
    }
    let mut deletions = Vec::new();
    for ((topic, ranges), (_, settings)) in topics.iter().zip(all_ranges).zip(described) {
        let name = &*topic.name;
        let settings = Settings::from(settings.unwrap_or_default());
        let replicas = topic
            .partitions
            .iter()
            .flat_map(|it| it.replicas.iter().map(|id| (topic.name.clone(), it.index, *id)));
        let mut deletion = Deletion {
            plan: Plan { action: format!("delete topic {name}"), ..std::mem::take(&mut gaps) },
            bytes: replicas.filter_map(|key| sizes.bytes.get(&key).copied()).reduce(u64::saturating_add),
            readers: readers.of(name, &ranges),
            undelete_ms: if protections.is_ottla { undelete_ms(&settings, &broker) } else { Some(0) },
            denial: denied.contains(name).then(|| Permission::Topic(Operation::Delete, name).denied()),
            ranges,
        };
        check(name, &settings, &broker, &protections, &mut deletion.plan);
        let tables = protections
            .check_tables(name, &mut deletion.plan, |table| table.lag_records.is_some_and(|lag| lag > 0));
        deletion.describe(topic);
        deletion.plan.losses.extend(tables);
        deletions.push(deletion);
    }
    deletions
}

/// Deletes topics, each given by name and id, and waits until the brokers no longer list them.
pub async fn apply(cluster: &Cluster, topics: &[(&str, Uuid)]) -> Result<Answers<()>, ClientError> {
    let mut answers = topic_by_id::delete(cluster, topics).await?;
    let deleted: Vec<_> = topics
        .iter()
        .zip(&answers)
        .filter(|(_, (_, answer))| answer.is_ok())
        .map(|(topic, _)| *topic)
        .collect();
    if !deleted.is_empty()
        && let Err(error) = effect::confirm("the topic is gone", || are_gone(cluster, &deleted)).await
    {
        answers
            .iter_mut()
            .filter(|(_, answer)| answer.is_ok())
            .for_each(|(_, answer)| *answer = Err(error.clone()));
    }
    Ok(answers)
}

async fn are_gone(cluster: &Cluster, topics: &[(&str, Uuid)]) -> Result<bool, ClientError> {
    let names: Vec<&str> = topics.iter().map(|(name, _)| *name).collect();
    let listed = cluster.metadata(Topics::Named(&names)).await?.topics;
    let ids: HashSet<Uuid> = topics.iter().map(|(_, id)| *id).collect();
    Ok(listed.iter().all(|topic| topic.error.is_error() || !ids.contains(&topic.id)))
}

fn check(name: &str, settings: &Settings, broker: &Settings, protections: &Protections, plan: &mut Plan) {
    if broker.text("delete.topic.enable") == Some("false") {
        plan.refuse(ErrorCode::TopicDeletionDisabled, "the brokers have delete.topic.enable=false");
    }
    if protections.is_ottla && COORDINATOR_TOPICS.contains(&name) && settings.own("cleanup.policy").is_some()
    {
        let message = format!(
            "{name} holds the brokers' own state; to delete it anyway, first run `ottla config unset topic:{name} cleanup.policy`"
        );
        plan.refuse(ErrorCode::PolicyViolation, message);
    }
    if broker.text("ottla.audit") == Some("topic")
        && name == broker.text("ottla.audit.topic").unwrap_or("ottla-audit")
    {
        let message = format!(
            "{name} is the audit log, and cannot be deleted while ottla.audit=topic; `ottla topic trim` deletes its records"
        );
        plan.refuse(ErrorCode::PolicyViolation, message);
    }
    protections.check_schemas(name, settings, plan);
}

fn undelete_ms(settings: &Settings, broker: &Settings) -> Option<i64> {
    let remote_ms = broker
        .number("ottla.remote.storage.delete.delay.ms")
        .filter(|_| settings.text(REMOTE) == Some("true"));
    Some(settings.number(DELETE_DELAY)?.max(remote_ms.unwrap_or_default()))
}

impl Deletion {
    fn describe(&mut self, topic: &Topic) {
        let count = logs::count(&self.ranges);
        let bytes =
            self.bytes.map_or_else(String::new, |bytes| format!(" ({} on the brokers' disks)", size(bytes)));
        let uncounted = match topic.partitions.len() - self.ranges.len() {
            0 => String::new(),
            offline => format!(
                " The records of {} that cannot be reached are not counted.",
                plural(offline, "partition")
            ),
        };
        let undelete = match self.undelete_ms {
            None => String::new(),
            Some(..=0) => " It cannot be undeleted.".to_owned(),
            Some(ms) => format!(" You can undelete it for {}, unless the disks are full.", span(ms)),
        };
        self.plan.destroys(format!(
            "This deletes topic {} with {}{} in {}{bytes}, its settings and its groups' offsets.{uncounted}{}{undelete}",
            topic.name,
            if count > 0 { "up to " } else { "" },
            records(count),
            plural(topic.partitions.len(), "partition"),
            readers::loss(&self.readers),
        ));
    }
}
