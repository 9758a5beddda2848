//! The offsets, members and settings of mirrored groups.

use client::admin::groups::{self, Committer, GroupOffset};
use tests::tool::end;
use tests::wait::until;

use super::{numbers, start};

#[test]
fn neither_an_open_transaction_nor_large_metadata_holds_up_offsets() {
    let ((_source, east), (_target, west)) = (start(&["offset.metadata.max.bytes=30000"]), start(&[]));
    east.says("topic create t other -n 1");
    east.write("t", &numbers(0..10));
    let producer = east.open_transaction("other", "open");
    let offset = GroupOffset {
        topic: "t".to_owned(),
        partition: 0,
        offset: 7,
        leader_epoch: -1,
        metadata: "x".repeat(20_000),
    };
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let cluster = east.client();
        groups::commit_all(&cluster, "large", &Committer::outsider(), &[offset])
            .await
            .unwrap()
            .remove(0)
            .1
            .unwrap();
    });
    east.says("consume t --group g --from start -n 4");
    west.mirror(&east, "");
    until("both groups have their offsets", || {
        ["g", "large"].map(|it| west.group_offset(it)) == [Some(4), Some(7)]
    });
    assert_eq!(west.says("consume other --committed"), "");
    end(producer);
}

#[test]
fn a_failback_lowers_the_offsets_of_groups_that_the_source_does_not_know() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    east.write("t", "a\n");
    west.mirror(&east, "");
    west.await_output("consume t", "a\n");
    west.says("mirror failover m --yes");
    east.write("t", "lost\nlost\n");
    east.says("consume t --group idle --from start");
    east.says("config set group:queue share.auto.offset.reset=earliest");
    east.says("consume t --share-group queue -n 3");
    west.write("t", "b\nc\nd\n");

    east.mirror(&west, "--failback --yes");
    east.await_output("consume t", "a\nb\nc\nd\n");
    assert_eq!(east.says("consume t --group idle"), "b\nc\nd\n");
    // A share group's stored start offset can be lower than what it has acknowledged.
    let mut received = String::new();
    until("the share group has reached the end", || {
        received += &east.says("consume t --share-group queue -n 1");
        received.ends_with("d\n")
    });
    assert_eq!(received.trim_start_matches("a\n"), "b\nc\nd\n");
}

#[test]
fn a_group_runs_in_one_cluster_and_verify_accepts_its_move() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    // The log ends in a marker.
    east.says("produce t --txn x --value a");
    east.says("config set group:queue share.isolation.level=read_committed");
    west.mirror(&east, "");
    west.await_part("config get group:queue", "read_committed");
    east.says("consume t --group g --from start -n 1");
    until("the offset is copied", || west.group_offset("g").is_some());
    east.write("t", "b\n");
    let moved = west.member("t", "g", 3);
    west.says("mirror verify m");

    let original = east.member("t", "g", 3);
    west.await_part("group list", "Empty");
    west.refuses("mirror promote m --reverse", "group g reads topic t in the source");
    east.write("t", "still writable\n");
    end(original);
    end(moved);
}

#[test]
fn a_group_that_is_new_in_the_source_continues_at_its_offset() {
    let ((source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    east.write("t", "a\nb\n");
    east.says("consume t --group old --from start -n 1");
    west.says(&format!("mirror create m --from {} sync.ms=3600000", east.0));
    west.await_output("consume t", "a\nb\n");
    until("a round has ended", || west.group_offset("old") == Some(1));

    // A join starts a round, so each group must appear in the source after the previous one has moved.
    for group in ["first", "second"] {
        let line = format!("consume t --group {group} --from start -n 1");
        assert_eq!(east.says(&line), "a\n");
        assert_eq!(west.says(&line), "b\n");
    }
    assert_eq!(west.says("consume t --group local --from start -n 1"), "a\n");
    drop(source);
    assert_eq!(west.says("consume t --group without-source --from start -n 1"), "a\n");
}

#[test]
fn a_prefixed_mirror_leaves_a_local_group_of_the_same_name_alone() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    for side in [&east, &west] {
        side.says("topic create t -n 1");
        side.write("t", "a\n");
    }
    let original = east.member("t", "g", 1);
    west.mirror(&east, "prefix=east.");
    until("the offset is copied", || west.group_offset("g") == Some(1));
    assert_eq!(west.says("consume t --group g --from start -n 1"), "a\n");
    end(original);
}
