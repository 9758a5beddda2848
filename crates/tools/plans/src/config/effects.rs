//! The effects of new settings on the records and producers of topics.

use std::collections::BTreeMap;

use client::admin::offsets::OffsetSpec;
use client::text::plural;
use client::{Cluster, Topic, now_ms};

use super::ConfigChange;
use crate::logs::{self, Ranges};
use crate::readers::{self, Readers};
use crate::retention::Retention;
use crate::retention::stored::{self, Tightening};
use crate::timing::BRIEFLY;
use crate::words::{NAMED_MAX, records};
use crate::{Plan, Settings};

pub(super) const POLICY: &str = "cleanup.policy";
const COMPACTION_LAG: &str = "min.compaction.lag.ms";
const REMOTE: &str = "remote.storage.enable";
const UNCLEAN: &str = "unclean.leader.election.enable";
const MIN_ISR: &str = "min.insync.replicas";
/// The topic keys that can make the brokers delete records.
const DELETING: [&str; 5] = [POLICY, "retention.ms", "retention.bytes", COMPACTION_LAG, REMOTE];
/// The topic keys that are assessed.
pub(super) const KEYS: [&str; 7] =
    [DELETING[0], DELETING[1], DELETING[2], COMPACTION_LAG, REMOTE, UNCLEAN, MIN_ISR];

/// Returns whether a topic's key, or the broker key that gives its default, can make the brokers delete records.
pub(super) fn may_delete(key: &str) -> bool {
    let default_of = |topic_key: &str| config::keys::topic_key(topic_key)?.broker_key;
    DELETING.into_iter().any(|known| known == key || default_of(known) == Some(key))
}

/// A change of one topic's effective settings.
#[derive(Clone, Debug)]
pub(super) struct Transition {
    pub(super) topic: Topic,
    pub(super) change: Change,
}

#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) before: Settings,
    /// The new values of the changed keys. `None` is a value that is not known.
    pub(super) after: BTreeMap<String, Option<String>>,
}

/// Adds the losses and warnings of all topics to the plan.
pub(super) async fn assess(cluster: &Cluster, transitions: &[Transition], change: &mut ConfigChange) {
    let mut effects = Plan::default();
    transitions.iter().for_each(|transition| transition.assess_replication(&mut effects));
    let deleting: Vec<&Transition> = transitions.iter().filter(|it| it.change.may_delete()).collect();
    let topics: Vec<Topic> = deleting.iter().map(|it| it.topic.clone()).collect();
    let all_ranges = logs::ranges(cluster, &topics).await;
    let mut tightenings = Vec::new();
    for (transition, ranges) in deleting.into_iter().zip(all_ranges) {
        if logs::count(&ranges) > 0 || ranges.len() < transition.topic.partitions.len() {
            transition.assess_records(cluster, &ranges, &mut effects).await;
        }
        if transition.change.is_stricter() {
            let is_tiered = is_true(transition.change.before.text(REMOTE));
            tightenings.push(Tightening {
                topic: transition.topic.clone(),
                ranges,
                after: transition.change.retention(),
                is_tiered,
            });
        }
    }
    let expiries = stored::forecast(cluster, &tightenings, now_ms()).await;
    change.expiring = expiries.iter().map(|expiry| logs::count(&expiry.deleted)).reduce(u64::saturating_add);
    let readers = match change.expiring {
        Some(1..) => Readers::read(cluster, &mut change.plan).await,
        _ => Readers::default(),
    };
    for (Tightening { topic, .. }, expiry) in tightenings.iter().zip(expiries) {
        let Some(forecast) = expiry.describe(&topic.name) else { continue };
        let readers = readers.of(&topic.name, &expiry.deleted);
        match expiry.is_loss() {
            true => effects.destroys(forecast + &readers::loss(&readers)),
            false => effects.warn(forecast),
        }
        change.readers.extend(readers);
    }
    change.plan.losses.extend(abridged(effects.losses));
    change.plan.warnings.extend(abridged(effects.warnings));
}

fn abridged(mut sentences: Vec<String>) -> Vec<String> {
    if sentences.len() > NAMED_MAX + 1 {
        let more = sentences.split_off(NAMED_MAX).len();
        sentences.push(format!("Other topics have {more} more such effects."));
    }
    sentences
}

fn is_true(value: Option<&str>) -> bool {
    value.is_some_and(model::is_true)
}

impl Change {
    /// Returns the new value of `key`, or the old one if the new one is not known.
    fn value(&self, key: &str) -> Option<&str> {
        self.after.get(key).and_then(Option::as_deref).or_else(|| self.before.text(key))
    }

    fn number(&self, key: &str) -> Option<i64> {
        self.value(key)?.trim().parse().ok()
    }

    fn retention(&self) -> Retention {
        Retention::from_settings(|key| self.value(key))
    }

    fn old_retention(&self) -> Retention {
        Retention::from_settings(|key| self.before.text(key))
    }

    /// Returns whether a retention limit is lower than before, or only now takes effect.
    fn is_stricter(&self) -> bool {
        let is_lower =
            |new: Option<i64>, old: Option<i64>| new.is_some_and(|new| old.is_none_or(|old| new < old));
        let new = self.retention();
        let old = self.old_retention();
        is_lower(new.ms, old.ms) || is_lower(new.bytes, old.bytes)
    }

