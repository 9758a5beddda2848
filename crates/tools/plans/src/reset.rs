//! Resets a group's offsets.

use std::collections::HashMap;
use std::ops::Range;

use client::admin::Wait;
use client::admin::groups::{self, GroupOffset};
use client::admin::offsets::OffsetSpec;
use client::text::plural;
use client::{ClientError, Cluster};
use model::ErrorCode;

use crate::groups::{Group, is_not_found};
use crate::timing::briefly;
use crate::words::records;
use crate::{Operation, Permission, Plan, logs, permission};

/// Shorter names are too often alike by chance.
const TYPO_CHARACTERS_MIN: usize = 4;
/// In names of this length, two wrong characters count as a typo too.
const TWO_TYPOS_CHARACTERS_MIN: usize = 12;

#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    pub group: &'a str,
    /// If empty, all partitions in which the group, or the one that it copies, has offsets.
    pub partitions: &'a [(String, i32)],
    pub to: To<'a>,
    /// Whether the user has said that the group is a new one.
    pub is_new: bool,
    /// How long to wait for the leaders.
    pub wait: Wait,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum To<'a> {
    Start,
    /// This many offsets before the end.
    BeforeEnd(i64),
    Offset(i64),
    /// The first record at or after this time, in milliseconds since the epoch.
    Time(i64),
    /// Forward by this many offsets, or backward if negative.
    Shift(i64),
    /// The offsets of this group.
    Group(&'a str),
}

#[derive(Debug)]
pub struct Reset {
    pub plan: Plan,
    pub steps: Vec<Step>,
    /// The partitions that have no step, because their offsets are unavailable.
    pub unavailable: Vec<((String, i32), ClientError)>,
    pub creates_group: bool,
}

/// The change to one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub topic: String,
    pub partition: i32,
    /// The current offset, or `None` if the group has not committed one.
    pub from: Option<i64>,
    pub to: i64,
    /// The group's lag afterwards.
    pub lag: i64,
}

pub async fn plan(cluster: &Cluster, request: Request<'_>) -> Result<Reset, ClientError> {
    let Request { group, to, wait, .. } = request;
    let mut plan = Plan::new(format!("reset the offsets of group {group}"));
    let creates_group = !Box::pin(check_group(cluster, group, &mut plan)).await?;
    if creates_group && !request.is_new {
        if !matches!(to, To::Group(_)) {
            check_spelling(cluster, group, &mut plan).await;
        }
        plan.destroys(format!("Group {group} does not exist, and is created."));
    }
    let committed = groups::offsets(cluster, group).await?;
    let source =
        if let To::Group(other) = to { groups::offsets(cluster, other).await? } else { committed.clone() };
    let mut partitions = request.partitions.to_vec();
    if partitions.is_empty() {
        partitions.extend(source.iter().map(|found| (found.topic.clone(), found.partition)));
    } else if matches!(to, To::Group(_)) {
        partitions.retain(|key| offset_in(&source, key).is_some());
    }
    partitions.sort();
    partitions.dedup();
    let mut topics: Vec<&str> = partitions.iter().map(|(topic, _)| &**topic).collect();
    topics.dedup();
    if let Some(topic) = permission::denied_topics(cluster, Operation::Read, &topics).await.first() {
        plan.refusal.get_or_insert(Permission::Topic(Operation::Read, topic).denied());
    }
    let logs = logs::bounds(cluster, &partitions, wait).await;
    let mut timed = match to {
        To::Time(ms) => logs::find(cluster, &partitions, OffsetSpec::At(ms), wait).await.into_iter(),
        _ => Vec::new().into_iter(),
    };
    let mut reset = Reset { plan, steps: Vec::new(), unavailable: Vec::new(), creates_group };
    for (key, log) in partitions.into_iter().zip(logs) {
        let found = timed.next().transpose().map(|timed| timed.or_else(|| offset_in(&source, &key)));
        match (log, found) {
            (Ok(log), Ok(found)) => reset.add(offset_in(&committed, &key), key, to, &log, found),
            (Err(error), _) | (_, Err(error)) => reset.unavailable.push((key, error)),
        }
    }
    reset.describe(group);
    Ok(reset)
}

/// Commits the steps, and reads the offsets back. Returns a result for each step.
pub async fn apply(
    cluster: &Cluster,
    group: &str,
    steps: &[Step],
) -> Result<Vec<Result<(), ClientError>>, ClientError> {
    let offsets: Vec<_> = steps.iter().map(|step| (step.topic.clone(), step.partition, step.to)).collect();
    let mut answers: HashMap<_, _> = groups::commit(cluster, group, &offsets).await?.into_iter().collect();
    let committed = groups::offsets(cluster, group).await?;
    let result = |step: &Step| {
        let name = format!("{}-{}", step.topic, step.partition);
        answers.remove(&name).transpose()?;
        match groups::find_offset(&committed, &step.topic, step.partition) {
            Some(found) if found.offset == step.to => Ok(()),
            _ => Err(ClientError::Invalid(format!(
                "another client has changed the offset of {name} since the reset"
            ))),
        }
    };
    Ok(steps.iter().map(result).collect())
}

