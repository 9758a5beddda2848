//! `ottla kubernetes create-token`: generates the token with which Prometheus scrapes the nodes.
//!
//! Helm could generate it, but would do so again whenever it renders the chart without access to the cluster.

use clap::Args;
use rand::distr::{Alphanumeric, SampleString as _};
use serde_json::json;

use super::api::create_secret;

/// About 256 bits.
const TOKEN_CHARS: usize = 43;

#[derive(Args, Debug)]
pub(crate) struct TokenArgs {
    #[arg(long)]
    namespace: String,
    /// The name of the Secret
    #[arg(long)]
    secret: String,
}

pub(super) fn run(args: &TokenArgs) -> Result<(), String> {
    let token = Alphanumeric.sample_string(&mut rand::rng(), TOKEN_CHARS);
    create_secret(&args.namespace, &args.secret, "Opaque", &json!({ "token": token }))
}
