//! Scripted tests in `testdata/txn/<name>.txt`, with virtual time and exact output. `UPDATE=1` rewrites the
//! output.
//!
//! An unindented line is a command. The indented lines after it are its output: the records written, then the
//! responses. Commands (`key=` marks an optional argument):
//!
//! ```text
//! config version=2 timeout_max= timeouts= expiration= expirations=    once, at the start
//! A init timeout=60000 expect=7/3
//! A add t-0 t-1 v=4        verify t-0        as another producer: as=7/3
//! A commit v=5 | A abort v=4
//! markers                  asks for markers; `written` acknowledges those that were given out
//! describe a | list states= ids= longer=
//! version 2 | ids 0        transaction.version; number of available producer ids
//! epoch a 32766            writes a record with this epoch
//! pass 3000 | restart | fail NOT_ENOUGH_REPLICAS | fail nothing
//! show
//! ```
//! The transactional id of `A` is `a`. A producer remembers the id and epoch that it was given.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::atomic::Ordering;

use model::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition};
use protocol::Str;

use super::world::{Answer, World, next_markers};
use crate::shard::{CoordinatorRecord, Shard, Ticket};
use crate::test_scripts::scripts;
use crate::txn::transaction::Transaction;
use crate::txn::{
    InitProducerId, ListFilter, Markers, Producer, TransactionState, TransactionVersion, TxnConfig,
    TxnRequest, TxnResponse, records,
};

scripts! {
    "txn", player();
    a_producer_commits_and_aborts,
    a_producer_with_epochs_commits_and_aborts,
    an_empty_transaction_commits,
    a_second_producer_fences_the_first,
    a_producer_goes_on_after_an_error,
    epochs_run_out,
    requests_are_refused,
    transactions_time_out,
    clock_steps_change_no_timeout,
    kafka_20785_a_commit_after_the_coordinators_abort_is_fenced,
    ids_that_nobody_uses_expire,
    decided_transactions_survive_a_restart,
    records_cannot_be_written,
    transactions_are_listed_and_described,
}

/// Returns the function that executes a script's commands.
fn player() -> impl FnMut(&str) -> Vec<String> {
    let mut script = Script::default();
    move |line| {
        script.execute(line);
        std::mem::take(&mut script.output)
    }
}

#[derive(Default)]
struct Script {
    world: Option<World>,
    producers: BTreeMap<String, Producer>,
    asked: BTreeMap<Ticket, String>,
    dispatched: Vec<Markers>,
    logged: usize,
    output: Vec<String>,
}

/// `[who] verb word … key=value …`
struct Command<'a> {
    who: &'a str,
    verb: &'a str,
    words: Vec<&'a str>,
    options: BTreeMap<&'a str, &'a str>,
}

impl<'a> Command<'a> {
    fn parse(line: &'a str) -> Self {
        let mut all: Vec<&str> = line.split_whitespace().collect();
        let who = if all[0].starts_with(char::is_uppercase) { all.remove(0) } else { "" };
        let verb = all.remove(0);
        let options = all.iter().filter_map(|word| word.split_once('=')).collect();
        let words = all.into_iter().filter(|word| !word.contains('=')).collect();
        Self { who, verb, words, options }
    }

    fn number(&self, key: &str, default: i64) -> i64 {
        self.options.get(key).map_or(default, |value| value.parse().unwrap())
    }

    fn version(&self) -> TransactionVersion {
        TransactionVersion::from_level(if self.number("v", 5) >= 5 { 2 } else { 0 })
    }

    fn partitions(&self) -> Vec<TopicPartition> {
        self.words.iter().map(|word| TopicPartition::from_dir_name(word).unwrap()).collect()
    }

    fn transactional_id(&self) -> Str {
        self.options.get("id").map_or_else(|| self.who.to_lowercase(), |id| (*id).to_owned()).as_str().into()
    }
}

fn producer(text: &str) -> Producer {
    let (id, epoch) = text.split_once('/').unwrap();
    (ProducerId(id.parse().unwrap()), ProducerEpoch(epoch.parse().unwrap()))
}

fn config(command: &Command<'_>) -> TxnConfig {
    let default = TxnConfig::default();
    TxnConfig {
        timeout_max_ms: command.number("timeout_max", 900_000) as i32,
        id_expiration_ms: command.number("expiration", default.id_expiration_ms),
        timeout_check_interval_ms: command.number("timeouts", default.timeout_check_interval_ms),
        id_expiration_check_interval_ms: command
            .number("expirations", default.id_expiration_check_interval_ms),
    }
}

impl Script {
    fn world(&mut self) -> &mut World {
        self.world.get_or_insert_with(|| World::new(TxnConfig::default(), 2))
    }

