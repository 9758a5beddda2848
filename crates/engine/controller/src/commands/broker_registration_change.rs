//! Builds the record that fences or unfences a registered broker, or starts its controlled shutdown.

use metadata::MetadataRecord;
use model::{BrokerEpoch, BrokerId};
use protocol::records::metadata::broker_registration_change_record::BrokerRegistrationChangeRecord;

/// The record's fields `fenced` and `in_controlled_shutdown`.
pub(super) type Change = (i8, i8);
pub(super) const FENCE: Change = (1, 0);
pub(super) const UNFENCE: Change = (-1, 0);
pub(super) const CONTROLLED_SHUTDOWN: Change = (0, 1);

pub(super) fn change(
    (id, epoch): (BrokerId, BrokerEpoch),
    (fenced, in_controlled_shutdown): Change,
) -> MetadataRecord {
    let record = BrokerRegistrationChangeRecord {
        broker_id: id.0,
        broker_epoch: epoch.0,
        fenced,
        in_controlled_shutdown,
        ..BrokerRegistrationChangeRecord::default()
    };
    record.into()
}
