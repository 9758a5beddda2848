//! The hash functions with which Kafka's clients assign keys to partitions.

use std::fmt;
use std::str::FromStr;

use model::murmur2;

/// A client's rule for the partition of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Partitioner {
    /// The default of the Java client, franz-go, KafkaJS, kafka-python and aiokafka.
    #[default]
    Murmur2,
    /// The default of librdkafka, and of the clients that are built on it.
    Crc32,
    /// sarama's default, and kafka-go's `Hash`: the absolute value of the signed hash.
    Fnv1a,
    /// `ReferenceHash` of sarama and kafka-go: the hash without its sign bit.
    Fnv1aReference,
}

impl Partitioner {
    /// In order of preference, for keys that several of them explain.
    pub const ALL: [Self; 4] = [Self::Murmur2, Self::Crc32, Self::Fnv1a, Self::Fnv1aReference];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Murmur2 => "murmur2",
            Self::Crc32 => "crc32",
            Self::Fnv1a => "fnv1a",
            Self::Fnv1aReference => "fnv1a-reference",
        }
    }

    /// Returns the partition of `key` in a topic with `count` partitions.
    #[must_use]
    pub fn partition(self, key: &[u8], count: i32) -> i32 {
        partition_of_hash(self.hash(key), count)
    }

    /// Returns the number whose remainder is the partition.
    #[must_use]
    pub fn hash(self, key: &[u8]) -> u32 {
        match self {
            Self::Murmur2 => (murmur2(key) & i32::MAX).unsigned_abs(),
            Self::Crc32 => crc32fast::hash(key),
            Self::Fnv1a => fnv1a(key).unsigned_abs(),
            Self::Fnv1aReference => (fnv1a(key) & i32::MAX).unsigned_abs(),
        }
    }
}

pub(super) fn partition_of_hash(hash: u32, count: i32) -> i32 {
    (hash % count.max(1).unsigned_abs()).cast_signed()
}

fn fnv1a(data: &[u8]) -> i32 {
    let mix = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    data.iter().fold(0x811c_9dc5, mix).cast_signed()
}

impl fmt::Display for Partitioner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Partitioner {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let known = Self::ALL.into_iter().find(|known| known.name() == name);
        known.ok_or_else(|| format!("expected one of {}", Self::ALL.map(Self::name).join(", ")))
    }
}

#[test]
fn partitions_match_those_of_the_clients() {
    // Among 1,000 partitions, from sarama's and kafka-go's partitioners, which agree.
    for (key, partitions) in [
        ("a", [524, 907, 76, 572]),
        ("21", [340, 532, 452, 196]),
        ("foobar", [166, 69, 576, 72]),
        ("customer-7", [111, 520, 585, 585]),
        ("Jürgen Müller", [810, 592, 679, 969]),
        ("a-little-bit-longer-string", [819, 890, 313, 313]),
    ] {
        assert_eq!(Partitioner::ALL.map(|it| it.partition(key.as_bytes(), 1000)), partitions, "{key}");
    }
}
