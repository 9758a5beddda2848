//! The voters of the metadata quorum (KIP-853): their identities and addresses, and the rules for changing
//! them.
//!
//! Pure. With `kraft.version` 1, the log holds the voters' addresses and the voter set can change. A quorum
//! formed from `controller.quorum.voters` is at level 0 until it is raised.

use std::fmt;
use std::sync::Arc;

use metadata::KRAFT_VERSION;
use model::{ApiError, BrokerId, ErrorCode, Uuid};

/// A controller's named listener and its address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct VoterListener {
    pub name: Arc<str>,
    pub host: Arc<str>,
    pub port: u16,
}

/// The membership data of a controller other than its key. It is empty for the voters in
/// `controller.quorum.voters`, whose addresses are in that setting.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub(crate) struct VoterInfo {
    pub(crate) listeners: Vec<VoterListener>,
    /// See [`Voter`].
    pub(crate) kraft_version: i16,
}

impl VoterInfo {
    /// Creates the data for a controller in a dynamic quorum.
    pub(crate) fn at(listeners: Vec<VoterListener>) -> Self {
        Self { listeners, kraft_version: 1 }
    }
}

/// A controller that votes. The directory is part of its identity: with another disk it is another voter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    pub id: BrokerId,
    pub directory_id: Uuid,
    /// Empty as long as `kraft.version` is 0.
    pub listeners: Vec<VoterListener>,
    /// The highest `kraft.version` level that the voter is known to support. 0 until the level is raised.
    pub kraft_version: i16,
}

/// Formats the voter as Kafka formats a ReplicaKey.
impl fmt::Display for Voter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ReplicaKey(id={}, directoryId={})", self.id, self.directory_id)
    }
}

impl Voter {
    fn is(&self, id: BrokerId, directory_id: Uuid) -> bool {
        (self.id, self.directory_id) == (id, directory_id)
    }

    /// Returns the host and port of the named listener, or of the first listener if there is none with that
    /// name.
    #[must_use]
    pub fn address(&self, listener_name: &str) -> Option<(&str, u16)> {
        let named = self.listeners.iter().find(|listener| &*listener.name == listener_name);
        named.or(self.listeners.first()).map(|listener| (&*listener.host, listener.port))
    }
}

/// Returns the `kraft.version` level of a quorum with these voters.
pub(crate) fn kraft_version(voters: &[Voter]) -> i16 {
    voters.iter().map(|voter| voter.kraft_version).min().unwrap_or(0)
}

/// Checks that a controller may become a voter. `listener_name` is the listener that controllers use among
/// themselves.
pub(crate) fn check_add(voters: &[Voter], new: &Voter, listener_name: &str) -> Result<(), ApiError> {
    if new.id.0 < 0 || new.directory_id == Uuid::ZERO || new.listeners.is_empty() {
        return Err(invalid("Add voter request didn't include a valid voter"));
    }
    if !new.listeners.iter().any(|listener| &*listener.name == listener_name) {
        return Err(invalid(format!(
            "Add voter request didn't include the endpoint ({}) for the default listener \
             ListenerName({listener_name})",
            Listed(&new.listeners)
        )));
    }
    check_version(voters, "adding")?;
    if voters.iter().any(|voter| voter.id == new.id) {
        let message =
            format!("The voter id for {new} is already part of the set of voters [{}].", Listed(voters));
        return Err(ApiError::new(ErrorCode::DuplicateVoter, message));
    }
    Ok(())
}

/// Checks that a voter may be removed. The last voter never may.
pub(crate) fn check_remove(voters: &[Voter], id: BrokerId, directory_id: Uuid) -> Result<(), ApiError> {
    if id.0 < 0 || directory_id == Uuid::ZERO {
        return Err(invalid("Remove voter request didn't include a valid voter"));
    }
    check_version(voters, "removing")?;
    if voters.len() > 1 && voters.iter().any(|voter| voter.is(id, directory_id)) {
        return Ok(());
    }
    let gone = Voter { id, directory_id, listeners: Vec::new(), kraft_version: 0 };
    let message = format!("Cannot remove voter {gone} from the set of voters [{}]", Listed(voters));
    Err(ApiError::new(ErrorCode::VoterNotFound, message))
}

