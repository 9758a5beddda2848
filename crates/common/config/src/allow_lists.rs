//! Kafka's system properties that restrict which URLs and login modules a configuration may name.

use super::Config;
use super::error::Problem;

const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
const ALLOWED_MODULES: &str = "org.apache.kafka.allowed.login.modules";
const DISALLOWED_MODULES: &str = "org.apache.kafka.disallowed.login.modules";

/// Checks a JWKS URL. Unlike in Kafka, all URLs are allowed if there is no list.
pub(super) fn check_url(config: &Config, url: &str, source_label: &str) -> Result<(), Problem> {
    match contains(config, ALLOWED_URLS, url) {
        Some(false) => Err(Problem::with_remedy(
            format!("{source_label}: the URL is not in -D{ALLOWED_URLS}"),
            "add it there, exactly as it is written",
        )),
        _ => Ok(()),
    }
}

/// Checks the class of a login module. As in Kafka, a list of allowed modules replaces the disallowed ones.
pub(super) fn check_login_module(config: &Config, class: &str) -> Result<(), Problem> {
    let property = match contains(config, ALLOWED_MODULES, class) {
        Some(false) => ALLOWED_MODULES,
        None if contains(config, DISALLOWED_MODULES, class) == Some(true) => DISALLOWED_MODULES,
        _ => return Ok(()),
    };
    Err(Problem::with_remedy(
        format!("-D{property} forbids the login module {class}"),
        "change the property, or disable the module's mechanism",
    ))
}

/// Returns whether the property's list has this entry, or `None` if the property is not set.
fn contains(config: &Config, property: &str, entry: &str) -> Option<bool> {
    Some(config.java_property(property)?.split(',').any(|listed| listed.trim() == entry))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Sources;

    fn config(options: &str) -> Config {
        let environment = vec![("KAFKA_OPTS".to_owned(), options.to_owned())];
        Config::load(&Sources { environment, ..Sources::default() }).unwrap()
    }

    #[test]
    fn a_list_of_urls_admits_only_its_entries() {
        let listed = config(&format!("-D{ALLOWED_URLS}=https://a/keys,https://b/keys"));
        assert!(check_url(&listed, "https://b/keys", "key").is_ok());
        assert!(check_url(&listed, "https://b/keys2", "key").is_err());
        assert!(check_url(&config(""), "https://b/keys2", "key").is_ok());
    }

    #[test]
    fn allowed_login_modules_override_disallowed_ones() {
        let allowed =
            |options: &str| ["a.A", "b.B"].map(|class| check_login_module(&config(options), class).is_ok());
        assert_eq!(allowed(""), [true, true]);
        assert_eq!(allowed(&format!("-D{DISALLOWED_MODULES}=a.A")), [false, true]);
        assert_eq!(allowed(&format!("-D{DISALLOWED_MODULES}=a.A -D{ALLOWED_MODULES}=a.A")), [true, false]);
    }
}
