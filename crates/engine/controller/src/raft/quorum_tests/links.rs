//! Slow links, and links that work in one direction only.

use model::LeaderEpoch;

use super::operations::{active, commit_everywhere, start_static, static_three};
use super::*;
use crate::raft::types::Vote;

#[tokio::test]
async fn a_leader_that_the_majority_cannot_connect_to_hands_over() {
    let world = World::default();
    let (nodes, _) = static_three(&world).await;
    until("a node leads", || active(&world).is_some()).await;
    let blocked = nodes.iter().find(|node| node.raft.is_leader()).unwrap().key();
    let port = u16::try_from(blocked.id.0).unwrap();
    world.0.lock().refused.extend((1..=3).map(|from| (from, port)));
    until("another leads", || nodes.iter().any(|node| node.key() != blocked && node.term().is_ok())).await;
}

#[tokio::test]
async fn a_leader_is_elected_and_stays_in_contact_over_slow_links() {
    let world = World::default();
    // A round trip takes four heartbeat intervals.
    world.0.lock().latency = FETCH_TIMEOUT / 5;
    for id in 1..=3 {
        start_static(&world, (id, id), &[1, 2, 3], &disk()).await;
    }
    commit_everywhere(&world).await;
    // Replication accounts for a few acknowledgements in each term. The rest are those of heartbeats.
    let acknowledgements = Mutex::new(BTreeMap::<u64, BTreeSet<_>>::new());
    until("heartbeats are acknowledged", || {
        let Some(leader) = active(&world) else { return false };
        let metrics = leader.raft.metrics().borrow_watched().clone();
        let mut all = acknowledgements.lock();
        let of_term = all.entry(metrics.current_term).or_default();
        of_term.extend(metrics.last_quorum_acked.map(|at| at.into_inner()));
        of_term.len() >= 10
    })
    .await;
}

#[tokio::test]
async fn a_leader_that_has_begun_to_hand_over_doubts_its_office_at_once() {
    let world = World::default();
    let (nodes, _) = static_three(&world).await;
    commit_everywhere(&world).await;
    let confirmed = || nodes.iter().find(|node| node.term().is_ok() && !node.may_be_replaced());
    until("a leader is confirmed", || confirmed().is_some()).await;
    let leader = confirmed().unwrap();
    // No other task runs meanwhile, so it cannot have heard of a successor.
    assert!(futures_util::FutureExt::now_or_never(leader.resign()).is_none());
    assert!(leader.may_be_replaced());
}

#[tokio::test]
async fn a_leader_names_its_successor_before_it_has_stored_the_new_vote() {
    let world = World::default();
    let (nodes, _) = static_three(&world).await;
    until("a node leads", || active(&world).is_some()).await;
    let leader = active(&world).unwrap();
    let successor = nodes.iter().map(RaftNode::key).find(|key| *key != leader.key()).unwrap();
    let term = LeaderEpoch(leader.term().unwrap().0 + 1);
    // No other task runs meanwhile, as if the disk hung.
    leader.note_leader_message(Vote::new_committed(term.0.try_into().unwrap(), successor));
    assert!(leader.term().is_err());
    assert_eq!(leader.leader(), Some((successor.id, term)));
}

#[tokio::test]
async fn a_leader_that_was_paused_doubts_its_office_until_it_is_acknowledged() {
    let world = World::default();
    let (nodes, _) = static_three(&world).await;
    commit_everywhere(&world).await;
    let is_confirmed = || nodes.iter().any(|node| node.term().is_ok() && !node.may_be_replaced());
    until("a leader is confirmed", is_confirmed).await;
    // All nodes run on this thread.
    std::thread::sleep(2 * FETCH_TIMEOUT);
    assert!(!is_confirmed());
    until("a leader is confirmed again", is_confirmed).await;
}
