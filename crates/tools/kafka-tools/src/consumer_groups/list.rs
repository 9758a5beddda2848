//! `--list`: prints group names, optionally with type and state.

use super::opt;
use crate::admin::{Admin, GroupListing};
use crate::console::Console;
use crate::end::Outcome;
use crate::options::Options;
use crate::throwable::Throwable;

/// The possible states of a consumer group.
const STATES: [&str; 7] =
    ["PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling"];
const TYPES: [&str; 2] = ["Consumer", "Classic"];

pub(super) async fn list(options: &Options, admin: &Admin, console: &mut Console) -> Outcome {
    let types = chosen(options.text_or_empty(&opt::TYPE)?, &TYPES, "types")?;
    let states = chosen(options.text_or_empty(&opt::STATE)?, &STATES, "state")?;
    let (with_type, with_state) = (options.has(&opt::TYPE), options.has(&opt::STATE));
    let mut groups = admin.consumer_groups().await.map_err(Throwable::in_execution)?;
    if !with_type && !with_state {
        groups.iter().for_each(|group| console.print_line(&group.id));
        return Ok(());
    }
    let is_chosen = |chosen: &[&str], value: &str| {
        chosen.is_empty() || chosen.iter().any(|one| one.eq_ignore_ascii_case(value))
    };
    groups.retain(|group| is_chosen(&types, &group.kind) && is_chosen(&states, &group.state));
    let width = groups.iter().map(|group| group.id.chars().count()).max().unwrap_or(0).max(15) + 10;
    let mut print_line = |[name, kind, state]: [&str; 3]| {
        let mut line = format!("{name:width$}");
        for (_, column) in [(with_type, kind), (with_state, state)].iter().filter(|(is_shown, _)| *is_shown) {
            line.push_str(&format!(" {column:20}"));
        }
        console.print_line(line);
    };
    print_line(["GROUP", "TYPE", "STATE"]);
    for GroupListing { id, kind, state, .. } in &groups {
        print_line([id, kind, state]);
    }
    Ok(())
}

/// Parses a comma-separated list whose values must all be in `known`.
fn chosen(text: &str, known: &[&'static str], what: &str) -> Result<Vec<&'static str>, Throwable> {
    let find = |value: &str| known.iter().find(|one| one.eq_ignore_ascii_case(value.trim())).copied();
    let values = text.split(',').filter(|_| !text.is_empty()).map(find).collect::<Option<_>>();
    values.ok_or_else(|| {
        let message =
            format!("Invalid {what} list '{text}'. Valid {} are: {}", plural(what), known.join(", "));
        Throwable::illegal_argument(message)
    })
}

fn plural(what: &str) -> &str {
    if what == "state" { "states" } else { what }
}