/// Refuses a reset that the coordinator would refuse. Returns whether the group exists.
pub async fn check_group(cluster: &Cluster, id: &str, plan: &mut Plan) -> Result<bool, ClientError> {
    plan.require(cluster, Permission::Group(Operation::Read, id)).await;
    match Group::find(cluster, &[id]).await.pop() {
        Some(Ok(group)) if group.is_share => {
            plan.refuse(
                ErrorCode::GroupIdNotFound,
                format!("{id} is a share group; move it with `ottla share seek`"),
            );
        }
        Some(Ok(group)) => group.require_unused(id, plan),
        Some(Err(error)) if !is_not_found(&error) => return Err(error),
        _ => return Ok(false),
    }
    Ok(true)
}

/// Refuses to create a group whose name is a misspelling of an existing one.
async fn check_spelling(cluster: &Cluster, id: &str, plan: &mut Plan) {
    let listed =
        plan.detail("the other groups' names", briefly(groups::list(cluster, &[])).await).unwrap_or_default();
    if let Some(near) = listed.iter().find(|group| is_typo(id, &group.group_id)) {
        let message =
            format!("group {id} does not exist; did you mean {}? To create it, pass --create", near.group_id);
        plan.refuse(ErrorCode::GroupIdNotFound, message);
    }
}

/// Names that differ only in their digits, such as `billing-1` and `billing-2`, are a series.
fn is_typo(name: &str, existing: &str) -> bool {
    let letters = |text: &str| text.replace(|character: char| character.is_ascii_digit(), "");
    let allowed = match existing.chars().count() {
        ..TYPO_CHARACTERS_MIN => 0,
        TYPO_CHARACTERS_MIN..TWO_TYPOS_CHARACTERS_MIN => 1,
        _ => 2,
    };
    letters(name) != letters(existing)
        && strsim::osa_distance(&name.to_lowercase(), &existing.to_lowercase()) <= allowed
}

fn offset_in(offsets: &[GroupOffset], (topic, index): &(String, i32)) -> Option<i64> {
    groups::find_offset(offsets, topic, *index).map(|found| found.offset)
}

/// Returns the new offset within the log. `found` is the result of the lookup by time, or the offset to shift or copy.
fn target(to: To<'_>, log: &Range<i64>, found: Option<i64>) -> i64 {
    let wanted = match to {
        To::Start => log.start,
        To::BeforeEnd(count) => log.end.saturating_sub(count),
        To::Offset(offset) => offset,
        To::Time(_) => found.filter(|offset| *offset >= 0).unwrap_or(log.end),
        To::Shift(by) => found.unwrap_or(log.start).saturating_add(by),
        To::Group(_) => found.unwrap_or(log.start),
    };
    wanted.clamp(log.start, log.end)
}

impl Reset {
    fn add(
        &mut self,
        from: Option<i64>,
        (topic, partition): (String, i32),
        to: To<'_>,
        log: &Range<i64>,
        found: Option<i64>,
    ) {
        // A timestamp that is mistaken for an offset would skip everything.
        if let To::Offset(offset) = to
            && offset > log.end
        {
            let message =
                format!("offset {offset} is beyond the end of {topic}-{partition}, which is at {}", log.end);
            self.plan.refuse(ErrorCode::OffsetOutOfRange, message);
        }
        let to = target(to, log, found);
        self.steps.push(Step { topic, partition, from, to, lag: log.end - to });
    }

    fn describe(&mut self, group: &str) {
        let shifts = || self.steps.iter().filter_map(|step| Some(step.to.saturating_sub(step.from?)));
        let skipped: u64 = shifts().map(|by| by.max(0).unsigned_abs()).sum();
        let repeated: u64 = shifts().map(|by| by.min(0).unsigned_abs()).sum();
        let new = self.steps.iter().filter(|step| step.from.is_none()).count();
        let effects = [
            (skipped > 0).then(|| format!("skips {}", records(skipped))),
            (repeated > 0).then(|| format!("reads {} again", records(repeated))),
            (new > 0 && !self.creates_group)
                .then(|| format!("gets its first offset in {}", plural(new, "partition"))),
        ];
        let effects: Vec<String> = effects.into_iter().flatten().collect();
        if !effects.is_empty() {
            self.plan.destroys(format!("Group {group} {}.", effects.join(", and ")));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reset_stays_within_the_log() {
        for (to, found, offset) in [
            (To::Start, 40, 10),
            (To::BeforeEnd(0), 40, 50),
            (To::BeforeEnd(99), 40, 10),
            (To::Offset(3), 40, 10),
            (To::Shift(-5), 40, 35),
            (To::Shift(i64::MAX), 40, 50),
            (To::Time(5), 33, 33),
            (To::Time(9), -1, 50),
            (To::Group("other"), 70, 50),
        ] {
            assert_eq!(target(to, &(10..50), Some(found)), offset, "{to:?}");
        }
    }

    #[test]
    fn a_typo_is_told_from_a_new_name() {
        for name in ["biling", "billnig", "Billing", "billings"] {
            assert!(is_typo(name, "billing"), "{name}");
        }
        for (name, existing) in
            [("billing-2", "billing-1"), ("billing-v2", "billing"), ("b", "a"), ("shipping", "billing")]
        {
            assert!(!is_typo(name, existing), "{name}");
        }
    }
}
