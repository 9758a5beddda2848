//! `ottla mirror promote` and `failover`. Both continue in the cluster if the command is interrupted.

use std::collections::BTreeSet;
use std::time::Duration;

use client::admin::mirrors::{Action, Connection, MirrorReport, TopicReport};
use plans::Plan;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use super::{PromoteArgs, TopicsArgs, connection_of, describe, summary};
use crate::common::Session;
use crate::ui::{Failure, Outcome, Progress};
use crate::words::{count, plural, span};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a failover waits for the mirror's state. A broker that does not respond delays that by five seconds.
const REPORT_TIME: Duration = Duration::from_secs(8);
/// How long the leaders may take to end their copies.
const STOP_TIME: Duration = Duration::from_secs(60);

pub(super) async fn promote(session: &Session, args: &PromoteArgs) -> Result<Outcome, Failure> {
    let reverse = args.reverse.then(|| reverse_connection(session, args)).transpose()?;
    let timeout_ms = u64::try_from(args.wait.as_millis()).unwrap_or(u64::MAX);
    let topics = args.topics.send(session, Action::Promote { timeout_ms, reverse }).await?;
    if session.common.dry_run || topics.is_empty() {
        return Ok(summary(&args.topics, &topics, ("promoted", "promote")));
    }
    // Topics that are new in the source join the promotion of a whole mirror.
    let is_whole = args.topics.patterns.is_empty();
    let (mut outcome, report) =
        await_writable(session, &args.topics.mirror, &topics, is_whole, args.wait.saturating_add(STOP_TIME))
            .await?;
    let excluded = report.topics.iter().filter(|topic| is_whole && topic.state == "excluded");
    let excluded = excluded.map(|topic| format!("topic {} is excluded, and stays read-only", topic.name));
    for problem in excluded.chain(report.problems) {
        outcome.note(&format!("warning: {problem}"));
    }
    Ok(outcome)
}

/// Returns the settings that the source stores to connect to this cluster. They never have the command's own credentials.
fn reverse_connection(session: &Session, args: &PromoteArgs) -> Result<Connection, Failure> {
    if let Some(config) = &args.reverse_config {
        return connection_of(&*session.common.connect_to(args.reverse_from.as_deref(), Some(config))?);
    }
    let has_login = session.cluster.options().security.login.is_some();
    let own = (!has_login).then(|| connection_of(&session.cluster)).transpose()?;
    let mut own = own.filter(|own| !own.has_credentials()).ok_or_else(|| {
        Failure::usage(
            "the source would store your own credentials to mirror the topics back; give it a user of its own with --reverse-config FILE"
                .to_owned(),
        )
    })?;
    own.0.extend(args.reverse_from.clone().map(|from| ("bootstrap.servers".to_owned(), from)));
    Ok(own)
}

pub(super) async fn failover(session: &Session, args: &TopicsArgs) -> Result<Outcome, Failure> {
    // Afterwards, the report no longer says which topics the recovery point has left out. Nothing may keep a failover from starting.
    let before =
        timeout(REPORT_TIME, describe::report(session, &args.mirror)).await.ok().and_then(Result::ok);
    let topics = args
        .send_approved(session, Action::Failover, |topics| plan_failover(before.as_ref(), topics))
        .await?;
    if session.common.dry_run || topics.is_empty() {
        return Ok(summary(args, &topics, ("failed over", "fail over")));
    }
    let takes_new = false;
    Ok(await_writable(session, &args.mirror, &topics, takes_new, STOP_TIME).await?.0)
}

/// Describes what a failover of `topics` leaves behind.
fn plan_failover(report: Option<&MirrorReport>, topics: &[String]) -> Plan {
    let mut plan = Plan::new(format!("fail over {}", plural(topics.len(), "topic")));
    let Some(report) = report else {
        plan.destroys(
            "The recovery point could not be read, so any records and group offsets may be missing.",
        );
        return plan;
    };
    if let Some(age_ms) = report.recovery_point_age_ms {
        let age = span(age_ms / 1000);
        plan.destroys(format!(
            "The recovery point is {age} old. Later records and group offsets may be missing."
        ));
        let topics: BTreeSet<&str> = topics.iter().map(String::as_str).collect();
        for it in report.topics.iter().filter(|it| topics.contains(&*it.name) && !it.is_in_recovery_point) {
            plan.warn(format!("the recovery point leaves out topic {} ({})", it.name, it.state));
        }
    } else {
        plan.destroys("There is no recovery point, so any records and group offsets may be missing.");
    }
    plan.warnings.extend_from_slice(&report.problems);
    plan
}

/// Returns the outcome for `topics`, and the last report. With `takes_new`, it also waits for topics that join their promotion.
async fn await_writable(
    session: &Session,
    mirror: &str,
    topics: &[String],
    takes_new: bool,
    limit: Duration,
) -> Result<(Outcome, MirrorReport), Failure> {
    let (started, mut progress) = (Instant::now(), Progress::new(session.common.quiet));
    let mut topics: BTreeSet<String> = topics.iter().cloned().collect();
    loop {
        let is_late = started.elapsed() > limit;
        match describe::report(session, mirror).await {
            Ok(report) => {
                let new = report.topics.iter().filter(|it| takes_new && it.state == "promoting");
                topics.extend(new.map(|it| it.name.clone()));
                let own: Vec<&TopicReport> =
                    report.topics.iter().filter(|it| topics.contains(&it.name)).collect();
                // The error of an earlier promotion stays after a failover.
                let has_given_up = |it: &TopicReport| it.promotion_error.is_some() && it.state != "stopping";
                let waiting = own.iter().filter(|it| !it.is_writable && !has_given_up(it)).count();
                if waiting == 0 || is_late {
                    progress.clear();
                    return Ok((result(&own, report.recovery_point_age_ms), report));
                }
                progress.line(&format!("waiting for {}", plural(waiting, "topic")));
            }
            Err(failure) if is_late => return Err(failure),
            Err(_) => {}
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn result(topics: &[&TopicReport], recovery_point_age_ms: Option<u64>) -> Outcome {
    let (mut outcome, mut reasons) = (Outcome::default(), BTreeSet::new());
    for topic in topics {
        if topic.is_writable {
            let item = json!({
                "topic": topic.name, "aborted_transactions": topic.aborted_transactions, "uncopied": topic.uncopied,
                "recovery_point_age_ms": recovery_point_age_ms,
            });
            outcome.done(&writable(topic), item);
        } else if let Some(reason) = topic.promotion_error.as_ref().filter(|_| topic.state != "stopping") {
            reasons.insert(format!("the promotion was abandoned, and mirroring continues: {reason}"));
        } else {
            let error = topic
                .errors
                .first()
                .map_or("a partition has no leader, or too few replicas in sync", String::as_str);
            reasons
                .insert(format!("{} is not writable yet, and the cluster keeps trying: {error}", topic.name));
        }
    }
    for reason in reasons {
        outcome.fail(Failure::new("REQUEST_TIMED_OUT", reason));
    }
    outcome
}

fn writable(topic: &TopicReport) -> String {
    let mut parts = vec![format!("{} is writable", topic.name)];
    if topic.aborted_transactions > 0 {
        parts.push(format!("{} aborted", plural(topic.aborted_transactions, "open transaction")));
    }
    match topic.uncopied {
        ..=0 => {}
        1 => parts.push("at least 1 record was not copied".to_owned()),
        more => parts.push(format!("at least {} records were not copied", count(more.unsigned_abs()))),
    }
    parts.join("; ")
}
