//! Brokers that were restored from a backup, and replicas whose log could not be opened.

use metadata::restored_incarnation_id;
use model::{BrokerEpoch, BrokerId, Millis, Uuid};
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;

use super::{World, broker};
use crate::commands::assign_replicas_to_dirs::{self, DirectoryAssignment};
use crate::commands::create_topics::NewTopic;
use crate::commands::register_broker::BrokerRegistration;
use crate::commands::{delete_topics, restored_cluster, undelete_topic, unregister_broker};
use crate::test_rules::TestRules;

/// Returns a cluster with one partition on `replicas` and `min.insync.replicas=2`.
fn world(replicas: &[i32], elr_level: i16) -> World {
    let mut world = World::with_brokers(&[None, None, None]);
    let assignments = vec![(0, replicas.iter().copied().map(BrokerId).collect())];
    world.create(NewTopic { assignments, ..NewTopic::with_defaults("min2".into()) }).unwrap();
    if elr_level > 0 {
        world.eligible_leader_replicas(elr_level);
    }
    world
}

fn restored(id: u8) -> BrokerRegistration {
    BrokerRegistration { incarnation_id: restored_incarnation_id(Uuid([id; 16])), ..broker(id, 0, None) }
}

/// Returns the leader and the members of the ISR and ELR.
fn state(world: &World) -> (Option<i32>, Vec<i32>) {
    let partition = &world.image.topic("min2").unwrap().partitions[0];
    (partition.leader.map(|id| id.0), partition.isr.iter().chain(&partition.elr).map(|id| id.0).collect())
}

#[test]
fn a_restored_leader_hands_over_unless_it_was_copied_after_its_last_clean_shutdown() {
    assert!(restored(1).incarnation_id.to_string().starts_with("restored"));
    for elr_level in [0, 1] {
        let mut running = world(&[1, 2], elr_level);
        running.register(&restored(1)).unwrap();
        assert_eq!(state(&running), (Some(2), vec![2]));

        let mut stopped = world(&[1, 2], elr_level);
        let previous_epoch = Some(stopped.epoch(1));
        stopped.register(&BrokerRegistration { previous_epoch, ..restored(1) }).unwrap();
        assert_eq!(state(&stopped), (Some(1), vec![1, 2]));
        // The same backup again, this time from a volume snapshot that the broker cannot detect.
        stopped.register(&BrokerRegistration { previous_epoch, ..broker(1, 50, None) }).unwrap();
        assert_eq!(state(&stopped), (Some(2), vec![2]));

        let mut unknown = world(&[1, 2], elr_level);
        unknown
            .register(&BrokerRegistration { previous_epoch: Some(BrokerEpoch(-1)), ..broker(1, 50, None) })
            .unwrap();
        assert_eq!(state(&unknown), (Some(1), vec![1, 2]));
    }
}

#[test]
fn a_restored_last_member_leaves_the_choice_of_a_leader_to_the_operator() {
    for (elr_level, was_fenced) in [(0, false), (0, true), (1, false), (1, true)] {
        let mut world = world(&[2, 1], elr_level);
        // A restored broker leaves the ELR too, so broker 1 is the only member.
        world.register(&restored(2)).unwrap();
        world.register(&broker(2, 60, None)).unwrap();
        if was_fenced {
            world.silent(&[1]);
        }
        world.register(&BrokerRegistration { is_fenced: was_fenced, ..restored(1) }).unwrap();
        world.catches_up(1);
        world.restarts(1, None);
        world.catches_up(1);
        assert_eq!(state(&world), (None, vec![]), "ELR {elr_level}, fenced {was_fenced}");
        world.force_election(&[], &[]).unwrap();
        assert_eq!(state(&world), (Some(2), vec![2]));
    }
}

#[test]
fn a_partition_whose_replicas_were_all_restored_gets_a_leader() {
    for (replicas, elr_level) in [(&[1][..], 0), (&[1], 1), (&[1, 2, 3], 0), (&[1, 2, 3], 1)] {
        let mut world = world(replicas, elr_level);
        for id in replicas {
            world
                .register(&BrokerRegistration { is_fenced: true, ..restored(u8::try_from(*id).unwrap()) })
                .unwrap();
            world.catches_up(*id);
        }
        // The last one to register leads, unless the cluster can compare the logs.
        world.elect_automatically(&[(1, 0, 20), (2, 0, 10), (3, 0, 10)]);
        let leader = if elr_level > 0 { 1 } else { *replicas.last().unwrap() };
        assert_eq!(state(&world), (Some(leader), vec![leader]), "ELR {elr_level}");
    }
}

