//! `ottla group` and `ottla consume --group`.

use std::io::{BufRead as _, BufReader};

use tests::tool::signal;
use tests::wait;

use super::Setting;

#[test]
fn a_group_commits_what_was_written_out_and_no_more() {
    let setting = Setting::new(&[]);
    setting.fill("orders", "1", "a:1\nb:2\nc:3\nd:4\n");
    assert_eq!(setting.says(&["consume", "orders", "--group", "billing", "-n", "3"]), "1\n2\n3\n");
    let (lag, code) = setting.json(&["group", "lag", "billing"]);
    assert_eq!((code, &lag["items"][0]["lag"]), (Some(0), &1.into()), "{lag}");
    setting.fails(&["group", "lag", "billing", "--max-lag", "0"], 1);
    assert_eq!(setting.says(&["consume", "orders", "--group", "billing"]), "4\n");
    assert_eq!(setting.json(&["group", "lag", "billing", "--max-lag", "0"]).1, Some(0));
}

#[test]
fn a_group_is_as_far_behind_as_its_next_record_is_old() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "orders"]);
    for (value, time) in [("1", "3h ago"), ("2", "2h ago")] {
        setting.says(&["produce", "orders", "--value", value, "--timestamp", time]);
    }
    setting.says(&["consume", "orders", "--group", "billing", "-n", "1"]);
    let (lag, _) = setting.json(&["group", "lag", "--sample", "100ms"]);
    let item = &lag["items"][0];
    let behind = item["behind_seconds"].as_u64().unwrap();
    assert!((7_200..7_300).contains(&behind), "{lag}");
    assert_eq!(item["caught_up_in"], "never", "{lag}");
    setting.fails(&["group", "lag", "--max-time", "1h"], 1);
}

#[test]
fn a_group_is_moved_copied_and_deleted() {
    let setting = Setting::new(&[]);
    setting.fill("orders", "1", "a:1\nb:2\nc:3\n");
    setting.says(&["consume", "orders", "--group", "one"]);
    let seek = |args: &[&str]| setting.says(&[&["group", "seek"], args].concat());
    assert_eq!(seek(&["one", "--to", "-2", "--dry-run"]), "would move orders-0 from 3 to 1\n");
    assert_eq!(seek(&["one", "--to", "start", "--yes"]), "moved orders-0 from 3 to 0\n");
    assert_eq!(seek(&["one", "--by", "2", "--yes"]), "moved orders-0 from 0 to 2\n");
    assert_eq!(seek(&["two", "--to-group", "one", "--yes"]), "moved orders-0 to 2\n");
    assert_eq!(setting.says(&["consume", "orders", "--group", "two"]), "3\n");
    assert_eq!(setting.says(&["group", "list", "-o", "name"]), "one\ntwo\n");
    let (answer, code) = setting.json(&["group", "delete", "one", "nobody", "--yes"]);
    assert_eq!((code, &answer["items"][0]["group"]), (Some(1), &"one".into()), "{answer}");
    assert_eq!(answer["errors"][0]["code"], "GROUP_ID_NOT_FOUND", "{answer}");
}

#[test]
fn members_share_the_partitions_and_take_over_from_each_other() {
    let setting = Setting::new(&[]);
    setting.says(&["topic", "create", "orders", "-n", "4"]);
    let consume = ["consume", "orders", "--group", "billing", "--follow", "--from", "start"];
    let mut members = [setting.tool(&consume).spawn(), setting.tool(&consume).spawn()];
    let shares = || {
        let (group, _) = setting.json(&["group", "describe", "billing"]);
        let members = group["items"][0]["members"].as_array().cloned().unwrap_or_default();
        members.iter().map(|member| member["partitions"].as_array().unwrap().len()).collect::<Vec<_>>()
    };
    wait::until("both members have two partitions", || shares() == [2, 2]);
    // The member commits and leaves, and the other one gets all partitions immediately.
    signal(&members[0], "INT");
    assert!(members[0].wait().unwrap().success());
    wait::until("the other member has all partitions", || shares() == [4]);
    for partition in ["0", "1", "2", "3"] {
        setting.says(&["produce", "orders", "--value", partition, "--partition", partition]);
    }
    let lines = BufReader::new(members[1].stdout.take().unwrap()).lines();
    let mut read: Vec<String> = lines.take(4).map(Result::unwrap).collect();
    read.sort();
    assert_eq!(read, ["0", "1", "2", "3"]);
    signal(&members[1], "INT");
    assert!(members[1].wait().unwrap().success());
    assert_eq!(setting.json(&["group", "lag", "billing", "--max-lag", "0"]).1, Some(0));
}
