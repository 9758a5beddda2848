//! Evaluates a filter on a job or a letter as `ottla consume` shows it.

use std::sync::Arc;

use client::schema_registry::RegistryError;
use client::{ClientError, Cluster, Record, SchemaRegistry};
use query::{Decoded, Filter};
use record_codec::{Decoder, Mode, Part, Reason, Undecoded};

const DECODED_BYTES_MAX: usize = 16 << 20;

pub(crate) struct Matcher<'a> {
    filter: &'a Filter,
    decoder: Decoder,
}

impl<'a> Matcher<'a> {
    pub(crate) fn new(cluster: &Arc<Cluster>, filter: &'a Filter) -> Self {
        Self { filter, decoder: Decoder::new(SchemaRegistry::of_cluster(Arc::clone(cluster)), Mode::Detect) }
    }

    pub(crate) async fn matches(&mut self, stored: &Record) -> Result<bool, ClientError> {
        let mut record = stored.clone();
        let mut parts = [None, None];
        for part in Part::ALL {
            let encoded = match self.decoder.find(stored, part).await {
                // The job might match if it could be decoded, or no longer match.
                Err(Undecoded { id, reason: Reason::Unavailable(error), .. })
                    if !matches!(error, RegistryError::Absent(_)) =>
                {
                    return Err(ClientError::Invalid(format!(
                        "failed to read schema {id} for the filter: {error}"
                    )));
                }
                found => found.ok().flatten(),
            };
            if let Some(json) = encoded.as_ref().and_then(|encoded| encoded.decode(DECODED_BYTES_MAX).ok()) {
                *(if part == Part::Key { &mut record.key } else { &mut record.value }) = Some(json.text);
                parts[part as usize] = encoded;
            }
        }
        let [key, value] = parts.each_ref().map(|encoded| encoded.as_ref()?.typed());
        let Record { topic, partition, offset, .. } = stored;
        let too_costly =
            || ClientError::Invalid(format!("the filter takes too long for {topic}-{partition}@{offset}"));
        self.filter.is_true_within_limits(Decoded { record: &record, key, value }).ok_or_else(too_costly)
    }
}
