//! Records a producer's traffic and refused batches in the table of clients.

use diagnosis::clients::{Occurrence, Reason, Resource};
use model::batch::{BatchHeader, TimestampType};
use model::{ErrorCode, Millis};
use protocol::messages::produce::PartitionProduceResponse;

use super::appender::Appender;

impl Appender<'_> {
    pub(super) fn note_appended(&self, header: &BatchHeader, bytes: usize, now: Millis) {
        let Some(client) = self.context.origin.client() else { return };
        client.wrote(&self.topic.name, bytes);
        let timestamp = header.max_timestamp;
        if self.retention_ms >= 0 && (0..now.0 - self.retention_ms).contains(&timestamp) {
            let config = self.topic.config();
            if config.cleanup_policy.delete && config.message_timestamp_type == TimestampType::CreateTime {
                let detail = format_args!("retention.ms={}", self.retention_ms);
                client.note(
                    Occurrence::new(Reason::ExpiredTimestamp, Resource::Topic(&self.topic.name), &detail)
                        .with_amount(timestamp),
                );
            }
        }
    }

    /// Records an error that the batch of `bytes` caused, and that a retry would meet again.
    pub(super) fn note_refused(&self, response: &PartitionProduceResponse, bytes: usize) {
        let code = ErrorCode::from_code(response.error_code);
        let of_record =
            response.record_errors.first().and_then(|error| error.batch_index_error_message.as_deref());
        let message = of_record.or(response.error_message.as_deref()).unwrap_or(code.name());
        let (reason, detail) = match code {
            ErrorCode::MessageTooLarge => (
                Reason::BatchTooLarge,
                format!("max.message.bytes={}", self.topic.config().max_message_bytes),
            ),
            ErrorCode::RecordListTooLarge => {
                (Reason::BatchTooLarge, format!("segment.bytes={}", self.topic.config().segment_bytes))
            }
            ErrorCode::InvalidTimestamp => (Reason::InvalidTimestamp, message.to_owned()),
            ErrorCode::InvalidRecord | ErrorCode::CorruptMessage | ErrorCode::UnsupportedCompressionType => {
                (Reason::InvalidRecord, message.to_owned())
            }
            _ => return,
        };
        self.context.note_trouble(
            Occurrence::new(reason, Resource::Topic(&self.topic.name), &detail).with_amount(bytes),
        );
    }
}
