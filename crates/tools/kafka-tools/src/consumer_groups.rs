//! `kafka-consumer-groups.sh`: lists, describes and deletes consumer groups, and resets or deletes their
//! offsets.

mod csv;
mod delete;
mod list;
mod members;
mod offsets;
mod options;
mod reset;
mod state;

use std::time::Duration;

use model::clamp;

use crate::Tool;
use crate::admin::{Admin, Group};
use crate::connect::{API_TIMEOUT_KEY, admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, Stop, usage};
use crate::options::{Opt, Options, listed};
use crate::throwable::Throwable;
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-consumer-groups", options: opt::ALL, main };

const ACTIONS: [Opt; 6] =
    [opt::LIST, opt::DESCRIBE, opt::DELETE, opt::RESET_OFFSETS, opt::DELETE_OFFSETS, opt::VALIDATE_REGEX];
/// The options that select the target of an offset reset.
const SCENARIOS: [Opt; 8] = [
    opt::TO_OFFSET,
    opt::SHIFT_BY,
    opt::TO_DATETIME,
    opt::BY_DURATION,
    opt::TO_EARLIEST,
    opt::TO_LATEST,
    opt::TO_CURRENT,
    opt::FROM_FILE,
];
const NO_EXECUTE_WARNING: &str = "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require \
     either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are scripting \
     this command and want to keep the current default behavior without prompting.";

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let options = Options::parse(opt::ALL, arguments)?;
    check(&options, console)?;
    if options.count(&ACTIONS) != 1 {
        let actions: Vec<String> = ACTIONS.iter().map(|action| format!("--{}", action.name)).collect();
        return usage(format!("Command must include exactly one action: {}", actions.join(", ")));
    }
    match run(&options, console) {
        Err(Stop::Thrown(error)) if error.is_illegal_argument() => usage(error.message()),
        // Exit with 0 despite the error, as Java's tool does.
        Err(Stop::Thrown(error)) => {
            print_error(
                console,
                &format!("Executing consumer group command failed due to {}", error.message()),
            );
            console.eprint_text(error.trace());
            Ok(())
        }
        outcome => outcome,
    }
}

fn check(options: &Options, console: &mut Console) -> Outcome {
    options.check_help("Inspects and deletes consumer groups, and resets their offsets.")?;
    if !options.has(&opt::VALIDATE_REGEX) {
        options.require(&[opt::BOOTSTRAP_SERVER])?;
    }
    let takes = |action: &Opt, what: &str, others: &[Opt]| {
        usage(format!("Option {action} takes {what}: {}", listed(others)))
    };
    let scopes = [opt::GROUP, opt::ALL_GROUPS];
    for action in [opt::DESCRIBE, opt::DELETE, opt::RESET_OFFSETS] {
        if !options.has(&action) {
            continue;
        }
        if action.name == opt::RESET_OFFSETS.name {
            check_dry_run(options, console)?;
        }
        if options.count(&scopes) == 0 {
            return takes(&action, "one of these options", &scopes);
        }
    }
    let views = [opt::MEMBERS, opt::OFFSETS, opt::STATE];
    if options.has(&opt::DESCRIBE) && options.count(&views) > 1 {
        return takes(&opt::DESCRIBE, "at most one of these options", &views);
    }
    if options.has(&opt::DESCRIBE) && options.text(&opt::STATE)?.is_some() {
        return usage(format!("Option {} does not take a value for {}", opt::DESCRIBE, opt::STATE));
    }
    if options.has(&opt::DELETE) && options.has(&opt::TOPIC) {
        return usage("The consumer does not support topic-specific offset deletion from a consumer group.");
    }
    let place = [opt::GROUP, opt::TOPIC];
    if options.has(&opt::DELETE_OFFSETS) && options.count(&place) < 2 {
        return takes(&opt::DELETE_OFFSETS, "the following options", &place);
    }
    if options.has(&opt::RESET_OFFSETS) {
        for (place, scenario) in SCENARIOS.iter().enumerate() {
            let others = [&SCENARIOS[..place], &SCENARIOS[place + 1..]].concat();
            options.check_conflicts(scenario, &others)?;
        }
    }
    options.check_conflicts(&opt::GROUP, &[opt::ALL_GROUPS, opt::LIST])?;
    options.check_conflicts(&opt::TOPIC, &[opt::LIST, opt::DESCRIBE])
}

