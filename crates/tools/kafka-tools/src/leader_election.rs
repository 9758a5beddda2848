//! `kafka-leader-election.sh`: elects each partition's preferred replica, or any live replica, as its leader.

mod options;

use crate::Tool;
use crate::admin::{Admin, Partition};
use crate::connect::{API_TIMEOUT_KEY, admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught};
use crate::options::Options;
use crate::text::{duplicates, join};
use crate::throwable::Throwable;
use crate::{files, json};
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-leader-election", options: opt::ALL, main };

const ABOUT: &str = "Triggers preferred or unclean leader elections.";

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let done = run(arguments, console);
    caught(done, |error| {
        console.eprint_line(error.message());
        console.eprint_line(error.trace());
    })
}

fn failed(message: impl Into<String>) -> Throwable {
    Throwable::new("org.apache.kafka.tools.AdminCommandFailedException", message)
}

fn run(arguments: &[String], console: &mut Console) -> Outcome {
    let options = Options::parse(opt::ALL, arguments)?;
    options.check_help(ABOUT)?;
    check(&options)?;
    let kind = options.text_or_empty(&opt::ELECTION_TYPE)?.to_uppercase();
    let partitions = partitions(&options)?;
    let mut file = options.text(&opt::COMMAND_CONFIG)?;
    if options.has(&opt::ADMIN_CONFIG) {
        console.print_line(
            "Option --admin.config has been deprecated and will be removed in a future version. Use --command-config \
             instead.",
        );
        file = options.text(&opt::ADMIN_CONFIG)?;
    }
    let mut properties = properties(file)?;
    if properties.get(API_TIMEOUT_KEY).is_none() {
        // Java's tool has its own default.
        properties.set(API_TIMEOUT_KEY, "30000");
    }
    let admin = admin(properties, options.text_or_empty(&opt::BOOTSTRAP_SERVER)?, "adminclient-1")?;
    wait(elect(&kind, partitions.as_deref(), &admin, console))
}

fn check(options: &Options) -> Outcome {
    let required = [opt::BOOTSTRAP_SERVER, opt::ELECTION_TYPE];
    let missing = required.iter().filter(|option| !options.has(option)).map(|option| option.name);
    let missing = join(missing, ", ");
    if !missing.is_empty() {
        return Err(failed(format!("Missing required option(s): {missing}")).into());
    }
    options.check_conflicts(&opt::ADMIN_CONFIG, &[opt::COMMAND_CONFIG])?;
    let scopes = [opt::TOPIC, opt::ALL_TOPIC_PARTITIONS, opt::PATH_TO_JSON_FILE];
    if options.count(&scopes) != 1 {
        let names = join(scopes.iter().map(|option| option.name), ", ");
        return Err(failed(format!("One and only one of the following options is required: {names}")).into());
    }
    let (topic, partition) = (opt::TOPIC, opt::PARTITION);
    match (options.has(&topic), options.has(&partition)) {
        (true, false) => Err(failed(format!("Missing required option(s): {}", partition.name)).into()),
        (false, true) => {
            Err(failed(format!("Option {} is only allowed if {} is used", partition.name, topic.name)).into())
        }
        _ => Ok(()),
    }
}

/// Returns the selected partitions, or `None` for all.
fn partitions(options: &Options) -> Result<Option<Vec<Partition>>, Throwable> {
    if let Some(path) = options.text(&opt::PATH_TO_JSON_FILE)? {
        return listed(&files::read(path).map_err(Throwable::in_runtime)?).map(Some);
    }
    let index = options.integer(&opt::PARTITION)?.unwrap_or_default();
    Ok(options.text(&opt::TOPIC)?.map(|topic| vec![Partition::new(topic, index)]))
}

/// Parses `{"partitions":[{"topic":"orders","partition":0}]}`.
fn listed(text: &str) -> Result<Vec<Partition>, Throwable> {
    let file = json::parse_or(text, "Replica election data is empty")?;
    let partitions = file
        .get("partitions")
        .ok_or_else(|| json::operation_failed("Replica election data is missing \"partitions\" field"))?;
    let partition = |one| {
        let topic = json::text(json::field(one, "topic")?)?;
        Ok(Partition { topic, index: json::integer(json::field(one, "partition")?)? })
    };
    let partitions = json::items(partitions)?.iter().map(partition);
    let partitions = partitions.collect::<Result<Vec<_>, _>>().map_err(Throwable::in_runtime)?;
    let doubled = duplicates(&partitions);
    if doubled.is_empty() {
        return Ok(partitions);
    }
    let message = format!("Replica election data contains duplicate partitions: [{}]", join(doubled, ", "));
    Err(json::operation_failed(message))
}

async fn elect(
    kind: &str,
    partitions: Option<&[Partition]>,
    admin: &Admin,
    console: &mut Console,
) -> Outcome {
    let outcomes = match admin.elect_leaders(kind == "UNCLEAN", partitions).await {
        Ok(outcomes) => outcomes,
        Err(error) => {
            let known = [
                ("TimeoutException", "Timeout waiting for election results"),
                ("ClusterAuthorizationException", "Not authorized to perform leader election"),
            ];
            let Some((_, message)) = known.iter().find(|(class, _)| error.is(class)) else {
                return Err(error.in_execution().in_runtime().into());
            };
            console.print_line(message);
            return Err(failed(*message).because(error).into());
        }
    };
    let (mut elected, mut valid, mut refused) = (Vec::new(), Vec::new(), Vec::new());
    for (partition, outcome) in outcomes {
        match outcome {
            Ok(()) => elected.push(partition),
            Err(error) if error.is("ElectionNotNeededException") => valid.push(partition),
            Err(error) => refused.push((partition, error)),
        }
    }
    if !elected.is_empty() {
        let partitions = join(elected, ", ");
        console.print_line(format!(
            "Successfully completed leader election ({kind}) for partitions {partitions}"
        ));
    }
    if !valid.is_empty() {
        console.print_line(format!("Valid replica already elected for partitions {}", join(valid, ", ")));
    }
    for (partition, error) in &refused {
        console.print_line(format!(
            "Error completing leader election ({kind}) for partition: {partition}: {error}"
        ));
    }
    if refused.is_empty() {
        return Ok(());
    }
    let message = format!("{} replica(s) could not be elected", refused.len());
    Err(failed(message).with_suppressed(refused.into_iter().map(|(_, error)| error).collect()).into())
}
