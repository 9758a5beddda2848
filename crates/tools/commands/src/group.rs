//! `ottla group`

mod delete;
mod describe;
mod lag;
mod list;
mod offsets;
mod seek;

use std::process::ExitCode;

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub(crate) enum GroupVerb {
    /// List groups
    #[command(visible_alias = "ls", after_help = "Examples:\n  ottla group list --type consumer")]
    List(list::ListArgs),
    /// Show a group's members, and its committed offset, lag and owner for each partition
    #[command(after_help = "Examples:\n  ottla group describe billing")]
    Describe(describe::DescribeArgs),
    /// Show the lag of groups in records and in time, and how long they will take to catch up
    #[command(
        after_help = "Examples:\n  ottla group lag\n  ottla group lag billing --partitions\n  ottla group lag --sample 10s                 consumption rate and time to catch up\n  ottla group lag billing --max-time 5m        exit code 1 if it lags by more"
    )]
    Lag(lag::LagArgs),
    /// Reset the offsets of a group that has no members
    #[command(
        visible_alias = "reset",
        after_help = "Examples:\n  \
                            ottla group seek billing --to '2h ago' --dry-run\n  \
                            ottla group seek billing --to start --topic orders\n  \
                            ottla group seek billing --to-group billing-old"
    )]
    Seek(seek::SeekArgs),
    /// Delete groups that have no members, with their committed offsets
    #[command(visible_alias = "rm")]
    Delete(delete::DeleteArgs),
    /// Delete a group's committed offsets for a topic
    DeleteOffsets(delete::DeleteOffsetsArgs),
    /// Remove members from a group; those that are still running rejoin
    RemoveMember(delete::RemoveMemberArgs),
}

pub(crate) fn run(verb: GroupVerb) -> ExitCode {
    match verb {
        GroupVerb::List(args) => args.common.clone().run("group list", async |s| list::run(s, &args).await),
        GroupVerb::Describe(args) => {
            args.common.clone().run("group describe", async |s| describe::run(s, &args).await)
        }
        GroupVerb::Lag(args) => args.common.clone().run("group lag", async |s| lag::run(s, &args).await),
        GroupVerb::Seek(args) => args.common.clone().run("group seek", async |s| seek::run(s, &args).await),
        GroupVerb::Delete(args) => {
            args.common.clone().run("group delete", async |s| delete::run(s, &args).await)
        }
        GroupVerb::DeleteOffsets(args) => {
            args.common.clone().run("group delete-offsets", async |s| delete::offsets(s, &args).await)
        }
        GroupVerb::RemoveMember(args) => {
            args.common.clone().run("group remove-member", async |s| delete::members(s, &args).await)
        }
    }
}