fn check_dry_run(options: &Options, console: &mut Console) -> Outcome {
    match options.count(&[opt::DRY_RUN, opt::EXECUTE]) {
        2 => usage(format!(
            "Option {} only accepts one of {} and {}",
            opt::RESET_OFFSETS,
            opt::EXECUTE,
            opt::DRY_RUN
        )),
        0 => {
            console.eprint_line(NO_EXECUTE_WARNING);
            Ok(())
        }
        _ => Ok(()),
    }
}

fn run(options: &Options, console: &mut Console) -> Outcome {
    if let Some(pattern) = options.text(&opt::VALIDATE_REGEX)? {
        console.print_line(match topic_pattern::compile(pattern).err() {
            None => format!("The regular expression `{pattern}` is valid."),
            Some(fault) => format!("The regular expression `{pattern}` is invalid: {fault}."),
        });
        return Ok(());
    }
    let mut properties = properties(options.text(&opt::COMMAND_CONFIG)?).map_err(Throwable::in_runtime)?;
    let time_limit = options.long(&opt::TIMEOUT)?.map_or(0, clamp::unsigned);
    properties.set(API_TIMEOUT_KEY, &time_limit.to_string());
    let admin = admin(properties, options.text_or_empty(&opt::BOOTSTRAP_SERVER)?, "adminclient-1")?;
    let admin = admin.with_retry_timeout(Duration::from_millis(time_limit));
    wait(act(options, &admin, console))
}

async fn act(options: &Options, admin: &Admin, console: &mut Console) -> Outcome {
    if options.has(&opt::LIST) {
        list::list(options, admin, console).await
    } else if options.has(&opt::DELETE) {
        Ok(delete::groups(&chosen(options, admin).await?, admin, console).await?)
    } else if options.has(&opt::DELETE_OFFSETS) {
        Ok(delete::offsets(options, admin, console).await?)
    } else if options.has(&opt::RESET_OFFSETS) {
        reset::reset(options, admin, console).await
    } else {
        Ok(describe(options, admin, console).await?)
    }
}

/// Returns the groups named with `--group`, or all groups for `--all-groups`.
async fn chosen(options: &Options, admin: &Admin) -> Result<Vec<String>, Throwable> {
    if options.has(&opt::ALL_GROUPS) {
        let groups = admin.consumer_groups().await.map_err(|error| error.in_execution().in_runtime())?;
        return Ok(groups.into_iter().map(|group| group.id).collect());
    }
    Ok(options.all(&opt::GROUP)?.into_iter().map(ToOwned::to_owned).collect())
}

async fn describe(options: &Options, admin: &Admin, console: &mut Console) -> Result<(), Throwable> {
    let mut names = chosen(options, admin).await?;
    names.sort_unstable();
    names.dedup();
    let groups = admin.describe_groups(&names).await.map_err(Throwable::in_execution)?;
    let is_verbose = options.has(&opt::VERBOSE);
    if options.has(&opt::MEMBERS) {
        groups.iter().try_for_each(|group| members::print_line(group, is_verbose, console))
    } else if options.has(&opt::STATE) {
        groups.iter().try_for_each(|group| state::print_line(group, is_verbose, console))
    } else {
        let tables = offsets::tables(&groups, admin).await?;
        let mut described = groups.iter().zip(&tables);
        described.try_for_each(|(group, rows)| offsets::print_line(group, rows, is_verbose, console))
    }
}

fn print_error(console: &mut Console, text: &str) {
    console.print_line(format!("\nError: {text}"));
}

/// Prints a notice if the group is not stable. Returns whether there are details to print.
fn print_state(group: &Group, console: &mut Console) -> Result<bool, Throwable> {
    let id = &group.id;
    match &*group.state {
        "Dead" => {
            print_error(console, &format!("Consumer group '{id}' does not exist."));
            return Ok(false);
        }
        "Empty" => console.eprint_line(format!("\nConsumer group '{id}' has no active members.")),
        "PreparingRebalance" | "CompletingRebalance" | "Assigning" | "Reconciling" => {
            console.eprint_line(format!("\nWarning: Consumer group '{id}' is rebalancing."));
        }
        "Stable" => {}
        other => {
            let message = format!("Expected a valid consumer group state, but found '{other}'.");
            return Err(Throwable::new("org.apache.kafka.common.KafkaException", message));
        }
    }
    Ok(true)
}