#[test]
fn a_replica_whose_log_fails_to_open_is_no_eligible_leader_while_another_leads() {
    for is_eligible_before in [false, true] {
        let mut world = world(&[1, 2], 1);
        if is_eligible_before {
            world.silent(&[1]);
            assert_eq!(state(&world), (Some(2), vec![2, 1]));
        }
        let topic_id = world.image.topic("min2").unwrap().id;
        for directory in [Uuid::LOST_DIR, Uuid([1; 16])] {
            let assignment = DirectoryAssignment { topic_id, partition: 0, directory };
            world.run(|image| assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(1), &[assignment]));
            assert_eq!(state(&world), (Some(2), vec![2]));
        }
    }
}

#[test]
fn the_longest_of_short_logs_is_elected_once_all_can_be_compared() {
    let mut world = world(&[1, 2, 3], 1);
    let topic_id = world.image.topic("min2").unwrap().id;
    let report = |world: &mut World, id: u8, directory| {
        let assignment = DirectoryAssignment { topic_id, partition: 0, directory };
        world.run(|image| {
            assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
        });
    };
    (1..=3).for_each(|id| report(&mut world, id, storage::log_manager::INCOMPLETE_DIR));
    for id in [3, 1, 2] {
        assert_eq!(state(&world), (None, vec![]));
        report(&mut world, id, Uuid([id; 16]));
        world.elect_automatically(&[(1, 0, 75), (2, 0, 81), (3, 0, 75)]);
    }
    assert_eq!(state(&world), (Some(2), vec![2]));
}

/// Returns a cluster in which broker 1 was undeleted while topic `kept`, on brokers 1 and 2, was deleted, and that topic's id.
fn restored_while_deleted() -> (World, Uuid) {
    let mut world = World::of("kept", &[1, 2]);
    let topic_id = world.image.topic("kept").unwrap().id;
    world.run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id])).remove(0).unwrap();
    world.register(&restored(1)).unwrap();
    (world, topic_id)
}

#[test]
fn a_broker_that_was_restored_while_a_topic_was_deleted_does_not_lead_it() {
    let (mut world, topic_id) = restored_while_deleted();
    world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
    for id in [1, 2] {
        let assignment = DirectoryAssignment { topic_id, partition: 0, directory: Uuid([id; 16]) };
        world.run(|image| {
            assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
        });
    }
    assert_eq!(world.image.topic("kept").unwrap().partitions[0].leader, Some(BrokerId(2)));
}

#[test]
fn a_backup_stays_out_of_a_deleted_topic_after_another_restart() {
    let (mut world, topic_id) = restored_while_deleted();
    world.register(&broker(1, 50, None)).unwrap();
    world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
    assert_eq!(world.image.topic("kept").unwrap().partitions[0].isr, [BrokerId(2)]);
}

#[test]
fn an_undeleted_topic_waits_for_a_fenced_replica_instead_of_a_backup() {
    let (mut world, topic_id) = restored_while_deleted();
    world.restarts(2, None);
    assert!(!world.image.broker(BrokerId(2)).unwrap().is_active());
    world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
    assert_eq!(world.image.topic("kept").unwrap().partitions[0].isr, [BrokerId(2)]);
}

#[test]
fn a_backup_that_was_the_last_member_leads_an_undeleted_topic_only_if_all_replicas_were_restored() {
    for (restored_ids, isr) in [(&[1][..], &[][..]), (&[2, 1], &[BrokerId(1)])] {
        let mut world = World::of("kept", &[1, 2]);
        let topic_id = world.image.topic("kept").unwrap().id;
        world.restarts(2, None);
        assert_eq!(world.image.topic("kept").unwrap().partitions[0].isr, [BrokerId(1)]);
        world
            .run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id]))
            .remove(0)
            .unwrap();
        restored_ids.iter().for_each(|id| _ = world.register(&restored(*id)).unwrap());
        world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
        assert_eq!(world.image.topic("kept").unwrap().partitions[0].isr, isr);
    }
}

