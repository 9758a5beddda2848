//! Renews or expires a delegation token, and removes the tokens that have expired or whose user is deleted.

use std::sync::Arc;

use metadata::{DelegationToken, MetadataImage, MetadataRecord};
use model::{ApiError, ErrorCode, Millis};
use protocol::records::metadata::remove_delegation_token_record::RemoveDelegationTokenRecord;
use security::Principal;
use security::scram::ScramName;

use super::create_delegation_token::{TokenLifetimes, later};
use crate::decision::Decision;

/// Maximum number of tokens removed per command.
const REMOVED_MAX: usize = 1000;

/// A change to a token's expiry time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenChange {
    /// Renews for this many milliseconds from now, up to the configured limit. 0 or less means as long as a
    /// new token.
    Renew(i64),
    /// Expires this many milliseconds from now. A negative value removes the token.
    Expire(i64),
}

/// `id` is `None` if the requester's HMAC matches no token. The response is the token's new expiry time.
pub(crate) fn decide(
    image: &MetadataImage,
    id: Option<&Arc<str>>,
    requester: &Principal,
    change: TokenChange,
    lifetimes: TokenLifetimes,
    now: Millis,
) -> Decision<Result<Millis, ApiError>> {
    let refuse = |code: ErrorCode| Decision { records: Vec::new(), answer: Err(code.into()) };
    let found = id.and_then(|id| Some((id, image.delegation_token(id)?)));
    let Some((id, token)) = found else { return refuse(ErrorCode::DelegationTokenNotFound) };
    let (is_over, may) = (token.is_expired(now), token.may_be_renewed_by(requester));
    let lasts_ms = match change {
        // Kafka checks expiry and ownership in a different order for each kind of change.
        TokenChange::Renew(_) if is_over => return refuse(ErrorCode::DelegationTokenExpired),
        _ if !may => return refuse(ErrorCode::DelegationTokenOwnerMismatch),
        TokenChange::Expire(period_ms) if period_ms < 0 => {
            return Decision { records: vec![removal(id)], answer: Ok(now) };
        }
        TokenChange::Expire(_) if is_over => return refuse(ErrorCode::DelegationTokenExpired),
        TokenChange::Expire(period_ms) => period_ms,
        TokenChange::Renew(period_ms) => lifetimes.within(lifetimes.expiry_ms, period_ms),
    };
    let expiry_timestamp = token.max_timestamp.min(later(now, lasts_ms));
    // Both kinds of change can extend the token, so both give it the owner's current groups.
    let owner = if token.owner == *requester { requester } else { &token.owner }.clone();
    let changed = DelegationToken { owner, expiry_timestamp, ..token.clone() };
    Decision { records: vec![changed.record(id).into()], answer: Ok(expiry_timestamp) }
}

/// Removes expired tokens. The response is the number removed; more may remain.
pub(crate) fn remove_expired(image: &MetadataImage, now: Millis) -> Decision<usize> {
    let expired = image.delegation_tokens().filter(|(_, token)| token.is_expired(now));
    let records: Vec<_> = expired.take(REMOVED_MAX).map(|(id, _)| removal(id)).collect();
    Decision { answer: records.len(), records }
}

/// Returns the removals of the tokens of the users whose last SCRAM credential `records` remove. They must be committed together.
pub(crate) fn remove_of_deleted_users(
    image: &MetadataImage,
    records: &[MetadataRecord],
) -> Vec<MetadataRecord> {
    if !records.iter().any(|record| matches!(record, MetadataRecord::RemoveUserScramCredential(_))) {
        return Vec::new();
    }
    let revoked = image.clone().apply(records, image.offset()).map_or_default(|delta| delta.revoked);
    let is_deleted = |user: &Arc<str>| revoked.contains(&ScramName::User(Arc::clone(user)));
    let ended = image.delegation_tokens().filter(|(_, token)| token.scram_users().any(is_deleted));
    ended.map(|(id, _)| removal(id)).collect()
}