    fn execute(&mut self, line: &str) {
        let command = Command::parse(line);
        match command.verb {
            "config" => {
                self.world = Some(World::new(config(&command), command.number("version", 2) as i16));
            }
            "step" => self.world().wall_offset_ms += command.words[0].parse::<i64>().unwrap(),
            "pass" => self.pass(command.words[0].parse().unwrap()),
            "restart" => {
                self.world().restart();
                self.asked.clear();
            }
            "fail" => {
                let named = |code: &&ErrorCode| code.name() == command.words[0];
                self.world().failing = ErrorCode::ALL.iter().find(named).copied();
            }
            "version" => {
                let level = command.words[0].parse().unwrap();
                self.world().cluster.version.store(level, Ordering::Relaxed);
            }
            "ids" => {
                let left = command.words[0].parse().unwrap();
                self.world().cluster.ids_left.store(left, Ordering::Relaxed);
            }
            "epoch" => self.set_epoch(command.words[0], command.words[1].parse().unwrap()),
            "written" => {
                for markers in std::mem::take(&mut self.dispatched) {
                    self.ask("written".to_owned(), TxnRequest::MarkersWritten(markers.id));
                }
            }
            "show" => {
                let shown = self.show();
                self.output.extend(shown);
            }
            _ => {
                let request = self.request(&command);
                let asker = format!("{} {}", command.who, command.verb).trim().to_owned();
                self.ask(asker, request);
            }
        }
        self.print("");
    }

    fn ask(&mut self, asker: String, request: TxnRequest) {
        let ticket = self.world().ask(request);
        self.asked.insert(ticket, asker);
    }

    /// Sets a producer's epoch, as if all earlier epochs had been used.
    fn set_epoch(&mut self, id: &str, epoch: i16) {
        let world = self.world();
        let transaction = world.shard.transactions[id].clone();
        let record = records::record(
            id,
            &Transaction { producer_epoch: ProducerEpoch(epoch), ..transaction },
            TransactionVersion::V2,
        );
        world.log.push(record);
        world.restart();
        let known = self.producers.get_mut(&id.to_uppercase()).unwrap();
        known.1 = ProducerEpoch(epoch);
    }

    fn request(&self, command: &Command<'_>) -> TxnRequest {
        let known =
            self.producers.get(command.who).copied().unwrap_or((ProducerId::NONE, ProducerEpoch::NONE));
        let producer = command.options.get("as").map_or(known, |text| self::producer(text));
        let transactional_id = command.transactional_id();
        match command.verb {
            "init" => TxnRequest::InitProducerId(InitProducerId {
                transactional_id,
                timeout_ms: command.number("timeout", 60_000) as i32,
                expected: command.options.get("expect").map(|text| self::producer(text)),
                only_abort: None,
            }),
            "add" => TxnRequest::AddPartitions {
                transactional_id,
                producer,
                partitions: command.partitions(),
                client_version: command.version(),
            },
            "verify" => {
                TxnRequest::VerifyPartitions { transactional_id, producer, partitions: command.partitions() }
            }
            "commit" | "abort" => TxnRequest::EndTransaction {
                transactional_id,
                producer,
                is_commit: command.verb == "commit",
                client_version: command.version(),
            },
            "markers" => next_markers(),
            "describe" => TxnRequest::Describe {
                transactional_id: command.words.first().copied().unwrap_or_default().into(),
            },
            "list" => TxnRequest::List(ListFilter {
                states: command
                    .options
                    .get("states")
                    .map(|names| names.split(',').filter_map(TransactionState::from_name).collect()),
                producer_ids: command
                    .options
                    .get("ids")
                    .map(|ids| ids.split(',').map(|id| ProducerId(id.parse().unwrap())).collect())
                    .map_or_default(std::sync::Arc::new),
                longer_than_ms: command.options.get("longer").map(|ms| ms.parse().unwrap()),
            }),
            other => panic!("what is {other}?"),
        }
    }

    /// Advances time and prints each event with its time.
    fn pass(&mut self, ms: i64) {
        let start = self.world().now.0;
        let mut passed = 0;
        while passed < ms {
            let next = self.world().shard.next_deadline().map_or(i64::MAX, |at| at.0 - start);
            let step = next.clamp(passed, ms) - passed;
            self.world().pass(step);
            passed += step;
            self.print(&format!("after {passed} ms: "));
        }
    }

