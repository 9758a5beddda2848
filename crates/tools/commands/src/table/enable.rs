//! `ottla table enable`.

use std::collections::BTreeSet;
use std::time::Duration;

use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::tables::{self, Preview, PreviewRequest};
use config::keys::topic::{OTTLA_TABLE_KEY, OTTLA_TABLE_MODE, OTTLA_TABLE_UNWRAP, OTTLA_TABLE_VALUE};
use config::table::PREFIX;
use serde_json::json;

use super::{EnableArgs, catch_up, find, set, why_idle};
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
    let stored = stored_settings(session, &args.topic).await?;
    let is_new = !stored.contains(OTTLA_TABLE_MODE.name());
    let is_open =
        |request: &PreviewRequest, key: &str| !request.settings.contains_key(key) && !stored.contains(key);
    if is_open(&request, OTTLA_TABLE_VALUE.name()) {
        notes.extend(pick_format(session, (&mut request, &mut preview), is_new).await);
    }
    let unwraps = request.settings.get(OTTLA_TABLE_UNWRAP.name()).is_some_and(|it| it == "debezium");
    if is_new && unwraps && is_open(&request, OTTLA_TABLE_KEY.name()) {
        notes.extend(pick_key_format(session, (&mut request, &mut preview)).await);
    }
    request.settings.insert(OTTLA_TABLE_MODE.to_string(), preview.mode.clone());
    // The settings of a stopped table change at once, but only `resume` continues it.
    let before =
        find(session, &preview.name).await.ok().filter(|it| it.topic == args.topic && it.state != "disabled");
    let idle = before.as_ref().and_then(why_idle);
    // A tool that applies the topic's file then sees no difference.
    set(session, &args.topic, configs::Change::Inherit, request.settings).await?;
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
    } else if let Some(reason) = idle {
        notes.push(format!("The settings are changed, but {reason}."));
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

/// The settings so far, and what they make of the topic's last records.
type Choice<'a> = (&'a mut PreviewRequest, &'a mut Preview);

/// Adopts a setting if the brokers accept it, and `is_better` accepts its preview.
async fn adopt(
    session: &Session,
    (request, preview): Choice<'_>,
    (key, value): (&str, &str),
    is_better: impl Fn(&Preview, &Preview) -> bool,
) -> bool {
    let mut other = request.clone();
    other.settings.insert(key.to_owned(), value.to_owned());
    let Some(found) =
        tables::preview(&session.cluster, &other).await.ok().filter(|it| is_better(it, preview))
    else {
        return false;
    };
    (*request, *preview) = (other, found);
    true
}

/// Picks the format of the values, and describes it unless it is the default.
async fn pick_format(session: &Session, (request, preview): Choice<'_>, is_new: bool) -> Option<String> {
    let (key, has_subject, mut note) = (OTTLA_TABLE_VALUE.name(), preview.subject.is_some(), None);
    if is_new && !has_subject && preview.sampled == 0 {
        let is_json = adopt(session, (request, preview), (key, "json"), |_, _| true).await;
        return is_json.then(|| {
            format!("The topic is empty, so {key} is json, which also reads records with a schema id.")
        });
    }
    let formats = [
        ("latest", "have no schema id"),
        ("json", "are JSON"),
        ("string", "are text"),
        ("bytes", "are binary"),
    ];
    let mut hidden = None;
    for (format, description) in formats {
        let is_candidate = match format {
            "latest" => has_subject,
            "json" => true,
            // These accept nearly everything, so a few invalid records must not cost the others their columns.
            _ => is_new && preview.invalid * 2 > preview.sampled,
        };
        let converts_more = |found: &Preview, before: &Preview| {
            // Bare payloads cannot be recognized, so only a sample without any error counts as evidence.
            found.invalid < if format == "latest" { 1 } else { before.invalid }
        };
        let (invalid, sampled, reason) = (preview.invalid, preview.sampled, preview.last_invalid.clone());
        if is_candidate
            && preview.invalid > 0
            && adopt(session, (request, preview), (key, format), converts_more).await
        {
            // These formats may only hide an error, such as a missing schema.
            if let ("string" | "bytes", Some(reason), None) = (format, reason, &hidden) {
                hidden = Some(format!(
                    " Otherwise {invalid} of the last {sampled} could not be converted; {reason}."
                ));
            }
            note = Some(format!(
                "The records {description}, so {key} is {format}.{}",
                hidden.as_deref().unwrap_or_default()
            ));
        }
    }
    note
}

/// Decodes Debezium's keys, which have a schema id or are JSON, unless that makes records invalid.
async fn pick_key_format(session: &Session, choice: Choice<'_>) -> Option<String> {
    let key = OTTLA_TABLE_KEY.name();
    let is_json =
        adopt(session, choice, (key, "json"), |found, before| found.invalid <= before.invalid).await;
    is_json
        .then(|| format!("The keys are decoded too: {key} is json, which also reads keys with a schema id."))
}

/// Returns the names of the topic's own table settings.
async fn stored_settings(session: &Session, topic: &str) -> Result<BTreeSet<String>, Failure> {
    let described =
        configs::describe(&session.cluster, &[Resource::new(ResourceKind::Topic, topic)], false).await;
    let Some((_, settings)) = described.into_iter().next() else { return Ok(BTreeSet::new()) };
    Ok(settings?
        .iter()
        .map(|setting| setting.name.to_string())
        .filter(|name| name.starts_with(PREFIX))
        .collect())
}

fn headline(preview: &Preview) -> String {
    let columns = preview.columns.iter().filter(|(name, _)| !name.starts_with("_kafka_")).count();
    let source = match (&preview.subject, columns) {
        (_, 0) => "columns follow with the first record".to_owned(),
        (subject, _) => {
            let from = subject.as_ref().map_or_default(|subject| format!(" from subject {subject}"));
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
