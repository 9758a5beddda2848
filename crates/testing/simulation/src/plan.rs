//! The shape of one run: its nodes and their settings.

use std::collections::BTreeMap;

use crate::focus::Focus;
use crate::random::{one_in, pick};

pub(crate) const BROKER_PORT: u16 = 9092;
pub(crate) const CONTROLLER_PORT: u16 = 9093;
pub(crate) const METRICS_PORT: u16 = 9644;

pub(crate) const JOURNAL_DIR: &str = "ottla.flush.journal.dir";
const LEADER_BALANCE_INTERVAL: &str = "leader.imbalance.check.interval.seconds";
const SCRUB_INTERVAL: &str = "ottla.scrub.interval.ms";
const SELF_BALANCING: &str = "ottla.balance.enable";
const RACKS: [&str; 4] = ["a", "a", "b", "c"];

pub(crate) type Settings = BTreeMap<String, String>;

#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) brokers: Vec<i32>,
    pub(crate) controllers: Vec<i32>,
    pub(crate) quorum: Quorum,
    pub(crate) log_dirs: Vec<&'static str>,
    pub(crate) is_tiered: bool,
    pub(crate) has_tables: bool,
    pub(crate) focus: Focus,
    /// The time that a packet takes between two nodes. Distant followers pipeline their fetches.
    pub(crate) distance_ms: u64,
    /// The settings that vary between runs.
    tuning: Settings,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quorum {
    Static,
    Dynamic,
    /// Dynamic, and voters are removed and added again.
    Changing,
}

impl Plan {
    pub(crate) fn new(seed: u64) -> Self {
        let (focus, (brokers, controllers)) = Focus::of(seed);
        let (brokers, controllers): (Vec<i32>, Vec<i32>) = (brokers.collect(), controllers.collect());
        let balances = !focus.is_orderly() || focus == Focus::Availability && one_in(4);
        let checks_availability = focus == Focus::Availability;
        let mut tuning = vec![
            ("log.retention.check.interval.ms", pick(&["500", "3000"])),
            ("log.segment.delete.delay.ms", pick(&["0", "1000", "60000"])),
            ("log.cleaner.backoff.ms", pick(&["200", "1000"])),
            // Batches are damaged only below the checkpoint.
            (
                "log.flush.offset.checkpoint.interval.ms",
                if focus == Focus::Damage { "1000" } else { pick(&["1000", "60000"]) },
            ),
            ("log.flush.start.offset.checkpoint.interval.ms", pick(&["1000", "60000"])),
            ("log.index.interval.bytes", pick(&["100", "4096"])),
            ("log.roll.ms", pick(&["604800000", "3000"])),
            ("replica.fetch.max.bytes", pick(&["2000", "1048576"])),
            ("num.replica.fetchers", pick(&["1", "2"])),
            ("num.replica.alter.log.dirs.threads", pick(&["1", "1", "2"])),
            (LEADER_BALANCE_INTERVAL, if balances { pick(&["5", "300"]) } else { "300" }),
            ("metadata.log.max.record.bytes.between.snapshots", pick(&["4096", "20971520"])),
            ("metadata.max.retention.bytes", pick(&["0", "104857600"])),
            ("share.coordinator.snapshot.update.records.per.snapshot", pick(&["5", "500"])),
            ("offsets.topic.segment.bytes", pick(&["1048576", "104857600"])),
            ("offsets.topic.compression.codec", pick(&["0", "0", "3"])),
            (SELF_BALANCING, if balances && one_in(3) { "true" } else { "false" }),
            // The workloads' topics have their own, and internal topics must ignore it.
            ("log.retention.ms", pick(&["604800000", "5000"])),
        ];
        if !one_in(3) {
            tuning.push((SCRUB_INTERVAL, pick(&["5000", "20000"])));
        }
        if one_in(4) {
            tuning.push((JOURNAL_DIR, "/disk/journal"));
        }
        if focus == Focus::Scale || !checks_availability && one_in(4) {
            tuning.push(("ottla.controller.batch.partitions", pick(&["1", "3"])));
        }
        if !checks_availability {
            tuning.push(("replica.lag.time.max.ms", pick(&["2000", "30000"])));
            tuning.push((
                "broker.session.timeout.ms",
                match focus {
                    Focus::ReusedName => "9000",
                    Focus::Unsynced => "2000",
                    _ => pick(&["2000", "2000", "5000"]),
                },
            ));
            tuning.push(("broker.heartbeat.interval.ms", "500"));
        }
        Self {
            quorum: if controllers.len() > 1 && !focus.is_orderly() && one_in(3) {
                pick(&[Quorum::Dynamic, Quorum::Changing])
            } else {
                Quorum::Static
            },
            brokers,
            controllers,
            log_dirs: if one_in(3) != (focus == Focus::Compaction) {
                vec!["/disk/a", "/disk/b"]
            } else {
                vec!["/disk/a"]
            },
            is_tiered: focus == Focus::Tiering
                || focus == Focus::Transactions && one_in(4)
                || focus.allows_one_in(3),
            has_tables: focus == Focus::Tables || !focus.is_orderly() && focus.allows_one_in(3),
            focus,
            distance_ms: pick(&[0, 0, 3, 10]),
            tuning: settings(&tuning),
        }
    }

