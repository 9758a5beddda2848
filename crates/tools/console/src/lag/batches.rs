//! Measures any number of groups, with the offsets of only a few in memory at a time.

use std::collections::HashMap;
use std::sync::Arc;

use health::Finding;
use health::evidence::{Brokers, States};

use super::{Group, Listed, measured, unread};
use crate::ask::BROKER_TIMEOUT;
use crate::compute;
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

pub(crate) const GROUPS_AT_ONCE: usize = 200;

/// Yields groups with their offsets, the timestamps of their first unread records, their states and their findings.
pub(crate) struct Batches<'a> {
    user: &'a User,
    topology: &'a Topology,
    listed: std::vec::IntoIter<Listed>,
    states: States,
    findings: HashMap<String, Vec<Finding>>,
}

impl<'a> Batches<'a> {
    /// Fetches all states of a single group, or the notable ones of several.
    pub(crate) async fn new(
        user: &'a User,
        topology: &'a Topology,
        listed: Vec<Listed>,
        missing: &Missing,
    ) -> Self {
        user.clear_stale_timestamps();
        let cluster = Arc::clone(&user.cluster);
        let ids: Vec<_> = topology
            .brokers
            .iter()
            .copied()
            .filter(|id| !listed.is_empty() && !missing.has_broker(*id))
            .collect();
        let only = if let [group] = &*listed { Some(group.id.clone()) } else { None };
        let read = async move {
            let brokers = Brokers { cluster: &cluster, ids: &ids, timeout: BROKER_TIMEOUT };
            let groups = brokers.groups(only.as_deref().as_slice()).await.groups;
            let findings = health::diagnose_groups(brokers, groups.clone()).await;
            (States::new(groups), findings)
        };
        let (states, findings) = compute::drive(Box::pin(read)).await.unwrap_or_default();
        Self { user, topology, listed: listed.into_iter(), states, findings }
    }

    pub(crate) async fn next(&mut self, missing: &mut Missing) -> Option<Vec<Group>> {
        let listed: Vec<Listed> = self.listed.by_ref().take(GROUPS_AT_ONCE).collect();
        if listed.is_empty() {
            return None;
        }
        let mut groups = measured(self.user, self.topology, listed, missing).await;
        for group in &mut groups {
            group.add_unassigned(self.states.unassigned(&group.id));
        }
        unread::date(self.user, &mut groups, missing).await;
        for group in &mut groups {
            group.states = self
                .states
                .of_group(&group.id)
                .map(|it| ((it.topic.clone(), it.partition), it.clone()))
                .collect();
            group.timeline = self.states.timeline(&group.id).cloned();
            group.findings = self.findings.remove(&group.id).unwrap_or_default();
        }
        Some(groups)
    }
}
