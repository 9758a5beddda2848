//! Tests against a fake node that echoes the generation id of each Heartbeat request.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use protocol::header::{begin_response, decode_response, encode_request, encode_response_of, end_frame};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use protocol::{ApiKey, Decoder, Message as _, RequestHeader, RequestPrefix};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::{Introducer, PeerClient, PeerError, PeerOptions};

const VERSION: i16 = 4;
const SILENT: i32 = -1;
const HANG_UP: i32 = -2;
const SLOWLY: i32 = -3;
const LATE: i32 = -4;

async fn serve(mut stream: TcpStream) -> Option<()> {
    // A paused clock would run on while the kernel delays a response.
    stream.set_nodelay(true).ok()?;
    loop {
        let mut frame = vec![0; usize::try_from(stream.read_i32().await.ok()?).ok()?];
        stream.read_exact(&mut frame).await.ok()?;
        let prefix = RequestPrefix::peek(&frame)?;
        if prefix.api_key == ApiKey::ApiVersions.code() {
            let RequestPrefix { api_version, correlation_id, .. } = prefix;
            let response = ApiVersionsResponse::default();
            let frame = encode_response_of::<ApiVersionsRequest>(&response, api_version, correlation_id);
            stream.write_all(&frame.unwrap()).await.ok()?;
            continue;
        }
        let mut input = Decoder::new(frame.into());
        RequestHeader::read(&mut input, 2).unwrap();
        let request = HeartbeatRequest::read(&mut input, VERSION).unwrap();
        if request.generation_id == SILENT {
            continue;
        }
        if request.generation_id == HANG_UP {
            return None;
        }
        let mut out = begin_response(ApiKey::Heartbeat, VERSION, prefix.correlation_id).unwrap();
        let response =
            HeartbeatResponse { throttle_time_ms: request.generation_id, ..HeartbeatResponse::default() };
        response.write(&mut out, VERSION).unwrap();
        end_frame(&mut out).unwrap();
        let bytes = out.into_bytes();
        if request.generation_id == SLOWLY {
            for byte in &bytes[..] {
                tokio::time::sleep(Duration::from_secs(15)).await;
                stream.write_all(&[*byte]).await.ok()?;
            }
            continue;
        }
        if request.generation_id == LATE {
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
        stream.write_all(&bytes).await.ok()?;
    }
}

async fn node() -> (u16, tokio::task::JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let accept = async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::spawn(serve(stream));
        }
    };
    (port, tokio::spawn(accept))
}

fn client(port: u16) -> PeerClient {
    PeerClient::new(PeerOptions {
        request_timeout: Duration::from_secs(20),
        ..PeerOptions::new("127.0.0.1", port, "test")
    })
}

fn ask(number: i32) -> HeartbeatRequest {
    HeartbeatRequest { generation_id: number, ..HeartbeatRequest::default() }
}

#[tokio::test]
async fn requests_that_overlap_get_their_own_answers() {
    let (port, _node) = node().await;
    let client = client(port);
    let asked = (0..100).map(|number| {
        let client = &client;
        async move { client.send(VERSION, &ask(number)).await.unwrap().throttle_time_ms }
    });
    assert_eq!(futures_util::future::join_all(asked).await, (0..100).collect::<Vec<_>>());
}

#[tokio::test]
async fn a_connection_that_broke_is_opened_again() {
    let (port, _node) = node().await;
    let client = client(port);
    assert_eq!(client.send(VERSION, &ask(1)).await.unwrap().throttle_time_ms, 1);
    let lost = client.send(VERSION, &ask(HANG_UP)).await;
    assert!(matches!(lost, Err(PeerError::Disconnected { .. })), "{lost:?}");
    assert_eq!(client.send(VERSION, &ask(2)).await.unwrap().throttle_time_ms, 2);
}

#[tokio::test]
async fn timeout_closes_the_connection() {
    let (port, _node) = node().await;
    let client = client(port);
    let silent = client.send_within(Duration::from_millis(50), VERSION, &ask(SILENT)).await;
    assert!(matches!(silent, Err(PeerError::TimedOut { .. })), "{silent:?}");
    assert_eq!(client.send(VERSION, &ask(3)).await.unwrap().throttle_time_ms, 3);
}

#[tokio::test]
async fn retry_of_a_cancelled_request_uses_a_new_connection() {
    let (port, _node) = node().await;
    let client = client(port);
    client.send(VERSION, &ask(1)).await.unwrap();
    tokio::time::pause();
    tokio::time::timeout(Duration::from_secs(2), client.send(VERSION, &ask(SILENT))).await.unwrap_err();
    tokio::time::resume();
    assert_eq!(client.send(VERSION, &ask(3)).await.unwrap().throttle_time_ms, 3);
}

