//! Tests against scripted HTTP servers.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;

use parking_lot::Mutex;
use serde_json::json;

use super::*;

/// A server that records each request as `METHOD TARGET [AUTHORIZATION]`.
struct Server {
    url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

/// `respond` gets the request's target. Status 0 closes the connection without a response.
fn serve(respond: impl Fn(&str) -> (u16, Value) + Send + 'static) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    std::thread::spawn(move || {
        while let Ok((stream, _)) = listener.accept() {
            let mut reader = BufReader::new(&stream);
            let lines = reader.by_ref().lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let header =
                |name: &str| head.iter().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            reader.read_exact(&mut vec![0; header("Content-Length: ").parse().unwrap_or(0)]).unwrap();
            let words: Vec<&str> = head[0].split(' ').collect();
            log.lock()
                .push(format!("{} {} {}", words[0], words[1], header("Authorization: ")).trim().to_owned());
            let (status, body) = respond(words[1]);
            if status != 0 {
                drop((&stream).write_all(format!("HTTP/1.1 {status} X\r\n\r\n{body}").as_bytes()));
            }
        }
    });
    Server { url, requests }
}

fn registry(urls: &str) -> SchemaRegistry {
    let properties = Properties::parse(&format!("schema.registry.url={urls}")).unwrap();
    SchemaRegistry::from_properties(&properties).unwrap().unwrap()
}

fn reference(name: &str) -> Reference {
    Reference { name: name.to_owned(), subject: name.to_owned(), version: 1 }
}

/// Serves a schema for every subject, with the references that `edges` returns for it.
fn graph(text: String, edges: fn(&str) -> Vec<String>) -> Server {
    serve(move |target| {
        let subject = target.split('/').nth(2).unwrap();
        let references: Vec<Value> = edges(subject).iter().map(|name| reference(name).to_json()).collect();
        (200, json!({ "schema": text, "references": references }))
    })
}

#[tokio::test]
async fn next_url_is_tried_and_then_preferred() {
    let (silent, failing) = (serve(|_| (0, json!(null))), serve(|_| (503, json!({}))));
    let working = serve(|_| (200, json!(["a"])));
    let registry = registry(&format!("{},no-url,{},{}", silent.url, failing.url, working.url));
    for _ in 0..2 {
        assert_eq!(registry.subjects(false).await.unwrap(), ["a"]);
    }
    assert_eq!([&silent, &failing, &working].map(|server| server.requests.lock().len()), [1, 1, 2]);
}

#[tokio::test]
async fn delete_that_may_have_been_applied_is_not_repeated() {
    for status in [0, 500] {
        let (first, second) = (serve(move |_| (status, json!({}))), serve(|_| (200, json!(1))));
        let registry = registry(&format!("{},{}", first.url, second.url));
        assert!(registry.delete_version("a", Version::Latest, false).await.is_err());
        assert!(second.requests.lock().is_empty());
    }
}

#[tokio::test]
async fn bearer_token_is_static_or_comes_from_a_provider() {
    let server =
        serve(|target| (200, if target == "/token" { json!({ "access_token": "t2" }) } else { json!([]) }));
    let url = &server.url;
    let provider = format!(
        "bearer.auth.issuer.endpoint.url={url}/token\nbearer.auth.client.id=a\nbearer.auth.client.secret=b"
    );
    for settings in ["schema.registry.bearer.auth.token=t1", &provider] {
        registry(&format!("{url}\n{settings}")).subjects(true).await.unwrap();
    }
    assert_eq!(
        *server.requests.lock(),
        [
            "GET /subjects?deleted=true Bearer t1",
            "POST /token Basic YTpi",
            "GET /subjects?deleted=true Bearer t2"
        ]
    );
}

#[tokio::test]
async fn subject_cannot_escape_from_its_path_segment() {
    let server = serve(|_| (200, json!({})));
    let registry = registry(&format!("{}/contexts/.a/", server.url));
    for subject in ["", ".", ".."] {
        assert!(matches!(registry.delete_config(Some(subject)).await, Err(RegistryError::Invalid(_))));
    }
    registry.set_mode(Some("../a?b"), "IMPORT", true).await.unwrap();
    assert_eq!(*server.requests.lock(), ["PUT /contexts/.a/mode/..%2Fa%3Fb?force=true"]);
}

#[tokio::test]
async fn older_registry_is_checked_against_the_latest_version() {
    let server = serve(|target| match target {
        "/compatibility/subjects/a/versions/latest?verbose=true" => (200, json!({ "is_compatible": false })),
        "/compatibility/subjects/new/versions/latest?verbose=true" => (404, json!({ "error_code": 40401 })),
        _ => (404, json!({ "error_code": 404 })),
    });
    let (registry, schema) = (registry(&server.url), Definition::new("AVRO", "\"int\"".to_owned()));
    assert!(!registry.check("a", None, &schema, false).await.unwrap().is_compatible);
    assert!(registry.check("new", None, &schema, false).await.unwrap().is_compatible);
    // A plain 404, as from a wrong URL, must never pass a check.
    assert!(registry.check("other", None, &schema, false).await.is_err());
    assert!(registry.check("new", Some(Version::Latest), &schema, false).await.is_err());
}

#[tokio::test]
async fn shared_reference_is_fetched_once_and_comes_first() {
    let server =
        graph(String::new(), |subject| if subject == "base" { vec![] } else { vec!["base".to_owned()] });
    let fetched =
        registry(&server.url).referenced_schemas(None, &["left", "right"].map(reference)).await.unwrap();
    assert_eq!(fetched.iter().map(|schema| &*schema.name).collect::<Vec<_>>(), ["base", "left", "right"]);
    assert_eq!(server.requests.lock().len(), 3);
}

#[tokio::test]
async fn references_are_in_the_context_of_their_referrer() {
    let server = graph(String::new(), |_| vec![]);
    registry(&server.url).referenced_schemas(Some(":.x:s"), &["a", ":.:b"].map(reference)).await.unwrap();
    let expected =
        ["%3A.x%3Aa", "%3A.%3Ab"].map(|subject| format!("GET /subjects/{subject}/versions/1?deleted=true"));
    assert_eq!(*server.requests.lock(), expected);
}

#[tokio::test]
async fn cyclic_and_endless_references_are_refused() {
    let endless: fn(&str) -> Vec<String> = |subject| vec![format!("{subject}a")];
    for (server, reason) in [
        (graph(String::new(), |subject| vec![if subject == "a" { "b" } else { "a" }.to_owned()]), "cycle"),
        (graph(String::new(), endless), "more than 1000 references"),
        (graph("x".repeat(6 << 20), endless), "exceed 16 MiB"),
    ] {
        let error = registry(&server.url).referenced_schemas(None, &[reference("a")]).await.unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}
