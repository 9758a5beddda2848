//! A blocking HTTP/1.1 connection for the schema registry, cheap enough to generate load.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context as _, ensure};

const TIMEOUT: Duration = Duration::from_secs(60);

/// A connection that is kept alive.
#[derive(Debug)]
pub struct HttpConnection {
    stream: BufReader<TcpStream>,
    address: SocketAddr,
}

impl HttpConnection {
    /// # Errors
    /// When the server does not accept the connection.
    pub fn open(address: SocketAddr) -> anyhow::Result<Self> {
        let stream =
            TcpStream::connect(address).with_context(|| format!("failed to connect to {address}"))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self { stream: BufReader::new(stream), address })
    }

    /// Sends a request and returns the body of the response.
    ///
    /// # Errors
    /// When the connection breaks, or the status is not 200.
    pub fn call(&mut self, method: &str, path: &str, body: &str) -> anyhow::Result<String> {
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: {}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            self.address,
            body.len()
        );
        self.stream.get_mut().write_all(request.as_bytes())?;
        let (mut status, mut length) = (String::new(), 0);
        self.stream.read_line(&mut status)?;
        for line in self.stream.by_ref().lines() {
            let line = line?;
            let Some((name, value)) = line.split_once(": ") else { break };
            if name.eq_ignore_ascii_case("content-length") {
                length = value.parse()?;
            }
        }
        let mut response = String::new();
        self.stream.by_ref().take(length).read_to_string(&mut response)?;
        ensure!(status.starts_with("HTTP/1.1 200"), "{method} {path}: {status} {response}");
        Ok(response)
    }
}
