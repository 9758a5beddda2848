//! A tiered topic and a local-only topic receive the same records and must give the same response to any
//! request at any time.
//!
//! The steps derive from a seed. `OTTLA_TIERING_SEEDS=500` tries that many seeds, and `OTTLA_TIERING_SEED=17`
//! only that one.

use std::fmt::Debug;
use std::ops::RangeInclusive;

use model::{Compression, compress};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::produce::ProduceRequest;
use testkit::requests::{self, EARLIEST, EARLIEST_LOCAL, LATEST, with_configs};
use testkit::{Client, RawBatch, RawClient, RawRecord};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::rng::TestRng;
use tests::tiered::{RemoteStore, topic};
use tests::wait::until;

use crate::subjects::coordinators::transactions::producer::{ClientKind, Producer, TRANSACTIONAL};

const TIERED: &str = "tiered";
const FLAT: &str = "flat";
/// Seeds of the first tier. The second tier continues up to [`SEEDS_TOTAL`].
const SEEDS: u64 = 4;
const SEEDS_TOTAL: u64 = 20;
const STEPS: usize = 60;
const SEGMENT_BYTES: u32 = 1_000;
/// In the future, so that lookups never find transaction markers, whose timestamps differ between the topics.
const FIRST_TIMESTAMP: i64 = 4_000_000_000_000;
const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

#[test]
fn tiered_log_matches_a_local_log_under_random_operations() {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let seeds = match number("OTTLA_TIERING_SEED") {
        Some(seed) => seed..=seed,
        None => 1..=number("OTTLA_TIERING_SEEDS").unwrap_or(SEEDS),
    };
    check_seeds(seeds);
}

#[test]
#[ignore = "tier 2: slow"]
fn tiered_log_matches_a_local_log_with_more_seeds() {
    check_seeds(SEEDS + 1..=SEEDS_TOTAL);
}

fn check_seeds(seeds: RangeInclusive<u64>) {
    for seed in seeds {
        println!("OTTLA_TIERING_SEED={seed}");
        let mut logs = Logs::new(seed);
        // In the second half, nearly all reads cross the boundary between remote and local data.
        for _ in 0..2 {
            (0..STEPS / 2).for_each(|_| logs.step());
            logs.wait_until_copied();
        }
        logs.compare_all();
        logs.restart();
        logs.compare_all();
    }
}

struct Transactions {
    producer: Producer,
    sequence: i32,
    is_open: bool,
}

/// The two topics and the operations on them.
struct Logs {
    rng: TestRng,
    // Declared first, so that the broker is dropped before the directory that it writes to.
    broker: Option<BrokerProcess>,
    _folder: RemoteStore,
    client: Client,
    /// For requests that name both topics.
    connection: RawClient,
    transactions: Vec<Transactions>,
    /// The offset and size of each batch.
    batches: Vec<(i64, usize)>,
    produced: i64,
}

