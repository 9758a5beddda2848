//! Saves the records that a truncation would lose in the topic `TOPIC.unmirrored`.
//!
//! For example, the other cluster failed over at offset 100, and this log ends at 120. The records from 100 to 119 are saved. So are those of
//! a transaction that began at 90 and was committed at 110: the other cluster has its first records, but aborted them in the failover.
//!
//! Transactions that were aborted here too are left out. An attempt that is interrupted is repeated, so a record can be saved twice.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use client::copy::visit_records;
use config::keys::topic;
use controller::NewTopic;
use metadata::MetadataImage;
use model::{BatchBuilder, BatchHeader, Batches, Offset, ProducerId};
use network::file_work;

use crate::local_log::{self, headers};
use crate::running::{Led, Running};
use crate::settings::UNMIRRORED_SUFFIX;

const READ_BYTES: usize = 1 << 20;
const BATCH_BYTES: usize = 512 << 10;
const TOPIC_NAME_BYTES_MAX: usize = 249;
const PARTITION_HEADER: &str = "ottla.mirror.partition";
const OFFSET_HEADER: &str = "ottla.mirror.offset";

/// Decides which batches are saved. Pure.
#[derive(Debug, Default)]
struct Selection {
    common: i64,
    /// The first offset of each producer's transaction that is open at `common`.
    open: BTreeMap<ProducerId, i64>,
    /// The marker's offset, by producer and first offset.
    aborted: BTreeMap<(ProducerId, i64), i64>,
}

impl Selection {
    /// Takes the batches before `common` in order.
    fn note(&mut self, batch: &BatchHeader) {
        if batch.attributes.is_control() {
            self.open.remove(&batch.producer_id);
        } else if batch.attributes.is_transactional() {
            self.open.entry(batch.producer_id).or_insert(batch.base_offset.0);
        }
    }

    fn includes(&self, batch: &BatchHeader) -> bool {
        let (producer, offset) = (batch.producer_id, batch.base_offset.0);
        let is_after = batch.next_offset().0 > self.common;
        if batch.attributes.is_control() || !batch.attributes.is_transactional() {
            return is_after && !batch.attributes.is_control();
        }
        let last_aborted = self.aborted.range((producer, i64::MIN)..=(producer, offset)).next_back();
        let is_aborted = last_aborted.is_some_and(|(_, marker)| offset < *marker);
        !is_aborted && (is_after || self.open.get(&producer).is_some_and(|first| *first <= offset))
    }
}

#[derive(Default)]
pub(super) struct Surplus {
    /// The number of records.
    pub(super) saved: usize,
    /// Whether a transaction ends in it.
    pub(super) has_marker: bool,
}

/// Saves `surplus`, and the records from `open_since` on that belong to a transaction which is open at its start.
pub(super) async fn save(
    running: &Running,
    led: &Led,
    open_since: i64,
    surplus: Range<i64>,
) -> Result<Surplus, String> {
    if open_since >= surplus.end {
        return Ok(Surplus::default());
    }
    let (mut selection, mut next) = (Selection { common: surplus.start, ..Selection::default() }, open_since);
    while let Some(batches) = read(led, &mut next, surplus.start).await? {
        headers(&batches)
            .take_while(|batch| batch.next_offset().0 <= surplus.start)
            .for_each(|batch| selection.note(&batch));
    }
    let partition = Arc::clone(&led.partition);
    let aborted =
        file_work::run(move || partition.local_aborted_transactions(Offset(open_since), Offset(surplus.end)))
            .await;
    let (aborted, _) = aborted.map_err(|error| local_log::failed(&error))?;
    selection.aborted =
        aborted.iter().map(|it| ((it.producer_id, it.first_offset.0), it.last_offset.0)).collect();

    let (selection, index, mut saved) = (Arc::new(selection), led.index(), 0);
    let (name, mut has_marker) = (&led.partition.id().topic, false);
    next = open_since;
    while let Some(batches) = read(led, &mut next, surplus.end).await? {
        has_marker |=
            headers(&batches).any(|it| it.attributes.is_control() && it.base_offset.0 >= surplus.start);
        // One batch at a time, because each may be large once it is decompressed.
        let mut rest = batches;
        while !rest.is_empty() {
            let selection = Arc::clone(&selection);
            let memory = local_log::reserve_decoding(running, &[&rest]).await;
            let (converted, count, after) = file_work::run(move || convert(&rest, &selection, index)).await?;
            // Producers need that share, so it is not held while the write waits for other brokers.
            drop(memory);
            for batch in converted {
                let written =
                    running.host.writer.write(|image| Ok(unmirrored_topic(image, name)), |_| 0, &batch).await;
                written.map_err(|error| {
                    format!("failed to save records in {name}{UNMIRRORED_SUFFIX}: {error}")
                })?;
            }
            (saved, rest) = (saved + count, after);
        }
    }
    Ok(Surplus { saved, has_marker })
}