#[test]
fn the_longest_log_leads_an_undeleted_topic_whose_replicas_were_all_restored() {
    let mut world = World::with_elr("kept", &[1, 2]);
    let topic_id = world.image.topic("kept").unwrap().id;
    world.run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id])).remove(0).unwrap();
    [1, 2].into_iter().for_each(|id| _ = world.register(&restored(id)).unwrap());
    world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
    for id in [2, 1] {
        let assignment = DirectoryAssignment { topic_id, partition: 0, directory: Uuid([id; 16]) };
        world.run(|image| {
            assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
        });
    }
    world.elect_automatically(&[(1, 0, 20), (2, 0, 10)]);
    assert_eq!(world.image.topic("kept").unwrap().partitions[0].leader, Some(BrokerId(1)));
}

#[test]
fn an_unclean_election_waits_for_a_running_broker_that_is_searching_for_its_files() {
    let mut world = World::with_elr("kept.cached", &[1, 2]);
    let topic_id = world.image.topic("kept.cached").unwrap().id;
    world.run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id])).remove(0).unwrap();
    for id in [1, 2] {
        world.restarts(id, None);
        world.catches_up(id);
    }
    world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
    for (id, leader) in [(1, None), (2, Some(BrokerId(2)))] {
        let assignment = DirectoryAssignment { topic_id, partition: 0, directory: Uuid([id; 16]) };
        world.run(|image| {
            assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
        });
        let elected = world.force_election(&[(1, 0, 5), (2, 0, 10)], &[]);
        assert_eq!(world.image.topic("kept.cached").unwrap().partitions[0].leader, leader, "{elected:?}");
    }
}

#[test]
fn a_broker_that_crashes_while_a_topic_is_deleted_is_trusted_only_if_it_had_synced() {
    for (name, crashed, leader) in
        [("kept", &[1][..], 1), ("kept.cached", &[1], 2), ("kept.cached", &[2, 1], 2)]
    {
        let mut world = World::with_elr(name, &[1, 2]);
        let topic_id = world.image.topic(name).unwrap().id;
        world
            .run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id]))
            .remove(0)
            .unwrap();
        for id in crashed {
            world.restarts(*id, None);
            world.catches_up(*id);
        }
        world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
        for id in [1, 2] {
            let assignment = DirectoryAssignment { topic_id, partition: 0, directory: Uuid([id; 16]) };
            world.run(|image| {
                assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
            });
        }
        world.elect_automatically(&[(1, 0, 5), (2, 0, 10)]);
        assert_eq!(
            world.image.topic(name).unwrap().partitions[0].leader,
            Some(BrokerId(leader)),
            "{name} {crashed:?}"
        );
    }
}

#[test]
fn an_undeleted_topic_gets_a_leader_although_all_replicas_crash_before_its_first_election() {
    for (name, create) in ["kept", "kept.cached"]
        .into_iter()
        .flat_map(|name| [World::of, World::with_elr].map(|create| (name, create)))
    {
        let mut world = create(name, &[1, 2]);
        let topic_id = world.image.topic(name).unwrap().id;
        world
            .run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id]))
            .remove(0)
            .unwrap();
        world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
        world.restarts(1, None);
        world.restarts(2, None);
        for id in [1, 2] {
            world.catches_up(id.into());
            let assignment = DirectoryAssignment { topic_id, partition: 0, directory: Uuid([id; 16]) };
            world.run(|image| {
                assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
            });
        }
        // Only replicas that acknowledge from their page cache need an unclean election.
        if name.contains("cached") {
            world.elect_automatically(&[(1, 0, 10), (2, 0, 10)]);
        }
        assert!(world.image.topic(name).unwrap().partitions[0].leader.is_some(), "{name}");
    }
}

#[test]
fn a_partition_gets_a_leader_although_its_last_member_crashed_before_it_reported_its_directory() {
    let mut world = World::with_elr("kept.cached", &[1, 2]);
    let topic_id = world.image.topic("kept.cached").unwrap().id;
    let report = |world: &mut World, id: u8| {
        let assignment = DirectoryAssignment { topic_id, partition: 0, directory: Uuid([id; 16]) };
        world.run(|image| {
            assign_replicas_to_dirs::decide(image, &TestRules, BrokerId(id.into()), &[assignment])
        });
    };
    world.run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id])).remove(0).unwrap();
    world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
    report(&mut world, 1);
    let joins = PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        isr: Some(vec![1, 2]),
        ..PartitionChangeRecord::default()
    };
    world.apply(&[joins.into()]);

    for id in [1, 2] {
        world.restarts(id, None);
        world.catches_up(id);
    }
    report(&mut world, 2);
    world.elect_automatically(&[(1, 0, 5), (2, 0, 10)]);
    assert_eq!(world.image.topic("kept.cached").unwrap().partitions[0].leader, Some(BrokerId(2)));
}

