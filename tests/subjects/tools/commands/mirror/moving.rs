//! Topics that change their cluster.

use tests::cluster::Cluster;
use tests::tool::end;

use super::{Side, start};

#[test]
fn a_failback_saves_the_surplus_and_a_switchover_reverses_the_mirror() {
    let settings = [
        "offsets.topic.num.partitions=2",
        "transaction.state.log.num.partitions=2",
        "group.initial.rebalance.delay.ms=0",
    ];
    let mut source = Cluster::start(3, &settings);
    let (east, (_target, west)) = (Side(source.bootstrap()), start(&[]));
    east.says("topic create t -n 1 -r 3");
    east.write("t", "a\n");
    west.mirror(&east, "");
    let mut producer = east.open_transaction("t", "split");
    west.await_output("consume t --uncommitted", "a\nsplit\n");
    west.says("mirror failover m --yes");
    drop(producer.stdin.take());
    assert!(producer.wait().unwrap().success());
    east.write("t", "surplus\n");
    east.says("consume t --group g --from start --uncommitted");
    west.write("t", "b\nc\nd\n");
    west.says("consume t --group g --from start -n 1 --uncommitted");

    // One replica misses the truncation.
    source.stop(3);
    east.refuses(&format!("mirror create m --from {}", west.0), "--failback");
    east.mirror(&west, "--failback --yes");
    east.await_output("consume t --committed", "a\nb\nc\nd\n");
    assert_eq!(east.says("consume t.unmirrored --uncommitted"), "split\nsurplus\n");
    tests::wait::until("the group has the new source's offset", || east.group_offset("g") == Some(1));
    source.restart(3);
    source.await_caught_up(3);
    source.await_safe_to_stop(1);
    source.stop(1);
    east.says("mirror verify m");

    assert_eq!(east.says("mirror promote m --reverse"), "t is writable\n");
    west.refuses("produce t --value x", "mirror m");
    east.write("t", "e\n");
    west.await_output("consume t --committed", "a\nb\nc\nd\ne\n");
    assert_eq!(west.says("consume t --uncommitted -f %o%v"), east.says("consume t --uncommitted -f %o%v"));
    assert_eq!(west.says("topic list -o name"), "t\n");
}

#[test]
fn a_promotion_that_times_out_leaves_the_source_writable() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    let mut producer = east.open_transaction("t", "open");
    west.mirror(&east, "");
    west.await_state("t", "mirroring");
    west.refuses("mirror promote m --reverse --wait 2s", "mirroring continues");
    drop(producer.stdin.take());
    assert!(producer.wait().unwrap().success());
    tests::wait::until("the source is writable", || east.tool("produce t --value a").run().code == Some(0));
    west.await_output("consume t --committed", "open\na\n");

    west.says("mirror forward m");
    west.write("t", "b\n");
    assert_eq!(east.says("consume t"), "open\na\nb\n");
    west.refuses("produce t --txn local --value x", "");
    assert_eq!(west.says("mirror promote m"), "t is writable\n");
    west.write("t", "c\n");
    east.write("t", "late\n");
    west.await_part("mirror describe m", "in the source");
    assert_eq!(west.says("consume t"), "open\na\nb\nc\n");
}

#[test]
fn producer_ids_do_not_collide_at_the_end_of_a_chain() {
    let ((_a, first), (_b, second), (_c, third)) = (start(&[]), start(&[]), start(&[]));
    first.says("topic create t -n 1");
    first.write("t", "a\n");
    second.mirror(&first, "");
    second.await_output("consume t", "a\n");
    third.mirror(&second, "");
    for (side, line) in [(&second, "b\n"), (&third, "c\n")] {
        side.says("mirror failover m --yes");
        side.write("t", line);
        third.await_part("consume t", line);
    }
    assert_eq!(third.says("consume t"), "a\nb\nc\n");
}

