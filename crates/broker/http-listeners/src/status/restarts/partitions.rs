//! What a broker's replicas mean for a restart. Pure, and one pass over the partitions.

use std::collections::BTreeSet;

use metadata::{MetadataImage, PartitionImage, TopicImage};
use model::BrokerId;

use super::verdict::{Message, Verdict};

/// Number of partitions that a message names.
const EXAMPLES_MAX: usize = 5;

/// The partitions with one problem.
#[derive(Default)]
struct Tally {
    count: usize,
    examples: Vec<String>,
}

impl Tally {
    fn add(&mut self, topic: &TopicImage, index: usize) {
        self.count += 1;
        if self.examples.len() < EXAMPLES_MAX {
            self.examples.push(format!("{}-{index}", topic.name));
        }
    }

    /// `problem` follows the number of partitions.
    fn message(self, problem: &str) -> Vec<Message> {
        let noun = match self.count {
            0 => return Vec::new(),
            1 => "partition",
            _ => "partitions",
        };
        let more = if self.count > self.examples.len() { ", …" } else { "" };
        vec![
            Message::new(format!("{} {noun} {problem}", self.count))
                .with_detail(self.examples.join(", ") + more),
        ]
    }
}

/// Requires every replica of the broker to be in its ISR, with two exceptions. A replica that a reassignment adds may need hours, and
/// its partition has full redundancy without it. A partition without a leader has nothing to catch up with, and its leader may be a
/// broker that starts only when this one is ready.
pub(super) fn caught_up(image: &MetadataImage, me: BrokerId) -> Verdict {
    let (mut behind, mut leaderless) = (Tally::default(), Tally::default());
    for topic in image.topics() {
        for (index, partition) in topic.partitions.iter().enumerate() {
            if !partition.replicas.contains(&me) || partition.adding.contains(&me) {
                continue;
            }
            if partition.leader.is_none() {
                leaderless.add(topic, index);
            } else if !partition.isr.contains(&me) {
                behind.add(topic, index);
            }
        }
    }
    Verdict {
        reasons: behind.message("with an out-of-sync replica on this broker"),
        warnings: leaderless.message("of this broker without a leader"),
    }
}

/// Returns the other brokers that are in an ISR together with this one.
pub(super) fn in_sync_peers(image: &MetadataImage, me: BrokerId) -> BTreeSet<BrokerId> {
    let shared = image.topics().flat_map(|topic| &topic.partitions).filter(|it| it.isr.contains(&me));
    let mut peers = BTreeSet::new();
    peers.extend(shared.flat_map(|partition| partition.isr.iter().copied()).filter(|id| *id != me));
    peers
}

/// Requires every partition that counts on the broker to keep its minimum ISR. One that has too few other replicas for that needs
/// all of them in sync, which is the most that waiting can achieve. Replicas on the brokers in `cut_off` do not count.
/// `min_isr` returns a topic's `min.insync.replicas`.
pub(super) fn safe_to_stop(
    image: &MetadataImage,
    me: BrokerId,
    cut_off: &BTreeSet<BrokerId>,
    min_isr: impl Fn(&TopicImage) -> metadata::MinIsr,
) -> Verdict {
    let (mut endangered, mut unavoidable) = (Tally::default(), Tally::default());
    let is_active = |id: &&BrokerId| {
        !cut_off.contains(*id) && image.broker(**id).is_some_and(|broker| broker.is_active())
    };
    for topic in image.topics() {
        let mut configured = None;
        for (index, partition) in topic.partitions.iter().enumerate() {
            if partition.leader.is_none() || !partition.isr.contains(&me) {
                continue;
            }
            let minimum = partition.effective_min_isr(*configured.get_or_insert_with(|| min_isr(topic)));
            let remaining = partition.isr.iter().filter(|id| **id != me).filter(is_active).count();
            if remaining < minimum.min(other_replicas(partition, me)) {
                endangered.add(topic, index);
            } else if remaining < minimum {
                unavoidable.add(topic, index);
            }
        }
    }
    let mut reasons = endangered.message("would be below min.insync.replicas");
    if !reasons.is_empty() {
        reasons.extend(
            cut_off.iter().map(|id| {
                Message::new(format!("broker {id} does not respond, or cannot fetch from a leader"))
            }),
        );
    }
    Verdict {
        reasons,
        warnings: unavoidable.message("with too few replicas to stay available while this broker is down"),
    }
}

/// Counts the replicas on other brokers, without those that a reassignment is still copying.
fn other_replicas(partition: &PartitionImage, me: BrokerId) -> usize {
    let is_complete = |id: &&BrokerId| !partition.adding.contains(id) || partition.isr.contains(id);
    partition.replicas.iter().filter(|id| **id != me).filter(is_complete).count()
}

#[cfg(test)]
mod tests {
    use metadata::MetadataRecord;
    use model::{Offset, Uuid};
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    const ME: BrokerId = BrokerId(1);
    const STOPPING: i32 = 9;
    const PASSES: (usize, usize) = (0, 0);
    const WARNS: (usize, usize) = (0, 1);
    const FAILS: (usize, usize) = (1, 0);