    fn starts_compacting(&self) -> bool {
        self.retention().compacts && !self.old_retention().compacts
    }

    fn compacts_sooner(&self) -> bool {
        self.retention().compacts && self.number(COMPACTION_LAG) < self.before.number(COMPACTION_LAG)
    }

    fn deletes_remote(&self) -> bool {
        is_true(self.before.text(REMOTE)) && !is_true(self.value(REMOTE))
    }

    fn unknown_key(&self) -> Option<&str> {
        DELETING.into_iter().find(|key| self.after.get(*key).is_some_and(Option::is_none))
    }

    pub(super) fn may_delete(&self) -> bool {
        self.is_stricter()
            || self.starts_compacting()
            || self.compacts_sooner()
            || self.deletes_remote()
            || self.unknown_key().is_some()
    }
}

impl Transition {
    /// Adds the losses, other than by retention, of a topic that has records.
    async fn assess_records(&self, cluster: &Cluster, ranges: &Ranges, plan: &mut Plan) {
        let name = &self.topic.name;
        if let Some(key) = self.change.unknown_key() {
            plan.destroys(format!(
                "You may not read the brokers' default for {key}, which can delete records of topic {name}."
            ));
        }
        if self.change.starts_compacting() {
            plan.destroys(format!(
                "Compaction will keep only the latest record of each key among the {} of topic {name}. Records without a key \
                 will be deleted, and new ones refused.",
                records(logs::count(ranges))
            ));
        } else if self.change.compacts_sooner() {
            plan.destroys(format!(
                "Compaction will delete replaced records of topic {name} that {COMPACTION_LAG} keeps now."
            ));
        }
        if self.change.deletes_remote() {
            let partitions: Vec<_> = ranges.keys().map(|index| (name.to_string(), *index)).collect();
            let local_starts = logs::find(cluster, &partitions, OffsetSpec::EarliestLocal, BRIEFLY).await;
            let remote = ranges
                .iter()
                .zip(local_starts)
                .map(|((index, log), local)| (*index, log.start..local.unwrap_or(log.end)));
            plan.destroys(format!(
                "This deletes the remote segments of topic {name}, with {} that no broker has on its disk.",
                records(logs::count(&remote.collect()))
            ));
        }
    }

    fn assess_replication(&self, plan: &mut Plan) {
        let Topic { name, partitions, .. } = &self.topic;
        let leaderless = partitions.iter().filter(|it| it.leader.is_none()).count();
        if leaderless > 0 && is_true(self.change.value(UNCLEAN)) && !is_true(self.change.before.text(UNCLEAN))
        {
            plan.destroys(format!(
                "In {} of topic {name}, a replica that lacks acknowledged records can now become the leader, which loses them.",
                plural(leaderless, "offline partition")
            ));
        }
        let raised =
            self.change.number(MIN_ISR).filter(|min_isr| Some(*min_isr) > self.change.before.number(MIN_ISR));
        let Some(min_isr) = raised.and_then(|min_isr| usize::try_from(min_isr).ok()) else { return };
        // A broker caps min.insync.replicas at the number of replicas.
        let short = partitions.iter().filter(|it| it.isr.len() < min_isr.min(it.replicas.len())).count();
        if short > 0 {
            plan.warn(format!(
                "{} of topic {name} will refuse writes with acks=all until more replicas are in sync.",
                plural(short, "partition")
            ));
        } else if partitions.iter().any(|it| (2..=min_isr).contains(&it.replicas.len())) {
            plan.warn(format!(
                "Restarting one broker will stop the producers of topic {name} that use acks=all."
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transition(before: &[(&str, &str)], key: &str, new: Option<&str>) -> Change {
        Change { before: Settings::with(before), after: [(key.to_owned(), new.map(str::to_owned))].into() }
    }

    #[test]
    fn retention_is_assessed_when_it_is_lowered_or_begins_to_apply() {
        for (policy, old, key, new, expected) in [
            ("delete", "100", "retention.ms", "50", true),
            ("delete", "-1", "retention.ms", "500", true),
            ("delete", "100", "retention.ms", "200", false),
            ("delete", "100", "retention.ms", "-1", false),
            ("delete", "100", "retention.bytes", "0", true),
            ("compact", "100", "retention.ms", "50", false),
            ("compact", "100", POLICY, "compact, delete", true),
            ("delete", "100", "segment.ms", "50", false),
        ] {
            let transition = transition(&[(POLICY, policy), ("retention.ms", old)], key, Some(new));
            assert_eq!(transition.is_stricter(), expected, "{policy} {old} {key}={new}");
        }
    }

    #[test]
    fn compaction_remote_storage_and_unknown_defaults_can_delete() {
        for (policy, key, new, expected) in [
            ("delete", POLICY, Some("compact"), true),
            ("delete", "retention.ms", None, true),
            ("delete", REMOTE, Some("false"), true),
            ("delete", COMPACTION_LAG, Some("0"), false),
            ("compact", COMPACTION_LAG, Some("0"), true),
            ("delete", "segment.ms", None, false),
        ] {
            let before = [(POLICY, policy), (REMOTE, "true"), (COMPACTION_LAG, "9")];
            assert_eq!(transition(&before, key, new).may_delete(), expected, "{policy} {key}");
        }
    }
}