fn removal(id: &str) -> MetadataRecord {
    RemoveDelegationTokenRecord { token_id: id.into(), ..RemoveDelegationTokenRecord::default() }.into()
}

#[cfg(test)]
mod tests {
    use metadata::METADATA_VERSION;
    use model::Offset;
    use protocol::records::metadata::feature_level_record::FeatureLevelRecord;

    use super::*;
    use crate::commands::create_delegation_token::{self, NewDelegationToken};

    const LIFETIMES: TokenLifetimes = TokenLifetimes { max_ms: 1000, expiry_ms: 100 };

    fn image(level: i16) -> MetadataImage {
        let mut image = MetadataImage::default();
        let version = FeatureLevelRecord {
            name: METADATA_VERSION.into(),
            feature_level: level,
            ..FeatureLevelRecord::default()
        };
        image.apply(&[version.into()], Offset(0)).unwrap();
        image
    }

    /// Creates a token that alice owns, bob requested and carol may renew.
    fn create(image: &mut MetadataImage, max_lifetime_ms: i64) -> Result<(Arc<str>, i64, i64), ErrorCode> {
        let wanted = NewDelegationToken {
            owner: Principal::user("alice"),
            requester: Principal::user("bob"),
            renewers: vec![Principal::user("carol")],
            max_lifetime_ms,
        };
        let decision = create_delegation_token::decide(image, &wanted, LIFETIMES, Millis(10), || 1 << 90);
        image.apply(&decision.records, Offset(1)).unwrap();
        let created = decision.answer.map_err(|error| error.code);
        created.map(|(id, token)| (id, token.expiry_timestamp.0, token.max_timestamp.0))
    }

    fn change(image: &mut MetadataImage, who: &str, change: TokenChange, now: i64) -> Result<i64, ErrorCode> {
        let id = image.delegation_tokens().next().map(|(id, _)| Arc::clone(id));
        let decision = decide(image, id.as_ref(), &Principal::user(who), change, LIFETIMES, Millis(now));
        image.apply(&decision.records, Offset(2)).unwrap();
        decision.answer.map(|ends| ends.0).map_err(|error| error.code)
    }

    #[test]
    fn token_expires_unless_renewed() {
        let mut image = image(14);
        let (id, expires, max) = create(&mut image, -1).unwrap();
        assert_eq!((id.len(), expires, max), (22, 110, 1010));
        let (renew, expire) = (TokenChange::Renew, TokenChange::Expire);
        assert_eq!(change(&mut image, "alice", renew(-1), 50), Ok(150), "its owner");
        assert_eq!(change(&mut image, "carol", renew(20), 60), Ok(80), "a renewer, for less");
        assert_eq!(change(&mut image, "carol", renew(900), 60), Ok(160), "not for more");
        let mismatch = Err(ErrorCode::DelegationTokenOwnerMismatch);
        assert_eq!(change(&mut image, "bob", renew(-1), 60), mismatch, "not who has asked for it");
        assert_eq!(change(&mut image, "bob", expire(-1), 60), mismatch);
        assert_eq!(change(&mut image, "alice", expire(i64::MAX), 60), Ok(1010), "never beyond its end");
        assert_eq!(change(&mut image, "alice", expire(5), 60), Ok(65));
        assert_eq!(change(&mut image, "alice", renew(-1), 66), Err(ErrorCode::DelegationTokenExpired));
        assert_eq!(change(&mut image, "alice", expire(5), 66), Err(ErrorCode::DelegationTokenExpired));
        assert_eq!(change(&mut image, "carol", expire(-1), 66), Ok(66), "it can be removed all the same");
        assert_eq!(change(&mut image, "carol", expire(-1), 66), Err(ErrorCode::DelegationTokenNotFound));
    }