    /// Returns the plan of both twins of a seed. Consecutive seeds have one broker and three, with and without a dedicated controller.
    pub(crate) fn of_twins(seed: u64) -> Self {
        let layouts = [(1..=1, 1..=1), (1..=1, 2..=2), (1..=3, 1..=3), (1..=3, 4..=4)];
        let (brokers, controllers) = layouts[seed as usize % layouts.len()].clone();
        Self {
            brokers: brokers.collect(),
            controllers: controllers.collect(),
            quorum: Quorum::Static,
            log_dirs: vec!["/disk/a"],
            is_tiered: true,
            has_tables: false,
            focus: Focus::Mixed,
            distance_ms: 0,
            tuning: settings(&[
                ("log.retention.check.interval.ms", "1000"),
                ("log.cleaner.backoff.ms", "1000"),
                ("log.segment.delete.delay.ms", "4000"),
                ("ottla.remote.storage.delete.delay.ms", "4000"),
                ("metadata.log.max.record.bytes.between.snapshots", "4096"),
                (SELF_BALANCING, "false"),
            ]),
        }
    }

    /// Returns the plan of a calm run, with one broker or three.
    pub(crate) fn of_calm_run(is_single: bool) -> Self {
        let mut plan = Self::of_twins(if is_single { 0 } else { 2 });
        plan.is_tiered = false;
        plan.tuning.extend(settings(&[("offsets.retention.check.interval.ms", "2000")]));
        plan
    }

    /// Returns the plan of a burst: three brokers with the default timeouts.
    pub(crate) fn of_bursts() -> Self {
        Self {
            log_dirs: pick(&[vec!["/disk/a"], vec!["/disk/a"], vec!["/disk/a", "/disk/b"]]),
            is_tiered: false,
            distance_ms: pick(&[0, 0, 3]),
            tuning: settings(&[(SELF_BALANCING, "false")]),
            ..Self::of_twins(pick(&[2, 3]))
        }
    }

