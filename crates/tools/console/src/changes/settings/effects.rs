//! The effects of new settings on a topic's records and producers.

use std::collections::BTreeMap;

use client::text::plural;
use serde_json::{Value, json};

use crate::changes::preview::Preview;
use crate::changes::target::{Ranges, Settings, Target, has_policy, records};

const POLICY: &str = "cleanup.policy";

/// The new effective values of the changed keys. `None` is a value that is not known.
pub(super) type After<'a> = BTreeMap<&'a str, Option<String>>;

#[derive(Clone, Copy, Debug)]
struct Transition<'a> {
    before: &'a Settings,
    after: &'a After<'a>,
}

/// Adds warnings to the preview. Returns the data that retention would delete at once, or null if no limit becomes stricter.
pub(super) async fn assess(
    target: &Target<'_>,
    before: &Settings,
    after: &After<'_>,
    preview: &mut Preview,
) -> Value {
    let transition = Transition { before, after };
    let losses = transition.losses();
    let mut is_destructive = !losses.is_empty();
    preview.warnings.extend(losses);
    if let Some(Some(min_isr)) = after.get("min.insync.replicas") {
        let min_isr: usize = min_isr.parse().unwrap_or_default();
        // A broker caps min.insync.replicas at the number of replicas.
        let count =
            target.partitions.values().filter(|p| p.isr.len() < min_isr.min(p.replicas.len())).count();
        let has_no_spare =
            target.partitions.values().any(|p| p.replicas.len() > 1 && p.replicas.len() <= min_isr);
        if count > 0 {
            preview.warnings.push(format!(
                "{} will refuse writes with acks=all until more replicas are in sync.",
                plural(count, "partition")
            ));
        } else if has_no_spare {
            preview
                .warnings
                .push("Restarting one broker will stop the producers that use acks=all.".to_owned());
        }
    }
    let (age_ms, bytes) = (transition.stricter("retention.ms"), transition.stricter("retention.bytes"));
    let mut expiring = json!({});
    if let Some(age_ms) = age_ms {
        let ranges = target.ranges(&mut preview.missing).await;
        let kept_from =
            target.offsets(target.user.now().saturating_sub(age_ms).max(0), &mut preview.missing).await;
        let expired = expired(&ranges, &kept_from);
        is_destructive |= records(&expired) > 0;
        expiring["records"] = records(&expired).into();
        expiring["groups"] = target.readers(&expired, &mut preview.missing).await.into();
    }
    if let Some(limit) = bytes {
        let sizes = Target::partition_sizes(&target.log_dirs(&mut preview.missing).await);
        let excess: i64 = sizes.values().map(|size| (size - limit).max(0)).sum();
        is_destructive |= excess > 0;
        expiring["bytes"] = (!sizes.is_empty()).then_some(excess).into();
    }
    let is_stricter = age_ms.or(bytes).is_some();
    is_destructive |= is_stricter && !preview.missing.is_empty();
    preview.confirm = is_destructive.then(|| target.name.to_owned());
    if is_stricter { expiring } else { Value::Null }
}

/// Returns the ranges before `kept_from`, where −1 means that no record is recent enough.
fn expired(ranges: &Ranges, kept_from: &BTreeMap<i32, i64>) -> Ranges {
    let range = |(index, (start, end)): (&i32, &(i64, i64))| {
        let kept = *kept_from.get(index)?;
        Some((*index, (*start, if kept < 0 { *end } else { kept })))
    };
    ranges.iter().filter_map(range).collect()
}

impl Transition<'_> {
    fn new_value(&self, key: &str) -> Option<&str> {
        self.after.get(key).map_or_else(|| self.before.text(key), Option::as_deref)
    }

    fn gains_policy(&self, policy: &str) -> bool {
        has_policy(self.new_value(POLICY), policy) && !has_policy(self.before.text(POLICY), policy)
    }

    fn enables(&self, key: &str) -> bool {
        self.new_value(key).is_some_and(|value| value.eq_ignore_ascii_case("true"))
            && self.before.text(key) != Some("true")
    }

    /// Returns the new value of a retention limit if it is lower than before, or only now takes effect.
    fn stricter(&self, key: &str) -> Option<i64> {
        let limit = self.new_value(key)?.parse::<i64>().ok().filter(|limit| *limit >= 0)?;
        let is_lower = self.before.number(key).is_none_or(|old| old < 0 || limit < old);
        (has_policy(self.new_value(POLICY), "delete") && (is_lower || self.gains_policy("delete")))
            .then_some(limit)
    }

    /// Returns warnings about the losses that cannot be counted in advance.
    fn losses(&self) -> Vec<String> {
        let is_unknown = |key: &str| self.after.get(key).is_some_and(Option::is_none);
        let deletes_remote = self.before.text("remote.storage.enable") == Some("true")
            && self
                .new_value("remote.storage.enable")
                .is_none_or(|value| value.eq_ignore_ascii_case("false"));
        let losses = [
            (
                self.gains_policy("compact"),
                "Compaction will delete all but the latest record of each key, and records without a key will be refused.",
            ),
            (deletes_remote, "The records that are only in remote storage will be deleted."),
            (
                self.enables("unclean.leader.election.enable"),
                "A replica that lacks acknowledged records can become the leader, which loses them.",
            ),
            (
                ["retention.ms", "retention.bytes", POLICY].into_iter().any(is_unknown),
                "The brokers' default is not known, and may delete records that are kept now.",
            ),
        ];
        losses.into_iter().filter(|(applies, _)| *applies).map(|(_, warning)| warning.to_owned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::settings;
    use super::*;

    #[test]
    fn retention_is_assessed_when_it_is_lowered_or_begins_to_apply() {
        for (policy, old, key, new, expected) in [
            ("delete", "100", "retention.ms", "50", Some(50)),
            ("delete", "-1", "retention.ms", "500", Some(500)),
            ("delete", "100", "retention.ms", "200", None),
            ("delete", "100", "retention.ms", "-1", None),
            ("compact", "100", "retention.ms", "50", None),
            ("compact", "100", POLICY, "compact, delete", Some(100)),
            ("delete", "100", "segment.ms", "50", None),
        ] {
            let before = settings(&[(POLICY, policy), ("retention.ms", old)]);
            let after = After::from([(key, Some(new.to_owned()))]);
            let transition = Transition { before: &before, after: &after };
            assert_eq!(transition.stricter("retention.ms"), expected, "{policy} {old} {key}={new}");
        }
    }

    #[test]
    fn compaction_and_unknown_defaults_count_as_losses() {
        let before = settings(&[(POLICY, "delete"), ("remote.storage.enable", "true")]);
        for (key, new, count) in [
            (POLICY, Some("compact"), 1),
            ("retention.ms", None, 1),
            ("remote.storage.enable", Some("false"), 1),
            ("unclean.leader.election.enable", Some("TRUE"), 1),
            ("segment.ms", None, 0),
        ] {
            let after = After::from([(key, new.map(str::to_owned))]);
            assert_eq!(Transition { before: &before, after: &after }.losses().len(), count, "{key}");
        }
    }

    #[test]
    fn a_partition_without_recent_records_expires_entirely() {
        let ranges = Ranges::from([(0, (2, 10)), (1, (0, 5)), (2, (0, 9))]);
        assert_eq!(records(&expired(&ranges, &BTreeMap::from([(0, 6), (1, -1)]))), 9);
    }
}
