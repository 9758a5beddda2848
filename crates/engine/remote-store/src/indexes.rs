//! The `.indexes` object of a remote segment: its batch positions, its aborted transactions, and the log's
//! state at its end. The format is described in docs/development/formats.md.

use bytes::Bytes;
use model::{LeaderEpoch, Offset, ProducerId, Uuid};
use storage::AbortedTxn;
use storage::epoch_cache::EpochStart;

/// Minimum number of batch bytes between index entries. It is smaller than the unit in which segments are
/// read.
pub(crate) const INTERVAL_BYTES: u64 = 64 << 10;

const MAGIC: [u8; 4] = *b"OTRI";
const VERSION: u16 = 1;
const HEADER_BYTES: usize = 54;
const CRC_BYTES: usize = 4;
const ENTRY_BYTES: usize = 16;
const ABORTED_BYTES: usize = 32;
const EPOCH_BYTES: usize = 12;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SegmentIndexes {
    pub(crate) segment_id: Uuid,
    pub(crate) start_offset: Offset,
    /// Size of the `.log` object.
    pub(crate) log_bytes: u64,
    /// Ascending in all fields. The first entry is for the first batch.
    pub(crate) entries: Vec<IndexEntry>,
    /// Aborted transactions, in the order of their markers.
    pub(crate) aborted: Vec<AbortedTxn>,
    pub(crate) leader_epochs: Vec<EpochStart>,
    pub(crate) producer_snapshot: Bytes,
}

/// The index entry of one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct IndexEntry {
    /// The batch's base offset minus the segment's start offset.
    pub(crate) relative_offset: u32,
    /// The batch's position in the `.log` object.
    pub(crate) position: u32,
    /// The largest timestamp of the batches before it; −1 for the first.
    pub(crate) timestamp_before: i64,
}

impl SegmentIndexes {
    /// Returns the position of a batch at or before the one that holds `offset`.
    pub(crate) fn position_of(&self, offset: Offset) -> u64 {
        let relative = offset.0.saturating_sub(self.start_offset.0);
        let behind = self.entries.partition_point(|it| i64::from(it.relative_offset) <= relative);
        self.position_before(behind)
    }

    /// Returns the position of a batch at or before the first one with a timestamp of at least `timestamp`.
    pub(crate) fn position_of_timestamp(&self, timestamp: i64) -> u64 {
        let behind = self.entries.partition_point(|it| it.timestamp_before < timestamp);
        self.position_before(behind)
    }

    fn position_before(&self, behind: usize) -> u64 {
        self.entries.get(behind.saturating_sub(1)).map_or(0, |it| it.position.into())
    }

    /// Drops the parts that lookups do not need.
    pub(crate) fn for_lookup(self) -> Self {
        Self { leader_epochs: Vec::new(), producer_snapshot: Bytes::new(), ..self }
    }

    /// Returns the memory used, in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        size_of::<Self>()
            + self.entries.capacity() * size_of::<IndexEntry>()
            + self.aborted.capacity() * size_of::<AbortedTxn>()
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.encoded_bytes());
        out.extend(MAGIC);
        out.extend(VERSION.to_be_bytes());
        out.extend(self.segment_id.0);
        out.extend(self.start_offset.0.to_be_bytes());
        out.extend(self.log_bytes.to_be_bytes());
        let lens =
            [self.entries.len(), self.aborted.len(), self.leader_epochs.len(), self.producer_snapshot.len()];
        for len in lens {
            // Each length fits easily, since a segment has at most 2 GiB.
            out.extend(u32::try_from(len).unwrap_or(u32::MAX).to_be_bytes());
        }
        for entry in &self.entries {
            out.extend(entry.relative_offset.to_be_bytes());
            out.extend(entry.position.to_be_bytes());
            out.extend(entry.timestamp_before.to_be_bytes());
        }
        for it in &self.aborted {
            for number in [it.producer_id.0, it.first_offset.0, it.last_offset.0, it.last_stable_offset.0] {
                out.extend(number.to_be_bytes());
            }
        }
        for it in &self.leader_epochs {
            out.extend(it.epoch.0.to_be_bytes());
            out.extend(it.start_offset.0.to_be_bytes());
        }
        out.extend(&self.producer_snapshot);
        out.extend(crc32c::crc32c(&out).to_be_bytes());
        out
    }

    fn encoded_bytes(&self) -> usize {
        HEADER_BYTES
            + self.entries.len() * ENTRY_BYTES
            + self.aborted.len() * ABORTED_BYTES
            + self.leader_epochs.len() * EPOCH_BYTES
            + self.producer_snapshot.len()
            + CRC_BYTES
    }

    /// Decodes the output of [`SegmentIndexes::encode`].
    ///
    /// # Errors
    /// A description of the defect in the bytes.
    pub(crate) fn decode(bytes: &Bytes) -> Result<Self, String> {
        let (content, crc) = bytes.split_last_chunk().ok_or("the object is too short")?;
        let (stored, found) = (u32::from_be_bytes(*crc), crc32c::crc32c(content));
        if stored != found {
            return Err(format!("checksum mismatch: computed {found:#010x}, stored {stored:#010x}"));
        }
        let mut input = Input(content);
        if input.take()? != MAGIC {
            return Err("not an Ottla index object".into());
        }
        let version = u16::from_be_bytes(input.take()?);
        if version != VERSION {
            return Err(format!("unsupported format version {version}, expected {VERSION}"));
        }
        let segment_id = Uuid(input.take()?);
        let (start_offset, log_bytes) = (Offset(input.i64()?), u64::from_be_bytes(input.take()?));
        let [entries, aborted, epochs, snapshot] = [input.len()?, input.len()?, input.len()?, input.len()?];
        let mut read = Self { segment_id, start_offset, log_bytes, ..Self::default() };
        for _ in 0..entries {
            read.entries.push(IndexEntry {
                relative_offset: u32::from_be_bytes(input.take()?),
                position: u32::from_be_bytes(input.take()?),
                timestamp_before: input.i64()?,
            });
        }
        for _ in 0..aborted {
            read.aborted.push(AbortedTxn {
                producer_id: ProducerId(input.i64()?),
                first_offset: Offset(input.i64()?),
                last_offset: Offset(input.i64()?),
                last_stable_offset: Offset(input.i64()?),
            });
        }
        for _ in 0..epochs {
            let epoch = LeaderEpoch(i32::from_be_bytes(input.take()?));
            read.leader_epochs.push(EpochStart { epoch, start_offset: Offset(input.i64()?) });
        }
        if input.0.len() != snapshot {
            return Err(format!("the producer snapshot has {} bytes, expected {snapshot}", input.0.len()));
        }
        read.producer_snapshot = bytes.slice(content.len() - snapshot..content.len());
        Ok(read)
    }
}

