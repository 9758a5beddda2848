//! The log reports topics, rebalances and evictions at its default level.

use model::ErrorCode;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use testkit::requests::{self, CREATE_TOPICS_VERSION, topic};

use super::TOPIC;
use super::every_type::{TYPES, consumer_join, join_classic, join_modern, lines, start, wait_for_line};

const REBALANCE: &str = "group rebalance started";

#[test]
fn joins_and_evictions_are_logged_for_every_group_type_and_not_again_after_a_restart() {
    let mut cluster = start(1_000, &[], Vec::new());
    join_classic(cluster.address(1), "classic", 1_000);
    join_modern(cluster.address(1), "member-1");
    for kind in TYPES {
        let group = format!("group=\"{kind}\" group_type=\"{kind}\"");
        let expired = "reason=\"session timeout expired\" member_id=\"member-";
        wait_for_line(&cluster, &["INFO", REBALANCE, &group, "members=1 reason=\"member joined\""]);
        wait_for_line(&cluster, &["INFO", "group member evicted", &group, expired, "127.0.0.1"]);
        wait_for_line(&cluster, &["INFO", REBALANCE, &group, "members=0", expired]);
    }
    cluster.stop(1);
    let counts = |cluster: &_| [REBALANCE, "evicted", "topic created"].map(|it| lines(cluster, &[it]).len());
    let before = counts(&cluster);
    cluster.restart(1);
    wait_for_line(&cluster, &["coordinator loaded", "__consumer_offsets"]);
    cluster.stop(1);
    assert_eq!(counts(&cluster), before, "{}", cluster.log(1));
}

#[test]
fn a_rebalance_names_its_cause_and_client_strings_are_escaped() {
    let cluster = start(600_000, &[], Vec::new());
    let mut client = cluster.connect(1);
    let mut heartbeat = |request: ConsumerGroupHeartbeatRequest| {
        let response = client.answer(&request, 1);
        assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::None);
        response.member_epoch
    };
    heartbeat(consumer_join("m", TOPIC));
    let member_epoch = heartbeat(consumer_join("m", "later"));
    cluster.connect(1).create_topic("later", 1);
    heartbeat(ConsumerGroupHeartbeatRequest { member_epoch, ..consumer_join("m", "later") });
    heartbeat(ConsumerGroupHeartbeatRequest { member_epoch: -1, ..consumer_join("m", "later") });
    wait_for_line(&cluster, &[REBALANCE, "member left"]);
    let logged = lines(&cluster, &[REBALANCE]);
    let reasons: Vec<&str> = logged.iter().map(|line| line.split_once("reason=").unwrap().1).collect();
    let expected = [
        r#""member joined" member_id="m""#,
        r#""member changed its subscription or metadata" member_id="m""#,
        r#""subscribed topics changed""#,
        r#""member left" member_id="m""#,
    ];
    assert_eq!(reasons, expected);

    let member = join_classic(cluster.address(1), "two\nlines\u{1b}[31m", 600_000);
    let reason = Some("closing \"now\"".into());
    let members = vec![MemberIdentity { member_id: member.member_id, reason, ..Default::default() }];
    client.answer(&LeaveGroupRequest { group_id: member.group_id, members, ..Default::default() }, 5);
    let (group, client_reason) = (r#"group="two\nlines\u{1b}[31m""#, r#"client_reason="closing \"now\"""#);
    wait_for_line(&cluster, &[REBALANCE, group, "member left", client_reason]);
}

#[test]
fn topics_are_logged_up_to_a_limit_and_the_rest_are_counted() {
    const CREATED: usize = 250;
    let mut cluster = start(600_000, &[], Vec::new());
    let mut client = cluster.connect(1);
    let name = format!("topic=\"{TOPIC}\"");
    wait_for_line(&cluster, &["INFO", "topic created", &name, "partitions=1 replication_factor=1"]);
    cluster.client().delete_topic(TOPIC);
    wait_for_line(&cluster, &["INFO", "topic deleted", &name]);

    let topics = (0..CREATED).map(|n| topic(&format!("many-{n}"), 1, 1));
    let created = client.answer(&requests::create_topics(topics), CREATE_TOPICS_VERSION);
    assert!(created.topics.iter().all(|topic| topic.error_code == 0));
    cluster.stop(1);
    let logged = lines(&cluster, &["topic created", "topic=\"many-"]).len();
    let summaries = lines(&cluster, &["INFO", "log lines suppressed", "event=\"topic created\""]);
    let count = |line: &String| line.split_once("suppressed=").unwrap().1.parse::<usize>().unwrap();
    assert!(logged < CREATED, "{logged}");
    assert_eq!(logged + summaries.iter().map(count).sum::<usize>(), CREATED, "{summaries:?}");
}
