//! `ottla mirror`: keeps a live copy of another cluster in this one. The brokers do the work; these verbs only steer it.

mod describe;
mod stop;
mod verify;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::admin::mirrors::{self, Action, Change, Connection, Verify};
use plans::Plan;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Failure, Outcome};
use super::words::{parse_assignment, parse_span, plural};

const CREATE_HELP: &str = "Examples:\n  ottla mirror create main --from east:9092 --from-config east.properties\n  \
     ottla mirror create main --from east:9092 'topics=orders.*' copy=schemas\n\n\
     Settings: topics, topics.exclude, groups, groups.exclude, copy, prefix, sync.ms, bytes.per.second";

#[derive(Subcommand, Debug)]
pub(crate) enum MirrorVerb {
    /// Start copying another cluster into this one
    #[command(after_help = CREATE_HELP)]
    Create(CreateArgs),
    /// List mirrors
    #[command(visible_alias = "ls")]
    List(ListArgs),
    /// Show a mirror's topics, lag and recovery point
    Describe(TopicsArgs),
    /// Change a mirror's settings, or its source's address and credentials
    Set(SetArgs),
    /// Stop copying for a while
    Pause(TopicsArgs),
    /// Continue copying
    Resume(TopicsArgs),
    /// Accept producers here, and send their records to the source
    Forward(ForwardArgs),
    /// Make topics writable once they have caught up
    Promote(PromoteArgs),
    /// Make topics writable without contacting the source
    Failover(TopicsArgs),
    /// Undo a failover: mirror the same source again, and set aside what was written here
    Revert(TopicsArgs),
    /// Copy failed partitions again from the last common offset
    Resync(TopicsArgs),
    /// Compare records, offsets, settings and ACLs with the source
    Verify(TopicsArgs),
    /// Delete a mirror whose topics have all been promoted, failed over or deleted
    #[command(visible_alias = "rm")]
    Delete(NameArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    mirror: String,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct TopicsArgs {
    mirror: String,
    /// Only topics whose whole name matches one of these regular expressions
    #[arg(value_name = "PATTERN")]
    patterns: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    mirror: String,
    /// An empty value restores the default
    #[arg(value_name = "KEY=VALUE", value_parser = parse_assignment)]
    settings: Vec<(String, String)>,
    /// Bootstrap brokers of the source cluster
    #[arg(long, value_name = "HOST:PORT,…")]
    from: Option<String>,
    /// A client.properties file for the source cluster
    #[arg(long, value_name = "FILE")]
    from_config: Option<PathBuf>,
    /// The connection profile of the source cluster
    #[arg(long, value_name = "NAME", conflicts_with = "from_config", value_parser = crate::saved_profiles::parse_file)]
    from_profile: Option<PathBuf>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[command(flatten)]
    mirror: SetArgs,
    /// Turn the topics that the source has taken over from this cluster into mirror topics
    #[arg(long)]
    failback: bool,
}

#[derive(Args, Debug)]
pub(crate) struct ForwardArgs {
    #[command(flatten)]
    topics: TopicsArgs,
    /// Refuse producers again
    #[arg(long)]
    off: bool,
}

#[derive(Args, Debug)]
pub(crate) struct PromoteArgs {
    #[command(flatten)]
    topics: TopicsArgs,
    /// Give up after this long, and continue mirroring
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = parse_span)]
    wait: Duration,
    /// Make the topics read-only in the source, which must be Ottla, and mirror them back
    #[arg(long)]
    reverse: bool,
    /// The address under which the source reaches this cluster [default: that of --reverse-config, or without it this command's]
    #[arg(long, value_name = "HOST:PORT,…", requires = "reverse")]
    reverse_from: Option<String>,
    /// A client.properties file with which the source connects to this cluster. The source stores it. Required if this command uses credentials
    #[arg(long, value_name = "FILE", requires = "reverse")]
    reverse_config: Option<PathBuf>,
}

