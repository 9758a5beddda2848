//! `ottla streams`: Kafka Streams groups.

use std::process::ExitCode;

use clap::Subcommand;
use client::admin::streams;
use protocol::messages::streams_group_describe::TaskIds;
use serde_json::{Value, json};

use super::common::Session;
use super::share::{self, GroupArgs, PlainArgs};
use super::ui::{Column, Failure, Outcome, col, escape, table};

#[derive(Subcommand, Debug)]
pub(crate) enum StreamsVerb {
    /// List streams groups
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Show a streams group's members and their tasks
    Describe(GroupArgs),
}

pub(crate) fn run(verb: StreamsVerb) -> ExitCode {
    match verb {
        StreamsVerb::List(args) => args.common.run("streams list", async |s| share::list(s, "streams").await),
        StreamsVerb::Describe(args) => {
            args.common.clone().run("streams describe", async |s| describe(s, &args.group).await)
        }
    }
}

const GROUPS: &[Column] = &[col("GROUP", "group")];
const MEMBERS: &[Column] = &[
    col("CLIENT", "client"),
    col("HOST", "host"),
    col("ACTIVE", "active"),
    col("STANDBY", "standby"),
    col("WARMUP", "warmup"),
    col("MEMBER", "member"),
];

async fn describe(session: &Session, name: &str) -> Result<Outcome, Failure> {
    let group = streams::describe(&session.cluster, name).await?;
    // Format task IDs as Kafka Streams does.
    let tasks = |tasks: &[TaskIds]| {
        let all = tasks
            .iter()
            .flat_map(|t| t.partitions.iter().map(|index| format!("{}_{index}", t.subtopology_id)));
        all.collect::<Vec<_>>()
    };
    let members = group.members.iter().map(|member| {
        json!({
            "member": &*member.member_id,
            "client": &*member.client_id,
            "host": member.client_host.trim_start_matches('/'),
            "active": tasks(&member.assignment.active_tasks),
            "standby": tasks(&member.assignment.standby_tasks),
            "warmup": tasks(&member.assignment.warmup_tasks),
        })
    });
    let members: Vec<Value> = members.collect();
    let text = format!("{}  {}\n{}", escape(name), group.group_state, table(MEMBERS, &members, false));
    let item = json!({ "group": name, "state": &*group.group_state, "members": members });
    Ok(Outcome::table(GROUPS, vec![item]).text(text))
}
