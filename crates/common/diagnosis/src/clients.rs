//! A broker's recent clients, and its report about them.

mod entry;
mod fetches;
mod table;

use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use entry::Occurrence;
pub use fetches::{Fetched, Fetches, Repeats, Skip};
pub use table::{ClientTable, Connection};

/// The Diagnostics section, whose body is a list of [`Client`]. With a topic's name, it has only the clients of that topic.
pub const SECTION: &str = "clients";
/// How long a client without connections, and most troubles, are remembered.
pub const RECENT_S: u32 = 600;
/// The length of the intervals in which rates are counted.
pub const INTERVAL_S: u32 = 20;

/// The key of a client. Processes on one host that share a user and a client id count as one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Identity {
    pub address: IpAddr,
    pub client_id: String,
    /// After a failed authentication, the name that the client claimed. Empty if it is unknown.
    pub user: String,
}

impl Identity {
    /// Truncates long names.
    #[must_use]
    pub fn new(address: IpAddr, client_id: &str, user: &str) -> Self {
        Self {
            address: address.to_canonical(),
            client_id: truncate(client_id).into(),
            user: truncate(user).into(),
        }
    }

    /// Returns the address, the user, and the client id without a trailing number. Libraries number their instances, so `producer-1` and
    /// `producer-2` on one host are one application.
    #[must_use]
    pub fn application(&self) -> (IpAddr, &str, &str) {
        (self.address, &self.user, self.client_id.trim_end_matches(|c: char| c.is_ascii_digit()))
    }
}

/// Limits text that a client chose. Every topic name fits.
#[must_use]
pub fn truncate(text: &str) -> &str {
    &text[..text.floor_char_boundary(250)]
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Client {
    pub identity: Identity,
    /// Name and version. Empty if the client sent none.
    pub software: String,
    pub connections: u64,
    /// Seconds since it last opened a connection.
    pub connected_s_ago: Option<u32>,
    pub traffic: Traffic,
    /// The idempotent producers that it created in each of the last three complete intervals.
    pub new_producers: [u64; 3],
    pub throttled_ms_per_minute: u64,
    /// The latest transactional id that it has initialized. Empty if there is none.
    #[serde(default)]
    pub transactional_id: String,
    pub topics: Vec<TopicUse>,
    pub troubles: Vec<Trouble>,
}

/// Bytes of records per minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    pub written: u64,
    pub read: u64,
}

/// A client's use of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicUse {
    pub topic: String,
    pub traffic: Traffic,
    pub has_written: bool,
    /// Seconds since it last fetched records. `None` if it has fetched none.
    #[serde(rename = "advanced_s_ago")]
    pub read_s_ago: Option<u32>,
    /// Always false. Release 0.5 needs the field.
    #[serde(default)]
    pub has_unfetched: bool,
}

/// A request's name, such as `CreateTopics`, and the name of the error in its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Failure<S> {
    pub request: S,
    pub error: S,
}

/// A series of occurrences with one reason, resource and failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trouble {
    pub reason: Reason,
    pub resource: Resource<String>,
    /// The request and its error, for the reasons that cover many errors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure<String>>,
    pub count: u64,
    /// The largest amount of an occurrence. Its meaning depends on the reason.
    pub largest: u64,
    /// The detail of a recent occurrence.
    pub detail: String,
    pub first_s_ago: u32,
    pub last_s_ago: u32,
    /// Whether clients give up at the first occurrence, so that it may never be repeated.
    #[serde(default)]
    pub is_fatal: bool,
}

impl Trouble {
    /// Returns what the occurrences of one series have in common.
    #[must_use]
    pub fn key(&self) -> (Reason, &Resource<String>, Option<&Failure<String>>) {
        (self.reason, &self.resource, self.failure.as_ref())
    }

    /// Returns the seconds from the first occurrence to the last.
    #[must_use]
    pub fn duration_s(&self) -> u32 {
        self.first_s_ago.saturating_sub(self.last_s_ago)
    }

    /// Adds the occurrences that another broker has seen, or another client has had.
    pub fn merge(&mut self, other: &Self) {
        if other.last_s_ago < self.last_s_ago {
            self.detail.clone_from(&other.detail);
            self.last_s_ago = other.last_s_ago;
        }
        self.count += other.count;
        self.is_fatal |= other.is_fatal;
        self.largest = self.largest.max(other.largest);
        self.first_s_ago = self.first_s_ago.max(other.first_s_ago);
    }

    /// Returns whether the trouble is likely to recur. One that came every second has ended after a quiet minute; one that came every
    /// two minutes, after six.
    #[must_use]
    pub fn is_ongoing(&self) -> bool {
        recurs(self.count, self.first_s_ago, self.last_s_ago)
    }

