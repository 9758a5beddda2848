//! What each HTTP response of an S3-compatible store leads to, through the real client.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::time::Duration;

use parking_lot::Mutex;

use super::*;

/// A status and an S3 error code, or `None` for no response at all.
type Response = Option<(u16, &'static str)>;
const OK: Response = Some((200, ""));

/// Starts a server on loopback that responds by the lowercase request head. Returns a client and the heads received.
fn store(respond: impl Fn(&str) -> Response + Send + 'static) -> (Objects, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url =
        format!("s3://bucket?region=r&endpoint=http://{}&allow_http=true", listener.local_addr().unwrap());
    let heads = Arc::new(Mutex::new(Vec::new()));
    let received = Arc::clone(&heads);
    std::thread::spawn(move || {
        let mut unanswered = Vec::new();
        for mut connection in listener.incoming().map_while(Result::ok) {
            let (mut reader, mut head) = (BufReader::new(&connection), String::new());
            while reader.read_line(&mut head).is_ok_and(|read| read > 2) {}
            let head = head.to_ascii_lowercase();
            let len = head.lines().find_map(|line| line.strip_prefix("content-length: "));
            drop(reader.read_exact(&mut vec![0; len.map_or(0, |len| len.parse().unwrap())]));
            let response = respond(&head);
            received.lock().push(head);
            let Some((status, code)) = response else {
                unanswered.push(connection);
                continue;
            };
            let body = format!("<Error><Code>{code}</Code></Error>");
            let head = format!(
                "HTTP/1.1 {status} X\r\nETag: \"1\"\r\nConnection: close\r\nContent-Length: {}",
                body.len()
            );
            drop(write!(connection, "{head}\r\n\r\n{body}"));
        }
    });
    let credentials = Credentials::Static {
        access_key_id: "key".into(),
        secret_access_key: "secret".into(),
        session_token: None,
    };
    (Objects::open(&Address::parse(&url).unwrap(), &credentials).unwrap(), heads)
}

fn kind<T>(result: Result<T, RemoteError>) -> &'static str {
    match result {
        Ok(_) => "ok",
        Err(RemoteError::Unavailable { .. }) => "unavailable",
        Err(RemoteError::Refused { .. }) => "refused",
        Err(RemoteError::Missing { .. }) => "missing",
        Err(RemoteError::Damaged { .. }) => "damaged",
        Err(other) => panic!("{other}"),
    }
}

#[tokio::test]
async fn each_status_is_classified_for_reads_writes_deletes_and_lists() {
    let cases = [
        (301, "PermanentRedirect", ["refused"; 4]),
        (400, "AuthorizationHeaderMalformed", ["refused"; 4]),
        (400, "RequestTimeout", ["unavailable"; 4]),
        (400, "ExpiredToken", ["unavailable"; 4]),
        (400, "BadDigest", ["unavailable"; 4]),
        (400, "InvalidIdentityToken", ["unavailable"; 4]),
        (400, "IDPCommunicationError", ["unavailable"; 4]),
        (401, "Unauthorized", ["refused"; 4]),
        (403, "AccessDenied", ["refused"; 4]),
        (404, "NoSuchBucket", ["refused"; 4]),
        (404, "NoSuchKey", ["missing", "unavailable", "ok", "unavailable"]),
        (405, "MethodNotAllowed", ["refused"; 4]),
        (409, "OperationAborted", ["unavailable"; 4]),
        (416, "InvalidRange", ["damaged"; 4]),
        (429, "TooManyRequests", ["unavailable"; 4]),
        (501, "NotImplemented", ["refused"; 4]),
        (503, "SlowDown", ["unavailable"; 4]),
    ];
    let checks = cases.map(|(status, code, expected)| async move {
        let ((objects, _), path) = (store(move |_| Some((status, code))), Path::from("object"));
        let (read, written, deleted, listed) = futures_util::future::join4(
            objects.read(&path, 0..1, 1),
            objects.write(&path, Bytes::new()),
            objects.delete(&path),
            objects.list(&path, |_| true),
        )
        .await;
        assert_eq!([kind(read), kind(written), kind(deleted), kind(listed)], expected, "{status} {code}");
    });
    futures_util::future::join_all(checks).await;
}

#[tokio::test]
async fn a_conditional_write_falls_back_only_where_conditions_are_not_implemented() {
    let cases = [
        (412, "PreconditionFailed", Some(false)),
        (409, "ConditionalRequestConflict", Some(false)),
        (501, "NotImplemented", Some(true)),
        (400, "NotImplemented", Some(true)),
        (403, "AccessDenied", None),
    ];
    for (status, code, expected) in cases {
        let (objects, _) =
            store(move |head| if head.contains("if-none-match") { Some((status, code)) } else { OK });
        assert_eq!(objects.write_new(&Path::from("marker"), Bytes::new()).await.ok(), expected, "{status}");
    }
}

#[tokio::test]
async fn uploads_carry_a_checksum_unless_the_store_rejects_it() {
    const HEADER: &str = "x-amz-checksum-sha256: ";
    let path = Path::from("object");
    let (objects, heads) = store(|_| OK);
    objects.write(&path, "data".into()).await.unwrap();
    objects.write_new(&path, "data".into()).await.unwrap();
    assert_eq!(heads.lock().iter().filter(|head| head.contains(HEADER)).count(), 2);

    for rejection in [(501, "NotImplemented"), (400, "InvalidChecksumHeader")] {
        let (objects, _) = store(move |head| if head.contains(HEADER) { Some(rejection) } else { OK });
        objects.write(&path, "data".into()).await.unwrap_err();
        objects.write(&path, "data".into()).await.unwrap();
    }
}

#[tokio::test]
async fn an_unanswered_upload_times_out_and_the_next_one_gets_more_time() {
    let (mut objects, _) = store(|_| None);
    let client = objects.uploads.client();
    objects.uploads = Uploads::new(Arc::clone(&client), client, Some(Duration::from_millis(50)));
    let path = Path::from("object");
    let errors = [
        objects.write(&path, "data".into()).await.unwrap_err(),
        objects.begin(&path).await.map(drop).unwrap_err(),
        objects.write_new(&path, "data".into()).await.unwrap_err(),
    ];
    for (error, limit) in errors.iter().zip(["50ms", "100ms", "200ms"]) {
        assert!(error.is_temporary() && error.to_string().ends_with(limit), "{error}");
    }
}

#[tokio::test]
async fn a_read_only_store_receives_no_request_that_changes_it() {
    let (objects, heads) = store(|_| OK);
    let (objects, path) = (objects.read_only(true), Path::from("object"));
    assert_eq!(kind(objects.write(&path, Bytes::new()).await), "refused");
    assert_eq!(kind(objects.write_new(&path, Bytes::new()).await), "refused");
    assert_eq!(kind(objects.begin(&path).await), "refused");
    assert_eq!(kind(objects.delete(&path).await), "refused");
    assert!(heads.lock().is_empty());
}
