//! `ottla mirror promote` and `failover`. Both continue in the cluster if the command is interrupted.

use std::collections::BTreeSet;
use std::time::Duration;

use client::admin::mirrors::{Action, MirrorReport, TopicReport};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{PromoteArgs, TopicsArgs, connection_of, describe, summary};
use crate::common::Session;
use crate::ui::{Failure, Outcome, Progress};
use crate::words::{count, plural};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long the leaders may take to end their copies.
const STOP_TIME: Duration = Duration::from_secs(60);

pub(super) async fn promote(session: &Session, args: &PromoteArgs) -> Result<Outcome, Failure> {
    let reverse = match (&args.reverse_config, &args.reverse_from) {
        _ if !args.reverse => None,
        (Some(config), from) => {
            Some(connection_of(&*session.common.connect_to(from.as_deref(), Some(config))?)?)
        }
        (None, from) => {
            let mut own = connection_of(&session.cluster)?;
            own.0.extend(from.clone().map(|from| ("bootstrap.servers".to_owned(), from)));
            Some(own)
        }
    };
    let timeout_ms = u64::try_from(args.wait.as_millis()).unwrap_or(u64::MAX);
    let topics = args.topics.send(session, Action::Promote { timeout_ms, reverse }).await?;
    if session.common.dry_run || topics.is_empty() {
        return Ok(summary(&args.topics, &topics, ("promoted", "promote")));
    }
    await_writable(session, &args.topics.mirror, &topics, args.wait.saturating_add(STOP_TIME)).await
}

pub(super) async fn failover(session: &Session, args: &TopicsArgs) -> Result<Outcome, Failure> {
    session.confirm_destructive(
        "Stop copying for good? Records that have not been copied stay in the source.",
    )?;
    let topics = args.send(session, Action::Failover).await?;
    if session.common.dry_run || topics.is_empty() {
        return Ok(summary(args, &topics, ("failed over", "fail over")));
    }
    await_writable(session, &args.mirror, &topics, STOP_TIME).await
}

async fn await_writable(
    session: &Session,
    mirror: &str,
    topics: &[String],
    limit: Duration,
) -> Result<Outcome, Failure> {
    let (started, mut progress) = (Instant::now(), Progress::new(session.common.quiet));
    let topics: BTreeSet<&str> = topics.iter().map(String::as_str).collect();
    loop {
        let is_late = started.elapsed() > limit;
        match describe::report(session, mirror).await {
            Ok(mut report) => {
                report.topics.retain(|topic| topics.contains(&*topic.name));
                let waiting =
                    report.topics.iter().filter(|it| !it.is_writable && it.promotion_error.is_none()).count();
                if waiting == 0 || is_late {
                    progress.clear();
                    return Ok(result(&report));
                }
                progress.line(&format!("waiting for {}", plural(waiting, "topic")));
            }
            Err(failure) if is_late => return Err(failure),
            Err(_) => {}
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn result(report: &MirrorReport) -> Outcome {
    let (mut outcome, mut reasons) = (Outcome::default(), BTreeSet::new());
    for topic in &report.topics {
        if topic.is_writable {
            let item = json!({ "topic": topic.name, "aborted_transactions": topic.aborted_transactions, "uncopied": topic.uncopied });
            outcome.done(&writable(topic), item);
        } else if let Some(reason) = &topic.promotion_error {
            reasons.insert(format!("the promotion has timed out, and mirroring continues: {reason}"));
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
