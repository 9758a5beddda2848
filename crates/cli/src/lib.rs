//! The command line. `ottla` without arguments starts a broker. Other commands here inspect its
//! configuration, and those in the `commands` crate act on a cluster.
//!
//! Exit codes: 0 for success, 1 for a runtime failure, 2 for a usage or configuration error.

mod acl;
mod completion;
mod config_check;
mod config_defaults;
mod config_explain;
mod dev;
mod docker;
mod ephemeral;
mod generate;
mod health;
mod install_tools;
mod kubernetes;
mod overview;
mod peers;
mod remote;
mod serve;
mod start_error;
mod storage;
mod tls;

use std::convert::Infallible;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use config::{Config, ConfigErrors, Sources};

use logging::output::{self, answer, complain};
use start_error::explain_start_error;

/// Exit code for a runtime failure.
const EXIT_FAILED: u8 = 1;
/// Exit code for a usage or configuration error.
const EXIT_USAGE: u8 = 2;

#[derive(Parser, Debug)]
#[command(name = "ottla", version, about = "A Kafka-compatible broker in one binary.", long_about = LONG_ABOUT,
          after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
struct Cli {
    #[command(subcommand)]
    verb: Option<Verb>,
    #[command(flatten)]
    config: ConfigArgs,
}

const LONG_ABOUT: &str = "A Kafka-compatible broker in one binary.\n\n\
    Without arguments, ottla starts one node on localhost:9092 that keeps its data in ./ottla-data. Any Kafka client and \
    all kafka-*.sh tools work with it. Configuration keys are Kafka's own.";

const EXAMPLES: &str = "Examples:\n  ottla                                             start on localhost:9092, data in ./ottla-data\n  ottla serve --data-dir /var/lib/ottla             use another data directory\n  ottla serve --override listeners=PLAINTEXT://0.0.0.0:9092 \\\n              --override advertised.listeners=PLAINTEXT://kafka.example.org:9092\n                                                    let other machines connect\n  ottla serve --config server.properties            start with an Apache Kafka configuration\n  ottla serve --ephemeral                           start a temporary broker for a test\n  ottla dev -n 3                                    start three brokers in this terminal\n  ottla config check --config ottla.toml            validate without starting\n  ottla config explain log.retention.ms             describe a key and show its value\n  ottla topic create orders                         create a topic\n  echo hello | ottla produce orders                 write a record\n  ottla consume orders                              read the topic's records\n  KAFKA_NUM_PARTITIONS=3 ottla                      set a key by environment variable";

