//! The host part of an ACL: any host (`*`), one address, or a CIDR range (KIP-1276).
//!
//! Clients' addresses arrive as text in Java's format: `10.0.0.9`, `fe80:0:0:0:0:0:0:1a`. An ACL's address is converted to
//! that format once, so it may be spelled in any way.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use super::WILDCARD;

/// The hosts to which an ACL applies.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HostPattern {
    text: Arc<str>,
    /// The address in Java's format, if `text` spells it differently.
    canonical: Option<Arc<str>>,
    range: Option<Range>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Range {
    V4 { network: u32, mask: u32 },
    V6 { network: u128, mask: u128 },
}

/// An invalid CIDR range. The message matches Kafka's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidCidr(String);

impl HostPattern {
    /// Accepts any text. Text that is not `*`, an address or a valid range matches only a host with exactly
    /// that text.
    #[must_use]
    pub fn new(text: &str) -> Self {
        let canonical = parse_address(text).map(java_text).filter(|canonical| canonical != text);
        Self {
            text: Arc::from(text),
            canonical: canonical.map(Arc::from),
            range: Self::parse_range(text).ok().flatten(),
        }
    }

    #[must_use]
    pub fn any() -> Self {
        Self::new(WILDCARD)
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Validates `text` as a CIDR range if it contains a `/`.
    ///
    /// # Errors
    /// When the range is malformed.
    pub fn check(text: &str) -> Result<(), InvalidCidr> {
        Self::parse_range(text).map(drop)
    }

    /// Returns whether the pattern matches `host`, an IP address in Java's text format.
    #[must_use]
    pub fn matches(&self, host: &str) -> bool {
        let text = &**self.canonical.as_ref().unwrap_or(&self.text);
        text == WILDCARD || text == host || self.range.is_some_and(|range| range.contains(host))
    }

    fn parse_range(text: &str) -> Result<Option<Range>, InvalidCidr> {
        match text.split_once('/') {
            None => Ok(None),
            Some((address, prefix)) if text.contains(':') => v6(text, address, prefix).map(Some),
            Some((address, prefix)) => v4(text, address, prefix).map(Some),
        }
    }
}

impl fmt::Display for HostPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Range {
    fn contains(self, host: &str) -> bool {
        match (self, host.parse()) {
            // Kafka never treats 0.0.0.0 as part of a range.
            (Self::V4 { network, mask }, Ok(IpAddr::V4(address))) => {
                let address = u32::from(address);
                address != 0 && address & mask == network
            }
            (Self::V6 { network, mask }, Ok(IpAddr::V6(address))) => u128::from(address) & mask == network,
            _ => false,
        }
    }
}

/// Parses a single address. An IPv6 zone such as `%eth0` is ignored, and numbers with leading zeros are still decimal.
fn parse_address(text: &str) -> Option<IpAddr> {
    if text.contains('/') {
        return None;
    }
    if text.contains(':') {
        let address = text.split_once('%').map_or(text, |(address, _)| address);
        return address.parse().ok().map(IpAddr::V6);
    }
    let octet = |digits: &str| digits.parse().ok().filter(|_| digits.bytes().all(|b| b.is_ascii_digit()));
    let octets: Vec<u8> = text.split('.').map(octet).collect::<Option<_>>()?;
    <[u8; 4]>::try_from(octets).ok().map(IpAddr::from)
}

/// Formats an address like Java's `InetAddress.getHostAddress`. An IPv4-mapped address is formatted as IPv4.
#[must_use]
pub fn java_text(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address.segments().map(|group| format!("{group:x}")).join(":"),
    }
}

/// Parses an IPv4 range. Numbers with leading zeros are still decimal.
fn v4(text: &str, address: &str, prefix: &str) -> Result<Range, InvalidCidr> {
    let unparsable = || InvalidCidr(format!("Could not parse [{text}]"));
    let number = |digits: &str, len_max: usize, end: u8| {
        let is_number = (1..=len_max).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
        let value: u16 = digits.parse().ok().filter(|_| is_number).ok_or_else(unparsable)?;
        let in_range = u8::try_from(value).ok().filter(|value| *value <= end);
        in_range.ok_or_else(|| InvalidCidr(format!("Value [{value}] not in range [0,{end}]")))
    };
    let parts: Vec<&str> = address.split('.').collect();
    let [a, b, c, d] = *parts else { return Err(unparsable()) };
    let octet = |digits| number(digits, 3, u8::MAX);
    // Report syntax errors before out-of-range values.
    for digits in [a, b, c, d, prefix] {
        let is_number = !digits.is_empty() && digits.len() <= 3 && digits.bytes().all(|b| b.is_ascii_digit());
        if !is_number {
            return Err(unparsable());
        }
    }
    if prefix.len() > 2 {
        return Err(unparsable());
    }
    let address = u32::from(Ipv4Addr::new(octet(a)?, octet(b)?, octet(c)?, octet(d)?));
    let prefix = number(prefix, 2, 32)?;
    let mask = u32::MAX.checked_shl(32 - u32::from(prefix)).unwrap_or(0);
    Ok(Range::V4 { network: address & mask, mask })
}

