//! `ottla group describe`

use clap::Args;
use client::admin::groups::{self, GroupDescription, GroupKind, GroupMember};
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, Output, col, escape, table, wide};

#[derive(Args, Debug)]
pub(crate) struct DescribeArgs {
    #[arg(required = true, value_name = "GROUP")]
    groups: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

const GROUPS: &[Column] = &[col("GROUP", "group")];
const MEMBERS: &[Column] = &[
    col("CLIENT", "client"),
    col("HOST", "host"),
    col("PARTITIONS", "partitions"),
    col("MEMBER", "member"),
    wide("INSTANCE", "instance"),
    wide("TOPICS", "topics"),
];

pub(super) async fn run(session: &Session, args: &DescribeArgs) -> Result<Outcome, Failure> {
    let names: Vec<&str> = args.groups.iter().map(String::as_str).collect();
    let (mut items, mut text, mut failed) = (Vec::new(), String::new(), Vec::new());
    for (_, found) in groups::describe(&session.cluster, &names).await {
        match found {
            Ok(group) => {
                let members: Vec<Value> = group.members.iter().map(member).collect();
                text.push_str(&format!(
                    "{}  {}, coordinator {}",
                    escape(&group.group),
                    group.state,
                    group.coordinator
                ));
                if !group.assignor.is_empty() {
                    text.push_str(&format!(", assignor {}", escape(&group.assignor)));
                }
                text.push('\n');
                if !members.is_empty() {
                    text.push_str(&table(MEMBERS, &members, session.common.output == Output::Wide));
                }
                items.push(item(&group, &members));
            }
            Err(error) => failed.push(error),
        }
    }
    let outcome = Outcome::table(GROUPS, items).text(text);
    Ok(failed.into_iter().fold(outcome, Outcome::failed))
}

fn item(group: &GroupDescription, members: &[Value]) -> Value {
    json!({
        "group": group.group,
        "state": group.state,
        "type": if group.kind == GroupKind::Consumer { "consumer" } else { "classic" },
        "protocol": group.protocol_type,
        "assignor": group.assignor,
        "coordinator": group.coordinator.0,
        "epoch": group.epoch,
        "members": members,
    })
}

fn member(member: &GroupMember) -> Value {
    let assigned = member.assigned.iter().map(|(topic, partition)| format!("{topic}-{partition}"));
    json!({
        "member": member.member_id,
        "instance": member.instance_id,
        "client": member.client_id,
        "host": member.host.trim_start_matches('/'),
        "topics": member.topics,
        "partitions": assigned.collect::<Vec<_>>(),
    })
}
