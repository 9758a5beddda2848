//! Adds partitions to a topic, which changes the partition that most keys map to.

use std::sync::Arc;

use client::admin::topics;
use client::partitioning::{KeySample, Partitioner};
use client::text::{count, plural};
use client::{ClientError, Cluster, Topic};
use model::clamp;

use crate::effect;
use crate::logs::{self, Ranges};
use crate::readers::Readers;
use crate::retention::Retention;
use crate::{Plan, Reader};

#[derive(Debug)]
pub struct Growth {
    pub plan: Plan,
    /// The share of all keys that map to another partition afterwards, rounded down.
    pub moved_percent: i64,
    pub sampled_keys: usize,
    /// The sampled keys that move. Without a known partitioner, all are listed.
    pub moved_keys: Vec<MovedKey>,
    pub readers: Vec<Reader>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovedKey {
    pub key: Vec<u8>,
    /// The partition in which the key was found.
    pub from: i32,
    /// `None` if the existing keys do not reveal the partitioner.
    pub to: Option<i32>,
}

/// Plans the growth to `total` partitions. Fails if the controller would not accept it.
pub async fn plan(cluster: &Arc<Cluster>, topic: &Topic, total: i32) -> Result<Growth, ClientError> {
    let name = &*topic.name;
    grow(cluster, name, total, true).await?;
    let from = clamp::count_i32(topic.partitions.len());
    let mut plan = Plan::new(format!("grow topic {name} from {from} to {total} partitions"));
    let readers = Readers::read(cluster, &mut plan).await.of(name, &Ranges::new());
    if !readers.is_empty() {
        plan.warn("Consumers with auto.offset.reset=latest miss the records that reach a new partition before they discover it.");
    }
    let mut growth = Growth {
        plan,
        moved_percent: moved_percent(from, total),
        sampled_keys: 0,
        moved_keys: Vec::new(),
        readers,
    };
    cluster.forget_topic(name);
    match Box::pin(KeySample::read(cluster, name)).await {
        Ok(sample) if sample.is_empty() => return Ok(growth),
        Ok(sample) => growth.add_keys(name, &sample, total),
        Err(error) => growth.plan.destroys(format!(
            "If topic {name} has keys, about {} % of them move to another partition, which breaks their order ({error}).",
            growth.moved_percent
        )),
    }
    if Retention::of_topic(cluster, name).await.is_ok_and(|retention| retention.compacts) {
        growth.plan.destroys(
            "The topic is compacted. The old value of a key that moves stays in its old partition, where no new value or tombstone replaces it.",
        );
    }
    Ok(growth)
}

/// Adds the partitions, and waits until the brokers list them.
pub async fn apply(cluster: &Cluster, topic: &str, total: i32) -> Result<(), ClientError> {
    grow(cluster, topic, total, false).await?;
    let is_grown =
        || async { Ok(clamp::count_i32(logs::topic(cluster, topic).await?.partitions.len()) >= total) };
    effect::confirm("the topic has the new partitions", is_grown).await
}

async fn grow(cluster: &Cluster, topic: &str, total: i32, validate_only: bool) -> Result<(), ClientError> {
    let answers =
        topics::add_partitions(cluster, &[(topic.to_owned(), total, Vec::new())], validate_only).await?;
    answers.into_iter().try_for_each(|(_, added)| added)
}

impl Growth {
    fn add_keys(&mut self, topic: &str, sample: &KeySample, total: i32) {
        let placement = sample.clone().explain().ok().filter(|placement| placement.has_evidence());
        let partitioner: Option<Partitioner> = placement.map(|placement| placement.partitioner);
        let moved = |(key, from): (&[u8], i32)| MovedKey {
            key: key.to_vec(),
            from,
            to: partitioner.map(|it| it.partition(key, total)),
        };
        self.moved_keys = sample.keys().map(moved).collect();
        self.sampled_keys = self.moved_keys.len();
        self.moved_keys.retain(|key| key.to != Some(key.from));
        let evidence = match partitioner {
            Some(partitioner) => format!(
                "With the partitioner that placed them, {partitioner}, that applies to {} of {}.",
                count(self.moved_keys.len() as u64),
                plural(self.sampled_keys, "sampled key")
            ),
            None => "Its keys do not show which partitioner its producers use.".to_owned(),
        };
        self.plan.destroys(format!(
            "Topic {topic} has keys. About {} % of all keys will be written to another partition, so their new records can be read \
             before their old ones, and partitions cannot be removed again. {evidence}",
            self.moved_percent
        ));
    }
}

/// Returns the share of all keys that a partitioner of the form `hash % count` moves, rounded down.
///
/// A key stays if `hash % lcm(from, to) < from`, which holds for `gcd(from, to) / to` of the hashes.
fn moved_percent(from: i32, to: i32) -> i64 {
    let mut gcd = to;
    let mut rest = from;
    while rest != 0 {
        (gcd, rest) = (rest, gcd % rest);
    }
    i64::from(to - gcd) * 100 / i64::from(to.max(1))
}

#[test]
fn the_share_of_moved_keys_matches_a_count_over_all_hashes() {
    for (from, to) in [(1, 2), (3, 6), (3, 4), (4, 6), (12, 30), (7, 100)] {
        let moved = (0..from * to).filter(|hash| hash % from != hash % to).count();
        assert_eq!(moved_percent(from, to), moved as i64 * 100 / i64::from(from * to), "{from} to {to}");
    }
}
