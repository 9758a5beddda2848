mod doubles;

use std::sync::Arc;
use std::time::Duration;

use model::{
    BatchBuilder, Compression, EndTxnMarker, ErrorCode, LeaderEpoch, Millis, ProducerEpoch, ProducerId,
    TransactionMarker,
};
use timebase::{Monotonic, Now};

use self::doubles::{Log, Store, TestRequest, TestResponse};
use super::{Runtime, Submitted};

const NOW: Now = Now { wall: Millis(1_700_000_000_000), monotonic: Monotonic(1_000) };
const COMMIT_TIMEOUT_MS: u64 = 5_000;

fn runtime() -> Arc<Runtime<Store>> {
    Arc::new(Runtime::new("__store", Compression::None))
}

fn load(runtime: &Arc<Runtime<Store>>, leader_epoch: i32, log: &Arc<Log>) {
    let load = runtime.start_load(0, LeaderEpoch(leader_epoch), Arc::clone(log) as _, Store::default());
    load.unwrap().run(&|| NOW);
}

fn loaded(log: &Arc<Log>) -> Arc<Runtime<Store>> {
    let runtime = runtime();
    load(&runtime, 0, log);
    runtime
}

fn ask(runtime: &Runtime<Store>, request: TestRequest) -> Submitted<TestResponse> {
    runtime.submit(0, NOW, request)
}

#[track_caller]
fn done(submitted: Submitted<TestResponse>) -> Result<TestResponse, ErrorCode> {
    match submitted {
        Submitted::Done(done) => done,
        Submitted::Later(pending) => panic!("not done: {pending:?}"),
    }
}

fn ok_response(text: &str) -> Result<TestResponse, ErrorCode> {
    Ok(Some(text.to_owned()))
}

async fn outcome(submitted: Submitted<TestResponse>) -> Result<TestResponse, ErrorCode> {
    submitted.outcome(COMMIT_TIMEOUT_MS).await
}

#[test]
fn unowned_or_loading_partition_returns_an_error() {
    let (runtime, log) = (runtime(), Arc::new(Log::new()));
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));
    assert_eq!(done(runtime.submit(-1, NOW, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));
    let load = runtime.start_load(0, LeaderEpoch(0), log, Store::default()).unwrap();
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::CoordinatorLoadInProgress));
    assert_eq!(runtime.partitions(), [0]);
    load.run(&|| NOW);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Ok(None));
    assert_eq!(done(ask(&runtime, TestRequest::LoadedAt)), ok_response("1000"));
    assert_eq!(done(runtime.submit(1, NOW, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));
}

#[test]
fn read_of_committed_state_is_answered_immediately() {
    let log = Arc::new(Log::new());
    let runtime = loaded(&log);
    assert_eq!(done(ask(&runtime, TestRequest::Get("a"))), Ok(None), "an empty log rests on nothing");
    assert_eq!(done(ask(&runtime, TestRequest::Put("a", "1"))), ok_response("1"));
    assert_eq!(done(ask(&runtime, TestRequest::Get("a"))), ok_response("1"));
}

#[tokio::test]
async fn large_write_is_split_into_batches_between_records() {
    let log = Arc::new(Log::new());
    let runtime = loaded(&log);
    assert_eq!(done(ask(&runtime, TestRequest::PutMany(40, 50))), Ok(None));
    assert!((3..10).contains(&log.len()), "{} batches", log.len());
    assert_eq!(done(ask(&runtime, TestRequest::Get("39"))), ok_response(&"x".repeat(50)));
    let batches = log.len();
    let Submitted::Later(refused) = ask(&runtime, TestRequest::PutMany(2, 1_000)) else {
        panic!("no message")
    };
    let error = refused.outcome(COMMIT_TIMEOUT_MS).await.unwrap_err();
    assert_eq!(error.code, ErrorCode::UnknownServerError);
    assert!(error.to_string().contains("max.message.bytes"), "{error}");
    assert_eq!(log.len(), batches);
    assert_eq!(
        done(ask(&loaded(&log), TestRequest::Get("39"))),
        ok_response(&"x".repeat(50)),
        "after a load"
    );
}

#[tokio::test(start_paused = true)]
async fn writes_and_dependent_reads_wait_for_the_commit() {
    let log = Arc::new(Log::committed_to(0));
    let runtime = loaded(&log);
    let put = tokio::spawn(outcome(ask(&runtime, TestRequest::Put("a", "1"))));
    let get = tokio::spawn(outcome(ask(&runtime, TestRequest::Get("a"))));
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Ok(None), "what rests on nothing does not wait");
    tokio::time::sleep(Duration::from_millis(10)).await;
    assert!(!put.is_finished() && !get.is_finished());
    log.commit(1);
    assert_eq!(put.await.unwrap(), ok_response("1"));
    assert_eq!(get.await.unwrap(), ok_response("1"));
}