struct Input<'a>(&'a [u8]);

impl Input<'_> {
    fn take<const N: usize>(&mut self) -> Result<[u8; N], String> {
        let (taken, rest) = self.0.split_first_chunk().ok_or("the object is truncated")?;
        self.0 = rest;
        Ok(*taken)
    }

    fn i64(&mut self) -> Result<i64, String> {
        self.take().map(i64::from_be_bytes)
    }

    fn len(&mut self) -> Result<usize, String> {
        usize::try_from(u32::from_be_bytes(self.take()?)).map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn indexes() -> SegmentIndexes {
        let entry = |relative_offset, position, timestamp_before| IndexEntry {
            relative_offset,
            position,
            timestamp_before,
        };
        SegmentIndexes {
            segment_id: Uuid([7; 16]),
            start_offset: Offset(100),
            log_bytes: 300_000,
            entries: vec![entry(0, 0, -1), entry(10, 70_000, 1_000), entry(25, 140_000, 1_000)],
            aborted: vec![AbortedTxn {
                producer_id: ProducerId(3),
                first_offset: Offset(101),
                last_offset: Offset(110),
                last_stable_offset: Offset(111),
            }],
            leader_epochs: vec![EpochStart { epoch: LeaderEpoch(2), start_offset: Offset(50) }],
            producer_snapshot: Bytes::from_static(b"snapshot"),
        }
    }

    #[test]
    fn indexes_round_trip() {
        let bytes = indexes().encode();
        assert_eq!(bytes.len(), indexes().encoded_bytes());
        assert_eq!(SegmentIndexes::decode(&bytes.into()), Ok(indexes()));
    }

    #[test]
    fn any_changed_or_missing_byte_is_detected() {
        let bytes = indexes().encode();
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 0x10;
            assert!(SegmentIndexes::decode(&changed.into()).is_err(), "byte {at}");
            assert!(SegmentIndexes::decode(&Bytes::copy_from_slice(&bytes[..at])).is_err(), "{at} bytes");
        }
    }

    #[test]
    fn invalid_lengths_are_rejected_despite_a_valid_checksum() {
        let mut bytes = indexes().encode();
        bytes[38..42].copy_from_slice(&u32::MAX.to_be_bytes());
        let end = bytes.len() - CRC_BYTES;
        let crc = crc32c::crc32c(&bytes[..end]);
        bytes[end..].copy_from_slice(&crc.to_be_bytes());
        assert_eq!(SegmentIndexes::decode(&bytes.into()), Err("the object is truncated".into()));
    }

    #[test]
    fn lookup_returns_a_batch_at_or_before_the_target() {
        let indexes = indexes();
        let positions =
            [99, 100, 109, 110, 124, 125, 9_999].map(|offset| indexes.position_of(Offset(offset)));
        assert_eq!(positions, [0, 0, 0, 70_000, 70_000, 140_000, 140_000]);
        let positions = [-1, 0, 1_000, 1_001].map(|timestamp| indexes.position_of_timestamp(timestamp));
        assert_eq!(positions, [0, 0, 0, 140_000]);
    }
}
