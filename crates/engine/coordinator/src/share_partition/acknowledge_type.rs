//! A worker's verdict on a record, numbered as on the wire.

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AcknowledgeType {
    /// There is no record at this offset.
    Gap = 0,
    Accept = 1,
    /// The record should be redelivered.
    Release = 2,
    /// The record can never be processed.
    Reject = 3,
    /// The member needs more time.
    Renew = 4,
    /// No worker has seen the record, so its delivery does not count. Only a receipt can say so.
    Cancel = 5,
}

impl AcknowledgeType {
    /// Like [`Self::from_id`], with the type that Kafka lacks.
    #[must_use]
    pub fn of_receipt(id: u8) -> Option<Self> {
        if id == Self::Cancel as u8 { Some(Self::Cancel) } else { Self::from_id(id.cast_signed()) }
    }

    /// Returns `None` for an id that Kafka does not know.
    #[must_use]
    pub fn from_id(id: i8) -> Option<Self> {
        [Self::Gap, Self::Accept, Self::Release, Self::Reject, Self::Renew]
            .into_iter()
            .find(|kind| *kind as i8 == id)
    }
}