    fn print(&mut self, front: &str) {
        let world = self.world.get_or_insert_with(|| World::new(TxnConfig::default(), 2));
        let now = world.clocks().wall.0;
        for record in &world.log[self.logged..] {
            self.output.push(format!("{front}wrote {}", logged(record, now)));
        }
        self.logged = world.log.len();
        for (ticket, answer) in std::mem::take(&mut world.answers) {
            let asker = self.asked.remove(&ticket).unwrap();
            match answer {
                Answer::Failed(error) => {
                    self.output.push(format!("{front}{asker} failed: {}", error.name()));
                }
                Answer::Given(response) => {
                    self.remember(&asker, &response);
                    for line in print(&response, now) {
                        self.output.push(format!("{front}{asker}: {line}"));
                    }
                }
            }
        }
    }

    fn remember(&mut self, asker: &str, response: &TxnResponse) {
        let who = asker.split(' ').next().unwrap_or_default();
        match response {
            TxnResponse::InitProducerId(Ok(producer)) | TxnResponse::EndTransaction(Ok(producer)) => {
                self.producers.insert(who.to_owned(), *producer);
            }
            TxnResponse::NextMarkers(markers) => self.dispatched.extend(markers.iter().cloned()),
            _ => {}
        }
    }

    fn show(&mut self) -> Vec<String> {
        let world = self.world();
        let all: BTreeMap<_, _> = world.shard.transactions.iter().collect();
        let mut lines: Vec<_> = all.into_iter().map(|(id, of)| show(id, of, world.clocks().wall.0)).collect();
        let deadline = world.shard.next_deadline();
        lines.push(
            deadline.map_or("nothing is due".to_owned(), |at| format!("due in {}", at.0 - world.now.0)),
        );
        lines
    }
}

fn logged(record: &CoordinatorRecord, now: i64) -> String {
    match records::decode(&record.key, record.value.as_deref()).unwrap() {
        (id, None) => format!("tombstone of {id}"),
        (id, Some(transaction)) => show(&id, &transaction, now),
    }
}

fn show(id: &str, of: &Transaction, now: i64) -> String {
    let mut text = format!("{id}: {} {}", of.state.name(), name(of.producer()));
    if of.last_producer_epoch != ProducerEpoch::NONE {
        write!(text, " last {}", of.last_producer_epoch).unwrap();
    }
    if of.previous_producer_id != of.producer_id && of.previous_producer_id != ProducerId::NONE {
        write!(text, " before {}", of.previous_producer_id).unwrap();
    }
    if of.next_producer_id != ProducerId::NONE {
        write!(text, " next {}", of.next_producer_id).unwrap();
    }
    if !of.partitions.is_empty() {
        write!(text, " {:?}", of.partitions.iter().collect::<Vec<_>>()).unwrap();
    }
    if let Some(started_at) = of.started_at.filter(|at| at.0 != now) {
        write!(text, " for {} ms", now - started_at.0).unwrap();
    }
    text
}

fn name((id, epoch): Producer) -> String {
    format!("{id}/{epoch}")
}

/// Formats a response as one line, or as one line per part.
fn print(response: &TxnResponse, now: i64) -> Vec<String> {
    match response {
        TxnResponse::InitProducerId(Ok(producer)) | TxnResponse::EndTransaction(Ok(producer)) => {
            vec![name(*producer)]
        }
        TxnResponse::InitProducerId(Err(error))
        | TxnResponse::EndTransaction(Err(error))
        | TxnResponse::Describe(Err(error))
        | TxnResponse::AddPartitions(error) => vec![error.name().into()],
        TxnResponse::VerifyPartitions(codes) => {
            vec![codes.iter().map(|code| code.name()).collect::<Vec<_>>().join(" ")]
        }
        TxnResponse::Describe(Ok(of)) => {
            let since = of.started_at.map_or("-".to_owned(), |at| format!("{} ms", now - at.0));
            let (state, producer) = (of.state.name(), name(of.producer));
            vec![format!("{state} {producer} timeout {} since {since} {:?}", of.timeout_ms, of.partitions)]
        }
        TxnResponse::List(all) if all.is_empty() => vec!["none".into()],
        TxnResponse::List(all) => all
            .iter()
            .map(|of| format!("{} {} {}", of.transactional_id, of.producer_id, of.state.name()))
            .collect(),
        TxnResponse::NextMarkers(all) if all.is_empty() => vec!["none".into()],
        TxnResponse::NextMarkers(all) => all
            .iter()
            .map(|of| {
                let what = if of.is_commit { "commit" } else { "abort" };
                let (id, producer, epoch) =
                    (&of.id.transactional_id, name(of.producer), of.coordinator_epoch);
                format!("{what} {id} {producer} coordinator epoch {epoch} in {:?}", of.partitions)
            })
            .collect(),
        TxnResponse::IsCompleting(is_completing) => vec![is_completing.to_string()],
        TxnResponse::Summary(summary) => vec![format!("{summary:?}")],
        TxnResponse::MarkersWritten => vec!["done".into()],
        TxnResponse::OutOfProducerIds => vec!["no producer ids".into()],
    }
}
