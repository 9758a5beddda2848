//! `ottla group`

mod delete;
mod describe;
mod lag;
mod list;
mod seek;

use std::process::ExitCode;

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub(crate) enum GroupVerb {
    /// Show which groups there are
    #[command(visible_alias = "ls", after_help = "Examples:\n  ottla group list --type consumer")]
    List(list::ListArgs),
    /// Show who is in a group, and what each reads
    #[command(after_help = "Examples:\n  ottla group describe billing")]
    Describe(describe::DescribeArgs),
    /// Show how far behind groups are: in records, in time, and how long they will take to catch up
    #[command(after_help = "Examples:\n  ottla group lag\n  ottla group lag billing --partitions\n  \
                            ottla group lag --sample 10s                 how fast they read, and when they are through\n  \
                            ottla group lag billing --max-time 5m        exit code 1 if it is further behind")]
    Lag(lag::LagArgs),
    /// Move a group without members to another place
    #[command(
        visible_alias = "reset",
        after_help = "Examples:\n  \
                            ottla group seek billing --to '2h ago' --dry-run\n  \
                            ottla group seek billing --to start --topic orders\n  \
                            ottla group seek billing --to-group billing-old"
    )]
    Seek(seek::SeekArgs),
    /// Delete groups without members, with what they have committed
    #[command(visible_alias = "rm")]
    Delete(delete::DeleteArgs),
    /// Delete what a group has committed for a topic
    DeleteOffsets(delete::DeleteOffsetsArgs),
    /// Have members leave a group; those that live join again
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
