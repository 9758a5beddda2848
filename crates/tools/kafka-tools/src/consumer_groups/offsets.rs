//! `--describe --offsets`: prints each partition's committed offset, lag and consumer.

use std::collections::{BTreeMap, BTreeSet};

use super::print_state;
use crate::admin::{Admin, Committed, Group, Member, OffsetAt, Partition};
use crate::console::Console;
use crate::text::or_dash;
use crate::throwable::Throwable;

/// One partition of the table.
#[derive(Debug)]
pub(super) struct Row {
    partition: Partition,
    committed: Option<Committed>,
    end: Option<i64>,
    /// Member ID, host and client ID of the partition's consumer.
    reader: [String; 3],
}

/// Returns the rows of each group.
pub(super) async fn tables(groups: &[Group], admin: &Admin) -> Result<Vec<Vec<Row>>, Throwable> {
    let ids: Vec<&str> = groups.iter().map(|group| &*group.id).collect();
    let committed = admin.all_committed(&ids).await.map_err(|error| error.in_execution().in_runtime())?;
    let assigned = groups.iter().flat_map(|group| &group.members).flat_map(|member| &member.assignment);
    let ends = ends(&assigned.chain(committed.iter().flat_map(BTreeMap::keys)).collect(), admin).await?;
    Ok(groups.iter().zip(&committed).map(|(group, committed)| rows(group, committed, &ends)).collect())
}

fn rows(
    group: &Group,
    committed: &BTreeMap<Partition, Committed>,
    ends: &BTreeMap<Partition, i64>,
) -> Vec<Row> {
    let mut readers: Vec<&Member> = group.members.iter().filter(|one| !one.assignment.is_empty()).collect();
    readers.sort_by_key(|member| std::cmp::Reverse(member.assignment.len()));
    let assigned: BTreeSet<&Partition> = readers.iter().flat_map(|member| &member.assignment).collect();
    let unassigned: Vec<&Partition> = committed.keys().filter(|one| !assigned.contains(one)).collect();
    let row = |partition: &Partition, reader: [&str; 3]| Row {
        committed: committed.get(partition).copied(),
        end: ends.get(partition).copied(),
        reader: reader.map(ToOwned::to_owned),
        partition: partition.clone(),
    };
    let mut rows = Vec::new();
    for member in readers {
        let reader = [&*member.id, &*member.host, &*member.client_id];
        rows.extend(member.assignment.iter().map(|partition| row(partition, reader)));
    }
    rows.extend(unassigned.into_iter().map(|partition| row(partition, ["-"; 3])));
    rows
}

/// Returns the end offsets of the partitions that have a leader.
async fn ends(
    partitions: &BTreeSet<&Partition>,
    admin: &Admin,
) -> Result<BTreeMap<Partition, i64>, Throwable> {
    let wrapped = |error: Throwable| error.in_execution().in_runtime();
    let topics: BTreeSet<&String> = partitions.iter().map(|partition| &partition.topic).collect();
    let topics: Vec<String> = topics.into_iter().cloned().collect();
    let mut led = Vec::new();
    for topic in admin.topics_named(&topics).await.map_err(wrapped)? {
        let with_leader = topic.partitions.iter().filter(|partition| partition.leader.is_some());
        led.extend(with_leader.map(|partition| Partition::new(&topic.name, partition.index)));
    }
    led.retain(|partition| partitions.contains(partition));
    admin.offsets(&led, OffsetAt::LATEST).await.map_err(wrapped)
}

pub(super) fn print_line(
    group: &Group,
    rows: &[Row],
    is_verbose: bool,
    console: &mut Console,
) -> Result<(), Throwable> {
    if !print_state(group, console)? || rows.is_empty() {
        return Ok(());
    }
    let width =
        |of: fn(&Row) -> &String| rows.iter().map(|row| of(row).chars().count()).max().unwrap_or(0).max(15);
    let name_width = group.id.chars().count().max(15);
    let (topic_width, id_width, host_width) =
        (width(|row| &row.partition.topic), width(|row| &row.reader[0]), width(|row| &row.reader[1]));
    let mut print_line =
        |topic: &str, [partition, epoch, offset, end, lag]: [&str; 5], reader: [&str; 3], name: &str| {
            let epoch = if is_verbose { format!(" {epoch:15}") } else { String::new() };
            let [id, host, client] = reader;
            console.print(format!(
            "\n{name:name_width$} {topic:topic_width$} {partition:10}{epoch} {offset:15} {end:15} {lag:15} \
             {id:id_width$} {host:host_width$} {client}"
        ));
        };
    let head = ["PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG"];
    print_line("TOPIC", head, ["CONSUMER-ID", "HOST", "CLIENT-ID"], "GROUP");
    for row in rows {
        let offset = row.committed.map(|committed| committed.offset);
        let lag = offset.zip(row.end).map(|(offset, end)| end - offset);
        let epoch = row.committed.and_then(|committed| committed.leader_epoch);
        let values = [
            row.partition.index.to_string(),
            or_dash(epoch),
            or_dash(offset),
            or_dash(row.end),
            or_dash(lag),
        ];
        let reader = row.reader.each_ref().map(String::as_str);
        print_line(&row.partition.topic, values.each_ref().map(String::as_str), reader, &group.id);
    }
    console.print_line("");
    Ok(())
}
