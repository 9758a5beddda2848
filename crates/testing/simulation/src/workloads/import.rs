//! Imports records with their original offsets, as `ottla import` does, into partitions that start at the source's log start offset.

use std::rc::Rc;

use bytes::Bytes;
use client::admin::copies::{self, Appended, Copies};
use futures_util::future::join_all;
use model::{BatchBuilder, Offset};

use super::records::read;
use super::{Workload, without_final_check};
use crate::clients::{Client, push};
use crate::ledger::{Ledger, Policy};
use crate::plan::Settings;
use crate::random::{pause, pick};
use crate::world::World;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let ledger = world.create_ledger("imported", Policy::KeepAll, Settings::new()).await;
    without_final_check(async move {
        let both = async |partition| {
            tokio::join!(import(&world, &ledger, partition), read(&world, &ledger, partition))
        };
        join_all((0..ledger.partitions).map(both)).await;
    })
}

async fn import(world: &World, ledger: &Ledger, partition: i32) {
    let (client, log_start_offset) = (world.client(), pick(&[0, 1, 1_000, 1 << 40]));
    let empty = Copies { topic: ledger.topic.to_owned(), partition, log_start_offset, batches: Bytes::new() };
    pause(2_000..=20_000).await;
    ledger.begin_deletion(partition, log_start_offset);
    let mut end = log_start_offset;
    while world.is_active() {
        let mut batch = BatchBuilder::new().with_base_offset(Offset(end));
        let ids: Vec<u64> = (0..rand::random_range(1..=4)).map(|_| world.new_id()).collect();
        for id in ids.iter().copied() {
            ledger.send(partition, id, push(&mut batch, id, id, false, 0));
        }
        let offsets = end..end + i64::from(batch.records_count());
        end = offsets.end;
        let copies = Copies { batches: batch.build(), ..empty.clone() };
        // After an error, only a request without batches can tell whether the batch is committed.
        while !commits(&client, &copies, end).await && !commits(&client, &empty, end).await {}
        offsets.zip(ids).for_each(|(offset, id)| ledger.place(partition, offset, id));
        ledger.complete_deletion(partition, log_start_offset, world.new_id());
        pause(0..=800).await;
    }
}

/// Returns whether the leader reports all records before `end` as committed.
async fn commits(client: &Client, copies: &Copies, end: i64) -> bool {
    match copies::append(&client.cluster(), std::slice::from_ref(copies)).await.remove(0) {
        Ok(Appended::Until(committed)) if committed >= end => return true,
        Ok(_) => pause(10..=100).await,
        Err(error) => client.recover("an import", &error).await,
    }
    false
}
