//! Controllers that start from a copy of their directory.

use openraft::network::{RPCOption, RaftNetworkFactory as _, RaftNetworkV2 as _};
use openraft::raft::{AppendEntriesRequest, VoteRequest};

use super::operations::{active, commit_everywhere, start_static, static_three, stop};
use super::*;
use crate::raft::types::Vote;

async fn start_copy(world: &World, id: u8, disk: &SimFs) -> RaftNode {
    let listed = (1..=3).map(|id: u16| (BrokerId(id.into()), "host".to_owned(), id));
    let options =
        options(world, &voter(id.into(), id, id.into()), QuorumOrigin::Voters(listed.collect()), disk);
    run(world, NodeOptions { is_copy: true, ..options }).await
}

/// Returns whether `voter` would elect `candidate` in a much later term.
async fn would_elect(voter: &RaftNode, candidate: &RaftNode) -> bool {
    let last = candidate.raft.data_metrics().borrow_watched().last_log;
    let request = VoteRequest::new(Vote::new(1000, candidate.key()), last);
    let mut client = candidate.network.clone().new_client(voter.key(), &Default::default()).await;
    client.pre_vote(request, RPCOption::new(DEADLINE)).await.unwrap().vote_granted
}

#[tokio::test]
async fn a_copy_helps_elect_only_a_leader_with_all_committed_entries() {
    let world = World::default();
    let (nodes, disks) = static_three(&world).await;
    let backup = disks[1].crash(0);
    stop(&world, &nodes[2]).await;
    let written = commit_everywhere(&world).await;
    for node in &nodes[..2] {
        stop(&world, node).await;
    }
    let copy = start_copy(&world, 2, &backup).await;
    let stale = start_static(&world, (3, 3), &[1, 2, 3], &disks[2]).await;
    assert!(!would_elect(&copy, &stale).await);

    // Only the copy reaches the voter with the longest log, which therefore cannot be elected.
    world.0.lock().refused.extend([(1, 2), (1, 3), (3, 1)]);
    start_static(&world, (1, 1), &[1, 2, 3], &disks[0]).await;
    until("the copy has heard from all voters", || copy.knows_latest_term()).await;
    assert!(!would_elect(&copy, &stale).await);
    assert!(active(&world).is_none());

    world.0.lock().refused.clear();
    assert!(commit_everywhere(&world).await > written);
    tokio::time::timeout(DEADLINE, copy.vote_regained()).await.unwrap();
}

#[tokio::test]
async fn a_copy_does_not_give_a_deposed_leader_a_majority() {
    let world = World::default();
    let (nodes, disks) = static_three(&world).await;
    until("a node leads", || active(&world).is_some()).await;
    let deposed = nodes.iter().find(|node| node.raft.is_leader()).unwrap();
    let others: Vec<&RaftNode> = nodes.iter().filter(|node| node.key() != deposed.key()).collect();
    let id = u8::try_from(others[0].key().id.0).unwrap();
    let backup = disks[usize::from(id) - 1].crash(0);
    world.0.lock().cut_off.insert(u16::try_from(deposed.key().id.0).unwrap());
    until("another leads", || others.iter().any(|node| node.term().is_ok())).await;
    deposed.isolated().await;
    for node in others {
        stop(&world, node).await;
    }
    let copy = start_copy(&world, id, &backup).await;
    world.0.lock().cut_off.clear();

    let vote = deposed.raft.server_metrics().borrow_watched().vote;
    let heartbeat =
        AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
    let mut client = deposed.network.clone().new_client(copy.key(), &Default::default()).await;
    let refused = client.append_entries(heartbeat, RPCOption::new(DEADLINE)).await.unwrap_err();
    assert!(refused.to_string().contains("was restored from a copy"), "{refused}");
}

#[tokio::test]
async fn copies_of_all_voters_continue_from_the_longest_log() {
    for has_new_disk in [false, true] {
        let world = World::default();
        let (nodes, disks) = static_three(&world).await;
        let mut backups = Vec::new();
        let mut written = Offset(0);
        for disk in &disks {
            written = commit_everywhere(&world).await;
            backups.push(disk.crash(0));
        }
        for node in &nodes {
            stop(&world, node).await;
        }
        if has_new_disk {
            start_static(&world, (1, 11), &[1, 2, 3], &disk()).await;
        } else {
            start_copy(&world, 1, &backups[0]).await;
        }
        let copies = [start_copy(&world, 2, &backups[1]).await, start_copy(&world, 3, &backups[2]).await];
        assert!(commit_everywhere(&world).await > written);
        for copy in copies {
            tokio::time::timeout(DEADLINE, copy.vote_regained()).await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_voter_without_its_log_does_not_vote_as_its_former_self() {
    let world = World::default();
    let (nodes, disks) = static_three(&world).await;
    stop(&world, &nodes[2]).await;
    let written = commit_everywhere(&world).await;
    for node in &nodes[..2] {
        stop(&world, node).await;
    }
    disks[1].remove_dir_all(Path::new("/data/__cluster_metadata-0")).unwrap();
    let emptied = start_static(&world, (2, 2), &[1, 2, 3], &disks[1]).await;
    assert_ne!(emptied.key(), nodes[1].key());
    start_static(&world, (3, 3), &[1, 2, 3], &disks[2]).await;
    start_static(&world, (1, 1), &[1, 2, 3], &disks[0]).await;
    assert!(commit_everywhere(&world).await > written);
}

#[tokio::test]
async fn the_only_voter_does_not_replace_a_lost_log_with_an_empty_cluster() {
    let (world, used) = (World::default(), disk());
    let alone = |disk: &SimFs| options(&world, &voter(1, 1, 1), QuorumOrigin::Alone, disk);
    stop(&world, &run(&world, alone(&used)).await).await;
    used.remove_dir_all(Path::new("/data/__cluster_metadata-0")).unwrap();
    for options in [alone(&used), NodeOptions { has_partitions: true, ..alone(&disk()) }] {
        let published = Arc::new(Published::new(MetadataImage::new(CLUSTER), Arc::new(NoopPublisher)));
        let error = RaftNode::start(options, published).await.err().unwrap().to_string();
        assert!(error.contains("/data/__cluster_metadata-0 is missing"), "{error}");
    }
}
