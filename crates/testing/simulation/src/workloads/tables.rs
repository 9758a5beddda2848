//! Iceberg tables of the other workloads' topics. In the end a table has each committed record once, or each key's last, and every
//! snapshot that it lists is readable.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::tables::{self, Action, Change, TableReport};
use client::{ClientError, Cluster};
use parquet::file::reader::SerializedFileReader;
use parquet::record::reader::RowIter;
use parquet::record::{Field, Row};
use table_format::{Content, FileInfo, Manifest, Snapshot, TableMetadata};
use tracing::info;

use super::{FinalCheck, Workload};
use crate::alarms::{self, Cause};
use crate::clients::number;
use crate::convergence::read_whole;
use crate::ledger::{Ledger, Policy};
use crate::nodes::Node;
use crate::random::{one_in, pause, pick};
use crate::world::{World, eventually};

/// The id and key of each row, by partition and offset.
type Rows = BTreeMap<(i32, i64), (u64, u64)>;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let ledgers: Vec<Rc<Ledger>> = world.ledgers.borrow().values().cloned().collect();
    let ledger = Rc::clone(&ledgers[rand::random_range(0..ledgers.len())]);
    // No workload uses a key in several partitions.
    let is_upsert = one_in(3) != (ledger.policy == Policy::Compaction);
    let mode = if is_upsert { "upsert" } else { "append" };
    let settings = [
        ("value", "bytes"),
        ("commit.ms", pick(&["500", "3000"])),
        ("snapshot.retention.ms", pick(&["0", "5000"])),
        ("partition.by", pick(&["none", "bucket(2, _kafka_offset)"])),
        ("mode", mode),
    ];
    info!(topic = ledger.topic, ?settings, "table is enabled");
    set(&world, ledger.topic, &settings).await;
    Box::pin(async move {
        let client = world.client();
        while world.is_active() {
            pause(1_000..=6_000).await;
            drop(flush(&client.cluster(), ledger.topic).await);
        }
        Box::pin(async move { Box::pin(check(&world, &ledger, is_upsert)).await }) as FinalCheck
    })
}

async fn set(world: &World, topic: &str, settings: &[(&str, &str)]) {
    let change = |(key, value): &(&str, &str)| {
        (format!("ottla.table.{key}"), configs::Change::Set, Some((*value).to_owned()))
    };
    let changes = [(Resource::new(ResourceKind::Topic, topic), settings.iter().map(change).collect())];
    world.client().retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1).await;
}

async fn flush(cluster: &Cluster, table: &str) -> Result<Option<TableReport>, ClientError> {
    tables::change(cluster, &Change { table: table.to_owned(), action: Action::Flush }).await?;
    Ok(tables::describe(cluster, Some(table)).await?.tables.pop())
}

async fn check(world: &World, ledger: &Ledger, is_upsert: bool) {
    let topic = ledger.topic;
    let has_caught_up = async || {
        let cluster = world.client().cluster();
        let report =
            flush(&cluster, topic).await.map_err(|error| error.to_string())?.ok_or("it is not listed")?;
        assert_ne!(report.state, "stopped", "{report:?}");
        if report.state != "running" || report.lag_records != Some(0) {
            return Err(format!("{report:?}"));
        }
        // At once, because the next commit may delete these files.
        let rows = read_table(world, report.metadata_file.as_deref().unwrap())?;
        let mut log = BTreeMap::new();
        for index in 0..ledger.partitions {
            let read =
                async { read_whole(&cluster, cluster.leader(topic, index).await?, ledger, index).await };
            log.extend(
                read.await
                    .map_err(|error| error.to_string())?
                    .records
                    .into_iter()
                    .map(|it| ((index, it.offset), it)),
            );
        }
        Ok((report, rows, log))
    };
    let (report, rows, log) = eventually("the table", has_caught_up).await;
    assert_eq!((report.rows, report.invalid_records), (rows.len() as u64, 0), "{report:?}");
    // A full disk ends the hold, and DeleteRecords ignores it.
    let was_full =
        |node: &Node| alarms::is_excused(node.machine, Duration::ZERO, |cause| *cause == Cause::Full);
    assert!(
        report.lost_offsets as i64 <= ledger.deletable_offsets() || world.nodes.iter().any(was_full),
        "{report:?}"
    );
    let ids: BTreeSet<u64> = rows.values().map(|(id, key)| if is_upsert { *key } else { *id }).collect();
    assert!(ids.len() == rows.len(), "table {topic} has a record or key twice: {rows:?}");
    for (place, (id, _)) in &rows {
        assert!(
            log.get(place).is_none_or(|it| it.id == *id && it.is_visible),
            "table {topic} has record {id} at {place:?}: {:?}",
            log.get(place)
        );
    }
    let mut keys = BTreeSet::new();
    for (place, seen) in log.iter().rev().filter(|(_, seen)| seen.is_visible) {
        let sent = ledger.sent(place.0, seen.id);
        let is_expected = !is_upsert || keys.insert(sent.key) && !sent.is_tombstone();
        // The table may have followed a deletion that failed later, with its leader.
        let is_skipped = report.lost_offsets > 0 && ledger.is_deletable(place.0, place.1);
        assert!(
            rows.contains_key(place) == is_expected || is_expected && is_skipped,
            "table {topic} and record {} at {place:?}",
            seen.id
        );
        assert!(
            !(is_upsert && sent.is_tombstone())
                || rows.iter().all(|(at, (_, key))| *key != sent.key || at > place),
            "key {} is not deleted",
            sent.key
        );
    }
    // An index holds memory.
    set(world, topic, &[("mode", "off")]).await;
}

