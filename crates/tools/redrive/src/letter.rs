//! Takes a dead letter apart.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use client::Record;
use client::producer::NewRecord;
use diagnosis::jobs::FailureCause;

const PREFIX: &[u8] = b"__dlq.errors.";
/// The broker adds these after the job's own headers. The job may be a letter itself.
const FIELDS: usize = 6;
/// Precedes those headers if the leader has listed the job as failed.
const TOPIC_ID: &[u8] = b"__dlq.ottla.topic.id";

pub(crate) struct Letter<'a> {
    record: &'a Record,
    /// The number of the job's own headers.
    own_headers: usize,
    pub(crate) group: &'a str,
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    /// The id of the job's topic, if the job was listed as failed.
    pub(crate) topic_id: Option<&'a [u8]>,
}

impl<'a> Letter<'a> {
    /// Returns `None` if the record is no dead letter.
    pub(crate) fn parse(record: &'a Record) -> Option<Self> {
        let added = record.headers.iter().rev().take(FIELDS).take_while(|(name, _)| name.starts_with(PREFIX));
        let field = |field: &str| {
            let (_, value) = added.clone().find(|(name, _)| name[PREFIX.len()..] == *field.as_bytes())?;
            str::from_utf8(value.as_deref()?).ok()
        };
        let others = &record.headers[..record.headers.len() - added.clone().count()];
        let topic_id = others.last().filter(|(name, _)| name == TOPIC_ID).and_then(|(_, id)| id.as_deref());
        Some(Self {
            record,
            own_headers: others.len() - usize::from(topic_id.is_some()),
            topic_id,
            group: field("group")?,
            topic: field("topic")?,
            partition: field("partition")?.parse().ok()?,
            offset: field("offset")?.parse().ok()?,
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

/// Gives a failed job the headers that its letter would have, except for the delivery count.
pub(crate) fn add_headers(job: &mut Record, group: &str, cause: FailureCause) {
    let message = match cause {
        FailureCause::Rejected => "Offset rejected by client.",
        FailureCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        FailureCause::Expired => "Record exceeded the maximum age.",
        FailureCause::Mixed => "Offset is among failed records, and may have been finished.",
    };
    let headers = [
        ("__dlq.errors.topic", job.topic.to_string()),
        ("__dlq.errors.partition", job.partition.to_string()),
        ("__dlq.errors.offset", job.offset.to_string()),
        ("__dlq.errors.group", group.to_owned()),
        ("__dlq.errors.message", message.to_owned()),
    ];
    job.headers.extend(headers.map(|(name, value)| (name.into(), Some(value.into()))));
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
