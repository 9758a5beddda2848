//! Tests the store over the network against `moto_server`, an S3 implementation, on a free loopback port.
//! Credentials are always explicit, so that no credential provider is contacted.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::disallowed_methods,
    reason = "all of this is a test"
)]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use bytes::Bytes;
use model::{BatchBuilder, BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use remote_store::{
    Credentials, ReadRequest, RemoteError, RemoteEvent, RemotePartition, RemoteSegment, RemoteStore,
    SegmentFiles, SegmentState, StoreOptions, TopicIdPartition,
};
use storage::epoch_cache::{EpochStart, LeaderEpochCache};
use storage::fs::{Fs, Open, RealFs};

struct Moto {
    process: Child,
    address: SocketAddr,
}

impl Moto {
    fn start() -> Self {
        let cache = std::env::var_os("OTTLA_CACHE").map_or_else(
            || PathBuf::from(std::env::var_os("HOME").expect("HOME")).join(".cache/ottla"),
            PathBuf::from,
        );
        let program = cache.join("moto/bin/moto_server");
        assert!(program.exists(), "{} is missing: run tests/install.sh", program.display());
        let mut process = Command::new(program)
            .args(["--host", "127.0.0.1", "--port", "0"])
            .env("PYTHONUNBUFFERED", "1")
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stderr.take().unwrap()).lines();
        // "* Running on http://127.0.0.1:40123"
        let address = lines
            .find_map(|line| line.unwrap().split_once("http://")?.1.split_whitespace().next()?.parse().ok())
            .expect("it says where it listens");
        // Drain its log, or it blocks when the pipe is full.
        std::thread::spawn(move || lines.for_each(drop));
        Self { process, address }
    }

    /// Sends a request that needs no signature.
    fn request(&self, method: &str, path: &str) -> String {
        let mut connection = TcpStream::connect(self.address).unwrap();
        write!(connection, "{method} {path} HTTP/1.0\r\nHost: {}\r\nContent-Length: 0\r\n\r\n", self.address)
            .unwrap();
        let mut answer = String::new();
        connection.read_to_string(&mut answer).unwrap();
        assert!(answer.starts_with("HTTP/1.1 200") || answer.starts_with("HTTP/1.0 200"), "{answer}");
        answer
    }

    fn store(&self, cluster_id: &str) -> RemoteStore {
        let url = format!(
            "s3://logs/tier/of%20mine?region=us-east-1&allow_http=true&endpoint=http://{}",
            self.address
        );
        let credentials = Credentials::Static {
            access_key_id: "test".into(),
            secret_access_key: "test".into(),
            session_token: None,
        };
        RemoteStore::open(&StoreOptions { credentials, ..StoreOptions::new(url, cluster_id) }).unwrap()
    }
}

impl Drop for Moto {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// 20 MB in batches of 50 KB, a hundred records each.
fn batches() -> Vec<u8> {
    let value = [7; 500];
    let batch = |number: i64| {
        let mut batch =
            BatchBuilder::new().with_base_offset(Offset(number * 100)).with_leader_epoch(LeaderEpoch(0));
        (0..100).for_each(|_| batch.push(number, None, Some(&value), &[]));
        batch.build()
    };
    (0..400).flat_map(batch).collect()
}

fn segment(size_bytes: usize) -> RemoteSegment {
    RemoteSegment {
        id: Uuid([5; 16]),
        start_offset: Offset(0),
        last_offset: Offset(39_999),
        max_timestamp: 399,
        size_bytes: size_bytes as u32,
        leader_epochs: vec![EpochStart { epoch: LeaderEpoch(0), start_offset: Offset(0) }],
        is_txn_index_empty: true,
        state: SegmentState::CopyFinished,
        broker_id: BrokerId(1),
        event_timestamp: Millis(0),
        custom_metadata: None,
    }
}

#[tokio::test]
#[ignore = "tier 2: needs python"]
async fn segments_are_copied_read_and_deleted_over_s3() {
    let moto = Moto::start();
    let store = moto.store("cluster");
    let missing = store.check().await.unwrap_err();
    assert!(matches!(missing, RemoteError::Refused { .. }), "there is no bucket: {missing}");
    moto.request("PUT", "/logs");
    let missing = store.check().await.unwrap_err();
    assert!(matches!(missing, RemoteError::NoStore { .. }), "the bucket is empty: {missing}");
    store.mark(Uuid([7; 16])).await.unwrap();

    let (dir, bytes) = (tempfile::tempdir().unwrap(), batches());
    let path = dir.path().join("00000000000000000000.log");
    std::fs::write(&path, &bytes).unwrap();
    let segment = segment(bytes.len());
    let files = SegmentFiles {
        log: RealFs::default().open(&path, Open::Read).unwrap(),
        aborted: Vec::new(),
        producer_snapshot: Bytes::new(),
        leader_epochs: segment.leader_epochs.clone(),
    };
    let partition = TopicIdPartition::new(Uuid([9; 16]), "orders", 0);
    store.copy(&partition, &segment, files).await.unwrap();

    let (mut remote, mut epochs) = (RemotePartition::default(), LeaderEpochCache::default());
    remote.replay(&RemoteEvent::Segment(segment.clone())).unwrap();
    epochs.assign(LeaderEpoch(0), Offset(0));
    let log = remote.log(&epochs);
    let (mut from, mut all) = (Offset(0), Vec::new());
    while from < Offset(40_000) {
        let request = ReadRequest { from, max_bytes: 1 << 20, read_ahead_among: Some(1), with_aborted: true };
        let read = store.read(&partition, &log, request).await.unwrap();
        all.extend_from_slice(&read.records);
        from = read.next_offset;
    }
    assert!(all == bytes);
    let found = store.find_by_timestamp(&partition, &log, 222, Offset(0)).await.unwrap();
    assert_eq!(found.map(|it| it.offset), Some(Offset(22_200)));

    let refused = moto.store("other").check().await.unwrap_err();
    assert!(matches!(refused, RemoteError::OtherCluster { .. }), "{refused}");
    assert!(moto.request("GET", "/logs?list-type=2").contains("tier/of mine/orders-"));
    store.delete(&partition, &segment).await.unwrap();
    store.delete(&partition, &segment).await.unwrap();
    let left = moto.request("GET", "/logs?list-type=2");
    assert!(!left.contains("orders-") && left.contains("ottla-cluster-id"), "{left}");
    assert!(!moto.request("GET", "/logs?uploads").contains("<Upload>"), "no parts are left");
}
