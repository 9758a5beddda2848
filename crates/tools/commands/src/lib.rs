//! The `ottla` commands that act on a cluster. They work with any broker that speaks the Kafka protocol.
//!
//! ```text
//! arguments ──spellings, clap (one noun alone)──▶ verb ──client──▶ cluster
//!                                               └─▶ Answer: items, failures ──▶ table, JSON, YAML, CSV; exit code
//! ```
//!
//! [`run`] is called with the noun that the user typed. No other noun's parser is built, and no code of this
//! crate runs earlier.

mod acl;
mod balance;
mod broker;
mod client_metrics;
mod clients;
mod cluster;
mod config;
mod controllers;
mod copier;
mod debug;
mod doctor;
mod feature;
mod group;
mod import;
mod login;
mod mirror;
mod modes;
mod partition;
mod profile;
mod quota;
mod report;
mod resource_keys;
mod restored;
mod role;
mod schema;
mod share;
mod spellings;
mod streams;
mod table;
mod tenant;
mod throttle;
mod token;
mod topic;
mod txn;
mod user;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{Args, Command, FromArgMatches, Subcommand};
use command_support::{
    client_settings, common, connection, interrupt, registry, saved_profiles, ui, unavailable, words,
};
use record_commands::{bench, consume, decoding, load, produce, sql};

pub use common::{Common, Session};
pub use connection::Connection;
pub use plans::Plan;
pub use query::time::parse_span;
pub use restored::restored_brokers;
pub use spellings::respell_command;
use ui::Output;
pub use ui::{Column, Failure, Outcome, col, escape};
pub use words::with_units;

const NOUNS: [&str; 32] = [
    "topic",
    "produce",
    "consume",
    "sql",
    "group",
    "config",
    "cluster",
    "feature",
    "client-metrics",
    "broker",
    "doctor",
    "debug",
    "acl",
    "user",
    "role",
    "tenant",
    "whoami",
    "login",
    "logout",
    "token",
    "quota",
    "client",
    "partition",
    "txn",
    "share",
    "streams",
    "schema",
    "bench",
    "profile",
    "import",
    "mirror",
    "table",
];

/// Returns `name` as a static string if it is a known noun.
#[must_use]
pub fn noun(name: &str) -> Option<&'static str> {
    NOUNS.into_iter().find(|noun| *noun == name)
}

/// Runs `ottla NOUN …` with the `arguments` that follow the noun. The exit code is 0 on success, 1 on failure,
/// 2 on a usage error and 3 for an incompatible schema.
pub fn run(noun: &'static str, arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    match noun {
        "topic" => verbs(noun, &arguments, topic::run),
        "produce" => verb(noun, &arguments, produce::run),
        "consume" => verb(noun, &arguments, consume::run),
        "sql" => verb(noun, &arguments, sql::run),
        "group" => verbs(noun, &arguments, group::run),
        "config" => verbs(noun, &arguments, config::run),
        "cluster" => verbs(noun, &arguments, cluster::run),
        "feature" => verbs(noun, &arguments, feature::run),
        "client-metrics" => verbs(noun, &arguments, client_metrics::run),
        "broker" => verbs(noun, &arguments, broker::run),
        "doctor" => verb(noun, &arguments, doctor::run),
        "debug" => verbs(noun, &arguments, debug::run),
        "acl" => verbs(noun, &arguments, acl::run),
        "user" => verbs(noun, &arguments, user::run),
        "role" => verbs(noun, &arguments, role::run),
        "tenant" => verbs(noun, &arguments, tenant::run),
        "login" => verb(noun, &arguments, login::run),
        "logout" => verb(noun, &arguments, login::run_logout),
        "whoami" => verb(noun, &arguments, role::who_am_i),
        "token" => verbs(noun, &arguments, token::run),
        "client" => verbs(noun, &arguments, clients::run),
        "quota" => verbs(noun, &arguments, quota::run),
        "partition" => verbs(noun, &arguments, partition::run),
        "txn" => verbs(noun, &arguments, txn::run),
        "share" => verbs(noun, &arguments, share::run),
        "streams" => verbs(noun, &arguments, streams::run),
        "schema" => verbs(noun, &arguments, schema::run),
        "bench" => verbs(noun, &arguments, bench::run),
        "profile" => verbs(noun, &arguments, profile::run),
        "import" => verb(noun, &arguments, import::run),
        "mirror" => verbs(noun, &arguments, mirror::run),
        "table" => verbs(noun, &arguments, table::run),
        _ => {
            let failure = Failure::usage(format!("unknown command: ottla {noun}"));
            Outcome::report(failure, noun, Output::Table)
        }
    }
}

