//! The most frequent keys of a topic, estimated from a bounded sample of its newest records.
//!
//! Each partition contributes in proportion to its recent records. An equal number from each would understate the very
//! key that makes one partition busy.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::BuildHasher as _;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::{ClientError, Record};
use model::{Compression, clamp};
use record_codec::Part;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::skew::{Load, RECENT_MINUTES, loads};
use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::reading::{Cursor, FetchPosition, TopicDecoder, connect_payload, fetch, row};
use crate::text::shown;
use crate::topology::Topology;
use crate::user::User;

const RECORDS_MAX: i64 = 10_000;
/// The bytes that are shared out among the partitions. Each may exceed its part by one fetch.
const BYTES_MAX: f64 = 32e6;
const FETCH_BYTES_MAX: usize = 1 << 20;
const PARTITIONS_MAX: usize = 100;
const TIME_MAX: Duration = Duration::from_secs(5);
/// Longer keys are kept and shown shortened.
const KEY_BYTES_MAX: usize = 256;
const KEYS_SHOWN: usize = 10;

/// One partition's part of the sample.
#[derive(Debug, PartialEq)]
struct Quota {
    partition: i32,
    offsets: std::ops::Range<i64>,
    /// The partition's fraction of the records that the sample stands for.
    share: f64,
}

/// The records of one key in one partition.
#[derive(Debug)]
struct Tally {
    /// A record with only the shortened key, and the header that may name its schema.
    example: Record,
    key_bytes: usize,
    /// The payload of a key in Kafka Connect's envelope, unless it is too long.
    payload: Option<Bytes>,
    records: u32,
}

/// One partition's tallies, by the hash of the whole key.
#[derive(Debug, Default)]
struct Tallies(HashMap<u64, Tally>);

pub(crate) async fn page(user: &Arc<User>, name: &str) -> Result<Page, Failure> {
    let (user, name) = (Arc::clone(user), Arc::<str>::from(name));
    compute::drive(Box::pin(async move { sample(&user, &name).await })).await?
}

async fn sample(user: &User, name: &Arc<str>) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let topology = Topology::of(user, name).await?;
    let loads = loads(user, &topology, name, &mut missing).await;
    let is_recent = loads.iter().any(|load| load.recent_records > 0);
    let (deadline, hasher) = (Instant::now() + TIME_MAX, std::hash::RandomState::new());
    let reader = Reader { user, topology: &topology, name, hasher };
    let (mut summary, mut partitions) = (Summary::default(), 0);
    for quota in quotas(&loads, is_recent) {
        let mut tallies = Tallies::default();
        let read = timeout_at(deadline, reader.read(&quota, &mut tallies, &mut missing)).await;
        partitions += usize::from(!tallies.0.is_empty());
        summary.add(tallies, quota.share);
        match read {
            Ok(Ok(())) => {}
            Ok(Err(error)) if error.code() == Some(model::ErrorCode::TopicAuthorizationFailed) => {
                return Err(Failure::about(name, error));
            }
            Ok(Err(error)) => missing.add(format!("{name}-{}", quota.partition), Failure::from(error)),
            Err(_) => {
                missing.add("the rest of the sample", format!("not read within {} s", TIME_MAX.as_secs()));
                break;
            }
        }
    }
    let (decoder, mut keys) = (TopicDecoder::new(&user.cluster, name), Vec::new());
    let body = json!({
        "sampled_records": summary.records,
        "sampled_partitions": partitions,
        "recent_minutes": is_recent.then_some(RECENT_MINUTES),
    });
    for hot in summary.hottest() {
        let mut key = row(&decoder.decode((hot.tally.example, Compression::None)).await)["key"].take();
        if hot.tally.key_bytes > KEY_BYTES_MAX {
            key["bytes"] = hot.tally.key_bytes.into();
        }
        if let Some(payload) = &hot.tally.payload {
            key["payload"] = shown(Some(payload), KEY_BYTES_MAX);
        }
        keys.push(json!({ "key": key, "records": hot.tally.records, "share": hot.share, "partitions": hot.partitions }));
    }
    let mut page = Page::new(body, user.ottla_command("sql").argument(&sql(name, is_recent)), missing);
    page.body["keys"] = Value::from(keys);
    Ok(page)
}

/// Returns the query that counts exactly what the sample estimates. A topic's name has no character that needs escaping.
fn sql(name: &str, is_recent: bool) -> String {
    let recent = format!(" where _time > now() - interval '{RECENT_MINUTES} minutes'");
    let recent = if is_recent { recent.as_str() } else { "" };
    format!("select _key, count(*) from \"{name}\"{recent} group by 1 order by 2 desc limit {KEYS_SHOWN}")
}

/// Shares out the sample among the busiest partitions: by their recent records, or else by all their records.
fn quotas(loads: &[Load], is_recent: bool) -> Vec<Quota> {
    let weight = |load: &Load| if is_recent { load.recent_records } else { load.records };
    let total: f64 = loads.iter().map(|load| weight(load) as f64).sum();
    let mut busiest: Vec<&Load> = loads.iter().filter(|load| weight(load) > 0).collect();
    busiest.sort_by_key(|load| Reverse(weight(load)));
    let quotas = busiest.into_iter().take(PARTITIONS_MAX).map(|load| {
        let share = weight(load) as f64 / total;
        let records = ((share * RECORDS_MAX as f64).ceil() as i64).min(weight(load));
        Quota { partition: load.partition, offsets: load.end - records..load.end, share }
    });
    quotas.collect()
}

