//! Slices of a real segment, encrypted straight from its map.

use std::fs;
use std::process::Command;
use std::sync::Arc;

use model::{BatchBuilder, Millis, Offset, TopicPartition, Uuid};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use storage::fs::{RealFs, Viewed};
use storage::{Log, LogConfig, LogSlice, OpenHint};
use tempfile::TempDir;
use tokio::io::AsyncReadExt as _;
use tokio::net::{TcpListener, TcpStream};
use transport::stream::Stream;
use transport::tls::TlsStream;

use super::{Part, Response};

/// Returns the server's and the client's end of a TLS connection.
async fn connect() -> (Stream, TlsStream) {
    let request = "req -x509 -newkey ed25519 -nodes -keyout /dev/stdout -subj /CN=localhost \
                   -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE";
    let pem = Command::new("openssl").args(request.split(' ')).output().unwrap().stdout;
    let (certificate, key) = (CertificateDer::from_pem_slice(&pem), PrivateKeyDer::from_pem_slice(&pem));
    let (certificate, mut roots) = (certificate.unwrap(), RootCertStore::empty());
    roots.add(certificate.clone()).unwrap();
    let provider = Arc::new(default_provider());
    let server = ServerConfig::builder_with_provider(Arc::clone(&provider));
    let server = server.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let server = server.with_single_cert(vec![certificate], key.unwrap()).unwrap();
    let client = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let client = client.unwrap().with_root_certificates(roots).with_no_client_auth();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (server, client) = tokio::try_join!(
        TlsStream::accept(listener.accept().await.unwrap().0, Arc::new(server)),
        TlsStream::connect(socket, Arc::new(client), "localhost".try_into().unwrap())
    )
    .unwrap();
    (Stream::Tls(Box::new(server)), client)
}

/// Writes one batch to a log in `dir`, and returns it as a mapped slice and as bytes.
fn mapped_batch(dir: &TempDir, value_bytes: usize) -> (LogSlice, Vec<u8>) {
    let hint = OpenHint { recovery_point: None, log_start_offset: None, clean_shutdown: false };
    let (fs, partition) = (Arc::new(RealFs::default()), TopicPartition::new("a", 0));
    let (id, config) = (Uuid::from_u128(1 << 100), LogConfig::default());
    let mut log = Log::open(fs, dir.path().join("a-0"), partition, id, config, hint, Millis(0)).unwrap().0;
    let value: Vec<u8> = (0..value_bytes).map(|at| (at % 251) as u8).collect();
    let mut batch = BatchBuilder::new();
    batch.push(0, None, Some(&value), &[]);
    log.append_as_follower(batch.build(), Millis(0)).unwrap();
    let (slice, mut bytes) = (log.read(Offset(0), Offset(1), 1, true).unwrap().slice.unwrap(), Vec::new());
    assert_eq!(slice.view(&mut |mapped| bytes.extend(mapped)), Viewed::Valid);
    (slice, bytes)
}

/// Sends `slice` and closes the connection. Returns whether the send succeeded, and what the client received.
async fn transfer(slice: LogSlice) -> (bool, Vec<u8>) {
    let (server, mut client) = connect().await;
    let send = async move {
        let sent =
            Response { parts: vec![Part::Slice(slice)], ..Response::default() }.send(&server, || {}).await;
        // Sends whatever the session still holds.
        server.end();
        sent.is_ok()
    };
    let mut received = Vec::new();
    let (is_sent, _ended) = tokio::join!(send, client.read_to_end(&mut received));
    (is_sent, received)
}

#[tokio::test]
#[ignore = "tier 2: needs openssl"]
async fn a_mapped_slice_arrives_whole() {
    let dir = tempfile::tempdir().unwrap();
    let (slice, bytes) = mapped_batch(&dir, 900_000);
    assert!(transfer(slice).await == (true, bytes));
}

#[tokio::test]
#[ignore = "tier 2: needs openssl"]
async fn no_zeros_are_sent_for_a_segment_that_another_process_truncated() {
    let dir = tempfile::tempdir().unwrap();
    let (slice, bytes) = mapped_batch(&dir, 200_000);
    let segment = fs::OpenOptions::new().write(true).open(dir.path().join("a-0/00000000000000000000.log"));
    segment.unwrap().set_len(100_000).unwrap();
    let (is_sent, received) = transfer(slice).await;
    assert!(!is_sent && received.len() <= 100_000 && bytes.starts_with(&received));
}
