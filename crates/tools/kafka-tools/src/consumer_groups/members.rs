//! `--describe --members`: prints a group's members and their assignments.

use std::collections::{BTreeMap, BTreeSet};

use super::print_state;
use crate::admin::{Group, Member, Partition};
use crate::console::Console;
use crate::text::{join, or_dash};
use crate::throwable::Throwable;

pub(super) fn print_line(group: &Group, is_verbose: bool, console: &mut Console) -> Result<(), Throwable> {
    // Print the column headers even if there are no members.
    print_state(group, console)?;
    let members = &group.members;
    let has = |is_upgraded| members.iter().any(|member| member.is_upgraded == Some(is_upgraded));
    let shape = OptionalColumns {
        with_instance: members.iter().any(|member| member.instance_id.is_some()),
        is_verbose,
        // Shown only while the group has members of both protocols.
        with_upgraded: has(true) && has(false),
    };
    let rows: Vec<_> = members.iter().map(|member| row(group, member)).collect();
    let heads = HEADS.map(ToOwned::to_owned);
    let widths: Vec<usize> = (0..HEADS.len())
        .map(|column| {
            let widest = rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
            if WIDTHS[column] == 0 { 0 } else { widest.max(WIDTHS[column]) }
        })
        .collect();
    console.print_line("");
    for row in [&heads].into_iter().chain(&rows) {
        console.print_line(shape.line(row, &widths));
    }
    Ok(())
}

const COLUMNS: usize = 11;
const HEADS: [&str; COLUMNS] = [
    "GROUP",
    "CONSUMER-ID",
    "GROUP-INSTANCE-ID",
    "HOST",
    "CLIENT-ID",
    "#PARTITIONS",
    "CURRENT-EPOCH",
    "CURRENT-ASSIGNMENT",
    "TARGET-EPOCH",
    "TARGET-ASSIGNMENT",
    "UPGRADED",
];
const WIDTHS: [usize; COLUMNS] = [15, 15, 17, 15, 15, 15, 15, 20, 15, 20, 0];

/// The optional columns to print.
struct OptionalColumns {
    with_instance: bool,
    is_verbose: bool,
    with_upgraded: bool,
}

impl OptionalColumns {
    fn line(&self, row: &[String; COLUMNS], widths: &[usize]) -> String {
        let mut line = String::new();
        for (column, (value, width)) in row.iter().zip(widths).enumerate() {
            let is_shown = match column {
                2 => self.with_instance,
                0..=5 => true,
                10 => self.is_verbose && self.with_upgraded,
                _ => self.is_verbose,
            };
            if is_shown {
                line.push_str(&format!("{value:width$} "));
            }
        }
        // The last column has no trailing space, unless it is #PARTITIONS.
        if self.is_verbose {
            line.pop();
        }
        line
    }
}

fn row(group: &Group, member: &Member) -> [String; COLUMNS] {
    [
        group.id.clone(),
        member.id.clone(),
        member.instance_id.clone().unwrap_or_default(),
        member.host.clone(),
        member.client_id.clone(),
        member.assignment.len().to_string(),
        or_dash(member.epoch),
        assignment(&member.assignment),
        or_dash(group.assignment_epoch),
        assignment(&member.target_assignment),
        or_dash(member.is_upgraded),
    ]
}

/// Formats an assignment as `orders:0,1;payments:2`.
fn assignment(partitions: &BTreeSet<Partition>) -> String {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(&partition.topic).or_default().push(partition.index);
    }
    let text = join(topics.iter().map(|(topic, indexes)| format!("{topic}:{}", join(indexes, ","))), ";");
    if text.is_empty() { "-".to_owned() } else { text }
}