    /// Returns whether an instance gets the error when a deployment replaces it.
    #[must_use]
    pub fn may_be_replacement(&self) -> bool {
        self.reason == Reason::Fenced
            || (self.reason == Reason::JoinRefused && self.detail.ends_with("_INSTANCE_ID"))
    }

    /// Returns a key that sorts first the error that best explains a departure: a fatal one, and then the latest.
    #[must_use]
    pub fn last_error_order(&self) -> (bool, u32) {
        (!self.is_fatal, self.last_s_ago)
    }
}

/// Returns whether an event that happened `count` times is likely to happen again. See [`Trouble::is_ongoing`].
pub(crate) fn recurs(count: u64, first_s_ago: u32, last_s_ago: u32) -> bool {
    let duration_s = u64::from(first_s_ago.saturating_sub(last_s_ago));
    let gap_s = duration_s.checked_div(count.saturating_sub(1));
    gap_s.is_none_or(|gap_s| u64::from(last_s_ago) <= (3 * gap_s).max(60))
}

/// The resource that a trouble concerns, with its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource<S> {
    Cluster,
    Topic(S),
    Group(S),
    TransactionalId(S),
}

impl<S: std::ops::Deref<Target = str>> Resource<S> {
    #[must_use]
    pub fn map<'a, T>(&'a self, convert: impl FnOnce(&'a str) -> T) -> Resource<T> {
        match self {
            Self::Cluster => Resource::Cluster,
            Self::Topic(name) => Resource::Topic(convert(name)),
            Self::Group(name) => Resource::Group(convert(name)),
            Self::TransactionalId(name) => Resource::TransactionalId(convert(name)),
        }
    }

    /// Returns the type as `ottla acl` spells it, and the name.
    #[must_use]
    pub fn parts(&self) -> (&'static str, &str) {
        match self {
            Self::Cluster => ("cluster", ""),
            Self::Topic(name) => ("topic", name),
            Self::Group(name) => ("group", name),
            Self::TransactionalId(name) => ("transactional-id", name),
        }
    }
}

/// Declares the reasons, each with its name in reports and metric labels.
macro_rules! reasons {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Reason {
            $($(#[$doc])* #[serde(rename = $name)] $variant,)*
            /// A reason of a newer release.
            #[serde(other, rename = "other")]
            Other,
        }

        impl Reason {
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                    Self::Other => "other",
                }
            }
        }
    };
}

reasons! {
    /// A fetch began below the log start offset. The amount is the number of offsets between the two.
    RecordsSkipped = "records_skipped",
    /// The amount is the batch's size in bytes, and the detail is the limit as `KEY=BYTES`.
    BatchTooLarge = "batch_too_large",
    InvalidTimestamp = "invalid_timestamp",
    InvalidRecord = "invalid_record",
    /// A batch was accepted whose timestamps are older than `retention.ms`. The amount is its timestamp.
    ExpiredTimestamp = "expired_timestamp",
    AuthenticationFailed = "authentication_failed",
    /// The detail names the operations of which the client needs one, separated by ` or `. It is empty if an ACL denies the request.
    Denied = "denied",
    UnsupportedVersion = "unsupported_version",
    /// The detail is the error's name.
    JoinRefused = "join_refused",
    Fenced = "fenced",
    /// A member left or was evicted, and its group rebalanced. The amount is the number of members before that.
    LeftGroup = "left_group",
    /// The amount is the throttle time in milliseconds, and the detail is the quota's key.
    Throttled = "throttled",
    /// The amount is the expiry of the client's certificate, in Unix seconds.
    CertificateExpiring = "certificate_expiring",
    TopicAutoCreated = "topic_auto_created",
    /// The broker refused or delayed a connection at a limit, which the detail names. Only the client's address is known.
    ConnectionRefused = "connection_refused",
    /// The broker closed a connection. The detail says why.
    Disconnected = "disconnected",
    /// A response had an error that no other reason covers. The detail is the broker's message, if it sent one.
    RequestFailed = "request_failed",
    /// Like `RequestFailed`, for an error that every client meets briefly during a failover or rebalance. It is reported only once it
    /// has lasted.
    RetriableError = "retriable_error",
}

impl Reason {
    /// Returns whether the client received an error.
    fn is_error(self) -> bool {
        !matches!(
            self,
            Self::ExpiredTimestamp
                | Self::LeftGroup
                | Self::Throttled
                | Self::CertificateExpiring
                | Self::TopicAutoCreated
                | Self::ConnectionRefused
        )
    }

    /// Returns how long the trouble is remembered. Some happen once, and still matter the next morning.
    fn retention_s(self) -> u32 {
        match self {
            Self::RecordsSkipped | Self::CertificateExpiring | Self::TopicAutoCreated => 86_400,
            _ => RECENT_S,
        }
    }
}

/// A topic's name, shared with the metadata.
type TopicName = Arc<str>;
