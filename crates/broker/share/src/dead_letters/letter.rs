//! Builds dead letters, whose headers say where the record came from and why it was dead-lettered.

use bytes::Bytes;
use coordinator::share_partition::{ArchiveCause, DeadLetter};
use model::{BatchBuilder, Millis, Offset, TopicPartition, Uuid};

use super::source::{Content, Contents};

/// Largest size of a record apart from its key, its value, and its header names and values.
const RECORD_OVERHEAD: usize = 64;

/// Dead letters for records of one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Letters<'a> {
    pub group_id: &'a str,
    pub source: &'a TopicPartition,
    /// The id of the source topic, if the records are among the stored failed jobs. A redrive writes other letters to the topic again.
    pub listed_in: Option<Uuid>,
    pub dead_letter: &'a DeadLetter,
}

impl Letters<'_> {
    /// Builds a batch of as many letters from `next` on as fit into `bytes_max`, and returns it with the
    /// offset after the last record covered. A record too large for a batch of its own gets a letter with
    /// headers only.
    pub(super) fn batch(
        &self,
        next: Offset,
        contents: &Contents,
        bytes_max: usize,
        now: Millis,
    ) -> (Bytes, Offset) {
        let last = self.dead_letter.last_offset.min(contents.last_offset).max(next);
        let (nothing, mut builder) = (Content::default(), BatchBuilder::new());
        let mut offset = next;
        while offset <= last {
            let headers = self.headers(offset);
            let headers: Vec<(&str, Option<&[u8]>)> =
                headers.iter().map(|(name, value)| (*name, Some(value.as_bytes()))).collect();
            let headers_size: usize =
                headers.iter().map(|(name, value)| name.len() + value.map_or(0, <[u8]>::len)).sum();
            let size = |content: &Content| RECORD_OVERHEAD + headers_size + content.size;
            let mut content = contents.records.get(&offset).unwrap_or(&nothing);
            if builder.size_bytes() + size(content) > bytes_max {
                if !builder.is_empty() {
                    break;
                }
                content = &nothing;
            }
            // Ours come last, because clients take the last header of a name.
            let original = content.headers.iter().map(|(name, value)| (name.as_str(), value.as_deref()));
            let headers: Vec<_> = original.chain(headers).collect();
            builder.push(now.0, content.key.as_deref(), content.value.as_deref(), &headers);
            offset = Offset(offset.0 + 1);
        }
        (builder.build(), offset)
    }

    fn headers(&self, offset: Offset) -> Vec<(&'static str, String)> {
        let reason = match self.dead_letter.cause {
            ArchiveCause::Rejected => "Offset rejected by client.",
            ArchiveCause::DeliveryCountExceeded => "Offset delivery count exceeded the threshold.",
            ArchiveCause::Expired => "Record exceeded the maximum age.",
        };
        let listed_in = self.listed_in.map(|topic_id| ("__dlq.ottla.topic.id", topic_id.to_string()));
        let kafka_headers = [
            ("__dlq.errors.topic", self.source.topic.to_string()),
            ("__dlq.errors.partition", self.source.partition.to_string()),
            ("__dlq.errors.offset", offset.0.to_string()),
            ("__dlq.errors.group", self.group_id.to_owned()),
            ("__dlq.errors.delivery.count", self.dead_letter.delivery_count.to_string()),
            ("__dlq.errors.message", reason.to_owned()),
        ];
        listed_in.into_iter().chain(kafka_headers).collect()
    }
}

#[cfg(test)]
mod tests {
    use model::{BATCH_HEADER_LEN, Batches, Records};

    use super::*;

    /// Returns `offset=value length` for each letter, and the next offset.
    fn written(bytes_max: usize, contents: &Contents) -> (String, i64) {
        let source = TopicPartition { topic: "orders".into(), partition: 3 };
        let dead_letter = DeadLetter {
            first_offset: Offset(5),
            last_offset: Offset(8),
            delivery_count: 2,
            cause: ArchiveCause::Rejected,
        };
        let about = Letters { group_id: "g", source: &source, listed_in: None, dead_letter: &dead_letter };
        let (batch, end) = about.batch(Offset(5), contents, bytes_max, Millis(1));
        assert!(batch.len() <= bytes_max);
        let (header, _) = Batches::new(&batch).next().unwrap().unwrap();
        let mut letters = Vec::new();
        for record in Records::new(&batch[BATCH_HEADER_LEN..], header.records_count) {
            let record = record.unwrap();
            let text = |bytes| std::str::from_utf8(bytes).unwrap();
            let headers: Vec<(&str, &str)> =
                record.headers.map(|(name, value)| (text(name), text(value.unwrap()))).collect();
            let expected = [
                ("__dlq.errors.topic", "orders"),
                ("__dlq.errors.partition", "3"),
                ("__dlq.errors.offset", headers[2].1),
                ("__dlq.errors.group", "g"),
                ("__dlq.errors.delivery.count", "2"),
                ("__dlq.errors.message", "Offset rejected by client."),
            ];
            assert_eq!(headers, expected);
            letters.push(format!("{}={}", headers[2].1, record.value.map_or(0, <[u8]>::len)));
        }
        (letters.join(" "), end.0)
    }

    #[test]
    fn each_offset_gets_a_letter_with_its_available_contents() {
        let content =
            |len| Content { key: None, value: Some(vec![b'x'; len]), headers: Vec::new(), size: len };
        let records = [(Offset(6), content(100)), (Offset(8), content(2_000))].into();
        let contents = Contents { records, last_offset: Offset(8) };
        assert_eq!(written(10_000, &contents), ("5=0 6=100 7=0 8=2000".to_owned(), 9));
        assert_eq!(written(1_200, &contents), ("5=0 6=100 7=0".to_owned(), 8));
        let scanned = Contents { last_offset: Offset(6), ..contents };
        assert_eq!(written(10_000, &scanned), ("5=0 6=100".to_owned(), 7));
        let too_large = Contents { records: [(Offset(5), content(2_000))].into(), last_offset: Offset(5) };
        assert_eq!(written(1_200, &too_large), ("5=0".to_owned(), 6));
    }
}
