//! The permissions that a redrive needs, and the other groups that it affects.

use client::admin::{Wait, groups, shares};
use client::{ClientError, Cluster};
use plans::{Operation, Permission, Plan};

use crate::writer::transaction_refusal;
use crate::{Redrive, Summary};

impl Redrive {
    /// Returns the plan for a preview, and the other groups that would get jobs again.
    ///
    /// # Errors
    /// The groups cannot be listed.
    pub async fn plan(&self, summary: &Summary) -> Result<(Plan, Vec<String>), ClientError> {
        let cluster = &*self.cluster;
        let group = &*self.group;
        let mut plan = Plan::new(format!("send the failed jobs of {group} back"));
        for topic in summary.in_place.keys() {
            let mut as_worker = Plan::default();
            as_worker.require(cluster, Permission::Group(Operation::Read, group)).await;
            as_worker.require(cluster, Permission::Topic(Operation::Read, topic)).await;
            // A user who may write the jobs again may also make them available in place.
            if as_worker.refusal.is_some() && self.to_write(topic).await.refusal.is_some() {
                plan.include(as_worker);
            }
        }
        if summary.is_approximate {
            plan.destroys("The failures are too scattered to be stored exactly, so finished jobs between them are delivered again.");
        }
        if summary.written.is_empty() {
            return Ok((plan, Vec::new()));
        }
        for topic in summary.written.keys() {
            plan.include(self.to_write(topic).await);
        }
        if let Some(refusal) = transaction_refusal(cluster, group).await {
            plan.warn(format!(
                "A concurrent or interrupted redrive can write jobs twice. To prevent that, {}.",
                refusal.message
            ));
        }
        let readers = other_readers(cluster, group, summary).await?;
        if !readers.is_empty() {
            plan.destroys(format!("These groups would get the jobs again: {}.", readers.join(", ")));
        }
        Ok((plan, readers))
    }

    async fn to_write(&self, topic: &str) -> Plan {
        let mut plan = Plan::default();
        // The group's settings record which letters were sent.
        plan.require(&self.cluster, Permission::Group(Operation::AlterConfigs, &self.group)).await;
        plan.require(&self.cluster, Permission::Topic(Operation::Write, topic)).await;
        plan
    }
}

/// Returns the groups other than `group` that have offsets in a topic to which jobs are written, or whose offsets cannot be read.
async fn other_readers(
    cluster: &Cluster,
    group: &str,
    summary: &Summary,
) -> Result<Vec<String>, ClientError> {
    let listed = groups::list(cluster, &[]).await?;
    let ids = |is_share: bool| {
        let others = listed
            .iter()
            .filter(|it| *it.group_id != *group && it.group_type.eq_ignore_ascii_case("share") == is_share);
        others.map(|it| &*it.group_id).collect::<Vec<&str>>()
    };
    let (consumers, queues) = (ids(false), ids(true));
    let mut readers = Vec::new();
    for (id, offsets) in
        consumers.iter().zip(groups::offsets_of_all(cluster, &consumers, Wait::ForFailover).await)
    {
        if offsets.ok().is_none_or(|offsets| offsets.iter().any(|it| summary.written.contains_key(&it.topic)))
        {
            readers.push((*id).to_owned());
        }
    }
    for (id, topics) in queues.iter().zip(shares::offsets_of_all(cluster, &queues, Wait::ForFailover).await) {
        if topics
            .ok()
            .is_none_or(|topics| topics.iter().any(|it| summary.written.contains_key(&*it.topic_name)))
        {
            readers.push((*id).to_owned());
        }
    }
    readers.sort();
    Ok(readers)
}
