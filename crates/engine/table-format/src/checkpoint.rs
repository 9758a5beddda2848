//! Where a table ends in its topic. Each of Ottla's snapshots has this in its summary, and the table's properties have the last one, because
//! another engine may expire that snapshot.

use std::collections::BTreeMap;

const COMMIT: &str = "ottla.commit";
const SEQUENCE_NUMBER: &str = "ottla.sequence-number";
const TOPIC_ID: &str = "ottla.topic-id";
const OFFSETS: &str = "ottla.offsets";
const INVALID: &str = "ottla.invalid-records";
const LOST: &str = "ottla.lost-offsets";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checkpoint {
    /// The number of the [`Attempt`](crate::Attempt) that committed it.
    pub commit: u64,
    /// That of its snapshot.
    pub(crate) sequence_number: i64,
    pub topic_id: String,
    /// By partition.
    pub positions: Vec<Position>,
    pub invalid_records: u64,
    pub lost_offsets: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub next_offset: i64,
    /// Of the last batch that was read, or −1.
    pub leader_epoch: i32,
}

/// Where a record is in its topic.
#[derive(Clone, Copy, Debug)]
pub struct Origin {
    pub partition: i32,
    pub offset: i64,
    pub timestamp_ms: i64,
}

impl Position {
    /// The position in a partition of which nothing was read yet.
    pub const NONE: Self = Self::at(-1);

    #[must_use]
    pub const fn at(next_offset: i64) -> Self {
        Self { next_offset, leader_epoch: -1 }
    }
}

impl Checkpoint {
    /// Returns `None` if there is none, and `Some(None)` if it is damaged.
    pub(crate) fn read(properties: &BTreeMap<String, String>) -> Option<Option<Self>> {
        let position = |text: &str| {
            let (offset, epoch) = text.split_once(':')?;
            Some(Position { next_offset: offset.parse().ok()?, leader_epoch: epoch.parse().ok()? })
        };
        let read = || {
            Some(Self {
                commit: properties.get(COMMIT)?.parse().ok()?,
                sequence_number: properties.get(SEQUENCE_NUMBER)?.parse().ok()?,
                topic_id: properties.get(TOPIC_ID)?.clone(),
                positions: properties.get(OFFSETS)?.split(',').map(position).collect::<Option<_>>()?,
                invalid_records: properties.get(INVALID)?.parse().ok()?,
                lost_offsets: properties.get(LOST)?.parse().ok()?,
            })
        };
        [COMMIT, OFFSETS].iter().any(|key| properties.contains_key(*key)).then(read)
    }

    pub(crate) fn properties(&self) -> BTreeMap<String, String> {
        let offsets: Vec<String> =
            self.positions.iter().map(|it| format!("{}:{}", it.next_offset, it.leader_epoch)).collect();
        let properties = [
            (COMMIT, self.commit.to_string()),
            (SEQUENCE_NUMBER, self.sequence_number.to_string()),
            (TOPIC_ID, self.topic_id.clone()),
            (OFFSETS, offsets.join(",")),
            (INVALID, self.invalid_records.to_string()),
            (LOST, self.lost_offsets.to_string()),
        ];
        properties.map(|(key, value)| (key.to_owned(), value)).into()
    }
}
