//! What a load checks before its first write, and the dry run.

use std::sync::Arc;

use plans::Plan;

use super::input::{Input, InputRecord, RecordReceiver};
use super::plan::LoadPlan;
use super::position::Stop;
use super::report::Report;
use super::skip::Skip;
use super::{ProduceArgs, transaction};
use crate::approval::approve;
use crate::common::Session;
use crate::destination::Destination;
use crate::ui::Failure;

/// A load that may start.
pub(super) struct Prepared {
    /// The input, if its start has been read.
    pub(super) records: Option<RecordReceiver>,
    /// Whether the user has accepted that retention deletes records.
    pub(super) accepts_loss: bool,
}

/// Checks the timestamps of the input, asks if retention would delete records, and creates the topic. Files are checked
/// completely. A pipe may never end, so only its start is, and the admission of each record checks the rest.
pub(super) async fn prepare(
    session: &Session,
    args: &ProduceArgs,
    plan: &mut LoadPlan,
    input: &Arc<Input>,
) -> Result<Prepared, Failure> {
    let mut records = None;
    let mut is_complete = true;
    // A terminal cannot be the input and answer a question too.
    if args.has_timestamps() && plan.incoming.cutoff_ms().is_some() && !args.reads_terminal() {
        let mut count = |input: &InputRecord| plan.incoming.add(input.record.timestamp.unwrap_or(-1), 1);
        let mut read = args.read(input);
        if args.input.is_repeatable() {
            // The load itself reports an invalid record.
            while let Ok(Some(record)) = read.next().await {
                count(&record);
            }
        } else {
            is_complete = read.peek(count).await;
            records = Some(read);
        }
    }
    let mut described = plan.describe(&session.cluster).await?;
    let is_destructive = described.is_destructive();
    if is_destructive && !is_complete {
        described.destroys("Only the start of the input was checked.");
    }
    // Otherwise nothing happens before the first write, which the brokers refuse themselves.
    if is_destructive || plan.creates_topic() || args.txn.is_some() {
        check_access(session, args, &plan.destination).await?;
    }
    approve(session, described).await?;
    plan.create_topic(&session.cluster).await?;
    Ok(Prepared { records, accepts_loss: is_destructive || session.common.yes })
}

/// Fails if the brokers would refuse the load, whatever its records.
async fn check_access(
    session: &Session,
    args: &ProduceArgs,
    destination: &Destination,
) -> Result<(), Failure> {
    let mut access = Plan::default();
    destination.check_writable(&session.cluster, &mut access).await;
    session.approve(&access)?;
    match &args.txn {
        Some(id) => transaction::check(session, id, args.txn_timeout).await,
        None => Ok(()),
    }
}

/// Checks the whole input as the load and the brokers would, and writes nothing.
pub(super) async fn dry_run(
    session: &Session,
    args: &ProduceArgs,
    skip: &Skip,
    mut plan: LoadPlan,
    mut records: RecordReceiver,
) -> Result<Report, Failure> {
    let cluster = &session.cluster;
    check_access(session, args, &plan.destination).await?;
    let rules = plan.destination.rules(args.compression, args.acks);
    let mut admission = args.admission(cluster, &plan.destination, skip);
    let mut valid = 0;
    let checked = async {
        while let Some(input) = records.next().await? {
            if admission.admit(&input).await?.is_none() {
                continue;
            }
            let InputRecord { position, record } = input;
            let of_key = || Some(admission.placement.as_ref()?.partition(record.key.as_ref()?));
            let partition = record.partition.or_else(of_key);
            rules.check(&record, partition).map_err(|error| Stop::at(position, error.into()))?;
            plan.incoming.add(record.timestamp.unwrap_or(-1), 1);
            valid += 1;
        }
        Ok::<(), Stop>(())
    };
    let stops = checked.await.err().into_iter().collect();
    session.approve(&plan.describe(cluster).await?)?;
    Ok(Report { stops, checked: Some(valid), creates_topic: plan.creates_topic(), ..Report::default() })
}