#[tokio::test(start_paused = true)]
async fn replicas_that_take_too_long_make_the_coordinator_unavailable() {
    let log = Arc::new(Log::committed_to(0));
    let runtime = loaded(&log);
    let error = outcome(ask(&runtime, TestRequest::Put("a", "1"))).await;
    assert_eq!(error, Err(ErrorCode::CoordinatorNotAvailable));
}

#[tokio::test]
async fn one_write_completes_all_waiting_requests() {
    let runtime = loaded(&Arc::new(Log::new()));
    let first = ask(&runtime, TestRequest::WaitUntil(Monotonic(9_000)));
    let second = ask(&runtime, TestRequest::WaitUntil(Monotonic(9_000)));
    drop(ask(&runtime, TestRequest::WaitUntil(Monotonic(9_000)))); // Its client is gone.
    assert_eq!(done(ask(&runtime, TestRequest::PutAndWake("a"))), Ok(None));
    assert_eq!(outcome(first).await, ok_response("woken"));
    assert_eq!(outcome(second).await, ok_response("woken"));
}

#[tokio::test]
async fn failed_write_is_reported_to_requests_and_the_shard() {
    let log = Arc::new(Log::new());
    let runtime = loaded(&log);
    let waits = ask(&runtime, TestRequest::WaitUntil(Monotonic(9_000)));
    *log.refuses.lock() = Some(ErrorCode::NotEnoughReplicas);
    assert_eq!(done(ask(&runtime, TestRequest::PutAndWake("a"))), Err(ErrorCode::CoordinatorNotAvailable));
    assert_eq!(outcome(waits).await, Err(ErrorCode::CoordinatorNotAvailable));
    assert_eq!(done(ask(&runtime, TestRequest::Failed)), ok_response("wake"));
    assert_eq!(
        done(ask(&runtime, TestRequest::Get("a"))),
        Ok(None),
        "what is not in the log is not replayed"
    );
}

#[test]
fn retries_of_failed_writes_are_bounded() {
    let log = Arc::new(Log::new());
    let runtime = loaded(&log);
    *log.refuses.lock() = Some(ErrorCode::NotLeaderOrFollower);
    assert_eq!(done(ask(&runtime, TestRequest::PutAgain)), Err(ErrorCode::NotCoordinator));
    assert_eq!(done(ask(&runtime, TestRequest::Failed)), ok_response(&["again"; 8].join(",")));
}

#[tokio::test]
async fn losing_leadership_fails_all_pending_requests() {
    let log = Arc::new(Log::committed_to(0));
    let runtime = loaded(&log);
    let waits = ask(&runtime, TestRequest::WaitUntil(Monotonic(9_000)));
    runtime.unload(0, LeaderEpoch(1));
    assert_eq!(outcome(waits).await, Err(ErrorCode::NotCoordinator));
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));
    let old = runtime.start_load(0, LeaderEpoch(1), Arc::clone(&log) as _, Store::default());
    assert!(old.is_none(), "an old leadership");
    load(&runtime, 2, &log);
    runtime.unload(0, LeaderEpoch(1));
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Ok(None), "a stale leader epoch is ignored");
}

#[test]
fn new_leader_epoch_on_the_same_broker_keeps_the_shard() {
    let log = Arc::new(Log::new());
    let runtime = loaded(&log);
    let next = |epoch| runtime.start_load(0, LeaderEpoch(epoch), Arc::clone(&log) as _, Store::default());
    assert!(next(1).is_none());
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Ok(None));
    // Another broker may have led in the skipped epoch.
    assert!(next(3).is_some());
}

#[test]
fn superseded_load_is_discarded() {
    let (runtime, log) = (runtime(), Arc::new(Log::new()));
    let start = |epoch| runtime.start_load(0, LeaderEpoch(epoch), Arc::clone(&log) as _, Store::default());
    let first = start(0).unwrap();
    runtime.unload(0, LeaderEpoch(1));
    first.run(&|| NOW);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));
    let second = start(2).unwrap();
    runtime.unload_all();
    let third = start(0).unwrap();
    second.run(&|| NOW);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::CoordinatorLoadInProgress));
    third.run(&|| NOW);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Ok(None));
}