#[derive(Subcommand, Debug)]
enum Verb {
    /// Start a broker (the default command)
    #[command(visible_alias = "server", after_help = EXAMPLES)]
    Serve(serve::ServeArgs),
    /// Start a local development cluster in one terminal and one directory
    #[command(
        after_help = "Examples:\n  ottla dev -n 3\n  ottla dev -n 3 --port 19092 --data-dir /tmp/cluster"
    )]
    Dev(dev::DevArgs),
    /// Format, inspect and export a node's log directories, like kafka-storage.sh
    #[command(subcommand)]
    Storage(storage::StorageVerb),
    /// The container entry point: like serve, with container defaults and NAME=VALUE arguments
    #[command(hide = true)]
    Docker { variables: Vec<String> },
    /// The entry points of the Helm chart's pods and hooks
    #[command(subcommand, hide = true)]
    Kubernetes(kubernetes::KubernetesVerb),
    /// Create, inspect, change, copy and delete topics
    #[command(alias = "topics", disable_help_flag = true)]
    Topic(Rest),
    /// Write records to a topic
    #[command(disable_help_flag = true)]
    Produce(Rest),
    /// Read records from topics, with filters and formatting
    #[command(disable_help_flag = true)]
    Consume(Rest),
    /// Query a topic with SQL
    #[command(disable_help_flag = true)]
    Sql(Rest),
    /// Inspect consumer groups and their lag, and reset their offsets
    #[command(alias = "groups", disable_help_flag = true)]
    Group(Rest),
    /// Show the state, controllers and features of a cluster
    #[command(disable_help_flag = true)]
    Cluster(Rest),
    /// Show, raise and lower the cluster's feature levels
    #[command(alias = "features", disable_help_flag = true)]
    Feature(Rest),
    /// Manage subscriptions to the metrics that clients push
    #[command(disable_help_flag = true)]
    ClientMetrics(Rest),
    /// List brokers and their disks; maintenance, decommission and draining
    #[command(alias = "brokers", disable_help_flag = true)]
    Broker(Rest),
    /// List, reassign and balance partitions, and elect leaders
    #[command(alias = "partitions", disable_help_flag = true)]
    Partition(Rest),
    /// List and delete unknown objects in tiered storage
    #[command(disable_help_flag = true)]
    Remote(Rest),
    /// Examine a whole cluster in depth, and show how to fix its problems
    #[command(disable_help_flag = true)]
    Doctor(Rest),
    /// Collect a cluster's state in an archive, for troubleshooting
    #[command(disable_help_flag = true)]
    Debug(Rest),
    /// Manage SCRAM users
    #[command(alias = "users", disable_help_flag = true)]
    User(Rest),
    /// Manage roles, which give their users and groups common ACLs
    #[command(alias = "roles", disable_help_flag = true)]
    Role(Rest),
    /// Manage tenants: a prefix, its owners and the rules for its topics
    #[command(alias = "tenants", disable_help_flag = true)]
    Tenant(Rest),
    /// Sign in with your company account
    #[command(disable_help_flag = true)]
    Login(Rest),
    /// Delete and revoke the tokens of your sign-in
    #[command(disable_help_flag = true)]
    Logout(Rest),
    /// Show your principal, groups, roles and tenants
    #[command(disable_help_flag = true)]
    Whoami(Rest),
    /// Manage delegation tokens, which let others authenticate as you
    #[command(alias = "tokens", disable_help_flag = true)]
    Token(Rest),
    /// List recent clients, with their traffic and errors
    #[command(alias = "clients", disable_help_flag = true)]
    Client(Rest),
    /// Manage quotas for users, client ids and IP addresses
    #[command(alias = "quotas", disable_help_flag = true)]
    Quota(Rest),
    /// Inspect transactions, and abort hanging ones
    #[command(alias = "transactions", disable_help_flag = true)]
    Txn(Rest),
    /// Manage share groups, which consume a topic as a queue
    #[command(alias = "shares", disable_help_flag = true)]
    Share(Rest),
    /// Inspect Kafka Streams groups
    #[command(disable_help_flag = true)]
    Streams(Rest),
    /// Register, check and compare schemas in a schema registry
    #[command(alias = "schemas", disable_help_flag = true)]
    Schema(Rest),
    /// Measure produce and consume performance
    #[command(disable_help_flag = true)]
    Bench(Rest),
    /// Copy a Kafka cluster, preserving record offsets
    #[command(disable_help_flag = true)]
    Import(Rest),
    /// Keep a live copy of another cluster, for disaster recovery or migration
    #[command(alias = "mirrors", disable_help_flag = true)]
    Mirror(Rest),
    /// Keep a topic as an Apache Iceberg table
    #[command(alias = "tables", disable_help_flag = true)]
    Table(Rest),
    /// Manage named connection profiles
    #[command(alias = "profiles", disable_help_flag = true)]
    Profile(Rest),
    /// Check a node's configuration; show and change a cluster's
    #[command(subcommand, alias = "configs")]
    Config(ConfigVerb),
    /// List, check and change ACLs
    #[command(subcommand, alias = "acls")]
    Acl(acl::AclVerb),
    /// Generate TLS certificates for development
    #[command(subcommand)]
    Tls(tls::TlsVerb),
    /// Install links that run ottla as kafka-topics.sh and thirteen other scripts
    #[command(after_help = "Examples:\n  ottla install-kafka-tools ~/.local/bin\n  \
                            kafka-topics.sh --bootstrap-server localhost:9092 --list")]
    InstallKafkaTools(install_tools::InstallArgs),
    /// Print a Prometheus scrape configuration, alert rules or a Grafana dashboard
    #[command(subcommand)]
    Generate(generate::GenerateVerb),
    /// Probe one node, with exit code 0 or 1; cluster health probes all nodes
    #[command(after_help = "Examples:\n  ottla health\n  ottla health --url http://localhost:9644\n  \
                            ottla health -b localhost:9092\n  ottla health --profile prod\n  \
                            ottla health --safe-to-stop --wait 10m\n  ottla health --caught-up --wait 30m")]
    Health(health::HealthArgs),
    /// Print the version
    Version,
    /// Print a completion script for a shell
    #[command(after_help = "Examples:\n  source <(ottla completion bash)\n  ottla completion zsh > _ottla")]
    Completion { shell: clap_complete::Shell },
}

