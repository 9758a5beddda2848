//! A connection on loopback, whose replies are scripted.

use std::collections::HashMap;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::limits::{ConnectionLimits, ConnectionRegistry, Share};
use crate::memory::MemoryBudget;

const LIMIT: Duration = Duration::from_secs(30);

/// A service that plays back scripted replies and records the requests.
struct Scripted(VecDeque<Reply>, Arc<Mutex<Vec<Bytes>>>);

impl Service for Scripted {
    fn frame_lens(&self) -> FrameLens {
        FrameLens::up_to(100)
    }

    fn call(&mut self, frame: Bytes) -> Reply {
        self.1.lock().push(frame);
        self.0.pop_front().unwrap()
    }

    fn answered(&mut self, _: Option<&RequestStamp>, _: usize) {}
}

/// Returns a client, and a future that yields the requests that were read once the connection ends.
async fn serve_with<const N: usize>(replies: [Reply; N]) -> (TcpStream, impl Future<Output = Vec<Bytes>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (stream, peer) = listener.accept().await.unwrap();
    let limits = ConnectionLimits {
        connections_max: 1,
        sockets_max: 1,
        per_listener_max: HashMap::new(),
        connections_per_ip_max: 1,
        per_ip_overrides: HashMap::new(),
        idle_max: LIMIT,
    };
    let registry = ConnectionRegistry::new(limits, MemoryBudget::new(1 << 30, None));
    let slot = registry.gate(&Arc::from("A"), Share::Common).admit(peer.ip()).await.unwrap();
    let read = Arc::default();
    let service = Scripted(replies.into(), Arc::clone(&read));
    let served = serve(Stream::Plain(stream), peer, slot, CancellationToken::new(), service);
    let served = tokio::spawn(served);
    let ended = async move {
        tokio::time::timeout(LIMIT, served).await.expect("the connection ends").unwrap();
        read.lock().clone()
    };
    (client, ended)
}

fn overlapping(response: impl Future<Output = Option<Response>> + Send + 'static) -> Reply {
    Reply::Overlapping { response: Box::pin(response), muted_for: Duration::ZERO }
}

fn frame(byte: u8) -> Vec<u8> {
    [&[0, 0, 0, 8][..], &[byte; 8]].concat()
}

#[tokio::test]
async fn a_muted_client_is_answered_at_once_and_noticed_when_it_leaves() {
    let muted_for = Duration::from_secs(3600);
    let answer = Response { muted_for, ..Response::from_bytes(Bytes::from_static(b"answer")) };
    let (mut client, ended) = serve_with([Reply::Now(answer)]).await;
    client.write_all(&frame(1)).await.unwrap();
    client.read_exact(&mut [0; 6]).await.unwrap();
    drop(client);
    assert_eq!(ended.await.len(), 1);
}

#[tokio::test]
async fn responses_that_are_ready_together_arrive_in_order_and_none_is_kept() {
    let answer = |text: &'static [u8]| Response::from_bytes(Bytes::from_static(text));
    let later = |text| overlapping(async move { Some(answer(text)) });
    let replies = [later(b"one "), later(b"two "), Reply::Now(answer(b"three ")), later(b"four")];
    let (mut client, ended) = serve_with(replies).await;
    client.write_all(&[frame(1), frame(2), frame(3), frame(4)].concat()).await.unwrap();
    let mut received = [0; 18];
    client.read_exact(&mut received).await.unwrap();
    assert_eq!(&received, b"one two three four");
    drop(client);
    assert_eq!(ended.await.len(), 4);
}

#[tokio::test]
async fn requests_of_a_muted_client_are_read_after_it_disconnects() {
    let muted_for = Duration::from_millis(50);
    let replies = [Reply::Nothing { muted_for }, Reply::Nothing { muted_for }, Reply::Nothing { muted_for }];
    let (mut client, ended) = serve_with(replies).await;
    let began = Instant::now();
    client.write_all(&[frame(1), frame(2), frame(3)].concat()).await.unwrap();
    drop(client);
    let read: Vec<u8> = ended.await.iter().map(|frame| frame[0]).collect();
    assert_eq!(read, [1, 2, 3]);
    assert!(began.elapsed() >= 2 * muted_for);
}

