//! The options that select a cluster and the credentials for it.

mod settings;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use client::{ClientOptions, Cluster, Properties, SchemaRegistry};

use super::client_settings;
use super::saved_profiles;
use super::ui::Failure;
use super::words::parse_span;
use settings::BOOTSTRAP_SERVERS;
pub use settings::{REGISTRY_URL, Settings, are_among, brokers_of, with_login_file};

pub const CONNECTION_HEADING: &str = "Connection";
pub const DEFAULT_BROKERS: &str = "localhost:9092";

// A doc comment here would become the description of the commands that include these options.
#[derive(Args, Clone, Debug)]
pub struct Connection {
    /// Bootstrap brokers [default: localhost:9092; environment: OTTLA_BROKERS, KAFKA_BROKERS]
    #[arg(short, long, visible_alias = "bootstrap-server", value_name = "HOST:PORT,…", help_heading = CONNECTION_HEADING)]
    pub brokers: Option<String>,
    /// A client setting, by its Java, librdkafka or rpk name; repeatable
    #[arg(short = 'X', value_name = "KEY=VALUE", help_heading = CONNECTION_HEADING)]
    pub properties: Vec<String>,
    /// A client.properties file, as for Kafka's tools
    #[arg(long, value_name = "FILE", help_heading = CONNECTION_HEADING)]
    pub config: Option<PathBuf>,
    /// A connection profile, saved with ottla profile create [default: OTTLA_PROFILE or the current one, unless other brokers are named]
    #[arg(short, long, value_name = "NAME", help_heading = CONNECTION_HEADING)]
    pub profile: Option<String>,
    /// How long to wait for a broker's response
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_span, help_heading = CONNECTION_HEADING)]
    pub timeout: Duration,
}

/// The second cluster of a command.
#[derive(Debug)]
pub struct OtherCluster {
    pub cluster: Arc<Cluster>,
    registry: Result<Properties, Failure>,
}

impl OtherCluster {
    /// Returns the registry that the cluster's own settings name, or else its built-in one.
    pub fn registry(&self) -> Result<SchemaRegistry, Failure> {
        let properties = self.registry.as_ref().map_err(|_| {
            Failure::usage(
                "the other cluster's settings name a schema registry, but for other brokers; use settings with the right bootstrap.servers"
                    .to_owned(),
            )
        })?;
        SchemaRegistry::new(properties, &self.cluster).map_err(|error| Failure::usage(error.to_string()))
    }
}

impl Connection {
    /// Merges the environment, the profile, the file and the command line.
    ///
    /// A profile that the command line does not name applies only to its own brokers, and not to a file that names brokers.
    pub fn settings(&self) -> Result<Settings, Failure> {
        let file =
            self.config.as_deref().map(|path| read_properties(path).map(|it| (path, it))).transpose()?;
        let typed = self.properties.iter().map(|setting| {
            client_settings::split(setting).ok_or_else(|| {
                Failure::usage(format!("-X {}: expected KEY=VALUE", ::config::redact_urls(setting)))
            })
        });
        let typed = typed.collect::<Result<Vec<_>, _>>()?;
        let mut given = file.as_ref().map_or_default(|(_, properties)| properties.clone());
        let file_brokers = brokers_of(&given);
        given.extend(client_settings::from_arguments(&typed, &given)?);
        if self.brokers.is_none() {
            refuse_misspelled_brokers(&given)?;
        }

        let mut merged = Settings::default();
        let selected = self.profile.clone().or_else(|| variable("OTTLA_PROFILE"));
        let environment = ["OTTLA_BROKERS", "KAFKA_BROKERS"]
            .into_iter()
            .find_map(|name| Some((name, variable(name)?)))
            .filter(|_| selected.is_none());
        if let Some(name) = selected.or_else(saved_profiles::current_name) {
            let named = self.brokers.clone().or_else(|| brokers_of(&given));
            let named = named.or_else(|| environment.clone().map(|(_, brokers)| brokers));
            let profile = saved_profiles::load(&name)?;
            if self.uses_profile(&name, &profile, named.as_deref(), file_brokers.as_deref())? {
                merged.add_file(&format!("profile {name}"), &saved_profiles::path_of(&name)?, profile)?;
            } else {
                merged.skipped_profile = Some(name);
            }
        }
        if let Some((name, brokers)) =
            environment.filter(|_| self.brokers.is_none() && brokers_of(&given).is_none())
        {
            merged.set(&format!("environment {name}"), BOOTSTRAP_SERVERS, &brokers);
        }
        if let Some((path, properties)) = file {
            merged.add_file(&format!("--config {}", path.display()), path, properties)?;
        }
        let mut typed = client_settings::from_arguments(&typed, &merged.properties)?;
        // One layer, so that a registry that is typed belongs to the brokers that are typed.
        self.brokers.iter().for_each(|brokers| typed.set(BOOTSTRAP_SERVERS, brokers));
        merged.add("-X", typed)?;
        if self.brokers.is_some() {
            merged.sources.insert(BOOTSTRAP_SERVERS.to_owned(), "--brokers".to_owned());
        }
        refuse_misspelled_brokers(&merged.properties)?;
        Ok(merged)
    }

