//! `kafka-broker-api-versions.sh`: prints the API versions that each broker supports.

mod options;

use std::collections::BTreeMap;

use protocol::ApiKey;
use protocol::api_key::Listener;
use protocol::messages::api_versions::ApiVersion;

use crate::Tool;
use crate::admin::{Admin, Node};
use crate::connect::{API_TIMEOUT_KEY, admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught};
use crate::options::Options;
use crate::throwable::Throwable;
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-broker-api-versions", options: opt::ALL, main };

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let done = run(arguments, console);
    caught(done, |error| {
        console.eprint_line(error.message());
        console.eprint_line(error.trace());
    })
}

fn run(arguments: &[String], console: &mut Console) -> Outcome {
    let options = Options::parse(opt::ALL, arguments)?;
    options.check_help("Prints the API versions that each broker supports.")?;
    options.require(&[opt::BOOTSTRAP_SERVER])?;
    let mut properties = properties(options.text(&opt::COMMAND_CONFIG)?)?;
    // Java's tool does not wait for a broker, and health checks rely on that.
    properties.set(API_TIMEOUT_KEY, "0");
    let admin = admin(properties, options.text_or_empty(&opt::BOOTSTRAP_SERVER)?, "admin-1")?;
    wait(async { Ok(print_versions(&admin, console).await?) })
}

pub(crate) async fn print_versions(admin: &Admin, console: &mut Console) -> Result<(), Throwable> {
    for Node { id, host, port, rack, .. } in admin.nodes().await? {
        let rack = rack.as_deref().unwrap_or("null");
        let wording = match admin.api_versions(id).await {
            Ok(versions) => table(&versions),
            Err(error) => format!("ERROR: {}", error.message()),
        };
        console.print_line(format!("{host}:{port} (id: {id} rack: {rack} isFenced: false) -> {wording}"));
    }
    Ok(())
}

/// Formats one line for each API that the broker supports or that clients know.
fn table(versions: &[ApiVersion]) -> String {
    let mut lines: BTreeMap<i16, String> = BTreeMap::new();
    let is_for_clients = |key: &&ApiKey| matches!(key.listener(), Listener::Broker | Listener::Both);
    for key in ApiKey::ALL.iter().filter(is_for_clients) {
        lines.insert(key.code(), format!("{}({}): UNSUPPORTED", key.name(), key.code()));
    }
    lines.extend(versions.iter().map(|version| (version.api_key, line(version))));
    let lines: Vec<String> = lines.into_values().collect();
    format!("(\n\t{}\n)", lines.join(",\n\t"))
}

fn line(version: &ApiVersion) -> String {
    let (min, max) = (version.min_version, version.max_version);
    let range = if min == max { min.to_string() } else { format!("{min} to {max}") };
    let Some(key) = ApiKey::from_code(version.api_key) else {
        return format!("UNKNOWN({}): {range}", version.api_key);
    };
    let known = key.versions();
    let use_of = if *known.end() < min {
        "unusable: node too new".to_owned()
    } else if max < *known.start() {
        "unusable: node too old".to_owned()
    } else {
        format!("usable: {}", max.min(*known.end()))
    };
    format!("{}({}): {range} [{use_of}]", key.name(), version.api_key)
}
