//! Cordons a broker's log directories, so that they get no new partitions (KIP-1066). Existing partitions
//! stay.

use metadata::MetadataImage;
use model::{BrokerEpoch, BrokerId, Uuid};
use protocol::records::metadata::broker_registration_change_record::BrokerRegistrationChangeRecord;

use crate::decision::Decision;

/// `cordoned` is the complete current list.
pub(crate) fn decide(
    image: &MetadataImage,
    (id, epoch): (BrokerId, BrokerEpoch),
    cordoned: &[Uuid],
) -> Decision<()> {
    let has_changed = image.broker(id).is_some_and(|broker| {
        broker.epoch == epoch && broker.cordoned_log_dirs.as_deref().unwrap_or_default() != cordoned
    });
    let record = has_changed.then(|| BrokerRegistrationChangeRecord {
        broker_id: id.0,
        broker_epoch: epoch.0,
        cordoned_log_dirs: Some(cordoned.to_vec()),
        ..BrokerRegistrationChangeRecord::default()
    });
    Decision { records: record.into_iter().map(Into::into).collect(), answer: () }
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;

    use super::*;

    #[test]
    fn a_cordon_is_recorded_once_and_lifted() {
        let (dir, broker) = (Uuid::from_u128(200), (BrokerId(1), BrokerEpoch(5)));
        let registered = RegisterBrokerRecord {
            broker_id: 1,
            broker_epoch: 5,
            log_dirs: vec![dir],
            ..RegisterBrokerRecord::default()
        };
        let mut image = MetadataImage::default();
        image.apply(&[registered.into()], Offset(1)).unwrap();
        let mut cordon = |dirs: &[Uuid], epoch| {
            let records = decide(&image, (broker.0, epoch), dirs).records;
            image.apply(&records, Offset(2)).unwrap();
            (records.len(), image.broker(broker.0).unwrap().is_fully_cordoned())
        };
        assert_eq!(cordon(&[], broker.1), (0, false), "as before");
        assert_eq!(cordon(&[dir], BrokerEpoch(4)), (0, false), "of an older registration");
        assert_eq!(cordon(&[dir], broker.1), (1, true));
        assert_eq!(cordon(&[dir], broker.1), (0, true));
        assert_eq!(cordon(&[], broker.1), (1, false));
    }
}
