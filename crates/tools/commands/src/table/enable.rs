//! `ottla table enable`.

use std::time::Duration;

use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::tables::{self, Preview, PreviewRequest};
use config::keys::topic::{OTTLA_TABLE_MODE, OTTLA_TABLE_VALUE};
use config::table::PREFIX;
use serde_json::json;

use super::{EnableArgs, catch_up, set};
use crate::common::Session;
use crate::ui::{Column, Failure, Outcome, col, escape, table};
use crate::words::count;

const COLUMNS: &[Column] = &[col("COLUMN", "name"), col("TYPE", "type")];
/// How long the command waits for the backfill, so that a small table can be queried at once.
const BACKFILL_WAIT: Duration = Duration::from_secs(5);

pub(super) async fn enable(session: &Session, args: &EnableArgs) -> Result<Outcome, Failure> {
    let full_key = |(key, value): &(String, String)| {
        (format!("{PREFIX}{}", key.trim_start_matches(PREFIX)), value.clone())
    };
    let mut request =
        PreviewRequest { topic: args.topic.clone(), settings: args.settings.iter().map(full_key).collect() };
    let (mut preview, mut notes) = (tables::preview(&session.cluster, &request).await?, Vec::new());
    if preview.invalid > 0
        && !request.settings.contains_key(OTTLA_TABLE_VALUE.name())
        && !has_value_setting(session, &args.topic).await?
    {
        let mut bare = request.clone();
        bare.settings.insert(OTTLA_TABLE_VALUE.to_string(), "latest".to_owned());
        let other = tables::preview(&session.cluster, &bare).await?;
        if other.invalid == 0 {
            (request, preview) = (bare, other);
            notes.push(format!("The records have no schema id, so {OTTLA_TABLE_VALUE} is latest."));
        }
    }
    request.settings.insert(OTTLA_TABLE_MODE.to_string(), preview.mode.clone());
    set(session, &args.topic, request.settings).await?;
    if let Some(reason) = &preview.last_invalid {
        notes.push(format!(
            "{} of the last {} records cannot be converted; {reason}.",
            preview.invalid, preview.sampled
        ));
    }
    notes.extend(preview.problems.iter().map(|problem| format!("For now, {problem}.")));
    let mut outcome = Outcome::default();
    outcome.done(&headline(&preview), json!(preview));
    if session.common.dry_run {
        let columns: Vec<_> =
            preview.columns.iter().map(|(name, kind)| json!({ "name": name, "type": kind })).collect();
        let converted = format!(
            "converted {} of the last {} records",
            preview.sampled.saturating_sub(preview.invalid),
            preview.sampled
        );
        outcome = outcome.text(format!(
            "would enable {}\n{}{converted}\n",
            headline(&preview),
            table(COLUMNS, &columns, false)
        ));
    } else {
        notes.extend(
            catch_up(session, &preview.name, BACKFILL_WAIT)
                .await?
                .0
                .error
                .map(|error| format!("The table is retrying: {error}.")),
        );
    }
    notes.iter().for_each(|note| outcome.note(&escape(note)));
    Ok(outcome)
}

async fn has_value_setting(session: &Session, topic: &str) -> Result<bool, Failure> {
    let described =
        configs::describe(&session.cluster, &[Resource::new(ResourceKind::Topic, topic)], false).await;
    let Some((_, settings)) = described.into_iter().next() else { return Ok(false) };
    Ok(settings?.iter().any(|setting| &*setting.name == OTTLA_TABLE_VALUE.name()))
}

fn headline(preview: &Preview) -> String {
    let columns = preview.columns.iter().filter(|(name, _)| !name.starts_with("_kafka_")).count();
    let source = match (&preview.subject, columns) {
        (_, 0) => "columns follow with the first record".to_owned(),
        (subject, _) => {
            let from = subject.as_ref().map(|subject| format!(" from subject {subject}")).unwrap_or_default();
            format!("{}{from}", crate::words::plural(columns, "column"))
        }
    };
    let unit = if preview.backlog == 1 { "record" } else { "records" };
    format!(
        "table {}.{}: {source}, {} {unit} to backfill",
        preview.namespace,
        preview.name,
        count(preview.backlog.unsigned_abs())
    )
}
