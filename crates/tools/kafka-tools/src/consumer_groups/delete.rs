//! Deletes groups or their committed offsets.

use std::collections::BTreeMap;

use model::ErrorCode;

use super::{opt, print_error, reset};
use crate::admin::{Admin, PARTITIONS_IN_RESPONSE_MAX, Partition};
use crate::console::Console;
use crate::options::Options;
use crate::text::join;
use crate::throwable::{Throwable, message_of};

pub(super) async fn groups(names: &[String], admin: &Admin, console: &mut Console) -> Result<(), Throwable> {
    let outcomes = admin.delete_groups(names).await?;
    let is_deleted = |(_, outcome): &(&String, &Result<(), _>)| outcome.is_ok();
    let deleted = join(outcomes.iter().filter(is_deleted).map(|(name, _)| format!("'{name}'")), ", ");
    let failed: Vec<_> =
        outcomes.iter().filter_map(|(name, outcome)| Some((name, outcome.as_ref().err()?))).collect();
    if failed.is_empty() {
        console.print_line(format!("Deletion of requested consumer groups ({deleted}) was successful."));
        return Ok(());
    }
    print_error(console, "Deletion of some consumer groups failed:");
    for (name, error) in failed {
        console.print_line(format!("* Group '{name}' could not be deleted due to: {error}"));
    }
    if !deleted.is_empty() {
        console.print_line(format!("\nThese consumer groups were deleted successfully: {deleted}"));
    }
    Ok(())
}

pub(super) async fn offsets(
    options: &Options,
    admin: &Admin,
    console: &mut Console,
) -> Result<(), Throwable> {
    let group = options.text_or_empty(&opt::GROUP)?;
    let (with_partitions, whole): (Vec<&str>, Vec<&str>) =
        options.all(&opt::TOPIC)?.into_iter().partition(|topic| topic.contains(':'));
    let mut partitions = Vec::new();
    for topic in with_partitions {
        partitions.extend(reset::partitions_of(topic)?);
    }
    // The result for each topic and partition. An unknown topic has a dash as its partition.
    let mut errors: BTreeMap<(String, String), Option<Throwable>> = BTreeMap::new();
    let whole: Vec<String> = whole.into_iter().map(ToOwned::to_owned).collect();
    for (topic, described) in admin.describe_topics(&whole, PARTITIONS_IN_RESPONSE_MAX).await? {
        match described {
            Ok(info) => {
                partitions.extend(info.partitions.iter().map(|one| Partition::new(&topic, one.index)));
            }
            Err(error) => drop(errors.insert((topic, "-".to_owned()), Some(error))),
        }
    }
    let (code, codes) = admin.delete_offsets(group, &partitions).await?;
    for partition in &partitions {
        let code = if code == 0 { codes.get(partition).copied().unwrap_or(0) } else { code };
        let error = crate::throwable::check(code, None).err();
        errors.insert((partition.topic.clone(), partition.index.to_string()), error);
    }
    let first = if code == 0 { codes.values().copied().find(|code| *code != 0).unwrap_or(0) } else { code };
    print_outcome(ErrorCode::from_code(first), group, console);
    let width = errors.keys().map(|(topic, _)| topic.chars().count()).max().unwrap_or(0).max(15);
    console.print(format!("\n{:width$} {:10} {:15}", "TOPIC", "PARTITION", "STATUS"));
    for ((topic, partition), error) in &errors {
        let status =
            error.as_ref().map_or_else(|| "Successful".to_owned(), |error| format!("Error: {error}"));
        console.print(format!("\n{topic:width$} {partition:10} {status:15}"));
    }
    console.print_line("");
    Ok(())
}

fn print_outcome(code: ErrorCode, group: &str, console: &mut Console) {
    match code {
        ErrorCode::None => {
            console.print_line(format!("Request succeeded for deleting offsets from group {group}."));
        }
        ErrorCode::InvalidGroupId
        | ErrorCode::GroupIdNotFound
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::NonEmptyGroup => print_error(console, message_of(code)),
        ErrorCode::GroupSubscribedToTopic
        | ErrorCode::TopicAuthorizationFailed
        | ErrorCode::UnknownTopicOrPartition => {
            print_error(console, "Encountered some partition-level error, see the follow-up details.");
        }
        other => print_error(console, &format!("Encountered some unknown error: {other}")),
    }
}
