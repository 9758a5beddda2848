//! Replaces a group's members one by one with members that use the other protocol, in any order and back
//! again. No member crashes and no write fails. A member must be able to commit a partition until it has
//! revoked it.

use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};

use super::*;
use crate::group::{CommitOffsets, OffsetToCommit};
use model::{LeaderEpoch, Offset};

#[test]
fn partition_owners_can_commit_during_protocol_migration() {
    for seed in 0..super::super::random::seeds(SEEDS) {
        if let Err(problem) = std::panic::catch_unwind(|| exchange_members(seed)) {
            eprintln!("seed {seed}");
            std::panic::resume_unwind(problem);
        }
    }
}

fn exchange_members(seed: u64) {
    let mut random = Random::new(seed);
    let world = World::new(GroupConfig { initial_rebalance_delay_ms: 0, ..GroupConfig::default() });
    let members = (0..MEMBERS).map(|number| Member::new(number, random.below(2) == 0)).collect();
    let topics = vec![("t", 8), ("u", 1)];
    let mut test = Test { world, members, random, asked: BTreeMap::new(), topics, seen: Seen::new() };
    test.change_topics();
    for _ in 0..STEPS {
        let who = test.random.below(MEMBERS) as usize;
        match test.random.below(100) {
            0..88 => test.act(who),
            88..92 => test.pass(100),
            92..97 if !test.members[who].is_alive => {
                test.members[who].is_classic = test.random.below(2) == 0;
                test.start(who);
            }
            _ => test.leave_cleanly(who),
        }
        test.listen();
        test.check();
        test.commit_from_all_members();
    }
}

impl Test {
    fn leave_cleanly(&mut self, who: usize) {
        let member = self.members[who].clone();
        if !member.is_classic {
            return self.leave(who);
        }
        // Skip a member that is waiting for a response.
        if !member.is_alive || member.next != Next::Heartbeat {
            return;
        }
        self.members[who].is_alive = false;
        let identity = MemberIdentity { member_id: member.member_id, ..Default::default() };
        let request =
            LeaveGroupRequest { group_id: "g".into(), members: vec![identity], ..Default::default() };
        let client = ClientContext { client_id: "c".into(), client_host: "/host".into() };
        self.world.ask_now(GroupRequest::LeaveGroup { client, request });
    }

    fn commit_from_all_members(&mut self) {
        for member in self.members.iter().filter(|member| member.is_alive && !member.reads.is_empty()) {
            let partitions = member.reads.iter().flat_map(|(topic_id, partitions)| {
                partitions.iter().map(|partition| OffsetToCommit {
                    topic: topic_name(*topic_id).into(),
                    topic_id: *topic_id,
                    partition: *partition,
                    offset: Offset(1),
                    leader_epoch: LeaderEpoch::NONE,
                    metadata: None,
                })
            });
            let commit = CommitOffsets {
                member: Membership {
                    group_id: "g".into(),
                    member_id: member.member_id.clone(),
                    group_instance_id: None,
                    generation_or_member_epoch: member.epoch,
                },
                retention_ms: None,
                reports_unknown_group: true,
                partitions: partitions.collect(),
            };
            let GroupResponse::CommitOffsets(codes) = self.world.ask_now(GroupRequest::CommitOffsets(commit))
            else {
                panic!("an answer to something else");
            };
            // A member that knows the generation but has no assignment yet commits once it has one.
            let is_taken =
                |code: &ErrorCode| matches!(code, ErrorCode::None | ErrorCode::RebalanceInProgress);
            assert!(codes.iter().all(is_taken), "{codes:?} for {member:?}");
        }
    }
}