struct Reader<'a> {
    user: &'a User,
    topology: &'a Topology,
    name: &'a Arc<str>,
    hasher: std::hash::RandomState,
}

impl Reader<'_> {
    async fn read(
        &self,
        quota: &Quota,
        tallies: &mut Tallies,
        missing: &mut Missing,
    ) -> Result<(), ClientError> {
        let Some(leader) = self.topology.leader(self.name, quota.partition) else { return Ok(()) };
        let topic = self.name.to_string();
        let mut position = FetchPosition { topic, partition: quota.partition, offset: quota.offsets.start };
        let mut bytes_left = (quota.share * BYTES_MAX).ceil() as usize;
        while position.offset < quota.offsets.end && bytes_left > 0 {
            let bytes_max = clamp::count_i32(bytes_left.min(FETCH_BYTES_MAX));
            let data =
                fetch(&self.user.cluster, leader, self.topology.id(self.name), &position, 0, bytes_max)
                    .await?;
            let mut cursor =
                Cursor::new(self.name, data, position.offset..quota.offsets.end, self.user.allowance());
            bytes_left = bytes_left.saturating_sub(cursor.bytes_left());
            while let Some(next) = cursor.next().await {
                match next {
                    Ok((record, _)) => tallies.add(self.hasher.hash_one(&record.key), record),
                    Err(unreadable) => missing.add(unreadable.what, unreadable.why),
                }
            }
            // The rest belongs to an open transaction.
            if cursor.position() <= position.offset {
                break;
            }
            position.offset = cursor.position();
        }
        Ok(())
    }
}

impl Tallies {
    fn add(&mut self, hash: u64, record: Record) {
        let tally = self.0.entry(hash).or_insert_with(|| {
            // Copies, because a slice would keep its whole batch in memory.
            let copy = |bytes: &Bytes| Bytes::copy_from_slice(&bytes[..bytes.len().min(KEY_BYTES_MAX)]);
            let schema = record.headers.iter().rfind(|(name, _)| **name == *Part::Key.header().as_bytes());
            let headers =
                schema.map(|(name, value)| (copy(name), value.as_ref().map(copy))).into_iter().collect();
            let (key, key_bytes) = (record.key.as_ref().map(copy), record.key.as_ref().map_or(0, Bytes::len));
            let payload = record.key.as_deref().and_then(connect_payload);
            let payload = payload.filter(|it| it.len() <= KEY_BYTES_MAX).map(Bytes::copy_from_slice);
            Tally { example: Record { key, value: None, headers, ..record }, key_bytes, payload, records: 0 }
        });
        tally.records += 1;
    }
}

/// The keys of all partitions, by their hash.
#[derive(Debug, Default)]
struct Summary {
    records: u32,
    keys: HashMap<u64, Key>,
}

#[derive(Debug)]
struct Key {
    tally: Tally,
    /// The estimated fraction of the topic's records.
    share: f64,
    partitions: Vec<i32>,
}

impl Summary {
    /// Adds a partition that has `share` of the topic's records, however many of them were read.
    fn add(&mut self, tallies: Tallies, share: f64) {
        let read: u32 = tallies.0.values().map(|tally| tally.records).sum();
        self.records += read;
        for (hash, tally) in tallies.0 {
            let (records, partition) = (tally.records, tally.example.partition);
            let new = || Key { tally: Tally { records: 0, ..tally }, share: 0.0, partitions: Vec::new() };
            let key = self.keys.entry(hash).or_insert_with(new);
            key.tally.records += records;
            key.share += share * f64::from(records) / f64::from(read);
            key.partitions.push(partition);
        }
    }

    fn hottest(self) -> Vec<Key> {
        let mut keys: Vec<Key> = self.keys.into_values().collect();
        keys.sort_by(|a, b| {
            b.share.total_cmp(&a.share).then_with(|| a.tally.example.key.cmp(&b.tally.example.key))
        });
        keys.truncate(KEYS_SHOWN);
        keys
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sample_is_shared_out_by_recent_traffic_and_is_bounded() {
        let load =
            |partition, recent_records| Load { partition, end: 900_000, records: 900_000, recent_records };
        let quota =
            |partition, records: i64, share| Quota { partition, offsets: 900_000 - records..900_000, share };
        let loads = [load(0, 25_000), load(1, 0), load(2, 75_000)];
        assert_eq!(quotas(&loads, true), [quota(2, 7500, 0.75), quota(0, 2500, 0.25)]);
        assert_eq!(quotas(&[load(0, 3)], true), [quota(0, 3, 1.0)]);
        assert_eq!(quotas(&[load(0, 0)], false), [quota(0, RECORDS_MAX, 1.0)]);
        let many: Vec<Load> = (0..5000).map(|partition| load(partition, 9)).collect();
        assert_eq!(quotas(&many, true).len(), PARTITIONS_MAX);
    }
}
