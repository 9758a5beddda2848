//! `ottla profile`: named clusters.

mod jaas;
mod paths;
mod show;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::{ClientOptions, Properties};
use serde_json::{Value, json};

use super::client_settings;
use super::connection::{DEFAULT_BROKERS, are_among, brokers_of, with_login_file};
use super::saved_profiles::{self, choose, clear, current_name, delete, failed, load};
use super::ui::{Column, Failure, Outcome, Output, col, print_stderr, table, write_out};
use super::words::parse_assignment;

#[derive(Subcommand, Debug)]
pub(crate) enum ProfileVerb {
    /// List profiles; * marks the default one
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Save a cluster's connection settings as a profile
    #[command(after_help = "Examples:\n  ottla profile create test bootstrap.servers=test:9092\n  \
                            ottla profile create prod --from client.properties")]
    Create(CreateArgs),
    /// Show the settings that commands would use, and where each comes from; secrets are hidden
    #[command(
        after_help = "Examples:\n  ottla profile show\n  ottla profile show prod\n  ottla profile show --config client.properties"
    )]
    Show(show::ShowArgs),
    /// Make a profile the default
    Use(NameArgs),
    /// Clear the default profile
    Clear(PlainArgs),
    /// Delete a profile
    #[command(visible_alias = "rm")]
    Delete(NameArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    /// The output format
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    name: String,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    name: String,
    /// Client settings, by their Java, librdkafka or rpk names; paths are saved as absolute paths
    #[arg(value_name = "KEY=VALUE", value_parser = parse_assignment)]
    settings: Vec<(String, String)>,
    /// Start from the settings in this file
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
}

pub(crate) fn run(verb: ProfileVerb) -> ExitCode {
    let (command, output, done) = match verb {
        ProfileVerb::List(args) => ("profile list", args.output, list(args.output)),
        ProfileVerb::Create(args) => ("profile create", Output::Table, create(&args)),
        ProfileVerb::Show(args) => return show::run(args),
        ProfileVerb::Use(args) => ("profile use", Output::Table, choose(&args.name)),
        ProfileVerb::Clear(args) => ("profile clear", args.output, clear()),
        ProfileVerb::Delete(args) => ("profile delete", Output::Table, delete(&args.name)),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => Outcome::report(failure, command, output),
    }
}

const COLUMNS: &[Column] = &[col("PROFILE", "profile"), col("IN-USE", "in_use"), col("BROKERS", "brokers")];

fn list(output: Output) -> Result<(), Failure> {
    let current = current_name();
    let mut items: Vec<Value> = Vec::new();
    for name in saved_profiles::names()? {
        let brokers = load(&name)?.first(&["bootstrap.servers", "metadata.broker.list"]).map(str::to_owned);
        items.push(json!({
            "profile": name,
            "in_use": if current.as_ref() == Some(&name) { "*" } else { "" },
            "brokers": brokers,
        }));
    }
    match output {
        Output::Json => Outcome::table(COLUMNS, items).print_json("profile list"),
        Output::Yaml => Outcome::table(COLUMNS, items).print_yaml("profile list"),
        _ => drop(write_out(table(COLUMNS, &items, true).as_bytes())),
    }
    Ok(())
}

fn create(args: &CreateArgs) -> Result<(), Failure> {
    let mut properties = match &args.from {
        Some(from) => paths::absolute(&Properties::read(from).map_err(failed(from))?, from.parent())?,
        None => Properties::default(),
    };
    let typed = client_settings::from_arguments(&args.settings, &properties)?;
    properties.extend(paths::absolute(&typed, None)?);
    client_settings::warn_of_misspellings(&properties);
    // The profile keeps its placeholders, whose values need not exist yet.
    let mut for_client = with_login_file(properties.clone(), Some(&saved_profiles::path_of(&args.name)?));
    match for_client.resolve_placeholders() {
        Ok(()) => drop(
            ClientOptions::from_properties(&for_client).map_err(|error| Failure::usage(error.to_string()))?,
        ),
        Err(error) => print_stderr(&format!("warning: {error}")),
    }
    // A sign-in was meant for the brokers that the profile had.
    let brokers = |profile: &Properties| brokers_of(profile).unwrap_or_else(|| DEFAULT_BROKERS.to_owned());
    if load(&args.name).is_ok_and(|earlier| !are_among(&brokers(&properties), &brokers(&earlier))) {
        saved_profiles::delete_tokens(&args.name)?;
    }
    let path = saved_profiles::save(&args.name, &properties)?;
    print_stderr(&format!("saved profile {} in {}", args.name, path.display()));
    Ok(())
}