/// Checks that a voter may change its listeners. Kafka's response has no field for an error message.
pub(crate) fn check_update(
    voters: &[Voter],
    changed: &Voter,
    listener_name: &str,
    supported: (i16, i16),
) -> Result<(), ApiError> {
    if changed.id.0 < 0 || changed.directory_id == Uuid::ZERO {
        return Err(ErrorCode::InvalidRequest.into());
    }
    check_version(voters, "updating")?;
    let level = kraft_version(voters);
    let is_reached = changed.listeners.iter().any(|listener| &*listener.name == listener_name);
    if !(supported.0..=supported.1).contains(&level) || !is_reached {
        return Err(ErrorCode::InvalidRequest.into());
    }
    if voters.iter().any(|voter| voter.is(changed.id, changed.directory_id)) {
        Ok(())
    } else {
        Err(ErrorCode::VoterNotFound.into())
    }
}

fn check_version(voters: &[Voter], doing: &str) -> Result<(), ApiError> {
    if kraft_version(voters) > 0 {
        return Ok(());
    }
    let message = format!("Cluster doesn't support {doing} voter because the {KRAFT_VERSION} feature is 0");
    Err(ApiError::new(ErrorCode::UnsupportedVersion, message))
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message.into())
}

/// The change that a controller requests from the leader if it is not a voter or has moved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VoterRequest {
    /// The voter has new listeners.
    Update(Voter),
    /// The voter with this id has a different directory, which was lost. It must be removed before the new
    /// one can be added.
    RemoveOld(Voter),
    Add(Voter),
}

/// Returns the change that `me` should request, if any. `joins` is `controller.quorum.auto.join.enable`:
/// whether it wants to become a voter.
#[must_use]
pub fn next_voter_request(me: &Voter, voters: &[Voter], joins: bool) -> Option<VoterRequest> {
    if kraft_version(voters) == 0 || me.listeners.is_empty() {
        return None;
    }
    match voters.iter().find(|voter| voter.id == me.id) {
        Some(known) if known.directory_id == me.directory_id => {
            (known.listeners != me.listeners).then(|| VoterRequest::Update(me.clone()))
        }
        Some(old) => joins.then(|| VoterRequest::RemoveOld(old.clone())),
        None => joins.then(|| VoterRequest::Add(me.clone())),
    }
}

/// Formats elements with the separator of Java's collections.
struct Listed<'a, T>(&'a [T]);

impl<T: fmt::Display> fmt::Display for Listed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, one) in self.0.iter().enumerate() {
            write!(f, "{}{one}", if index == 0 { "" } else { ", " })?;
        }
        Ok(())
    }
}

