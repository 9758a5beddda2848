//! `ottla kubernetes create-certificate`: generates the certificate with which the nodes authenticate each other.
//!
//! Helm could generate it, but would do so again whenever it renders the chart without access to the cluster.

use clap::Args;
use node::clock;
use serde_json::{Value, json};

use super::api::create_secret;
use crate::tls::certificate::CertificateAuthority;

const DAY_S: i64 = 24 * 60 * 60;
/// Nothing renews the certificate.
const VALID_S: i64 = 20 * 365 * DAY_S;
/// The chart makes this subject a super user.
const COMMON_NAME: &str = "ottla-node";

#[derive(Args, Debug)]
pub(crate) struct CertificateArgs {
    #[arg(long)]
    namespace: String,
    /// The name of the Secret
    #[arg(long)]
    secret: String,
    /// The DNS domain of the pods
    #[arg(long)]
    domain: String,
}

pub(super) fn run(args: &CertificateArgs) -> Result<(), String> {
    let data = secret_data(args, clock::now().0 / 1000)
        .map_err(|error| format!("failed to generate a certificate: {error}"))?;
    create_secret(&args.namespace, &args.secret, "kubernetes.io/tls", &data)
}

/// The CA's key is discarded, so no other certificate is ever trusted.
fn secret_data(args: &CertificateArgs, now_s: i64) -> Result<Value, rcgen::Error> {
    // Backdate by a day, because other machines' clocks may be behind.
    let authority = CertificateAuthority::new("ottla-node-ca", now_s - DAY_S..now_s + VALID_S)?;
    let (key, certificate) = authority.issue_apart(COMMON_NAME, &[format!("*.{}", args.domain)])?;
    Ok(json!({ "tls.key": key, "tls.crt": certificate, "ca.crt": authority.certificate() }))
}

#[test]
fn the_certificate_covers_every_pod_and_only_tls_key_has_the_key() {
    let args = CertificateArgs { namespace: "n".into(), secret: "s".into(), domain: "nodes.n.svc".into() };
    let secret = secret_data(&args, 1_800_000_000).unwrap();
    let only_block = |key: &str| {
        let mut blocks = security::PemBlock::all(secret[key].as_str().unwrap()).unwrap();
        assert_eq!(blocks.len(), 1, "{key}");
        blocks.remove(0)
    };
    let labels = ["tls.key", "tls.crt", "ca.crt"].map(|key| only_block(key).label);
    assert_eq!(labels, ["PRIVATE KEY", "CERTIFICATE", "CERTIFICATE"]);
    let certificate = security::Certificate::parse(&only_block("tls.crt").content).unwrap();
    assert_eq!(certificate.subject, "CN=ottla-node");
    assert!(certificate.is_for("ottla-17.nodes.n.svc") && !certificate.is_for("ottla-0.other.n.svc"));
}
