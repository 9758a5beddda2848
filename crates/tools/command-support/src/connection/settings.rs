//! Merges the sources of client settings, and keeps a cluster's address, credentials and registry together.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use client::{ClientOptions, Properties};

use crate::saved_profiles;
use crate::ui::Failure;

pub(super) const BOOTSTRAP_SERVERS: &str = "bootstrap.servers";
pub const REGISTRY_URL: &str = "schema.registry.url";
const REGISTRY_PREFIXES: [&str; 3] = ["schema.registry.", "basic.auth.", "bearer.auth."];
const PROVIDERS: &str = "config.providers";

/// Merged client settings, with their placeholders resolved.
#[derive(Debug, Default)]
pub struct Settings {
    pub properties: Properties,
    /// The source of each key's value, such as `profile prod`.
    pub sources: BTreeMap<String, String>,
    /// The current profile, if it does not apply because the command names other brokers.
    pub(super) skipped_profile: Option<String>,
    /// The last file that was added.
    file: Option<PathBuf>,
    /// The source of the registry's URL, if the brokers that it had were replaced with others.
    registry_of_other_brokers: Option<String>,
}

impl Settings {
    /// Returns the properties for a client, with the default place for the tokens of `ottla login`.
    pub fn for_client(&self) -> Properties {
        with_login_file(self.properties.clone(), self.file.as_deref())
    }

    /// Returns the properties for the registry's client. `url` replaces the registry of these settings.
    pub fn for_registry(mut self, url: Option<&str>) -> Result<Properties, Failure> {
        if let Some(url) = url {
            self.set("--registry", REGISTRY_URL, url);
        }
        match self.registry_of_other_brokers {
            None => Ok(self.properties),
            Some(source) => Err(Failure::usage(format!(
                "the schema registry of {source} belongs to other brokers than {}; name the registry to use with --registry URL",
                self.properties.get(BOOTSTRAP_SERVERS).unwrap_or_default()
            ))),
        }
    }

    /// Returns the brokers if `-X` names them.
    pub(crate) fn typed_brokers(&self) -> Option<String> {
        let is_typed = self.sources.get(BOOTSTRAP_SERVERS).is_some_and(|source| source == "-X");
        self.properties.get(BOOTSTRAP_SERVERS).filter(|_| is_typed).map(str::to_owned)
    }

    /// Returns a line that explains why the current profile does not apply, if it does not.
    pub fn note_on_skipped_profile(&self) -> Option<String> {
        let name = self.skipped_profile.as_ref()?;
        Some(format!(
            "profile {name} is not used, because other brokers or a file with its own are named; -p {name} uses it"
        ))
    }

    pub(super) fn add_file(&mut self, source: &str, path: &Path, layer: Properties) -> Result<(), Failure> {
        self.file = Some(path.to_owned());
        self.add(source, layer)
    }

    /// Adds settings that take precedence. Their placeholders may use the providers of earlier ones.
    pub(super) fn add(&mut self, source: &str, layer: Properties) -> Result<(), Failure> {
        let keys: BTreeSet<String> = layer.iter().map(|(key, _)| key.to_owned()).collect();
        let mut resolved = filtered(&self.properties, |key| key.starts_with(PROVIDERS));
        resolved.extend(layer);
        resolved.resolve_placeholders().map_err(|error| Failure::usage(format!("{source}: {error}")))?;
        self.merge(source, filtered(&resolved, |key| keys.contains(key)));
        Ok(())
    }

    pub(super) fn set(&mut self, source: &str, key: &str, value: &str) {
        let mut layer = Properties::default();
        layer.set(key, value);
        self.merge(source, layer);
    }

    fn merge(&mut self, source: &str, layer: Properties) {
        if let Some((brokers, earlier)) =
            layer.get(BOOTSTRAP_SERVERS).zip(self.properties.get(BOOTSTRAP_SERVERS))
            && !are_among(brokers, earlier)
            && !registry_urls(&self.properties).is_empty()
        {
            self.registry_of_other_brokers = self.sources.get(REGISTRY_URL).cloned();
        }
        if layer.get(REGISTRY_URL).is_some() {
            self.registry_of_other_brokers = None;
            let earlier = registry_urls(&self.properties);
            if !earlier.is_empty() && !registry_urls(&layer).iter().all(|url| earlier.contains(url)) {
                self.remove(|key| REGISTRY_PREFIXES.iter().any(|prefix| key.starts_with(prefix)));
            }
        }
        // A client prefers these keys, so it would authenticate as the earlier user.
        if layer.get("sasl.jaas.config").is_some() {
            self.remove(|key| matches!(key, "sasl.username" | "sasl.password"));
        }
        self.sources.extend(layer.iter().map(|(key, _)| (key.to_owned(), source.to_owned())));
        self.properties.extend(layer);
    }

