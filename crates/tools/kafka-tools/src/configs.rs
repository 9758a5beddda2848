//! `kafka-configs.sh`: shows and changes the configuration of topics, brokers, users, clients, addresses, groups and client metrics.

mod added;
mod alter;
mod describe;
mod entities;
mod options;

use crate::Tool;
use crate::connect::{admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught, usage};
use crate::options::Options;
use crate::throwable::Throwable;
use entities::{BROKER_LOGGERS, BROKERS, CLIENTS, Entities, IPS, TYPES, USERS};
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-configs", options: opt::ALL, main };

const ABOUT: &str = "Prints and changes configs, quotas and SCRAM credentials.";

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let done = run(arguments, console);
    caught(done, |error| {
        let is_terse = error.is_illegal_argument()
            || error.is_about_options()
            || error.is("InvalidConfigurationException")
            || error.is("UnsupportedVersionException");
        if is_terse {
            console.eprint_line(error.message());
        } else {
            let arguments = arguments.join(" ");
            console.eprint_line(format!("Error while executing config command with args '{arguments}'"));
            console.eprint_text(error.trace());
        }
    })
}

fn run(arguments: &[String], console: &mut Console) -> Outcome {
    let options = Options::parse(opt::ALL, arguments)?;
    options.check_help(ABOUT)?;
    let entities = Entities::new(&options)?;
    check(&options, &entities)?;
    let properties = properties(options.text(&opt::COMMAND_CONFIG)?)?;
    let bootstrap = match options.text(&opt::BOOTSTRAP_SERVER)? {
        Some(bootstrap) => bootstrap,
        None => options.text_or_empty(&opt::BOOTSTRAP_CONTROLLER)?,
    };
    if options.has(&opt::ALTER) && entities.types.len() != entities.names.len() {
        return Err(refused("An entity name must be specified for every entity type"));
    }
    let admin = admin(properties, bootstrap, "adminclient-1")?
        .of_controllers_if(options.has(&opt::BOOTSTRAP_CONTROLLER));
    if options.has(&opt::ALTER) {
        wait(alter::alter(&options, &entities, &admin, console))
    } else {
        wait(describe::describe(&entities, options.has(&opt::ALL_CONFIGS), &admin, console))
    }
}

fn refused(message: impl Into<String>) -> crate::end::Stop {
    Throwable::illegal_argument(message).into()
}

fn check(options: &Options, entities: &Entities) -> Outcome {
    if options.count(&[opt::ALTER, opt::DESCRIBE]) != 1 {
        return usage("Command must include exactly one action: --describe, --alter");
    }
    options.check_conflicts(&opt::DESCRIBE, &[opt::ADD_CONFIG, opt::DELETE_CONFIG])?;
    let types = &entities.types;
    let doubled = crate::text::duplicates(types);
    if !doubled.is_empty() {
        return Err(refused(format!("Duplicate entity type(s) specified: {}", doubled.join(","))));
    }
    let connections = options.count(&[opt::BOOTSTRAP_SERVER, opt::BOOTSTRAP_CONTROLLER]);
    if connections == 0 {
        return Err(refused("Either --bootstrap-server or --bootstrap-controller must be specified."));
    }
    if let Some(unknown) = types.iter().find(|kind| !TYPES.contains(&&***kind)) {
        return Err(refused(format!(
            "Invalid entity type {unknown}, the entity type must be one of {} with a --bootstrap-server or \
             --bootstrap-controller argument",
            TYPES.join(", ")
        )));
    }
    let has = |kind: &str| types.iter().any(|one| one == kind);
    if types.is_empty() {
        return Err(refused("At least one entity type must be specified"));
    }
    if types.len() > 1 && !(types.len() == 2 && has(USERS) && has(CLIENTS)) {
        return Err(refused("Only 'users' and 'clients' entity types may be specified together"));
    }
    if options.count(&[opt::ENTITY_NAME, opt::ENTITY_TYPE, opt::ENTITY_DEFAULT]) > 0 && entities.has_flags {
        return Err(refused(
            "--entity-{type,name,default} should not be used in conjunction with specific entity flags",
        ));
    }
    if connections > 1 {
        return Err(refused("Only one of --bootstrap-server or --bootstrap-controller can be specified"));
    }
    check_names(options, entities)?;
    if options.has(&opt::ALTER) { check_alter(options, entities) } else { Ok(()) }
}

fn check_names(options: &Options, entities: &Entities) -> Outcome {
    let has = |kind: &str| entities.types.iter().any(|one| one == kind);
    let kinds = entities.types.join(",");
    let mut named = entities.names.iter().filter(|name| !name.is_empty());
    if (has(BROKERS) || has(BROKER_LOGGERS))
        && let Some(name) = named.clone().find(|name| name.parse::<i32>().is_err())
    {
        return Err(refused(format!(
            "The entity name for {kinds} must be a valid integer broker id, but it is: {name}"
        )));
    }
    if has(IPS)
        && let Some(name) = named.find(|name| !entities::is_host(name))
    {
        return Err(refused(format!(
            "The entity name for {kinds} must be a valid IP or resolvable host, but it is: {name}"
        )));
    }
    if options.has(&opt::DESCRIBE) {
        let may_have_default = [USERS, CLIENTS, BROKERS, IPS].iter().any(|kind| has(kind));
        if options.has(&opt::ENTITY_DEFAULT) && !may_have_default {
            return Err(refused(format!(
                "--entity-default must not be specified with --describe of {kinds}"
            )));
        }
        if has(BROKER_LOGGERS) && entities.names.iter().all(String::is_empty) {
            return Err(refused(format!("An entity name must be specified with --describe of {kinds}")));
        }
    }
    Ok(())
}

fn check_alter(options: &Options, entities: &Entities) -> Outcome {
    let may_have_default =
        [USERS, CLIENTS, BROKERS, IPS].iter().any(|kind| entities.types.iter().any(|one| one == kind));
    if may_have_default && entities.names.is_empty() {
        return Err(refused(
            "An entity-name or default entity must be specified with --alter of users, clients, brokers or ips",
        ));
    }
    if !may_have_default && entities.names.iter().all(String::is_empty) {
        let kinds = entities.types.join(",");
        return Err(refused(format!("An entity name must be specified with --alter of {kinds}")));
    }
    if options.count(&[opt::ADD_CONFIG, opt::ADD_CONFIG_FILE]) == 2 {
        return Err(refused("Only one of --add-config or --add-config-file must be specified"));
    }
    if options.count(&[opt::ADD_CONFIG, opt::ADD_CONFIG_FILE, opt::DELETE_CONFIG]) == 0 {
        return Err(refused(
            "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter",
        ));
    }
    Ok(())
}