impl Logs {
    fn new(seed: u64) -> Self {
        let folder = RemoteStore::new();
        let broker = BrokerProcess::start(&folder.settings(&[]));
        let mut client = broker.client();
        let any_time = [("message.timestamp.after.max.ms", "9223372036854775807")];
        let tiered = with_configs(topic(TIERED, 1, SEGMENT_BYTES), &any_time);
        let mut flat = with_configs(tiered.clone(), &[("remote.storage.enable", "false")]);
        flat.configs.retain(|it| it.name != "local.retention.bytes");
        flat.name = FLAT.into();
        client.create_topic(tiered);
        client.create_topic(flat);
        let address = broker.address().to_string();
        let transactions = ["a", "b"].map(|id| {
            let producer = Producer::start(&address, id, ClientKind::Old);
            Transactions { producer, sequence: 0, is_open: false }
        });
        let mut logs = Self {
            // Scramble the seed so that adjacent seeds do not start alike.
            rng: TestRng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1),
            connection: broker.connect(),
            broker: Some(broker),
            _folder: folder,
            client,
            transactions: transactions.into(),
            batches: Vec::new(),
            produced: 0,
        };
        logs.ends();
        logs
    }

    fn step(&mut self) {
        match self.rng.below(100) {
            0..45 => self.produce(None),
            45..65 => self.transact(),
            65..69 => self.delete_records(),
            69..73 => self.restart(),
            73..90 => self.compare_some(),
            _ => self.compare_times(),
        }
    }

    /// Produces the same batch to both topics in one request.
    fn produce(&mut self, by: Option<usize>) {
        let batch = self.batch();
        let count = i32::try_from(batch.records.len()).unwrap();
        let codec = CODECS[self.rng.index(CODECS.len())];
        let mut transactional_id = None;
        let batch = match by.and_then(|by| self.transactions.get_mut(by)) {
            Some(Transactions { producer, sequence, .. }) => {
                transactional_id = Some((&*producer.transactional_id).into());
                let batch = batch.by(producer.id, producer.epoch, *sequence);
                *sequence += count;
                RawBatch { attributes: TRANSACTIONAL, ..batch }
            }
            None => batch,
        };
        let batch = match codec {
            Compression::None => batch,
            codec => batch.compressed(codec as i16, |plain| compress(codec, None, plain).unwrap()),
        };
        let records = batch.encode();
        let mut request =
            ProduceRequest { transactional_id, ..requests::produce(TIERED, 0, records.clone()) };
        request.topic_data.extend(requests::produce(FLAT, 0, records.clone()).topic_data);
        let answer = self.connection.answer(&request, 9);
        let answers = answer.responses.iter().flat_map(|topic| &topic.partition_responses);
        let answers: Vec<(i16, i64)> = answers.map(|it| (it.error_code, it.base_offset)).collect();
        assert!(answers.len() == 2 && answers[0] == answers[1] && answers[0].0 == 0, "{answer:?}");
        self.batches.push((answers[0].1, records.len()));
    }

    /// Returns a few records, with and without keys, whose timestamps mostly increase.
    fn batch(&mut self) -> RawBatch {
        let mut batch = RawBatch::of(&[], FIRST_TIMESTAMP + 10 * self.produced);
        for _ in 0..1 + self.rng.below(8) {
            let number = self.produced;
            let value = format!("{number}{}", "x".repeat(self.rng.index(60)));
            batch.records.push(RawRecord {
                timestamp_delta: self.rng.below(100).cast_signed(),
                key: self.rng.is(30).then(|| format!("key {number}").into_bytes()),
                value: self.rng.is(95).then(|| value.into_bytes()),
                ..RawRecord::default()
            });
            self.produced += 1;
        }
        batch
    }

    fn transact(&mut self) {
        let index = self.rng.index(self.transactions.len());
        if self.transactions[index].is_open && self.rng.is(40) {
            return self.end(index);
        }
        if !self.transactions[index].is_open {
            self.transactions[index].is_open = true;
            [TIERED, FLAT].into_iter().for_each(|name| self.transactions[index].producer.add(name, 1));
        }
        self.produce(Some(index));
    }

    /// Ends a transaction and waits for its markers in both topics. Otherwise the coordinator could write
    /// them again after a kill.
    fn end(&mut self, index: usize) {
        let is_commit = self.rng.is(50);
        let Transactions { producer, is_open, .. } = &mut self.transactions[index];
        assert_eq!(producer.end(is_commit), 0);
        until("the transaction is over", || producer.is_complete());
        *is_open = false;
    }

    fn delete_records(&mut self) {
        let (start, _, end) = self.ends();
        let offset = start + self.rng.below(1 + (end - start).cast_unsigned() / 3).cast_signed();
        self.delete_before(offset);
    }

    fn delete_before(&mut self, offset: i64) {
        let topic = |name: &str| DeleteRecordsTopic {
            name: name.into(),
            partitions: vec![DeleteRecordsPartition { offset, ..DeleteRecordsPartition::default() }],
            ..DeleteRecordsTopic::default()
        };
        let request = DeleteRecordsRequest {
            topics: vec![topic(TIERED), topic(FLAT)],
            timeout_ms: 60_000,
            ..DeleteRecordsRequest::default()
        };
        let answer = self.connection.answer(&request, 2);
        let answers = answer.topics.iter().flat_map(|topic| &topic.partitions);
        let answers: Vec<(i16, i64)> = answers.map(|it| (it.error_code, it.low_watermark)).collect();
        assert_eq!(answers, [(0, offset); 2]);
    }

    fn restart(&mut self) {
        let broker = self.broker.take().unwrap();
        let broker = if self.rng.is(60) { broker.kill_and_restart() } else { broker.stop_and_restart() };
        self.connection = broker.connect();
        for transactions in &mut self.transactions {
            transactions.producer.connect_again(&broker.address().to_string());
        }
        self.broker = Some(broker);
        // A kill may undo a recent deletion in only one of the topics.
        let starts = [TIERED, FLAT].map(|topic| Reader::new(topic).offset(&mut self.client, EARLIEST));
        if starts[0] != starts[1] {
            self.delete_before(starts[0].max(starts[1]));
        }
        // Wait for both topics, or only one might accept the next batch.
        self.ends();
    }

    fn wait_until_copied(&mut self) {
        for index in 0..self.transactions.len() {
            if self.transactions[index].is_open {
                self.end(index);
            }
        }
        // Find a batch followed by more than a segment of data. A new or just reopened log rolls late, on the
        // next append.
        let mut behind = 0;
        let mut batches = self.batches.iter().rev();
        let sealed = batches.find(|(_, bytes)| {
            behind += bytes;
            behind > SEGMENT_BYTES as usize
        });
        let Some((sealed, _)) = sealed.copied() else { return };
        let reader = Reader::new(TIERED);
        until(&format!("the record at {sealed} has left the disk"), || {
            self.produce(None);
            reader.offset(&mut self.client, EARLIEST_LOCAL) > sealed
        });
    }

    /// Asserts that both topics give the same response, and returns it.
    fn same<T: Debug + PartialEq>(&mut self, ask: impl Fn(&str, &mut Client) -> T) -> T {
        let [tiered, flat] = [TIERED, FLAT].map(|topic| ask(topic, &mut self.client));
        assert!(tiered == flat, "tiered: {tiered:#?}\nflat: {flat:#?}");
        tiered
    }

    /// Returns the log start offset, the last stable offset and the end offset.
    fn ends(&mut self) -> (i64, i64, i64) {
        self.same(|topic, client| {
            let reader = Reader::new(topic);
            let all = Reader { is_committed: false, ..reader };
            let start = reader.offset(client, EARLIEST);
            (start, reader.offset(client, LATEST), all.offset(client, LATEST))
        })
    }

    fn compare_some(&mut self) {
        let (start, stable, end) = self.ends();
        let is_committed = self.rng.is(50);
        let partition_max_bytes = [1, 200, 1_500, 100_000][self.rng.index(4)];
        // Include some offsets that are out of range.
        let from = start - 2 + self.rng.below((end - start).cast_unsigned() + 5).cast_signed();
        let last = if is_committed { stable } else { end };
        let to = last.min(from + 1 + self.rng.below(80).cast_signed());
        let compared = self.same(|topic, client| {
            let reader = Reader { is_committed, partition_max_bytes, ..Reader::new(topic) };
            if (start..=end).contains(&from) {
                let mut records = reader.read(client, from, to);
                records.retain(|record| record.offset < to);
                return Ok(records);
            }
            Err(reader.fetch(client, from).expect_err("there is no such offset"))
        });
        drop(compared);
    }

    fn compare_times(&mut self) {
        self.ends();
        let timestamp =
            FIRST_TIMESTAMP - 20 + self.rng.below(10 * self.produced.cast_unsigned() + 200).cast_signed();
        self.same(|topic, client| {
            let reader = Reader::new(topic);
            loop {
                let before = reader.offset(client, EARLIEST_LOCAL);
                let found = reader.look_up(client, timestamp);
                // If the local start offset moved, the record may have been deleted locally between the
                // broker's remote and local lookups.
                if reader.offset(client, EARLIEST_LOCAL) == before {
                    return (timestamp, found);
                }
            }
        });
    }

    fn compare_all(&mut self) {
        let (start, stable, end) = self.ends();
        for (is_committed, to) in [(true, stable), (false, end)] {
            for partition_max_bytes in [300, 1_000_000] {
                self.same(|topic, client| {
                    Reader { is_committed, partition_max_bytes, ..Reader::new(topic) }.read(client, start, to)
                });
            }
        }
        (0..10).for_each(|_| self.compare_times());
    }
}