#[derive(Subcommand, Debug)]
enum ConfigVerb {
    /// Validate the configuration without starting; unknown keys are errors
    #[command(
        after_help = "Examples:\n  ottla config check\n  ottla config check --config server.properties"
    )]
    Check(ConfigArgs),
    /// Print a configuration file with every key and its default
    #[command(after_help = "Examples:\n  ottla config defaults > ottla.toml")]
    Defaults,
    /// Describe a configuration key, its valid values and its current value
    #[command(after_help = "Examples:\n  ottla config explain log.retention.ms\n  \
                            ottla config explain retention.ms")]
    Explain {
        /// The key, such as log.retention.ms
        key: String,
        #[command(flatten)]
        config: ConfigArgs,
    },
    /// Show the configuration of a topic, broker, group or other resource
    #[command(disable_help_flag = true)]
    Get(Rest),
    /// Set configuration keys of a topic, broker, group or other resource
    #[command(disable_help_flag = true)]
    Set(Rest),
    /// Reset configuration keys of a resource to their defaults
    #[command(disable_help_flag = true)]
    Unset(Rest),
    /// Compare the configurations of two resources, such as two topics
    #[command(disable_help_flag = true)]
    Diff(Rest),
}

/// The arguments of a verb that `commands` parses itself, so its flags are built only when it is invoked.
#[derive(Args, Debug)]
struct Rest {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    _rest: Vec<OsString>,
}

#[derive(Args, Debug, Default)]
struct ConfigArgs {
    /// Configuration file: ottla.toml, or an Apache Kafka server.properties
    #[arg(long, short, value_name = "FILE", env = "OTTLA_CONFIG")]
    config: Option<PathBuf>,
    /// Set a configuration key, overriding the file and the environment; repeatable
    #[arg(long = "override", short, value_name = "KEY=VALUE", value_parser = parse_override)]
    overrides: Vec<String>,
    /// The data directory [default: ./ottla-data]
    #[arg(long, short, value_name = "DIR", env = "OTTLA_DATA_DIR")]
    data_dir: Option<PathBuf>,
}

/// Converts a value such as `7d` or `1GiB` to a number. Anything invalid is left for the configuration to report.
fn parse_override(text: &str) -> Result<String, Infallible> {
    let converted = text
        .split_once('=')
        .and_then(|(key, value)| Some(format!("{key}={}", commands::with_units(key.trim(), value).ok()?)));
    Ok(converted.unwrap_or_else(|| text.to_owned()))
}

/// Returns the environment. Invalid UTF-8 becomes replacement characters, so that such a setting is rejected
/// rather than ignored.
fn environment() -> Vec<(String, String)> {
    let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
    std::env::vars_os().map(|(name, value)| (text(name), text(value))).collect()
}

impl ConfigArgs {
    fn sources(self) -> Sources {
        let environment = environment();
        Sources {
            file: self.config,
            environment,
            overrides: self.overrides,
            data_dir: self.data_dir,
            is_in_image: docker::launcher::is_in_image(),
            ..Sources::default()
        }
    }

    fn load(self) -> Result<Config, ConfigErrors> {
        Config::load(&self.sources())
    }
}

/// Runs the command given on the command line. `commit` is the source revision that `ottla version` prints.
pub fn main(commit: &str) -> ExitCode {
    let code = run(commit);
    logging::log_repeats(true);
    output::finish();
    code
}

fn run(commit: &str) -> ExitCode {
    if let Some(code) = docker::launcher::maybe_launch() {
        return code;
    }
    let mut words = std::env::args_os();
    if let Some(tool) = words.next().as_deref().and_then(kafka_tools::find) {
        let arguments: Vec<String> = words.map(|word| word.to_string_lossy().into_owned()).collect();
        return ExitCode::from(tool.run(&arguments));
    }
    let mut arguments = std::env::args();
    if arguments.next().is_some_and(|program| docker::is_called_as_script(program.as_ref())) {
        return docker::run(&arguments.collect::<Vec<_>>());
    }
    let arguments = match respelled_arguments() {
        Ok(arguments) => arguments,
        Err(advice) => {
            complain(&format!("error: {advice}"));
            return ExitCode::from(EXIT_USAGE);
        }
    };
    if let Some(noun) = help_noun() {
        return run_noun(noun, vec!["--help".into()]);
    }
    let parser = overview::with_grouped_commands(Cli::command());
    let matches = parser.get_matches_from(std::env::args_os().take(1).chain(arguments));
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    run_verb(cli, commit)
}

