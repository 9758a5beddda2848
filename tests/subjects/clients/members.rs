//! Runs the programs in `members/` and tracks their output and assignments.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};
use std::ops::Range;
use std::process::{Child, ChildStdout};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use protocol::UnknownTags;
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use testkit::RawClient;
use tests::subject::Subject;
use tests::tool::{Tool, signal};

/// Much longer than any client needs between two events.
const TIMEOUT: Duration = Duration::from_secs(120);

/// An event printed by a member.
#[derive(Debug)]
enum Event {
    /// `assigned [PARTITION...]`: the member's current assignment.
    Assigned(BTreeSet<u32>),
    /// `read PARTITION OFFSET`: it processed this record.
    Read {
        partition: u32,
        offset: u64,
    },
    Ended,
}

/// The members of a group that reads one topic, indexed in start order.
#[derive(Debug)]
pub(super) struct Members {
    children: Vec<Child>,
    events: Receiver<(usize, Event)>,
    sender: Sender<(usize, Event)>,
    /// Each member's partitions, excluding members that were killed or asked to leave.
    owned: BTreeMap<usize, BTreeSet<u32>>,
    /// The members that have read a record.
    readers: BTreeSet<usize>,
    /// How often each record was read, by partition and offset.
    pub(super) read: BTreeMap<(u32, u64), u32>,
}

impl Members {
    pub(super) fn new() -> Self {
        let (sender, events) = channel();
        Self {
            children: Vec::new(),
            events,
            sender,
            owned: BTreeMap::new(),
            readers: BTreeSet::new(),
            read: BTreeMap::new(),
        }
    }

    pub(super) fn start(&mut self, program: Tool) -> usize {
        let id = self.children.len();
        let mut child = program.spawn();
        let (stdout, sender) = (child.stdout.take().unwrap(), self.sender.clone());
        std::thread::spawn(move || report(id, stdout, &sender));
        self.children.push(child);
        self.owned.insert(id, BTreeSet::new());
        id
    }

    /// Processes member events until `is_reached` holds.
    pub(super) fn wait_until(&mut self, what: &str, is_reached: impl Fn(&Self) -> bool) {
        while !is_reached(self) {
            match self.events.recv_timeout(TIMEOUT) {
                Ok((member, Event::Assigned(partitions))) => {
                    if let Some(owned) = self.owned.get_mut(&member) {
                        *owned = partitions;
                    }
                }
                Ok((member, Event::Read { partition, offset })) => {
                    self.readers.insert(member);
                    *self.read.entry((partition, offset)).or_default() += 1;
                }
                Ok((member, Event::Ended)) => {
                    let is_expected = !self.owned.contains_key(&member);
                    assert!(is_expected, "member {member} ended before: {what}\n{}", self.errors(member));
                }
                Err(_) => panic!("not reached: {what}; owned {:?}, read {}", self.owned, self.summary()),
            }
        }
    }

    /// Describes each partition's number of records read and its first unread offset.
    fn summary(&self) -> String {
        let mut partitions: BTreeMap<u32, (u64, u64)> = BTreeMap::new();
        for &(partition, offset) in self.read.keys() {
            let (count, next) = partitions.entry(partition).or_default();
            *count += 1;
            *next += u64::from(*next == offset);
        }
        let texts = partitions
            .iter()
            .map(|(partition, (count, next))| format!("{count} of partition {partition}, not {next}"));
        texts.collect::<Vec<_>>().join("; ")
    }

    /// Returns whether `members` together own all partitions and each owns at least one.
    pub(super) fn share(&self, members: &[usize], partitions: u32) -> bool {
        let owned: Vec<u32> = members.iter().flat_map(|member| self.owned[member].iter().copied()).collect();
        owned.len() == partitions as usize
            && owned.iter().collect::<BTreeSet<_>>().len() == owned.len()
            && members.iter().all(|member| !self.owned[member].is_empty())
    }

    pub(super) fn has_some(&self, member: usize) -> bool {
        !self.owned[&member].is_empty()
    }

    pub(super) fn has_read(&self, member: usize) -> bool {
        self.readers.contains(&member)
    }

    pub(super) fn assert_read_once(&self, what: &str) {
        let twice: Vec<_> = self.read.iter().filter(|(_, times)| **times > 1).collect();
        assert!(twice.is_empty(), "{what}, and these were read more than once: {twice:?}");
    }

    pub(super) fn kill(&mut self, member: usize) {
        self.owned.remove(&member);
        signal(&self.children[member], "KILL");
    }

    /// Sends SIGTERM and waits until the member has committed, left the group and exited.
    pub(super) fn leave(&mut self, member: usize) {
        self.owned.remove(&member);
        signal(&self.children[member], "TERM");
        let status = self.children[member].wait().unwrap();
        assert!(status.success(), "{status}\n{}", self.errors(member));
    }

    fn errors(&mut self, member: usize) -> String {
        let stderr = self.children[member].stderr.take();
        stderr.map_or_else(String::new, |stderr| std::io::read_to_string(stderr).unwrap_or_default())
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        for member in &mut self.children {
            // Do not signal a process that has already exited.
            if member.try_wait().is_ok_and(|status| status.is_none()) {
                signal(member, "KILL");
                drop(member.wait());
            }
        }
    }
}

fn report(member: usize, stdout: ChildStdout, events: &Sender<(usize, Event)>) {
    for line in BufReader::new(stdout).lines().map_while(Result::ok) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let event = match words.as_slice() {
            ["assigned", partitions @ ..] => {
                Event::Assigned(partitions.iter().map(|partition| partition.parse().unwrap()).collect())
            }
            ["read", partition, offset] => {
                Event::Read { partition: partition.parse().unwrap(), offset: offset.parse().unwrap() }
            }
            _ => continue,
        };
        // The receiver is gone if the test has failed.
        drop(events.send((member, event)));
    }
    drop(events.send((member, Event::Ended)));
}

/// Produces one record per number to each partition.
pub(super) fn produce(subject: &Subject, topic: &str, partitions: u32, numbers: Range<u64>) {
    let lines: String = numbers.map(|number| format!("{number}\n")).collect();
    for partition in 0..partitions {
        let partition = partition.to_string();
        let arguments = ["-P", "-q", "-E", "-t", topic, "-p", &partition, "-X", "acks=all"];
        Tool::new("kcat").args(["-b", &subject.bootstrap()]).args(arguments).stdin(lines.clone()).succeeds();
    }
}

/// Returns the group type that the broker reports, `classic` or `consumer`, regardless of the members'
/// settings.
pub(super) fn type_of_group(subject: &Subject, group: &str) -> String {
    listed(subject, group).group_type.to_lowercase()
}

/// Returns whether all members have acknowledged their target assignment.
pub(super) fn is_stable(subject: &Subject, group: &str) -> bool {
    *listed(subject, group).group_state == *"Stable"
}

fn listed(subject: &Subject, group: &str) -> ListedGroup {
    let address = subject.bootstrap().parse().expect("one address");
    let mut client = RawClient::open(address);
    let (states_filter, types_filter) = (Vec::new(), Vec::new());
    let request = ListGroupsRequest { states_filter, types_filter, unknown_tags: UnknownTags::default() };
    let groups = client.answer(&request, 5).groups;
    let found = groups.iter().find(|listed| *listed.group_id == *group);
    found.unwrap_or_else(|| panic!("no group {group}: {groups:?}")).clone()
}
