//! TLS for benchmarks: certificates from `ottla tls dev-certs`, and a registry of the servers that use TLS.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context as _, ensure};
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, StreamOwned};
use tempfile::TempDir;

use crate::server::ottla_binary;

/// Every connection to one of these addresses uses TLS.
static SERVERS: Mutex<BTreeMap<SocketAddr, Arc<ClientConfig>>> = Mutex::new(BTreeMap::new());

/// A CA and a server certificate for the loopback address.
#[derive(Debug)]
pub struct Certificates {
    dir: TempDir,
}

impl Certificates {
    /// # Errors
    /// When `ottla` fails to generate them.
    pub fn new() -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        let output = Command::new(ottla_binary()?).args(["tls", "dev-certs"]).arg(dir.path()).output()?;
        let printed = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "ottla tls dev-certs: {printed}");
        Ok(Self { dir })
    }

    /// Returns the path of the server's PEM key and certificate.
    #[must_use]
    pub fn node(&self) -> PathBuf {
        self.dir.path().join("node.pem")
    }

    /// Returns the path of the CA's PEM certificate.
    #[must_use]
    pub fn authority(&self) -> PathBuf {
        self.dir.path().join("ca.pem")
    }

    /// Writes the properties with which a Java client trusts the CA, and returns the file's path.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn java_client_config(&self) -> anyhow::Result<PathBuf> {
        let path = self.dir.path().join("java-client.properties");
        let location = format!("ssl.truststore.location={}", self.authority().display());
        std::fs::write(&path, format!("security.protocol=SSL\nssl.truststore.type=PEM\n{location}\n"))?;
        Ok(path)
    }

    /// Makes all later connections to `address` use TLS 1.3, without session resumption.
    ///
    /// # Errors
    /// When the CA's certificate cannot be read.
    pub fn enable_for(&self, address: SocketAddr) -> anyhow::Result<()> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_file_iter(self.authority())? {
            roots.add(certificate?)?;
        }
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_root_certificates(roots)
            .with_no_client_auth();
        config.resumption = Resumption::disabled();
        SERVERS.lock().unwrap_or_else(PoisonError::into_inner).insert(address, Arc::new(config));
        Ok(())
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

/// Returns a server configuration with the key and certificate in the PEM file `node`.
///
/// # Errors
/// When the file lacks a key or certificate.
pub fn server_config(node: &Path) -> anyhow::Result<Arc<ServerConfig>> {
    let chain = CertificateDer::pem_file_iter(node)?.collect::<Result<_, _>>()?;
    let config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_no_client_auth()
        .with_single_cert(chain, PrivateKeyDer::from_pem_file(node)?)
        .context("node.pem")?;
    Ok(Arc::new(config))
}

/// A plaintext or TLS stream.
#[derive(Debug)]
pub enum Stream {
    Plain(TcpStream),
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

impl Stream {
    /// Performs the TLS handshake if `address` is registered for TLS.
    ///
    /// # Errors
    /// When the server's certificate is invalid or the server closes the connection.
    pub fn new(address: SocketAddr, mut stream: TcpStream) -> io::Result<Self> {
        let config = SERVERS.lock().unwrap_or_else(PoisonError::into_inner).get(&address).cloned();
        let Some(config) = config else { return Ok(Self::Plain(stream)) };
        let name = ServerName::IpAddress(address.ip().into());
        let mut connection = ClientConnection::new(config, name).map_err(io::Error::other)?;
        while connection.is_handshaking() {
            connection.complete_io(&mut stream)?;
        }
        Ok(Self::Tls(Box::new(StreamOwned::new(connection, stream))))
    }

    /// Returns a second handle.
    ///
    /// # Errors
    /// When no file descriptor is available, or the stream uses TLS and so cannot be cloned.
    pub fn try_clone(&self) -> io::Result<Self> {
        match self {
            Self::Plain(stream) => stream.try_clone().map(Self::Plain),
            Self::Tls(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.read(buffer),
            Self::Tls(stream) => stream.read(buffer),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.write(bytes),
            Self::Tls(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.flush(),
            Self::Tls(stream) => stream.flush(),
        }
    }
}