pub(crate) fn run(verb: MirrorVerb) -> ExitCode {
    let simple = |command, args: &TopicsArgs, action: Action, wording| {
        args.common.clone().run(command, async |session| {
            Ok(summary(args, &args.send(session, action.clone()).await?, wording))
        })
    };
    match verb {
        MirrorVerb::Create(args) => {
            args.mirror.common.clone().run("mirror create", async |s| create(s, &args).await)
        }
        MirrorVerb::List(args) => args.common.run("mirror list", async |s| describe::list(s).await),
        MirrorVerb::Describe(args) => {
            args.common.clone().run("mirror describe", async |s| describe::describe(s, &args).await)
        }
        MirrorVerb::Set(args) => args.common.clone().run("mirror set", async |s| set(s, &args).await),
        MirrorVerb::Pause(args) => simple("mirror pause", &args, Action::Pause, ("paused", "pause")),
        MirrorVerb::Resume(args) => simple("mirror resume", &args, Action::Resume, ("resumed", "resume")),
        MirrorVerb::Forward(args) => {
            args.topics.common.clone().run("mirror forward", async |s| forward(s, &args).await)
        }
        MirrorVerb::Revert(args) => {
            args.common.clone().run("mirror revert", async |s| revert(s, &args).await)
        }
        MirrorVerb::Promote(args) => {
            args.topics.common.clone().run("mirror promote", async |s| stop::promote(s, &args).await)
        }
        MirrorVerb::Failover(args) => {
            args.common.clone().run("mirror failover", async |s| stop::failover(s, &args).await)
        }
        MirrorVerb::Resync(args) => {
            args.common.clone().run("mirror resync", async |s| resync(s, &args).await)
        }
        MirrorVerb::Verify(args) => {
            args.common.clone().run("mirror verify", async |s| verify::verify(s, &args).await)
        }
        MirrorVerb::Delete(args) => {
            args.common.clone().run("mirror delete", async |s| delete(s, &args.mirror).await)
        }
    }
}

/// Returns the topics that the change concerns.
async fn send(
    session: &Session,
    mirror: &str,
    patterns: &[String],
    action: Action,
) -> Result<Vec<String>, Failure> {
    Ok(mirrors::change(&session.cluster, &change(session, mirror, patterns, action)).await?)
}

fn change(session: &Session, mirror: &str, patterns: &[String], action: Action) -> Change {
    Change {
        mirror: mirror.to_owned(),
        action,
        patterns: patterns.to_vec(),
        dry_run: session.common.dry_run,
        allows_exposure: session.common.yes,
    }
}

/// Has the brokers check a change. Returns the topics that it concerns.
async fn validate(session: &Session, change: &Change) -> Result<Vec<String>, Failure> {
    Ok(mirrors::change(&session.cluster, &Change { dry_run: true, ..change.clone() }).await?)
}

/// Returns the plan for a change that moves records out of `topics`.
fn realignment(verb: &str, topics: &[String]) -> Plan {
    let mut plan = Plan::new(format!("{verb} {}", plural(topics.len(), "topic")));
    plan.destroys("The topics follow the source, and the records that it lacks move to TOPIC.unmirrored.");
    plan
}

impl TopicsArgs {
    async fn send(&self, session: &Session, action: Action) -> Result<Vec<String>, Failure> {
        send(session, &self.mirror, &self.patterns, action).await
    }

    /// Like [`Self::send`] for a change that destroys something. The brokers check it first, and `plan` gets the topics that it concerns.
    async fn send_approved(
        &self,
        session: &Session,
        action: Action,
        plan: impl FnOnce(&[String]) -> Plan,
    ) -> Result<Vec<String>, Failure> {
        let change = change(session, &self.mirror, &self.patterns, action);
        let topics = validate(session, &change).await?;
        if topics.is_empty() || !session.approve(&plan(&topics))? {
            return Ok(topics);
        }
        Ok(mirrors::change(&session.cluster, &change).await?)
    }
}

impl SetArgs {
    fn connection(&self) -> Result<Option<Connection>, Failure> {
        let config = self.from_config.as_ref().or(self.from_profile.as_ref());
        if self.from.is_none() && config.is_none() {
            return Ok(None);
        }
        connection_of(&*self.common.connect_to(self.from.as_deref(), config)?).map(Some)
    }
}

fn connection_of(cluster: &client::Cluster) -> Result<Connection, Failure> {
    Connection::of(cluster.options()).map_err(|error| Failure::usage(error.to_string()))
}