#[tokio::test]
async fn unreachable_node_is_reconnected_once_it_listens() {
    let (port, node) = node().await;
    node.abort();
    assert!(node.await.unwrap_err().is_cancelled());
    let client = client(port);
    let missing = client.send(VERSION, &ask(1)).await;
    assert!(matches!(missing, Err(PeerError::Unreachable { .. })), "{missing:?}");
    let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    tokio::spawn(async move { serve(listener.accept().await.unwrap().0).await });
    let answer = loop {
        match client.send(VERSION, &ask(5)).await {
            Ok(answer) => break answer,
            Err(PeerError::Unreachable { .. }) => tokio::time::sleep(Duration::from_millis(10)).await,
            Err(other) => panic!("{other}"),
        }
    };
    assert_eq!(answer.throttle_time_ms, 5);
}

#[tokio::test(start_paused = true)]
async fn a_response_may_take_longer_than_the_time_out_as_long_as_bytes_come() {
    let (port, _node) = node().await;
    let client = client(port);
    let started = tokio::time::Instant::now();
    assert_eq!(client.send(VERSION, &ask(SLOWLY)).await.unwrap().throttle_time_ms, SLOWLY);
    assert!(started.elapsed() > Duration::from_secs(100), "{:?}", started.elapsed());
    let silent = client.send(VERSION, &ask(SILENT)).await;
    assert!(matches!(silent, Err(PeerError::TimedOut { .. })), "{silent:?}");
}

#[tokio::test(start_paused = true)]
async fn each_response_restarts_the_timeouts_of_the_pipelined_requests_behind_it() {
    let (port, _node) = node().await;
    let client = client(port);
    client.send(VERSION, &ask(1)).await.unwrap();
    let mut responses = Vec::new();
    for _ in 0..8 {
        responses.push(client.send_pipelined(Duration::from_secs(20), VERSION, &ask(LATE)).await.unwrap());
    }
    for response in responses {
        response.await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn partially_received_response_is_not_interrupted() {
    let (port, _node) = node().await;
    let client = client(port);
    let after = |seconds| tokio::time::sleep(Duration::from_secs(seconds));
    assert!(
        client.send_until(after(10), client.options().request_timeout, VERSION, &ask(SILENT)).await.is_none()
    );
    let slow = PeerClient::new(client.options().clone());
    let answer = slow.send_until(after(60), slow.options().request_timeout, VERSION, &ask(SLOWLY)).await;
    assert_eq!(answer.unwrap().unwrap().throttle_time_ms, SLOWLY);
}

#[derive(Debug, Default)]
struct FakeIntroducer {
    is_required: AtomicBool,
    valid_tickets: AtomicI32,
}

impl Introducer for FakeIntroducer {
    fn issue(&self) -> Bytes {
        self.valid_tickets.fetch_add(1, Ordering::Relaxed);
        Bytes::from_static(b"ticket")
    }

    fn revoke(&self, _: &[u8]) {
        self.valid_tickets.fetch_sub(1, Ordering::Relaxed);
    }

    fn is_required(&self) -> bool {
        self.is_required.load(Ordering::Relaxed)
    }
}

#[tokio::test]
async fn node_that_ignores_tickets_is_used_only_while_none_is_required() {
    let (port, _node) = node().await;
    let introducer = Arc::new(FakeIntroducer::default());
    let mut options = PeerOptions::new("127.0.0.1", port, "test");
    options.security.introducer = Some(introducer.clone());
    let client = PeerClient::new(options);
    assert_eq!(client.send(VERSION, &ask(1)).await.unwrap().throttle_time_ms, 1);
    introducer.is_required.store(true, Ordering::Relaxed);
    let error = client.send(VERSION, &ask(2)).await.unwrap_err();
    assert!(error.to_string().contains("did not accept your address"), "{error}");
    assert_eq!(introducer.valid_tickets.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn requests_in_order_are_written_before_any_response_is_awaited() {
    let (port, _node) = node().await;
    let (client, mut responses) = (client(port), Vec::new());
    for number in [1, 2, SILENT] {
        let encode = |id, client_id: &str| encode_request(&ask(number), VERSION, id, client_id);
        responses.push(client.send_in_order(&encode).await.unwrap());
    }
    let unanswered = responses.pop().unwrap();
    for number in [2, 1] {
        let frame = responses.pop().unwrap().await.unwrap();
        assert_eq!(decode_response::<HeartbeatRequest>(frame, VERSION).unwrap().throttle_time_ms, number);
    }
    drop(client);
    assert!(matches!(unanswered.await, Err(PeerError::Disconnected { .. })));
}

#[tokio::test]
async fn a_request_in_order_does_not_overtake_those_of_a_retired_connection() {
    let (port, _node) = node().await;
    let introducer = Arc::new(FakeIntroducer::default());
    let mut options = PeerOptions::new("127.0.0.1", port, "test");
    options.request_timeout = Duration::from_secs(600);
    options.security.introducer = Some(introducer);
    let client = PeerClient::new(options);
    let encode = |id, client_id: &str| encode_request(&ask(SILENT), VERSION, id, client_id);
    let _unanswered = client.send_in_order(&encode).await.unwrap();
    // A connection whose ticket was not accepted retires within this time.
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(60)).await;
    tokio::time::resume();
    client.send(VERSION, &ask(1)).await.unwrap();
    tokio::time::pause();
    assert!(matches!(client.send_in_order(&encode).await, Err(PeerError::TimedOut { .. })));
}
