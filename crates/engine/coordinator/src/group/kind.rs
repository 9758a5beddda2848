//! A group of any type, as stored in the shard.

use super::classic::ClassicGroup;
use super::consumer::ConsumerGroup;
use super::modern::{ModernGroup, Replayed};
use super::share::ShareGroup;
use super::streams::StreamsGroup;

#[derive(Debug)]
pub(super) enum Group {
    Classic(Box<ClassicGroup>),
    Consumer(Box<ConsumerGroup>),
    Share(Box<ShareGroup>),
    Streams(Box<StreamsGroup>),
}

impl Group {
    /// Returns the type name used by ListGroups and metrics.
    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Self::Classic(_) => "classic",
            Self::Consumer(_) => "consumer",
            Self::Share(_) => "share",
            Self::Streams(_) => "streams",
        }
    }

    /// Returns the group as a `ModernGroup`, unless it is a classic group.
    pub(super) fn modern(&self) -> Option<&dyn ModernGroup> {
        match self {
            Self::Classic(_) => None,
            Self::Consumer(group) => Some(&**group),
            Self::Share(group) => Some(&**group),
            Self::Streams(group) => Some(&**group),
        }
    }

    pub(super) fn modern_mut(&mut self) -> Option<&mut dyn ModernGroup> {
        match self {
            Self::Classic(_) => None,
            Self::Consumer(group) => Some(&mut **group),
            Self::Share(group) => Some(&mut **group),
            Self::Streams(group) => Some(&mut **group),
        }
    }
}

/// A group type whose groups are built by replaying their records.
pub(super) trait Kind: Replayed {
    fn into_group(self) -> Group;

    /// Downcasts a group. Returns `None` if it is of another type.
    fn within(group: &mut Group) -> Option<&mut Self>;
}

impl Kind for ConsumerGroup {
    fn into_group(self) -> Group {
        Group::Consumer(Box::new(self))
    }

    fn within(group: &mut Group) -> Option<&mut Self> {
        if let Group::Consumer(group) = group { Some(group) } else { None }
    }
}

impl Kind for ShareGroup {
    fn into_group(self) -> Group {
        Group::Share(Box::new(self))
    }

    fn within(group: &mut Group) -> Option<&mut Self> {
        if let Group::Share(group) = group { Some(group) } else { None }
    }
}

impl Kind for StreamsGroup {
    fn into_group(self) -> Group {
        Group::Streams(Box::new(self))
    }

    fn within(group: &mut Group) -> Option<&mut Self> {
        if let Group::Streams(group) = group { Some(group) } else { None }
    }
}