#[test]
fn a_drill_is_reverted_and_sets_aside_only_what_it_wrote() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    east.write("t", "a\n");
    let mut producer = east.open_transaction("t", "split");
    west.mirror(&east, "");
    west.await_output("consume t --uncommitted", "a\nsplit\n");
    // The pause must not outlast the failover.
    west.says("mirror pause m");
    west.says("mirror failover m --yes");
    west.write("t", "drill\n");
    assert_eq!(west.says("consume t --group g --from start --committed"), "a\ndrill\n");
    drop(producer.stdin.take());
    assert!(producer.wait().unwrap().success());
    east.write("t", "b\n");

    assert_eq!(west.says("mirror revert m --yes"), "reverting t\n");
    west.await_output("consume t --committed", "a\nsplit\nb\n");
    assert_eq!(west.says("consume t --group g --committed"), "split\nb\n");
    assert_eq!(west.says("consume t.unmirrored"), "drill\n");
    west.refuses("produce t --value x", "mirror m");
    west.says("mirror verify m");
    assert_eq!(east.says("topic list -o name"), "t\n");
}

#[test]
fn failbacks_work_after_a_deletion_and_keep_what_an_earlier_one_has_copied() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    east.write("t", "a\n");
    west.mirror(&east, "");
    west.await_output("consume t", "a\n");
    west.says("mirror failover m --yes");
    west.says("mirror delete m");
    east.write("t", "first surplus\n");
    west.write("t", "b\n");
    east.mirror(&west, "--failback --yes");
    east.await_output("consume t", "a\nb\n");

    east.says("mirror failover m --yes");
    east.write("t", "second surplus\n");
    west.write("t", "c\n");
    east.mirror(&west, "--failback --yes");
    east.await_output("consume t", "a\nb\nc\n");
    assert_eq!(east.says("consume t.unmirrored"), "first surplus\nsecond surplus\n");
}

#[test]
fn a_failback_leaves_no_transaction_open_that_the_new_source_never_saw() {
    for ends_before_failback in [true, false] {
        let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
        east.says("topic create t -n 1");
        let mut open = Some(east.open_transaction("t", "deleted"));
        east.write("t", "a\n");
        east.says("topic trim t --before 1 --yes");
        west.mirror(&east, "");
        west.await_output("consume t --committed", "a\n");
        west.says("mirror failover m --yes");
        if let Some(mut producer) = open.take_if(|_| ends_before_failback) {
            drop(producer.stdin.take());
            assert!(producer.wait().unwrap().success());
        }
        west.write("t", "b\n");
        east.mirror(&west, "--failback --yes");
        east.await_output("consume t --committed", "a\nb\n");
        open.into_iter().for_each(end);
    }
}

#[test]
fn a_consumer_in_the_source_blocks_a_promotion_only_while_it_is_behind() {
    let sessions =
        ["group.consumer.session.timeout.ms=600000", "group.consumer.max.session.timeout.ms=600000"];
    let ((_source, east), (_target, west)) = (start(&sessions), start(&[]));
    east.says("topic create t -n 1");
    east.says("produce t --txn x --value a");
    east.member_at("t", "g", 1);
    west.mirror(&east, "");
    west.await_state("t", "mirroring");
    assert_eq!(west.says("mirror promote m --dry-run"), "would promote t\n");

    let forwarding = west.finishes("mirror forward m");
    assert!(forwarding.stderr.contains("as the mirror's user"), "{forwarding}");
    west.write("t", "b\n");
    west.refuses("mirror promote m --dry-run", "group g has members in the source");
    // The promotion never gets as far as pausing the producers.
    std::thread::scope(|scope| {
        let promotion = scope.spawn(|| west.refuses("mirror promote m --wait 13s", "mirroring continues"));
        while !promotion.is_finished() {
            west.says("produce t --value c -X retries=0");
        }
    });
}

#[test]
fn a_restored_target_changes_nothing_in_the_source_until_it_is_confirmed() {
    let ((_source, east), (mut target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    west.mirror(&east, "");
    west.await_state("t", "mirroring");
    west.says("mirror forward m");
    target.broker.stop();
    std::fs::write(target.broker.data_dir().join(".restored"), "").unwrap();
    let _restored = target.broker.restart();
    east.write("t", "a\n");
    west.await_output("consume t", "a\n");
    west.refuses("mirror promote m --reverse", "confirm-original");
    west.refuses("produce t --value drill -X retries=0 --timeout 5s", "confirm-original");

    west.says("cluster confirm-original --yes");
    west.write("t", "b\n");
    assert_eq!(east.says("consume t"), "a\nb\n");
}
