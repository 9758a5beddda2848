//! `ottla storage`: the equivalent of `kafka-storage.sh`, with the same options. It is optional, because a
//! node formats empty directories on its first start.

mod dump;
mod export;
pub(super) mod format;
pub(crate) mod format_options;
mod info;
mod levels;
mod quorum;
mod recover_quorum;
mod scram;

use std::process::ExitCode;

use clap::{Args, Subcommand};
use config::Config;

use super::{ConfigArgs, EXIT_FAILED, report};
use logging::output::{answer, complain};

#[derive(Subcommand, Debug)]
pub(super) enum StorageVerb {
    /// Format a node's log directories with a cluster id and node id
    #[command(
        after_help = "Examples:\n  ottla storage format -t $(ottla storage random-uuid) -c server.properties\n  \
                            ottla storage format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties --ignore-formatted\n  \
                            ottla storage format --standalone -c server.properties"
    )]
    Format(FormatArgs),
    /// Show the cluster and node that the log directories belong to
    Info(ConfigArgs),
    /// Print the batches and records of segment files, and verify their checksums
    #[command(after_help = "Examples:\n  ottla storage dump ottla-data/orders-0/*.log\n  \
                            ottla storage dump --records ottla-data/__cluster_metadata-0/*.log")]
    Dump(dump::DumpArgs),
    /// Print a new random cluster id
    RandomUuid,
    /// Convert the directories of a stopped node for Apache Kafka
    #[command(after_help = "Examples:\n  ottla storage export-to-kafka -c server.properties\n  \
                            ottla storage export-to-kafka /data/kafka -c server.properties")]
    ExportToKafka(export::ExportArgs),
    /// Make a stopped controller the only voter, after a majority of the voters is permanently lost
    #[command(
        after_help = "Stop all controllers first, and recover exactly one of them. The command lists what may be lost before it \
                            changes anything.\n\n\
                            Examples:\n  ottla storage recover-quorum -c server.properties --dry-run\n  \
                            ottla storage recover-quorum -c server.properties"
    )]
    RecoverQuorum {
        #[command(flatten)]
        options: recover_quorum::RecoverOptions,
        #[command(flatten)]
        config: ConfigArgs,
    },
}

#[derive(Args, Debug)]
pub(super) struct FormatArgs {
    /// The cluster id, the same on all nodes [default: a new one]
    #[arg(long, short = 't', value_name = "ID")]
    cluster_id: Option<String>,
    /// Skip directories that are already formatted
    #[arg(long, short = 'g')]
    ignore_formatted: bool,
    /// The release that determines the initial metadata version
    #[arg(long, short = 'r', value_name = "RELEASE")]
    release_version: Option<String>,
    /// The initial level of a feature; repeatable
    #[arg(long, short = 'f', value_name = "NAME=LEVEL")]
    feature: Vec<String>,
    /// Start a new quorum with this node as its only controller
    #[arg(long, short = 's', conflicts_with_all = ["initial_controllers", "no_initial_controllers"])]
    standalone: bool,
    /// The initial controllers of the quorum, as a comma-separated list of id@host:port:directory-id
    #[arg(long, short = 'I', value_name = "VOTERS", conflicts_with = "no_initial_controllers")]
    initial_controllers: Option<String>,
    /// Join an existing quorum
    #[arg(long, short = 'N')]
    no_initial_controllers: bool,
    /// An initial user, as SCRAM-SHA-512=[name=NAME,password=PASSWORD]; repeatable
    #[arg(long, short = 'S', value_name = "SCRAM")]
    add_scram: Vec<String>,
    #[command(flatten)]
    config: ConfigArgs,
}

pub(super) fn run(verb: StorageVerb) -> ExitCode {
    match verb {
        StorageVerb::Format(args) => with_config(args.config, |config| {
            let format_options = format_options::FormatOptions {
                cluster_id: args.cluster_id,
                ignore_formatted: args.ignore_formatted,
                release_version: args.release_version,
                features: args.feature,
                standalone: args.standalone,
                initial_controllers: args.initial_controllers,
                no_initial_controllers: args.no_initial_controllers,
                infer_origin: false,
                scram: args.add_scram,
            };
            format::format(config, &format_options)
        }),
        StorageVerb::Info(args) => with_config(args, info::info),
        StorageVerb::Dump(args) => dump::run(&args),
        StorageVerb::ExportToKafka(args) => {
            let (config, options) = args.split();
            with_config(config, |config| export::export(config, &options))
        }
        StorageVerb::RecoverQuorum { options, config } => {
            with_config(config, |config| recover_quorum::recover(config, options))
        }
        StorageVerb::RandomUuid => answer(&format!("{}\n", format::random_id())),
    }
}

fn with_config(args: ConfigArgs, command: impl FnOnce(&Config) -> Result<Vec<String>, String>) -> ExitCode {
    let config = match args.load() {
        Ok(config) => config,
        Err(errors) => return report(&errors),
    };
    match command(&config) {
        Ok(lines) => answer(&lines.iter().map(|line| format!("{line}\n")).collect::<String>()),
        Err(error) => {
            complain(&format!("error: {error}"));
            ExitCode::from(EXIT_FAILED)
        }
    }
}
