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
}

impl AcknowledgeType {
    /// Returns `None` for an unknown id.
    #[must_use]
    pub fn from_id(id: i8) -> Option<Self> {
        [Self::Gap, Self::Accept, Self::Release, Self::Reject, Self::Renew]
            .into_iter()
            .find(|kind| *kind as i8 == id)
    }
}
