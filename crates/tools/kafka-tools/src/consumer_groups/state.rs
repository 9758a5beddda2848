//! `--describe --state`: prints a group's state and coordinator.

use super::say_state;
use crate::admin::Group;
use crate::console::Console;
use crate::text::or_dash;
use crate::throwable::Throwable;

pub(super) fn say(group: &Group, is_verbose: bool, console: &mut Console) -> Result<(), Throwable> {
    if !say_state(group, console)? {
        return Ok(());
    }
    let node = &group.coordinator;
    let coordinator = format!("{}:{}  ({})", node.host, node.port, node.id);
    let (name_width, node_width) = (group.id.chars().count().max(15), coordinator.chars().count().max(25));
    let mut say = |[name, node, assignor, state, epoch, target_epoch, members]: [&str; 7]| {
        let epochs = if is_verbose { format!(" {epoch:15} {target_epoch:25}") } else { String::new() };
        console.print(format!(
            "\n{name:name_width$} {node:node_width$} {assignor:20} {state:20}{epochs} {members}"
        ));
    };
    say([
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
    say([&group.id, &coordinator, assignor, &group.state, &epoch, &target_epoch, &members]);
    console.say("");
    Ok(())
}
