//! The simulated disk: files, the directories that name them, and the directory changes that are not yet durable.

use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path};

use model::Millis;
use platform::Errno;

use super::sim_inode::{Dice, SimInode};
use crate::fs::JournalSizes;

pub(super) type NodeId = usize;
type Entries = BTreeMap<String, NodeId>;

const ROOT: NodeId = 0;

#[derive(Clone, Debug)]
pub(super) struct SimDisk {
    nodes: Vec<Node>,
    /// Unsynced changes to all directories, oldest first.
    unsynced: Vec<EntryChange>,
    pub(super) faults: Vec<Fault>,
    pub(super) capacity_bytes: Option<u64>,
    pub(super) reserve_bytes: u64,
    pub(super) counts: Counts,
    /// The modification time given to written files.
    pub(super) time: Millis,
    pub(super) flushes_manually: bool,
    pub(super) journal_sizes: JournalSizes,
    pub(super) descriptor_limit: Option<usize>,
    pub(super) file_system_sync_min: Option<usize>,
    /// If syncs flush the drive: the files and directories that its next flush makes durable.
    pub(super) drive_cache: Option<Vec<NodeId>>,
    /// A file's sync has failed. As on Linux, the next sync of the file system reports that too.
    pub(super) has_unreported_error: bool,
    /// The number of failed `syncfs` calls. As on Linux, each descriptor that was open at a failure gets the error from its next `syncfs`.
    pub(super) failed_file_system_syncs: u64,
    pub(super) is_cold: bool,
    /// The number of reads until one fails.
    pub(super) reads_until_failure: Option<u64>,
    /// Number of calls to `File::view`.
    pub(super) views: u64,
    pub(super) has_large_pages: bool,
    /// Directories with a smaller node ID cannot be renamed.
    fixed_below: NodeId,
}

#[derive(Clone, Debug)]
enum Node {
    File(SimInode),
    Dir { durable: Entries, now: Entries },
}

/// A link, an unlink, or both at once: a rename, which is atomic.
#[derive(Clone, Debug)]
struct EntryChange {
    removed: Option<(NodeId, String)>,
    added: Option<(NodeId, String)>,
    node: NodeId,
    /// In an exchange, the node that takes this one's old name.
    exchanged: Option<NodeId>,
}

/// An injected failure of the `after`th matching operation from now.
#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) on: Operation,
    pub(super) after: u64,
    pub(super) errno: Errno,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    /// In a fault, matches every operation.
    Any,
    Write,
    Sync,
    Entry,
}

/// Counts of disk operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub writes: u64,
    /// File and directory syncs.
    pub syncs: u64,
    pub opens: u64,
    /// Positioned reads and valid views.
    pub reads: u64,
}

impl SimDisk {
    pub(super) fn new() -> Self {
        Self {
            nodes: vec![Node::Dir { durable: Entries::new(), now: Entries::new() }],
            unsynced: Vec::new(),
            faults: Vec::new(),
            capacity_bytes: None,
            reserve_bytes: 0,
            counts: Counts::default(),
            time: Millis(0),
            flushes_manually: false,
            journal_sizes: JournalSizes::TINY,
            descriptor_limit: None,
            file_system_sync_min: None,
            drive_cache: None,
            has_unreported_error: false,
            failed_file_system_syncs: 0,
            is_cold: false,
            reads_until_failure: None,
            views: 0,
            has_large_pages: true,
            fixed_below: 0,
        }
    }

    /// Counts an operation that changes the disk, and fails it if a fault is due.
    pub(super) fn begin(&mut self, operation: Operation) -> io::Result<()> {
        match operation {
            Operation::Write => self.counts.writes += 1,
            Operation::Sync => self.counts.syncs += 1,
            Operation::Any | Operation::Entry => {}
        }
        let mut failed = None;
        self.faults.retain_mut(|fault| {
            if fault.on != Operation::Any && fault.on != operation {
                return true;
            }
            if fault.after == 0 {
                failed = Some(fault.errno);
                return false;
            }
            fault.after -= 1;
            true
        });
        failed.map_or(Ok(()), |errno| Err(errno.into()))
    }

    pub(super) fn file(&self, id: NodeId) -> io::Result<&SimInode> {
        match self.nodes.get(id) {
            Some(Node::File(file)) => Ok(file),
            _ => Err(Errno::ISDIR.into()),
        }
    }

    pub(super) fn file_mut(&mut self, id: NodeId) -> io::Result<&mut SimInode> {
        match self.nodes.get_mut(id) {
            Some(Node::File(file)) => Ok(file),
            _ => Err(Errno::ISDIR.into()),
        }
    }

    pub(super) fn used_bytes(&self) -> u64 {
        self.files_len(None)
    }