/// Returns a noun's full command tree, for completion scripts and manuals.
#[must_use]
pub fn command(noun: &str) -> Option<Command> {
    let noun = self::noun(noun)?;
    let command = Command::new(noun);
    Some(match noun {
        "topic" => topic::TopicVerb::augment_subcommands(command),
        "produce" => produce::ProduceArgs::augment_args(command),
        "consume" => consume::ConsumeArgs::augment_args(command),
        "sql" => sql::SqlArgs::augment_args(command),
        "group" => group::GroupVerb::augment_subcommands(command),
        "config" => config::ConfigVerb::augment_subcommands(command),
        "cluster" => cluster::ClusterVerb::augment_subcommands(command),
        "feature" => feature::FeatureVerb::augment_subcommands(command),
        "client-metrics" => client_metrics::ClientMetricsVerb::augment_subcommands(command),
        "broker" => broker::BrokerVerb::augment_subcommands(command),
        "doctor" => doctor::DoctorArgs::augment_args(command),
        "debug" => debug::DebugVerb::augment_subcommands(command),
        "acl" => acl::AclVerb::augment_subcommands(command),
        "user" => user::UserVerb::augment_subcommands(command),
        "role" => role::RoleVerb::augment_subcommands(command),
        "tenant" => tenant::TenantVerb::augment_subcommands(command),
        "login" => login::LoginArgs::augment_args(command),
        "logout" => login::LogoutArgs::augment_args(command),
        "whoami" => role::PlainArgs::augment_args(command),
        "token" => token::TokenVerb::augment_subcommands(command),
        "client" => clients::ClientVerb::augment_subcommands(command),
        "quota" => quota::QuotaVerb::augment_subcommands(command),
        "partition" => partition::PartitionVerb::augment_subcommands(command),
        "txn" => txn::TxnVerb::augment_subcommands(command),
        "share" => share::ShareVerb::augment_subcommands(command),
        "streams" => streams::StreamsVerb::augment_subcommands(command),
        "schema" => schema::SchemaVerb::augment_subcommands(command),
        "bench" => bench::BenchVerb::augment_subcommands(command),
        "profile" => profile::ProfileVerb::augment_subcommands(command),
        "import" => import::ImportArgs::augment_args(command),
        "mirror" => mirror::MirrorVerb::augment_subcommands(command),
        "table" => table::TableVerb::augment_subcommands(command),
        _ => return None,
    })
}

/// Parses `arguments` as one of a noun's verbs, and runs it. Public for nouns that are defined outside this crate.
pub fn verbs<V: Subcommand>(noun: &'static str, arguments: &[OsString], run: fn(V) -> ExitCode) -> ExitCode {
    let command = V::augment_subcommands(Command::new(noun).bin_name(format!("ottla {noun}")));
    parse(noun, command.subcommand_required(true).arg_required_else_help(true), arguments, run)
}

fn verb<A: Args>(noun: &'static str, arguments: &[OsString], run: fn(&A) -> ExitCode) -> ExitCode {
    let command = A::augment_args(Command::new(noun).bin_name(format!("ottla {noun}")));
    parse(noun, command, arguments, |args: A| run(&args))
}

fn parse<T: FromArgMatches>(
    noun: &str,
    command: Command,
    arguments: &[OsString],
    run: impl FnOnce(T) -> ExitCode,
) -> ExitCode {
    let arguments = &match spellings::respell_options(&command, arguments) {
        Ok(respelled) => respelled,
        Err(advice) => {
            let output = if common::wants_json(arguments) { Output::Json } else { Output::Table };
            return Outcome::report(Failure::usage(advice), noun, output);
        }
    };
    let with_name = std::iter::once(OsString::from(noun)).chain(arguments.iter().cloned());
    let parsed = command.try_get_matches_from(with_name).and_then(|matches| T::from_arg_matches(&matches));
    match parsed {
        Ok(verb) => run(verb),
        Err(error) if !error.use_stderr() => {
            // The user asked for help.
            drop(error.print());
            ExitCode::SUCCESS
        }
        Err(error) => {
            if common::wants_json(arguments) {
                Outcome::default()
                    .failed(Failure::usage(error.to_string().trim().to_owned()))
                    .print_json(noun);
            }
            drop(error.print());
            ExitCode::from(ui::EXIT_USAGE)
        }
    }
}

#[test]
fn flag_names_are_unique_per_verb() {
    for noun in NOUNS {
        command(noun).unwrap().debug_assert();
    }
}
