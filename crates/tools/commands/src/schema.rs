//! `ottla schema`: subjects and schemas in Ottla's registry, or in any other that has Confluent's API.

mod delete;
mod diff;
mod file;
mod messages;
mod plan;
mod read;
mod register;
mod settings;

use std::process::ExitCode;

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub(crate) enum SchemaVerb {
    /// List the subjects, or the versions of one
    #[command(
        visible_alias = "ls",
        after_help = "Examples:\n  ottla schema list\n  ottla schema list orders-value --deleted\n  ottla schema list --registry http://registry:8081"
    )]
    List(read::ListArgs),
    /// Print a schema
    #[command(
        after_help = "Examples:\n  ottla schema get orders-value > order.avsc\n  ottla schema get orders-value --version 2 -o json    with its id, GUID and references\n  ottla schema get --id 7"
    )]
    Get(read::GetArgs),
    /// Add a schema to a subject as its next version
    #[command(
        after_help = "Examples:\n  ottla schema register orders-value order.avsc\n  ottla schema register orders-value order.proto -r money.proto=money@2\n\nA schema that the subject already has is not added again. The exit code is 3 if the schema is incompatible."
    )]
    Register(register::RegisterArgs),
    /// Check whether a subject would accept a schema
    #[command(
        after_help = "Examples:\n  ottla schema check orders-value order.avsc\n  ottla schema check orders-value order.avsc --deny-warnings -o json\n\nExit codes: 0 compatible, 3 incompatible or misreading old records, 1 the check failed (such as for an invalid schema), 2 usage error."
    )]
    Check(register::CheckArgs),
    /// Show the differences between two versions, or between a version and a file
    #[command(
        after_help = "Examples:\n  ottla schema diff orders-value               the last two versions\n  ottla schema diff orders-value 1 3\n  ottla schema diff orders-value order.avsc    the latest version and the file"
    )]
    Diff(diff::DiffArgs),
    /// Delete a subject, or one of its versions
    #[command(
        visible_alias = "rm",
        after_help = "Examples:\n  ottla schema delete orders-value --version 3\n  ottla schema delete orders-value --permanent --yes"
    )]
    Delete(delete::DeleteArgs),
    /// Show or change the compatibility level and other settings
    #[command(
        after_help = "Examples:\n  ottla schema config                                      the global settings\n  ottla schema config orders-value --compatibility FULL\n  ottla schema config orders-value --set compatibilityPolicy=LENIENT\n  ottla schema config orders-value --reset"
    )]
    Config(settings::ConfigArgs),
    /// Show or change whether schemas may be registered
    #[command(
        after_help = "Examples:\n  ottla schema mode\n  ottla schema mode orders-value --set READONLY\n  ottla schema mode orders-value --reset"
    )]
    Mode(settings::ModeArgs),
}

pub(crate) fn run(verb: SchemaVerb) -> ExitCode {
    match verb {
        SchemaVerb::List(args) => {
            args.common.clone().run("schema list", async |s| read::list(s, &args).await)
        }
        SchemaVerb::Get(args) => args.common.clone().run("schema get", async |s| read::get(s, &args).await),
        SchemaVerb::Register(args) => {
            args.common.clone().run("schema register", async |s| register::register(s, &args).await)
        }
        SchemaVerb::Check(args) => {
            args.common.clone().run("schema check", async |s| register::check(s, &args).await)
        }
        SchemaVerb::Diff(args) => {
            args.common.clone().run("schema diff", async |s| diff::diff(s, &args).await)
        }
        SchemaVerb::Delete(args) => {
            args.common.clone().run("schema delete", async |s| delete::delete(s, &args).await)
        }
        SchemaVerb::Config(args) => {
            args.common.clone().run("schema config", async |s| settings::config(s, &args).await)
        }
        SchemaVerb::Mode(args) => {
            args.common.clone().run("schema mode", async |s| settings::mode(s, &args).await)
        }
    }
}