    fn remove(&mut self, is_removed: impl Fn(&str) -> bool) {
        self.sources.retain(|key, _| !is_removed(key));
        self.properties = filtered(&self.properties, |key| !is_removed(key));
    }
}

/// Unless the settings say otherwise, the tokens of `ottla login` are stored beside the `file` that has the settings.
pub fn with_login_file(mut properties: Properties, file: Option<&Path>) -> Properties {
    if let Some(file) = file.filter(|_| properties.get(client::LOGIN_FILE).is_none()) {
        properties.set(client::LOGIN_FILE, &saved_profiles::tokens_beside(file).to_string_lossy());
    }
    properties
}

/// Returns the brokers that `layer` names. Its other placeholders need not resolve.
pub fn brokers_of(layer: &Properties) -> Option<String> {
    let mut address = filtered(layer, |key| key == BOOTSTRAP_SERVERS || key.starts_with(PROVIDERS));
    // An unresolved placeholder is reported when the layer is added.
    drop(address.resolve_placeholders());
    address.get(BOOTSTRAP_SERVERS).map(str::to_owned)
}

/// Returns whether every address in `brokers` is also in `known`.
pub fn are_among(brokers: &str, known: &str) -> bool {
    let addresses = |list: &str| {
        let mut properties = Properties::default();
        properties.set(BOOTSTRAP_SERVERS, &list.to_ascii_lowercase());
        ClientOptions::from_properties(&properties).ok().map(|options| options.bootstrap)
    };
    let both = addresses(brokers).zip(addresses(known));
    both.is_some_and(|(brokers, known)| brokers.iter().all(|address| known.contains(address)))
}

fn registry_urls(properties: &Properties) -> Vec<&str> {
    let urls = properties.get(REGISTRY_URL).unwrap_or_default().split(',');
    urls.map(|url| url.trim().trim_end_matches('/')).filter(|url| !url.is_empty()).collect()
}

fn filtered(properties: &Properties, is_kept: impl Fn(&str) -> bool) -> Properties {
    let mut kept = Properties::default();
    properties.iter().filter(|(key, _)| is_kept(key)).for_each(|(key, value)| kept.set(key, value));
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRODUCTION: &str = "bootstrap.servers=a:1,b:1\nsasl.username=admin\nsasl.password=secret\n\
                              schema.registry.url=http://r:1\nbasic.auth.user.info=admin:secret";

    fn merged(layers: &[&str]) -> Settings {
        let mut settings = Settings::default();
        layers.iter().for_each(|layer| settings.add("a file", Properties::parse(layer).unwrap()).unwrap());
        settings
    }

    #[test]
    fn registry_credentials_go_only_to_their_registry() {
        for (url, is_kept) in
            [(None, true), (Some("http://r:1/"), true), (Some("http://r:1,http://t:1"), false)]
        {
            let properties = merged(&[PRODUCTION]).for_registry(url).unwrap();
            assert_eq!(properties.get("basic.auth.user.info").is_some(), is_kept, "{url:?}");
        }
        let without_url = merged(&["basic.auth.user.info=a:b"]).for_registry(Some("http://t:1")).unwrap();
        assert!(without_url.get("basic.auth.user.info").is_some());
    }

    #[test]
    fn registry_does_not_follow_to_other_brokers() {
        assert!(merged(&[PRODUCTION, "bootstrap.servers=PLAINTEXT://B:1"]).for_registry(None).is_ok());
        let elsewhere = || merged(&[PRODUCTION, "bootstrap.servers=a:1,test:1"]);
        assert!(elsewhere().for_registry(None).unwrap_err().message.contains("other brokers"));
        assert!(elsewhere().for_registry(Some("http://r:1")).is_ok());
    }

    #[test]
    fn later_login_module_replaces_the_user() {
        assert_eq!(merged(&[PRODUCTION, "sasl.jaas.config=x"]).properties.get("sasl.password"), None);
    }

    #[test]
    fn placeholders_are_resolved_once_or_refused() {
        const PROVIDER: &str = "config.providers=env\n\
            config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let settings = merged(&[PROVIDER, "client.id=${env:CARGO_PKG_NAME}"]);
        assert_eq!(settings.properties.get("client.id"), Some("command-support"));
        let unresolved = Properties::parse("sasl.password=${env:CARGO_PKG_NAME}").unwrap();
        assert!(
            Settings::default().add("-X", unresolved).unwrap_err().message.contains("has no provider env")
        );
    }
}