    /// Returns the plan of a drill, with the brokers from 1 to `brokers`. Its background work has the default intervals.
    pub(crate) fn of_drill(brokers: i32, controllers: &[i32]) -> Self {
        Self {
            brokers: (1..=brokers).collect(),
            controllers: controllers.to_vec(),
            has_tables: true,
            tuning: settings(&[
                ("ottla.metrics.listener", &format!("0.0.0.0:{METRICS_PORT}")),
                ("remote.log.manager.task.interval.ms", "30000"),
                ("log.initial.task.delay.ms", "30000"),
                ("producer.id.expiration.check.interval.ms", "600000"),
                ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "10000"),
            ]),
            ..Self::of_twins(0)
        }
    }

    /// Returns the plan of a small cluster with the same tuning, for mirrors.
    pub(crate) fn second_cluster(&self) -> Self {
        let brokers: Vec<i32> = pick(&[11..=11, 11..=13]).collect();
        Self {
            controllers: brokers.clone(),
            brokers,
            quorum: Quorum::Static,
            log_dirs: vec!["/disk/a"],
            is_tiered: false,
            has_tables: false,
            focus: Focus::Mixed,
            distance_ms: 0,
            tuning: self.tuning.clone(),
        }
    }

    pub(crate) fn checks_availability(&self) -> bool {
        self.focus == Focus::Availability
    }

    /// Returns whether the controller may move leaders or replicas without a fault.
    pub(crate) fn balances(&self) -> bool {
        self.tuning[LEADER_BALANCE_INTERVAL] != "300" || self.tuning[SELF_BALANCING] == "true"
    }

    pub(crate) fn nodes(&self) -> Vec<i32> {
        let last = self.brokers.iter().chain(&self.controllers).max().unwrap();
        (1..=*last).collect()
    }

    pub(crate) fn replicas(&self) -> usize {
        self.brokers.len().min(3)
    }

    pub(crate) fn settings_of(&self, node: i32) -> Settings {
        let (replicas, min_isr) = (self.replicas().to_string(), self.replicas().min(2).to_string());
        let mut all = self.addresses_of(node);
        if self.focus == Focus::Scale {
            all.insert("broker.rack".to_owned(), RACKS[node as usize % RACKS.len()].to_owned());
        }
        // Three replicas need two without the setting.
        if self.replicas() < 3 {
            all.insert("min.insync.replicas".to_owned(), min_isr.clone());
        }
        all.extend(settings(&[
            ("log.dirs", &self.log_dirs.join(",")),
            ("default.replication.factor", &replicas),
            ("transaction.state.log.min.isr", &min_isr),
            ("share.coordinator.state.topic.min.isr", &min_isr),
            ("auto.create.topics.enable", "false"),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:ANONYMOUS"),
            ("ottla.memory.budget.bytes", "268435456"),
            ("ottla.metrics.listener", ""),
            ("ottla.console.listener", "none"),
            ("log.initial.task.delay.ms", "1000"),
            ("producer.id.expiration.check.interval.ms", "2000"),
            ("log.cleaner.dedupe.buffer.size", "2097152"),
            ("group.initial.rebalance.delay.ms", "100"),
            ("group.streams.initial.rebalance.delay.ms", "100"),
            ("group.share.record.lock.duration.ms", "15000"),
            ("group.share.delivery.count.limit", "10"),
            ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "2000"),
        ]));
        for protocol in ["group.consumer", "group.share", "group.streams"] {
            for (key, value) in [("session.timeout.ms", "8000"), ("heartbeat.interval.ms", "1000")] {
                all.extend(
                    [format!("{protocol}.{key}"), format!("{protocol}.min.{key}")]
                        .map(|key| (key, value.to_owned())),
                );
            }
        }
        let remote_metadata = "rlmm.config.remote.log.metadata.topic";
        for topic in
            ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic", remote_metadata]
        {
            all.insert(format!("{topic}.replication.factor"), replicas.clone());
            all.insert(format!("{topic}.num.partitions"), "2".to_owned());
        }
        if self.has_tables {
            let storage = "s3://bucket/tables?region=here&endpoint=http://store:80&allow_http=true";
            all.extend(settings(&[("ottla.table.storage", storage), ("ottla.table.listener", "none")]));
        }
        if self.is_tiered {
            all.extend(settings(&[
                ("remote.log.storage.system.enable", "true"),
                (
                    "ottla.remote.storage",
                    "s3://bucket/logs?region=here&endpoint=http://store:80&allow_http=true",
                ),
                ("remote.log.manager.task.interval.ms", "1000"),
            ]));
        }
        all.extend(self.tuning.clone());
        all
    }

    fn addresses_of(&self, node: i32) -> Settings {
        let roles = [
            ("broker", "PLAINTEXT", BROKER_PORT, &self.brokers),
            ("controller", "CONTROLLER", CONTROLLER_PORT, &self.controllers),
        ];
        let own: Vec<_> = roles.iter().filter(|(.., nodes)| nodes.contains(&node)).collect();
        let listeners =
            |host: &str| join(own.iter().map(|(_, name, port, _)| format!("{name}://{host}:{port}")));
        let voter = |id: &i32| format!("{id}@{}:{CONTROLLER_PORT}", host(*id));
        settings(&[
            ("node.id", &node.to_string()),
            ("process.roles", &join(own.iter().map(|(role, ..)| (*role).to_owned()))),
            ("listeners", &listeners("0.0.0.0")),
            ("advertised.listeners", &listeners(&host(node))),
            ("controller.quorum.voters", &join(self.controllers.iter().map(voter))),
        ])
    }
}

pub(crate) fn host(node: i32) -> String {
    format!("node-{node}")
}

pub(crate) fn join(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(",")
}

pub(crate) fn settings(pairs: &[(&str, &str)]) -> Settings {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}