fn v6(text: &str, address: &str, prefix: &str) -> Result<Range, InvalidCidr> {
    let invalid = |what: &str| InvalidCidr(format!("Could not parse [{text}] - {what}"));
    let prefix: i32 = prefix.parse().map_err(|_| invalid("invalid prefix length"))?;
    let prefix = u32::try_from(prefix).ok().filter(|prefix| *prefix <= 128);
    let prefix = prefix.ok_or_else(|| invalid("prefix length must be between 0 and 128"))?;
    let unparsable = || InvalidCidr(format!("Could not parse [{address}]"));
    let parsed: Ipv6Addr = address.parse().map_err(|_| unparsable())?;
    if parsed.to_ipv4_mapped().is_some() {
        return Err(InvalidCidr(format!("Could not parse [{address}] - not an IPv6 address")));
    }
    let mask = u128::MAX.checked_shl(128 - prefix).unwrap_or(0);
    Ok(Range::V6 { network: u128::from(parsed) & mask, mask })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_its_first_and_its_last_address() {
        let matches = |pattern: &str, host: &str| HostPattern::new(pattern).matches(host);
        assert!(matches("10.1.2.3/24", "10.1.2.0") && matches("10.1.2.3/24", "10.1.2.255"));
        assert!(!matches("10.1.2.3/24", "10.1.3.0") && !matches("10.1.2.3/24", "0:0:0:0:0:0:0:1"));
        assert!(matches("010.1.2.9/32", "10.1.2.9") && !matches("0.0.0.0/0", "0.0.0.0"));
        assert!(matches("0.0.0.0/0", "1.2.3.4") && matches("::/0", "fe80:0:0:0:0:0:0:1a"));
        assert!(matches("fe80::/10", "fe80:0:0:0:0:0:0:1a") && !matches("fe80::/10", "ff80:0:0:0:0:0:0:1a"));
        assert!(matches("*", "anything") && matches("h", "h") && !matches("h", "H"));
    }

    #[test]
    fn an_address_matches_in_any_spelling() {
        let spellings = [
            ("0:0:0:0:0:0:0:1", &["::1", "0:0:0:0:0:0:0:1", "0000::0001"][..]),
            ("fe80:0:0:0:0:0:0:1a", &["fe80::1a", "FE80::1A", "fe80::1a%eth0"]),
            ("10.0.0.9", &["10.0.0.9", "010.000.000.009", "::ffff:10.0.0.9", "::ffff:a00:9"]),
        ];
        for (host, _) in spellings {
            for (meant, texts) in spellings {
                for text in texts {
                    let pattern = HostPattern::new(text);
                    assert_eq!(pattern.matches(host), host == meant, "{text} and {host}");
                    assert_eq!(pattern.as_str(), *text);
                }
            }
        }
        for text in ["10.9", "10.0.0.+9", "10.0.0.9.", "10.0.0.265", "10.0.0.9%eth0", ""] {
            assert!(!HostPattern::new(text).matches("10.0.0.9"), "{text}");
        }
    }

    #[test]
    fn invalid_cidr_errors_match_kafka() {
        let message = |text: &str| HostPattern::check(text).unwrap_err().to_string();
        assert_eq!(message("10.0.0.0/33"), "Value [33] not in range [0,32]");
        assert_eq!(message("10.0.0.256/8"), "Value [256] not in range [0,255]");
        assert_eq!(message("10.0.0/8"), "Could not parse [10.0.0/8]");
        assert_eq!(message("10.0.0.0/"), "Could not parse [10.0.0.0/]");
        assert_eq!(message("::1/x"), "Could not parse [::1/x] - invalid prefix length");
        assert_eq!(message("::1/129"), "Could not parse [::1/129] - prefix length must be between 0 and 128");
        assert_eq!(message("::ffff:1.2.3.4/96"), "Could not parse [::ffff:1.2.3.4] - not an IPv6 address");
        assert_eq!(HostPattern::check("10.0.0.9"), Ok(()));
    }
}
