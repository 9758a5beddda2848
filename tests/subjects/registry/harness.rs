//! Nodes that serve the schema registry on free ports, and a minimal HTTP client for it.

use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::ports::free_ports;

pub(crate) const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Starts a broker with the registry enabled. The registry keeps its address when the broker restarts.
pub(crate) fn start(overrides: &[&str]) -> (BrokerProcess, Registry) {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_ports(1)));
    let listener = format!("ottla.registry.listener={address}");
    (BrokerProcess::start(&[&[&*listener], overrides].concat()), Registry::at(address))
}

/// Starts `count` combined nodes. The registry of node `id` is at index `id - 1`, also after a restart.
pub(crate) fn start_cluster(count: u8, overrides: &[&str]) -> (Cluster, Vec<Registry>) {
    let port = free_ports(1);
    let listener = format!("ottla.registry.listener=127.0.0.{{id}}:{port}");
    let cluster = Cluster::start(count.into(), &[&[&*listener], overrides].concat());
    (cluster, (1..=count).map(|id| Registry::at(([127, 0, 0, id], port).into())).collect())
}

/// The registry of one node. Each request uses a new connection.
#[derive(Clone, Debug)]
pub(crate) struct Registry {
    pub(crate) address: SocketAddr,
    headers: Vec<(String, String)>,
}

#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    /// Header lines, with names in lower case.
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: String,
}

impl Registry {
    pub(crate) fn at(address: SocketAddr) -> Self {
        Self { address, headers: Vec::new() }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns a client that sends this header, whose name is in lower case, with every request.
    pub(crate) fn with_header(&self, name: &str, value: &str) -> Self {
        let mut client = self.clone();
        client.headers.push((name.to_owned(), value.to_owned()));
        client
    }

    /// Returns the JSON of a GET that must succeed.
    pub(crate) fn get(&self, path: &str) -> Value {
        self.call("GET", path, "").ok()
    }

    /// Registers an Avro schema, which must succeed, and returns its ID.
    pub(crate) fn register(&self, subject: &str, schema: &str) -> i64 {
        let body = json!({ "schema": schema }).to_string();
        self.call("POST", &format!("/subjects/{subject}/versions"), &body).ok()["id"].as_i64().expect("an ID")
    }

    pub(crate) fn call(&self, method: &str, path: &str, body: &str) -> Response {
        self.try_call(method, path, body).unwrap_or_else(|error| panic!("{method} {path}: {error}"))
    }

    /// Like [`Self::call`], for a node that may be down.
    pub(crate) fn try_call(&self, method: &str, path: &str, body: &str) -> std::io::Result<Response> {
        let mut connection = self.connect()?;
        connection.get_mut().write_all(self.request(method, path, body).as_bytes())?;
        Response::read(&mut connection, method)
    }

    pub(crate) fn connect(&self) -> std::io::Result<BufReader<TcpStream>> {
        let stream = TcpStream::connect(self.address)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(BufReader::new(stream))
    }

    /// Returns the text of a request. The client's own headers replace the default ones.
    pub(crate) fn request(&self, method: &str, path: &str, body: &str) -> String {
        let mut headers = vec![("host".to_owned(), self.address.to_string())];
        if !body.is_empty() {
            headers.push(("content-type".to_owned(), CONTENT_TYPE.to_owned()));
            headers.push(("content-length".to_owned(), body.len().to_string()));
        }
        headers.retain(|(name, _)| self.headers.iter().all(|(own, _)| own != name));
        let lines = headers.iter().chain(&self.headers).map(|(name, value)| format!("{name}: {value}\r\n"));
        format!("{method} {path} HTTP/1.1\r\n{}\r\n{body}", lines.collect::<Vec<_>>().concat())
    }
}

impl Response {
    /// Reads the response to a request with this method.
    pub(crate) fn read(connection: &mut impl BufRead, method: &str) -> std::io::Result<Self> {
        let mut head = Vec::new();
        for line in connection.by_ref().lines() {
            match line? {
                line if line.is_empty() => break,
                line => head.push(line),
            }
        }
        let status = head.first().and_then(|line| line.split(' ').nth(1)?.parse().ok());
        let status = status.ok_or(std::io::ErrorKind::UnexpectedEof)?;
        let headers = head.iter().skip(1).filter_map(|line| line.split_once(": "));
        let headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
        let mut response = Self { status, headers, body: String::new() };
        let length = response.header("content-length").filter(|_| method != "HEAD");
        let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        connection.read_exact(&mut body)?;
        response.body = String::from_utf8(body).unwrap();
        Ok(response)
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| &**value)
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Returns the JSON of a response that must be a success.
    pub(crate) fn ok(&self) -> Value {
        assert_eq!(self.status, 200, "{self:?}");
        self.json()
    }

    /// Returns the `error_code` and the message of a response that must be an error.
    pub(crate) fn error(&self) -> (i64, String) {
        let body = self.json();
        let code = body["error_code"].as_i64().unwrap_or_else(|| panic!("not an error: {self:?}"));
        assert!(code.to_string().starts_with(&self.status.to_string()), "{self:?}");
        (code, body["message"].as_str().expect("a message").to_owned())
    }
}
