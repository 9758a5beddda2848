//! A minimal HTTP/1.1 client.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// An HTTP response.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

pub(crate) fn get(address: SocketAddr, path: &str) -> Answer {
    get_by("HTTP/1.1", address, path)
}

/// Sends a GET with the given HTTP version. HTTP/1.0 avoids chunked responses.
pub(crate) fn get_by(version: &str, address: SocketAddr, path: &str) -> Answer {
    send(address, &format!("GET {path} {version}\r\nHost: {address}"))
}

/// Sends a GET with one more header, such as `Host: kafka`.
pub(crate) fn get_with(address: SocketAddr, path: &str, header: &str) -> Answer {
    let host = if header.starts_with("Host:") { String::new() } else { format!("\r\nHost: {address}") };
    send(address, &format!("GET {path} HTTP/1.1\r\n{header}{host}"))
}

fn send(address: SocketAddr, head: &str) -> Answer {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    write!(stream, "{head}\r\nConnection: close\r\n\r\n").unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    let (head, body) = text.split_once("\r\n\r\n").unwrap();
    assert!(
        !head.to_ascii_lowercase().contains("transfer-encoding"),
        "bodies come with their length: {head}"
    );
    let status = head.split_whitespace().nth(1).unwrap().parse().unwrap();
    Answer { status, head: head.to_owned(), body: body.to_owned() }
}
