use bytes::Bytes;
use metadata::{MoveTerms, PartitionImage};
use model::{
    BatchBuilder, BrokerEpoch, BrokerId, EndTxnMarker, ProducerEpoch, ProducerId, TopicPartition,
    TransactionMarker, Uuid,
};
use parking_lot::Mutex;
use storage::log::LogConfig;
use storage::sim_fs::SimFs;
use storage::validate::{ValidationRules, validate};

use super::*;
use crate::partition::{Host, LeaderOffsets, ReadRequest, ReplicaState};
use crate::testing::{NOW, TOPIC_ID, host, log_manager};

/// A leader that returns no records, and notes how each fetch was announced.
#[derive(Default)]
struct Silent {
    byte_limits: Vec<u64>,
    /// Whether the responses in flight had to be discarded.
    discards: Vec<bool>,
}

impl LeaderEndpoint for Silent {
    fn limit_bytes(&mut self, limit: u64) {
        self.byte_limits.push(limit);
    }

    async fn prepare(&mut self, _: &[PartitionFetch], forgets_any: bool) -> bool {
        self.discards.push(forgets_any);
        true
    }

    async fn fetch(
        &mut self,
        _: Vec<PartitionFetch>,
        _: Vec<(PartitionKey, Arc<str>)>,
        _: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        Ok(Some(Vec::new()))
    }
}

/// Creates broker 1 after a crash, following broker 2 with one batch in its log.
fn follower(fs: &SimFs, id: &TopicPartition, config: LogConfig) -> Arc<Partition> {
    fs.set_flushes_manually(true);
    let before = log_manager(fs).get_or_create(id, TOPIC_ID, LogConfig::default(), NOW).unwrap();
    let marker = EndTxnMarker { marker: TransactionMarker::Commit, coordinator_epoch: 0 };
    let producer = (ProducerId(1), ProducerEpoch(0));
    before.lock().unwrap().append_marker(producer, marker, 0, LeaderEpoch(0), NOW).unwrap();
    let replicas = vec![BrokerId(1), BrokerId(2)];
    let image = PartitionImage { replicas, leader: Some(BrokerId(2)), ..PartitionImage::default() };
    let host = host(log_manager(fs), &config);
    Partition::new(id.clone(), TOPIC_ID, host, Arc::new(image), Arc::new(config.into()))
}

#[tokio::test(start_paused = true)]
async fn replication_resumes_after_a_full_disk_prevented_opening_the_log() {
    let fs = SimFs::new();
    let partition = follower(&fs, &TopicPartition::new("orders", 0), LogConfig::default());
    let mailbox = Arc::new(Mailbox::default());
    let mut fetcher = Fetcher::new(Silent::default(), Arc::clone(&mailbox), || NOW, Duration::from_secs(1));
    mailbox.follow(&partition, LeaderEpoch(0));
    fs.set_capacity(Some(fs.used_bytes()));
    assert!(!fetcher.apply_commands().await);
    for _ in 0..3 {
        assert_eq!(fetcher.changed(), [], "the log is not open");
        sleep(Duration::from_secs(1)).await;
    }
    fs.set_capacity(None);
    let requested: Vec<Offset> = fetcher.changed().iter().map(|fetch| fetch.position.offset).collect();
    assert_eq!(requested, [Offset(1)]);
}

