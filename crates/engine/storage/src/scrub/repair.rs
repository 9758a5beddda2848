//! Rewrites a segment with intact copies in place of its damaged batches. The new segment is swapped in as by compaction, so a crash
//! leaves the old one or the new one, and no intact record is ever discarded.
//!
//! A copy is trusted if its checksums hold and its leader epochs are those of this log: an epoch and an offset identify a record.
//! Replicas compact independently, so a copy of compacted records must also be equivalent; see `is_equivalent`.

use std::ops::Range;

use bytes::Bytes;
use model::batch::{Batches, check_crc};
use model::{BatchHeader, Offset};

use super::placeholders::placeholders;
use crate::cleaner::batch_reader::{BatchReader, Window};
use crate::cleaner::output::{Output, discard};
use crate::cleaner::swap::swap;
use crate::cleaner::{CleanError, Pace};
use crate::damage::Damage;
use crate::error::StorageError;
use crate::fs::read_limit::Exemption;
use crate::fs::remove_if_exists;
use crate::location::CLEANED_SUFFIX;
use crate::log::{SealedFile, SegmentShape};
use crate::log_manager::{LogGone, ManagedLog, Suspicion};

const READ_BYTES: usize = 1 << 20;

/// Another replica, or remote storage. Returns committed batches from the one that holds the offset, or `None` if it has none.
pub type Copies<'a> = Box<dyn FnMut(Offset) -> Option<Bytes> + 'a>;

/// Chooses the copy of a damaged range. `None` gives its records up.
type Choose<'a, 'b> = dyn FnMut(&Damage) -> Result<Option<Copies<'b>>, RepairError> + 'a;

/// The reason a copy is unusable, or a segment was not rewritten.
#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    #[error("there is no intact copy of offset {0}")]
    NoCopy(Offset),
    #[error("the copy has another history at offset {0}")]
    Diverged(Offset),
    #[error("the copy is intact, but compacted differently")]
    CompactedDifferently,
    #[error("the log has changed or is being compacted")]
    Interrupted,
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl From<LogGone> for RepairError {
    fn from(LogGone: LogGone) -> Self {
        Self::Interrupted
    }
}

impl From<CleanError> for RepairError {
    fn from(error: CleanError) -> Self {
        match error {
            CleanError::Storage(error) => Self::Storage(error),
            CleanError::Changed | CleanError::Gone | CleanError::Stopping => Self::Interrupted,
        }
    }
}

/// Checks that `copies` can replace the damaged records, without changing anything.
///
/// # Errors
/// The reason that it cannot.
pub fn check_copy(log: &ManagedLog, damage: &Damage, copies: &mut Copies<'_>) -> Result<(), RepairError> {
    copy(log, damage, copies, |_, _| Ok(()))
}

/// Rewrites the segment at `base_offset` and its indexes. Slow.
///
/// # Errors
/// No intact record is lost, and the repair can be repeated.
pub fn repair(
    log: &ManagedLog,
    base_offset: Offset,
    choose: &mut Choose<'_, '_>,
    pace: &dyn Pace,
) -> Result<(), RepairError> {
    let _rewriting = log.rewriting.try_lock().ok_or(RepairError::Interrupted)?;
    // The rewrite may roll.
    log.store_first_offsets()?;
    let mut locked = log.lock()?;
    let rewrite = Exemption::Rebuilding.run(|| locked.prepare_rewrite(base_offset, pace.now()))?;
    let sealed = locked.sealed_file(base_offset)?.map_err(CleanError::from)?;
    let shape: SegmentShape = locked.segment_at(base_offset).ok_or(RepairError::Interrupted)?.shape;
    let (location, interval) =
        (locked.location().staged(CLEANED_SUFFIX), locked.config().index_interval_bytes);
    drop(locked);
    let mut output =
        Output::create(&location, base_offset, interval, pace.now(), pace, log.dir().device().backlog())?;
    if let Err(error) = write(log, &sealed, &rewrite.damage, choose, &mut output, pace) {
        output.discard();
        if matches!(&error, RepairError::Storage(error) if error.damaged_file().is_some()) {
            log.dir().suspect(log.partition(), base_offset, Suspicion::Invalid);
        }
        return Err(error);
    }
    let mut new = output.finish(&rewrite.aborted)?;
    new.unknown_outcomes = rewrite.unknown_outcomes;
    // Damaged records before the log start offset were left out, so that offset must not go back.
    log.store_offsets().inspect_err(|_| discard(&new))?;
    let replaced = swap(log, &[shape], &new, Offset(0), |_| true, pace);
    // The next startup removes what is left.
    replaced.iter().flatten().for_each(|path| drop(remove_if_exists(&*location.fs, path)));
    let derived = replaced.and_then(|_| {
        let mut locked = log.lock()?;
        locked.derive_outcomes(base_offset)?;
        Ok(locked.derive_first_epochs()?)
    });
    if derived.is_err() && new.unknown_outcomes.is_some() {
        // The damage may be gone, and nothing else would come back to the segment.
        log.dir().suspect(log.partition(), base_offset, Suspicion::Invalid);
    }
    Ok(derived?)
}

