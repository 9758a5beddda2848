//! Keeps a broker that has failed in Metadata responses for a few seconds, without its leaderships.
//!
//! If its group's coordinator leaves the metadata before librdkafka has looked for another one, `send_offsets_to_transaction` waits for
//! ever. Kafka lists a killed broker until its session expires, whereas Ottla fences it within a fraction of a second.

use std::collections::BTreeMap;

use metadata::MetadataImage;
use model::BrokerId;
use parking_lot::Mutex;
use timebase::Monotonic;

/// librdkafka asks for the coordinator again after about a second without a connection.
const NOTICE_MS: i64 = 3_500;

/// The brokers that were running and not shutting down, each with the time at which it was fenced since.
#[derive(Debug, Default)]
pub(crate) struct FailedBrokers(Mutex<BTreeMap<BrokerId, Option<Monotonic>>>);

impl FailedBrokers {
    pub(crate) fn update(&self, image: &MetadataImage, now: Monotonic) {
        let mut known = self.0.lock();
        let brokers = image.brokers().filter(|broker| !broker.in_controlled_shutdown).filter_map(|broker| {
            let fenced_at = if broker.fenced { known.get(&broker.id)?.or(Some(now)) } else { None };
            Some((broker.id, fenced_at))
        });
        *known = brokers.collect();
    }

    pub(crate) fn recent(&self, now: Monotonic) -> Vec<BrokerId> {
        let known = self.0.lock();
        known
            .iter()
            .filter(|(_, at)| at.is_some_and(|at| now.ms_since(at) < NOTICE_MS))
            .map(|(id, _)| *id)
            .collect()
    }
}