#[test]
fn a_load_replays_what_was_written_in_every_codec() {
    let log = Arc::new(Log::new());
    for (codec, value) in Compression::ALL.into_iter().zip(["0", "1", "2", "3", "4"]) {
        let runtime = Arc::new(Runtime::new("__store", codec));
        load(&runtime, 0, &log);
        done(ask(&runtime, TestRequest::Put(codec.name(), value))).unwrap();
        done(ask(&runtime, TestRequest::Put("last", value))).unwrap();
    }
    let runtime = loaded(&log);
    for (codec, value) in Compression::ALL.into_iter().zip(["0", "1", "2", "3", "4"]) {
        assert_eq!(done(ask(&runtime, TestRequest::Get(codec.name()))), ok_response(value));
    }
    assert_eq!(done(ask(&runtime, TestRequest::Get("last"))), ok_response("4"));
}

#[tokio::test(start_paused = true)]
async fn loaded_records_may_be_uncommitted() {
    let log = Arc::new(Log::committed_to(0));
    drop(ask(&loaded(&log), TestRequest::Put("a", "1")));
    let runtime = loaded(&log);
    let get = tokio::spawn(outcome(ask(&runtime, TestRequest::Get("a"))));
    tokio::time::sleep(Duration::from_millis(10)).await;
    assert!(!get.is_finished());
    log.commit(1);
    assert_eq!(get.await.unwrap(), ok_response("1"));
}

#[test]
fn transactions_end_as_their_markers_say() {
    let log = Arc::new(Log::new());
    for (id, key, marker) in [(1, "kept", TransactionMarker::Commit), (2, "lost", TransactionMarker::Abort)] {
        let (id, epoch) = (ProducerId(id), ProducerEpoch(0));
        let mut batch = BatchBuilder::new().with_producer(id, epoch, -1).transactional();
        batch.push(0, Some(key.as_bytes()), Some(b"1"), &[]);
        batch.push(0, None, Some(b"no key"), &[]);
        log.store(&batch.build(), |_| {});
        log.store(&EndTxnMarker { marker, coordinator_epoch: 0 }.batch(0, id, epoch), |_| {});
    }
    let runtime = loaded(&log);
    assert_eq!(done(ask(&runtime, TestRequest::Get("kept"))), ok_response("1"));
    assert_eq!(done(ask(&runtime, TestRequest::Get("lost"))), Ok(None));
}

#[test]
fn corrupt_log_or_disk_error_fails_the_load() {
    let log = Arc::new(Log::new());
    drop(ask(&loaded(&log), TestRequest::Put("a", "1")));
    let mut batch = BatchBuilder::new();
    batch.push(0, Some(b"b"), Some(b"1"), &[]);
    log.store(&batch.build(), |bytes| bytes[65] ^= 1);
    let runtime = loaded(&log);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));

    let log = Arc::new(Log::new());
    *log.refuses.lock() = Some(ErrorCode::KafkaStorageError);
    let runtime = loaded(&log);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Err(ErrorCode::NotCoordinator));
    *log.refuses.lock() = None;
    assert!(runtime.has_failed_loads());
    load(&runtime, 0, &log);
    assert_eq!(done(ask(&runtime, TestRequest::Ping)), Ok(None), "it can be tried again");
    assert!(!runtime.has_failed_loads());
    assert_eq!(log.len(), 0);
}

#[tokio::test(start_paused = true)]
async fn timers_fire_in_time_and_an_earlier_one_wakes_the_task() {
    let runtime = loaded(&Arc::new(Log::new()));
    let started = tokio::time::Instant::now();
    let clock = move || Now {
        monotonic: NOW.deadline_in(i64::try_from(started.elapsed().as_millis()).unwrap()),
        ..NOW
    };
    let timers = tokio::spawn({
        let runtime = Arc::clone(&runtime);
        async move { runtime.run_timers(clock).await }
    });
    let late = tokio::spawn(outcome(ask(&runtime, TestRequest::WaitUntil(Monotonic(31_000)))));
    tokio::time::sleep(Duration::from_secs(1)).await;
    let early = outcome(ask(&runtime, TestRequest::WaitUntil(Monotonic(3_000))));
    assert_eq!(early.await, ok_response("expired"));
    assert_eq!(clock().monotonic, Monotonic(3_000));
    assert_eq!(late.await.unwrap(), ok_response("expired"));
    assert_eq!(clock().monotonic, Monotonic(31_000));
    timers.abort();
}
