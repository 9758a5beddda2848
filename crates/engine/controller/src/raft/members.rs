//! Converts between openraft's membership and Kafka's VotersRecord.
//!
//! Voters are encoded as Kafka's tools expect. Data that Kafka has no field for goes into tagged fields of
//! the record:
//!
//! ```text
//! 20000  the configurations (one, or several of a joint membership) and all members, by their keys
//! 20001  a VotersRecord of those members that do not vote
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use bytes::{BufMut as _, Bytes, BytesMut};
use model::{BrokerId, Uuid};
use openraft::Membership;
use protocol::Message as _;
use protocol::records::data::voters_record::{
    Endpoint, KRaftVersionFeature, Voter as VoterData, VotersRecord,
};
use protocol::tags;

use super::errors::{damaged, invalid};
use super::types::{ReplicaKey, VoterInfo};
use crate::voters::{Voter, VoterListener};

pub(super) type Members = Membership<ReplicaKey, VoterInfo>;

const REPLICA_KEY_BYTES: usize = 20;

/// Returns the voters, sorted by id.
pub(super) fn voters(members: &Members) -> Vec<Voter> {
    members.voter_ids().map(|key| voter(key, members.get_node(&key))).collect()
}

pub(super) fn voter(key: ReplicaKey, info: Option<&VoterInfo>) -> Voter {
    let VoterInfo { listeners, kraft_version } = info.cloned().unwrap_or_default();
    Voter { id: key.id, directory_id: key.directory_id, listeners, kraft_version }
}

pub(super) fn key_of(voter: &Voter) -> ReplicaKey {
    ReplicaKey { id: voter.id, directory_id: voter.directory_id }
}

pub(super) fn info_of(voter: &Voter) -> VoterInfo {
    VoterInfo { listeners: voter.listeners.clone(), kraft_version: voter.kraft_version }
}

pub(super) fn encode_members(members: &Members) -> io::Result<Bytes> {
    let data = |key: ReplicaKey| voter_data(key, members.get_node(&key));
    let mut record =
        VotersRecord { voters: members.voter_ids().map(data).collect(), ..VotersRecord::default() };
    let mut exact = BytesMut::new();
    let configs = members.get_joint_config();
    exact.put_u16(u16::try_from(configs.len()).map_err(invalid)?);
    for config in configs {
        put_keys(&mut exact, config.iter())?;
    }
    put_keys(&mut exact, members.nodes().map(|(key, _)| key))?;
    record.unknown_tags.set(tags::MEMBERSHIP, &exact.freeze());
    let learners: Vec<VoterData> = members.non_write_voter_ids().map(data).collect();
    if !learners.is_empty() {
        let learners = VotersRecord { voters: learners, ..VotersRecord::default() };
        record.unknown_tags.set(tags::LEARNERS, &learners.to_bytes(0).map_err(invalid)?);
    }
    record.to_bytes(0).map_err(invalid)
}

fn voter_data(key: ReplicaKey, info: Option<&VoterInfo>) -> VoterData {
    let listeners = info.map_or_default(|info| &*info.listeners);
    let endpoint = |listener: &VoterListener| Endpoint {
        name: (&*listener.name).into(),
        host: (&*listener.host).into(),
        port: listener.port,
        ..Endpoint::default()
    };
    VoterData {
        voter_id: key.id.0,
        voter_directory_id: key.directory_id,
        endpoints: listeners.iter().map(endpoint).collect(),
        k_raft_version_feature: KRaftVersionFeature {
            min_supported_version: 0,
            max_supported_version: info.map_or(0, |info| info.kraft_version),
            ..KRaftVersionFeature::default()
        },
        ..VoterData::default()
    }
}

