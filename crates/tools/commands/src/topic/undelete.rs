//! `ottla topic undelete`

use clap::Args;
use client::admin::deleted_topics;
use client::admin::undelete::{self, Restoration};
use model::clamp;
use protocol::deleted_topics::DeletedTopic;
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, col};
use crate::words::span;

#[derive(Args, Debug)]
pub(crate) struct UndeleteArgs {
    /// The topic's name, or its id if several topics with that name were deleted
    #[arg(value_name = "TOPIC", required_unless_present = "list")]
    topic: Option<String>,
    /// List the topics that can be undeleted, and for how long
    #[arg(long, conflicts_with = "topic")]
    list: bool,
    #[command(flatten)]
    pub(crate) common: Common,
}

const COLUMNS: &[Column] =
    &[col("TOPIC", "topic"), col("PARTITIONS", "partitions"), col("LEFT", "left"), col("ID", "id")];

pub(super) async fn run(session: &Session, args: &UndeleteArgs) -> Result<Outcome, Failure> {
    let deleted = deleted_topics::list(&session.cluster).await?.ok_or_else(|| {
        let message = "this cluster cannot restore deleted topics: only Ottla brokers can".to_owned();
        Failure::new("UNSUPPORTED", message)
    })?;
    let Some(wanted) = &args.topic else {
        return Ok(Outcome::table(COLUMNS, deleted.iter().map(item).collect()));
    };
    let topic = choose(&deleted, wanted)?;
    let name = &*topic.name;
    let mut outcome = Outcome::default();
    if !session.approve(&plans::undelete::plan(&session.cluster, topic).await?)? {
        outcome.done(&format!("would restore {name}"), item(topic));
        return Ok(outcome);
    }
    let Restoration::Restored { leaderless } = undelete::restore(&session.cluster, topic).await? else {
        let message = format!("failed to restore topic {name}: no running broker has its files");
        return Err(Failure::new("FILES_GONE", message).with_hint(
            "if a broker that had them is down, start it and try again; --list shows how much time is left",
        ));
    };
    outcome.done(&format!("restored topic {name}"), item(topic));
    if !leaderless.is_empty() {
        let message = format!(
            "restored topic {name}, but no running broker has the files of partitions {leaderless:?}"
        );
        outcome.fail(Failure::new("FILES_GONE", message));
    }
    Ok(outcome)
}

fn item(topic: &DeletedTopic) -> Value {
    let seconds = clamp::unsigned(topic.left_ms / 1000);
    json!({
        "topic": &*topic.name,
        "partitions": topic.partitions,
        "left": span(seconds),
        "left_ms": topic.left_ms,
        "id": topic.topic_id.to_string(),
    })
}

fn choose<'a>(deleted: &'a [DeletedTopic], wanted: &str) -> Result<&'a DeletedTopic, Failure> {
    let named: Vec<&DeletedTopic> = deleted
        .iter()
        .filter(|topic| *topic.name == *wanted || topic.topic_id.to_string() == wanted)
        .collect();
    match named[..] {
        [topic] => Ok(topic),
        [] => Err(Failure::new("UNKNOWN_TOPIC_OR_PARTITION", format!("no deleted topic {wanted} can be restored"))
            .with_hint("ottla topic undelete --list shows the restorable topics; a topic is kept for its \
                 file.delete.delay.ms, and a tiered topic for ottla.remote.storage.delete.delay.ms if that is longer")),
        _ => {
            let ids: Vec<String> =
                named.iter().map(|topic| format!("{} ({} left)", topic.topic_id, topic.left_ms / 1000)).collect();
            Err(Failure::usage(format!(
                "topic {wanted} was deleted {} times; specify one by its id: {}",
                ids.len(),
                ids.join(", ")
            )))
        }
    }
}
