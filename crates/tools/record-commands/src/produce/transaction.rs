//! The transaction of `--txn`: its timeout, its end, and what the user is told about both.

use std::sync::Arc;
use std::time::Duration;

use client::admin::configs::{Resource, ResourceKind};
use client::{ClientError, CoordinatorKind, Producer, ProducerOptions};
use model::{ErrorCode, shell};
use plans::{Operation, Permission};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

use crate::common::Session;
use crate::interrupt::Interrupts;
use crate::load;
use crate::ui::{Failure, SIGINT, escape, print_stderr};
use crate::words::span;

/// Kafka's default `transaction.max.timeout.ms`.
const USUAL_TIMEOUT_MAX: Duration = Duration::from_secs(900);
/// The protocol's limit.
const TIMEOUT_MAX: Duration = Duration::from_millis(i32::MAX as u64);
/// How long a transaction is open before the user is told what it blocks.
const NOTE_AFTER: Duration = Duration::from_secs(10);
/// Ctrl-C also ends the program that feeds the pipe. Its signal gets this long to arrive, so that a truncated input is not committed.
const SIGNAL_TIME: Duration = Duration::from_millis(20);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const TIMEOUT_HINT: &str = "--txn-timeout must be between 1ms and the brokers' transaction.max.timeout.ms";

#[derive(Debug)]
pub(super) struct Transaction {
    id: String,
    timeout: Duration,
    /// The command that aborts the transaction from outside.
    abort_command: String,
    describe_command: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Committed,
    Aborted,
    /// Not committed, but the abort failed.
    Open,
    /// A commit was sent, and not answered.
    Unknown,
}

impl End {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::Aborted => "aborted",
            Self::Open => "open",
            Self::Unknown => "unknown",
        }
    }
}

/// Returns whether the coordinator has aborted the transaction on its own.
pub(super) fn is_fenced(code: &str) -> bool {
    [ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch, ErrorCode::InvalidProducerIdMapping]
        .into_iter()
        .any(|known| known.name() == code)
}

impl Transaction {
    /// Creates the producer, which aborts any transaction that a killed run with this id has left open. Without a `timeout`, uses the
    /// longest one that the coordinator allows.
    pub(super) async fn begin(
        session: &Session,
        id: &str,
        timeout: Option<Duration>,
        options: ProducerOptions,
    ) -> Result<(Self, Producer), Failure> {
        let is_given = timeout.is_some();
        let mut timeout = match timeout {
            Some(timeout) => timeout,
            None => timeout_max(session, id).await.unwrap_or(USUAL_TIMEOUT_MAX),
        }
        .min(TIMEOUT_MAX);
        let deadline = Instant::now() + options.delivery_timeout;
        let producer = loop {
            let transactional_id = Some(id.to_owned());
            let options =
                ProducerOptions { transactional_id, transaction_timeout: timeout, ..options.clone() };
            let producer = Producer::new(Arc::clone(&session.cluster), options);
            match producer.init().await {
                Ok(()) => break producer,
                Err(error) if error.is_of_network() && Instant::now() < deadline => sleep(RETRY_PAUSE).await,
                Err(error) if error.code() != Some(ErrorCode::InvalidTransactionTimeout) => {
                    return Err(error.into());
                }
                // The user may not read the broker's limit, and it is lower than usual.
                Err(_) if !is_given && timeout > Duration::from_secs(1) => timeout = timeout * 3 / 4,
                Err(error) => {
                    return Err(Failure::from(error).with_hint(TIMEOUT_HINT));
                }
            }
        };
        let cluster = session.common.same_cluster();
        let transaction = Self {
            id: id.to_owned(),
            timeout,
            abort_command: shell::with_operand("ottla txn terminate", id, &cluster),
            describe_command: shell::with_operand("ottla txn describe", id, &cluster),
        };
        Ok((transaction, producer))
    }