/// Reads the batches at `next` and advances it, unless it has reached `end`.
async fn read(led: &Led, next: &mut i64, end: i64) -> Result<Option<Bytes>, String> {
    if *next >= end {
        return Ok(None);
    }
    let batches = local_log::read(led, *next, READ_BYTES).await?;
    let last = headers(&batches).last();
    *next = last.map_or(end, |last| last.next_offset().0);
    Ok(last.map(|_| batches))
}

/// Converts leading batches to plain ones whose records name their origin. Returns them, the number of records, and the other batches.
fn convert(batches: &Bytes, selection: &Selection, index: i32) -> Result<(Vec<Bytes>, usize, Bytes), String> {
    let (mut converted, mut builder, mut count, mut position) = (Vec::new(), BatchBuilder::new(), 0, 0);
    let (partition, mut all) = (index.to_string(), Batches::new(batches));
    while converted.is_empty() {
        let Some(batch) = all.next() else {
            position = batches.len();
            break;
        };
        let (header, batch) = batch.map_err(|error| local_log::failed(&error))?;
        position += batch.len();
        if !selection.includes(&header) {
            continue;
        }
        visit_records(&header, batch, |offset, timestamp, record| {
            if record.key.is_some_and(schema_store::Record::is_id_gap) {
                return;
            }
            if !builder.is_empty() && builder.size_bytes() + record.body_len() > BATCH_BYTES {
                converted.push(std::mem::replace(&mut builder, BatchBuilder::new()).build());
            }
            let offset = offset.to_string();
            let own: Vec<_> =
                record.headers.map(|(name, value)| (String::from_utf8_lossy(name), value)).collect();
            let origin =
                [(PARTITION_HEADER, Some(partition.as_bytes())), (OFFSET_HEADER, Some(offset.as_bytes()))];
            let headers: Vec<_> = own.iter().map(|(name, value)| (&**name, *value)).chain(origin).collect();
            builder.push(timestamp, record.key, record.value, &headers);
            count += 1;
        })?;
    }
    converted.extend((!builder.is_empty()).then(|| builder.build()));
    Ok((converted, count, batches.slice(position..)))
}

/// Describes a topic that accepts any record of `original`, and keeps it durably until an operator deletes it.
fn unmirrored_topic(image: &MetadataImage, original: &str) -> NewTopic {
    let name: String = original.chars().take(TOPIC_NAME_BYTES_MAX - UNMIRRORED_SUFFIX.len()).collect();
    let replicas =
        image.topic(original).map_or(1, |topic| topic.replication_factor().min(i16::MAX as usize) as i16);
    let (unlimited, largest) = (i64::MAX.to_string(), (96 << 20).to_string());
    let settings = [
        (topic::CLEANUP_POLICY.name(), "delete"),
        (topic::RETENTION_MS.name(), "-1"),
        (topic::RETENTION_BYTES.name(), "-1"),
        (topic::FLUSH_MESSAGES.name(), "1"),
        (topic::MAX_MESSAGE_BYTES.name(), &largest),
        (topic::MESSAGE_TIMESTAMP_TYPE.name(), "CreateTime"),
        (topic::MESSAGE_TIMESTAMP_BEFORE_MAX_MS.name(), &unlimited),
        (topic::MESSAGE_TIMESTAMP_AFTER_MAX_MS.name(), &unlimited),
    ];
    NewTopic {
        partitions: 1,
        replication_factor: replicas,
        configs: settings.map(|(key, value)| (key.to_owned(), Some(value.to_owned()))).into(),
        ..NewTopic::with_defaults(format!("{name}{UNMIRRORED_SUFFIX}").into())
    }
    .with_derived_configs()
}

#[test]
fn open_transactions_are_saved_whole_and_aborted_ones_not_at_all() {
    use model::ProducerEpoch;

    // The offset, the producer of a transaction, and whether it is a marker.
    let log =
        [(0, Some(1), false), (1, Some(1), true), (2, Some(1), false), (3, Some(2), false), (4, None, false)];
    let surplus = [(5, Some(1), true), (6, Some(2), true), (7, None, false), (8, Some(2), false)];
    let header = |(offset, producer, is_marker): (i64, Option<i64>, bool)| {
        let mut builder = BatchBuilder::new().with_base_offset(Offset(offset));
        if let Some(id) = producer {
            builder = builder.with_producer(ProducerId(id), ProducerEpoch(0), 0).transactional();
        }
        builder.push(0, None, None, &[]);
        let header = BatchHeader::parse(&builder.build()).unwrap();
        BatchHeader { attributes: header.attributes.with_control(is_marker), ..header }
    };
    let mut selection =
        Selection { common: 5, aborted: [((ProducerId(2), 3), 6)].into(), ..Selection::default() };
    log.into_iter().for_each(|batch| selection.note(&header(batch)));
    let saved = log.into_iter().chain(surplus).filter(|batch| selection.includes(&header(*batch)));
    assert_eq!(saved.map(|(offset, ..)| offset).collect::<Vec<_>>(), [2, 7, 8]);
}