    #[test]
    fn token_has_the_groups_that_its_owner_last_presented() {
        let (mut image, member) = (image(14), |name, group| Principal::user(name).with_groups(&[group]));
        let wanted = NewDelegationToken {
            owner: Principal::user("alice"),
            requester: member("alice", "first"),
            renewers: vec![Principal::user("carol")],
            max_lifetime_ms: -1,
        };
        let created = create_delegation_token::decide(&image, &wanted, LIFETIMES, Millis(0), || 1 << 90);
        image.apply(&created.records, Offset(1)).unwrap();
        let (id, _) = created.answer.unwrap();
        for (requester, change, expected) in [
            (member("carol", "other"), TokenChange::Renew(-1), "first"),
            (member("alice", "second"), TokenChange::Renew(-1), "second"),
            (member("alice", "third"), TokenChange::Expire(500), "third"),
        ] {
            let changed = decide(&image, Some(&id), &requester, change, LIFETIMES, Millis(1));
            image.apply(&changed.records, Offset(2)).unwrap();
            let mut loaded = MetadataImage::default();
            loaded.apply(&image.records().collect::<Vec<_>>(), Offset(2)).unwrap();
            assert_eq!(loaded.delegation_token(&id).unwrap().owner.groups, member("alice", expected).groups);
        }
        let for_another = NewDelegationToken { owner: Principal::user("bob"), ..wanted };
        let created = create_delegation_token::decide(&image, &for_another, LIFETIMES, Millis(0), || 1 << 91);
        assert!(created.answer.unwrap().1.owner.groups.is_empty());
    }

    #[test]
    fn tokens_end_with_the_last_credential_of_their_scram_user() {
        use crate::commands::alter_scram_credentials::{self, ScramAlteration};
        let alter = |image: &mut MetadataImage, mechanism, is_set: bool| {
            let credential = is_set.then(|| metadata::ScramCredential {
                salt: vec![1].into(),
                stored_key: vec![2].into(),
                server_key: vec![3].into(),
                iterations: 4096,
            });
            let alteration = ScramAlteration { user: "alice".into(), mechanism, credential: Ok(credential) };
            let decision = alter_scram_credentials::decide(image, &[alteration]);
            image.apply(&decision.records, Offset(2)).unwrap();
            image.delegation_tokens().count()
        };
        for (owner, requester, scram_authenticated, is_ended) in [
            ("alice", "alice", Some(true), true),
            ("alice", "alice", None, true),
            ("alice", "alice", Some(false), false),
            ("alice", "bob", Some(false), true),
            ("bob", "alice", Some(true), true),
            ("bob", "alice", Some(false), false),
            ("bob", "bob", None, false),
        ] {
            let wanted = NewDelegationToken {
                owner: Principal::user(owner),
                requester: Principal { scram_authenticated, ..Principal::user(requester) },
                renewers: Vec::new(),
                max_lifetime_ms: -1,
            };
            let create = |image: &MetadataImage| {
                create_delegation_token::decide(image, &wanted, LIFETIMES, Millis(0), || 1 << 90)
            };
            let mut image = image(14);
            assert_eq!(create(&image).answer.is_err(), scram_authenticated == Some(true), "{wanted:?}");
            alter(&mut image, 1, true);
            alter(&mut image, 2, true);
            image.apply(&create(&image).records, Offset(1)).unwrap();
            assert_eq!(alter(&mut image, 1, true), 1, "a new password");
            assert_eq!(alter(&mut image, 2, false), 1, "one of two credentials");
            assert_eq!(alter(&mut image, 1, false) == 0, is_ended, "{wanted:?}");
        }
    }

    #[test]
    fn tokens_that_have_expired_are_removed() {
        let mut image = image(14);
        create(&mut image, 5).unwrap();
        assert_eq!(remove_expired(&image, Millis(15)).answer, 0);
        let removed = remove_expired(&image, Millis(16));
        image.apply(&removed.records, Offset(3)).unwrap();
        assert_eq!((removed.answer, image.delegation_tokens().count()), (1, 0));
    }

    #[test]
    fn old_metadata_version_does_not_support_tokens() {
        assert_eq!(create(&mut image(13), -1), Err(ErrorCode::UnsupportedVersion));
    }
}
