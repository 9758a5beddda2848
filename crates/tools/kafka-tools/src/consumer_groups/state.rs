//! `--describe --state`: prints a group's state and coordinator.

use super::print_state;
use crate::admin::Group;
use crate::console::Console;
use crate::text::or_dash;
use crate::throwable::Throwable;

pub(super) fn print_line(group: &Group, is_verbose: bool, console: &mut Console) -> Result<(), Throwable> {
    if !print_state(group, console)? {
        return Ok(());
    }
    let node = &group.coordinator;
    let coordinator = format!("{}:{}  ({})", node.host, node.port, node.id);
    let (name_width, node_width) = (group.id.chars().count().max(15), coordinator.chars().count().max(25));
    let mut print_line = |[name, node, assignor, state, epoch, target_epoch, members]: [&str; 7]| {
        let epochs = if is_verbose { format!(" {epoch:15} {target_epoch:25}") } else { String::new() };
        console.print(format!(
            "\n{name:name_width$} {node:node_width$} {assignor:20} {state:20}{epochs} {members}"
        ));
    };
    print_line([
        "GROUP",
        "COORDINATOR (ID)",
        "ASSIGNMENT-STRATEGY",
        "STATE",
        "GROUP-EPOCH",
        "TARGET-ASSIGNMENT-EPOCH",
        "#MEMBERS",
    ]);
    let assignor = if group.assignor.is_empty() { "-" } else { &group.assignor };
    let (epoch, target_epoch) = (or_dash(group.epoch), or_dash(group.assignment_epoch));
    let members = group.members.len().to_string();
    print_line([&group.id, &coordinator, assignor, &group.state, &epoch, &target_epoch, &members]);
    console.print_line("");
    Ok(())
}