    /// Returns whether a profile applies. `named` are the brokers from the other sources, and `of_file` those of `--config`.
    fn uses_profile(
        &self,
        name: &str,
        profile: &Properties,
        named: Option<&str>,
        of_file: Option<&str>,
    ) -> Result<bool, Failure> {
        let own = brokers_of(profile);
        if self.profile.is_none() {
            let own = own.as_deref().unwrap_or(DEFAULT_BROKERS);
            return Ok(of_file.is_none() && named.is_none_or(|named| are_among(named, own)));
        }
        match own.as_deref().zip(of_file) {
            Some((own, of_file)) if !are_among(of_file, own) => Err(Failure::usage(format!(
                "profile {name} is for {own}, but the file of --config is for {of_file}; pass only one of them"
            ))),
            _ => Ok(true),
        }
    }

    /// Returns the options of a client, and warns of settings that seem misspelled unless `is_quiet`.
    pub fn options(&self, is_quiet: bool) -> Result<ClientOptions, Failure> {
        let settings = self.settings()?;
        if !is_quiet {
            client_settings::warn_of_misspellings(&settings.properties);
            let typed = settings.sources.iter().filter(|(_, source)| *source == "-X");
            typed.for_each(|(key, _)| client_settings::warn_if_unused(key));
        }
        self.options_from(&settings.for_client())
    }

    /// Connects to a second cluster with this command's timeout. It inherits no other setting.
    pub fn other_cluster(&self, brokers: Option<&str>, file: Option<&Path>) -> Result<OtherCluster, Failure> {
        let mut settings = Settings::default();
        if let Some(path) = file {
            settings.add_file(&path.display().to_string(), path, read_properties(path)?)?;
        }
        if let Some(brokers) = brokers {
            settings.set("the command line", BOOTSTRAP_SERVERS, brokers);
        }
        if settings.properties.get(BOOTSTRAP_SERVERS).is_none() {
            return Err(Failure::usage(
                "specify the brokers of the other cluster: bootstrap.servers is not set".to_owned(),
            ));
        }
        let cluster = Arc::new(Cluster::new(self.options_from(&settings.for_client())?));
        Ok(OtherCluster { cluster, registry: settings.for_registry(None) })
    }

    /// Returns the options of a client with these settings and this command's timeout.
    fn options_from(&self, properties: &Properties) -> Result<ClientOptions, Failure> {
        let options = ClientOptions::from_properties(properties);
        let options = options.map_err(|error| Failure::usage(error.to_string()))?;
        Ok(ClientOptions { request_timeout: self.timeout.max(Duration::from_millis(1)), ..options })
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn read_properties(path: &Path) -> Result<Properties, Failure> {
    Properties::read(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
}

/// Refuses settings that seem to name brokers under a key that is not read. Ignoring them would send the command to another cluster.
fn refuse_misspelled_brokers(properties: &Properties) -> Result<(), Failure> {
    const SUFFIXES: [&str; 4] = ["bootstrapservers", "bootstrapserver", "brokerlist", "brokers"];
    const NAMES: [&str; 5] = ["bootstrap", "broker", "servers", "server", "seeds"];
    let names_brokers = |key: &str| {
        let letters: String = key.to_lowercase().chars().filter(char::is_ascii_alphanumeric).collect();
        SUFFIXES.iter().any(|ending| letters.ends_with(ending))
            || NAMES.contains(&&*letters)
            || ::config::nearest(key, ["bootstrap.servers"].into_iter()).is_some()
    };
    match properties.iter().find(|(key, _)| names_brokers(key)) {
        Some((key, value)) if properties.get("bootstrap.servers").is_none() => Err(Failure::usage(format!(
            "{key:?} is not a known setting; to connect to {value}, set bootstrap.servers"
        ))),
        _ => Ok(()),
    }
}
