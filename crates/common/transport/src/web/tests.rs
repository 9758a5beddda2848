//! Runs the client against scripted servers on loopback.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::thread::JoinHandle;

use config::{ClientAuth, Store, TlsConfig, TlsVersion};

use super::*;
use crate::tls::ServerTls;

/// Starts a server that sends one response per connection. Returns its port and a thread that yields the
/// requests.
fn serve_with(tls: Option<ServerTls>, responses: &[&str]) -> (u16, JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let responses: Vec<String> = responses.iter().map(|response| format!("HTTP/1.1 {response}")).collect();
    let respond = move |response: String| {
        let (socket, _) = listener.accept().unwrap();
        let Some(tls) = &tls else { return exchange(socket, &response) };
        let session = rustls::ServerConnection::new(tls.current()).unwrap();
        exchange(rustls::StreamOwned::new(session, socket), &response)
    };
    (port, std::thread::spawn(move || responses.into_iter().map(respond).collect()))
}

fn serve(responses: &[&str]) -> (WebAddress, JoinHandle<Vec<String>>) {
    let (port, requests) = serve_with(None, responses);
    (WebAddress::parse(&format!("http://127.0.0.1:{port}/")).unwrap(), requests)
}

/// Reads a request, whose body may only be `a=b`, and responds. The client may close the connection early.
fn exchange(mut stream: impl Read + Write, response: &str) -> String {
    let (mut request, mut byte) = (String::new(), [0]);
    while !request.ends_with(if request.starts_with("POST") { "\r\n\r\na=b" } else { "\r\n\r\n" }) {
        let Ok(()) = stream.read_exact(&mut byte) else { return request };
        request.push(byte[0].into());
    }
    drop(stream.write_all(response.as_bytes()).and_then(|()| stream.flush()));
    request
}

fn tls_config() -> TlsConfig {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tls/testdata/plain.pem");
    let store = Some(Store::File { path, password: None });
    TlsConfig {
        listener: "test".to_owned(),
        keystore: store.clone(),
        key_password: None,
        truststore: store,
        revocations: None,
        client_auth: ClientAuth::None,
        versions: vec![TlsVersion::V13],
        cipher_suites: Vec::new(),
        principals: security::PrincipalMapping::parse("DEFAULT").unwrap(),
        allow_dn_changes: false,
        allow_san_changes: false,
        checks_host_names: true,
    }
}

fn authorized(body: Option<(&'static str, &'static str)>) -> WebRequest<'static> {
    WebRequest { authorization: Some(Secret("Basic eDp5".to_owned())), body }
}

fn redirect(status: u16, location: &str) -> String {
    format!("{status} Moved\r\nLocation: {location}\r\n\r\n")
}

async fn body_of(response: &str) -> Result<String, String> {
    let response = serve(&[response]).0.ask(None, &WebRequest::default()).await;
    response.map(|response| String::from_utf8(response.body).unwrap()).map_err(|error| error.to_string())
}

#[test]
fn only_http_urls_are_accepted() {
    let parse = |url| WebAddress::parse(url).map(|address| (address.is_tls(), String::from(address.0)));
    assert_eq!(parse("https://a.b:443/keys?x=1"), Some((true, "https://a.b/keys?x=1".to_owned())));
    assert_eq!(parse("http://[::1]:8080"), Some((false, "http://[::1]:8080/".to_owned())));
    for url in ["file:///x", "https://", "a:8081", "http:///a", "http://a/b c", "http://a/\r\nX: y"] {
        assert_eq!(parse(url), None, "{url}");
    }
    let below = WebAddress::parse("http://a/registry/").unwrap().below("/subjects/a%2Fb");
    assert_eq!(below.0.as_str(), "http://a/registry/subjects/a%2Fb");
}

#[tokio::test]
async fn a_post_has_its_authorization_and_its_form() {
    let (address, requests) = serve(&["404 Not Found\r\n\r\n{}"]);
    let question = authorized(Some(("text/plain", "a=b")));
    let response = address.below("/token").ask(None, &question).await.unwrap();
    assert_eq!(
        (&*response.status, response.code(), response.is_ok()),
        ("HTTP/1.1 404 Not Found", "404", false)
    );
    let request = requests.join().unwrap().remove(0);
    assert!(request.starts_with("POST /token HTTP/1.1\r\n") && request.ends_with("\r\n\r\na=b"), "{request}");
    for header in ["Authorization: Basic eDp5\r\n", "Content-Type: text/plain\r\n", "Content-Length: 3\r\n"] {
        assert!(request.contains(header), "{request}");
    }
    assert!(!format!("{question:?}").contains("eDp5"));
}