    /// Returns the total size of all files except `but`.
    fn files_len(&self, but: Option<NodeId>) -> u64 {
        let counted = self.nodes.iter().enumerate().filter(|(id, _)| Some(*id) != but);
        let len = |(_, node): (_, &Node)| match node {
            Node::File(file) => file.contents().len() as u64,
            Node::Dir { .. } => 0,
        };
        counted.map(len).sum()
    }

    /// Fails if the disk has no space to grow file `id` to `len` bytes.
    pub(super) fn reserve(&self, id: NodeId, len: u64) -> io::Result<()> {
        let Some(capacity) = self.capacity_bytes else { return Ok(()) };
        let used = self.files_len(Some(id));
        if used + len > capacity { Err(Errno::NOSPC.into()) } else { Ok(()) }
    }

    pub(super) fn lookup(&self, path: &Path) -> io::Result<NodeId> {
        let mut node = ROOT;
        for name in names(path) {
            node = *self.entries(node)?.get(&name).ok_or(Errno::NOENT)?;
        }
        Ok(node)
    }

    fn entries(&self, dir: NodeId) -> io::Result<&Entries> {
        match self.nodes.get(dir) {
            Some(Node::Dir { now, .. }) => Ok(now),
            _ => Err(Errno::NOTDIR.into()),
        }
    }

    pub(super) fn names(&self, dir: &Path) -> io::Result<Vec<String>> {
        Ok(self.entries(self.lookup(dir)?)?.keys().cloned().collect())
    }

    fn parent(&self, path: &Path) -> io::Result<(NodeId, String)> {
        let name = names(path).pop().ok_or(Errno::INVAL)?;
        let dir = self.lookup(path.parent().ok_or(Errno::INVAL)?)?;
        self.entries(dir)?;
        Ok((dir, name))
    }

    pub(super) fn create_file(&mut self, path: &Path) -> io::Result<NodeId> {
        let mut file = SimInode::default();
        file.modified = self.time;
        self.create(path, Node::File(file))
    }

    fn create(&mut self, path: &Path, node: Node) -> io::Result<NodeId> {
        let added = self.parent(path)?;
        if self.entries(added.0)?.contains_key(&added.1) {
            return Err(Errno::EXIST.into());
        }
        self.nodes.push(node);
        let node = self.nodes.len() - 1;
        self.change(EntryChange { removed: None, added: Some(added), node, exchanged: None });
        Ok(node)
    }

