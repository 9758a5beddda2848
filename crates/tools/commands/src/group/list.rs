//! `ottla group list`

use clap::Args;
use client::admin::groups;
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, col, wide};

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only groups of this type: classic, consumer, share or streams; repeatable
    #[arg(long = "type", value_name = "TYPE")]
    types: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

const COLUMNS: &[Column] =
    &[col("GROUP", "group"), col("STATE", "state"), col("TYPE", "type"), wide("PROTOCOL", "protocol")];

pub(super) async fn run(session: &Session, args: &ListArgs) -> Result<Outcome, Failure> {
    let types: Vec<&str> = args.types.iter().map(String::as_str).collect();
    let groups = groups::list(&session.cluster, &types).await?;
    let item = |group: &protocol::messages::list_groups::ListedGroup| {
        json!({
            "group": &*group.group_id,
            "state": &*group.group_state,
            "type": &*group.group_type,
            "protocol": &*group.protocol_type,
        })
    };
    Ok(Outcome::table(COLUMNS, groups.iter().map(item).collect()))
}
