//! Consumer groups of both protocols and one that changes between them, whose members come and go. Each group must receive every record.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use client::admin::offsets::OffsetSpec;
use client::{ClientError, ConsumerGroupMember, GroupConsumer, GroupOptions, Record, Subscription};
use futures_util::future::join_all;
use tracing::debug;

use super::records::write_and_read;
use super::{FinalCheck, Workload};
use crate::clients::{connect, number};
use crate::ledger::{Ledger, Policy};
use crate::plan::Settings;
use crate::random::{millis, one_in, pause, pick};
use crate::world::{World, eventually};

pub(super) type Received = RefCell<BTreeSet<u64>>;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let ledger = world.create_ledger("events", Policy::KeepAll, Settings::new()).await;
    Box::pin(async move {
        let groups = [pick(&["classic", "consumer"]), "mixed"].map(|group| (group, Received::default()));
        let members =
            groups.iter().chain(&groups).map(|(group, received)| member(&world, &ledger, group, received));
        let complete = async {
            write_and_read(&world, &ledger).await;
            for (group, received) in &groups {
                receive_all(&ledger, group, received).await;
            }
        };
        tokio::select! {
            _ = join_all(members) => {}
            () = complete => {}
        }
        Box::pin(async {}) as FinalCheck
    })
}

pub(super) async fn receive_all(ledger: &Ledger, group: &str, received: &Received) {
    let is_complete = async || match ledger.placed_ids().difference(&received.borrow()).next() {
        Some(id) => Err(format!("it has not received record {id}")),
        None => Ok(()),
    };
    eventually(&format!("group {group}"), is_complete).await;
}

/// Checks a record, and returns its id.
pub(super) fn receive(ledger: &Ledger, record: &Record) -> u64 {
    let id = number(record.headers[0].1.as_deref().unwrap_or_default());
    ledger.place(record.partition, record.offset, id);
    id
}

async fn member(world: &World, ledger: &Ledger, group: &str, received: &Received) {
    let options = GroupOptions {
        start: Some(OffsetSpec::Earliest),
        session_timeout: Duration::from_secs(6),
        rebalance_timeout: Duration::from_secs(6),
        commit_interval: Some(Duration::from_secs(1)),
        ..GroupOptions::new(group, Subscription::Named(vec![ledger.topic.to_owned()]))
    };
    // Ends without leaving the group if it fails, and sometimes otherwise.
    macro_rules! consume {
        ($member:ty) => {
            Box::pin(async {
                let mut member =
                    <$member>::new(connect(&world.plan.brokers, millis(3_000..=8_000)), options.clone());
                while !(world.is_active() && one_in(40)) {
                    let records = member.next().await?;
                    received.borrow_mut().extend(records.iter().map(|record| receive(ledger, record)));
                    pause(100..=600).await;
                }
                if one_in(2) { member.close().await } else { Ok::<_, ClientError>(()) }
            })
            .await
        };
    }
    loop {
        let result = if group == "classic" || group == "mixed" && one_in(2) {
            consume!(GroupConsumer)
        } else {
            consume!(ConsumerGroupMember)
        };
        debug!("a member of {group} ends: {result:?}");
        pause(100..=2_000).await;
    }
}