#[tokio::test]
async fn a_body_ends_where_the_server_says_and_has_a_size_limit() {
    let chunked = |rest: &str| format!("200 OK\r\ntransfer-encoding: Chunked\r\n\r\n{rest}");
    assert_eq!(body_of("200 OK\r\nContent-Length: 2\r\n\r\n{}more").await.unwrap(), "{}");
    assert_eq!(
        body_of(&chunked("2\r\n{}\r\nA;x=1\r\n0123456789\r\n0\r\n\r\n")).await.unwrap(),
        "{}0123456789"
    );
    for rest in ["", "2\r\n{", "ffffffffffffffff\r\n{}\r\n", "2\r\n{}x", "x\r\n"] {
        assert!(body_of(&chunked(rest)).await.is_err(), "{rest}");
    }
    for response in ["200 OK\r\nContent-Length: 3\r\n\r\n{}", "x"] {
        assert!(body_of(response).await.is_err(), "{response}");
    }
    let largest = format!("200 OK\r\n\r\n{}", "x".repeat(1 << 20));
    assert_eq!(body_of(&largest).await.unwrap().len(), 1 << 20);
    assert_eq!(body_of(&(largest + "x")).await.unwrap_err(), "the response is larger than 1 MiB");
}

#[tokio::test(start_paused = true)]
async fn a_silent_server_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = WebAddress::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    let error = address.ask(None, &WebRequest::default()).await.unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
}

#[tokio::test]
async fn credentials_do_not_follow_a_redirect_to_another_server() {
    let (other, other_requests) = serve(&[&redirect(302, "/c"), "200 OK\r\n\r\n{}"]);
    let (address, requests) = serve(&[&redirect(301, "/a"), &redirect(307, other.below("/b").0.as_str())]);
    assert_eq!(address.ask(None, &authorized(None)).await.unwrap().body, b"{}");
    let requests = [requests.join().unwrap(), other_requests.join().unwrap()].concat();
    let seen: Vec<_> = requests
        .iter()
        .map(|request| (request.split(' ').nth(1).unwrap(), request.contains("eDp5")))
        .collect();
    assert_eq!(seen, [("/", true), ("/a", true), ("/b", false), ("/c", false)]);
}

#[tokio::test]
async fn a_post_is_only_repeated_as_a_post() {
    let (address, requests) = serve(&[&redirect(308, "/a"), &redirect(302, "/login")]);
    let response = address.ask(None, &authorized(Some(("text/plain", "a=b")))).await.unwrap();
    assert_eq!(response.code(), "302");
    assert!(requests.join().unwrap()[1].starts_with("POST /a "));
}

#[tokio::test]
async fn redirects_are_limited_and_a_probe_follows_none() {
    let (address, requests) = serve(&[&*redirect(302, "/"); REDIRECTS_MAX + 2]);
    assert_eq!(address.probe(TIMEOUT).await.unwrap().code(), "302");
    let error = address.ask(None, &WebRequest::default()).await.unwrap_err();
    assert!(error.to_string().contains("more than 5 times"), "{error}");
    requests.join().unwrap();
}

#[tokio::test]
async fn https_verifies_the_server_and_is_never_downgraded() {
    let plain = TcpListener::bind("127.0.0.1:0").unwrap();
    let downgrade = redirect(302, &format!("http://{}", plain.local_addr().unwrap()));
    let responses = ["200 OK\r\n\r\n{}", &downgrade, "200 OK\r\n\r\n{}"];
    let (port, requests) = serve_with(Some(ServerTls::new(tls_config()).unwrap()), &responses);
    let tls = Arc::new(ClientTls::new(tls_config()).unwrap());
    let get = async |host: &str| {
        let address = WebAddress::parse(&format!("https://{host}:{port}")).unwrap();
        address.get(Some(&tls), None).await.map_err(|error| error.to_string())
    };
    // The server closes without `close_notify`.
    assert_eq!(get("localhost").await.unwrap(), b"{}");
    let error = get("localhost").await.unwrap_err();
    assert!(error.contains("it is not encrypted"), "{error}");
    let error = get("127.0.0.1").await.unwrap_err();
    assert!(error.contains("certificate is not valid for the host"), "{error}");
    assert_eq!(requests.join().unwrap()[2], "");
}