    /// Returns a cluster whose `count` partitions are all alike, and led by their first ISR member.
    fn image(replicas: &[i32], isr: &[i32], adding: &[i32], count: i32) -> MetadataImage {
        let topic_id = Uuid([7; 16]);
        let broker = |broker_id| -> MetadataRecord {
            let in_controlled_shutdown = broker_id == STOPPING;
            RegisterBrokerRecord { broker_id, fenced: false, in_controlled_shutdown, ..Default::default() }
                .into()
        };
        let mut records: Vec<_> = (1..=STOPPING).map(broker).collect();
        records.push(TopicRecord { name: "orders".into(), topic_id, ..Default::default() }.into());
        for partition_id in 0..count {
            let partition = PartitionRecord {
                partition_id,
                topic_id,
                replicas: replicas.to_vec(),
                directories: vec![Uuid::UNASSIGNED_DIR; replicas.len()],
                isr: isr.to_vec(),
                adding_replicas: adding.to_vec(),
                leader: isr.first().copied().unwrap_or(-1),
                ..Default::default()
            };
            records.push(partition.into());
        }
        let mut image = MetadataImage::default();
        image.apply(&records, Offset(1)).unwrap();
        image
    }

    fn outcome(verdict: &Verdict) -> (usize, usize) {
        (verdict.reasons.len(), verdict.warnings.len())
    }

    #[test]
    fn broker_is_caught_up_unless_a_replica_could_be_in_sync_and_is_not() {
        let check = |replicas, isr, adding| outcome(&caught_up(&image(replicas, isr, adding, 1), ME));
        assert_eq!(check(&[1, 2, 3], &[2, 1], &[]), PASSES);
        assert_eq!(check(&[1, 2, 3], &[2, 3], &[]), FAILS);
        assert_eq!(check(&[2, 3], &[2], &[]), PASSES, "another broker lags");
        assert_eq!(check(&[2, 3, 1], &[2, 3], &[1]), PASSES, "a reassignment adds the replica");
        assert_eq!(check(&[1, 2], &[], &[]), WARNS, "there is no leader");
    }

    #[test]
    fn stopping_is_safe_if_the_minimum_isr_remains_or_never_could() {
        let check = |replicas, isr, adding, min_isr: usize| {
            outcome(&safe_to_stop(&image(replicas, isr, adding, 1), ME, &BTreeSet::new(), |_| {
                metadata::MinIsr::Fixed(min_isr)
            }))
        };
        assert_eq!(check(&[1, 2, 3], &[1, 2, 3], &[], 2), PASSES);
        assert_eq!(check(&[1, 2, 3], &[2, 1], &[], 2), FAILS);
        assert_eq!(check(&[1, 2, 3], &[2, 1], &[], 1), PASSES);
        assert_eq!(check(&[1, 2, 3], &[1], &[], 1), FAILS, "the last in-sync replica");
        assert_eq!(check(&[1, 2, 3], &[2], &[], 2), PASSES, "the partition does not count on this broker");
        assert_eq!(check(&[1, 2, STOPPING], &[1, 2, STOPPING], &[], 2), FAILS);
        assert_eq!(check(&[1], &[1], &[], 2), WARNS, "one replica");
        assert_eq!(check(&[1, 2], &[1], &[2], 1), WARNS, "one replica that is being moved");
        assert_eq!(check(&[2, 1, 3], &[2, 1], &[1, 3], 2), PASSES, "new replicas do not raise the minimum");
        assert_eq!(check(&[1, 2, 3], &[1, 2, 3], &[], 3), WARNS, "the minimum is the replica count");
        assert_eq!(check(&[1, 2, 3], &[1, 2], &[], 3), FAILS, "and another replica lags");
        assert_eq!(check(&[1, 2, 3, 4], &[1, 2], &[4], 2), FAILS, "a reassignment is no excuse");
    }

    #[test]
    fn replica_that_is_cut_off_does_not_count_although_it_is_in_the_isr() {
        let image = image(&[1, 2, 3, 4], &[1, 2, 3], &[], 1);
        assert_eq!(in_sync_peers(&image, ME), BTreeSet::from([BrokerId(2), BrokerId(3)]));
        let cut_off = BTreeSet::from([BrokerId(3)]);
        assert_eq!(outcome(&safe_to_stop(&image, ME, &cut_off, |_| metadata::MinIsr::Fixed(1))), PASSES);
        assert_eq!(outcome(&safe_to_stop(&image, ME, &cut_off, |_| metadata::MinIsr::Fixed(2))), (2, 0));
    }

    #[test]
    fn partitions_are_named_only_on_request_and_only_the_first() {
        let verdict = caught_up(&image(&[1, 2], &[2], &[], 7), ME);
        let text = "7 partitions with an out-of-sync replica on this broker";
        assert_eq!(verdict.render(false).0, [text]);
        assert_eq!(
            verdict.render(true).0,
            [format!("{text}: orders-0, orders-1, orders-2, orders-3, orders-4, …")]
        );
    }
}
