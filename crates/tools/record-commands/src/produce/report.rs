//! The report of a load, which is the same however the load ended.

use model::ErrorCode;
use plans::{Operation, Permission};
use serde_json::json;

use super::ledger::Summary;
use super::position::Stop;
use super::skip::Skip;
use super::transaction::{End, Transaction, is_fenced};
use crate::common::Common;
use crate::load;
use crate::ui::{Column, Outcome, col, escape};
use crate::words::{count, records};

const COLUMNS: &[Column] = &[
    col("RECORDS", "records"),
    col("TOPIC", "topic"),
    col("UNKNOWN", "unknown"),
    col("FAILED-FILE", "failed_file"),
    col("FAILED-LINE", "failed_line"),
    col("FAILED-RECORD", "failed_record"),
    col("SKIP", "skip"),
    col("TRANSACTION", "transaction"),
];

#[derive(Debug, Default)]
pub(super) struct Report {
    pub(super) summary: Summary,
    /// Failures other than that of a delivery.
    pub(super) stops: Vec<Stop>,
    pub(super) transaction: Option<(Transaction, End)>,
    /// With `--dry-run`, the number of valid records.
    pub(super) checked: Option<u64>,
    /// With `--dry-run`, whether the topic would be created.
    pub(super) creates_topic: bool,
}

impl Report {
    /// `skipped` is the value of `--skip`.
    pub(super) fn into_outcome(mut self, topic: &str, skipped: &Skip, common: &Common) -> Outcome {
        let end = self.transaction.as_ref().map(|(_, end)| *end);
        let mut stops: Vec<Stop> = self.summary.stop.take().into_iter().chain(self.stops.drain(..)).collect();
        stops.dedup_by(|later, earlier| later.failure.code == earlier.failure.code);
        let mut advice = Vec::new();
        if let Some((transaction, end)) = self.transaction.as_ref().filter(|(_, end)| *end != End::Committed)
        {
            let sent = std::mem::take(&mut self.summary.written);
            self.summary.unknown = if *end == End::Unknown { sent } else { 0 };
            (self.summary.skip, self.summary.only) = (skipped.clone(), None);
            advice.extend(transaction.advice(*end));
            if sent > 0 && *end != End::Unknown {
                advice.push(format!("consumers that are not read_committed still see {}", records(sent)));
            }
        } else if !stops.is_empty() && self.checked.is_none() {
            advice = self.resume_advice();
        }
        let Summary { written, unknown, only, first_missing, skip, .. } = self.summary;
        let only = only.filter(|_| stops.is_empty());
        let failed = stops.iter().find_map(|stop| stop.position.clone()).or(first_missing);
        let mut item = json!({
            "topic": topic,
            "records": written,
            "unknown": unknown,
            "failed_file": failed.as_ref().and_then(|position| position.file.as_deref()),
            "failed_line": failed.as_ref().and_then(|position| position.line),
            "failed_record": failed.as_ref().map(|position| position.record),
            "skip": (!stops.is_empty()).then(|| skip.to_string()),
            "transaction": end.map(End::name),
        });
        let line = if let Some(checked) = self.checked {
            item["valid"] = checked.into();
            let creation = if self.creates_topic {
                format!(", and topic {topic} would be created")
            } else {
                String::new()
            };
            format!("nothing was written; {} would be{creation}", records(checked))
        } else if let Some(delivered) = only {
            item["partition"] = delivered.partition.into();
            item["offset"] = delivered.offset.into();
            format!("partition {} at offset {}", delivered.partition, delivered.offset)
        } else if unknown > 0 {
            format!("{} written to {topic}, and possibly {} more", records(written), count(unknown))
        } else {
            format!("{} written to {topic}", records(written))
        };
        if !stops.is_empty() && load::hides_text(common) {
            advice.insert(0, line.clone());
        }
        let text = if common.quiet { String::new() } else { escape(&line) + "\n" };
        let mut outcome = Outcome::table(COLUMNS, vec![item]).text(text);
        for Stop { failure, .. } in stops {
            let hint = "the transaction timed out, or another producer has started with the same --txn";
            outcome.fail(if end.is_some() && is_fenced(&failure.code) {
                failure.with_hint(hint)
            } else if failure.code == ErrorCode::ClusterAuthorizationFailed.name() {
                // The brokers refuse a producer id to a user who may write to no topic.
                Permission::Topic(Operation::Write, topic).denied().into()
            } else {
                *failure
            });
        }
        advice.iter().for_each(|line| outcome.note(line));
        outcome
    }

    fn resume_advice(&self) -> Vec<String> {
        let Summary { written, unknown, skip, .. } = &self.summary;
        let mut advice = Vec::new();
        if *written > 0 {
            advice.push(format!("to resume, repeat the command on the same input with --skip {skip}"));
        }
        if *unknown > 0 {
            advice.push(format!(
                "no broker confirmed or rejected {}, which a retry may duplicate; --txn prevents that",
                records(*unknown)
            ));
        }
        advice
    }
}
