//! Settings of the web console that need parsing or depend on others.

use std::net::IpAddr;

use security::acl::HostPattern;

use super::error::Problem;
use super::{Config, Listener, Origin, keys};

impl Config {
    /// Returns the broker listener that the console connects to, or `None` if the configured one does not exist.
    #[must_use]
    pub fn console_broker_listener(&self) -> Option<Listener> {
        let find = |name: &str| {
            self.broker_listeners()
                .into_iter()
                .find(|listener| listener.name.eq_ignore_ascii_case(name.trim()))
        };
        let configured = self.get_optional_str(keys::OTTLA_CONSOLE_BROKER_LISTENER_NAME);
        if let Some(name) = configured.filter(|name| !name.trim().is_empty()) {
            return find(&name);
        }
        let is_plaintext =
            |listener: &Listener| !listener.protocol.has_tls() && !listener.protocol.has_sasl();
        let for_clients = self.console_client_listener()?;
        // Plaintext listeners all give the same permissions, and only the inter-broker one is sure to be reachable.
        let internal = find(&self.inter_broker_listener_name());
        internal.filter(|internal| is_plaintext(internal) && is_plaintext(&for_clients)).or(Some(for_clients))
    }

    /// Returns the broker listener that the console's users probably use for their clients. Prefers a SASL listener,
    /// so that console users must authenticate if clients do. Among those, avoids the inter-broker listener, which
    /// often knows no other users.
    #[must_use]
    pub fn console_client_listener(&self) -> Option<Listener> {
        let own = self.inter_broker_listener_name();
        self.broker_listeners().into_iter().min_by_key(|listener| {
            let wants_certificates = listener.protocol.has_tls() && !listener.protocol.has_sasl();
            (!listener.protocol.has_sasl(), listener.name == own, wants_certificates)
        })
    }

    /// Returns whether the console serves only loopback connections, whatever its address. In a container it listens on
    /// all addresses by default, so that a browser behind a published port learns which setting is missing.
    #[must_use]
    pub fn console_refuses_remote_browsers(&self) -> bool {
        *self.origin(keys::OTTLA_CONSOLE_LISTENER) == Origin::Place
            && !self.get_bool(keys::OTTLA_CONSOLE_ALLOW_REMOTE)
    }

    /// Returns `ottla.console.trusted.proxies` as address ranges.
    ///
    /// # Errors
    /// An element is neither an IP address nor a CIDR range.
    pub fn console_trusted_proxies(&self) -> Result<Vec<HostPattern>, Problem> {
        let range = |text: &String| {
            let range = match text.parse::<IpAddr>().map(|address| address.to_canonical()) {
                Ok(IpAddr::V4(address)) => format!("{address}/32"),
                Ok(IpAddr::V6(address)) => format!("{address}/128"),
                Err(_) => text.clone(),
            };
            if range.contains('/') && HostPattern::check(&range).is_ok() {
                return Ok(HostPattern::new(&range));
            }
            Err(Problem::with_remedy(
                format!("ottla.console.trusted.proxies: {text:?} is not an IP address or a CIDR range"),
                "write it as 127.0.0.1 or 10.0.0.0/24",
            ))
        };
        self.get_list(keys::OTTLA_CONSOLE_TRUSTED_PROXIES).iter().map(range).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_console_without_authentication_needs_the_opt_in() {
        let listener = ("ottla.console.listener", "0.0.0.0:9645");
        for pairs in [&[listener][..], &[listener, ("ottla.console.read.only", "true")]] {
            assert!(
                Config::from_pairs(pairs).unwrap_err().to_string().contains("ottla.console.allow.remote")
            );
        }
        let config = Config::from_pairs(&[listener, ("ottla.console.allow.remote", "true")]).unwrap();
        assert!(!config.console_refuses_remote_browsers());
    }

    #[test]
    fn console_connects_to_a_reachable_listener_without_bypassing_authentication() {
        let listener = |host_protocol: &str, more: &[(&str, &str)]| {
            let protocols = format!("PLAINTEXT:PLAINTEXT,HOST:{host_protocol}");
            let pairs = [
                ("listeners", "PLAINTEXT://:9092,HOST://:29092"),
                ("listener.security.protocol.map", &*protocols),
                ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
            ];
            let config = Config::from_pairs(&[&pairs, more].concat()).map_err(|errors| errors.to_string());
            config.map(|config| config.console_broker_listener().unwrap().name)
        };
        assert_eq!(listener("PLAINTEXT", &[]).unwrap(), "PLAINTEXT");
        assert_eq!(listener("SASL_PLAINTEXT", &[]).unwrap(), "HOST");
        let key = "ottla.console.broker.listener.name";
        assert_eq!(listener("PLAINTEXT", &[(key, "host")]).unwrap(), "HOST");
        assert!(listener("PLAINTEXT", &[(key, "OTHER")]).unwrap_err().contains("one of PLAINTEXT, HOST"));
        let exposed = [(key, "PLAINTEXT"), ("ottla.console.listener", "0.0.0.0:9645")];
        assert!(listener("SASL_PLAINTEXT", &exposed).unwrap_err().contains("anyone who can connect"));
    }

    #[test]
    fn trusted_proxies_are_addresses_or_ranges() {
        let config = |value| Config::from_pairs(&[("ottla.console.trusted.proxies", value)]);
        let proxies = config("127.0.0.1, ::1, 10.0.0.0/24").unwrap().console_trusted_proxies().unwrap();
        let is_trusted = |address: &str| proxies.iter().any(|proxy| proxy.matches(address));
        assert_eq!(["127.0.0.1", "::1", "10.0.0.9", "127.0.0.2"].map(is_trusted), [true, true, true, false]);
        for wrong in ["*", "proxy.example", "10.0.0.0/33"] {
            assert!(config(wrong).unwrap_err().to_string().contains(wrong), "{wrong}");
        }
    }
}
