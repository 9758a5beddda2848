//! Takes a dead letter apart.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use client::producer::NewRecord;
use client::schema_registry::RegistryError;
use client::{ClientError, Record};
use query::{Decoded, Filter};
use record_codec::{Decoder, Part, Reason, Undecoded};

const PREFIX: &[u8] = b"__dlq.errors.";
/// The broker adds these after the job's own headers. The job may be a letter itself.
const FIELDS: usize = 6;
const DECODED_BYTES_MAX: usize = 16 << 20;

pub(crate) struct Letter<'a> {
    record: &'a Record,
    /// The number of the job's own headers.
    own_headers: usize,
    pub(crate) group: &'a str,
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    offset: &'a str,
}

impl<'a> Letter<'a> {
    /// Returns `None` if the record is no dead letter.
    pub(crate) fn parse(record: &'a Record) -> Option<Self> {
        let added = record.headers.iter().rev().take(FIELDS).take_while(|(name, _)| name.starts_with(PREFIX));
        let field = |field: &str| {
            let (_, value) = added.clone().find(|(name, _)| name[PREFIX.len()..] == *field.as_bytes())?;
            str::from_utf8(value.as_deref()?).ok()
        };
        Some(Self {
            record,
            own_headers: record.headers.len() - added.clone().count(),
            group: field("group")?,
            topic: field("topic")?,
            partition: field("partition")?.parse().ok()?,
            offset: field("offset")?,
        })
    }

    pub(crate) fn has_copy(&self) -> bool {
        self.record.key.is_some() || self.record.value.is_some() || self.own_headers > 0
    }

    /// Returns a hash that is equal for two letters about the same job. The contents tell apart the jobs of a recreated topic.
    pub(crate) fn fingerprint(&self) -> u64 {
        let contents = (&self.record.key, &self.record.value, &self.record.headers[..self.own_headers]);
        let job = (self.topic, self.partition, self.offset, contents);
        BuildHasherDefault::<DefaultHasher>::new().hash_one(job)
    }

    /// The job gets the current time, so that its age starts again.
    pub(crate) fn into_job(self, has_partition: bool) -> NewRecord {
        let headers = self.record.headers[..self.own_headers].iter();
        NewRecord {
            topic: self.topic.into(),
            partition: has_partition.then_some(self.partition),
            key: self.record.key.clone(),
            value: self.record.value.clone(),
            headers: headers
                .map(|(name, value)| (String::from_utf8_lossy(name).into_owned(), value.clone()))
                .collect(),
            timestamp: None,
        }
    }
}

/// Evaluates the filter on the letter as `ottla consume` shows it.
pub(crate) async fn matches(
    letter: &Record,
    filter: &Filter,
    decoder: &mut Decoder,
) -> Result<bool, ClientError> {
    let (mut record, mut parts) = (letter.clone(), [None, None]);
    for part in Part::ALL {
        let encoded = match decoder.find(letter, part).await {
            // The letter might match if it could be decoded, or no longer match.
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
    let too_costly = || {
        ClientError::Invalid(format!("the filter takes too long for the letter at offset {}", letter.offset))
    };
    filter.is_true_within_limits(Decoded { record: &record, key, value }).ok_or_else(too_costly)
}

#[cfg(test)]
mod tests {
    use model::batch::TimestampType;

    use super::*;

    fn fingerprint(id: &'static str, delivery_count: &'static str) -> u64 {
        let headers = [
            ("id", id),
            ("__dlq.errors.topic", "orders"),
            ("__dlq.errors.partition", "0"),
            ("__dlq.errors.offset", "0"),
            ("__dlq.errors.group", "packers"),
            ("__dlq.errors.delivery.count", delivery_count),
        ];
        let record = Record {
            topic: "dlq.orders".into(),
            partition: 0,
            offset: 0,
            timestamp: 0,
            timestamp_type: TimestampType::CreateTime,
            leader_epoch: 0,
            key: None,
            value: Some("run".into()),
            headers: headers.into_iter().map(|(name, value)| (name.into(), Some(value.into()))).collect(),
        };
        Letter::parse(&record).unwrap().fingerprint()
    }

    #[test]
    fn jobs_that_differ_only_in_a_header_are_no_duplicates() {
        assert_ne!(fingerprint("a", "1"), fingerprint("b", "1"));
        assert_eq!(fingerprint("a", "1"), fingerprint("a", "2"));
    }
}
