//! Health checks of share groups.

use std::collections::BTreeMap;
use std::sync::Arc;

use diagnosis::jobs::{Counts, FailedCounts};
use findings::{Finding, checks};
use model::shell;
use node::failures::RECENT;
use tokio::time::Instant;

use crate::Share;
use crate::share_group_states::key;
use crate::share_partitions::{Problem, ShareSettings, Statement};

/// Returns the statements of all accounts and of the partitions with failed jobs, without the problems of muted groups.
pub(crate) fn statements(service: &Share) -> Vec<Statement> {
    let mut statements = service.partitions.accounts.statements(Instant::now());
    let image = service.node.image();
    let reports = service.partitions.survey.reports(&image, service.node.node_id);
    statements.extend(reports.into_iter().filter_map(|report| {
        let (topic_id, partition) = report.partition();
        let FailedCounts { waiting: count, is_approximate, .. } = report.counts;
        Some(Statement {
            problems: vec![Problem::FailedJobs { count, is_approximate, last_offset: report.last_held? }],
            key: key(&report.group_id.into(), topic_id, partition),
            topic: Arc::clone(&image.topic_by_id(topic_id)?.name),
            counts: Counts::default(),
            deleted_end: 0,
            discarded_offsets: Vec::new(),
        })
    }));
    for statement in statements.iter_mut().filter(|it| !it.problems.is_empty()) {
        if ShareSettings::of(&service.node.live, &statement.key.group_id).is_muted {
            statement.problems.clear();
        }
    }
    statements
}

/// Returns one finding for each group and kind of problem, about the first partition that has it.
pub(crate) fn job_findings(service: &Share) -> Vec<Finding> {
    let mut findings = BTreeMap::new();
    for statement in statements(service) {
        for problem in &statement.problems {
            let finding = job_finding(&statement, problem);
            findings.entry((finding.subject.clone(), finding.check.clone())).or_insert((finding, 0)).1 += 1;
        }
    }
    let with_others = |(mut finding, partitions): (Finding, usize)| {
        if partitions > 1 {
            let (others, node) = (partitions - 1, service.node.node_id);
            finding
                .message
                .push_str(&format!(". The same holds for {others} more of the partitions on broker {node}"));
        }
        finding
    };
    findings.into_values().map(with_others).collect()
}

fn job_finding(statement: &Statement, problem: &Problem) -> Finding {
    let (group, partition) =
        (&statement.key.group_id, format!("{}-{}", statement.topic, statement.key.partition));
    let (check, predicate) = match problem {
        Problem::FailedJobs { count, is_approximate, .. } => {
            let limit = if *is_approximate { "up to " } else { "" };
            let jobs = if *count == 1 { "job" } else { "jobs" };
            let show = shell::with_operand(
                "ottla consume",
                &statement.topic,
                &format!(" --failed={}", shell::quote(group)),
            );
            (
                checks::JOBS_DISCARDED,
                format!("has {limit}{count} failed {jobs} in {partition}, which `{show}` shows"),
            )
        }
        Problem::LocksExpire { worker } => (
            checks::JOB_LOCKS_EXPIRE,
            format!("has locks that keep expiring in {partition}. The last one was held by client {worker}"),
        ),
        Problem::WindowFull(blockage) => {
            let (offset, unfinished) = (blockage.offset.0, blockage.unfinished);
            let holder = match blockage.same_key {
                Some(count) => {
                    format!("{count} of its {unfinished} unfinished jobs have the key of offset {offset}")
                }
                None => format!("The oldest of its unfinished jobs ({unfinished}) is at offset {offset}"),
            };
            (checks::QUEUE_WINDOW_FULL, format!("has a full window in {partition}. {holder}"))
        }
    };
    check.finding(format!("group {group}"), format!("Share group {group} {predicate}")).with("GROUP", group)
}

pub(crate) fn dead_letter_findings(service: &Share) -> Vec<Finding> {
    let mut findings = Vec::new();
    for status in service.dead_letters.status() {
        let (group, subject) = (&status.group_id, format!("group {}", status.group_id));
        if let Some(problem) = &status.problem {
            let message = format!("Share group {group} cannot write dead letters: {problem}");
            findings.push(checks::DEAD_LETTER_TOPIC.finding(&subject, message));
        }
        if status.since_last_drop.is_some_and(|age| age < RECENT) {
            let (dropped, node) = (status.dropped, service.node.node_id);
            let message =
                format!("Share group {group} has dropped dead letters on broker {node} ({dropped})");
            findings.push(checks::DEAD_LETTERS_DROPPED.finding(&subject, message));
        }
    }
    findings
}
