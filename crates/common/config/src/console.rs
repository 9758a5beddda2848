//! Settings of the web console that need parsing.

use std::net::IpAddr;

use security::acl::HostPattern;

use super::error::Problem;
use super::{Config, keys};

impl Config {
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
