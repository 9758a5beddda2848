//! A minimal HTTP client for the console tests.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};

/// Far more than a page waits for a broker that is down.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Console {
    address: SocketAddr,
    /// The session cookie of the signed-in user.
    pub(super) cookie: Option<String>,
    /// The loopback address from which to connect.
    pub(super) source: Option<Ipv4Addr>,
}

#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: u16,
    pub(super) head: String,
    pub(super) body: String,
}

impl Answer {
    pub(super) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    pub(super) fn is_json(&self) -> bool {
        self.head.contains("application/json") && serde_json::from_str::<Value>(&self.body).is_ok()
    }
}

impl Console {
    pub(super) fn at(address: SocketAddr) -> Self {
        Self { address, cookie: None, source: None }
    }

    pub(super) fn url(&self) -> String {
        format!("http://localhost:{}", self.address.port())
    }

    /// The JSON of a page.
    pub(crate) fn get(&self, path: &str) -> Value {
        let answer = self.ask("GET", &format!("/api{path}"), &[], "");
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer.json()
    }

    /// Sends a change request as the pages do.
    pub(crate) fn post(&self, path: &str, body: &Value) -> Value {
        let answer = self.ask("POST", &format!("/api{path}"), &[("x-ottla-console", "1")], &body.to_string());
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer.json()
    }

    /// Sends a change that must be rejected, and returns the status and error message.
    pub(super) fn refused(&self, path: &str, body: &Value) -> (u16, String) {
        let answer = self.ask("POST", &format!("/api{path}"), &[("x-ottla-console", "1")], &body.to_string());
        let error_text =
            answer.json()["error"].as_str().unwrap_or_else(|| panic!("{path}: {answer:?}")).to_owned();
        (answer.status, error_text)
    }

    pub(super) fn try_login(&self, user: &str, password: &str) -> Answer {
        let body = json!({ "user": user, "password": password }).to_string();
        self.ask("POST", "/api/login", &[("x-ottla-console", "1")], &body)
    }

    /// Signs in, so that later requests are made as this user.
    pub(super) fn log_in(&mut self, user: &str, password: &str) {
        let answer = self.try_login(user, password);
        let cookie = answer.head.lines().find_map(|line| line.strip_prefix("set-cookie: "));
        let cookie = cookie.unwrap_or_else(|| panic!("no cookie: {answer:?}"));
        self.cookie = cookie.split(';').next().map(ToOwned::to_owned);
    }

    /// Sends a request, and returns the connection on which the response arrives.
    pub(super) fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> TcpStream {
        let socket = Socket::new(Domain::for_address(self.address), Type::STREAM, None).unwrap();
        if let Some(source) = self.source {
            socket.bind(&SocketAddr::from((source, 0)).into()).unwrap();
        }
        socket.connect(&self.address.into()).unwrap();
        let mut stream = TcpStream::from(socket);
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let mut head =
            format!("{method} {path} HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
        if !headers.iter().any(|(name, _)| *name == "host") {
            head += &format!("Host: localhost:{}\r\n", self.address.port());
        }
        if let Some(cookie) = &self.cookie {
            head += &format!("Cookie: other=1; {cookie}\r\n");
        }
        for (name, value) in headers {
            head += &format!("{name}: {value}\r\n");
        }
        stream.write_all(format!("{head}\r\n{body}").as_bytes()).unwrap();
        stream
    }

    pub(super) fn ask(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Answer {
        let mut text = String::new();
        self.send(method, path, headers, body).read_to_string(&mut text).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no answer: {text:?}"));
        let status = head.split_whitespace().nth(1).unwrap().parse().unwrap();
        assert!(head.contains("content-security-policy"), "{path}: {head}");
        Answer { status, head: head.to_owned(), body: body.to_owned() }
    }
}