    pub(super) fn create_dir_all(&mut self, path: &Path) -> io::Result<()> {
        let mut sofar = std::path::PathBuf::from("/");
        for name in names(path) {
            sofar.push(name);
            match self.lookup(&sofar) {
                Ok(node) => self.entries(node).map(|_| ())?,
                Err(_) => {
                    self.create(&sofar, Node::Dir { durable: Entries::new(), now: Entries::new() })?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn remove_file(&mut self, path: &Path) -> io::Result<()> {
        let node = self.lookup(path)?;
        self.file(node)?;
        let removed = Some(self.parent(path)?);
        self.change(EntryChange { removed, added: None, node, exchanged: None });
        Ok(())
    }

    pub(super) fn remove_dir_all(&mut self, path: &Path) -> io::Result<()> {
        let node = self.lookup(path)?;
        for (name, child) in self.entries(node)?.clone() {
            match self.nodes.get(child) {
                Some(Node::Dir { .. }) => self.remove_dir_all(&path.join(name))?,
                _ => self.remove_file(&path.join(name))?,
            }
        }
        let removed = Some(self.parent(path)?);
        self.change(EntryChange { removed, added: None, node, exchanged: None });
        Ok(())
    }

    pub(super) fn fix_dirs(&mut self) {
        self.fixed_below = self.nodes.len();
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let node = self.lookup(from)?;
        if node < self.fixed_below && self.entries(node).is_ok() {
            return Err(Errno::XDEV.into());
        }
        if let Ok(target) = self.lookup(to)
            && let Ok(entries) = self.entries(target)
            && !entries.is_empty()
        {
            return Err(Errno::NOTEMPTY.into());
        }
        let (removed, added) = (Some(self.parent(from)?), Some(self.parent(to)?));
        self.change(EntryChange { removed, added, node, exchanged: None });
        Ok(())
    }

    pub(super) fn exchange(&mut self, one: &Path, other: &Path) -> io::Result<()> {
        let (node, exchanged) = (self.lookup(one)?, Some(self.lookup(other)?));
        let (removed, added) = (Some(self.parent(one)?), Some(self.parent(other)?));
        self.change(EntryChange { removed, added, node, exchanged });
        Ok(())
    }

    fn change(&mut self, change: EntryChange) {
        apply(&mut self.nodes, &change, |node| match node {
            Node::Dir { now, .. } => Some(now),
            Node::File(_) => None,
        });
        self.unsynced.push(change);
    }

    /// Makes the entries of `dir` durable, but not the contents of its files.
    pub(super) fn sync_dir(&mut self, dir: &Path) -> io::Result<()> {
        self.sync_entries(self.lookup(dir)?)
    }

    pub(super) fn flush_drive(&mut self) -> io::Result<()> {
        let cached = self.drive_cache.as_mut().map_or_default(std::mem::take);
        cached.into_iter().try_for_each(|node| match self.file_mut(node) {
            Ok(file) => file.sync_or_report(),
            Err(_) => self.sync_entries(node),
        })
    }

    fn sync_entries(&mut self, dir: NodeId) -> io::Result<()> {
        self.entries(dir)?;
        let touches = |change: &EntryChange| {
            [&change.removed, &change.added].into_iter().flatten().any(|(touched, _)| *touched == dir)
        };
        let (synced, unsynced) = std::mem::take(&mut self.unsynced).into_iter().partition(touches);
        self.unsynced = unsynced;
        let synced: Vec<EntryChange> = synced;
        for change in &synced {
            apply(&mut self.nodes, change, durable_entries);
        }
        Ok(())
    }

    pub(super) fn sync_all(&mut self) {
        for change in std::mem::take(&mut self.unsynced) {
            apply(&mut self.nodes, &change, durable_entries);
        }
        for node in &mut self.nodes {
            if let Node::File(file) = node {
                file.sync();
            }
        }
    }

    /// Returns the disk as a power loss could leave it. Either a prefix or an arbitrary subset of the
    /// directory changes survives.
    pub(super) fn crash(&self, dice: Dice) -> Self {
        let changes = self.unsynced.len() as u64;
        let kind = dice.roll(10, 0) % 4;
        let common = dice.roll(11, 0) % (changes + 1);
        let survives = |index: u64| match kind {
            0 => false,
            1 => true,
            2 => index < common,
            _ => dice.roll(12, index).is_multiple_of(2),
        };
        // Resolve the names first, so that the contents of unlinked files need not be copied.
        let mut nodes: Vec<Node> = self.nodes.iter().map(Node::names_only).collect();
        for (index, change) in (0..).zip(&self.unsynced) {
            if survives(index) {
                apply(&mut nodes, change, durable_entries);
            }
        }
        let mut reached = vec![ROOT];
        while let Some(id) = reached.pop() {
            match (nodes.get_mut(id), self.nodes.get(id)) {
                (Some(Node::Dir { durable, now }), _) => {
                    now.clone_from(durable);
                    reached.extend(durable.values());
                }
                (Some(copy), Some(Node::File(file))) => *copy = Node::File(file.crash(dice.of(id as u64))),
                _ => {}
            }
        }
        let Self { time, flushes_manually, journal_sizes, fixed_below, reserve_bytes, .. } = *self;
        let Self { descriptor_limit, file_system_sync_min, .. } = *self;
        let limits = Self { descriptor_limit, file_system_sync_min, ..Self::new() };
        Self { nodes, time, flushes_manually, journal_sizes, fixed_below, reserve_bytes, ..limits }
    }

    /// Loses the unsynced data of every file.
    pub(super) fn fail_write_back(&mut self) {
        for node in &mut self.nodes {
            if let Node::File(file) = node {
                file.fail_write_back();
            }
        }
    }
}

impl Node {
    fn names_only(&self) -> Self {
        match self {
            Self::File(_) => Self::File(SimInode::default()),
            Self::Dir { durable, .. } => Self::Dir { durable: durable.clone(), now: Entries::new() },
        }
    }
}

fn durable_entries(node: &mut Node) -> Option<&mut Entries> {
    match node {
        Node::Dir { durable, .. } => Some(durable),
        Node::File(_) => None,
    }
}

/// Applies a directory change. It has no effect if its source entry is missing, because the change that it
/// depends on was lost.
fn apply(nodes: &mut [Node], change: &EntryChange, entries: fn(&mut Node) -> Option<&mut Entries>) {
    let mut of = |dir: NodeId, then: &mut dyn FnMut(&mut Entries)| {
        if let Some(entries) = nodes.get_mut(dir).and_then(entries) {
            then(entries);
        }
    };
    if let Some((dir, name)) = &change.removed {
        let mut found = false;
        of(*dir, &mut |entries| {
            found = entries.get(name) == Some(&change.node);
            if found {
                entries.remove(name);
                entries.extend(change.exchanged.map(|other| (name.clone(), other)));
            }
        });
        if !found {
            return;
        }
    }
    if let Some((dir, name)) = &change.added {
        of(*dir, &mut |entries| {
            entries.insert(name.clone(), change.node);
        });
    }
}

fn names(path: &Path) -> Vec<String> {
    path.components()
        .filter_map(|component| match component {
            Component::Normal(name) => Some(name.to_string_lossy().into_owned()),
            _ => None,
        })
        .collect()
}