/// Prints a line for each topic. `wording` has the verb for what was done, and for what would be done.
fn summary(args: &TopicsArgs, topics: &[String], wording: (&str, &str)) -> Outcome {
    let mut outcome = Outcome::default();
    let verb = if args.common.dry_run { format!("would {}", wording.1) } else { wording.0.to_owned() };
    for topic in topics {
        outcome.done(&format!("{verb} {topic}"), json!({ "mirror": args.mirror, "topic": topic }));
    }
    if topics.is_empty() {
        outcome.note("No topic is affected.");
    }
    outcome
}

fn changed(session: &Session, mirror: &str, wording: (&str, &str), topics: Option<&[String]>) -> Outcome {
    let verb = if session.common.dry_run { format!("would {}", wording.1) } else { wording.0.to_owned() };
    let (mut line, mut item) = (format!("{verb} mirror {mirror}"), json!({ "mirror": mirror }));
    if let Some(topics) = topics {
        line = format!("{line} with {}", plural(topics.len(), "topic"));
        if session.common.dry_run && !topics.is_empty() {
            line = format!("{line}: {}", topics.join(", "));
        }
        item["topics"] = json!(topics);
    }
    let mut outcome = Outcome::default();
    outcome.done(&line, item);
    outcome
}

async fn create(session: &Session, args: &CreateArgs) -> Result<Outcome, Failure> {
    let CreateArgs { mirror: args, failback } = args;
    let missing =
        || Failure::usage("specify the source with --from, --from-config or --from-profile".to_owned());
    let connection = args.connection()?.ok_or_else(missing)?;
    let settings: BTreeMap<_, _> = args.settings.iter().cloned().collect();
    let action =
        Action::Create { connection: connection.clone(), settings: settings.clone(), failback: *failback };
    let change = change(session, &args.mirror, &[], action);
    if *failback {
        session.approve(&realignment("fail back", &validate(session, &change).await?))?;
    }
    let topics = mirrors::change(&session.cluster, &change).await?;
    let mut outcome = changed(session, &args.mirror, ("created", "create"), Some(&topics));
    let part = Verify::PlannedOmissions { mirror: args.mirror.clone(), connection, settings };
    verify::warn_of_omissions(&session.cluster, &part, &mut outcome).await;
    Ok(outcome)
}

async fn set(session: &Session, args: &SetArgs) -> Result<Outcome, Failure> {
    let connection = args.connection()?;
    if connection.is_none() && args.settings.is_empty() {
        return Err(Failure::usage("nothing to change: give KEY=VALUE, --from or --from-config".to_owned()));
    }
    send(
        session,
        &args.mirror,
        &[],
        Action::Set { settings: args.settings.iter().cloned().collect(), connection },
    )
    .await?;
    Ok(changed(session, &args.mirror, ("changed", "change"), None))
}

async fn forward(
    session: &Session,
    ForwardArgs { topics: args, off }: &ForwardArgs,
) -> Result<Outcome, Failure> {
    let topics = args.send(session, Action::Forward { is_on: !off }).await?;
    let wording = if *off { ("stopped forwarding", "stop forwarding") } else { ("forwarding", "forward") };
    let mut outcome = summary(args, &topics, wording);
    if !off && !topics.is_empty() {
        outcome.note(
            "warning: the source sees these writes as the mirror's user, so only this cluster's authentication and ACLs decide who can write there",
        );
    }
    Ok(outcome)
}

async fn revert(session: &Session, args: &TopicsArgs) -> Result<Outcome, Failure> {
    let topics = args.send_approved(session, Action::Revert, |topics| realignment("revert", topics)).await?;
    Ok(summary(args, &topics, ("reverting", "revert")))
}

async fn resync(session: &Session, args: &TopicsArgs) -> Result<Outcome, Failure> {
    let topics = args.send_approved(session, Action::Resync, |topics| realignment("resync", topics)).await?;
    Ok(summary(args, &topics, ("resyncing", "resync")))
}

async fn delete(session: &Session, mirror: &str) -> Result<Outcome, Failure> {
    send(session, mirror, &[], Action::Delete).await?;
    Ok(changed(session, mirror, ("deleted", "delete"), None))
}