impl fmt::Display for VoterListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, host, port } = self;
        if host.contains(':') {
            write!(f, "{name}://[{host}]:{port}")
        } else {
            write!(f, "{name}://{host}:{port}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONTROLLER: &str = "CONTROLLER";

    fn voter(id: i32, directory: u8) -> Voter {
        let listener = VoterListener {
            name: CONTROLLER.into(),
            host: "host".into(),
            port: 9093 + id.unsigned_abs() as u16,
        };
        Voter {
            id: BrokerId(id),
            directory_id: Uuid([directory; 16]),
            listeners: vec![listener],
            kraft_version: 1,
        }
    }

    fn without_listeners(voter: &Voter) -> Voter {
        Voter { listeners: Vec::new(), ..voter.clone() }
    }

    fn static_voter_set(voter: &Voter) -> Voter {
        Voter { kraft_version: 0, ..without_listeners(voter) }
    }

    fn code(result: Result<(), ApiError>) -> ErrorCode {
        result.map_or_else(|error| error.code, |()| ErrorCode::None)
    }

    #[test]
    fn voter_is_added_once_and_needs_the_controller_listener() {
        let voters = [voter(1, 1), voter(2, 2)];
        let add = |new: &Voter| code(check_add(&voters, new, CONTROLLER));
        assert_eq!(add(&voter(3, 3)), ErrorCode::None);
        assert_eq!(add(&voter(2, 2)), ErrorCode::DuplicateVoter);
        assert_eq!(add(&voter(2, 9)), ErrorCode::DuplicateVoter, "the old disk must be removed first");
        assert_eq!(add(&voter(-1, 3)), ErrorCode::InvalidRequest);
        assert_eq!(add(&voter(3, 0)), ErrorCode::InvalidRequest);
        assert_eq!(add(&without_listeners(&voter(3, 3))), ErrorCode::InvalidRequest);
        assert_eq!(code(check_add(&voters, &voter(3, 3), "OTHER")), ErrorCode::InvalidRequest);
    }

    #[test]
    fn voter_is_removed_by_id_and_directory_unless_it_is_the_last() {
        let remove =
            |voters: &[Voter], id, directory| code(check_remove(voters, BrokerId(id), Uuid([directory; 16])));
        let voters = [voter(1, 1), voter(2, 2)];
        assert_eq!(remove(&voters, 1, 1), ErrorCode::None);
        assert_eq!(remove(&voters, 1, 2), ErrorCode::VoterNotFound);
        assert_eq!(remove(&voters, 3, 3), ErrorCode::VoterNotFound);
        assert_eq!(remove(&voters, 1, 0), ErrorCode::InvalidRequest);
        assert_eq!(remove(&voters[..1], 1, 1), ErrorCode::VoterNotFound);
    }

    #[test]
    fn static_voters_cannot_be_changed() {
        let voters = [static_voter_set(&voter(1, 1)), static_voter_set(&voter(2, 2))];
        assert_eq!(kraft_version(&voters), 0);
        let refused = check_add(&voters, &voter(3, 3), CONTROLLER).unwrap_err();
        let message = "Cluster doesn't support adding voter because the kraft.version feature is 0";
        assert_eq!(
            (refused.code, refused.message.as_deref()),
            (ErrorCode::UnsupportedVersion, Some(message))
        );
        assert_eq!(code(check_remove(&voters, BrokerId(1), Uuid([1; 16]))), ErrorCode::UnsupportedVersion);
        assert_eq!(
            code(check_update(&voters, &voter(1, 1), CONTROLLER, (0, 1))),
            ErrorCode::UnsupportedVersion
        );
        assert_eq!(next_voter_request(&voter(3, 3), &voters, true), None);
    }

    #[test]
    fn moved_voter_requests_an_update() {
        let voters = [voter(1, 1), voter(2, 2)];
        let mut moved = voter(2, 2);
        moved.listeners[0].port = 1;
        let update = |changed: &Voter, supported| code(check_update(&voters, changed, CONTROLLER, supported));
        assert_eq!(update(&moved, (0, 1)), ErrorCode::None);
        assert_eq!(update(&moved, (0, 0)), ErrorCode::InvalidRequest);
        assert_eq!(update(&without_listeners(&moved), (0, 1)), ErrorCode::InvalidRequest);
        assert_eq!(update(&voter(2, 3), (0, 1)), ErrorCode::VoterNotFound);
        assert_eq!(next_voter_request(&moved, &voters, false), Some(VoterRequest::Update(moved.clone())));
        assert_eq!(next_voter_request(&voter(2, 2), &voters, true), None);
    }

    #[test]
    fn auto_join_removes_the_old_directory_first() {
        let voters = [voter(1, 1), voter(2, 2)];
        assert_eq!(next_voter_request(&voter(3, 3), &voters, false), None);
        assert_eq!(next_voter_request(&voter(3, 3), &voters, true), Some(VoterRequest::Add(voter(3, 3))));
        assert_eq!(next_voter_request(&voter(2, 9), &voters, false), None);
        assert_eq!(
            next_voter_request(&voter(2, 9), &voters, true),
            Some(VoterRequest::RemoveOld(voter(2, 2)))
        );
    }
}