/// Returns the rows of the current snapshot. Fails only if that metadata has been replaced and deleted.
fn read_table(world: &World, metadata_file: &str) -> Result<Rows, String> {
    let metadata = world.store.read(metadata_file).ok_or("its metadata is gone")?;
    let metadata = TableMetadata::parse(serde_json::from_slice(&metadata).unwrap()).unwrap();
    let read = |url: &str| world.store.read(url).ok_or_else(|| format!("{url} is missing"));
    let files_of = |snapshot: &Snapshot| {
        let mut files = Vec::new();
        for manifest in Manifest::list("", &read(&snapshot.manifest_list)?).unwrap() {
            let bytes = read(&manifest.url)?;
            files.extend(manifest.load(&bytes).unwrap().files);
        }
        files.iter().try_for_each(|file| read(&file.url).map(drop)).map(|()| files)
    };
    metadata.snapshots.iter().try_for_each(|snapshot| files_of(snapshot).map(drop))?;
    let (data, deletes): (Vec<_>, Vec<_>) = files_of(metadata.current_snapshot().unwrap())?
        .into_iter()
        .partition(|it| it.content == Content::Data);
    let rows_of = |file: &FileInfo| {
        RowIter::from_file_into(Box::new(SerializedFileReader::new(read(&file.url).unwrap()).unwrap()))
            .map(Result::unwrap)
    };
    let position = |row: Row| match (column(&row, "file_path"), column(&row, "pos")) {
        (Field::Str(path), Field::Long(position)) => (path.clone(), *position),
        other => panic!("a delete is {other:?}"),
    };
    let (deleted, mut rows): (BTreeSet<(String, i64)>, _) =
        (deletes.iter().flat_map(rows_of).map(position).collect(), Rows::new());
    for file in &data {
        for (_, row) in (0..)
            .zip(rows_of(file))
            .filter(|(position, _)| !deleted.contains(&(file.url.to_string(), *position)))
        {
            let cells = ["_kafka_partition", "_kafka_offset", "_kafka_key", "_kafka_headers"]
                .map(|name| column(&row, name));
            let [Field::Int(partition), Field::Long(offset), Field::Bytes(key), Field::ListInternal(headers)] =
                cells
            else {
                panic!("{row}")
            };
            let [Field::Group(header)] = headers.elements() else { panic!("{row}") };
            let Field::Bytes(id) = column(header, "value") else { panic!("{row}") };
            assert!(
                rows.insert((*partition, *offset), (number(id.data()), number(key.data()))).is_none(),
                "the table has {row} twice"
            );
        }
    }
    Ok(rows)
}

fn column<'a>(row: &'a Row, name: &str) -> &'a Field {
    row.get_column_iter().find(|(known, _)| *known == name).unwrap().1
}