#[test]
fn a_follower_outside_the_isr_sends_a_consumer_beyond_its_end_to_the_leader() {
    let partition = follower(&SimFs::new(), &TopicPartition::new("orders", 0), LogConfig::default());
    let request = ReadRequest::by_leader(Offset(20), 1 << 20);
    let error = partition.read_local(request, NOW).unwrap_err();
    assert!(matches!(error, PartitionError::NotLeader { leader_id: Some(BrokerId(2)), .. }), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_failed_append_ends_the_pipeline_even_if_no_fetch_is_sent_during_the_backoff() {
    let (fs, config) = (SimFs::new(), LogConfig { flush_messages: i64::MAX, ..LogConfig::default() });
    let partition = follower(&fs, &TopicPartition::new("orders", 0), config);
    fs.set_flushes_manually(false);
    let mailbox = Arc::new(Mailbox::default());
    mailbox.follow(&partition, LeaderEpoch(0));
    let mut fetcher = Fetcher::new(Silent::default(), mailbox, || NOW, Duration::from_secs(1));
    assert!(!fetcher.step().await);
    fetcher.note((TOPIC_ID, 0), Err(PartitionError::Hung));
    while fetcher.endpoint.discards.len() < 3 {
        assert!(!fetcher.step().await);
    }
    assert_eq!(fetcher.endpoint.discards, [false, true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_fetch_asks_for_no_more_than_the_disk_has_room_for() {
    let (fs, config) = (SimFs::new(), LogConfig { flush_messages: i64::MAX, ..LogConfig::default() });
    let partition = follower(&fs, &TopicPartition::new("orders", 0), config);
    fs.set_flushes_manually(false);
    let mailbox = Arc::new(Mailbox::default());
    mailbox.follow(&partition, LeaderEpoch(0));
    let mut fetcher = Fetcher::new(Silent::default(), mailbox, || NOW, Duration::from_secs(1));
    assert!(!fetcher.step().await);
    let backlog = partition.host().log_manager.dirs()[0].device().backlog();
    let mut other_writer = storage::fs::BackgroundWriter::new(backlog);
    other_writer.pace(3 << 20, u64::MAX, || Err(())).unwrap();
    assert!(!fetcher.step().await);
    assert_eq!(fetcher.endpoint.byte_limits, [12 << 20, 9 << 20]);
}

/// A leader that serves batches of these sizes and records whether each fetch was allowed to wait.
struct Prepared {
    batches: std::collections::VecDeque<usize>,
    next: Offset,
    waited: Vec<bool>,
}

impl LeaderEndpoint for Prepared {
    fn limit_wait(&mut self, limit: Option<Duration>) {
        self.waited.push(limit.is_none());
    }

    async fn fetch(
        &mut self,
        _: Vec<PartitionFetch>,
        _: Vec<(PartitionKey, Arc<str>)>,
        _: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        let mut records = Bytes::new();
        if let Some(len) = self.batches.pop_front() {
            let mut batch = BatchBuilder::new().with_base_offset(self.next).with_leader_epoch(LeaderEpoch(0));
            batch.push(NOW.0, None, Some(&vec![7; len]), &[]);
            records = batch.build();
            self.next = Offset(self.next.0 + 1);
        }
        let offsets = LeaderOffsets { high_watermark: Offset(0), log_start_offset: Offset(0) };
        Ok(Some(vec![Fetched { key: (TOPIC_ID, 0), answer: Answer::Records { records, offsets } }]))
    }
}

#[tokio::test]
async fn more_is_fetched_while_much_is_fsynced_and_all_of_it_is_acknowledged() {
    let fs = SimFs::new();
    // Records count once they are fsynced.
    let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
    let partition = follower(&fs, &TopicPartition::new("orders", 0), config);
    fs.set_flushes_manually(false);
    let mailbox = Arc::new(Mailbox::default());
    let leader =
        Prepared { batches: [BUSY_BYTES, BUSY_BYTES, 10].into(), next: Offset(1), waited: Vec::new() };
    let mut fetcher = Fetcher::new(leader, Arc::clone(&mailbox), || NOW, Duration::from_secs(1));
    mailbox.follow(&partition, LeaderEpoch(0));
    assert!(!fetcher.apply_commands().await);
    let mut expected = Vec::new();
    for _ in 0..4 {
        let changed = fetcher.changed();
        // Whether records are still unflushed depends on the disk's speed.
        expected.push(fetcher.unflushed.is_empty());
        fetcher.round(changed).await;
    }
    assert_eq!(fetcher.endpoint.waited, expected);
    assert!(fetcher.unflushed.is_empty());
    let position = partition.fetch_position(LeaderEpoch(0), NOW).unwrap();
    assert_eq!((position.offset, position.durable_end), (Offset(4), Offset(4)));
}

/// A leader that takes reports. Once its batches are served, a fetch waits forever.
struct Reported(Prepared, Reports);

#[derive(Clone, Default)]
struct Reports(Arc<Mutex<Vec<Offset>>>);

impl DurableEndReporter for Reports {
    async fn report(&self, durable_ends: &[(PartitionKey, Offset)]) -> bool {
        self.0.lock().extend(durable_ends.iter().map(|(_, end)| end));
        true
    }
}

impl LeaderEndpoint for Reported {
    fn limit_wait(&mut self, limit: Option<Duration>) {
        assert_eq!(limit, None, "a fetch with reports may always wait");
    }

    fn reporter(&self) -> Option<impl DurableEndReporter + use<>> {
        Some(self.1.clone())
    }

    async fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        forgotten: Vec<(PartitionKey, Arc<str>)>,
        interrupted: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        if self.0.batches.is_empty() {
            std::future::pending::<()>().await;
        }
        self.0.fetch(changed, forgotten, interrupted).await
    }
}

#[tokio::test(start_paused = true)]
async fn fetching_continues_during_an_fsync_and_each_durable_end_is_reported_in_its_own_epoch() {
    for changes_leader in [false, true] {
        let (fs, config) = (SimFs::new(), LogConfig { flush_messages: 1, ..LogConfig::default() });
        let partition = follower(&fs, &TopicPartition::new("orders", 0), config);
        let flusher = partition.log_manager().dirs()[0].flusher();
        let flush = |mut round: storage::flush::FlushRound| {
            round.sync();
            round.end();
        };
        partition.flush_as_follower(LeaderEpoch(0), NOW).unwrap();
        flush(flusher.begin_round().unwrap());
        let (mailbox, reports) = (Arc::new(Mailbox::default()), Reports::default());
        let leader = Prepared { batches: [10, 10].into(), next: Offset(1), waited: Vec::new() };
        let mut fetcher =
            Fetcher::new(Reported(leader, reports.clone()), Arc::clone(&mailbox), || NOW, Duration::ZERO);
        mailbox.follow(&partition, LeaderEpoch(0));
        assert!(!fetcher.step().await);
        let first = flusher.begin_round().unwrap();
        assert!(!fetcher.step().await, "the first batch is not durable yet");
        let mut waiting = std::pin::pin!(fetcher.step());
        let mut reported = async || {
            tokio::time::timeout(Duration::from_secs(1), &mut waiting).await.unwrap_err();
            std::mem::take(&mut *reports.0.lock())
        };
        assert_eq!(reported().await, []);
        flush(first);
        assert_eq!(reported().await, [Offset(2)]);
        if changes_leader {
            let replicas = vec![BrokerId(1), BrokerId(2), BrokerId(3)];
            let image = PartitionImage {
                replicas,
                leader: Some(BrokerId(3)),
                leader_epoch: LeaderEpoch(1),
                ..Default::default()
            };
            partition.follow(&Arc::new(image));
        }
        flush(flusher.begin_round().unwrap());
        assert_eq!(reported().await, if changes_leader { vec![] } else { vec![Offset(3)] });
    }
}

/// A leader with a backlog in every partition. It serves one batch per fetch, to each partition of the session in turn.
#[derive(Default)]
struct Backlog {
    session: std::collections::VecDeque<(PartitionKey, Offset)>,
    high_watermark: i64,
    sent_bytes: usize,
}

const BATCH_BYTES: usize = 10_000;
const RATE: usize = 10 * BATCH_BYTES;

impl LeaderEndpoint for Backlog {
    async fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        forgotten: Vec<(PartitionKey, Arc<str>)>,
        _: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        sleep(Duration::from_millis(5)).await;
        self.session.retain(|(key, _)| forgotten.iter().all(|(gone, _)| gone != key));
        self.session.extend(changed.iter().map(|fetch| (fetch.key, fetch.position.offset)));
        let (key, offset) = self.session.pop_front().unwrap();
        let mut batch = BatchBuilder::new().with_base_offset(offset).with_leader_epoch(LeaderEpoch(0));
        batch.push(NOW.0, None, Some(&vec![7; BATCH_BYTES]), &[]);
        let records = batch.build();
        self.sent_bytes += records.len();
        let offsets =
            LeaderOffsets { high_watermark: Offset(self.high_watermark), log_start_offset: Offset(0) };
        Ok(Some(vec![Fetched { key, answer: Answer::Records { records, offsets } }]))
    }
}

/// Returns the fetcher of a throttled move of `partitions` new replicas.
fn moving(partitions: i32, isr: &[BrokerId], high_watermark: i64) -> Fetcher<Backlog> {
    let config = LogConfig { flush_messages: i64::MAX, ..LogConfig::default() };
    let host = host(log_manager(&SimFs::new()), &config);
    let image = Arc::new(PartitionImage {
        replicas: vec![BrokerId(1), BrokerId(2)],
        adding: vec![BrokerId(1)],
        isr: isr.to_vec(),
        leader: Some(BrokerId(2)),
        move_terms: MoveTerms { bytes_per_second: i64::try_from(RATE).unwrap(), ..MoveTerms::default() },
        ..PartitionImage::default()
    });
    let mailbox = Arc::new(Mailbox::default());
    for index in 0..partitions {
        let id = TopicPartition::new("orders", index);
        let partition = Partition::new(
            id,
            TOPIC_ID,
            Arc::clone(&host),
            Arc::clone(&image),
            Arc::new(config.clone().into()),
        );
        mailbox.follow(&partition, LeaderEpoch(0));
    }
    let leader = Backlog { high_watermark, ..Backlog::default() };
    Fetcher::new(leader, mailbox, || NOW, Duration::from_secs(1))
}

/// Returns the bytes that such a move fetches in two seconds.
async fn moved_bytes(partitions: i32, isr: &[BrokerId], high_watermark: i64) -> usize {
    let mut fetcher = moving(partitions, isr, high_watermark);
    let end = Instant::now() + Duration::from_secs(2);
    while Instant::now() < end {
        assert!(!fetcher.step().await);
    }
    fetcher.endpoint.sent_bytes
}

#[tokio::test(start_paused = true)]
async fn follower_throttle_keeps_its_rate_with_few_or_many_partitions() {
    for partitions in [1, 50] {
        let bytes = moved_bytes(partitions, &[], 1_000).await;
        assert!(bytes.abs_diff(2 * RATE) <= 3 * BATCH_BYTES, "{partitions} partitions: {bytes} bytes");
    }
}

#[tokio::test(start_paused = true)]
async fn replica_in_the_isr_or_at_the_high_watermark_is_not_throttled() {
    assert!(moved_bytes(1, &[BrokerId(1)], 1_000).await > 10 * RATE);
    assert!(moved_bytes(1, &[], 1).await > 10 * RATE);
}

#[tokio::test(start_paused = true)]
async fn throttled_partitions_return_to_the_session_in_the_order_of_their_turns() {
    let mut fetcher = moving(5, &[], 1_000);
    while fetcher.endpoint.sent_bytes < 10 * BATCH_BYTES {
        assert!(!fetcher.step().await);
        // Remove the paused partitions from the leader's session, as a fetch for unthrottled partitions would.
        let forgotten = std::mem::take(&mut fetcher.forgotten);
        fetcher.endpoint.session.retain(|(key, _)| !forgotten.contains_key(key));
    }
    for followed in fetcher.partitions.values() {
        assert_eq!(followed.partition.fetch_position(LeaderEpoch(0), NOW).unwrap().offset, Offset(2));
    }
}

/// A leader that gives the same answer to every fetch.
struct Repeating(Answer);

impl LeaderEndpoint for Repeating {
    async fn fetch(
        &mut self,
        _: Vec<PartitionFetch>,
        _: Vec<(PartitionKey, Arc<str>)>,
        _: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        Ok(Some(vec![Fetched { key: (TOPIC_ID, 0), answer: self.0.clone() }]))
    }
}

#[tokio::test(start_paused = true)]
async fn corrections_that_do_not_help_back_off() {
    let diverging = Answer::Diverging { epoch: LeaderEpoch(0), end_offset: Offset(9) };
    for answer in [diverging, Answer::OutOfRange { log_start_offset: Offset(0) }] {
        let (fs, config) = (SimFs::new(), LogConfig { flush_messages: i64::MAX, ..LogConfig::default() });
        let partition = follower(&fs, &TopicPartition::new("orders", 0), config);
        fs.set_flushes_manually(false);
        let mailbox = Arc::new(Mailbox::default());
        mailbox.follow(&partition, LeaderEpoch(0));
        // With jitter, the longest pauses are at least a second.
        let mut fetcher = Fetcher::new(Repeating(answer), mailbox, || NOW, Duration::from_secs(2));
        let began = Instant::now();
        while fetcher.mailbox.answered.get() < 20 {
            assert!(!fetcher.step().await);
        }
        assert!(began.elapsed() > Duration::from_secs(10), "{:?}", began.elapsed());
    }
}

/// A real leader of one partition, called directly.
struct Direct(Arc<Partition>, Option<FetchPosition>);

impl LeaderEndpoint for Direct {
    async fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        _: Vec<(PartitionKey, Arc<str>)>,
        _: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        self.1 = changed.first().map(|fetch| fetch.position).or(self.1);
        let FetchPosition { offset, last_fetched_epoch, log_start_offset, durable_end, .. } = self.1.unwrap();
        let replica =
            ReplicaState { id: BrokerId(1), broker_epoch: BrokerEpoch(1), log_start_offset, durable_end };
        let request = ReadRequest { last_fetched_epoch, ..ReadRequest::by_leader(offset, 1 << 20) };
        let read = self.0.locate_for_replica(replica, request, 0, NOW).unwrap();
        let mut records = Vec::new();
        if let Some(slice) = read.slice {
            slice.read_to(&mut records).unwrap();
        }
        let offsets =
            LeaderOffsets { high_watermark: read.high_watermark, log_start_offset: read.log_start_offset };
        let answer = match read.diverging_epoch {
            Some((epoch, end_offset)) => Answer::Diverging { epoch, end_offset },
            None => Answer::Records { records: records.into(), offsets },
        };
        Ok(Some(vec![Fetched { key: (TOPIC_ID, 0), answer }]))
    }
}

/// As after an unclean election. The leader's log may also have grown past the follower's start since.
#[tokio::test(start_paused = true)]
async fn follower_whose_log_starts_too_late_fetches_the_whole_log() {
    for leader_end in [3, 12] {
        let config = Arc::new(LogConfig { flush_messages: i64::MAX, ..LogConfig::default() });
        let image = Arc::new(PartitionImage {
            replicas: vec![BrokerId(1), BrokerId(2)],
            isr: vec![BrokerId(2)],
            leader: Some(BrokerId(2)),
            ..PartitionImage::default()
        });
        let [follower, leader] = [1, 2].map(|id| {
            let host = Arc::into_inner(host(log_manager(&SimFs::new()), &config)).unwrap();
            let host = Arc::new(Host { node_id: BrokerId(id), ..host });
            Partition::new(
                TopicPartition::new("t", 0),
                TOPIC_ID,
                host,
                Arc::clone(&image),
                Arc::new(LogConfig::clone(&config).into()),
            )
        });
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
        for _ in 0..leader_end {
            leader.append_as_leader(&batch, false, NOW).unwrap();
        }
        follower.restart_at(LeaderEpoch(0), Offset(10), NOW).unwrap();

        let mailbox = Arc::new(Mailbox::default());
        mailbox.follow(&follower, LeaderEpoch(0));
        let endpoint = Direct(Arc::clone(&leader), None);
        let mut fetcher = Fetcher::new(endpoint, mailbox, || NOW, Duration::from_secs(1));
        for _ in 0..5 {
            assert!(!fetcher.step().await);
        }
        let position = follower.fetch_position(LeaderEpoch(0), NOW).unwrap();
        assert_eq!((position.log_start_offset, position.offset), (Offset(0), Offset(leader_end)));
        assert_eq!(leader.isr_proposal().unwrap().isr.len(), 2);
    }
}

#[test]
fn follower_that_has_diverged_within_a_partly_deleted_batch_starts_over() {
    let partition = follower(&SimFs::new(), &TopicPartition::new("orders", 0), LogConfig::default());
    let mut batch = BatchBuilder::new().with_base_offset(Offset(0)).with_leader_epoch(LeaderEpoch(0));
    (0..3).for_each(|_| batch.push(NOW.0, None, Some(b"x"), &[]));
    let offsets = LeaderOffsets { high_watermark: Offset(3), log_start_offset: Offset(1) };
    partition.append_as_follower(LeaderEpoch(0), batch.build(), offsets, NOW).unwrap();
    let position = partition.fetch_position(LeaderEpoch(0), NOW).unwrap();
    assert_eq!((position.log_start_offset, position.offset), (Offset(1), Offset(3)));
}

#[test]
fn follower_forgets_its_transactions_if_it_may_have_diverged_below_the_leaders_start() {
    // The epoch of its batch, whether it is in the ISR, its high watermark, and whether the transaction stays open.
    let cases = [(0, false, 1, false), (0, true, 0, false), (0, true, 1, true), (1, true, 0, true)];
    for (written_in, is_in_sync, committed, stays_open) in cases {
        let (id, epoch) = (TopicPartition::new("orders", 0), LeaderEpoch(1));
        let image = PartitionImage {
            replicas: vec![BrokerId(1), BrokerId(2)],
            isr: [BrokerId(2)].into_iter().chain(is_in_sync.then_some(BrokerId(1))).collect(),
            leader: Some(BrokerId(2)),
            leader_epoch: epoch,
            ..PartitionImage::default()
        };
        let (logs, config) = (log_manager(&SimFs::new()), LogConfig::default());
        let log = logs.get_or_create(&id, TOPIC_ID, config.clone(), NOW).unwrap();
        let partition =
            Partition::new(id, TOPIC_ID, host(logs, &config), Arc::new(image), Arc::new(config.into()));
        let batch = BatchBuilder::new().with_leader_epoch(LeaderEpoch(written_in));
        let mut batch = batch.with_producer(ProducerId(1), ProducerEpoch(0), 0).transactional();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let before = LeaderOffsets { high_watermark: Offset(committed), log_start_offset: Offset(0) };
        partition.append_as_follower(epoch, batch.build(), before, NOW).unwrap();

        let deleted = LeaderOffsets { high_watermark: Offset(1), log_start_offset: Offset(1) };
        partition.append_as_follower(epoch, Bytes::new(), deleted, NOW).unwrap();
        let is_open = log.lock().unwrap().first_unstable_offset(Offset(1)).is_some();
        assert_eq!(is_open, stays_open, "{written_in} {is_in_sync} {committed}");
    }
}

/// A leader whose fetches wait until they are interrupted. It records the partitions that each one lists.
struct Waiting(Vec<Vec<PartitionKey>>);

impl LeaderEndpoint for Waiting {
    async fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        _: Vec<(PartitionKey, Arc<str>)>,
        interrupted: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        self.0.push(changed.iter().map(|fetch| fetch.key).collect());
        interrupted.await;
        Ok(Some(Vec::new()))
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_new_command_interrupts_a_fetch_and_the_next_one_lists_only_the_change() {
    let mailbox = moving(2, &[BrokerId(1)], 0).mailbox;
    let later = mailbox.commands.lock().pop().unwrap();
    let mut fetcher = Fetcher::new(Waiting(Vec::new()), Arc::clone(&mailbox), || NOW, Duration::ZERO);
    let commands = async {
        for command in [later, Command::Stop] {
            sleep(Duration::from_secs(1)).await;
            mailbox.send(command);
        }
    };
    tokio::join!(commands, async { while !fetcher.step().await {} });
    assert_eq!(fetcher.endpoint.0, [[(TOPIC_ID, 0)], [(TOPIC_ID, 1)]]);
}

#[tokio::test(start_paused = true)]
async fn an_idle_log_that_is_condemned_without_a_metadata_change_is_discarded() {
    let (fs, id) = (SimFs::new(), TopicPartition::new("orders", 0));
    let (logs, config) = (log_manager(&fs), LogConfig::default());
    let image = PartitionImage {
        replicas: vec![BrokerId(1), BrokerId(2)],
        directories: vec![Uuid::LOST_DIR, Uuid::UNASSIGNED_DIR],
        leader: Some(BrokerId(2)),
        ..PartitionImage::default()
    };
    let log = logs.get_or_create(&id, TOPIC_ID, config.clone(), NOW).unwrap();
    let partition =
        Partition::new(id, TOPIC_ID, host(logs, &config), Arc::new(image), Arc::new(config.into()));
    let mailbox = Arc::new(Mailbox::default());
    mailbox.follow(&partition, LeaderEpoch(0));
    let mut fetcher = Fetcher::new(Silent::default(), mailbox, || NOW, Duration::ZERO);
    fetcher.step().await;
    partition.log_manager().condemn(&log, true);
    sleep(CONDEMNED_CHECK_INTERVAL).await;
    fetcher.step().await;
    assert!(!log.is_condemned());
}

#[tokio::test(start_paused = true)]
async fn a_busy_partition_is_skipped_and_catches_up_later() {
    let mut fetcher = moving(2, &[BrokerId(1)], 1_000);
    fetcher.step().await;
    let [busy, other] =
        [0, 1].map(|index| fetcher.partitions[&(TOPIC_ID, index)].partition.open_local(NOW).unwrap());
    for (locked, growing) in [(&busy, &other), (&other, &busy)] {
        let _locked = locked.lock().unwrap();
        let end = || growing.lock().unwrap().log_end_offset().0;
        let before = end();
        for _ in 0..5 {
            fetcher.step().await;
        }
        assert!(end() > before);
    }
}

#[tokio::test]
async fn a_new_log_start_is_reported_once_it_is_stored_and_no_fetch_waits_for_that() {
    let config = LogConfig { flush_messages: i64::MAX, ..LogConfig::default() };
    let (partition, mailbox) =
        (follower(&SimFs::new(), &TopicPartition::new("orders", 0), config), Arc::new(Mailbox::default()));
    mailbox.follow(&partition, LeaderEpoch(0));
    let mut fetcher = Fetcher::new(Silent::default(), Arc::clone(&mailbox), || NOW, Duration::ZERO);
    fetcher.step().await;
    let (key, offsets) =
        ((TOPIC_ID, 0), LeaderOffsets { high_watermark: Offset(1), log_start_offset: Offset(1) });
    fetcher.take(vec![Fetched { key, answer: Answer::Records { records: Bytes::new(), offsets } }]).await;
    fetcher.step().await;
    assert_eq!(fetcher.partitions[&key].requested.unwrap().log_start_offset, Offset(0));
    while mailbox.commands.lock().is_empty() {
        mailbox.signal.notified().await;
    }
    fetcher.step().await;
    assert_eq!(fetcher.partitions[&key].requested.unwrap().log_start_offset, Offset(1));
}

#[tokio::test(start_paused = true)]
async fn a_partition_is_retried_after_any_error_and_its_problem_is_known_meanwhile() {
    let key = (TOPIC_ID, 0);
    for error in [PartitionError::Deleted, PartitionError::NotReplica(BrokerId(1)), PartitionError::Offline] {
        let mut fetcher = moving(1, &[BrokerId(1)], 1_000);
        fetcher.step().await;
        let problem = error.to_string();
        let sent_bytes = fetcher.endpoint.sent_bytes;
        fetcher.note(key, Err(error));
        assert_eq!(fetcher.mailbox.problem(key), Some(problem));
        for _ in 0..3 {
            fetcher.step().await;
        }
        assert!(fetcher.endpoint.sent_bytes > sent_bytes);
        assert_eq!(fetcher.mailbox.problem(key), None);
    }
}

/// The metadata change that ends the wait keeps the leader epoch, so the fetcher gets no command.
#[tokio::test(start_paused = true)]
async fn a_replica_with_a_replaced_disk_is_fetched_once_it_has_left_the_isr() {
    let config = LogConfig::default();
    let replicas = vec![BrokerId(1), BrokerId(2)];
    let image = PartitionImage {
        isr: replicas.clone(),
        replicas,
        directories: vec![Uuid::from_u128(55 << 100); 2],
        leader: Some(BrokerId(2)),
        ..PartitionImage::default()
    };
    let host = host(log_manager(&SimFs::new()), &config);
    let id = TopicPartition::new("orders", 0);
    let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image.clone()), Arc::new(config.into()));
    let mailbox = Arc::new(Mailbox::default());
    mailbox.follow(&partition, LeaderEpoch(0));
    let mut fetcher = Fetcher::new(Silent::default(), mailbox, || NOW, Duration::from_secs(1));
    assert!(!fetcher.apply_commands().await);
    assert_eq!(fetcher.changed(), []);
    partition.follow(&Arc::new(PartitionImage { isr: vec![BrokerId(2)], partition_epoch: 1, ..image }));
    sleep(Duration::from_secs(1)).await;
    assert_eq!(fetcher.changed().len(), 1);
}
