//! Names clients and their errors in findings and events.

use std::fmt::Display;

use client::text::span;
use diagnosis::clients::{Identity, Reason, Resource, Trouble};
use diagnosis::timeline::Departure;

/// Returns the words that follow "client": `uploader (10.0.4.2)`, or `at 10.0.4.2` for one without an id.
pub(crate) fn named(client_id: &str, address: &dyn Display) -> String {
    if client_id.is_empty() { format!("at {address}") } else { format!("{client_id} ({address})") }
}

/// Like [`named`], with the user if there is one.
pub(crate) fn name(Identity { address, client_id, user }: &Identity) -> String {
    match &**user {
        "" | "ANONYMOUS" => named(client_id, address),
        user => format!("{} of user {user}", named(client_id, address)),
    }
}

/// Returns a resource as `ottla acl` spells it.
pub(crate) fn acl_resource(resource: &Resource<String>) -> String {
    let (kind, name) = resource.parts();
    if *resource == Resource::Cluster { kind.to_owned() } else { format!("{kind}:{name}") }
}

/// Returns ` for topic orders`, or nothing for the cluster.
pub(crate) fn about(resource: &Resource<String>) -> String {
    let (kind, name) = resource.parts();
    if *resource == Resource::Cluster {
        String::new()
    } else {
        format!(" for {} {name}", kind.replace('-', " "))
    }
}

/// Returns a trouble's detail after a colon, or nothing if it has none.
pub(crate) fn detail(trouble: &Trouble) -> String {
    if trouble.detail.is_empty() {
        String::new()
    } else {
        format!(": {}", trouble.detail.trim_end_matches('.'))
    }
}

/// Returns the words that follow "left": the manner of a departure, and a sentence about its last error.
pub(crate) fn circumstances(departure: &Departure) -> String {
    let Some(trouble) = &departure.last_error else { return departure.manner() };
    let error = match &trouble.failure {
        _ if trouble.reason == Reason::Denied => {
            format!("a denial of access to {}", acl_resource(&trouble.resource))
        }
        Some(it) => {
            format!("{} from {}{}{}", it.error, it.request, about(&trouble.resource), detail(trouble))
        }
        None => format!(
            "\"{}\"{}{}",
            trouble.reason.name().replace('_', " "),
            about(&trouble.resource),
            detail(trouble)
        ),
    };
    format!("{}. Its last error, {} before, was {error}", departure.manner(), span(trouble.last_s_ago.into()))
}
