//! A minimal HTTP client for small documents, such as an identity provider's keys and tokens. Each connection
//! carries one request.

mod url;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use config::Secret;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;

use crate::stream::Stream;
use crate::tls::{ClientTls, TlsStream};
pub use url::{basic, encoded, without_user};

const PATIENCE: Duration = Duration::from_secs(10);
const BYTES_MAX: usize = 1 << 20;
const CHUNK_BYTES: usize = 4096;

/// `http://host[:port]/path` or `https://…`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebAddress {
    is_tls: bool,
    host: String,
    port: u16,
    path: String,
}

/// The optional parts of an HTTP request. The default is a plain GET.
#[derive(Clone, Debug, Default)]
pub struct WebQuestion<'a> {
    /// Value of the `Authorization` header, such as `Basic …`.
    pub authorization: Option<Secret>,
    /// Content type and content of a POST.
    pub body: Option<(&'a str, &'a str)>,
}

/// An HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebAnswer {
    /// The status line.
    pub status: String,
    pub body: Vec<u8>,
}

impl WebAnswer {
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.status.split(' ').nth(1) == Some("200")
    }
}

impl WebAddress {
    #[must_use]
    pub fn parse(url: &str) -> Option<Self> {
        let (is_tls, rest) = match url.strip_prefix("https://") {
            Some(rest) => (true, rest),
            None => (false, url.strip_prefix("http://")?),
        };
        let (place, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (host, port) = match config::listeners::split_address(place) {
            Some(address) => address,
            None => (place.to_owned(), if is_tls { 443 } else { 80 }),
        };
        let is_possible = !host.is_empty() && !url.contains(|sign: char| sign.is_control() || sign == ' ');
        let path = if path.is_empty() { "/" } else { path }.to_owned();
        is_possible.then_some(Self { is_tls, host, port, path })
    }

    /// Fetches the document. `authorization` is as in [`WebQuestion`].
    ///
    /// # Errors
    /// The server does not respond within ten seconds, is not trusted, or sends a status other than 200 or
    /// more than 1 MiB.
    pub async fn get(&self, tls: &Arc<ClientTls>, authorization: Option<&Secret>) -> io::Result<Vec<u8>> {
        let question = WebQuestion { authorization: authorization.cloned(), body: None };
        let answer = self.ask(Some(tls), &question).await?;
        match answer.is_ok() {
            true => Ok(answer.body),
            false => Err(io::Error::other(format!("the server answers {}", answer.status))),
        }
    }

    /// Returns whether the scheme is `https`, in which case [`Self::ask`] needs a TLS configuration.
    #[must_use]
    pub fn is_tls(&self) -> bool {
        self.is_tls
    }

    /// Returns this address with `path` appended.
    #[must_use]
    pub fn below(&self, path: &str) -> Self {
        Self { path: format!("{}{path}", self.path.trim_end_matches('/')), ..self.clone() }
    }

    /// Sends a request and returns the response, whatever its status.
    ///
    /// # Errors
    /// The server does not respond within ten seconds, is not trusted, or sends invalid HTTP or more than 1
    /// MiB.
    pub async fn ask(
        &self,
        tls: Option<&Arc<ClientTls>>,
        question: &WebQuestion<'_>,
    ) -> io::Result<WebAnswer> {
        match tokio::time::timeout(PATIENCE, self.exchange(tls, question)).await {
            Ok(bytes) => answer(&bytes?),
            Err(_) => Err(io::ErrorKind::TimedOut.into()),
        }
    }

    async fn exchange(
        &self,
        tls: Option<&Arc<ClientTls>>,
        question: &WebQuestion<'_>,
    ) -> io::Result<Vec<u8>> {
        let socket = TcpStream::connect((&*self.host, self.port)).await?;
        let stream = if self.is_tls {
            let tls = tls.ok_or_else(|| io::Error::other("there is no TLS for https"))?;
            let name = ServerName::try_from(self.host.clone()).map_err(io::Error::other)?;
            let connected = TlsStream::connect(socket, tls.current(), name).await;
            Stream::Tls(Box::new(connected.map_err(io::Error::other)?))
        } else {
            Stream::Plain(socket)
        };
        stream.write_all(self.request(question).as_bytes()).await?;
        let mut answer = Vec::new();
        let mut chunk = [0; CHUNK_BYTES];
        loop {
            stream.readable().await?;
            match stream.receive(&mut chunk) {
                Ok(0) => return Ok(answer),
                Ok(read) if answer.len() + read > BYTES_MAX => {
                    return Err(io::Error::other("the answer is too long"));
                }
                Ok(read) => answer.extend_from_slice(&chunk[..read]),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
    }

    fn request(&self, question: &WebQuestion<'_>) -> String {
        let method = if question.body.is_some() { "POST" } else { "GET" };
        let mut text = format!(
            "{method} {} HTTP/1.1\r\nHost: {}:{}\r\nConnection: close\r\n",
            self.path, self.host, self.port
        );
        if let Some(authorization) = &question.authorization {
            text.push_str(&format!("Authorization: {}\r\n", authorization.0));
        }
        let Some((kind, content)) = question.body else { return text + "\r\n" };
        text + &format!("Content-Type: {kind}\r\nContent-Length: {}\r\n\r\n{content}", content.len())
    }
}

fn answer(answer: &[u8]) -> io::Result<WebAnswer> {
    const END: &[u8] = b"\r\n\r\n";
    let end = answer.windows(END.len()).position(|window| window == END);
    let end = end.ok_or_else(|| io::Error::other("the answer is no HTTP"))?;
    let head = String::from_utf8_lossy(&answer[..end]);
    let status = head.lines().next().unwrap_or_default().to_owned();
    let content = &answer[end + END.len()..];
    let is_chunked = head.lines().filter_map(|line| line.split_once(':')).any(|(name, value)| {
        name.eq_ignore_ascii_case("transfer-encoding") && value.trim().eq_ignore_ascii_case("chunked")
    });
    let body = if is_chunked { joined(content) } else { Some(content.to_vec()) };
    let body = body.ok_or_else(|| io::Error::other("the answer ends too early"))?;
    Ok(WebAnswer { status, body })
}

/// Decodes a body with chunked transfer encoding.
fn joined(mut rest: &[u8]) -> Option<Vec<u8>> {
    const LINE_END: &[u8] = b"\r\n";
    let mut content = Vec::new();
    loop {
        let end = rest.windows(LINE_END.len()).position(|window| window == LINE_END)?;
        let len = std::str::from_utf8(&rest[..end]).ok()?.split(';').next()?.trim();
        let len = usize::from_str_radix(len, 16).ok()?;
        if len == 0 {
            return Some(content);
        }
        rest = &rest[end + LINE_END.len()..];
        content.extend_from_slice(rest.get(..len)?);
        rest = rest.get(len..)?.strip_prefix(LINE_END)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_answers_are_taken_apart() {
        let address = |is_tls, host: &str, port, path: &str| {
            Some(WebAddress { is_tls, host: host.to_owned(), port, path: path.to_owned() })
        };
        assert_eq!(WebAddress::parse("https://a.b/keys?x=1"), address(true, "a.b", 443, "/keys?x=1"));
        assert_eq!(WebAddress::parse("http://[::1]:8080"), address(false, "::1", 8080, "/"));
        for url in ["file:///x", "https://", "http://a/b c", "http://a/\r\nX: y"] {
            assert_eq!(WebAddress::parse(url), None);
        }
        let body = |bytes: &[u8]| answer(bytes).map(|answer| answer.body);
        assert_eq!(body(b"HTTP/1.1 200 OK\r\nA: b\r\n\r\n{}").unwrap(), b"{}");
        let chunked = |rest: &str| {
            body(format!("HTTP/1.1 200 OK\r\ntransfer-encoding: Chunked\r\n\r\n{rest}").as_bytes()).ok()
        };
        assert_eq!(chunked("2\r\n{}\r\nA;x=1\r\n0123456789\r\n0\r\n\r\n"), Some(b"{}0123456789".to_vec()));
        for rest in ["", "2\r\n{", "ffffffffffffffff\r\n{}\r\n", "2\r\n{}x", "x\r\n"] {
            assert_eq!(chunked(rest), None, "{rest}");
        }
        assert!(answer(b"HTTP/1.1 404 Not Found\r\n\r\n{}").is_ok_and(|answer| !answer.is_ok()));
        assert!(body(b"x").is_err());
    }

    #[test]
    fn a_question_has_its_authorization_and_its_form() {
        let address = WebAddress::parse("http://a.b:81/oauth/").unwrap();
        let plain = address.request(&WebQuestion::default());
        assert_eq!(plain, "GET /oauth/ HTTP/1.1\r\nHost: a.b:81\r\nConnection: close\r\n\r\n");
        let question = WebQuestion {
            authorization: Some(Secret("Basic eDp5".to_owned())),
            body: Some(("text/plain", "a=b")),
        };
        let posted = address.below("/token").request(&question);
        assert!(posted.starts_with("POST /oauth/token HTTP/1.1\r\n") && posted.ends_with("\r\n\r\na=b"));
        for header in ["Authorization: Basic eDp5\r\n", "Content-Type: text/plain\r\nContent-Length: 3\r\n"] {
            assert!(posted.contains(header), "{posted}");
        }
        assert!(!format!("{question:?}").contains("eDp5"));
    }
}