#[test]
fn a_new_disk_does_not_show_that_a_restored_cluster_is_the_original() {
    let mut world = World::with_brokers(&[None, None, None]);
    let mut register = |broker: &BrokerRegistration, is_metadata_copied| {
        let offset = model::Offset(world.image.offset().0 + 1);
        let record = restored_cluster::on_registration(&world.image, broker, offset, is_metadata_copied);
        world.image.apply(record.as_slice(), offset).unwrap();
        [1, 2, 3, 4].map(|id| restored_cluster::is_witness(&world.image, BrokerId(id)))
    };
    let copied = BrokerRegistration { features: vec![metadata::copied_data_feature()], ..restored(1) };
    let empty = |id| BrokerRegistration { log_dirs: vec![Uuid([99; 16])], ..broker(id, 50, None) };
    // A lost journal, and a new broker in a living cluster.
    assert_eq!([register(&restored(1), false), register(&empty(4), false)], [[false; 4]; 2]);
    assert_eq!(register(&empty(4), true), [true, true, true, false]);
    assert_eq!(register(&copied, false), [false, true, true, false]);
    assert_eq!(register(&empty(2), false), [false, false, true, false]);
}

#[test]
fn restored_replicas_get_a_leader_if_the_out_of_sync_one_registers_last() {
    let mut world = world(&[1, 2, 3], 1);
    world.silent(&[1]);
    for id in [2, 3, 1] {
        world.register(&BrokerRegistration { is_fenced: true, ..restored(id) }).unwrap();
        world.catches_up(id.into());
    }
    assert_eq!(state(&world), (None, vec![]));
    world.elect_automatically(&[(1, 0, 10), (2, 0, 20), (3, 0, 10)]);
    assert_eq!(state(&world), (Some(2), vec![2]));
}

#[test]
fn a_backup_does_not_change_which_replicas_are_awaited_after_a_short_log() {
    for is_deleted in [false, true] {
        let mut world = World::with_elr("kept", &[1, 2]);
        let topic_id = world.image.topic("kept").unwrap().id;
        world.silent(&[2]);
        world.reports_directory(1, storage::log_manager::INCOMPLETE_DIR);
        if is_deleted {
            world
                .run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id]))
                .remove(0)
                .unwrap();
        }
        world.register(&BrokerRegistration { is_fenced: true, ..restored(2) }).unwrap();
        if is_deleted {
            world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
        }
        let logs = [(1, 0, 10), (2, 0, 20)];
        world.reports_directory(1, Uuid([1; 16]));
        assert_eq!(world.elect_automatically(&logs), 0, "deleted: {is_deleted}");
        world.catches_up(2);
        world.reports_directory(2, Uuid([2; 16]));
        world.elect_automatically(&logs);
        assert_eq!(world.partition().leader, Some(BrokerId(2)), "deleted: {is_deleted}");
    }
}

#[test]
fn a_broker_that_was_unregistered_while_a_topic_was_deleted_does_not_lead_it() {
    for mut world in [World::of("kept", &[1, 2]), World::with_elr("kept", &[1, 2])] {
        let topic_id = world.image.topic("kept").unwrap().id;
        world
            .run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id]))
            .remove(0)
            .unwrap();
        world.run(|image| unregister_broker::decide(image, &TestRules, BrokerId(1))).unwrap();
        world.register(&restored(1)).unwrap();
        world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
        [1, 2].into_iter().for_each(|id| world.reports_directory(id.into(), Uuid([id; 16])));
        assert_eq!(world.partition().leader, Some(BrokerId(2)));
    }
}

#[test]
fn an_undeleted_topic_has_no_eligible_replicas_if_the_feature_was_disabled_meanwhile() {
    for fenced in [&[2][..], &[1, 2]] {
        let mut world = World::with_elr("kept.min2", &[1, 2]);
        let topic_id = world.image.topic("kept.min2").unwrap().id;
        world.silent(fenced);
        world
            .run(|image| delete_topics::decide(image, &TestRules, Millis(0), &[topic_id]))
            .remove(0)
            .unwrap();
        world.eligible_leader_replicas(0);
        world.run(|image| undelete_topic::decide(image, Millis(0), topic_id)).unwrap();
        assert_eq!(world.partition().elr, []);
        world.catches_up(1);
        world.reports_directory(1, Uuid([1; 16]));
        assert_eq!(world.partition().leader, Some(BrokerId(1)));
    }
}