fn write(
    log: &ManagedLog,
    sealed: &SealedFile,
    damage: &[Damage],
    choose: &mut Choose<'_, '_>,
    output: &mut Output<'_>,
    pace: &dyn Pace,
) -> Result<(), RepairError> {
    let mut window = Window::new(READ_BYTES);
    let mut reader = BatchReader::new(sealed, &mut window, pace);
    let mut keep = |positions: Range<u64>, output: &mut Output<'_>| {
        reader.seek(positions.start, positions.end);
        while let Some((header, batch)) = reader.next()? {
            if pace.is_stopping() {
                return Err(RepairError::Interrupted);
            }
            output.push(&header, batch)?;
        }
        Ok(())
    };
    let mut position = 0;
    for damage in damage {
        keep(position..damage.positions.start, output)?;
        position = damage.positions.end;
        if damage.to <= log.lock()?.log_start_offset() {
            continue;
        }
        match choose(damage)? {
            Some(mut copies) => copy(log, damage, &mut copies, |header, batch| output.push(header, batch))?,
            None => {
                for (header, batch) in placeholders(log, damage, pace.now())? {
                    output.push(&header, &batch)?;
                }
                log.lock()?.gaps_mut().allow_gaps(damage.to);
            }
        }
    }
    keep(position..sealed.bytes, output)
}

/// Passes the copies of the damaged batches to `visit`. They may be used only if the result is `Ok`.
fn copy(
    log: &ManagedLog,
    damage: &Damage,
    copies: &mut Copies<'_>,
    mut visit: impl FnMut(&BatchHeader, &[u8]) -> Result<(), StorageError>,
) -> Result<(), RepairError> {
    let (epochs, start) = log.lock().map(|log| (log.epochs().clone(), log.log_start_offset()))?;
    let (mut next, mut bytes, mut has_every_offset) = (damage.from.max(start), 0, true);
    while next < damage.to {
        let requested = next;
        let batches = copies(next).unwrap_or_default();
        for (header, batch) in Batches::new(&batches).map_while(Result::ok) {
            // Only the first batch may begin earlier, with deleted records.
            let earliest = if bytes == 0 { damage.from } else { next };
            if header.base_offset >= damage.to {
                has_every_offset &= next >= damage.to;
                next = damage.to;
                break;
            } else if check_crc(batch).is_err() {
                break;
            } else if header.base_offset < earliest
                || !(next..damage.to).contains(&header.last_offset())
                || epochs
                    .epoch_for_offset(header.last_offset())
                    .is_some_and(|own| own != header.partition_leader_epoch)
            {
                return Err(RepairError::Diverged(next));
            }
            has_every_offset &= header.base_offset <= next && !header.is_sparse();
            (next, bytes) = (header.next_offset(), bytes + batch.len() as u64);
            visit(&header, batch)?;
        }
        if next == requested {
            return Err(RepairError::NoCopy(next));
        }
    }
    is_equivalent(log, damage, bytes, has_every_offset)?
        .then_some(())
        .ok_or(RepairError::CompactedDifferently)
}

/// Returns whether a copy of `bytes` leaves every key of the log with the value that it had.
///
/// A longer copy may have a value whose tombstone this log has removed, or will remove without looking at the compacted part again.
/// A shorter one may lack a tombstone, which is harmless only if this log has compacted away the values before it.
fn is_equivalent(
    log: &ManagedLog,
    damage: &Damage,
    bytes: u64,
    has_every_offset: bool,
) -> Result<bool, RepairError> {
    let damaged_bytes = damage.positions.end - damage.positions.start;
    let cleaned_up_to = log.dir().cleaned_up_to(log.partition()).unwrap_or(Offset(0));
    let mut locked = log.lock()?;
    let removed_below = locked.tombstones(|| Some(cleaned_up_to)).map_or(Offset(0), |it| it.removed_below());
    // The size of missing batches is unknown, so an empty copy is no match for them.
    Ok(bytes == damaged_bytes && bytes > 0
        || has_every_offset && removed_below.max(cleaned_up_to) <= damage.from
        || bytes <= damaged_bytes && damage.to <= cleaned_up_to)
}