    /// Waits until the transaction has been open for its whole timeout.
    pub(super) async fn expired(&self, started: &Notify, is_quiet: bool) -> Failure {
        started.notified().await;
        let deadline = Instant::now() + self.timeout;
        if !is_quiet && self.timeout > NOTE_AFTER {
            sleep(NOTE_AFTER).await;
            print_stderr(&escape(&format!(
                "note: read_committed consumers wait for transaction {}, for up to {}. If this process is killed, abort it with: {}",
                self.id,
                self.timeout_text(),
                self.abort_command
            )));
        }
        sleep_until(deadline).await;
        let message = format!("the load took longer than the transaction timeout of {}", self.timeout_text());
        Failure::new("TRANSACTION_TIMED_OUT", message)
            .with_hint("split the input, or raise --txn-timeout and the brokers' transaction.max.timeout.ms")
    }

    fn timeout_text(&self) -> String {
        if self.timeout.as_secs() == 0 {
            format!("{}ms", self.timeout.as_millis())
        } else {
            span(self.timeout.as_secs())
        }
    }

    /// Returns what the user must know after the transaction ended without a commit.
    pub(super) fn advice(&self, end: End) -> Option<String> {
        let id = &self.id;
        match end {
            End::Committed => None,
            End::Aborted => Some(format!("transaction {id} was aborted, and nothing was committed")),
            End::Open => Some(format!(
                "nothing was committed, but transaction {id} may block read_committed consumers for up to {}; abort it with: {}",
                self.timeout_text(),
                self.abort_command
            )),
            End::Unknown => Some(format!(
                "the outcome of the commit is unknown: load the input again only if {} shows neither CompleteCommit nor PrepareCommit",
                self.describe_command
            )),
        }
    }
}

/// Fails if the coordinator would refuse the id or the timeout. Unlike [`Transaction::begin`], it fences no producer.
pub(super) async fn check(session: &Session, id: &str, timeout: Option<Duration>) -> Result<(), Failure> {
    if let Some(refusal) = Permission::TransactionalId(Operation::Write, id).refusal(&session.cluster).await {
        return Err(refusal.into());
    }
    let Some(timeout) = timeout else { return Ok(()) };
    if timeout.is_zero() || timeout_max(session, id).await.is_some_and(|max| timeout > max) {
        let message = format!("transaction {id}: the brokers do not allow this timeout");
        return Err(
            Failure::new(ErrorCode::InvalidTransactionTimeout.name(), message).with_hint(TIMEOUT_HINT)
        );
    }
    Ok(())
}

async fn timeout_max(session: &Session, id: &str) -> Option<Duration> {
    let coordinator = session.cluster.coordinator(CoordinatorKind::Transaction, id).await.ok()?;
    let broker = [Resource::new(ResourceKind::Broker, &coordinator.0.to_string())];
    load::setting(&session.cluster, &broker, "transaction.max.timeout.ms").await.map(Duration::from_millis)
}

/// Commits the transaction, unless a signal has arrived. All records must have been written.
pub(super) async fn commit(producer: &Producer, interrupts: &mut Interrupts) -> (End, Option<Failure>) {
    if let Err(failure) = interrupts.until_signal(sleep(SIGNAL_TIME)).await {
        return (abort(producer, interrupts).await, Some(failure));
    }
    match interrupts.until_repeated(Box::pin(producer.commit_transaction())).await {
        Some(Ok(())) => (End::Committed, None),
        Some(Err(error)) if is_refusal(&error) => (abort(producer, interrupts).await, Some(error.into())),
        Some(Err(error)) => (End::Unknown, Some(error.into())),
        None => (End::Unknown, Some(Failure::new(SIGINT, "interrupted during the commit".to_owned()))),
    }
}

/// Returns whether the error proves that the coordinator did not commit.
fn is_refusal(error: &ClientError) -> bool {
    error.code().is_some_and(|code| {
        is_fenced(code.name())
            || matches!(code, ErrorCode::InvalidTxnState | ErrorCode::TransactionalIdAuthorizationFailed)
    })
}

pub(super) async fn abort(producer: &Producer, interrupts: &mut Interrupts) -> End {
    interrupts.rearm();
    match interrupts.until_repeated(Box::pin(producer.abandon_transaction())).await {
        Some(Ok(())) => End::Aborted,
        Some(Err(error)) if error.code().is_some_and(|code| is_fenced(code.name())) => End::Aborted,
        Some(Err(_)) | None => End::Open,
    }
}
