//! Delegation tokens (KIP-48): their owners and lifetimes. A token's HMAC is never stored.

use std::sync::Arc;

use model::Millis;
use protocol::records::metadata::delegation_token_record::DelegationTokenRecord;
use protocol::{Str, UnknownTags, tags};
use security::Principal;
use security::principal::NoPrincipal;

/// A delegation token. Its id is the key under which the image stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegationToken {
    /// The principal as which the token authenticates, with the groups that it had when it last created or renewed the token itself.
    pub owner: Principal,
    /// The principal that requested the token: the owner, or one authorized to create tokens for others.
    pub requester: Principal,
    /// Principals other than the owner that may renew or expire the token.
    pub renewers: Vec<Principal>,
    pub issue_timestamp: Millis,
    /// The time beyond which the token cannot be renewed.
    pub max_timestamp: Millis,
    pub expiry_timestamp: Millis,
}

impl DelegationToken {
    #[must_use]
    pub fn is_expired(&self, now: Millis) -> bool {
        self.max_timestamp.min(self.expiry_timestamp) < now
    }

    /// Returns whether the principal may describe the token without needing an ACL.
    #[must_use]
    pub fn concerns(&self, principal: &Principal) -> bool {
        self.requester == *principal || self.may_be_renewed_by(principal)
    }

    #[must_use]
    pub fn may_be_renewed_by(&self, principal: &Principal) -> bool {
        self.owner == *principal || self.renewers.contains(principal)
    }

    /// Returns the SCRAM users whose deletion ends the token: the requester, who received its secret, and the owner. A requester
    /// who authenticated in another way is not the SCRAM user of that name.
    pub fn scram_users(&self) -> impl Iterator<Item = &Arc<str>> {
        let requester = Some(&self.requester).filter(|it| it.scram_authenticated != Some(false));
        let owner = Some(&self.owner).filter(|owner| **owner != self.requester);
        requester.into_iter().chain(owner).filter(|it| *it.kind == *Principal::USER).map(|it| &it.name)
    }

    pub(crate) fn from_record(record: &DelegationTokenRecord) -> Result<Self, NoPrincipal> {
        let groups = record.unknown_tags.read(tags::GROUPS);
        Ok(Self {
            owner: record
                .owner
                .parse::<Principal>()?
                .with_encoded_groups(groups.as_deref())
                .ok_or(NoPrincipal)?,
            requester: Principal {
                scram_authenticated: record.unknown_tags.read(tags::SCRAM_AUTHENTICATED),
                ..record.requester.parse()?
            },
            renewers: record.renewers.iter().map(|renewer| renewer.parse()).collect::<Result<_, _>>()?,
            issue_timestamp: Millis(record.issue_timestamp),
            max_timestamp: Millis(record.max_timestamp),
            expiry_timestamp: Millis(record.expiration_timestamp),
        })
    }

    #[must_use]
    pub fn record(&self, id: &str) -> DelegationTokenRecord {
        let text = |principal: &Principal| Str::from(principal.to_string());
        let groups = self.owner.encode_groups();
        let mut unknown_tags = groups.map_or_default(|groups| UnknownTags::of(tags::GROUPS, &groups));
        if let Some(is_scram) = self.requester.scram_authenticated {
            unknown_tags.set(tags::SCRAM_AUTHENTICATED, &is_scram);
        }
        DelegationTokenRecord {
            owner: text(&self.owner),
            requester: text(&self.requester),
            renewers: self.renewers.iter().map(text).collect(),
            issue_timestamp: self.issue_timestamp.0,
            max_timestamp: self.max_timestamp.0,
            expiration_timestamp: self.expiry_timestamp.0,
            token_id: id.into(),
            unknown_tags,
        }
    }
}
