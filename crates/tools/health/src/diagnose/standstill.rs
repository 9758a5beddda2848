//! Words the finding about an offset that stands still: what the brokers saw, and every cause that fits it.
//!
//! A broker cannot know on which record a consumer fails, because it fetches and commits many at once. So the remedy shows the range,
//! and the command that skips has a placeholder for the offset.

use client::text::span;
use diagnosis::progress::{Cause, Group, Partition, State};
use model::shell;

use super::facts::span_ms;

/// Records that the suggested command shows at most, which is what the Java client returns from one poll.
const SHOWN_MAX: i64 = 500;

/// Returns what follows the consumer's name. `partitions` is the number of its partitions that stand still like this one.
pub(super) fn observation(partition: &Partition, partitions: usize) -> String {
    let waited = span_ms(partition.waited_ms);
    let unfetched = span_ms(partition.fetched.map_or(partition.waited_ms, |(_, ms_ago)| ms_ago));
    let repeats = partition.repeats.unwrap_or_default();
    let times = format!("{} times in {}", repeats.count, span(repeats.first_s_ago.into()));
    if let Some(ms_ago) = partition.evidence_ms_ago {
        return earlier_observation(partition, ms_ago);
    }
    match partition.cause {
        Some(Cause::Fails) => format!(
            "fails at or after offset {}: it has returned there {times}, while its other partitions advance",
            first_suspect(partition)
        ),
        Some(Cause::Repeats) => {
            format!("has returned to offset {}, {times}, without a commit", first_suspect(partition))
        }
        Some(Cause::LeftOut) => {
            format!("has fetched nothing from it for {unfetched}, while it reads its other partitions")
        }
        Some(Cause::Halted) if partitions > 1 => {
            format!("has not committed for {waited}, and has stopped fetching all of these")
        }
        Some(Cause::Halted) => {
            format!("has not committed for {waited}, and has fetched nothing for {unfetched}")
        }
        Some(Cause::Fetched) => format!("has fetched every record, but has not committed for {waited}"),
        Some(Cause::Reads) => format!("reads on, but has not committed for {waited}"),
        Some(Cause::NoOwner | Cause::Unmatched) | None => format!("has not advanced for {waited}"),
    }
}

/// Like [`observation`], for evidence that was last seen `ms_ago`.
fn earlier_observation(partition: &Partition, ms_ago: i64) -> String {
    let returns = format!(
        "returned to offset {}, {} times",
        first_suspect(partition),
        partition.repeats.unwrap_or_default().count
    );
    let evidence = match partition.cause {
        Some(Cause::Fails) => format!("{returns}, while its other partitions advanced"),
        Some(Cause::Repeats) => returns,
        Some(Cause::LeftOut) => "left this partition out, while it read its others".to_owned(),
        _ => "fetched nothing".to_owned(),
    };
    format!(
        "has not committed for {}. Until {} ago it {evidence}",
        span_ms(partition.waited_ms),
        span_ms(ms_ago)
    )
}

/// `is_single` says that no other partition of the consumer is as likely to hold a failing record.
pub(super) fn remedy(group: &Group, partition: &Partition, is_single: bool) -> String {
    if group.is_share {
        let describe = shell::with_operand("ottla share describe", &group.id, "");
        return format!(
            "`{}` shows the oldest unfinished record, and `{describe}` the workers.",
            show(partition, partition.next, 1)
        );
    }
    let (causes, may_be_a_record) = match (partition.cause, partition.is_note) {
        (Some(Cause::Fails), _) => ("", true),
        (Some(Cause::Repeats), false) => (
            "Either it fails on a record, a dependency is down, or it restarts before it can commit, as when a poll outlasts max.poll.interval.ms. ",
            true,
        ),
        (Some(Cause::Repeats), true) => (
            "Either it fails on a record, or it drops what it has prefetched while it works through other partitions. ",
            true,
        ),
        (Some(Cause::LeftOut), false) => ("It has paused this partition, or its worker for it hangs. ", true),
        (Some(Cause::LeftOut), true) => {
            ("Either it has paused this partition after a failure, or it delays records on purpose. ", true)
        }
        (Some(Cause::Halted), false) if is_single => {
            ("The application has stopped processing, because of a record or of a dependency. ", true)
        }
        (Some(Cause::Halted), false) => {
            ("The application has stopped processing; look at it and its dependencies. ", false)
        }
        (Some(Cause::Halted), true) => (
            "Either the application has stopped processing, or it takes long for one poll, or delays records on purpose. ",
            is_single,
        ),
        (Some(Cause::Fetched), _) => (
            "Either it commits rarely, or the application has stopped processing what it has fetched. ",
            is_single,
        ),
        (Some(Cause::Reads), _) => (
            "Either it commits rarely, or the application has stopped processing while its library prefetches. ",
            false,
        ),
        (Some(Cause::Unmatched), _) => (
            "Either it commits rarely, or the application has stopped processing. The brokers cannot tell which fetches are its own; a client.id of its own would help. ",
            false,
        ),
        (Some(Cause::NoOwner) | None, _) => {
            ("Either it commits rarely, or the application has stopped processing. ", false)
        }
    };
    let records = if may_be_a_record { show_and_skip(group, partition) } else { String::new() };
    format!("{causes}{records}")
}

/// Returns the first offset that the consumer may fail on. It has processed the records before the offset to which it returns.
fn first_suspect(partition: &Partition) -> i64 {
    let is_repeated = matches!(partition.cause, Some(Cause::Fails | Cause::Repeats));
    let repeated = partition.repeats.filter(|_| is_repeated).map_or(0, |repeats| repeats.offset);
    repeated.max(partition.next).min(partition.end - 1).max(partition.next)
}

fn show_and_skip(group: &Group, partition: &Partition) -> String {
    let first = first_suspect(partition);
    let end = partition.fetched.map_or(partition.end, |(end, _)| end).max(first + 1);
    let range =
        if end == first + 1 { format!("offset {first}") } else { format!("offsets {first} to {}", end - 1) };
    let count = (end - first).min(partition.records.max(1)).min(SHOWN_MAX);
    let options = format!(
        " {} --to OFFSET",
        shell::option("--topic", &format!("{}:{}", partition.topic, partition.partition))
    );
    let seek = shell::with_operand("ottla group seek", &group.id, &options);
    let skipped = match partition.state {
        State::Uncommitted => "every record before OFFSET".to_owned(),
        _ => format!("every record from {} up to OFFSET", partition.next),
    };
    format!(
        "A failing record would be at {range}; `{}` shows {}. If the consumer's log names one that may be lost, stop the group and run `{seek}` with the offset after it. That skips {skipped}, processed or not. ",
        show(partition, first, count),
        if count == SHOWN_MAX { "the first of them" } else { "the records" },
    )
}

fn show(Partition { topic, partition, .. }: &Partition, from: i64, count: i64) -> String {
    shell::with_operand(
        "ottla consume",
        &format!("{topic}:{partition}"),
        &format!(" --from {from} --count {count}"),
    )
}
