//! An active controller that receives no heartbeats from most brokers.

use std::cell::Cell;

use super::snapshots::{Wires, broker};
use super::*;

thread_local! {
    static NOW_MS: Cell<i64> = const { Cell::new(0) };
}

#[tokio::test]
async fn most_brokers_are_fenced_only_if_no_other_controller_hears_from_them() {
    let (dir, wires) = (tempfile::tempdir().unwrap(), Wires::default());
    let mut controllers = Vec::new();
    for id in 1..=3 {
        controllers.push(wires.start_with_clock(id, dir.path(), || Monotonic(NOW_MS.get())).await);
    }
    for id in 4..=6 {
        let registration = BrokerRegistration { log_dirs: vec![Uuid([id; 16])], ..broker(id.into()) };
        while wires.active().await.register_broker(registration.clone()).await.is_err() {}
    }
    let fenced =
        |controller: &Controller| controller.image().brokers().filter(|broker| broker.fenced).count();

    let blocked = wires.active().await;
    let witness = controllers.iter().find(|other| !Arc::ptr_eq(other, &blocked)).unwrap();
    while blocked.is_active() {
        for id in 4..=6 {
            witness.fetch_metadata((BrokerId(id), Uuid::ZERO), Offset(0), 0).unwrap();
        }
        NOW_MS.set(NOW_MS.get() + 1000);
        blocked.fence_expired_brokers().await;
        assert_eq!(fenced(&blocked), 0);
    }

    // The brokers are silent towards every controller from here on.
    loop {
        let active = wires.active().await;
        NOW_MS.set(NOW_MS.get() + 1000);
        active.fence_expired_brokers().await;
        if fenced(&active) == 3 {
            break;
        }
        assert!(NOW_MS.get() < 1_000_000, "the brokers are never fenced");
    }
    for controller in controllers {
        controller.shutdown().await;
    }
}