fn run_verb(cli: Cli, commit: &str) -> ExitCode {
    match cli.verb {
        None => serve::run(cli.config),
        Some(Verb::Serve(args)) => serve::run_as_child(args),
        Some(Verb::Dev(args)) => dev::run(&args),
        Some(Verb::Storage(verb)) => storage::run(verb),
        Some(Verb::Docker { variables }) => docker::run(&variables),
        Some(Verb::Kubernetes(verb)) => kubernetes::run(&verb),
        Some(Verb::Config(ConfigVerb::Check(args))) => config_check::run(args),
        Some(Verb::Config(ConfigVerb::Defaults)) => config_defaults::run(),
        Some(Verb::Config(ConfigVerb::Explain { key, config })) => config_explain::run(&key, config),
        Some(Verb::Config(
            ConfigVerb::Get(_) | ConfigVerb::Set(_) | ConfigVerb::Unset(_) | ConfigVerb::Diff(_),
        )) => command("config"),
        Some(Verb::Topic(_)) => command("topic"),
        Some(Verb::Produce(_)) => command("produce"),
        Some(Verb::Consume(_)) => command("consume"),
        Some(Verb::Sql(_)) => command("sql"),
        Some(Verb::Group(_)) => command("group"),
        Some(Verb::Cluster(_)) => command("cluster"),
        Some(Verb::Feature(_)) => command("feature"),
        Some(Verb::ClientMetrics(_)) => command("client-metrics"),
        Some(Verb::Broker(_)) => command("broker"),
        Some(Verb::Partition(_)) => command("partition"),
        Some(Verb::Remote(_)) => command(remote::NOUN),
        Some(Verb::Doctor(_)) => command("doctor"),
        Some(Verb::Debug(_)) => command("debug"),
        Some(Verb::User(_)) => command("user"),
        Some(Verb::Role(_)) => command("role"),
        Some(Verb::Tenant(_)) => command("tenant"),
        Some(Verb::Login(_)) => command("login"),
        Some(Verb::Logout(_)) => command("logout"),
        Some(Verb::Whoami(_)) => command("whoami"),
        Some(Verb::Token(_)) => command("token"),
        Some(Verb::Client(_)) => command("client"),
        Some(Verb::Quota(_)) => command("quota"),
        Some(Verb::Txn(_)) => command("txn"),
        Some(Verb::Share(_)) => command("share"),
        Some(Verb::Streams(_)) => command("streams"),
        Some(Verb::Schema(_)) => command("schema"),
        Some(Verb::Bench(_)) => command("bench"),
        Some(Verb::Import(_)) => command("import"),
        Some(Verb::Mirror(_)) => command("mirror"),
        Some(Verb::Table(_)) => command("table"),
        Some(Verb::Profile(_)) => command("profile"),
        Some(Verb::Acl(verb)) => acl::run(&verb),
        Some(Verb::Tls(verb)) => tls::run(&verb),
        Some(Verb::InstallKafkaTools(args)) => install_tools::run(&args),
        Some(Verb::Generate(verb)) => generate::run(&verb),
        Some(Verb::Health(args)) => health::run(args),
        Some(Verb::Version) => answer(&format!("ottla {} (commit {commit})\n", env!("CARGO_PKG_VERSION"))),
        Some(Verb::Completion { shell }) => completion::run(shell),
    }
}

/// Returns the noun of `ottla help NOUN` if that noun parses its own arguments.
fn help_noun() -> Option<&'static str> {
    let mut arguments = std::env::args_os().skip(1);
    let name = arguments.next().filter(|first| first == "help").and_then(|_| arguments.next())?;
    // These two also have node-local subcommands.
    commands::noun(name.to_str()?)
        .or((name == remote::NOUN).then_some(remote::NOUN))
        .filter(|noun| !matches!(*noun, "config" | "acl") && arguments.next().is_none())
}

/// Returns the arguments, with other tools' names of commands replaced by ours.
fn respelled_arguments() -> Result<Vec<OsString>, String> {
    commands::respell_command(std::env::args_os().skip(1).collect())
}

fn arguments_after_noun() -> Vec<OsString> {
    respelled_arguments().unwrap_or_default().into_iter().skip(1).collect()
}

/// Runs a cluster command with the arguments that follow its noun.
fn command(noun: &'static str) -> ExitCode {
    run_noun(noun, arguments_after_noun())
}

fn run_noun(noun: &'static str, arguments: Vec<OsString>) -> ExitCode {
    if noun == remote::NOUN { remote::run(&arguments) } else { commands::run(noun, arguments) }
}

/// Prints all configuration errors and warnings to stderr.
fn report(errors: &ConfigErrors) -> ExitCode {
    for warning in &errors.warnings {
        complain(&format!("warning: {warning}"));
    }
    complain(&errors.to_string());
    ExitCode::from(EXIT_USAGE)
}
