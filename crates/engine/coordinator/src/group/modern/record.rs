//! Record helpers shared by consumer, share and streams groups.

use std::sync::Arc;

use protocol::{Message, Str};

use crate::record_codec::encode;
use crate::shard::CoordinatorRecord;

const KEY_VERSION: i16 = 0;
const VALUE_VERSION: i16 = 0;

/// Encodes a record. A `value` of `None` makes a tombstone.
pub(in crate::group) fn record<K: Message, V: Message>(
    kind: i16,
    key: &K,
    value: Option<V>,
) -> CoordinatorRecord {
    let value = value.map(|value| encode(VALUE_VERSION, &value, VALUE_VERSION));
    CoordinatorRecord { key: encode(kind, key, KEY_VERSION), value }
}

/// Converts a record's string to the form that groups store.
pub(in crate::group) fn shared(text: &Str) -> Arc<str> {
    Arc::from(&**text)
}

/// Converts a stored string to the form that records use.
pub(in crate::group) fn text(text: &Arc<str>) -> Str {
    Str::from(&**text)
}
