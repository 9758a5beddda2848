//! The part of S3 that tiered storage and tables use for small objects, on a machine of its own. Requests and responses can fail.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use parking_lot::Mutex;
use virtual_os::Machine;

use crate::random::pause;

const BUCKET: &str = "/bucket";
const MODIFIED: &str = "Fri, 15 Jan 2027 08:00:00 GMT";

/// The requests for which the credentials lack the permission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    Nothing,
    Deletions,
    Everything,
}

pub(crate) struct ObjectStore {
    pub(crate) refusal: Mutex<Refusal>,
    pub(crate) machine: Machine,
    /// Percentage of requests that fail. Half of those have taken effect.
    pub(crate) failures: AtomicU32,
    /// Number of requests to write or delete that have been carried out.
    changes: AtomicU32,
    objects: Mutex<BTreeMap<String, Bytes>>,
}

impl ObjectStore {
    pub(crate) fn start() -> Arc<Self> {
        let store = Arc::new(Self {
            refusal: Mutex::new(Refusal::Nothing),
            machine: Machine::new("store"),
            failures: AtomicU32::new(0),
            changes: AtomicU32::new(0),
            objects: Mutex::default(),
        });
        let router = axum::Router::new().fallback(handle).with_state(Arc::clone(&store));
        store.machine.spawn(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime
                .block_on(async {
                    axum::serve(tokio::net::TcpListener::bind("0.0.0.0:80").await?, router).await
                })
                .unwrap();
        });
        store
    }

    /// Reads an object by its URL, without a request.
    pub(crate) fn read(&self, url: &str) -> Option<Bytes> {
        self.objects.lock().get(url.strip_prefix("s3://bucket/")?).cloned()
    }

    /// Writes or removes an object, without a request.
    pub(crate) fn set(&self, key: &str, content: Option<&'static [u8]>) {
        match content {
            Some(content) => self.objects.lock().insert(key.to_owned(), Bytes::from_static(content)),
            None => self.objects.lock().remove(key),
        };
    }

    pub(crate) fn keys(&self) -> Vec<String> {
        self.objects.lock().keys().cloned().collect()
    }

    pub(crate) fn changes(&self) -> u32 {
        self.changes.load(Ordering::Relaxed)
    }

    fn apply(&self, method: &Method, uri: &Uri, headers: &HeaderMap, body: Bytes) -> Response {
        let key = decode(uri.path().strip_prefix(BUCKET).unwrap().trim_start_matches('/'));
        let parameter = |name: &str| {
            let mut pairs = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
            pairs.find(|pair| pair.0 == name).map(|pair| pair.1.into_owned())
        };
        self.changes.fetch_add(u32::from(!method.is_safe()), Ordering::Relaxed);
        let mut objects = self.objects.lock();
        match (method.as_str(), key.as_str()) {
            ("GET", "") => {
                list(&objects, &parameter("prefix").unwrap_or_default(), parameter("delimiter").is_some())
                    .into_response()
            }
            ("POST", "") => {
                let text = String::from_utf8(body.to_vec()).unwrap();
                let keys = text.split("<Key>").skip(1).map(|rest| rest.split_once("</Key>").unwrap().0);
                let deleted: Vec<_> = keys
                    .inspect(|key| drop(objects.remove(*key)))
                    .map(|key| format!("<Deleted><Key>{key}</Key></Deleted>"))
                    .collect();
                format!("<DeleteResult>{}</DeleteResult>", deleted.concat()).into_response()
            }
            ("GET" | "HEAD", _) => {
                objects.get(&key).map_or(StatusCode::NOT_FOUND.into_response(), |object| get(object, headers))
            }
            ("PUT", _) if headers.contains_key("if-none-match") && objects.contains_key(&key) => {
                StatusCode::PRECONDITION_FAILED.into_response()
            }
            ("PUT", _) => {
                objects.insert(key, body);
                [("etag", "\"1\"")].into_response()
            }
            ("DELETE", _) => {
                objects.remove(&key);
                StatusCode::NO_CONTENT.into_response()
            }
            _ => panic!("the object store does not implement {method} {uri}"),
        }
    }
}

async fn handle(
    State(store): State<Arc<ObjectStore>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    pause(1..=40).await;
    let refusal = *store.refusal.lock();
    if refusal == Refusal::Everything
        || refusal == Refusal::Deletions && matches!(method, Method::DELETE | Method::POST)
    {
        return StatusCode::FORBIDDEN.into_response();
    }
    let fails = rand::random_ratio(store.failures.load(Ordering::Relaxed), 100);
    let response = (!fails || rand::random()).then(|| store.apply(&method, &uri, &headers, body));
    pause(1..=40).await;
    response.filter(|_| !fails).unwrap_or_else(|| StatusCode::SERVICE_UNAVAILABLE.into_response())
}

fn get(object: &Bytes, headers: &HeaderMap) -> Response {
    let common = [("etag", "\"1\""), ("last-modified", MODIFIED)];
    let Some(range) = headers.get("range") else { return (common, object.clone()).into_response() };
    let (first, last) = range.to_str().unwrap().strip_prefix("bytes=").unwrap().split_once('-').unwrap();
    let (from, to) =
        (first.parse().unwrap(), last.parse().map_or(usize::MAX, |last: usize| last + 1).min(object.len()));
    if from >= to {
        return StatusCode::RANGE_NOT_SATISFIABLE.into_response();
    }
    let range = [("content-range", format!("bytes {from}-{}/{}", to - 1, object.len()))];
    (StatusCode::PARTIAL_CONTENT, common, range, object.slice(from..to)).into_response()
}

fn list(objects: &BTreeMap<String, Bytes>, prefix: &str, groups_folders: bool) -> String {
    let entry = |(key, object): (&String, &Bytes)| {
        Some(match key.strip_prefix(prefix)?.split_once('/').filter(|_| groups_folders) {
            Some((folder, _)) => {
                format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
            }
            None => format!(
                "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>2027-01-15T08:00:00Z</LastModified></Contents>",
                object.len()
            ),
        })
    };
    let mut entries: Vec<String> = objects.iter().filter_map(entry).collect();
    entries.sort();
    entries.dedup();
    format!("<ListBucketResult>{}</ListBucketResult>", entries.concat())
}

fn decode(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}
