use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
use protocol::records::metadata::unfence_broker_record::UnfenceBrokerRecord;
use timebase::Monotonic;

use super::*;

/// Brokers with these ids, each with an epoch of 10 times its id. Broker 3 is fenced.
fn image(ids: &[i32]) -> MetadataImage {
    let mut image = MetadataImage::default();
    let register = |id: &i32| RegisterBrokerRecord {
        broker_id: *id,
        broker_epoch: i64::from(*id) * 10,
        fenced: *id == 3,
        ..RegisterBrokerRecord::default()
    };
    let records: Vec<_> = ids.iter().map(|id| register(id).into()).collect();
    image.apply(&records, Offset(100)).unwrap();
    image
}

fn heartbeat(id: i32, metadata_offset: i64) -> BrokerHeartbeat {
    BrokerHeartbeat {
        id: BrokerId(id),
        epoch: BrokerEpoch(i64::from(id) * 10),
        metadata_offset: Offset(metadata_offset),
        wants_fence: false,
        wants_shut_down: false,
        offline_log_dirs: Vec::new(),
        cordoned_log_dirs: None,
        full_log_dirs: Vec::new(),
        drained: None,
    }
}

fn transition(
    sessions: &mut Sessions,
    image: &MetadataImage,
    heartbeat: &BrokerHeartbeat,
    leads: bool,
) -> Transition {
    sessions.contact(Monotonic(0), heartbeat);
    sessions.transition(image, image.broker(heartbeat.id).unwrap(), heartbeat, || leads)
}

#[test]
fn session_expires_after_a_full_timeout_without_heartbeats() {
    let image = image(&[1, 2, 3]);
    let mut sessions = Sessions::new(900, Monotonic(0), &image);
    let mut expired = Vec::new();
    for now in (0..=1000).step_by(100) {
        if now <= 500 {
            sessions.contact(Monotonic(now), &heartbeat(2, 50));
        }
        expired.push(sessions.expired(Monotonic(now), &image));
    }
    assert!(expired[..9].iter().all(Vec::is_empty));
    assert_eq!(expired[9], [(BrokerId(1), BrokerEpoch(10))]);
    assert_eq!(sessions.expired(Monotonic(1399), &image), [(BrokerId(1), BrokerEpoch(10))]);
    assert_eq!(sessions.expired(Monotonic(1400), &image).len(), 2);
}

#[test]
fn controller_pause_does_not_expire_sessions() {
    let image = image(&[1]);
    let mut sessions = Sessions::new(900, Monotonic(0), &image);
    assert!(sessions.expired(Monotonic(100), &image).is_empty());
    assert!(sessions.expired(Monotonic(100_000), &image).is_empty(), "it was stopped, or the clock was set");
    assert!(sessions.expired(Monotonic(50), &image).is_empty(), "the clock was set back");
    for now in (100..=800).step_by(100) {
        assert!(sessions.expired(Monotonic(now), &image).is_empty(), "{now}");
    }
    assert_eq!(sessions.expired(Monotonic(900), &image).len(), 1);
}

#[test]
fn a_heartbeat_while_the_clock_was_wrong_does_not_keep_a_session_alive() {
    let image = image(&[1]);
    let mut sessions = Sessions::new(900, Monotonic(0), &image);
    sessions.contact(Monotonic(1_000_000), &heartbeat(1, 50));
    assert!(sessions.expired(Monotonic(1_000_000), &image).is_empty());
    for now in (100..=900).step_by(100) {
        assert!(sessions.expired(Monotonic(now), &image).is_empty(), "{now}");
    }
    assert_eq!(sessions.expired(Monotonic(1_000), &image).len(), 1);
}

#[test]
fn a_new_registration_is_a_new_session() {
    let mut image = image(&[1]);
    let mut sessions = Sessions::new(900, Monotonic(0), &image);
    let again = RegisterBrokerRecord { broker_id: 1, broker_epoch: 200, fenced: false, ..Default::default() };
    image.apply(&[again.into()], Offset(200)).unwrap();
    for now in (0..=1600).step_by(400) {
        let expired = sessions.expired(Monotonic(now), &image);
        assert_eq!(expired.is_empty(), now < 1200, "{now}");
    }
}

#[test]
fn broker_is_unfenced_once_it_has_applied_its_registration() {
    let mut image = image(&[1, 3]);
    let mut sessions = Sessions::new(900, Monotonic(0), &image);
    assert_eq!(transition(&mut sessions, &image, &heartbeat(3, 29), false), Transition::Stay);
    assert_eq!(transition(&mut sessions, &image, &heartbeat(3, 30), false), Transition::Unfence);
    let waits = BrokerHeartbeat { wants_fence: true, ..heartbeat(3, 30) };
    assert_eq!(transition(&mut sessions, &image, &waits, false), Transition::Stay);
    image
        .apply(&[UnfenceBrokerRecord { id: 3, epoch: 30, ..Default::default() }.into()], Offset(101))
        .unwrap();
    assert_eq!(transition(&mut sessions, &image, &heartbeat(3, 101), true), Transition::Stay);
    assert_eq!(transition(&mut sessions, &image, &waits, true), Transition::Fence);
}

#[test]
fn shutdown_waits_until_all_brokers_know_the_new_leaders() {
    let mut image = image(&[1, 2]);
    let mut sessions = Sessions::new(900, Monotonic(0), &image);
    sessions.contact(Monotonic(0), &heartbeat(2, 100));
    let stops = BrokerHeartbeat { wants_shut_down: true, ..heartbeat(1, 100) };
    assert_eq!(transition(&mut sessions, &image, &stops, true), Transition::StartControlledShutdown);
    let mut broker = protocol::records::metadata::broker_registration_change_record::
        BrokerRegistrationChangeRecord::default();
    (broker.broker_id, broker.broker_epoch, broker.in_controlled_shutdown) = (1, 10, 1);
    image.apply(&[broker.into()], Offset(101)).unwrap();
    sessions.shutdown_started(BrokerId(1), Offset(101));
    assert_eq!(transition(&mut sessions, &image, &stops, true), Transition::Stay, "it leads still");
    assert_eq!(transition(&mut sessions, &image, &stops, false), Transition::Stay, "2 does not know");
    sessions.contact(Monotonic(0), &heartbeat(2, 101));
    assert_eq!(transition(&mut sessions, &image, &stops, false), Transition::ShutDown);
}