#[tokio::test]
async fn no_request_starts_behind_a_throttled_one_whose_response_is_pending() {
    let answer = || Response::from_bytes(Bytes::from_static(b"answer"));
    let muted_for = Duration::from_millis(50);
    let throttled = [
        Reply::Overlapping { response: Box::pin(async move { Some(answer()) }), muted_for },
        Reply::Now(Response { muted_for, ..answer() }),
    ];
    for throttled in throttled {
        // The first response, and with it the second, is held back until the third request starts.
        let (start, started) = tokio::sync::oneshot::channel();
        let first = overlapping(async move { started.await.ok().map(|()| answer()) });
        let third = Reply::Deferred(Box::pin(async move {
            start.send(()).unwrap();
            Reply::Now(answer())
        }));
        let (mut client, _ended) = serve_with([first, throttled, third]).await;
        let began = Instant::now();
        client.write_all(&[frame(1), frame(2), frame(3)].concat()).await.unwrap();
        client.read_exact(&mut [0; 6]).await.unwrap();
        assert!(began.elapsed() >= muted_for);
    }
}

#[tokio::test]
async fn requests_before_a_bad_one_are_answered() {
    for bad in [frame(3), vec![0xff; 4]] {
        let answer = |text| Reply::Now(Response::from_bytes(Bytes::from_static(text)));
        let (mut client, ended) =
            serve_with([answer(b"one "), answer(b"two"), Reply::Close("bad".into())]).await;
        client.write_all(&[frame(1), frame(2), bad].concat()).await.unwrap();
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.unwrap();
        assert_eq!(received, b"one two");
        ended.await;
    }
}

#[tokio::test]
async fn a_response_waits_neither_for_half_a_request_nor_for_a_long_poll_behind_it() {
    for next in [&frame(2)[..7], &frame(2)] {
        let answer = Reply::Now(Response::from_bytes(Bytes::from_static(b"answer")));
        let (mut client, _ended) =
            serve_with([answer, Reply::Exclusive(Box::pin(std::future::pending()))]).await;
        client.write_all(&[&frame(1), next].concat()).await.unwrap();
        let mut received = [0; 6];
        tokio::time::timeout(LIMIT, client.read_exact(&mut received)).await.unwrap().unwrap();
        assert_eq!(&received, b"answer");
    }
}

#[tokio::test]
async fn no_request_is_handled_after_the_last_response() {
    let answer = || Response::from_bytes(Bytes::from_static(b"answer"));
    let replies = [answer(), Response { is_last: true, ..answer() }, answer()].map(Reply::Now);
    let (mut client, ended) = serve_with(replies).await;
    client.write_all(&[frame(1), frame(2), frame(3)].concat()).await.unwrap();
    let mut received = Vec::new();
    client.read_to_end(&mut received).await.unwrap();
    assert_eq!(received, b"answeranswer");
    assert_eq!(ended.await.len(), 2);
}

#[tokio::test]
async fn a_deferred_request_holds_back_later_requests_but_not_earlier_responses() {
    let answer = |text| Response::from_bytes(Bytes::from_static(text));
    let (finish, finished) = tokio::sync::oneshot::channel::<Reply>();
    let (mut client, ended) = serve_with([
        overlapping(async move { Some(answer(b"one")) }),
        Reply::Deferred(Box::pin(async move { finished.await.unwrap() })),
        Reply::Now(answer(b"three")),
    ])
    .await;
    client.write_all(&[frame(1), frame(2), frame(3)].concat()).await.unwrap();
    client.shutdown().await.unwrap();
    client.read_exact(&mut [0; 3]).await.unwrap();
    finish.send(Reply::Now(answer(b"two "))).unwrap();
    let mut received = Vec::new();
    client.read_to_end(&mut received).await.unwrap();
    assert_eq!(received, b"two three");
    assert_eq!(ended.await.len(), 3);
}
