//! `kafka-topics.sh`: creates, lists, describes, changes and deletes topics.

mod change;
mod describe;
mod options;

use crate::Tool;
use crate::admin::{Admin, TopicListing};
use crate::connect::{admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught, usage};
use crate::options::{Opt, Options};
use crate::text::topic_pattern;
use crate::throwable::Throwable;
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-topics", options: opt::ALL, main };

const ACTIONS: [Opt; 5] = [opt::LIST, opt::DESCRIBE, opt::CREATE, opt::ALTER, opt::DELETE];
/// Options that restrict `--describe` to certain partitions.
const REPORTS: [Opt; 4] = [
    opt::UNDER_REPLICATED_PARTITIONS,
    opt::UNDER_MIN_ISR_PARTITIONS,
    opt::AT_MIN_ISR_PARTITIONS,
    opt::UNAVAILABLE_PARTITIONS,
];

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let prepared = prepare(arguments, console);
    let (options, admin) = caught(prepared, |error| {
        console.eprint_line(error.message());
        console.eprint_line(error.trace());
    })?;
    let done = wait(act(&options, &admin, console));
    caught(done, |error| {
        console.print_line(format!("Error while executing topic command : {}", error.message()));
    })
}

fn prepare(arguments: &[String], console: &mut Console) -> Outcome<(Options, Admin)> {
    let options = Options::parse(opt::ALL, arguments)?;
    check(&options, console)?;
    let properties = properties(options.text(&opt::COMMAND_CONFIG)?)?;
    let bootstrap = options.text_or_empty(&opt::BOOTSTRAP_SERVER)?;
    let admin = admin(properties, bootstrap, "adminclient-1")?;
    Ok((options, admin))
}

fn check(options: &Options, console: &mut Console) -> Outcome {
    if options.is_empty() {
        return usage("Create, delete, describe, or change a topic.");
    }
    options.check_help("Lists, describes, creates, alters and deletes topics.")?;
    if options.count(&ACTIONS) != 1 {
        return usage(
            "Command must include exactly one action: --list, --describe, --create, --alter or --delete",
        );
    }
    if options.has(&opt::DELETE_CONFIG) {
        console.eprint_line(
            "delete-config option is no longer supported and deprecated since version 4.0. The config will be fully \
             removed in future releases.",
        );
    }
    if !options.has(&opt::BOOTSTRAP_SERVER) {
        return Err(Throwable::illegal_argument("--bootstrap-server must be specified").into());
    }
    if options.has(&opt::DESCRIBE) && options.has(&opt::IF_EXISTS) {
        match options.count(&[opt::TOPIC, opt::TOPIC_ID]) {
            0 => return usage("--topic or --topic-id is required to describe a topic"),
            2 => console.print_line(
                "Only topic id will be used when both --topic and --topic-id are specified and topicId is not \
                 Uuid.ZERO_UUID",
            ),
            _ => {}
        }
    }
    if options.count(&[opt::LIST, opt::DESCRIBE]) == 0 {
        options.require(&[opt::TOPIC])?;
    }
    if options.has(&opt::ALTER) {
        if options.has(&opt::CONFIG) {
            return usage(format!(
                "Option combination \"[{}, {}]\" can't be used with option \"{}\" (To alter topic configurations, the \
                 kafka-configs tool can be used.)",
                opt::BOOTSTRAP_SERVER,
                opt::CONFIG,
                opt::ALTER
            ));
        }
        options.require(&[opt::PARTITIONS])?;
    }
    check_combinations(options)
}

/// Checks that each option is valid for the chosen action.
fn check_combinations(options: &Options) -> Outcome {
    let only_for = |option: &Opt, actions: &[Opt]| {
        let others = ACTIONS.into_iter().filter(|action| actions.iter().all(|one| one.name != action.name));
        options.check_conflicts(option, &others.collect::<Vec<_>>())
    };
    only_for(&opt::CONFIG, &[opt::ALTER, opt::CREATE])?;
    only_for(&opt::PARTITIONS, &[opt::ALTER, opt::CREATE])?;
    only_for(&opt::REPLICATION_FACTOR, &[opt::CREATE])?;
    only_for(&opt::REPLICA_ASSIGNMENT, &[opt::ALTER, opt::CREATE])?;
    if options.has(&opt::CREATE) {
        options.check_conflicts(&opt::REPLICA_ASSIGNMENT, &[opt::PARTITIONS, opt::REPLICATION_FACTOR])?;
    }
    for report in &REPORTS {
        only_for(report, &[opt::DESCRIBE])?;
        options.check_conflicts(report, &[opt::TOPICS_WITH_OVERRIDES])?;
    }
    only_for(&opt::TOPICS_WITH_OVERRIDES, &[opt::DESCRIBE])?;
    only_for(&opt::IF_EXISTS, &[opt::ALTER, opt::DELETE, opt::DESCRIBE])?;
    only_for(&opt::IF_NOT_EXISTS, &[opt::CREATE])?;
    only_for(&opt::EXCLUDE_INTERNAL, &[opt::LIST, opt::DESCRIBE])
}

async fn act(options: &Options, admin: &Admin, console: &mut Console) -> Outcome {
    if options.has(&opt::CREATE) {
        change::create(options, admin, console).await?;
    } else if options.has(&opt::ALTER) {
        change::alter(options, admin).await?;
    } else if options.has(&opt::DELETE) {
        change::delete(options, admin).await?;
    } else if options.has(&opt::LIST) {
        let names: Vec<String> = chosen(options, admin).await?.into_iter().map(|topic| topic.name).collect();
        console.print_line(names.join("\n"));
    } else {
        describe::describe(options, admin, console).await?;
    }
    Ok(())
}

/// Returns the topics that match `--topic`, or all topics.
async fn chosen(options: &Options, admin: &Admin) -> Result<Vec<TopicListing>, Throwable> {
    let pattern = options.text(&opt::TOPIC)?.map(topic_pattern).transpose()?;
    let mut topics = admin.topics().await?;
    let is_excluded = |topic: &TopicListing| topic.is_internal && options.has(&opt::EXCLUDE_INTERNAL);
    topics.retain(|topic| {
        !is_excluded(topic) && pattern.as_ref().is_none_or(|pattern| pattern.is_match(&topic.name))
    });
    Ok(topics)
}

/// Like [`chosen`], but fails if no topic matches, unless `--if-exists` is given.
async fn existing(options: &Options, admin: &Admin) -> Result<Vec<String>, Throwable> {
    let names: Vec<String> = chosen(options, admin).await?.into_iter().map(|topic| topic.name).collect();
    match options.text(&opt::TOPIC)? {
        Some(requested) if !requested.is_empty() && names.is_empty() && !options.has(&opt::IF_EXISTS) => {
            Err(Throwable::illegal_argument(format!("Topic '{requested}' does not exist as expected")))
        }
        _ => Ok(names),
    }
}
