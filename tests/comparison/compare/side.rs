//! The values in a request that differ between brokers and between runs.
//!
//! A case builds each request twice: with the broker's values to send it, and with placeholders to identify it
//! in the recording.

use std::collections::BTreeMap;

use model::Uuid;
use protocol::Str;
use tests::recorded::digest;

/// The values that requests are built from: either the broker's, or placeholders.
#[derive(Default)]
pub(super) struct Side {
    is_placeholder: bool,
    log_dir: String,
    topic_ids: BTreeMap<String, Uuid>,
    member_ids: BTreeMap<String, Str>,
}

/// A number in a request, such as a producer ID or a member epoch.
#[derive(Clone, Copy)]
pub(super) struct Number<T> {
    actual: T,
    placeholder: T,
}

impl<T: Copy + From<i8>> Number<T> {
    /// A number that the broker or the clock chose.
    pub(super) fn varying(actual: T) -> Self {
        Self { actual, placeholder: T::from(i8::MAX) }
    }

    /// A number that the case chose.
    pub(super) fn fixed(value: T) -> Self {
        Self { actual: value, placeholder: value }
    }
}

impl Side {
    pub(super) fn of_broker(log_dir: String) -> Self {
        Self { log_dir, ..Self::default() }
    }

    pub(super) fn of_placeholders() -> Self {
        Self { is_placeholder: true, log_dir: "/log-dir".to_owned(), ..Self::default() }
    }

    pub(super) fn learn_topic(&mut self, name: &str, id: Uuid) {
        let placeholder = u128::from_str_radix(&digest(name.as_bytes()), 16).expect("a hexadecimal number");
        let id = if self.is_placeholder { Uuid::from_u128(placeholder) } else { id };
        self.topic_ids.insert(name.to_owned(), id);
    }

    pub(super) fn learn_member(&mut self, name: &str, id: &Str) {
        let id = if self.is_placeholder { format!("id of {name}").into() } else { id.clone() };
        self.member_ids.insert(name.to_owned(), id);
    }

    /// Returns the ID of a topic that a case created, or zero if there is none.
    pub(super) fn topic_id(&self, name: &str) -> Uuid {
        self.topic_ids.get(name).copied().unwrap_or(Uuid::ZERO)
    }

    /// Returns the ID of a member that joined, or `name` itself if none did.
    pub(super) fn member_id(&self, name: &str) -> Str {
        self.member_ids.get(name).cloned().unwrap_or_else(|| name.into())
    }

    /// Returns this side's value of `number`.
    pub(super) fn pick<T>(&self, number: Number<T>) -> T {
        if self.is_placeholder { number.placeholder } else { number.actual }
    }

    /// Returns the broker's log directory.
    pub(super) fn log_dir(&self) -> String {
        self.log_dir.clone()
    }
}
