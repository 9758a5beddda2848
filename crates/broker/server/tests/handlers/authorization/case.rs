//! A request that exercises entries of the permission table.

use std::ops::RangeInclusive;

use model::ErrorCode;
use protocol::{ApiKey, Request};

use super::secured::{Access, Listener};
use crate::client::{Client, errors};

type Exchange<'a> = Box<dyn Fn(&mut Client, i16) -> Answer + 'a>;
type Preparation = fn(&mut Client);

/// The parts of a response that depend on authorization.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) errors: Vec<ErrorCode>,
    /// Whether the response has the data that a filtering case looks for.
    pub(super) is_shown: bool,
}

pub(super) struct Case<'a> {
    pub(super) api: ApiKey,
    /// The permissions without which the request is denied, in the order in which they are checked.
    pub(super) needs: Vec<Access>,
    /// Whether a denial omits data instead of causing an error.
    pub(super) is_filtered: bool,
    /// Sends the request in a version.
    pub(super) exchange: Exchange<'a>,
    pub(super) versions: RangeInclusive<i16>,
    /// `None` for every listener that serves the API.
    pub(super) listener: Option<Listener>,
    /// Permissions that the user must never have for `needs` to matter.
    pub(super) withheld: Vec<Access>,
    /// The resource that is denied.
    pub(super) resource_name: &'static str,
    /// The error of a denial, if it is not that of the resource type.
    pub(super) error: Option<ErrorCode>,
    /// Whether the request may fail for another reason once it is authorized.
    pub(super) may_fail: bool,
    /// Whether the authorized part of a denied request changes a group.
    pub(super) changes_group: bool,
    /// Run by `admin` before each attempt that should succeed.
    pub(super) prepare: Preparation,
}

impl<'a> Case<'a> {
    /// Describes a request that gets an error without any one of `needs`. `request` builds it for a version.
    pub(super) fn new<Q: Request>(needs: &[Access], request: impl Fn(i16) -> Q + 'a) -> Self {
        Self::custom::<Q>(needs, move |client, version| Answer {
            errors: errors(&client.send_in(&request(version), version)),
            is_shown: false,
        })
    }

    /// Describes a request whose response omits something without any one of `needs`.
    pub(super) fn filtered<Q: Request>(
        needs: &[Access],
        request: impl Fn(i16) -> Q + 'a,
        is_shown: impl Fn(&Q::Response) -> bool + 'a,
    ) -> Self {
        let case = Self::custom::<Q>(needs, move |client, version| {
            let response = client.send_in(&request(version), version);
            Answer { errors: errors(&response), is_shown: is_shown(&response) }
        });
        Self { is_filtered: true, ..case }
    }

    /// Describes an exchange of several requests.
    pub(super) fn custom<Q: Request>(
        needs: &[Access],
        exchange: impl Fn(&mut Client, i16) -> Answer + 'a,
    ) -> Self {
        Self {
            api: ApiKey::from_code(Q::API_KEY).unwrap(),
            needs: needs.to_vec(),
            is_filtered: false,
            exchange: Box::new(exchange),
            versions: Q::LEGACY_VERSION_MIN..=Q::VERSION_MAX,
            listener: None,
            withheld: Vec::new(),
            resource_name: "*",
            error: None,
            may_fail: false,
            changes_group: false,
            prepare: |_| {},
        }
    }

    pub(super) fn since(self, version: i16) -> Self {
        Self { versions: version..=*self.versions.end(), ..self }
    }

    pub(super) fn until(self, version: i16) -> Self {
        Self { versions: *self.versions.start()..=version, ..self }
    }

    pub(super) fn on(self, listener: Listener) -> Self {
        Self { listener: Some(listener), ..self }
    }

    pub(super) fn withholding(self, withheld: &[Access]) -> Self {
        Self { withheld: withheld.to_vec(), ..self }
    }

    pub(super) fn may_fail(self) -> Self {
        Self { may_fail: true, ..self }
    }

    /// Returns the versions in which the case applies to the client's listener.
    pub(super) fn versions_on(&self, listener: Listener, client: &Client) -> Vec<i16> {
        let served = client.versions.get(&self.api.code());
        let served = served.filter(|_| self.listener.is_none_or(|only| only == listener));
        self.versions.clone().filter(|version| served.is_some_and(|it| it.contains(version))).collect()
    }
}