pub(super) fn decode_members(value: Bytes) -> io::Result<Members> {
    let record = read(value)?;
    let mut nodes: BTreeMap<ReplicaKey, VoterInfo> = record.voters.iter().map(member).collect();
    if let Some(learners) = record.unknown_tags.read(tags::LEARNERS) {
        nodes.extend(read(learners)?.voters.iter().map(member));
    }
    let Some(exact) = record.unknown_tags.read(tags::MEMBERSHIP) else {
        let voters = record.voters.iter().map(|voter| member(voter).0).collect();
        return joined(vec![voters], nodes);
    };
    let mut rest = &exact[..];
    let configs = take_u16(&mut rest)?;
    let configs =
        (0..configs).map(|_| Ok(take_keys(&mut rest)?.into_iter().collect())).collect::<io::Result<_>>()?;
    for key in take_keys(&mut rest)? {
        nodes.entry(key).or_default();
    }
    joined(configs, nodes)
}

fn read(value: Bytes) -> io::Result<VotersRecord> {
    VotersRecord::from_bytes(value, 0).map_err(|error| damaged(&error.to_string()))
}

fn member(voter: &VoterData) -> (ReplicaKey, VoterInfo) {
    let listener = |endpoint: &Endpoint| VoterListener {
        name: (&*endpoint.name).into(),
        host: (&*endpoint.host).into(),
        port: endpoint.port,
    };
    let key = ReplicaKey { id: BrokerId(voter.voter_id), directory_id: voter.voter_directory_id };
    let kraft_version = voter.k_raft_version_feature.max_supported_version;
    (key, VoterInfo { listeners: voter.endpoints.iter().map(listener).collect(), kraft_version })
}

fn joined(configs: Vec<BTreeSet<ReplicaKey>>, nodes: BTreeMap<ReplicaKey, VoterInfo>) -> io::Result<Members> {
    Members::new(configs, nodes).map_err(|error| damaged(&error.to_string()))
}

fn put_keys<'a>(out: &mut BytesMut, keys: impl Iterator<Item = &'a ReplicaKey>) -> io::Result<()> {
    let keys: Vec<&ReplicaKey> = keys.collect();
    out.put_u16(u16::try_from(keys.len()).map_err(invalid)?);
    for key in keys {
        out.put_i32(key.id.0);
        out.put_slice(&key.directory_id.0);
    }
    Ok(())
}

fn take_keys(rest: &mut &[u8]) -> io::Result<Vec<ReplicaKey>> {
    let count = usize::from(take_u16(rest)?);
    let (keys, behind) = rest
        .split_at_checked(count * REPLICA_KEY_BYTES)
        .ok_or_else(|| damaged("truncated membership record"))?;
    *rest = behind;
    let key = |bytes: &[u8]| {
        let (id, directory) = bytes.split_first_chunk::<4>()?;
        let directory_id = Uuid(*directory.first_chunk::<16>()?);
        Some(ReplicaKey { id: BrokerId(i32::from_be_bytes(*id)), directory_id })
    };
    let (keys, _) = keys.as_chunks::<REPLICA_KEY_BYTES>();
    keys.iter().map(|bytes| key(bytes).ok_or_else(|| damaged("invalid replica key"))).collect()
}

fn take_u16(rest: &mut &[u8]) -> io::Result<u16> {
    let (bytes, behind) =
        rest.split_first_chunk::<2>().ok_or_else(|| damaged("truncated membership record"))?;
    *rest = behind;
    Ok(u16::from_be_bytes(*bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn membership_round_trips() {
        let key = |id: i32| ReplicaKey { id: BrokerId(id), directory_id: Uuid([7; 16]) };
        let info = |port| {
            let listener = VoterListener { name: "CONTROLLER".into(), host: "host".into(), port };
            VoterInfo::at(vec![listener])
        };
        let nodes = BTreeMap::from([(key(1), info(1)), (key(2), VoterInfo::default()), (key(3), info(3))]);
        let joint = vec![[key(1)].into(), [key(1), key(2)].into()];
        for configs in [vec![[key(1), key(2)].into()], joint] {
            let members = Members::new(configs, nodes.clone()).unwrap();
            assert_eq!(decode_members(encode_members(&members).unwrap()).unwrap(), members);
            assert_eq!(voters(&members)[0], voter(key(1), Some(&info(1))));
        }
    }
}
