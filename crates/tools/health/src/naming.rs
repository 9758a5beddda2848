//! Names clients in findings and events.

use std::fmt::Display;

use diagnosis::clients::Identity;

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
