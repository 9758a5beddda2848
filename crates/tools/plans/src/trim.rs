//! Deletes the oldest records of a topic.

use std::collections::BTreeMap;
use std::ops::Range;

use client::admin::log_dirs::replica_sizes;
use client::text::plural;
use client::{Cluster, Topic};
use model::ErrorCode;

use crate::logs::{self, Ranges};
use crate::protection::{COORDINATOR_TOPICS, Protections};
use crate::readers::{self, Readers};
use crate::timing::BRIEFLY;
use crate::words::records;
use crate::{Operation, Permission, Plan, Reader, Settings};

#[derive(Debug)]
pub struct Trim {
    pub plan: Plan,
    /// The offsets that are deleted. Each partition then starts at the end of its range.
    pub deleted: Ranges,
    /// The size of all replicas of the topic, if the user may see it.
    pub bytes: Option<u64>,
    pub readers: Vec<Reader>,
}

/// Plans the deletion of the records before an offset in each partition of `before`. An offset beyond the end stands for the end.
pub async fn plan(cluster: &Cluster, topic: &Topic, before: &BTreeMap<i32, i64>) -> Trim {
    let name = &*topic.name;
    let topics = std::slice::from_ref(topic);
    let mut plan = Plan::new(format!("delete records of {name}"));
    plan.require(cluster, Permission::Topic(Operation::Delete, name)).await;
    let (mut ranges, sizes, readers, protections) = tokio::join!(
        Box::pin(logs::ranges(cluster, topics)),
        Box::pin(replica_sizes(cluster, topics, BRIEFLY)),
        Box::pin(Readers::read(cluster, &mut plan)),
        Box::pin(Protections::read(cluster)),
    );
    let cut = |(index, log): (i32, Range<i64>)| {
        Some((index, log.start..(*before.get(&index)?).clamp(log.start, log.end)))
    };
    let deleted: Ranges = ranges.pop().into_iter().flatten().filter_map(cut).collect();
    let settings = Settings::of_topic(cluster, name).await.unwrap_or_default();
    protections.check_schemas(name, &settings, &mut plan);
    if COORDINATOR_TOPICS.contains(&name) || protections.is_ottla && name == "__remote_log_metadata" {
        plan.refuse(ErrorCode::InvalidTopicException, format!("{name} holds the brokers' own state"));
    }
    if settings.text("cleanup.policy").is_some_and(|policy| policy.trim() == "compact") {
        let message = format!(
            "topic {name} is only compacted, so its records cannot be deleted; set cleanup.policy=compact,delete first"
        );
        plan.refuse(ErrorCode::PolicyViolation, message);
    }
    if protections.mirrored.contains(name) {
        plan.refuse(
            ErrorCode::PolicyViolation,
            format!("topic {name} is read-only, because it is part of a mirror"),
        );
    }
    if deleted.len() < before.len() {
        let offline = plural(before.len() - deleted.len(), "partition");
        plan.refuse(ErrorCode::LeaderNotAvailable, format!("{offline} of {name} cannot be reached now"));
    }
    let tables = protections.check_tables(name, &mut plan, |table| {
        let taken = |index: i32| table.offsets.get(usize::try_from(index).ok()?).copied();
        deleted.iter().any(|(index, range)| !range.is_empty() && taken(*index).unwrap_or(0) < range.end)
    });
    let readers = readers.of(name, &deleted);
    if let count @ 1.. = logs::count(&deleted) {
        let loss = readers::loss(&readers);
        plan.destroys(format!(
            "This deletes up to {} of topic {name}, which cannot be undone.{loss}",
            records(count)
        ));
        plan.losses.extend(tables);
    }
    Trim { plan, deleted, bytes: sizes.bytes.into_values().reduce(u64::saturating_add), readers }
}
