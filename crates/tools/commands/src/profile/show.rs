//! `ottla profile show`: the effective client settings and their sources. It connects to nothing.

use std::process::ExitCode;

use clap::Args;
use serde_json::json;

use super::jaas;
use crate::client_settings::{is_public, warn_of_misspellings};
use crate::connection::{Connection, DEFAULT_BROKERS};
use crate::ui::{Column, Failure, Outcome, Output, col};

const COMMAND: &str = "profile show";
const COLUMNS: &[Column] = &[col("KEY", "key"), col("VALUE", "value"), col("SOURCE", "source")];
const HIDDEN: &str = "(hidden)";
const DEFAULTS: [(&str, &str); 2] =
    [("bootstrap.servers", DEFAULT_BROKERS), ("security.protocol", "PLAINTEXT")];
const PUBLIC_JAAS_OPTIONS: &str = "username tokenauth clientId scope principal serviceName keyTab useKeyTab storeKey ticketCache useTicketCache";

#[derive(Args, Debug)]
pub(crate) struct ShowArgs {
    /// The profile, as with --profile [default: the one in use]
    name: Option<String>,
    #[command(flatten)]
    connection: Connection,
    /// The output format
    #[arg(short, long, value_enum, default_value_t = Output::Table, value_name = "FORMAT")]
    output: Output,
}

pub(super) fn run(args: ShowArgs) -> ExitCode {
    let ShowArgs { name, mut connection, output } = args;
    connection.profile = name.or(connection.profile);
    match show(&connection) {
        Ok(outcome) => outcome.print(COMMAND, output, false),
        Err(failure) => Outcome::report(failure, COMMAND, output),
    }
}

fn show(connection: &Connection) -> Result<Outcome, Failure> {
    let mut settings = connection.settings()?;
    warn_of_misspellings(&settings.properties);
    for (key, value) in DEFAULTS {
        if settings.properties.get(key).is_none() {
            settings.properties.set(key, value);
        }
    }
    let items = settings.properties.iter().map(|(key, value)| {
        let source = settings.sources.get(key).map_or("default", String::as_str);
        json!({ "key": key, "value": shown(key, value), "source": source })
    });
    let mut outcome = Outcome::table(COLUMNS, items.collect());
    settings.note_on_skipped_profile().iter().for_each(|note| outcome.note(note));
    Ok(outcome)
}

fn shown(key: &str, value: &str) -> String {
    let option = |name: &str, value: &str| {
        let is_shown = is_public(name) || PUBLIC_JAAS_OPTIONS.split(' ').any(|known| known == name);
        if is_shown { ::config::redact_urls(value) } else { HIDDEN.to_owned() }
    };
    match key {
        jaas::KEY => jaas::map_options(value, &option).unwrap_or_else(|| HIDDEN.to_owned()),
        _ if is_public(key) => ::config::redact_urls(value),
        _ => HIDDEN.to_owned(),
    }
}

#[test]
fn secrets_are_hidden_wherever_they_are() {
    for (key, value) in [
        ("sasl.password", "sesame"),
        ("sasl.pasword", "sesame"),
        ("schema.registry.basic.auth.user.info", "u:sesame"),
        ("schema.registry.url", "https://u:sesame@registry"),
        (jaas::KEY, "a.B required username=u password=sesame;"),
        (jaas::KEY, "a.B required username=u /* password=sesame */;"),
        (jaas::KEY, "a.B required password=\"sesame"),
    ] {
        assert!(!shown(key, value).contains("sesame"), "{key}={value}");
    }
    assert_eq!(shown(jaas::KEY, "a.B required username=u;"), "a.B required username=\"u\";");
}
