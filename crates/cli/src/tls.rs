//! `ottla tls dev-certs`: generates a CA and certificates signed by it, to try out TLS with one command.
//!
//! The CA's private key is discarded, so no further certificates can be signed with it.

pub(crate) mod certificate;

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Args, Subcommand};
use logging::output::{answer, complain};
use node::clock;

use super::EXIT_FAILED;
use certificate::CertificateAuthority;

const DAY_S: i64 = 24 * 60 * 60;
const VALID_S: i64 = 365 * DAY_S;
const DEFAULT_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

const CA_FILE: &str = "ca.pem";
const NODE: &str = "node.pem";
const CLIENT: &str = "client.pem";

/// File modes for files with and without a private key.
const SECRET: u32 = 0o600;
const PUBLIC: u32 = 0o644;

#[derive(Subcommand, Debug)]
pub(super) enum TlsVerb {
    /// Generate a certificate authority (CA), a certificate for a cluster's nodes and one for a client
    #[command(after_help = "Examples:\n  ottla tls dev-certs certificates\n  \
                            ottla tls dev-certs certificates broker-1 broker-2 broker-3")]
    DevCerts(DevCertsArgs),
}

#[derive(Args, Debug)]
pub(super) struct DevCertsArgs {
    /// The directory for ca.pem, node.pem and client.pem. Existing files are kept
    dir: PathBuf,
    /// Host names and IP addresses of the nodes, in addition to localhost
    hosts: Vec<String>,
}

pub(super) fn run(TlsVerb::DevCerts(DevCertsArgs { dir, hosts }): &TlsVerb) -> ExitCode {
    match make(dir, hosts) {
        Ok(text) => answer(&text),
        Err(error) => {
            complain(&format!("error: {}: {error}", dir.display()));
            ExitCode::from(EXIT_FAILED)
        }
    }
}

fn make(dir: &Path, hosts: &[String]) -> io::Result<String> {
    let path_of = |name: &str| dir.join(name).display().to_string();
    let (authority, node, client) = (path_of(CA_FILE), path_of(NODE), path_of(CLIENT));
    if dir.join(CA_FILE).exists() {
        return Ok(format!("{authority} and the certificates that it signed already exist\n"));
    }
    if let Some(name) = [NODE, CLIENT].into_iter().find(|name| dir.join(name).exists()) {
        let reason = format!("{name} exists without {CA_FILE}: remove it, or use another directory");
        return Err(io::Error::other(reason));
    }
    let failed = |error| io::Error::other(format!("failed to generate a certificate: {error}"));
    let now_s = clock::now().0 / 1000;
    // Backdate by a day, because other machines' clocks may be behind.
    let signer =
        CertificateAuthority::new("ottla tls dev-certs", now_s - DAY_S..now_s + VALID_S).map_err(failed)?;
    let hosts: Vec<String> =
        DEFAULT_HOSTS.into_iter().chain(hosts.iter().map(String::as_str)).map(str::to_owned).collect();
    std::fs::create_dir_all(dir)?;
    write(dir, NODE, &signer.issue("node", &hosts).map_err(failed)?, SECRET)?;
    write(dir, CLIENT, &signer.issue("client", &[]).map_err(failed)?, SECRET)?;
    // Written last, so that its presence implies that the other files are complete.
    write(dir, CA_FILE, &signer.certificate(), PUBLIC)?;
    Ok(format!(
        "{authority}: the CA certificate, for ssl.truststore.location\n{node}: the nodes' key and \
         certificate, CN=node, for ssl.keystore.location\n{client}: a client's key and certificate, \
         CN=client\nThey are valid for a year. Do not use them in production: anyone who has node.pem can \
         impersonate any node.\n"
    ))
}

fn write(dir: &Path, name: &str, text: &str, mode: u32) -> io::Result<()> {
    let (path, new) = (dir.join(name), dir.join(format!("{name}.new")));
    drop(std::fs::remove_file(&new));
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&new)?;
    file.write_all(text.as_bytes())?;
    std::fs::rename(new, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_cover_the_hosts_and_are_not_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        make(dir.path(), &["broker-1".to_owned()]).unwrap();
        let read = |name: &str| std::fs::read_to_string(dir.path().join(name)).unwrap();
        let node = read(NODE);
        let blocks = security::PemBlock::all(&node).unwrap();
        assert_eq!(blocks[0].label, "PRIVATE KEY");
        let certificate = security::Certificate::parse(&blocks[1].content).unwrap();
        assert_eq!(certificate.subject, "CN=node");
        assert!(["localhost", "::1", "broker-1"].iter().all(|host| certificate.is_for(host)));
        assert!(certificate.valid.contains(&(clock::now().0 / 1000)));
        make(dir.path(), &[]).unwrap();
        assert_eq!(read(NODE), node);
    }
}
